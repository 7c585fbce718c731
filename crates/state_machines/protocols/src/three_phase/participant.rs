//! Participants while their coordinator is up, and nodes that restart.

use super::ThreePhase;
use crate::commit::{Bug, Fact, Message, Outcome, Timer, Txn, send_decision};
use seedstorm_model::process::{Io, NodeId, Voters};

/// Number of timeouts without a message after which a participant assumes that the leading node is down. Its
/// coordinator waits one timeout for the votes. The next message may take another half, and so may the request to vote
/// to the last participant that is asked.
const SILENT_TIMEOUTS: u64 = 3;

impl ThreePhase {
    /// Asks for the outcomes of transactions on which it voted yes. They may have been decided without it.
    pub(super) fn recover_participant(&mut self, io: &mut Io<'_, Self>) {
        for txn in self.participant_state.recover(&self.log, io) {
            if io.config().has_bug(Bug::RecoveredTakesPart) {
                self.await_decision(txn, io);
            } else {
                self.recovering.insert(txn, Voters::NONE);
                self.query_all(txn, io);
            }
        }
    }

    pub(super) fn on_prepare(&mut self, (txn, life): (Txn, u32), participants: Voters, io: &mut Io<'_, Self>) {
        if self.participant_state.vote(&mut self.log, (txn, life), participants, io) {
            self.await_decision(txn, io);
        }
    }

    pub(super) fn await_decision(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        io.arm(Timer::Decision(txn), io.config().params.timeout.times(SILENT_TIMEOUTS));
    }

    /// Whether it has voted yes and stayed up since.
    pub(super) fn is_operational(&self, txn: Txn) -> bool {
        self.log.prepared.contains_key(&txn) && !self.recovering.contains_key(&txn)
    }

    pub(super) fn on_precommit(&mut self, txn: Txn, from: NodeId, io: &mut Io<'_, Self>) {
        if self.is_operational(txn) {
            self.precommit(txn, io);
            io.send(from, Message::PreCommitted(txn));
            if !self.leading.contains_key(&txn) {
                self.await_decision(txn, io);
            }
        } else if let Some(outcome) = self.log.outcome(txn) {
            io.send(from, Message::Decision(txn, outcome));
        }
    }

    pub(super) fn precommit(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        if self.precommitted.insert(txn) {
            io.fact(Fact::PreCommitted(txn));
        }
    }

    /// Handles a decision. The leader of a termination passes it on.
    pub(super) fn on_decision(&mut self, txn: Txn, outcome: Outcome, io: &mut Io<'_, Self>) {
        if self.coordinator_state.ongoing.contains_key(&txn) {
            return self.conclude(txn, outcome, io);
        }
        if self.leading.contains_key(&txn) {
            return self.announce(txn, outcome, io);
        }
        self.decide(txn, outcome, io);
    }

    pub(super) fn decide(&mut self, txn: Txn, outcome: Outcome, io: &mut Io<'_, Self>) {
        self.precommitted.remove(&txn);
        self.recovering.remove(&txn);
        if self.leading.remove(&txn).is_some() {
            io.disarm(Timer::Collect(txn));
        }
        io.disarm(Timer::Again(txn));
        self.participant_state.decide(&mut self.log, txn, outcome, io);
    }

    /// Asks all nodes of a transaction for the outcome, after it or its coordinator was down.
    pub(super) fn query_all(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        if self.recovering.contains_key(&txn) {
            for other in self.nodes_of(txn).iter().filter(|&node| node != io.me()).collect::<Vec<_>>() {
                io.send(other, Message::Query(txn));
            }
            io.arm(Timer::Again(txn), io.config().params.retry);
        }
    }

    /// All nodes of a transaction that it is uncertain about, including the coordinator.
    pub(super) fn nodes_of(&self, txn: Txn) -> Voters {
        let branch = self.log.prepared.get(&txn).map(|branch| branch.participants);
        let participants = branch.or_else(|| self.log.coordinated.get(&txn).map(|record| record.participants));
        let coordinator: Voters = [txn.coordinator].into_iter().collect();
        participants.unwrap_or_default().or(coordinator)
    }

    /// Answers the question of a node that was down. Without an outcome, there is nothing to answer yet.
    pub(super) fn on_query(&mut self, txn: Txn, from: NodeId, io: &mut Io<'_, Self>) {
        if self.recovering.contains_key(&txn) {
            return io.send(from, Message::Recovering(txn));
        }
        if self.log.prepared.contains_key(&txn) || self.coordinator_state.ongoing.contains_key(&txn) {
            return;
        }
        let outcome = self.participant_state.outcome_or_abort(&self.log, txn, io);
        io.send(from, Message::Decision(txn, outcome));
    }

    /// Records that another node was down too. If all were, none has committed: a commit would be in its log.
    pub(super) fn on_recovering(&mut self, txn: Txn, from: NodeId, io: &mut Io<'_, Self>) {
        let me: Voters = [io.me()].into_iter().collect();
        let others = self.nodes_of(txn).without(me);
        let Some(heard) = self.recovering.get_mut(&txn) else { return };
        heard.insert(from);
        if others.without(*heard).is_empty() {
            if self.coordinator_state.ongoing.contains_key(&txn) {
                return self.conclude(txn, Outcome::Abort, io);
            }
            self.decide(txn, Outcome::Abort, io);
            send_decision(txn, others, Outcome::Abort, io);
        }
    }
}
