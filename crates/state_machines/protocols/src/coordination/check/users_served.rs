//! **Users are served**: after the heal, each node of the core that uses the service goes on with its work.

use crate::coordination::{Coordination, CoordinationConfig};
use seedstorm_base::ids::NodeId;
use seedstorm_model::process::Process;
use seedstorm_model::property::{ClusterLayout, ClusterView, Convergence, Evaluation, NodeSet, Property, Time};

/// See the module documentation.
#[derive(Debug)]
pub struct UsersServed {
    /// The progress of each node at the last checkpoint.
    progress: Vec<u64>,
}

/// The progress of a user that is up.
fn progress(nodes: ClusterView<'_, Coordination>, node: NodeId) -> Option<u64> {
    nodes.get(node).filter(|view| view.state.uses_service()).map(|view| view.state.status().progress)
}

impl Property<Coordination> for UsersServed {
    const NAME: &'static str = "users_served";
    const ABOUT: &'static str = "after the faults stop, all nodes that use the service make progress";

    fn applies(config: &CoordinationConfig) -> bool {
        config.has_users()
    }

    fn new(_config: &CoordinationConfig, layout: &ClusterLayout) -> Self {
        Self { progress: vec![0; layout.len() as usize] }
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, Coordination>) -> Evaluation {
        let mut evaluation = Evaluation::Skip;
        for (node, before) in (0..).map(NodeId).zip(&mut self.progress) {
            let now = progress(nodes, node).unwrap_or(0);
            if now > std::mem::replace(before, now) {
                evaluation = Evaluation::Held;
            }
        }
        evaluation
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Coordination>) -> Convergence {
        let waits = |node: &NodeId| progress(nodes, *node).is_some_and(|now| now <= self.progress[node.index()]);
        match core.iter().find(waits) {
            Some(node) => Convergence::Waiting(format!("{node} makes no progress")),
            None => Convergence::Done,
        }
    }
}
