//! Transfers and reads are serializable.
//!
//! The version of an account is the transaction that changed it last. The version order is the order in which the
//! account's participant applied the changes. A transfer reads its accounts when the participants do their work, and
//! writes them when they commit. A read takes place when it is answered. Anomalies are found by
//! [`serializability`](seedstorm_history::serializability).
//!
//! A full check is slow and mostly unnecessary. Suppose that each transfer finds in each account the version left by
//! the last committed transfer, and commits later itself. Then all transfers depend on each other in the order of their
//! commits, and a read, which covers a single account, fits between two of them. (While work is undecided, no other
//! transaction may change what it found.) The property therefore only records reads and writes, and whether this
//! condition holds. If it does not, the full check runs at each change of phase, and immediately if a version was read
//! whose transaction aborted.

use std::collections::{BTreeMap, BTreeSet};

use crate::commit::{Account, CommitConfig, CommitNode, Fact, Outcome, Txn};
use seedstorm_history::serializability::{Transaction, TxnStatus, VersionOrder, check};
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeId, OpId, Phase, Property, Time, WorldEvent,
};

/// The work of a participant for a transaction.
#[derive(Clone, Debug, Hash)]
struct Work {
    /// The version of each account that it found.
    seen: Vec<(Account, Option<Txn>)>,
    is_applied: bool,
}

/// All reads and writes so far.
#[derive(Clone, Debug, Hash)]
pub struct Serializable {
    /// Whether all transfers so far depend on each other in the order of their commits.
    is_in_order: bool,
    work: BTreeMap<(Txn, NodeId), Work>,
    outcomes: BTreeMap<Txn, Outcome>,
    orders: BTreeMap<Account, VersionOrder<Txn>>,
    reads: Vec<(OpId, Account, Option<Txn>)>,
    /// Transactions whose versions were read although they are not known to be committed.
    unresolved: BTreeSet<Txn>,
}

impl Serializable {
    fn worked(&mut self, node: NodeId, txn: Txn, seen: &[(Account, Option<Txn>)]) -> Evaluation {
        self.work.insert((txn, node), Work { seen: seen.to_vec(), is_applied: false });
        let is_committed = |txn: &Txn| self.outcomes.get(txn) == Some(&Outcome::Commit);
        self.is_in_order &=
            !is_committed(&txn) && seen.iter().filter_map(|(_, version)| version.as_ref()).all(is_committed);
        let evaluations = seen.iter().map(|&(_, version)| self.record_read(version));
        evaluations
            .reduce(|first, next| if matches!(first, Evaluation::Broken(_)) { first } else { next })
            .unwrap_or(Evaluation::Skip)
    }

    /// Records that a version was read.
    fn record_read(&mut self, version: Option<Txn>) -> Evaluation {
        match version.map(|txn| (txn, self.outcomes.get(&txn))) {
            None | Some((_, Some(Outcome::Commit))) => Evaluation::Skip,
            Some((_, Some(Outcome::Abort))) => self.check_fully(),
            Some((txn, None)) => {
                self.unresolved.insert(txn);
                Evaluation::Skip
            }
        }
    }

    fn decided(&mut self, node: NodeId, txn: Txn, outcome: Outcome) -> Evaluation {
        let known = *self.outcomes.entry(txn).or_insert(outcome);
        let was_doubtful = self.unresolved.remove(&txn);
        if let (Outcome::Commit, Some(work)) = (outcome, self.work.get_mut(&(txn, node)))
            && !work.is_applied
        {
            work.is_applied = true;
            for &(account, version) in &work.seen {
                let order = &mut self.orders.entry(account).or_default().known;
                self.is_in_order &= order.last().copied() == version;
                order.push(txn);
            }
        }
        if was_doubtful && known == Outcome::Abort { self.check_fully() } else { Evaluation::Skip }
    }

    /// Whether the work that is neither applied nor aborted has found the versions that are still current.
    fn is_open_in_order(&self) -> bool {
        let is_open = |((txn, _), work): &(&(Txn, NodeId), &Work)| {
            !work.is_applied && self.outcomes.get(txn) != Some(&Outcome::Abort)
        };
        let mut found = self.work.iter().filter(is_open).flat_map(|(_, work)| &work.seen);
        found.all(|(account, version)| self.last(*account) == *version)
    }

    fn last(&self, account: Account) -> Option<Txn> {
        self.orders.get(&account).and_then(|order| order.known.last()).copied()
    }

    fn check_all(&self) -> Evaluation {
        if self.orders.is_empty() {
            Evaluation::Skip
        } else if self.is_in_order && self.is_open_in_order() {
            Evaluation::Held
        } else {
            self.check_fully()
        }
    }

