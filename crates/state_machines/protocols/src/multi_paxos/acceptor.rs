//! The acceptor: promises, acceptances, and which slots it considers decided (PMMC, section 2.2).

use super::bugs::Bug;
use super::election::Role;
use super::log::{Commands, Slot};
use super::message::{Fact, Message, Promise};
use super::{MultiPaxos, Write};
use crate::paxos::Ballot;
use crate::replicated::StateMachine;
use seedstorm_model::process::{Io, NodeId, Payload};

impl<M: StateMachine> MultiPaxos<M> {
    pub(super) fn on_prepare(&mut self, from: NodeId, ballot: Ballot, first: Slot, io: &mut Io<'_, Self>) {
        if self.has_live_leader(io) {
            return;
        }
        if ballot < self.promised {
            return io.send(from, Message::Rejected { ballot: self.promised });
        }
        if ballot > self.promised {
            self.give_up_ballot(ballot, io);
            self.promise(ballot, io);
            self.restart_election_timer(io);
        }
        let accepted = self.log.accepted_from(first).into();
        io.send(from, Message::Promise(Promise { ballot, first, accepted, decided: self.decided }));
    }

    /// Whether it leads, or heard from a leader less than the shortest election timeout ago.
    fn has_live_leader(&self, io: &Io<'_, Self>) -> bool {
        self.is_leader()
            || (self.leader.is_some() && io.now().since(self.last_leader_contact) < io.config().min_timeout())
    }

    /// Gives up its own ballot, if it has one, because of a higher one.
    fn give_up_ballot(&mut self, ballot: Ballot, io: &mut Io<'_, Self>) {
        self.leader = None;
        if !matches!(self.role, Role::Follower) {
            io.fact(Fact::Preempted { by: ballot });
            self.become_follower(io);
        }
    }

    /// Follows the leader of this ballot. Returns `false`, and rejects the leader, if it has promised a higher ballot.
    fn follow(&mut self, leader: NodeId, ballot: Ballot, io: &mut Io<'_, Self>) -> bool {
        if ballot < self.promised {
            io.send(leader, Message::Rejected { ballot: self.promised });
            return false;
        }
        if ballot > self.promised {
            self.give_up_ballot(ballot, io);
            self.promise(ballot, io);
        }
        self.leader = Some(leader);
        self.last_leader_contact = io.now();
        self.restart_election_timer(io);
        true
    }

    pub(super) fn on_accept(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        first: Slot,
        commands: Commands<M::Op>,
        decided: Slot,
        io: &mut Io<'_, Self>,
    ) {
        let ignores_promise = io.config().injected_bug.is(Bug::BrokenPromise) && ballot < self.promised;
        if !ignores_promise && !self.follow(from, ballot, io) {
            return;
        }
        self.accept(ballot, first, commands, io);
        self.update_upto();
        self.apply_known_decisions(ballot, decided, io);
        io.send(from, Message::Accepted { ballot, upto: self.reported_upto(io) });
    }

    /// Accepts the commands, unless it has already accepted them in this ballot or knows their slots to be decided.
    fn accept(&mut self, ballot: Ballot, first: Slot, commands: Commands<M::Op>, io: &mut Io<'_, Self>) {
        let last = first - 1 + commands.len() as u64;
        let open = first.max(self.decided + 1);
        if self.log.has_accepted(open..=last, ballot) {
            return;
        }
        self.log.accept(first, ballot, &commands, self.decided);
        let write = Write::Accept { ballot, first, commands, decided: self.decided };
        if io.config().injected_bug.is(Bug::AckBeforeSync) {
            let _ = io.write(write);
        } else {
            io.persist(write);
        }
        io.fact(Fact::Accepted { ballot, first: open, last });
    }

    /// Updates `upto`, the last slot up to which it has all slots in the promised ballot.
    pub(super) fn update_upto(&mut self) {
        self.upto = self.upto.max(self.decided);
        while self.log.has_accepted(self.upto + 1..=self.upto + 1, self.promised) {
            self.upto += 1;
        }
    }

    /// The last slot that it reports to the leader as complete.
    fn reported_upto(&self, io: &Io<'_, Self>) -> Slot {
        if io.config().injected_bug.is(Bug::AckOverGap) { self.log.last() } else { self.upto }
    }

    /// Applies the slots that it now knows to be decided. The leader's slots up to `decided` are decided with the
    /// commands that the leader proposed. So the decision is known for slots accepted in the leader's ballot, up to the
    /// first one that was not.
    fn apply_known_decisions(&mut self, ballot: Ballot, decided: Slot, io: &mut Io<'_, Self>) {
        let mut known = if ballot == self.promised { decided.min(self.upto) } else { self.decided };
        if io.config().injected_bug.is(Bug::WatermarkAnyBallot) {
            let is_accepted = |slot: &Slot| self.log.get(*slot).is_some();
            known = (self.decided + 1..=decided).take_while(is_accepted).last().unwrap_or(self.decided);
        }
        self.decide_upto(known, io);
    }

    pub(super) fn on_heartbeat(&mut self, from: NodeId, ballot: Ballot, decided: Slot, io: &mut Io<'_, Self>) {
        if self.follow(from, ballot, io) {
            self.update_upto();
            self.apply_known_decisions(ballot, decided, io);
            io.send(from, Message::Heard { ballot, upto: self.reported_upto(io) });
        }
    }

    pub(super) fn on_decided(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        first: Slot,
        commands: Commands<M::Op>,
        io: &mut Io<'_, Self>,
    ) {
        if self.follow(from, ballot, io) {
            self.learn(first, &commands, io);
            self.update_upto();
            io.send(from, Message::Heard { ballot, upto: self.reported_upto(io) });
        }
    }

    /// Learns decided commands, if they directly continue the slots that it knows to be decided.
    pub(super) fn learn(&mut self, first: Slot, commands: &Commands<M::Op>, io: &mut Io<'_, Self>) {
        let last = first - 1 + commands.len() as u64;
        let next = self.decided + 1;
        if first > next || last < next {
            return;
        }
        let new: Commands<M::Op> = commands[(next - first) as usize..].into();
        self.log.learn(next, &new);
        io.persist(Write::Learn { first: next, commands: new });
        io.fact(Fact::CaughtUp { upto: last });
        self.decide_upto(last, io);
        self.update_upto();
    }

    /// After a restart, reports the accepted slots that it does not know to be decided. It may have crashed before it
    /// reported them.
    pub(super) fn report_recovered(&self, decided: Slot, io: &mut Io<'_, Self>) {
        let mut first = decided + 1;
        for run in
            self.log.accepted_from(first).chunk_by(|one, next| ballot_of(one.as_ref()) == ballot_of(next.as_ref()))
        {
            let next = first + run.len() as u64;
            if let Some(ballot) = ballot_of(run[0].as_ref()) {
                io.fact(Fact::Recovered { ballot, first, last: next - 1 });
            }
            first = next;
        }
    }
}

fn ballot_of<O: Payload>(accepted: Option<&super::Accepted<O>>) -> Option<Ballot> {
    accepted.map(|accepted| accepted.ballot)
}
