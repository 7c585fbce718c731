//! How the copies become equal: the primary sends its log to all that follow it, and confirms writes that enough of
//! them have.
//!
//! A server that begins without data gets the log in pieces while writes go on. Under load it is always a round trip
//! behind, so once it keeps up, writes wait for it as if it were a copy. It joins the view when it has all that it must
//! have as one. In the same way, a copy that is silent leaves the view before a write is confirmed without it.

use super::bugs::Bug;
use super::message::{Fact, Message, Timer, Write};
use super::server::{Role, Server, is_fenced, needed};
use super::view::{CopyId, View};
use super::{PrimaryBackup, Recovery};
use crate::coordination::{Op, Revision};
use crate::raft::{Command, Entry, Index, Position};
use crate::replicated::{InFlightCommands, Replicated};
use seedstorm_base::ids::NodeId;
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::process::{Io, MonotonicTime, text_size};

/// Something for each copy, usually without an allocation.
type Few<T> = smallvec::SmallVec<[T; 4]>;

/// What only a primary knows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Primary {
    /// Its first entry. Once that is confirmed, so are all before it.
    pub(super) start: Index,
    pub(super) commands: InFlightCommands,
    followers: VecMap<NodeId, Follower>,
    /// The copies of the next view, for which writes wait as well, and whether it has proposed them to the monitors.
    next_copies: Option<Vec<CopyId>>,
    has_proposed: bool,
    /// The time of its last heartbeat.
    beat: MonotonicTime,
}

/// A server that gets the log.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Follower {
    copy: Option<CopyId>,
    /// The next entry to send, and the last one that it has.
    next: Index,
    matched: Index,
    heard: MonotonicTime,
    /// The last entry when it began.
    began: Index,
    /// It catches up in rounds. What was confirmed when this one began, when that was, and whether the last was short.
    goal: (Index, MonotonicTime),
    was_quick: bool,
}

impl Follower {
    /// Whether it has answered lately.
    fn is_there(&self, io: &Io<'_, PrimaryBackup>) -> bool {
        is_recent(self.heard, io)
    }

    /// Whether it is so close behind that writes would not wait longer for it than for a copy that is silent.
    fn keeps_up(&self, io: &Io<'_, PrimaryBackup>) -> bool {
        self.was_quick && is_recent(self.goal.1, io)
    }
}

fn is_recent(time: MonotonicTime, io: &Io<'_, PrimaryBackup>) -> bool {
    io.now().since(time) <= io.config().params.timeout.times(3)
}

impl Primary {
    /// The last entry that a server has stored which is not in the view, unless the monitors are being asked to
    /// change that view.
    pub(super) fn furthest_spare(&self, view: &View) -> Option<Index> {
        let spares = self.followers.iter().filter(|(_, other)| other.copy.is_some_and(|copy| !view.has(copy)));
        spares.map(|(_, other)| other.matched).max().filter(|_| !self.has_proposed)
    }
}

/// As primary.
impl Server {
    /// Becomes primary of a view.
    pub(super) fn lead(&mut self, view: View, io: &mut Io<'_, PrimaryBackup>) {
        io.fact(Fact::Promoted { view: view.number });
        if io.config().injected_bug.is(Bug::LostReplies) {
            self.state = self.state.without_sessions();
        }
        let start = self.log.last().index + 1;
        (self.follows, self.serving) = (view.number, Some(io.me()));
        let (followers, commands) = (VecMap::new(), InFlightCommands::default());
        self.role = Role::Primary(Box::new(Primary {
            start,
            commands,
            followers,
            next_copies: None,
            has_proposed: false,
            beat: io.now(),
        }));
        view.copies.iter().for_each(|copy| self.recruit(copy.server, io));
        self.view = view;
        self.on_renewed(io);
        self.append(Command::Noop, io);
        io.arm(Timer::Heartbeat, io.config().params.heartbeat);
    }

    /// Begins to send the log to a server.
    fn recruit(&mut self, server: NodeId, io: &Io<'_, PrimaryBackup>) {
        let began = self.log.last().index;
        if let Role::Primary(primary) = &mut self.role
            && server != io.me()
        {
            let (heard, goal) = (io.now(), (began, io.now()));
            let follower = Follower { copy: None, next: began + 1, matched: 0, heard, began, goal, was_quick: false };
            primary.followers.insert(server, follower);
        }
    }

    pub(super) fn renew(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        self.asked_at = io.now();
        self.sessions[1].ask(Op::KeepAlive(self.lease), io);
    }

    pub(super) fn on_renewed(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        self.renewed_at = self.asked_at;
        let left = io.config().lease.0.saturating_sub(io.now().since(self.asked_at).0);
        io.arm(Timer::LeaseEnds, seedstorm_base::time::Span(left));
        io.arm(Timer::KeepAlive, io.config().params.keep_alive);
    }