    fn check_fully(&self) -> Evaluation {
        let mut transfers: BTreeMap<Txn, Transaction<Account, Txn>> = BTreeMap::new();
        for (&(txn, _), work) in &self.work {
            let transfer = transfers.entry(txn).or_insert_with(|| {
                let fate = match self.outcomes.get(&txn) {
                    Some(Outcome::Commit) => TxnStatus::Committed,
                    Some(Outcome::Abort) => TxnStatus::Aborted,
                    None => TxnStatus::Unknown,
                };
                Transaction { name: txn.to_string(), status: fate, reads: Vec::new(), writes: Vec::new() }
            });
            transfer.reads.extend(&work.seen);
            transfer.writes.extend(work.seen.iter().map(|&(account, _)| (account, txn)));
        }
        let read = |&(id, account, version): &(OpId, Account, Option<Txn>)| {
            let (fate, reads) = (TxnStatus::Committed, vec![(account, version)]);
            Transaction { name: format!("the read {id}"), status: fate, reads, writes: Vec::new() }
        };
        let all: Vec<Transaction<Account, Txn>> = transfers.into_values().chain(self.reads.iter().map(read)).collect();
        match check(&all, &self.orders).findings.first() {
            Some(finding) => {
                let kind = format!("not serializable: {}, {}", finding.anomaly, finding.anomaly.about());
                let why: Vec<String> = finding.sentences().collect();
                Evidence::new(&kind).value("for", format_args!("{}", why.join("; "))).into()
            }
            None => Evaluation::Held,
        }
    }
}

impl<P: CommitNode> Property<P> for Serializable {
    const NAME: &'static str = "serializable";
    const ABOUT: &'static str =
        "transfers and reads are serializable: Adya's G0, G1a, G1b, G1c, G-single and G2-item do not occur";

    fn new(_config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self {
            is_in_order: true,
            work: BTreeMap::new(),
            outcomes: BTreeMap::new(),
            orders: BTreeMap::new(),
            reads: Vec::new(),
            unresolved: BTreeSet::new(),
        }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Worked { txn, ref seen } => self.worked(at.node, txn, seen),
            Fact::Read { id, account, version } => {
                self.reads.push((id, account, version));
                self.record_read(version)
            }
            Fact::Decided { txn, outcome } => self.decided(at.node, txn, outcome),
            _ => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        match event {
            WorldEvent::Phase(Phase::Liveness | Phase::Over) => self.check_all(),
            _ => Evaluation::Skip,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commit::tests::{Cluster, verdict_text};
    use crate::two_phase::TwoPhase;
    use seedstorm_base::ids::ClientId;
    use seedstorm_base::rng::{RandomSource, RngKey, Seed};

    /// Participants report arbitrary facts: some work late, some find versions that no transaction left.
    fn drawn(seed: u64, mut check: Serializable) -> Serializable {
        let mut rng = RngKey::new(Seed(seed)).stream();
        let mut draw = |below: u64| u32::try_from(rng.below(below)).unwrap();
        for _ in 0..4 + draw(12) {
            let txn = Txn { coordinator: NodeId(0), life: 1, n: 1 + draw(4) };
            // Each participant stores one account.
            let node = NodeId(1 + draw(2));
            let account = Account(node.0);
            let other = Txn { n: 1 + draw(4), ..txn };
            let version = if draw(8) == 0 && other != txn { Some(other) } else { check.last(account) };
            match draw(4) {
                0 | 1 if !check.work.contains_key(&(txn, node)) => {
                    check.worked(node, txn, &[(account, version)]);
                }
                2 => {
                    check.reads.push((OpId { client: ClientId(0), n: 0 }, account, version));
                    check.record_read(version);
                }
                _ => {
                    let known = check.outcomes.get(&txn).copied();
                    let outcome = if draw(6) == 0 { Outcome::Abort } else { Outcome::Commit };
                    check.decided(node, txn, known.unwrap_or(outcome));
                }
            }
        }
        check
    }

    #[test]
    fn skipped_full_checks_would_hold() {
        let cluster: Cluster<TwoPhase> = Cluster::new(2);
        let [mut skipped, mut broken] = [0, 0];
        for seed in 0..20_000 {
            let check = drawn(seed, cluster.new_property());
            let verdict = verdict_text(check.check_fully());
            // An aborted read is checked at once.
            if check.is_in_order && check.is_open_in_order() && !verdict.contains("G1a") {
                skipped += 1;
                assert_eq!(verdict, "held", "seed {seed}");
            }
            broken += u32::from(verdict != "held");
        }
        assert!(skipped > 500 && broken > 500, "{skipped} {broken}");
    }
}
