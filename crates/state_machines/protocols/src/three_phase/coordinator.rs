//! The coordinator of three-phase commit.

use super::ThreePhase;
use crate::commit::{
    Bug, CoordinatorRecord, Fact, Message, OngoingTxn, Outcome, Record, Reply, Stage, Timer, Txn, send_decision,
    write_forced, write_unforced,
};
use seedstorm_model::process::{Io, NodeId, Voters};

impl ThreePhase {
    /// Resumes the transactions in the log that have no outcome. Others may have terminated them.
    pub(super) fn recover_coordinator(&mut self, io: &mut Io<'_, Self>) {
        for (&txn, record) in &self.log.coordinated {
            self.coordinator_state.resume(txn, OngoingTxn::new(record.id, record.participants, Stage::Recovering));
            self.recovering.insert(txn, Voters::NONE);
        }
        let open: Vec<Txn> = self.log.coordinated.keys().copied().collect();
        open.into_iter().for_each(|txn| self.query_all(txn, io));
    }

    pub(super) fn on_done(&mut self, txn: Txn, from: NodeId, life: u32, io: &mut Io<'_, Self>) {
        if let Some(transaction) = self.coordinator_state.work_done(txn, from, life) {
            let record =
                CoordinatorRecord { id: transaction.id, participants: transaction.participants, outcome: None };
            let record = Record::Noted(txn, record);
            if io.config().has_bug(Bug::UnforcedStart) {
                write_unforced(&mut self.log, record, io);
            } else {
                write_forced(&mut self.log, record, io);
            }
            transaction.open_vote(txn, io);
        }
    }

    pub(super) fn on_vote(&mut self, txn: Txn, from: NodeId, yes: bool, io: &mut Io<'_, Self>) {
        let Some(transaction) = self.coordinator_state.ongoing_in_stage(txn, Stage::Voting) else { return };
        if !yes {
            self.coordinator_state.abort(&mut self.log, txn, Reply::Busy, io);
        } else if transaction.record_answer(from) {
            transaction.enter_stage(Stage::PreCommitting);
            for node in transaction.participants.iter() {
                io.send(node, Message::PreCommit(txn));
            }
            io.arm(Timer::Answers(txn), io.config().params.timeout);
        }
    }

    /// Handles the confirmation of a pre-committed participant, as coordinator or as leader of a termination.
    pub(super) fn on_precommitted(&mut self, txn: Txn, from: NodeId, io: &mut Io<'_, Self>) {
        if let Some(transaction) = self.coordinator_state.ongoing_in_stage(txn, Stage::PreCommitting) {
            if transaction.record_answer(from) || io.config().has_bug(Bug::CommitBeforeAcks) {
                self.conclude(txn, Outcome::Commit, io);
            }
        } else {
            self.on_pushed(txn, from, io);
        }
    }

    /// Handles a timeout: participants that have not answered are down. Before all have voted, the coordinator may
    /// abort. Afterwards, all participants that are up know that all voted yes, and it may commit.
    pub(super) fn give_up(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        io.fact(Fact::TimedOut(txn));
        if self.coordinator_state.ongoing_in_stage(txn, Stage::PreCommitting).is_some() {
            self.conclude(txn, Outcome::Commit, io);
        } else {
            self.coordinator_state.abort(&mut self.log, txn, Reply::Busy, io);
        }
    }

    /// Decides, or adopts the decision of others.
    pub(super) fn conclude(&mut self, txn: Txn, outcome: Outcome, io: &mut Io<'_, Self>) {
        self.recovering.remove(&txn);
        io.disarm(Timer::Again(txn));
        if outcome == Outcome::Abort {
            return self.coordinator_state.abort(&mut self.log, txn, Reply::Busy, io);
        }
        let Some(transaction) = self.coordinator_state.ongoing.remove(&txn) else { return };
        io.disarm(Timer::Answers(txn));
        self.coordinator_state.decided += 1;
        if io.config().has_bug(Bug::UnforcedCommit) {
            write_unforced(&mut self.log, Record::Decided(txn, outcome), io);
        } else {
            write_forced(&mut self.log, Record::Decided(txn, outcome), io);
        }
        io.fact(Fact::Decided { txn, outcome });
        send_decision(txn, transaction.participants, outcome, io);
        io.reply(transaction.id, Reply::Done);
    }
}
