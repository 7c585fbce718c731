//! Membership changes (thesis, chapter 4; paper, section 6).
//!
//! A leader makes one change at a time. Before it appends a change, it waits until
//! 1. an entry of its own term is committed. Otherwise two leaders of different terms could each change the same
//!    membership in a different way, and the resulting majorities would share no node (Ongaro's correction of 2015 to
//!    chapter 4);
//! 2. the previous change is committed;
//! 3. a majority of the future voters has answered in a round that starts after the request arrived. If these voters
//!    are unreachable, neither the change nor any later entry can be committed (etcd's strict reconfiguration check).
//!
//! A future voter has already received nearly the whole log as a learner (thesis 4.2.1).
//!
//! A change takes effect as soon as it is in a log. Once a joint change is committed, its leader, or a later one,
//! appends the membership that ends it. A leader that is no longer a voter leads until it knows that change to be
//! committed; then it transfers leadership (thesis 4.2.2).
//!
//! Removed nodes are not notified. They keep requesting votes, and nodes that hear from a leader ignore them because of
//! pre-vote and check-quorum. With neither of these, a removed node deposes leader after leader (thesis 4.2.3). A
//! removed node may be added again if its disk is intact; a node that lost its disk must not be.

use super::Raft;
use super::bugs::Bug;
use super::election::{LeaderState, Role};
use super::log::Command;
use super::membership::Membership;
use super::message::Fact;
use super::progress::Progress;
use super::request::Change;
use crate::replicated::{Reply, RequestStatus, SessionStatus, StateMachine};
use seedstorm_base::ids::OpId;
use seedstorm_model::process::{Io, MonotonicTime, NodeId, Voters};

/// A requested change that is not in the log yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct PendingChange {
    pub(super) id: OpId,
    to: Membership,
    /// The round that a majority of the future voters must answer.
    round: u64,
    /// The time at which the leader gives up waiting.
    deadline: MonotonicTime,
}

/// The reason why a change is refused. Digests cover these texts, so they must not be reworded.
type Refusal = &'static str;

impl<M: StateMachine> Raft<M> {
    /// Starts a membership change, unless it was made before or is in progress.
    pub(super) fn change(&mut self, id: OpId, change: Change, io: &mut Io<'_, Self>) {
        if self.is_in_progress(id) {
            return;
        }
        match self.state.session_status(id) {
            SessionStatus::Never => {}
            SessionStatus::Last(answer) => {
                io.fact(Fact::Deduplicated { applied: self.applied });
                return io.reply(id, Reply::Answer(answer));
            }
            SessionStatus::Past => return,
        }
        if !self.can_change(io) {
            return io.reply(id, Reply::Busy);
        }
        match self.membership_after(change, io) {
            Ok(to) => self.probe_new_voters(id, to, io),
            Err(refusal) => io.reply(id, Reply::Refused(refusal)),
        }
    }

    /// Whether this change is in progress and will be answered.
    fn is_in_progress(&self, id: OpId) -> bool {
        let Role::Leader(leadership) = &self.role else { return false };
        let is_over = self.members.since() <= self.commit && !self.members.current().is_joint();
        let appended = !is_over
            && self.log.entry(self.members.since()).is_some_and(|entry| match *entry.command {
                Command::Members { by, .. } => by == Some(id) && entry.term == self.term,
                _ => false,
            });
        appended || leadership.change.as_ref().is_some_and(|change| change.id == id)
    }

    /// The membership of the pending change, if there is one.
    pub(super) fn pending_membership(&self) -> Option<Membership> {
        let Role::Leader(leadership) = &self.role else { return None };
        leadership.change.as_ref().map(|change| change.to)
    }

    fn can_change(&self, io: &Io<'_, Self>) -> bool {
        let Role::Leader(leadership) = &self.role else { return false };
        let has_committed_in_term =
            self.log.term_at(self.commit) == Some(self.term) || io.config().injected_bug.is(Bug::HastyChange);
        let is_last_committed = self.members.since() <= self.commit && !self.members.current().is_joint();
        has_committed_in_term && is_last_committed && leadership.change.is_none()
    }

