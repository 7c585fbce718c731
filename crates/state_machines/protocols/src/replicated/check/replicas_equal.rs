//! **Replicas are equal**: replicas that have applied the same number of commands hold the same state (Raft paper,
//! section 2, replicated state machines). After the heal, when no client sends requests, all nodes of the core
//! converge.
//!
//! They must converge on what they have applied. If a protocol cannot guarantee this (see [`Extent`]), only their logs
//! must become equal. If nodes use the machine themselves, there is no such moment: then each replica must reach what
//! any had applied at the heal.

use crate::replicated::{Extent, Replica};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, Evidence, NodeSet, NodeView, Property, Time,
};

/// See the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct ReplicasEqual {
    extent: Extent,
    is_never_idle: bool,
    /// The last index that any replica had applied at the last checkpoint.
    applied: u64,
}

impl<P: Replica> Property<P> for ReplicasEqual {
    const NAME: &'static str = "replicas_equal";
    const ABOUT: &'static str =
        "replicas at the same applied index have the same state, and all converge after the faults stop";

    fn new(config: &P::Config, _layout: &ClusterLayout) -> Self {
        Self { extent: P::convergence_target(config), is_never_idle: P::is_never_idle(config), applied: 0 }
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, P>) -> Evaluation {
        let mut first: VecMap<u64, NodeView<'_, P>> = VecMap::new();
        let mut evaluation = Evaluation::Skip;
        for view in nodes.up_nodes().filter(|view| !view.mid_turn && view.state.applied() > 0) {
            self.applied = self.applied.max(view.state.applied());
            let other = *first.or_insert(view.state.applied(), view);
            if other.state.state() != view.state.state() {
                let evidence = Evidence::new("two replicas differ").node(other.node).node(view.node);
                return evidence.value("applied", view.state.applied()).into();
            }
            if other.node != view.node {
                evaluation = Evaluation::Held;
            }
        }
        evaluation
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, P>) -> Convergence {
        let mut first: Option<NodeView<'_, P>> = None;
        let furthest = core.iter().filter_map(|node| nodes.get(node)).max_by_key(|view| view.state.applied());
        for node in core.iter().filter(|&node| furthest.is_none_or(|view| view.state.must_converge(node))) {
            let Some(view) = nodes.get(node) else { return Convergence::Waiting(format!("{node} is down")) };
            if self.is_never_idle {
                match view.state.applied() {
                    applied if applied < self.applied => {
                        return Convergence::Waiting(format!("{node} has applied {applied} of {}", self.applied));
                    }
                    _ => continue,
                }
            }
            let other = *first.get_or_insert(view);
            let (theirs, its) = (other.state.position(self.extent), view.state.position(self.extent));
            if theirs != its {
                return Convergence::Waiting(format!("{} is at {theirs:?}, {node} at {its:?}", other.node));
            }
            if other.state.applied() == view.state.applied() && other.state.state() != view.state.state() {
                return Convergence::Waiting(format!("{} and {node} differ after the same commands", other.node));
            }
        }
        Convergence::Done
    }
}
