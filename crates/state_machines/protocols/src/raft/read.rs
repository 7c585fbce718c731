//! Reads without log entries (thesis section 6.4).
//!
//! # ReadIndex
//!
//! A leader may have been deposed without knowing it, so its state may be out of date. A read therefore waits
//! 1. until an entry of the leader's own term is committed. Only then has the leader applied everything that was
//!    committed before (5.4.2 allows it to lag behind until then);
//! 2. until a majority has answered a message that was sent after the read arrived. These nodes had seen no later term
//!    when they answered, so no later leader had committed anything when the read arrived.
//!
//! For the second condition, messages carry the number of a *round*, and answers repeat it. A read belongs to the first
//! round that starts after it arrived. Only one round is in progress at a time; reads that arrive meanwhile share the
//! next one. A heartbeat also starts a new round, in case messages were lost.
//!
//! The leader applies committed entries in the same turn. The state in which a confirmed read is served therefore
//! contains at least everything that was committed when the read arrived.
//!
//! # Lease
//!
//! If reads are served by lease (thesis 6.4.1), every heartbeat starts a round, and a majority of answers gives the
//! leader a lease: no later leader can be elected for a certain time after the round was *sent*, and reads are answered
//! without waiting. (In `old_lease`, later leaders can be elected, but commit nothing.) Without a valid lease, reads
//! wait for a round as above, which renews the lease. A lease requires
//! 1. a committed entry of the leader's own term, and all committed entries applied, as above;
//! 2. nodes that vote for no other node within the shortest election timeout after they heard from a leader
//!    (check-quorum). They keep this promise after a restart and if they see other terms in the meantime;
//! 3. clocks that drift no more than configured; see `lease` for the arithmetic. If a clock drifts more, reads may be
//!    stale, but no other guarantee is affected;
//! 4. a leader that gives up its lease for the rest of its term before it asks another node to take over, because that
//!    node's request for votes overrides the promise.
//!
//! The lease is checked in the turn that reads the state. The answer may be sent later, after the lease has ended. That
//! is correct: the read takes effect at the check, which lies between request and answer.

use std::collections::VecDeque;

use super::Raft;
use super::bugs::Bug;
use super::election::Role;
use super::lease::Lease;
use super::log::Command;
use super::message::Fact;
use crate::replicated::{Reply, StateMachine};
use seedstorm_base::ids::OpId;
use seedstorm_model::process::{Io, NodeId, Payload};

/// The reads that wait for confirmation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct PendingReads<O: Payload> {
    round: u64,
    waiting: VecDeque<Read<O>>,
    pub(super) lease: Lease,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Read<O: Payload> {
    id: OpId,
    op: O,
    round: u64,
}

impl<O: Payload> Default for PendingReads<O> {
    fn default() -> Self {
        Self { round: 0, waiting: VecDeque::new(), lease: Lease::default() }
    }
}

impl<O: Payload> PendingReads<O> {
    /// The latest round that was started.
    pub(super) fn round(&self) -> u64 {
        self.round
    }

    /// Adds a read to the next round.
    fn add(&mut self, id: OpId, op: O) {
        self.waiting.push_back(Read { id, op, round: self.round + 1 });
    }

    /// Whether reads wait for a round that has not started yet.
    fn need_new_round(&self) -> bool {
        self.waiting.front().is_some_and(|read| read.round > self.round)
    }

    /// Whether the first waiting read belongs to this round or an earlier one.
    fn has_confirmed(&self, round: u64) -> bool {
        self.waiting.front().is_some_and(|read| read.round <= round)
    }

    fn pop_confirmed(&mut self, round: u64) -> Option<Read<O>> {
        if self.has_confirmed(round) { self.waiting.pop_front() } else { None }
    }

    /// Answers all waiting reads with `Busy`: a deposed leader can no longer confirm them, and they had no effect.
    pub(super) fn answer_busy<M: StateMachine<Op = O>>(self, io: &mut Io<'_, Raft<M>>) {
        for read in self.waiting {
            io.reply(read.id, Reply::Busy);
        }
    }
}

impl<M: StateMachine> Raft<M> {
    pub(super) fn read(&mut self, id: OpId, op: M::Op, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        leadership.reads.add(id, op);
        if self.log.last().term != self.term {
            // Without a no-op at the start of the term, it might never have a committed entry.
            let batch = self.append_own(Command::Noop, io);
            self.replicate(batch, io);
        }
        self.serve_reads(io);
    }

    /// Answers the reads whose round is confirmed, and starts the next round if more reads wait.
    pub(super) fn serve_reads(&mut self, io: &mut Io<'_, Self>) {
        while self.can_serve_reads() {
            if self.holds_lease(io) {
                return self.answer_within_lease(io);
            }
            self.answer_confirmed(io);
            match &self.role {
                Role::Leader(leadership) if leadership.reads.need_new_round() => {
                    self.start_round(io);
                    self.send_round(io);
                }
                _ => return,
            }
        }
    }

    /// Whether reads wait, and the leader knows all entries that were committed before its term.
    fn can_serve_reads(&self) -> bool {
        let Role::Leader(leadership) = &self.role else { return false };
        !leadership.reads.waiting.is_empty() && self.log.term_at(self.commit) == Some(self.term)
    }

    /// The latest round that a majority has answered.
    pub(super) fn answered_round(&self) -> u64 {
        let Role::Leader(leadership) = &self.role else { return 0 };
        let round = |node: NodeId| leadership.progress[node.index()].round;
        self.members.current().quorum_value(round).unwrap_or(0)
    }

    fn answer_confirmed(&mut self, io: &mut Io<'_, Self>) {
        let answered = self.answered_round();
        let Role::Leader(leadership) = &self.role else { return };
        let confirmed = if io.config().injected_bug.is(Bug::LocalRead) { leadership.reads.round + 1 } else { answered };
        if leadership.reads.has_confirmed(confirmed) {
            io.fact(Fact::ReadConfirmed { round: confirmed });
            self.answer_upto(confirmed, io);
        }
    }

    fn answer_within_lease(&mut self, io: &mut Io<'_, Self>) {
        io.fact(Fact::LeaseRead { round: self.answered_round() });
        self.answer_upto(u64::MAX, io);
    }

    /// Answers the reads that belong to this round or an earlier one.
    fn answer_upto(&mut self, round: u64, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        while let Some(read) = leadership.reads.pop_confirmed(round) {
            io.fact(Fact::ReadServed { id: read.id, applied: self.applied });
            if let Some(answer) = self.state.machine().read(&read.op) {
                io.reply(read.id, Reply::Answer(answer));
            }
        }
    }

    /// Starts a round with every heartbeat if reads wait or leases are in use.
    pub(super) fn start_round_on_heartbeat(&mut self, io: &Io<'_, Self>) {
        let Role::Leader(leadership) = &self.role else { return };
        if !leadership.reads.waiting.is_empty() || io.config().lease.is_some() {
            self.start_round(io);
        }
    }

    pub(super) fn start_round(&mut self, io: &Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        leadership.reads.round += 1;
        leadership.progress[io.me().index()].round = leadership.reads.round;
        if let Some(lasts) = io.config().lease.filter(|_| !self.old_lease.is_awaited(io)) {
            leadership.reads.lease.start_round(leadership.reads.round, io.now(), lasts);
        }
    }
}
