//! Appending entries, on the leader and on its followers, and committing them (section 5.3, 5.4.2; thesis 10.2.1).

use std::rc::Rc;

use super::bugs::Bug;
use super::election::Role;
use super::log::{Command, Entry, Index, Log, Position, Term};
use super::message::{Append, Fact, Message, Outcome, Timer};
use super::{Raft, Write};
use crate::replicated::StateMachine;
use seedstorm_model::process::{Io, NodeId, Payload, WriteId};

/// Entries that were just copied from the log, cached for the next follower that needs the same ones.
pub(super) struct CachedBatch<O: Payload> {
    from: Index,
    entries: Option<Rc<[Entry<O>]>>,
}

impl<O: Payload> Default for CachedBatch<O> {
    fn default() -> Self {
        Self { from: 0, entries: None }
    }
}

impl<O: Payload> CachedBatch<O> {
    fn get(&mut self, log: &Log<Entry<O>>, from: Index, max: usize) -> Rc<[Entry<O>]> {
        match &self.entries {
            Some(entries) if self.from == from => Rc::clone(entries),
            _ => {
                let entries: Rc<[Entry<O>]> = log.slice(from, max).into();
                *self = Self { from, entries: Some(Rc::clone(&entries)) };
                entries
            }
        }
    }
}

/// The leader's side.
impl<M: StateMachine> Raft<M> {
    /// Appends an entry to the leader's own log. It syncs while the entry is sent to the followers.
    pub(super) fn append_own(&mut self, command: Command<M::Op>, io: &mut Io<'_, Self>) -> CachedBatch<M::Op> {
        let Role::Leader(leadership) = &mut self.role else { return CachedBatch::default() };
        let entry = Entry { term: self.term, command: command.into() };
        self.log.push(entry.clone());
        let index = self.log.last().index;
        if let Some(membership) = entry.command.membership() {
            self.members.push(index, membership);
        }
        let entries: Rc<[Entry<M::Op>]> = Rc::from([entry]);
        let write_id = if Self::sync_for(&entries, io).is_each_write() {
            io.write(Write::Append(Rc::clone(&entries)))
        } else {
            Self::write_own_unsynced(Rc::clone(&entries), io)
        };
        leadership.unsynced.push_back((write_id, index));
        CachedBatch { from: index, entries: Some(entries) }
    }

    /// Counts the leader toward the majority for its own entries that are synced now.
    pub(super) fn on_own_entries_synced(&mut self, upto: WriteId, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        while let Some(&(_, index)) = leadership.unsynced.front().filter(|&&(write_id, _)| write_id <= upto) {
            leadership.unsynced.pop_front();
            self.synced = index;
        }
        leadership.progress[io.me().index()].matched = self.synced;
        self.advance_commit(io);
    }

    /// Sends entries to every follower whose window allows it.
    pub(super) fn replicate(&mut self, mut batch: CachedBatch<M::Op>, io: &mut Io<'_, Self>) {
        let me = io.me();
        for to in self.members.current().members().iter().filter(|&to| to != me) {
            self.replicate_to(to, &mut batch, io);
        }
    }

    #[inline]
    pub(super) fn replicate_to(&mut self, to: NodeId, batch: &mut CachedBatch<M::Op>, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &self.role else { return };
        let progress = &leadership.progress[to.index()];
        if progress.may_send() && progress.next <= self.log.last().index {
            self.send_entries(to, batch, io);
        }
    }

    #[inline(never)]
    fn send_entries(&mut self, to: NodeId, batch: &mut CachedBatch<M::Op>, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let params = &io.config().params;
        let progress = &mut leadership.progress[to.index()];
        while progress.next <= self.log.last().index && progress.may_send() {
            let entries = batch.get(&self.log, progress.next, params.max_entries_per_append as usize);
            let prev = progress.next - 1;
            let last = prev + entries.len() as u64;
            let Some(prev) = self.log.position(prev) else { return self.send_snapshot(to, io) };
            let (term, commit, round) = (self.term, self.commit, leadership.reads.round());
            self.old_lease.send_renewal(to, Message::Append(Append { term, prev, entries, commit, round }), io);
            progress.sent(last);
        }
    }

    pub(super) fn on_heartbeat(&mut self, io: &mut Io<'_, Self>) {
        if !self.is_leader() {
            return;
        }
        io.arm(Timer::Heartbeat, io.config().params.heartbeat);
        self.expire_pending(io);
        self.hand_over_by_priority(io);
        self.commit_after_old_lease(io);
        self.tick_when_due(io);
        self.start_round_on_heartbeat(io);
        self.send_heartbeats(io);
    }

