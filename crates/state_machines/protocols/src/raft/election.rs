//! Roles, terms and votes (section 5.2, 5.4.1; thesis 4.2.3, 6.2, 9.6).

use std::collections::VecDeque;

use super::bugs::Bug;
use super::change::PendingChange;
use super::log::{Command, Index, Position, Term};
use super::log_time::LogClock;
use super::message::{Fact, Message, Timer};
use super::progress::Progress;
use super::read::PendingReads;
use super::transfer::Transfer;
use super::{HardState, Raft, Write};
use crate::replicated::{InFlightCommands, Reply, StateMachine};
use seedstorm_model::process::{Io, Names, NodeId, Voters, WriteId};

/// The role of a node in its term.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub(super) enum Role<M: StateMachine> {
    /// The node waits for a leader, or follows one.
    Follower,
    /// The node asks whether it would win an election; these nodes answered that they would vote for it.
    PreCandidate(Voters),
    /// The node is a candidate; these nodes voted for it.
    Candidate(Voters),
    /// The node leads.
    Leader(Box<LeaderState<M>>),
}

/// The state of a leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct LeaderState<M: StateMachine> {
    /// The progress of each node, by node number, including the leader itself.
    pub(super) progress: Vec<Progress>,
    /// The leader's own writes that are not known to be synced, each with its last entry.
    pub(super) unsynced: VecDeque<(WriteId, Index)>,
    /// The commands that the leader appended in this term.
    pub(super) commands: InFlightCommands,
    pub(super) reads: PendingReads<M::Op>,
    /// The membership change that waits until a quorum of the new membership has answered.
    pub(super) change: Option<PendingChange>,
    /// The leadership transfer in progress.
    pub(super) transfer: Option<Transfer>,
    pub(super) clock: LogClock,
}

impl<M: StateMachine> Raft<M> {
    /// Restarts the election timer.
    pub(super) fn restart_election_timer(&self, io: &mut Io<'_, Self>) {
        let [low, mut high] = io.config().params.election_timeout;
        if io.config().injected_bug.is(Bug::NoRandomness) {
            high = low;
        }
        // Each rank has its turn before the next one.
        let wait = high.times(io.config().ranks.of(io.me()).into());
        io.arm_within(Timer::Election, low + wait, high + wait);
    }

    pub(super) fn on_election_timeout(&mut self, io: &mut Io<'_, Self>) {
        if self.is_leader() {
            return;
        }
        self.leader = None;
        if !self.may_campaign(io.me()) {
            return;
        }
        let pre_vote = io.config().params.pre_vote && !io.config().injected_bug.is(Bug::NoPreVote);
        if pre_vote { self.pre_campaign(io) } else { self.campaign(false, io) }
    }

    /// Whether it may become a candidate: it is a voter, or was one before a change that it does not know to be
    /// committed (thesis 4.2.2: if that change is on no other disk, no other node may be able to win).
    fn may_campaign(&self, me: NodeId) -> bool {
        let uncommitted = self.members.since() > self.commit;
        let (_, before) = self.members.previous().filter(|_| uncommitted).unwrap_or_default();
        self.members.current().electorate().or(before.electorate()).contains(me)
    }

    /// Asks the other voters whether they would vote for it. No term changes.
    fn pre_campaign(&mut self, io: &mut Io<'_, Self>) {
        let term = self.term + 1;
        self.role = Role::PreCandidate(Voters::NONE);
        io.fact(Fact::PreCampaigned { term });
        self.restart_election_timer(io);
        self.send_to_voters(&Message::PreVote { term, last: self.log.last() }, io);
        self.count_pre_vote(io.me(), io);
    }

    /// Begins a new term, votes for itself, and requests votes from the others.
    pub(super) fn campaign(&mut self, transfer: bool, io: &mut Io<'_, Self>) {
        let (term, me) = (self.term + 1, io.me());
        self.save_term_and_vote(term, Some(me), io);
        self.role = Role::Candidate(Voters::NONE);
        io.fact(Fact::Campaigned { term });
        io.fact(Fact::Voted { term, candidate: me });
        self.restart_election_timer(io);
        self.send_to_voters(&Message::RequestVote { term, last: self.log.last(), transfer }, io);
        self.count_vote(me, io);
    }

    pub(super) fn on_pre_vote(&mut self, from: NodeId, term: Term, last: Position, io: &mut Io<'_, Self>) {
        if self.has_live_leader(io) {
            return;
        }
        let granted = term > self.term && self.is_up_to_date(last, io);
        io.send(from, Message::PreVoted { term: if granted { term } else { self.term }, granted });
    }

    pub(super) fn on_pre_voted(&mut self, from: NodeId, term: Term, granted: bool, io: &mut Io<'_, Self>) {
        if granted && term == self.term + 1 {
            self.count_pre_vote(from, io);
        } else if !granted && term > self.term {
            self.become_follower(term, None, io);
        }
    }

    fn count_pre_vote(&mut self, from: NodeId, io: &mut Io<'_, Self>) {
        let Role::PreCandidate(votes) = &mut self.role else { return };
        votes.insert(from);
        if self.members.current().has_quorum(*votes) {
            self.campaign(false, io);
        }
    }

