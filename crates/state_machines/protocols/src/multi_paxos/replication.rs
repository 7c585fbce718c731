//! The leader's side of phase 2: proposing, resending lost messages, and determining decided slots (Paxos Made Simple,
//! section 3; PMMC, section 2.2, commanders).

use super::bugs::Bug;
use super::election::Role;
use super::log::{Command, Commands, Log, Slot};
use super::message::{Fact, Message, Timer};
use super::{MultiPaxos, Unsynced, Write};
use crate::paxos::Ballot;
use crate::quorum;
use crate::replicated::{Reply, RequestStatus, StateMachine};
use seedstorm_base::ids::OpId;
use seedstorm_model::process::{Io, NodeId, Payload, Shared, WriteId};

/// Commands that were just copied from the log, cached for the next follower that needs the same ones.
pub(super) struct CachedBatch<O: Payload> {
    first: Slot,
    last: Slot,
    commands: Option<Commands<O>>,
}

impl<O: Payload> Default for CachedBatch<O> {
    fn default() -> Self {
        Self { first: 0, last: 0, commands: None }
    }
}

impl<O: Payload> CachedBatch<O> {
    fn get(&mut self, log: &Log<O>, first: Slot, last: Slot) -> Commands<O> {
        match &self.commands {
            Some(commands) if (self.first, self.last) == (first, last) => Commands::clone(commands),
            _ => {
                let commands = log.commands(first, last);
                *self = Self { first, last, commands: Some(Commands::clone(&commands)) };
                commands
            }
        }
    }
}

impl<M: StateMachine> MultiPaxos<M> {
    /// Proposes a client's command, unless it has already taken effect or was proposed in this ballot.
    pub(super) fn request(&mut self, id: OpId, op: M::Op, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        match leadership.commands.classify(id, &self.state) {
            RequestStatus::New => {
                let command = Shared::from(Command::Client(id, op));
                let used = if io.config().injected_bug.is(Bug::SlotReuse) { self.decided } else { self.log.last() };
                let batch = self.propose(used + 1, Commands::from([command]), io);
                self.replicate(batch, io);
            }
            RequestStatus::Completed(answer) => {
                io.fact(Fact::Deduplicated { applied: self.decided });
                io.reply(id, Reply::Answer(answer));
            }
            RequestStatus::InFlight | RequestStatus::Superseded => {}
        }
    }

    /// Proposes commands in slots that the leader has not used in its ballot, and accepts them itself. Its own
    /// acceptance syncs while the proposals are sent.
    pub(super) fn propose(
        &mut self,
        first: Slot,
        commands: Commands<M::Op>,
        io: &mut Io<'_, Self>,
    ) -> CachedBatch<M::Op> {
        let last = first - 1 + commands.len() as u64;
        let (ballot, decided) = (self.promised, self.decided);
        self.log.accept(first, ballot, &commands, decided);
        io.fact(Fact::Proposed { ballot, first, commands: Commands::clone(&commands) });
        let write_id = io.write(Write::Accept { ballot, first, commands: Commands::clone(&commands), decided });
        self.unsynced.push_back(Unsynced { write_id, ballot, first, last });
        CachedBatch { first, last, commands: Some(commands) }
    }

    /// Counts the leader toward the majority for its own acceptances that are synced now, if it still leads.
    pub(super) fn on_own_synced(&mut self, upto: WriteId, io: &mut Io<'_, Self>) {
        self.report_synced_acceptances(upto, io);
        self.advance_decided(io);
    }

    pub(super) fn report_synced_acceptances(&mut self, upto: WriteId, io: &mut Io<'_, Self>) {
        while let Some(&done) = self.unsynced.front().filter(|unsynced| unsynced.write_id <= upto) {
            self.unsynced.pop_front();
            io.fact(Fact::Accepted { ballot: done.ballot, first: done.first, last: done.last });
            if let Role::Leader(leadership) = &mut self.role
                && done.ballot == self.promised
            {
                leadership.synced = done.last;
            }
        }
    }

    /// Sends commands to every follower whose window allows it.
    fn replicate(&mut self, mut batch: CachedBatch<M::Op>, io: &mut Io<'_, Self>) {
        let me = io.me();
        for to in io.config().acceptors.iter().filter(|&to| to != me) {
            self.replicate_to(to, &mut batch, io);
        }
    }

    /// Sends commands to one follower as far as its window allows. Returns whether any message was sent.
    fn replicate_to(&mut self, to: NodeId, batch: &mut CachedBatch<M::Op>, io: &mut Io<'_, Self>) -> bool {
        let Role::Leader(leadership) = &mut self.role else { return false };
        let params = &io.config().params;
        let (ballot, decided, end, base) = (self.promised, self.decided, self.log.last(), leadership.base);
        let progress = &mut leadership.progress[to.index()];
        let mut has_sent = false;
        while let Some(first) = progress.next(params.max_inflight_accepts).filter(|&first| first <= end) {
            let last = if first < base {
                let last = (base - 1).min(first - 1 + u64::from(params.catch_up_batch));
                io.send(to, Message::Decided { ballot, first, commands: batch.get(&self.log, first, last) });
                last
            } else {
                let last = end.min(first - 1 + u64::from(params.max_slots_per_accept));
                io.send(to, Message::Accept { ballot, first, commands: batch.get(&self.log, first, last), decided });
                last
            };
            progress.sent(last);
            has_sent = true;
        }
        has_sent
    }

    /// Sends each follower the commands that may have been lost, or a heartbeat if there are none.
    pub(super) fn send_heartbeats(&mut self, io: &mut Io<'_, Self>) {
        if !self.is_leader() {
            return;
        }
        io.arm(Timer::Heartbeat, io.config().params.heartbeat);
        let (me, mut batch) = (io.me(), CachedBatch::default());
        let heartbeat = Message::Heartbeat { ballot: self.promised, decided: self.decided };
        for to in io.config().acceptors.iter().filter(|&to| to != me) {
            if let Role::Leader(leadership) = &mut self.role {
                leadership.progress[to.index()].on_heartbeat(io.now(), io.config().params.heartbeat);
            }
            if !self.replicate_to(to, &mut batch, io) {
                io.send(to, heartbeat.clone());
            }
        }
    }

    /// Handles a follower's answer, which contains the last slot up to which it has all slots.
    pub(super) fn on_answer(&mut self, from: NodeId, ballot: Ballot, upto: Slot, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let Some(progress) = leadership.progress.get_mut(from.index()) else { return };
        if ballot != self.promised {
            return;
        }
        progress.last_contact = io.now();
        let upto = upto.min(self.log.last());
        if progress.answered(upto, leadership.base) && upto > self.decided {
            self.advance_decided(io);
        }
        self.replicate_to(from, &mut CachedBatch::default(), io);
    }

    /// Decides the slots that a majority has on disk.
    fn advance_decided(&mut self, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &self.role else { return };
        let (me, synced) = (io.me(), leadership.synced);
        let has = |node: NodeId| if node == me { synced } else { leadership.progress[node.index()].matched() };
        let upto = quorum::quorum_value(io.config().acceptors, has).unwrap_or(0);
        if upto > self.decided {
            io.fact(Fact::Chosen { ballot: self.promised, upto });
            self.decide_upto(upto, io);
        }
    }
}