    /// Sends every follower a heartbeat. If a probe or a snapshot may be lost, it is sent again. Otherwise the
    /// heartbeat is a message without entries that refers to the last entry sent, so that a rejection reveals a loss.
    /// If the log no longer contains that position, the snapshot is sent; while it is in flight, the heartbeat refers
    /// to the very beginning of the log, which every log matches.
    pub(super) fn send_heartbeats(&mut self, io: &mut Io<'_, Self>) {
        let mut batch = CachedBatch::default();
        let (me, none) = (io.me(), Rc::from([]));
        let (now, snapshot_timeout) = (io.now(), io.config().min_timeout());
        for to in self.members.current().members().iter().filter(|&to| to != me) {
            let Role::Leader(leadership) = &mut self.role else { return };
            let progress = &mut leadership.progress[to.index()];
            progress.retry_probe(now, snapshot_timeout);
            if progress.is_probing() && progress.next <= self.log.last().index {
                self.replicate_to(to, &mut batch, io);
            } else if self.log.position(progress.next - 1).is_none() && !progress.is_installing() {
                self.send_snapshot(to, io);
            } else {
                let prev = self.log.position(progress.next - 1).unwrap_or_default();
                let (term, commit, round) = (self.term, self.commit, leadership.reads.round());
                let entries = Rc::clone(&none);
                self.old_lease.send_renewal(to, Message::Append(Append { term, prev, entries, commit, round }), io);
            }
        }
    }

    /// Asks every follower whether it still follows this leader. The message refers to the last entry that the follower
    /// is known to have, so the follower accepts it whatever else is in flight.
    pub(super) fn send_round(&mut self, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &self.role else { return };
        let (me, term, commit, round) = (io.me(), self.term, self.commit, leadership.reads.round());
        let none: Rc<[Entry<M::Op>]> = Rc::from([]);
        for to in self.members.current().members().iter().filter(|&to| to != me) {
            let prev = self.log.position(leadership.progress[to.index()].matched).unwrap_or_default();
            let append = Append { term, prev, entries: Rc::clone(&none), commit, round };
            self.old_lease.send_renewal(to, Message::Append(append), io);
        }
    }

    pub(super) fn on_appended(
        &mut self,
        from: NodeId,
        term: Term,
        round: u64,
        outcome: Outcome,
        io: &mut Io<'_, Self>,
    ) {
        if term > self.term {
            self.become_follower(term, None, io);
        }
        let Role::Leader(leadership) = &mut self.role else { return };
        let Some(progress) = leadership.progress.get_mut(from.index()) else { return };
        let is_member = self.members.current().members().contains(from);
        if term < self.term || outcome == Outcome::Stale || !is_member {
            return;
        }
        progress.last_contact = io.now();
        progress.round = progress.round.max(round);
        match outcome {
            Outcome::Matches(index) => self.on_matches(from, index, io),
            Outcome::Conflicts { at, hint } => self.on_conflicts(from, at, hint, io),
            Outcome::Stale => {}
        }
        self.serve_reads(io);
        self.append_pending_change(io);
    }

    fn on_matches(&mut self, from: NodeId, index: Index, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let index = index.min(self.log.last().index);
        if leadership.progress[from.index()].accepted(index) && index > self.commit {
            self.advance_commit(io);
        }
        self.replicate_to(from, &mut CachedBatch::default(), io);
        self.try_transfer(from, io);
    }

    fn on_conflicts(&mut self, from: NodeId, at: Index, hint: Position, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let hint = self.log.last_up_to(hint.index, hint.term);
        let progress = &mut leadership.progress[from.index()];
        let has_lost_log = !io.config().injected_bug.is(Bug::TrustsMatched) && progress.has_lost_log(at, hint.index);
        if has_lost_log || progress.rejected(at, hint.index) {
            self.replicate_to(from, &mut CachedBatch::default(), io);
        }
    }

