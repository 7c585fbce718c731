//! A participant that is up never waits for a node that is down. Three-phase commit guarantees this; two-phase commit
//! cannot.
//!
//! For both protocols, it also measures the time lost to waiting. A transaction is *orphaned* if its coordinator
//! crashes before it has decided. A participant that is uncertain about an orphaned transaction is *blocked* until it
//! decides. (If the coordinator had decided, the outcome is on its way, and the participant does not depend on the
//! coordinator.)

use std::collections::{BTreeMap, BTreeSet};

use super::crashed_node;
use super::deadlines::Deadlines;
use crate::commit::{CommitConfig, CommitNode, Fact, Txn};
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_base::vec_map::VecSet;
use seedstorm_model::property::measure::{Measure, Reading, Waits};
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Phase, Property, Time, WorldEvent,
};

/// Which participants are uncertain, and how long they are blocked.
#[derive(Clone, Debug, Hash)]
pub struct NeverBlocks {
    bound: Span,
    due: Deadlines,
    /// Participants that are uncertain and up.
    uncertain: BTreeMap<Txn, VecSet<NodeId>>,
    /// Transactions that their coordinator has begun but not decided.
    open: BTreeSet<Txn>,
    orphaned: BTreeSet<Txn>,
    /// When each blocked participant became blocked.
    blocked_since: BTreeMap<(Txn, NodeId), Time>,
    voted_on: BTreeSet<Txn>,
    blocked: BTreeSet<Txn>,
    /// The transactions that were still blocked when their coordinator restarted.
    until_restart: BTreeSet<Txn>,
    /// When the faults stopped. That restarts the coordinators, so it cuts waits short.
    healed: Option<Time>,
    /// How long participants were blocked: those that decided in time, and those that the heal released.
    times: Vec<Span>,
    cut_short: Vec<Span>,
    /// For each transaction with a blocked participant: when the first one became blocked.
    txn_blocked_since: BTreeMap<Txn, Time>,
    /// Total time during which transactions had a blocked participant, without those in `txn_blocked_since`.
    total_blocked: u128,
}

impl NeverBlocks {
    fn block(&mut self, txn: Txn, node: NodeId, now: Time) {
        self.blocked.insert(txn);
        self.blocked_since.entry((txn, node)).or_insert(now);
        self.txn_blocked_since.entry(txn).or_insert(now);
    }

    /// Ends the blocking of a participant. Returns when it began, if the participant was blocked.
    fn release(&mut self, txn: Txn, node: NodeId, now: Time) -> Option<Time> {
        let since = self.blocked_since.remove(&(txn, node))?;
        let others = (txn, NodeId(0))..=(txn, NodeId(u32::MAX));
        if self.blocked_since.range(others).next().is_none()
            && let Some(txn_since) = self.txn_blocked_since.remove(&txn)
        {
            self.total_blocked += u128::from(now.since(txn_since).0);
        }
        Some(since)
    }

    /// Records that a participant is uncertain, after its vote or after a restart.
    fn record_uncertain(&mut self, at: EventContext, txn: Txn) {
        self.voted_on.insert(txn);
        self.uncertain.entry(txn).or_default().insert(at.node);
        if self.orphaned.contains(&txn) {
            self.block(txn, at.node, at.now);
        }
    }

    fn decided(&mut self, at: EventContext, txn: Txn) -> Evaluation {
        if at.node == txn.coordinator {
            self.open.remove(&txn);
        }
        let was_uncertain = self.remove_uncertain(txn, at.node);
        if let Some(since) = self.release(txn, at.node, at.now) {
            match self.healed.filter(|&healed| since < healed) {
                Some(healed) => self.cut_short.push(healed.since(since)),
                None => self.times.push(at.now.since(since)),
            }
        }
        let evaluation = self.check_deadlines(at.now);
        let was_due = self.due.unset(txn, at.node);
        match evaluation {
            Evaluation::Skip if was_uncertain && was_due => Evaluation::Held,
            evaluation => evaluation,
        }
    }

    fn check_deadlines(&self, now: Time) -> Evaluation {
        match self.due.overdue(now) {
            None => Evaluation::Skip,
            Some((by, txn, node)) => {
                let evidence = Evidence::new("a participant is up but blocked").node(node).node(txn.coordinator);
                evidence.value("transaction", txn).value("undecided at", by).into()
            }
        }
    }

