//! **AC4**: if there are no failures and all participants voted yes, the decision is to commit.
//!
//! A transaction has a failure if one of its nodes crashed since it began. A timeout also counts on nodes that may then
//! abort: the coordinator, a participant that has not voted, and the leader of a termination. A participant that has
//! voted can only ask others; one that has not voted may then abort. A taken lock or an account without enough money
//! shows before the vote and counts like a no vote.
//!
//! It also measures how many transactions commit and abort.

use std::collections::{BTreeMap, BTreeSet};

use super::crashed_node;
use crate::commit::{CommitConfig, CommitNode, Fact, Outcome, Txn};
use seedstorm_model::process::Voters;
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeId, Property, Time, WorldEvent,
};

/// Undecided transactions with all their nodes, and the nodes that have voted yes. Also transactions that may abort,
/// and those that a participant asks others about after its vote.
#[derive(Clone, Debug, Hash)]
pub struct NoFailuresCommit {
    open: BTreeMap<Txn, Voters>,
    voted: BTreeMap<Txn, Voters>,
    excused: BTreeSet<Txn>,
    asked: BTreeSet<Txn>,
    decisions: Decisions,
}

/// The numbers of committed and aborted transactions. The first decision of any node counts.
#[derive(Clone, Debug, Default, Hash)]
struct Decisions {
    committed: u128,
    aborted: u128,
}

impl NoFailuresCommit {
    fn has_voted(&self, txn: Txn, node: NodeId) -> bool {
        self.voted.get(&txn).is_some_and(|voted| voted.contains(node))
    }
}

impl<P: CommitNode> Property<P> for NoFailuresCommit {
    const NAME: &'static str = "no_failures_commit";
    const ABOUT: &'static str =
        "AC4: a transaction aborts only if a node refused the work, voted no, failed, or timed out";

    fn new(_config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self {
            open: BTreeMap::new(),
            voted: BTreeMap::new(),
            excused: BTreeSet::new(),
            asked: BTreeSet::new(),
            decisions: Decisions::default(),
        }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Begun { txn, participants, .. } => {
                let coordinator: Voters = [txn.coordinator].into_iter().collect();
                self.open.insert(txn, participants.or(coordinator));
                Evaluation::Skip
            }
            Fact::Voted { txn, yes: true } if self.open.contains_key(&txn) => {
                self.voted.entry(txn).or_insert(Voters::NONE).insert(at.node);
                Evaluation::Skip
            }
            Fact::TimedOut(txn) if self.open.contains_key(&txn) => {
                let only_asks = self.has_voted(txn, at.node);
                if only_asks { &mut self.asked } else { &mut self.excused }.insert(txn);
                Evaluation::Skip
            }
            Fact::Refused(txn, _) | Fact::Leads(txn) | Fact::Voted { txn, yes: false }
                if self.open.contains_key(&txn) =>
            {
                self.excused.insert(txn);
                Evaluation::Skip
            }
            Fact::Decided { txn, outcome } => {
                let was_asked = self.asked.remove(&txn) && at.node != txn.coordinator;
                let excused = self.excused.remove(&txn) || was_asked && !self.has_voted(txn, at.node);
                self.voted.remove(&txn);
                let Some(concerned) = self.open.remove(&txn) else { return Evaluation::Skip };
                if outcome == Outcome::Commit {
                    self.decisions.committed += 1;
                    return Evaluation::Held;
                }
                self.decisions.aborted += 1;
                if excused {
                    return Evaluation::Skip;
                }
                let evidence = Evidence::new("an abort without a failure").node(at.node).value("transaction", txn);
                concerned.iter().fold(evidence, Evidence::node).into()
            }
            _ => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let Some(node) = crashed_node(event) {
            let concerned = self.open.iter().filter(|(_, nodes)| nodes.contains(node));
            self.excused.extend(concerned.map(|(&txn, _)| txn));
        }
        Evaluation::Skip
    }

    fn measurements(&self, _now: Time) -> Vec<Measure> {
        let Decisions { committed, aborted } = self.decisions;
        let share = |part| Reading::Share { part, whole: committed + aborted };
        let commits = "the share of the decided transactions that committed; each retry is a transaction of its own";
        let aborts = "the share of the decided transactions that aborted; each retry is a transaction of its own";
        vec![
            Measure::new("committed", commits, share(committed)).larger_is_better(),
            Measure::new("aborted", aborts, share(aborted)),
        ]
    }
}