    /// The membership after this change, or the reason why it is refused.
    fn membership_after(&self, change: Change, io: &Io<'_, Self>) -> Result<Membership, Refusal> {
        let now = self.members.current();
        match change {
            Change::Learner(node) if node.0 >= io.config().nodes => Err("there is no such node"),
            Change::Learner(node) if now.voters.contains(node) => Err("it votes"),
            Change::Remove(node) if now.voters == single(node) => Err("it is the only one that votes"),
            Change::Voter(node) if now.voters.contains(node) => Ok(now),
            Change::Voter(node) => {
                self.check_new_voters(single(node), io)?;
                Ok(now.after(change))
            }
            Change::Voters(voters) if voters.is_empty() => Err("somebody must vote"),
            Change::Voters(voters) if voters == now.voters => Ok(now),
            Change::Voters(voters) => {
                self.check_new_voters(voters.without(now.voters), io)?;
                Ok(now.after(change))
            }
            Change::Learner(_) | Change::Remove(_) => Ok(now.after(change)),
        }
    }

    /// Checks that these nodes are learners that lack no more entries than fit into one message.
    fn check_new_voters(&self, nodes: Voters, io: &Io<'_, Self>) -> Result<(), Refusal> {
        let Role::Leader(leadership) = &self.role else { return Ok(()) };
        if !nodes.without(self.members.current().learners).is_empty() {
            return Err("only a learner can become a voter");
        }
        let near = u64::from(io.config().params.max_entries_per_append);
        let has_caught_up = |node: NodeId| leadership.progress[node.index()].matched + near >= self.log.last().index;
        if nodes.iter().all(has_caught_up) { Ok(()) } else { Err("a learner has not caught up") }
    }

    fn probe_new_voters(&mut self, id: OpId, to: Membership, io: &mut Io<'_, Self>) {
        self.start_round(io);
        let Role::Leader(leadership) = &mut self.role else { return };
        let until = io.now() + io.config().max_timeout();
        leadership.change = Some(PendingChange { id, to, round: leadership.reads.round(), deadline: until });
        self.send_round(io);
        self.append_pending_change(io);
    }

    /// Appends the pending change once a majority of the future voters has answered.
    pub(super) fn append_pending_change(&mut self, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let has_quorum = |change: &&mut PendingChange| {
            change.to.has_quorum(nodes_that_answered(leadership.progress.as_slice(), change.round))
        };
        let Some(PendingChange { id, to, .. }) =
            leadership.change.as_mut().filter(has_quorum).map(|change| change.clone())
        else {
            return;
        };
        leadership.change = None;
        // The client may have sent a later request in the meantime; then this change is out of date.
        if leadership.commands.classify(id, &self.state) == RequestStatus::New {
            self.append_change(Some(id), to, io);
        }
    }

    /// Gives up a pending change or transfer whose time is over.
    pub(super) fn expire_pending(&mut self, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        if let Some(change) = leadership.change.take_if(|change| io.now() >= change.deadline) {
            io.reply(change.id, Reply::Refused("too few of those who would vote can be heard"));
        }
        if let Some(transfer) = leadership.transfer.take_if(|transfer| transfer.has_expired(io.now())) {
            transfer.cancel(io);
        }
    }

    fn append_change(&mut self, by: Option<OpId>, to: Membership, io: &mut Io<'_, Self>) {
        let before = self.members.current().members();
        let batch = self.append_own(Command::Members { by, to }, io);
        io.fact(Fact::ChangeBegun { at: self.log.last().index, to });
        let next = self.log.last().index + 1;
        if let Role::Leader(leadership) = &mut self.role {
            leadership.track_new_members(to.members().without(before), next, io);
        }
        self.replicate(batch, io);
    }

    /// Finishes a change that has just been committed: ends a joint change, or transfers leadership if this leader is
    /// no longer a voter.
    pub(super) fn finish_change(&mut self, io: &mut Io<'_, Self>) {
        let (since, now) = (self.members.since(), self.members.current());
        if since > self.commit || !self.is_leader() || (!now.is_joint() && now.voters.contains(io.me())) {
            return;
        }
        if !now.is_joint() {
            return self.transfer_if_removed(io);
        }
        let by = self.log.entry(since).and_then(|entry| match *entry.command {
            Command::Members { by, .. } => by,
            _ => None,
        });
        self.append_change(by, now.without_outgoing(), io);
    }
}

impl<M: StateMachine> LeaderState<M> {
    /// Starts tracking nodes whose logs are unknown.
    fn track_new_members(&mut self, nodes: Voters, next: u64, io: &Io<'_, Raft<M>>) {
        for node in nodes.iter() {
            self.progress[node.index()] = Progress::new(next, io.config().params.max_inflight_appends, io.now());
        }
    }
}

fn single(node: NodeId) -> Voters {
    [node].into_iter().collect()
}

/// The nodes that have answered this round.
fn nodes_that_answered(progress: &[Progress], round: u64) -> Voters {
    let answered = progress.iter().zip(0..).filter(|(progress, _)| progress.round >= round);
    answered.map(|(_, node)| NodeId(node)).collect()
}
