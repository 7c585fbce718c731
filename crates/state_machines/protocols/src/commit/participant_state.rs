//! A participant's memory: locks, and work that it has not voted on.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Account, Branch, Bug, Change, CommitConfig, CommitNode, Fact, Log, Message, Outcome, Record, Refusal, Timer, Txn,
    write_forced, write_unforced,
};
use seedstorm_base::ids::OpId;
use seedstorm_model::process::{Io, NodeId, Voters};

/// A participant's memory, in addition to its log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ParticipantState {
    /// The transaction that has locked each account.
    pub locks: BTreeMap<Account, Txn>,
    /// Work that is done but not voted on.
    pub active: BTreeMap<Txn, Branch>,
    /// Transactions that were dropped before a vote: since the last boot, or by a timeout.
    dropped: BTreeSet<Txn>,
}

impl ParticipantState {
    /// Whether it will never vote yes on a transaction.
    pub(crate) fn has_dropped(&self, txn: Txn) -> bool {
        self.dropped.contains(&txn)
    }

    fn lock(&mut self, txn: Txn, changes: &[Change]) {
        self.locks.extend(changes.iter().map(|&(account, _)| (account, txn)));
    }

    /// Releases the locks of a transaction.
    fn unlock(&mut self, txn: Txn) {
        self.locks.retain(|_, &mut holder| holder != txn);
    }

    /// Handles the coordinator's request for work.
    pub(crate) fn work<P: CommitNode>(&mut self, log: &Log, txn: Txn, changes: Vec<Change>, io: &mut Io<'_, P>) {
        let known = self.active.contains_key(&txn) || log.prepared.contains_key(&txn);
        if known || log.outcomes.contains_key(&txn) || self.dropped.contains(&txn) {
            return;
        }
        if let Some(refusal) = self.refusal(log, io.config(), &changes) {
            self.dropped.insert(txn);
            io.fact(Fact::Refused(txn, refusal));
            return io.send(txn.coordinator, Message::Refused(txn, refusal));
        }
        self.lock(txn, &changes);
        let seen = changes.iter().map(|&(account, _)| (account, log.balance(account).1)).collect();
        self.active.insert(txn, Branch { changes, participants: Voters::NONE });
        io.arm(Timer::Prepare(txn), io.config().params.timeout.times(2));
        io.fact(Fact::Worked { txn, seen });
        io.send(txn.coordinator, Message::Done(txn, log.life));
    }

    fn refusal(&self, log: &Log, config: &CommitConfig, changes: &[Change]) -> Option<Refusal> {
        if changes.iter().any(|(account, _)| self.locks.contains_key(account)) {
            return Some(Refusal::Locked);
        }
        let overdrawn = |&(account, amount): &Change| balance(log, config, account) + amount < 0;
        changes.iter().any(overdrawn).then_some(Refusal::Overdrawn)
    }

    /// Answers a request for the balance of an account.
    pub(crate) fn read<P: CommitNode>(
        &self,
        log: &Log,
        (from, id): (NodeId, OpId),
        account: Account,
        io: &mut Io<'_, P>,
    ) {
        let visible = match self.locks.get(&account) {
            None => Some((balance(log, io.config(), account), log.balance(account).1)),
            Some(&holder) if io.config().has_bug(Bug::DirtyRead) => {
                balance_if_committed(log, io.config(), account, holder)
            }
            Some(_) => None,
        };
        io.send(from, Message::Balance(id, visible.map(|(amount, _)| amount)));
        if let Some((_, version)) = visible {
            io.fact(Fact::Read { id, account, version });
        }
    }

    /// Recovers after a restart: restores the locks of transactions that it is uncertain about, and reports what a
    /// crash may have kept it from reporting. Returns these transactions.
    pub(crate) fn recover<P: CommitNode>(&mut self, log: &Log, io: &mut Io<'_, P>) -> Vec<Txn> {
        if let Some((txn, &outcome)) = log.last.and_then(|txn| Some((txn, log.outcomes.get(&txn)?))) {
            io.fact(Fact::Decided { txn, outcome });
        }
        self.dropped.clone_from(&log.given_up);
        for (&txn, branch) in &log.prepared {
            if !io.config().has_bug(Bug::LocksLost) {
                self.lock(txn, &branch.changes);
            }
            io.fact(Fact::Recovered(txn));
        }
        log.prepared.keys().copied().collect()
    }

