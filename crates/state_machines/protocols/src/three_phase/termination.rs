//! Termination by the participants without their coordinator.

use super::ThreePhase;
use crate::commit::{Bug, Fact, Message, Outcome, Timer, Txn};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::process::{Io, NodeId, Voters};

/// The progress of a termination, kept by its leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Termination {
    /// The leader collects the states of the others. Contains the answers: whether each is pre-committed.
    Collecting(VecMap<NodeId, bool>),
    /// The leader has told the uncertain participants that all voted yes. Contains those that have not answered yet.
    Pushing(Voters),
}

impl ThreePhase {
    /// Handles the silence of the leading node.
    pub(super) fn suspect(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        if !self.is_operational(txn) {
            return;
        }
        io.fact(Fact::TimedOut(txn));
        if io.config().has_bug(Bug::DecideAlone) {
            let known = self.precommitted.contains(&txn);
            return self.decide(txn, if known { Outcome::Commit } else { Outcome::Abort }, io);
        }
        self.lead(txn, io);
    }

    fn lead(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        io.fact(Fact::Leads(txn));
        self.leading.insert(txn, Termination::Collecting(VecMap::new()));
        for other in self.others(txn, io.me()) {
            io.send(other, Message::StateRequest(txn));
        }
        io.disarm(Timer::Decision(txn));
        io.arm(Timer::Collect(txn), io.config().params.timeout);
    }

    fn others(&self, txn: Txn, me: NodeId) -> Vec<NodeId> {
        let participants = self.log.prepared.get(&txn).map_or(Voters::NONE, |branch| branch.participants);
        participants.iter().filter(|&node| node != me).collect()
    }

    /// Gives way to another leader and waits for it.
    fn give_way(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        if self.leading.remove(&txn).is_some() {
            io.disarm(Timer::Collect(txn));
        }
        self.await_decision(txn, io);
    }

    pub(super) fn on_state_request(&mut self, txn: Txn, from: NodeId, io: &mut Io<'_, Self>) {
        if self.is_operational(txn) {
            io.send(from, Message::State(txn, self.precommitted.contains(&txn)));
            if from < io.me() {
                self.give_way(txn, io);
            } else if !self.leading.contains_key(&txn) {
                self.lead(txn, io);
            }
        } else if !self.recovering.contains_key(&txn) {
            let outcome = self.participant_state.outcome_or_abort(&self.log, txn, io);
            io.send(from, Message::Decision(txn, outcome));
        }
    }

    pub(super) fn on_state(&mut self, txn: Txn, from: NodeId, precommitted: bool, io: &mut Io<'_, Self>) {
        let Some(Termination::Collecting(heard)) = self.leading.get_mut(&txn) else { return };
        if from < io.me() {
            return self.give_way(txn, io);
        }
        heard.insert(from, precommitted);
    }

    /// Handles the end of the wait for answers. Participants that have not answered are down.
    pub(super) fn evaluate_states(&mut self, txn: Txn, io: &mut Io<'_, Self>) {
        let Some(termination) = self.leading.get(&txn) else { return };
        let Termination::Collecting(heard) = termination else { return self.announce(txn, Outcome::Commit, io) };
        if !self.precommitted.contains(&txn) && heard.values().all(|&precommitted| !precommitted) {
            return self.announce(txn, Outcome::Abort, io);
        }
        let uncertain: Voters = heard.iter().filter(|&(_, &known)| !known).map(|(&node, _)| node).collect();
        self.precommit(txn, io);
        for node in uncertain.iter() {
            io.send(node, Message::PreCommit(txn));
        }
        self.leading.insert(txn, Termination::Pushing(uncertain));
        if uncertain.is_empty() {
            self.announce(txn, Outcome::Commit, io);
        } else {
            io.arm(Timer::Collect(txn), io.config().params.timeout);
        }
    }

    pub(super) fn on_pushed(&mut self, txn: Txn, from: NodeId, io: &mut Io<'_, Self>) {
        let Some(Termination::Pushing(silent)) = self.leading.get_mut(&txn) else { return };
        if silent.remove(from) && silent.is_empty() {
            self.announce(txn, Outcome::Commit, io);
        }
    }

    /// Decides for all participants and tells them.
    pub(super) fn announce(&mut self, txn: Txn, outcome: Outcome, io: &mut Io<'_, Self>) {
        let others = self.others(txn, io.me());
        self.decide(txn, outcome, io);
        for other in others.into_iter().chain([txn.coordinator]) {
            io.send(other, Message::Decision(txn, outcome));
        }
    }
}
