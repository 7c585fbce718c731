//! A participant learns the outcome from any other participant that knows it, even if the coordinator is down.
//!
//! This holds if no message is lost, no link is cut and no node is paused. An uncertain participant then asks the
//! others after at most two timeouts, or when it restarts, and repeats this. An answer takes less than a timeout.

use std::collections::{BTreeMap, BTreeSet};

use super::crashed_node;
use super::deadlines::Deadlines;
use crate::commit::{CommitConfig, CommitNode, Fact, Txn};
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::process::Voters;
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property, Time, WorldEvent,
};

/// Participants that are uncertain, participants that know the outcome, and the deadlines for the former.
#[derive(Clone, Debug, Hash)]
pub struct Cooperation {
    bound: Span,
    /// When each uncertain participant became uncertain, since its last boot.
    uncertain: BTreeMap<Txn, VecMap<NodeId, Time>>,
    /// When each informed participant learned the outcome, since its last boot.
    informed: BTreeMap<Txn, VecMap<NodeId, Time>>,
    due: Deadlines,
    /// The participants of transactions whose outcome some participant does not know.
    participants: BTreeMap<Txn, Voters>,
}

impl Cooperation {
    /// Sets the deadlines for the participants of a transaction again.
    fn reset_deadlines(&mut self, txn: Txn) {
        self.due.forget(txn);
        let Some(uncertain) = self.uncertain.get(&txn) else { return };
        let known = self.informed.get(&txn).and_then(|informed| informed.values().min());
        if let Some(&known) = known {
            for (&node, &since) in uncertain.iter() {
                self.due.set(txn, node, since.max(known) + self.bound);
            }
        }
    }

    /// Removes a transaction when all participants know its outcome.
    fn prune(&mut self, txn: Txn) {
        let all = self.participants.get(&txn).map_or(0, |participants| participants.len());
        if self.informed.get(&txn).is_some_and(|informed| informed.len() >= all) {
            self.informed.remove(&txn);
            self.uncertain.remove(&txn);
            self.participants.remove(&txn);
        }
    }

    fn check_deadlines(&self, now: Time) -> Evaluation {
        let Some((_, txn, node)) = self.due.overdue(now) else { return Evaluation::Skip };
        let informed = self.informed.get(&txn).into_iter().flat_map(VecMap::keys);
        let evidence = Evidence::new("a participant does not learn an outcome that another knows").node(node);
        informed.fold(evidence, |evidence, &node| evidence.node(node)).value("transaction", txn).into()
    }

    /// Handles a crash. Deadlines that have passed must be checked before.
    fn node_down(&mut self, node: NodeId) {
        let concerned = |of: &BTreeMap<Txn, VecMap<NodeId, Time>>| -> BTreeSet<Txn> {
            of.iter().filter(|(_, nodes)| nodes.contains_key(&node)).map(|(&txn, _)| txn).collect()
        };
        let txns: BTreeSet<Txn> = concerned(&self.uncertain).union(&concerned(&self.informed)).copied().collect();
        for txn in txns {
            remove_node(&mut self.uncertain, txn, node);
            remove_node(&mut self.informed, txn, node);
            self.reset_deadlines(txn);
        }
    }
}

impl<P: CommitNode> Property<P> for Cooperation {
    const NAME: &'static str = "cooperation";
    const ABOUT: &'static str = "without partitions or message loss, an uncertain participant learns an outcome that \
        another participant knows within a time limit, even if the coordinator is down";
    const OPTIONAL: bool = true;
    const NEEDS_FACT: &'static str = "timed_out";

    fn new(config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self {
            bound: config.params.timeout.times(4) + config.params.retry,
            uncertain: BTreeMap::new(),
            informed: BTreeMap::new(),
            due: Deadlines::default(),
            participants: BTreeMap::new(),
        }
    }

    /// Checks the deadlines first, because this fact comes too late for those that have passed.
    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let evaluation = self.check_deadlines(at.now);
        match *fact {
            Fact::Begun { txn, participants, .. } => {
                self.participants.insert(txn, participants);
            }
            Fact::Voted { txn, yes: true } | Fact::Recovered(txn) if self.participants.contains_key(&txn) => {
                self.uncertain.entry(txn).or_default().insert(at.node, at.now);
                self.reset_deadlines(txn);
            }
            Fact::Decided { txn, .. } if at.node != txn.coordinator && self.participants.contains_key(&txn) => {
                let was_due = self.due.is_set(txn, at.node);
                remove_node(&mut self.uncertain, txn, at.node);
                self.informed.entry(txn).or_default().insert(at.node, at.now);
                self.reset_deadlines(txn);
                self.prune(txn);
                if was_due && matches!(evaluation, Evaluation::Skip) {
                    return Evaluation::Held;
                }
            }
            _ => {}
        }
        evaluation
    }

    fn on_turn(&mut self, at: EventContext, _view: NodeView<'_, P>) -> Evaluation {
        self.check_deadlines(at.now)
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        let evaluation = self.check_deadlines(now);
        if let Some(node) = crashed_node(event) {
            self.node_down(node);
        }
        evaluation
    }
}

/// Removes a node, and the transaction's entry if it is then empty.
fn remove_node(of: &mut BTreeMap<Txn, VecMap<NodeId, Time>>, txn: Txn, node: NodeId) {
    if let Some(nodes) = of.get_mut(&txn) {
        nodes.remove(&node);
        if nodes.is_empty() {
            of.remove(&txn);
        }
    }
}