    /// Answers a request for a vote. The node votes even if it is not a voter in its own log, because it may not know
    /// yet that it has become one.
    pub(super) fn on_request_vote(
        &mut self,
        from: NodeId,
        term: Term,
        (last, transfer): (Position, bool),
        io: &mut Io<'_, Self>,
    ) {
        if io.config().params.check_quorum && !transfer && self.has_live_leader(io) {
            return;
        }
        let vote = if term == self.term { self.vote } else { None };
        let granted = term >= self.term && vote.is_none_or(|to| to == from) && self.is_up_to_date(last, io);
        let new = granted && vote.is_none();
        if term > self.term || new {
            self.become_follower(term, if granted { Some(from) } else { vote }, io);
        }
        if new {
            io.fact(Fact::Voted { term, candidate: from });
            self.restart_election_timer(io);
        }
        self.send_vote(from, granted, io);
    }

    pub(super) fn on_vote(&mut self, from: NodeId, term: Term, granted: bool, io: &mut Io<'_, Self>) {
        if term > self.term {
            self.become_follower(term, None, io);
        } else if granted && term == self.term {
            self.count_vote(from, io);
        }
    }

    fn count_vote(&mut self, from: NodeId, io: &mut Io<'_, Self>) {
        let Role::Candidate(votes) = &mut self.role else { return };
        if !votes.insert(from)
            && io.config().injected_bug.is(Bug::DuplicateVotes)
            && let Some(other) = self.members.current().voters.without(*votes).iter().next()
        {
            votes.insert(other);
        }
        if self.members.current().has_quorum(*votes) {
            self.become_leader(io);
        }
    }

    fn become_leader(&mut self, io: &mut Io<'_, Self>) {
        let next = self.log.last().index + 1;
        let nodes = io.config().nodes as usize;
        let mut progress = vec![Progress::new(next, io.config().params.max_inflight_appends, io.now()); nodes];
        progress[io.me().index()].matched = self.synced;
        let leadership = LeaderState {
            progress,
            unsynced: VecDeque::new(),
            commands: InFlightCommands::default(),
            reads: PendingReads::default(),
            change: None,
            transfer: None,
            clock: self.new_log_clock(io),
        };
        self.role = Role::Leader(Box::new(leadership));
        self.leader = Some(io.me());
        io.fact(Fact::Elected { term: self.term });
        io.disarm(Timer::Election);
        if io.config().params.check_quorum && !io.config().injected_bug.is(Bug::NoCheckQuorum) {
            io.arm(Timer::Quorum, io.config().min_timeout());
        }
        if io.config().params.no_op {
            self.append_own(Command::Noop, io);
        }
        self.on_heartbeat(io);
    }

    /// Steps down if the leader has not heard from a majority for an election timeout. Otherwise checks again at the
    /// earliest time when that can be the case.
    pub(super) fn on_quorum_check(&mut self, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &self.role else { return };
        let (me, now, timeout) = (io.me(), io.now(), io.config().min_timeout());
        let heard = |node: NodeId| if node == me { now } else { leadership.progress[node.index()].last_contact };
        let silent = self.members.current().quorum_value(heard).map_or(timeout, |heard| now.since(heard));
        if silent < timeout {
            io.arm(Timer::Quorum, timeout - silent);
            return;
        }
        io.fact(Fact::QuorumLost { term: self.term });
        self.become_follower(self.term, self.vote, io);
    }

    /// Becomes a follower in this term with this vote. Both are synced first.
    pub(super) fn become_follower(&mut self, term: Term, vote: Option<NodeId>, io: &mut Io<'_, Self>) {
        let led = std::mem::replace(&mut self.role, Role::Follower);
        let deposed = self.term;
        if (term, vote) != (self.term, self.vote) {
            self.save_term_and_vote(term, vote, io);
        }
        if term > deposed {
            self.leader = None;
        }
        if let Role::Leader(leadership) = led {
            self.leader = None;
            self.step_down(deposed, *leadership, io);
        }
    }

    fn step_down(&self, term: Term, leadership: LeaderState<M>, io: &mut Io<'_, Self>) {
        io.fact(Fact::SteppedDown { term });
        io.disarm(Timer::Heartbeat);
        io.disarm(Timer::Quorum);
        self.restart_election_timer(io);
        leadership.reads.answer_busy(io);
        if let Some(change) = leadership.change {
            io.reply(change.id, Reply::Busy);
        }
        if let Some(transfer) = leadership.transfer {
            transfer.cancel(io);
        }
    }

    /// Writes term and vote. No message that depends on them is sent before they are synced.
    fn save_term_and_vote(&mut self, term: Term, vote: Option<NodeId>, io: &mut Io<'_, Self>) {
        self.term = term;
        self.vote = vote;
        let vote = vote.filter(|_| !io.config().injected_bug.is(Bug::VoteAmnesia));
        io.persist(Write::Hard(HardState { term, vote }));
    }

    /// Whether it leads, or heard from a leader less than the shortest election timeout ago. (With leases, this is a
    /// promise, also to the leader of an earlier term.)
    fn has_live_leader(&self, io: &Io<'_, Self>) -> bool {
        self.is_leader()
            || self.is_bound_by_promise(io)
            || (self.leader.is_some() && io.now().since(self.last_leader_contact) < io.config().min_timeout())
    }

    /// Whether a log that ends at `last` is at least as up to date as its own.
    fn is_up_to_date(&self, last: Position, io: &Io<'_, Self>) -> bool {
        let own = self.log.last();
        if io.config().injected_bug.is(Bug::LengthOnlyCheck) {
            return last.index >= own.index;
        }
        last >= own || io.config().injected_bug.is(Bug::NoLogCheck)
    }

    fn send_to_voters(&self, msg: &Message<M>, io: &mut Io<'_, Self>) {
        let me = io.me();
        for to in self.members.current().electorate().iter().filter(|&to| to != me) {
            io.send(to, msg.clone());
        }
    }
}