    fn node_down(&mut self, node: NodeId, now: Time) {
        let orphans: Vec<Txn> = self.open.iter().filter(|txn| txn.coordinator == node).copied().collect();
        for txn in orphans {
            self.open.remove(&txn);
            self.orphaned.insert(txn);
            let uncertain: Vec<NodeId> = self.uncertain.get(&txn).into_iter().flat_map(VecSet::iter).copied().collect();
            uncertain.into_iter().for_each(|participant| self.block(txn, participant, now));
        }
        let left: Vec<Txn> =
            self.uncertain.iter().filter(|(_, nodes)| nodes.contains(&node)).map(|(&txn, _)| txn).collect();
        for txn in left {
            self.due.unset(txn, node);
            self.release(txn, node, now);
            self.remove_uncertain(txn, node);
        }
    }

    /// Removes a participant from the uncertain ones. Returns whether it was one.
    fn remove_uncertain(&mut self, txn: Txn, node: NodeId) -> bool {
        let Some(nodes) = self.uncertain.get_mut(&txn) else { return false };
        let was_there = nodes.remove(&node);
        if nodes.is_empty() {
            self.uncertain.remove(&txn);
        }
        was_there
    }
}

impl<P: CommitNode> Property<P> for NeverBlocks {
    const NAME: &'static str = "never_blocks";
    const ABOUT: &'static str =
        "no participant that stays up is uncertain of an outcome for longer than the sum of the timeouts";
    const OPTIONAL: bool = true;

    fn new(config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self {
            bound: config.max_uncertainty(),
            due: Deadlines::default(),
            uncertain: BTreeMap::new(),
            open: BTreeSet::new(),
            orphaned: BTreeSet::new(),
            blocked_since: BTreeMap::new(),
            voted_on: BTreeSet::new(),
            blocked: BTreeSet::new(),
            until_restart: BTreeSet::new(),
            healed: None,
            times: Vec::new(),
            cut_short: Vec::new(),
            txn_blocked_since: BTreeMap::new(),
            total_blocked: 0,
        }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Begun { txn, .. } => {
                self.open.insert(txn);
                Evaluation::Skip
            }
            Fact::Voted { txn, yes: true } => {
                self.record_uncertain(at, txn);
                self.due.set(txn, at.node, at.now + self.bound);
                Evaluation::Skip
            }
            // There is no deadline after a restart.
            Fact::Recovered(txn) => {
                self.record_uncertain(at, txn);
                Evaluation::Skip
            }
            Fact::Decided { txn, .. } => self.decided(at, txn),
            _ => Evaluation::Skip,
        }
    }

    fn on_turn(&mut self, at: EventContext, _view: NodeView<'_, P>) -> Evaluation {
        self.check_deadlines(at.now)
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        if let Some(node) = crashed_node(event) {
            self.node_down(node, now);
        }
        match *event {
            WorldEvent::Phase(Phase::Liveness) => self.healed = Some(now),
            WorldEvent::Boot { node, .. } => {
                self.until_restart.extend(self.txn_blocked_since.keys().filter(|txn| txn.coordinator == node));
            }
            _ => {}
        }
        self.check_deadlines(now)
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        let about =
            "share of transactions that blocked a participant because their coordinator crashed before deciding";
        // One crash blocks all transactions of a coordinator, so they are no independent trials.
        let share = Reading::TimeShare { part: self.blocked.len() as u128, whole: self.voted_on.len() as u128 };
        let times = "how long participants were blocked by a coordinator crash; a wait that lasted until the faults \
            stopped counts as longer than that";
        let waiting = self.blocked_since.values().map(|&since| self.healed.unwrap_or(now).max(since).since(since));
        let waits = Waits { ended: self.times.clone(), open: self.cut_short.iter().copied().chain(waiting).collect() };
        let stuck = self.txn_blocked_since.keys().filter(|txn| !self.until_restart.contains(txn)).count();
        let stuck =
            Reading::TimeShare { part: (self.until_restart.len() + stuck) as u128, whole: self.voted_on.len() as u128 };
        let until_restart = "share of transactions that blocked a participant until their crashed coordinator was back";
        let open = self.txn_blocked_since.values().map(|&since| u128::from(now.since(since).0)).sum::<u128>();
        let each =
            "how long any participant was blocked by a coordinator crash, averaged over all transactions with a vote";
        let total = Reading::TimeEach { total: self.total_blocked + open, of: self.voted_on.len() as u64 };
        vec![
            Measure::new("blocked", about, share),
            Measure::new("blocked_until_restart", until_restart, stuck),
            Measure::new("blocked_time", times, Reading::Waits(waits)),
            Measure::new("blocked_per_transaction", each, total),
        ]
    }
}
