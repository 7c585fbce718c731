//! The coordinator of two-phase commit.

use super::{TwoPhase, committing};
use crate::commit::{
    Bug, CoordinatorRecord, Fact, Message, Outcome, Record, Reply, Stage, Timer, Txn, send_decision, write_forced,
    write_unforced,
};
use seedstorm_model::process::{Io, NodeId, Voters};

impl TwoPhase {
    /// Resumes the transactions in the log: they are committed, but some participants may not know it.
    pub(super) fn recover_coordinator(&mut self, io: &mut Io<'_, Self>) {
        for (&txn, record) in &self.log.coordinated {
            self.coordinator_state.resume(txn, committing(record.id, record.participants));
            io.fact(Fact::Decided { txn, outcome: Outcome::Commit });
        }
        let unended: Vec<Txn> = self.log.coordinated.keys().copied().collect();
        unended.into_iter().for_each(|txn| self.resend_commit(txn, io));
    }

    pub(super) fn on_done(&mut self, txn: Txn, from: NodeId, life: u32, io: &mut Io<'_, Self>) {
        if let Some(transaction) = self.coordinator_state.work_done(txn, from, life) {
            transaction.open_vote(txn, io);
        }
    }

    pub(super) fn on_vote(&mut self, txn: Txn, from: NodeId, yes: bool, io: &mut Io<'_, Self>) {
        let Some(transaction) = self.coordinator_state.ongoing_in_stage(txn, Stage::Voting) else { return };
        if !yes {
            self.coordinator_state.abort(&mut self.log, txn, Reply::Busy, io);
        } else if transaction.record_answer(from) {
            self.commit(txn, io);
        }
    }

    fn commit(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        let Some(transaction) = self.coordinator_state.ongoing_in_stage(txn, Stage::Voting) else { return };
        transaction.enter_stage(Stage::Committing);
        let (id, participants) = (transaction.id, transaction.participants);
        io.disarm(Timer::Answers(txn));
        self.coordinator_state.decided += 1;
        let record = Record::Noted(txn, CoordinatorRecord { id, participants, outcome: Some(Outcome::Commit) });
        if io.config().has_bug(Bug::UnloggedCommit) {
            send_decision(txn, participants, Outcome::Commit, io);
            write_forced(&mut self.log, record, io);
        } else {
            write_forced(&mut self.log, record, io);
            send_decision(txn, participants, Outcome::Commit, io);
        }
        io.fact(Fact::Decided { txn, outcome: Outcome::Commit });
        io.reply(id, Reply::Done);
        io.arm(Timer::Again(txn), io.config().params.retry);
    }

    /// Aborts a transaction after a timeout, which is possible because it is undecided.
    pub(super) fn give_up(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        io.fact(Fact::TimedOut(txn));
        self.coordinator_state.abort(&mut self.log, txn, Reply::Busy, io);
    }

    /// Repeats the commit to participants that have not acknowledged it.
    pub(super) fn resend_commit(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        if let Some(transaction) = self.coordinator_state.ongoing_in_stage(txn, Stage::Committing) {
            send_decision(txn, transaction.participants.without(transaction.answered), Outcome::Commit, io);
            io.arm(Timer::Again(txn), io.config().params.retry);
        }
    }

    pub(super) fn on_acked(&mut self, txn: Txn, from: NodeId, io: &mut Io<'_, Self>) {
        let Some(transaction) = self.coordinator_state.ongoing_in_stage(txn, Stage::Committing) else { return };
        if transaction.record_answer(from) || io.config().has_bug(Bug::ForgetEarly) {
            self.coordinator_state.ongoing.remove(&txn);
            write_unforced(&mut self.log, Record::Ended(txn), io);
            io.fact(Fact::Ended(txn));
            io.disarm(Timer::Again(txn));
        }
    }

    /// Answers a question about the outcome. Unknown transactions are presumed aborted.
    pub(super) fn on_inquire(&mut self, txn: Txn, from: NodeId, io: &mut Io<'_, Self>) {
        let presumes_early = io.config().has_bug(Bug::HastyPresumption);
        match self.coordinator_state.ongoing.get(&txn) {
            Some(transaction) if transaction.stage == Stage::Committing => {
                send_decision(txn, single(from), Outcome::Commit, io);
            }
            Some(_) if !presumes_early => {}
            _ => io.send(from, Message::Decision(txn, Outcome::Abort)),
        }
    }
}

fn single(node: NodeId) -> Voters {
    [node].into_iter().collect()
}
