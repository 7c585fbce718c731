//! **A checkpoint is there**: the checkpoint from which workers go on after a crash is whole. With coordinated
//! checkpoints, all workers have it.

use super::{groups, last_complete};
use crate::checkpoint::{CheckpointConfig, Worker};
use seedstorm_model::property::{ClusterLayout, ClusterView, Evaluation, Evidence, NodeId, Property, Time};

/// See the module documentation.
#[derive(Debug)]
pub struct CheckpointThere {
    groups: Vec<Vec<NodeId>>,
}

impl Property<Worker> for CheckpointThere {
    const NAME: &'static str = "checkpoint_there";
    const ABOUT: &'static str = "every worker that rolls back to a checkpoint has that checkpoint";
    const NEEDS_FACT: &'static str = "complete";

    fn new(config: &CheckpointConfig, _layout: &ClusterLayout) -> Self {
        Self { groups: groups(config) }
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, Worker>) -> Evaluation {
        let mut result = Evaluation::Skip;
        for group in &self.groups {
            let complete = last_complete(group, nodes);
            let has_it = |node: NodeId| nodes.disk(node).checkpoints.get(&complete).is_some_and(|saved| saved.is_whole);
            if complete == 0 {
                continue;
            }
            if let Some(&node) = group.iter().find(|&&node| !has_it(node)) {
                let evidence = Evidence::new("a worker does not have the checkpoint to go back to").node(node);
                return evidence.value("checkpoint", complete).into();
            }
            result = Evaluation::Held;
        }
        result
    }
}