    pub(super) fn append(&mut self, command: Command, io: &mut Io<'_, PrimaryBackup>) {
        let entry = Entry { term: self.view.number, command: command.into() };
        self.log.push(entry.clone());
        let last = self.log.last().index;
        io.config().params.sync.store(Write::Entries(last, vec![entry]), io);
        let Role::Primary(primary) = &self.role else { return };
        let ready = primary.followers.iter().filter(|(_, follower)| follower.next == last);
        let ready: Few<NodeId> = ready.map(|(&server, _)| server).collect();
        ready.into_iter().for_each(|server| self.send_next(server, io));
        self.advance(io);
    }

    /// Sends the next entries, or none.
    fn send_next(&mut self, to: NodeId, io: &mut Io<'_, PrimaryBackup>) {
        let Role::Primary(primary) = &mut self.role else { return };
        let Some(follower) = primary.followers.get_mut(&to) else { return };
        let Some(prev) = self.log.position(follower.next - 1) else { return };
        let entries = self.log.slice(follower.next, io.config().params.piece as usize).to_vec();
        follower.next += entries.len() as u64;
        if !entries.is_empty() && !follower.copy.is_some_and(|copy| self.view.has(copy)) {
            io.fact(Fact::Copied { entries: entries.len() as u64, bytes: text_size(&entries) });
        }
        io.send(to, Message::Append { view: self.view.number, prev, entries, commit: self.commit });
    }

    pub(super) fn on_appended(&mut self, copy: CopyId, matches: bool, upto: Index, io: &mut Io<'_, PrimaryBackup>) {
        self.check_lease(io);
        let last = self.log.last().index;
        let Role::Primary(primary) = &mut self.role else { return };
        let Some(follower) = primary.followers.get_mut(&copy.server) else { return };
        if follower.copy != Some(copy) {
            // It may have lost its disk.
            (follower.copy, follower.matched, follower.was_quick) = (Some(copy), 0, false);
        }
        follower.heard = io.now();
        if matches {
            follower.matched = follower.matched.max(upto);
            follower.next = follower.next.max(upto + 1);
            if follower.matched >= follower.goal.0 {
                follower.was_quick = is_recent(follower.goal.1, io);
                follower.goal = (self.commit, io.now());
            }
        } else {
            follower.next = upto + 1;
        }
        if follower.next <= last {
            self.send_next(copy.server, io);
        }
        self.advance(io);
    }

    /// The last entry that enough of these copies have.
    fn stored_by(&self, copies: &[CopyId], io: &Io<'_, PrimaryBackup>) -> Index {
        let Role::Primary(primary) = &self.role else { return 0 };
        let matched = |copy: &CopyId| {
            primary
                .followers
                .get(&copy.server)
                .filter(|other| other.copy == Some(*copy))
                .map_or(0, |other| other.matched)
        };
        let mut matched: Few<Index> = copies.iter().filter(|&&copy| copy != self.copy).map(matched).collect();
        matched.sort_unstable_by(|one, other| other.cmp(one));
        match needed(matched.len(), io) {
            0 => self.log.last().index,
            _ if io.config().injected_bug.is(Bug::EarlyAnswer) => self.log.last().index,
            needed => matched[needed - 1],
        }
    }

    /// Confirms what enough copies have, also of those of the next view.
    fn advance(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        let Role::Primary(primary) = &self.role else { return };
        let counts = !io.config().injected_bug.is(Bug::HalfCopy);
        let proposed =
            primary.next_copies.as_ref().filter(|_| counts).map_or(Index::MAX, |copies| self.stored_by(copies, io));
        let upto = proposed.min(self.stored_by(&self.view.copies, io));
        if upto >= primary.start {
            self.confirm(upto, io);
        }
    }

    pub(super) fn on_heartbeat(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        self.check_lease(io);
        let Role::Primary(primary) = &mut self.role else { return };
        io.arm(Timer::Heartbeat, io.config().params.heartbeat);
        let since = std::mem::replace(&mut primary.beat, io.now());
        if io.now().since(since) > io.config().params.timeout {
            // It has been paused, so it does not know who was silent.
            primary.followers.values_mut().for_each(|follower| follower.heard = io.now());
        }
        self.choose_copies(io);
        let Role::Primary(primary) = &mut self.role else { return };
        let is_copy = |server: &NodeId| self.view.copies.iter().any(|copy| copy.server == *server);
        primary.followers.retain(|server, follower| is_copy(server) || follower.is_there(io));
        let has_spare = !primary.followers.keys().all(is_copy);
        for follower in primary.followers.values_mut().filter(|follower| follower.matched > 0) {
            // What was sent and not stored may have been lost.
            follower.next = follower.next.min(follower.matched + 1);
        }
        let spares: Few<NodeId> = io.group(1).filter(|server| !is_copy(server)).collect();
        let is_hybrid = io.config().params.recovery == Recovery::Hybrid;
        if !has_spare && !spares.is_empty() && (is_hybrid || self.view.copies.len() < io.config().copies) {
            let chosen = io.choose(spares.len() as u64) as usize;
            self.recruit(spares[chosen], io);
        }
        let Role::Primary(primary) = &self.role else { return };
        let followers: Few<NodeId> = primary.followers.keys().copied().collect();
        followers.into_iter().for_each(|server| self.send_next(server, io));
    }