    /// Commits the entries that a majority has on disk, if the last of them is of this term. An older entry may still
    /// be overwritten by a leader of a term in between, even if a majority has it (Figure 8).
    pub(super) fn advance_commit(&mut self, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &self.role else { return };
        if self.old_lease.is_awaited(io) {
            return;
        }
        let matched = |node: NodeId| leadership.progress[node.index()].matched;
        let (mut members, injected_bug) = (self.members.current(), io.config().injected_bug);
        if injected_bug.is(Bug::LearnersCount) {
            members.voters = members.voters.or(members.learners);
        }
        let missing = usize::from(injected_bug.is(Bug::SmallQuorum));
        // Most syncs and acknowledgements complete no majority. Counting is much cheaper than sorting.
        let ahead = leadership.progress.iter().filter(|progress| progress.matched > self.commit).count();
        if ahead + missing < members.voters.majority() {
            return;
        }
        let index = members.quorum_value_without(missing, matched).unwrap_or(0);
        let Some(upto) = self.log.position(index).filter(|_| index > self.commit) else { return };
        if upto.term == self.term || injected_bug.is(Bug::CommitOldTerm) {
            io.fact(Fact::Committed { term: self.term, upto });
            self.commit_upto(index, io);
            self.serve_reads(io);
            self.finish_change(io);
        }
    }
}

/// A follower's side.
impl<M: StateMachine> Raft<M> {
    pub(super) fn on_append(&mut self, from: NodeId, append: &Append<M::Op>, io: &mut Io<'_, Self>) {
        let round = append.round;
        let outcome = if append.term < self.term {
            Outcome::Stale
        } else {
            self.follow(from, append.term, io);
            self.accept_entries(append, io)
        };
        io.send(from, Message::Appended { term: self.term, round, outcome });
    }

    pub(super) fn follow(&mut self, leader: NodeId, term: Term, io: &mut Io<'_, Self>) {
        let vote = if term == self.term { self.vote } else { None };
        self.become_follower(term, vote, io);
        self.leader = Some(leader);
        self.last_leader_contact = io.now();
        self.restart_election_timer(io);
    }

    fn accept_entries(&mut self, append: &Append<M::Op>, io: &mut Io<'_, Self>) -> Outcome {
        let prev = append.prev;
        // Injected bugs can look like lost entries, and must not be covered up.
        if io.config().expects_losses && io.config().injected_bug.0.is_none() {
            self.undo_lost_entries(append, io);
        }
        if !self.log.agrees(prev) {
            return Outcome::Conflicts { at: prev.index, hint: self.log.last_up_to(prev.index, prev.term) };
        }
        let matched = prev.index + append.entries.len() as u64;
        self.store_entries(prev.index, &append.entries, io);
        self.sync_upto(matched, io);
        let known = if io.config().injected_bug.is(Bug::CommitClamp) { self.log.last().index } else { matched };
        self.commit_upto(append.commit.min(known), io);
        Outcome::Matches(matched)
    }

    /// Stores the missing entries, and drops entries that conflict with them. Matching entries stay, because the
    /// message may be an old one.
    fn store_entries(&mut self, prev: Index, entries: &Rc<[Entry<M::Op>]>, io: &mut Io<'_, Self>) {
        let is_stored = |&(place, entry): &(usize, &Entry<M::Op>)| self.has_entry(prev + 1 + place as u64, entry.term);
        let known = entries.iter().enumerate().take_while(is_stored).count();
        let known = if io.config().injected_bug.is(Bug::TruncateAlways) { 0 } else { known };
        if known == entries.len() {
            return;
        }
        let from = prev + 1 + known as u64;
        let conflict = self.log.last().index >= from;
        if conflict {
            io.write(Write::Truncate(from));
            self.log.truncate(from);
            if !io.config().injected_bug.is(Bug::KeepsMembers) {
                self.members.truncate(from);
            }
        }
        let new = if known == 0 { Rc::clone(entries) } else { Rc::from(&entries[known..]) };
        self.log.extend(&new);
        for (index, entry) in (from..).zip(new.iter()) {
            if let Some(membership) = entry.command.membership() {
                self.members.push(index, membership);
            }
        }
        if io.config().injected_bug.is(Bug::AckBeforeSync) {
            let _ = io.write(Write::Append(new));
        } else {
            Self::sync_for(&new, io).store(Write::Append(new), io);
        }
        self.synced = self.log.last().index;
        if conflict {
            io.fact(Fact::Truncated { from });
        }
    }

    /// Whether its log has an entry of this term at this index. Compacted entries are committed, and therefore the same
    /// on all nodes.
    fn has_entry(&self, index: Index, term: Term) -> bool {
        index <= self.log.start().index || self.log.contains(Position { term, index })
    }

    /// Syncs entries that it is about to acknowledge. It may have written them as a leader, without waiting for the
    /// sync.
    pub(super) fn sync_upto(&mut self, matched: Index, io: &mut Io<'_, Self>) {
        if matched > self.synced {
            io.persist(Write::Append(Rc::from([])));
            self.synced = self.log.last().index;
        }
    }
}
