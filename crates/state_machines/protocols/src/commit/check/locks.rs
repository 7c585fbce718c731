//! Locks are held as long as necessary, and no longer.

use std::collections::{BTreeMap, BTreeSet};

use crate::commit::{Account, CommitConfig, CommitNode, Fact, Refusal, Txn};
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property, Time};

/// Decides after which turns a node's locks are checked. With very many locks this is not every turn: the check would
/// take longer than the run.
#[derive(Clone, Debug, Hash)]
struct Turns {
    /// For each node: the number of turns to pass over.
    left: Vec<usize>,
}

impl Turns {
    /// A check of up to this number of locks takes little more than a turn.
    const FEW_LOCKS: usize = 64;

    fn new(layout: &ClusterLayout) -> Self {
        Self { left: vec![0; layout.len() as usize] }
    }

    fn is_due(&mut self, node: NodeId, locks: usize) -> bool {
        let left = &mut self.left[node.index()];
        let is_due = *left == 0;
        *left = if is_due { locks / Self::FEW_LOCKS } else { *left - 1 };
        is_due
    }
}

/// **Locks held**: a participant has locked the accounts of all work that is not decided, also after a restart.
#[derive(Clone, Debug, Hash)]
pub struct LocksHeld {
    turns: Turns,
}

impl<P: CommitNode> Property<P> for LocksHeld {
    const NAME: &'static str = "locks_held";
    const ABOUT: &'static str =
        "accounts stay locked while a participant is uncertain of their transaction's outcome, even across restarts";

    fn new(_config: &CommitConfig, layout: &ClusterLayout) -> Self {
        Self { turns: Turns::new(layout) }
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let (participant, log) = (view.state.participant_state(), view.state.log());
        if !self.turns.is_due(at.node, log.prepared.len() + participant.active.len()) {
            return Evaluation::Skip;
        }
        let needed = log.prepared.iter().chain(&participant.active);
        let mut needed = needed.flat_map(|(txn, branch)| branch.changes.iter().map(move |change| (txn, change.0)));
        match needed.find(|(txn, account)| participant.locks.get(account) != Some(txn)) {
            Some((txn, account)) => {
                let evidence = Evidence::new("a participant is uncertain about an unlocked account").node(at.node);
                let holder = participant.locks.get(&account);
                evidence.value("transaction", txn).value("account", account).value("locked by", holder).into()
            }
            None if log.prepared.is_empty() => Evaluation::Skip,
            None => Evaluation::Held,
        }
    }
}

/// **Locks released**: locks are only held for transactions that are not decided. It also measures how long accounts
/// are locked, and how often a transaction finds an account locked.
#[derive(Clone, Debug, Hash)]
pub struct LocksReleased {
    /// The locks of each node after its last turn, with the transaction and the time when it took them.
    previous: Vec<BTreeMap<Account, (Txn, Time)>>,
    turns: Turns,
    times: Vec<Span>,
    begun: u128,
    locked_out: BTreeSet<Txn>,
}

impl LocksReleased {
    /// Records which locks were taken and released. Returns whether there were any before.
    fn record_locks(&mut self, at: EventContext, locks: &BTreeMap<Account, Txn>) -> bool {
        let Self { previous, times, .. } = self;
        let had = &mut previous[at.node.index()];
        let had_any = !had.is_empty();
        had.retain(|account, &mut (txn, since)| {
            let kept = locks.get(account) == Some(&txn);
            if !kept {
                times.push(at.now.since(since));
            }
            kept
        });
        if had.len() < locks.len() {
            for (&account, &txn) in locks {
                had.entry(account).or_insert((txn, at.now));
            }
        }
        had_any
    }
}

impl<P: CommitNode> Property<P> for LocksReleased {
    const NAME: &'static str = "locks_released";
    const ABOUT: &'static str = "no lock outlives its transaction's decision";

    fn new(_config: &CommitConfig, layout: &ClusterLayout) -> Self {
        let had = vec![BTreeMap::new(); layout.len() as usize];
        Self { previous: had, turns: Turns::new(layout), times: Vec::new(), begun: 0, locked_out: BTreeSet::new() }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Begun { .. } => self.begun += 1,
            Fact::Refused(txn, Refusal::Locked) => {
                self.locked_out.insert(txn);
            }
            _ => {}
        }
        Evaluation::Skip
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let (participant, log) = (view.state.participant_state(), view.state.log());
        if !self.turns.is_due(at.node, participant.locks.len().max(self.previous[at.node.index()].len())) {
            return Evaluation::Skip;
        }
        let had = self.record_locks(at, &participant.locks);
        let is_decided = |txn| !participant.active.contains_key(txn) && !log.prepared.contains_key(txn);
        match participant.locks.iter().find(|(_, txn)| is_decided(txn)) {
            Some((account, txn)) => {
                let evidence = Evidence::new("a lock outlived its transaction").node(at.node);
                evidence.value("account", account).value("transaction", txn).into()
            }
            None if had => Evaluation::Held,
            None => Evaluation::Skip,
        }
    }

    fn measurements(&self, _now: Time) -> Vec<Measure> {
        let times = "how long accounts are locked by a transaction, including restarts, until the lock is released";
        let about = "share of transactions that find an account locked by another";
        let share = Reading::Share { part: self.locked_out.len() as u128, whole: self.begun };
        vec![
            Measure::new("lock_time", times, Reading::Times(self.times.clone())),
            Measure::new("locked_out", about, share),
        ]
    }
}
