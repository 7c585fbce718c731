//! Eventually, all members consider exactly those members alive that are up.

use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, NodeId, NodeSet, Property, Time, WorldEvent,
};

/// **True membership**: after the heal, all members of the core consider each other alive, however many were declared
/// dead before, and consider all nodes that are down dead.
#[derive(Debug)]
pub struct TrueMembership {
    down: Vec<bool>,
}

impl Property<Heartbeat> for TrueMembership {
    const NAME: &'static str = "true_membership";
    const ABOUT: &'static str = "SWIM: after the faults stop, all members know exactly which members are up";
    const NEEDS_FACT: &'static str = "suspected";

    fn applies(config: &HeartbeatConfig) -> bool {
        config.swim().is_some()
    }

    fn new(_config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self { down: layout.nodes().map(|node| layout.is_spare(node)).collect() }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        match fact {
            Fact::Suspected(_) | Fact::Trusted(_) => Evaluation::Held,
            _ => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        match *event {
            WorldEvent::Crash { node, .. } | WorldEvent::Refused { node } | WorldEvent::Retire { node } => {
                self.down[node.index()] = true;
            }
            WorldEvent::Boot { node, .. } => self.down[node.index()] = false,
            _ => {}
        }
        Evaluation::Skip
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Heartbeat>) -> Convergence {
        let all = (0..nodes.count()).map(NodeId);
        // Nodes that are up but outside the core may be unreachable, so any view of them is allowed.
        let known: Vec<NodeId> = all.filter(|&node| core.contains(node) || self.down[node.index()]).collect();
        for member in core.iter() {
            let Some(swim) = nodes.get(member).and_then(|view| view.state.swim()) else { continue };
            let wrong = |of: &&NodeId| swim.state_of(**of).is_dead() != self.down[of.index()];
            if let Some(&of) = known.iter().find(wrong) {
                return Convergence::Waiting(format!("{member} considers {of} {:?}", swim.state_of(of)));
            }
        }
        Convergence::Done
    }
}
