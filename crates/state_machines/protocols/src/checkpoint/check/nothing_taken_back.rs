//! **Nothing is taken back**: what a worker has told the outside can be computed again from the disks (output commit;
//! Elnozahy and others, "A survey of rollback-recovery protocols", 2002).

use super::{groups, last_complete};
use crate::checkpoint::{CheckpointConfig, Disk, Edge, Fact, Item, Worker};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeId, NodeView, Property, Time,
};

/// See the module documentation.
#[derive(Debug)]
pub struct NothingTakenBack {
    is_coordinated: bool,
    groups: Vec<Vec<NodeId>>,
    /// For each worker, the number of steps that the outside knows of.
    told: Vec<u64>,
}

/// The number of steps that a worker can compute from this checkpoint and the tokens that are logged with it.
fn computable(disk: &Disk, checkpoint: u64) -> u64 {
    let saved = disk.checkpoints.get(&checkpoint);
    let (step, arrived) = match saved {
        Some(saved) if checkpoint > 0 => {
            (saved.state.step, saved.state.arrived.each_ref().map(|tokens| tokens.len() as u64))
        }
        // Nothing has to arrive before the first step.
        _ => (0, [1, 1]),
    };
    let logged = |edge: Edge| {
        let received = saved.iter().flat_map(|saved| &saved.received);
        received.filter(|received| matches!(received.item, Item::Tokens(to, _) if to == edge)).count() as u64
    };
    step + (arrived[0] + logged(Edge::Left)).min(arrived[1] + logged(Edge::Right))
}

impl NothingTakenBack {
    fn judge(&self, node: NodeId, safe: u64) -> Evaluation {
        let told = self.told[node.index()];
        if told > safe {
            let evidence = Evidence::new("a crash takes back what was told").node(node);
            return evidence.value("told steps", told).value("safe steps", safe).into();
        }
        if told > 0 { Evaluation::Held } else { Evaluation::Skip }
    }
}

impl Property<Worker> for NothingTakenBack {
    const NAME: &'static str = "nothing_taken_back";
    const ABOUT: &'static str = "results that were already output can be computed again after any crash";
    const NEEDS_FACT: &'static str = "told";

    fn new(config: &CheckpointConfig, _layout: &ClusterLayout) -> Self {
        Self { is_coordinated: config.is_coordinated(), groups: groups(config), told: vec![0; config.workers] }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        if let Fact::Told(line) = fact {
            let told = &mut self.told[at.node.index()];
            *told = (*told).max(line.step + 1);
        }
        Evaluation::Skip
    }

    /// A worker that has gone back with all others still has what it told.
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Worker>) -> Evaluation {
        if !self.is_coordinated || view.state.is_lost() {
            return Evaluation::Skip;
        }
        self.judge(at.node, view.state.state().step)
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, Worker>) -> Evaluation {
        let mut result = Evaluation::Skip;
        for group in &self.groups {
            let complete = last_complete(group, nodes);
            for &node in group {
                let disk = nodes.disk(node);
                // If all go back, later steps depend on what others compute again.
                let safe = if self.is_coordinated {
                    disk.checkpoints.get(&complete).map_or(0, |saved| saved.state.step)
                } else {
                    computable(disk, complete)
                };
                match self.judge(node, safe) {
                    Evaluation::Skip => {}
                    Evaluation::Held => result = Evaluation::Held,
                    broken => return broken,
                }
            }
        }
        result
    }
}
