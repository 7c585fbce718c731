//! The participants of two-phase commit.

use super::TwoPhase;
use crate::commit::{Bug, Fact, Message, Outcome, Timer, Txn};
use seedstorm_model::process::{Io, NodeId, Voters};

impl TwoPhase {
    /// Asks for the outcomes of transactions on which it voted yes before the crash.
    pub(super) fn recover_participant(&mut self, io: &mut Io<'_, Self>) {
        for txn in self.participant_state.recover(&self.log, io) {
            self.inquire(txn, io);
        }
    }

    pub(super) fn on_prepare(&mut self, (txn, life): (Txn, u32), participants: Voters, io: &mut Io<'_, Self>) {
        if self.participant_state.vote(&mut self.log, (txn, life), participants, io) {
            io.arm(Timer::Decision(txn), io.config().params.timeout.times(2));
        }
    }

    /// Asks for the outcome after a timeout. After a yes vote, the participant may not abort.
    pub(super) fn on_decision_timeout(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        io.fact(Fact::TimedOut(txn));
        if io.config().has_bug(Bug::AbortWhilePrepared) {
            return self.on_decision(txn, Outcome::Abort, io);
        }
        self.inquire(txn, io);
    }

    fn inquire(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        let Some(branch) = self.log.prepared.get(&txn) else { return };
        io.send(txn.coordinator, Message::Inquire(txn));
        if io.config().cooperative && !io.config().has_bug(Bug::NoCooperation) {
            let me = io.me();
            for other in branch.participants.iter().filter(|&other| other != me) {
                io.send(other, Message::Query(txn));
            }
        }
        io.arm(Timer::Decision(txn), io.config().params.retry);
    }

    /// Answers the question of an uncertain participant.
    pub(super) fn on_query(&mut self, txn: Txn, from: NodeId, io: &mut Io<'_, Self>) {
        if self.log.prepared.contains_key(&txn) {
            return;
        }
        let outcome = self.participant_state.outcome_or_abort(&self.log, txn, io);
        io.send(from, Message::Decision(txn, outcome));
    }

    pub(super) fn on_decision(&mut self, txn: Txn, outcome: Outcome, io: &mut Io<'_, Self>) {
        self.participant_state.decide(&mut self.log, txn, outcome, io);
        if outcome == Outcome::Commit {
            io.send(txn.coordinator, Message::Acked(txn));
        }
    }
}
