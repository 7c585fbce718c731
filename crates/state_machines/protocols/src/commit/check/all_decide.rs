//! **AC5**: if all failures are repaired and no new ones occur for long enough, all nodes decide.

use crate::commit::{CommitConfig, CommitNode};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, NodeId, NodeSet, NodeView, Property,
};

/// Whether each node had an unfinished transaction after its last turn.
#[derive(Clone, Debug, Hash)]
pub struct AllDecide(Vec<bool>);

impl<P: CommitNode> Property<P> for AllDecide {
    const NAME: &'static str = "all_decide";
    const ABOUT: &'static str = "AC5: after all failures are repaired, every node decides on every transaction";

    fn new(_config: &CommitConfig, layout: &ClusterLayout) -> Self {
        Self(vec![false; layout.len() as usize])
    }

    /// Counts how often a node finished its last open transaction.
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let unfinished = view.state.unfinished().is_some();
        let before = std::mem::replace(&mut self.0[at.node.index()], unfinished);
        if before && !unfinished { Evaluation::Held } else { Evaluation::Skip }
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, P>) -> Convergence {
        let left = |node: NodeId| Some((node, nodes.get(node)?.state.unfinished()?));
        match core.iter().find_map(left) {
            Some((node, txn)) => Convergence::Waiting(format!("{node} has not finished {txn:?}")),
            None => Convergence::Done,
        }
    }
}
