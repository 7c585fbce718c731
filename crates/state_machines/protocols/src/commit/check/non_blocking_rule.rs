//! **The non-blocking rule** (Bernstein, Hadzilacos and Goodman, section 7.5): while any operational node is uncertain,
//! no node, operational or failed, can have decided to commit.
//!
//! A participant that restarts is not operational until it has learned the outcome.

use std::collections::BTreeMap;

use super::crashed_node;
use crate::commit::{CommitConfig, CommitNode, Fact, Outcome, Txn};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeId, Property, Time, WorldEvent,
};

/// The operational participants that are uncertain: those that have voted since their last boot.
#[derive(Clone, Debug, Hash)]
pub struct NonBlockingRule {
    uncertain: BTreeMap<Txn, Vec<NodeId>>,
}

impl NonBlockingRule {
    fn leave(&mut self, txn: Txn, node: NodeId) {
        if let Some(nodes) = self.uncertain.get_mut(&txn) {
            nodes.retain(|&other| other != node);
            if nodes.is_empty() {
                self.uncertain.remove(&txn);
            }
        }
    }
}

impl<P: CommitNode> Property<P> for NonBlockingRule {
    const NAME: &'static str = "non_blocking_rule";
    const ABOUT: &'static str = "no node commits while a participant that stayed up is uncertain of the outcome";
    const OPTIONAL: bool = true;

    fn new(_config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self { uncertain: BTreeMap::new() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Voted { txn, yes: true } => {
                self.uncertain.entry(txn).or_default().push(at.node);
                Evaluation::Skip
            }
            Fact::PreCommitted(txn) | Fact::Decided { txn, outcome: Outcome::Abort } => {
                self.leave(txn, at.node);
                Evaluation::Skip
            }
            Fact::Decided { txn, outcome: Outcome::Commit } => match self.uncertain.get(&txn) {
                None => Evaluation::Held,
                Some(nodes) => broken(at.node, txn, nodes),
            },
            _ => Evaluation::Skip,
        }
    }

    /// Checks the disks as well, because a crash may prevent a node from reporting its commit.
    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, P>) -> Evaluation {
        for (&txn, uncertain) in &self.uncertain {
            let committed = |node: &NodeId| nodes.disk(*node).outcome(txn) == Some(Outcome::Commit);
            if let Some(node) = (0..nodes.count()).map(NodeId).find(committed) {
                return broken(node, txn, uncertain);
            }
        }
        Evaluation::Skip
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let Some(node) = crashed_node(event) {
            let left: Vec<Txn> =
                self.uncertain.iter().filter(|(_, nodes)| nodes.contains(&node)).map(|(&txn, _)| txn).collect();
            left.into_iter().for_each(|txn| self.leave(txn, node));
        }
        Evaluation::Skip
    }
}

fn broken(node: NodeId, txn: Txn, uncertain: &[NodeId]) -> Evaluation {
    let evidence = Evidence::new("a commit while an operational node is uncertain").node(node);
    let evidence = uncertain.iter().copied().fold(evidence, Evidence::node);
    evidence.value("transaction", txn).value("uncertain", uncertain).into()
}
