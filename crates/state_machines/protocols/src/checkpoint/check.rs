//! The invariants.

mod checkpoint_there;
mod consistent_cut;
mod nothing_taken_back;
mod same_result;

pub use checkpoint_there::CheckpointThere;
pub use consistent_cut::ConsistentCut;
pub use nothing_taken_back::NothingTakenBack;
pub use same_result::SameResult;

use crate::checkpoint::{CheckpointConfig, Worker};
use seedstorm_model::property::{ClusterView, NodeId};

/// All invariants, causes before consequences: a run reports the first violation.
pub type All = (ConsistentCut, CheckpointThere, NothingTakenBack, SameResult);

/// The checkpoint from which these workers go on after a crash; 0 if it is the state before the first step.
fn last_complete(group: &[NodeId], nodes: ClusterView<'_, Worker>) -> u64 {
    group.iter().map(|&node| nodes.disk(node).complete).max().unwrap_or(0)
}

/// The workers that must have the same checkpoint: all of them, or each on its own.
fn groups(config: &CheckpointConfig) -> Vec<Vec<NodeId>> {
    let workers = (0..config.workers as u32).map(NodeId);
    if config.is_coordinated() { vec![workers.collect()] } else { workers.map(|node| vec![node]).collect() }
}