    /// Votes on the work that was done under boot number `life`. Returns whether the vote is a new yes.
    pub(crate) fn vote<P: CommitNode>(
        &mut self,
        log: &mut Log,
        (txn, life): (Txn, u32),
        participants: Voters,
        io: &mut Io<'_, P>,
    ) -> bool {
        if log.prepared.contains_key(&txn) || log.outcomes.contains_key(&txn) {
            return false;
        }
        if life != log.life {
            self.drop_work(txn, io);
        }
        io.disarm(Timer::Prepare(txn));
        let Some(branch) = self.active.remove(&txn) else {
            self.drop_work(txn, io);
            io.fact(Fact::Voted { txn, yes: false });
            io.send(txn.coordinator, Message::Vote(txn, false));
            return false;
        };
        let votes_early = io.config().has_bug(Bug::YesBeforeForce);
        if votes_early {
            io.send(txn.coordinator, Message::Vote(txn, true));
        }
        write_forced(log, Record::Prepared(txn, Branch { participants, ..branch }), io);
        io.fact(Fact::Voted { txn, yes: true });
        if !votes_early {
            io.send(txn.coordinator, Message::Vote(txn, true));
        }
        true
    }

    /// Handles the outcome.
    pub(crate) fn decide<P: CommitNode>(&mut self, log: &mut Log, txn: Txn, outcome: Outcome, io: &mut Io<'_, P>) {
        if log.prepared.contains_key(&txn) {
            self.unlock(txn);
            io.disarm(Timer::Decision(txn));
            match outcome {
                Outcome::Commit => write_forced(log, Record::Decided(txn, outcome), io),
                Outcome::Abort => write_unforced(log, Record::Decided(txn, outcome), io),
            }
            io.fact(Fact::Decided { txn, outcome });
        } else if outcome == Outcome::Abort && !log.outcomes.contains_key(&txn) {
            self.drop_work(txn, io);
        }
    }

    /// Aborts a transaction if the request to vote does not arrive in time. This is allowed before the vote, and it is
    /// forced: the coordinator may still wait for the work, and a late copy of its request must not be carried out.
    pub(crate) fn give_up<P: CommitNode>(&mut self, log: &mut Log, txn: Txn, io: &mut Io<'_, P>) {
        io.fact(Fact::TimedOut(txn));
        if !io.config().has_bug(Bug::ForgetsAbort) {
            write_forced(log, Record::GaveUp(txn), io);
        }
        self.drop_work(txn, io);
    }

    /// The outcome of a transaction that the participant is not uncertain about. Without a yes vote, it may abort, and
    /// does so.
    pub(crate) fn outcome_or_abort<P: CommitNode>(&mut self, log: &Log, txn: Txn, io: &mut Io<'_, P>) -> Outcome {
        log.outcome(txn).unwrap_or_else(|| {
            if !io.config().has_bug(Bug::YesAfterAbort) {
                self.drop_work(txn, io);
            }
            Outcome::Abort
        })
    }

    /// Drops a transaction before a vote. The participant will never vote yes on it.
    pub(crate) fn drop_work<P: CommitNode>(&mut self, txn: Txn, io: &mut Io<'_, P>) {
        if self.active.remove(&txn).is_some() {
            self.unlock(txn);
            io.disarm(Timer::Prepare(txn));
        }
        if self.dropped.insert(txn) {
            io.fact(Fact::Decided { txn, outcome: Outcome::Abort });
        }
    }
}

fn balance(log: &Log, config: &CommitConfig, account: Account) -> i64 {
    i64::from(config.params.opening) + log.balance(account).0
}

/// The balance and version that an account would have if an undecided transaction committed.
fn balance_if_committed(log: &Log, config: &CommitConfig, account: Account, txn: Txn) -> Option<(i64, Option<Txn>)> {
    let mut changes = log.prepared.get(&txn)?.changes.iter();
    let (_, amount) = changes.find(|change| change.0 == account)?;
    Some((balance(log, config, account) + amount, Some(txn)))
}
