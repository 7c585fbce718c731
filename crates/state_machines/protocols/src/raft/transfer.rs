//! Leadership transfer (thesis 3.10).
//!
//! The leader accepts no more requests, brings the other node's log up to date, and asks that node to start an election
//! at once. The node's request for votes states that the leader wants this election, so nodes that hear from that
//! leader vote, too. If the leader still leads after an election timeout, it resumes normal operation.
//!
//! A leader begins a transfer by itself if a voter with a higher priority keeps up with it.

use super::Raft;
use super::election::Role;
use super::message::{Fact, Message};
use super::replication::CachedBatch;
use crate::replicated::{Reply, StateMachine};
use seedstorm_base::ids::OpId;
use seedstorm_model::process::{Io, MonotonicTime, NodeId};

/// A leadership transfer in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Transfer {
    /// The request, if there was one.
    id: Option<OpId>,
    to: NodeId,
    deadline: MonotonicTime,
    /// Whether the other node was asked to start an election. After that, it is unknown whether it will take over.
    is_requested: bool,
}

impl Transfer {
    pub(super) fn has_expired(self, now: MonotonicTime) -> bool {
        now >= self.deadline
    }

    /// Ends the transfer. If the other node was already asked to start an election, the request stays unanswered: the
    /// node may still take over later, and the leader at that time will answer.
    pub(super) fn cancel<M: StateMachine>(self, io: &mut Io<'_, Raft<M>>) {
        if let Some(id) = self.id.filter(|_| !self.is_requested) {
            io.reply(id, Reply::Refused("it lacks too much to lead"));
        }
    }
}

impl<M: StateMachine> Raft<M> {
    /// Starts a transfer of leadership to this node, if it can lead.
    pub(super) fn transfer(&mut self, id: OpId, to: NodeId, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &self.role else { return };
        if to == io.me() {
            return io.reply(id, Reply::Answer(M::Answer::default()));
        }
        if Self::only_votes(to, io) {
            return io.reply(id, Reply::Refused("it only votes"));
        }
        if !self.members.current().voters.contains(to) {
            return io.reply(id, Reply::Refused("it does not vote"));
        }
        if leadership.change.is_some() {
            return io.reply(id, Reply::Busy);
        }
        self.begin_transfer(Some(id), to, io);
    }

    /// Whether the settings bar a node from serving clients.
    #[inline]
    pub(super) fn only_votes(node: NodeId, io: &Io<'_, Self>) -> bool {
        io.config().params.voting_only.contains(node)
    }

    /// Begins a transfer to the voter with the highest priority above its own that has all committed entries, and that
    /// has answered lately.
    pub(super) fn hand_over_by_priority(&mut self, io: &mut Io<'_, Self>) {
        let ranks = &io.config().ranks;
        let own = ranks.of(io.me());
        let Role::Leader(leadership) = &self.role else { return };
        if own == 0 || leadership.transfer.is_some() || leadership.change.is_some() {
            return;
        }
        let keeps_up = |node: &NodeId| {
            let progress = &leadership.progress[node.index()];
            let is_there = !progress.is_probing() && io.now().since(progress.last_contact) < io.config().min_timeout();
            is_there && progress.matched >= self.commit
        };
        let preferred = self.members.current().voters.iter().filter(|&node| ranks.of(node) < own);
        if let Some(to) = preferred.filter(keeps_up).min_by_key(|&node| ranks.of(node)) {
            self.begin_transfer(None, to, io);
        }
    }

    fn begin_transfer(&mut self, id: Option<OpId>, to: NodeId, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        leadership.transfer =
            Some(Transfer { id, to, deadline: io.now() + io.config().min_timeout(), is_requested: false });
        self.replicate_to(to, &mut CachedBatch::default(), io);
        self.try_transfer(to, io);
    }

    /// Asks `to` to start an election, if it is the target of the transfer and its log is complete.
    pub(super) fn try_transfer(&mut self, to: NodeId, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let Some(transfer) = leadership.transfer.as_mut().filter(|transfer| transfer.to == to) else { return };
        if leadership.progress[to.index()].matched == self.log.last().index {
            transfer.is_requested = true;
            self.request_election(to, io);
        }
    }

    fn request_election(&mut self, to: NodeId, io: &mut Io<'_, Self>) {
        self.give_up_lease();
        io.send(to, Message::TimeoutNow { term: self.term });
        io.fact(Fact::HandedOver { to });
    }

    /// Steps down because this leader is no longer a voter, and asks the voter with the most complete log to start an
    /// election.
    pub(super) fn transfer_if_removed(&mut self, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &self.role else { return };
        let matched = |&node: &NodeId| leadership.progress[node.index()].matched;
        if let Some(successor) = self.members.current().voters.iter().max_by_key(matched) {
            self.request_election(successor, io);
        }
        self.become_follower(self.term, self.vote, io);
    }

    /// Starts an election at the leader's request.
    pub(super) fn on_timeout_now(&mut self, from: NodeId, term: u64, io: &mut Io<'_, Self>) {
        if term == self.term && self.leader == Some(from) && self.members.current().voters.contains(io.me()) {
            self.campaign(true, io);
        }
    }
}