    /// Proposes a view without silent copies, and with a new one if there are too few.
    fn choose_copies(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        let Role::Primary(primary) = &self.role else { return };
        if primary.has_proposed {
            return;
        }
        // All that its predecessors had may have been confirmed.
        let confirmed = self.commit.max(primary.start - 1);
        let is_half = io.config().injected_bug.is(Bug::HalfCopy);
        let is_ready = |other: &Follower| match io.config().injected_bug.0 {
            Some(Bug::HalfCopy) => other.matched >= other.began,
            Some(Bug::NeverJoins) => other.matched >= confirmed,
            _ => other.keeps_up(io),
        };
        let old = &self.view.copies;
        let is_there = |copy: &CopyId| {
            let other = primary.followers.get(&copy.server);
            *copy == self.copy
                || other.is_some_and(|other| other.is_there(io) && other.copy.is_none_or(|now| now == *copy))
        };
        let mut copies: Vec<CopyId> = old.iter().copied().filter(is_there).collect();
        if copies.len() < io.config().copies {
            let ready = primary.followers.values().filter(|other| other.is_there(io) && is_ready(other));
            copies.extend(ready.filter_map(|other| other.copy).find(|copy| !old.contains(copy)));
        }
        let next_copies = (copies != *old).then_some(copies);
        let complete = next_copies.clone().filter(|copies| is_half || self.stored_by(copies, io) >= confirmed);
        if let Role::Primary(primary) = &mut self.role {
            (primary.next_copies, primary.has_proposed) = (next_copies, complete.is_some());
        }
        match complete {
            Some(copies) => self.propose(copies, io),
            // Writes may have waited for a server that has fallen behind since.
            None => self.advance(io),
        }
    }

    /// The monitors have recorded other copies.
    pub(super) fn on_changed(&mut self, view: View, io: &mut Io<'_, PrimaryBackup>) {
        let Role::Primary(primary) = &mut self.role else { return };
        (primary.next_copies, primary.has_proposed) = (None, false);
        let left = self.view.copies.iter().filter(|&&copy| !view.has(copy));
        left.for_each(|&copy| io.fact(Fact::Left { copy }));
        let joined = view.copies.iter().filter(|&&copy| !self.view.has(copy));
        joined.for_each(|&copy| io.fact(Fact::Joined { copy }));
        self.follows = view.number;
        self.view = view;
        self.advance(io);
    }
}

/// As backup.
impl Server {
    pub(super) fn on_append(
        &mut self,
        from: NodeId,
        view: Revision,
        (prev, entries): (Position, &[Entry]),
        commit: Index,
        io: &mut Io<'_, PrimaryBackup>,
    ) {
        if view < self.follows && is_fenced(io) {
            return io.send(from, Message::Outdated { view: self.follows });
        }
        if self.is_primary() {
            if view <= self.view.number {
                return;
            }
            self.step_down(io);
        }
        self.follows = view;
        self.serving = Some(from);
        let copy = self.copy;
        if !self.log.contains(prev) {
            // The logs can only agree before this.
            let upto = self.log.last_up_to(prev.index - 1, prev.term).index;
            return io.send(from, Message::Appended { view, copy, matches: false, upto });
        }
        let upto = prev.index + entries.len() as u64;
        let is_new = |(index, entry): &(Index, &Entry)| self.log.term_at(*index) != Some(entry.term);
        if let Some((first, _)) = (prev.index + 1..).zip(entries).find(is_new) {
            self.replace(first, &entries[(first - prev.index - 1) as usize..], io);
        }
        self.confirm(commit.min(upto), io);
        io.send(from, Message::Appended { view, copy, matches: true, upto });
    }

    /// Replaces the log from an entry on.
    fn replace(&mut self, first: Index, entries: &[Entry], io: &mut Io<'_, PrimaryBackup>) {
        let dropped = (self.log.last().index + 1).saturating_sub(first);
        if dropped > 0 {
            io.fact(Fact::Dropped { entries: dropped });
        }
        self.log.truncate(first);
        entries.iter().for_each(|entry| self.log.push(entry.clone()));
        io.config().params.sync.store(Write::Entries(first, entries.to_vec()), io);
        if first <= self.commit {
            // Confirmed writes were lost. The others are executed again.
            (self.state, self.commit) = (Replicated::default(), 0);
        }
    }
}
