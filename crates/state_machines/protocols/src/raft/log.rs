//! The log: entries after a prefix that may be compacted. The last position of that prefix is still known.

use std::fmt;

use super::membership::Membership;
use super::request::{Change, Request};
use crate::kv::Op;
use crate::replicated::CommandKind;
use seedstorm_base::ids::OpId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Span;
use seedstorm_model::process::{Damage, ElidedList, Foreign, Payload, RandomSource, Shared};

/// A term: a period with at most one leader. Terms count from 1.
pub type Term = u64;

/// The index of an entry in the log. Indices count from 1.
pub type Index = u64;

/// The index and term of an entry, which identify it throughout the cluster. When the ends of two logs are compared,
/// the greater one is more up to date: the later term counts first, then the greater length (section 5.4.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position {
    /// The term in which the entry was appended.
    pub term: Term,
    /// The index in the log.
    pub index: Index,
}

/// A log entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry<O: Payload = Op> {
    /// The term in which it was appended.
    pub term: Term,
    /// The command for the state machine.
    pub command: Shared<Command<O>>,
}

/// What the log and the invariants need of an entry. Other implementations of Raft have entries of their own.
pub trait LogEntry: Clone {
    /// The operations that clients request.
    type Op;

    /// The term in which it was appended.
    fn term(&self) -> Term;

    /// The command in it.
    fn command(&self) -> CommandKind<'_, Self::Op>;

    /// A hash of everything in it that must not differ between nodes, except the term.
    fn content_hash(&self) -> u64;

    /// The time in it, if there is one.
    fn time(&self) -> Option<Span> {
        None
    }

    /// The membership change in it, if nodes go by the new membership only once they apply the entry. Nodes of our Raft
    /// do so as soon as they have it.
    fn change_when_applied(&self) -> Option<Change> {
        None
    }
}

impl<O: Payload> LogEntry for Entry<O> {
    type Op = O;

    #[inline]
    fn term(&self) -> Term {
        self.term
    }

    #[inline]
    fn command(&self) -> CommandKind<'_, O> {
        match &*self.command {
            Command::Client(id, op) | Command::Timed { by: Some((id, op)), .. } => CommandKind::Operation(*id, op),
            Command::Members { by: Some(id), to } if !to.is_joint() => CommandKind::Other(*id),
            Command::Noop | Command::Members { .. } | Command::Timed { .. } => CommandKind::Nothing,
        }
    }

    fn time(&self) -> Option<Span> {
        match *self.command {
            Command::Timed { at, .. } => Some(at),
            _ => None,
        }
    }

    #[inline]
    fn content_hash(&self) -> u64 {
        self.command.content_hash()
    }
}

/// An entry of another implementation, with the client request that it contains.
#[derive(Clone, Debug)]
pub struct ForeignEntry<T> {
    /// The term in which it was appended.
    pub term: Term,
    /// The client's or operator's request, if it contains one.
    pub request: Option<(OpId, Request)>,
    /// The entry itself.
    pub entry: T,
}

impl<T: Clone + fmt::Debug> LogEntry for ForeignEntry<T> {
    type Op = Op;

    fn term(&self) -> Term {
        self.term
    }

    fn command(&self) -> CommandKind<'_, Op> {
        match &self.request {
            None => CommandKind::Nothing,
            Some((id, Request::Operation(op))) => CommandKind::Operation(*id, op),
            Some((id, Request::Change(_) | Request::Transfer(_))) => CommandKind::Other(*id),
        }
    }

    fn content_hash(&self) -> u64 {
        content_hash(&Foreign(&self.entry))
    }

    fn change_when_applied(&self) -> Option<Change> {
        match self.request {
            Some((_, Request::Change(change))) => Some(change),
            _ => None,
        }
    }
}

/// A command for the state machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Command<O: Payload = Op> {
    /// No effect. It lets a new leader commit the entries of earlier leaders.
    Noop,
    /// A client's operation.
    Client(OpId, O),
    /// The membership from this entry on.
    Members {
        /// The request that caused the change. `None` at the end of a joint change whose first entry is known only from
        /// a snapshot.
        by: Option<OpId>,
        /// The new membership.
        to: Membership,
    },
    /// The time, with a client's operation if there is one; see `log_time`.
    Timed {
        /// The time since the beginning of the log.
        at: Span,
        /// The operation.
        by: Option<(OpId, O)>,
    },
}

impl<O: Payload> Command<O> {
    /// The membership from this entry on, if this command changes it.
    #[must_use]
    pub const fn membership(&self) -> Option<Membership> {
        match *self {
            Self::Members { to, .. } => Some(to),
            Self::Noop | Self::Client(..) | Self::Timed { .. } => None,
        }
    }
}

/// A node's log.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Log<E = Entry> {
    /// The position of the last compacted entry; all zero if nothing was compacted.
    start: Position,
    entries: Vec<E>,
}

impl<E> Log<E> {
    /// A log without entries.
    pub const EMPTY: Self = Self { start: Position { term: 0, index: 0 }, entries: Vec::new() };
}

impl<E> Default for Log<E> {
    fn default() -> Self {
        Self::EMPTY
    }
}

impl<E: fmt::Debug> fmt::Debug for Log<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { start, entries } = self;
        f.debug_struct("Log").field("start", start).field("entries", &ElidedList(entries)).finish()
    }
}

impl<E: LogEntry> Log<E> {
    /// The position of the last compacted entry; all zero if nothing was compacted.
    #[must_use]
    #[inline]
    pub fn start(&self) -> Position {
        self.start
    }

    /// The position of the last entry.
    #[must_use]
    #[inline]
    pub fn last(&self) -> Position {
        let term = self.entries.last().map_or(self.start.term, E::term);
        Position { term, index: self.start.index + self.entries.len() as u64 }
    }

    /// The term of the entry at this index. Of the compacted entries, only the last one's term is known.
    #[must_use]
    #[inline]
    pub fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.start.index { Some(self.start.term) } else { self.entry(index).map(E::term) }
    }

    /// The position at this index, if its term is known.
    #[must_use]
    #[inline]
    pub fn position(&self, index: Index) -> Option<Position> {
        self.term_at(index).map(|term| Position { term, index })
    }

    /// The entry at this index.
    #[must_use]
    #[inline]
    pub fn entry(&self, index: Index) -> Option<&E> {
        // The index of a compacted entry wraps around, to beyond the end.
        self.entries.get(index.wrapping_sub(self.start.index).wrapping_sub(1) as usize)
    }

    /// Whether the log is known to have an entry at this position.
    #[must_use]
    #[inline]
    pub fn contains(&self, position: Position) -> bool {
        self.term_at(position.index) == Some(position.term)
    }

    /// Whether the log matches a leader's log up to this position. Compacted entries are committed, so the log of every
    /// later leader begins with them.
    #[must_use]
    #[inline]
    pub fn agrees(&self, position: Position) -> bool {
        position.index < self.start.index || self.contains(position)
    }

    /// The last position that is at most at index `at` and not of a later term than `term`. Terms never decrease along
    /// a log.
    #[must_use]
    pub fn last_up_to(&self, at: Index, term: Term) -> Position {
        let end = self.entries.len().min(at.saturating_sub(self.start.index) as usize);
        match self.entries[..end].partition_point(|entry| entry.term() <= term) {
            0 => self.start,
            count => Position { term: self.entries[count - 1].term(), index: self.start.index + count as u64 },
        }
    }

    /// The last time in the log.
    pub(super) fn last_time(&self) -> Option<Span> {
        self.entries.iter().rev().find_map(E::time)
    }

    /// At most `max` entries from this index on.
    #[must_use]
    pub fn slice(&self, from: Index, max: usize) -> &[E] {
        let rest = self.offset(from).and_then(|first| self.entries.get(first..)).unwrap_or(&[]);
        &rest[..rest.len().min(max)]
    }

    /// Damages the entries.
    pub(super) fn damage(&mut self, damage: Damage, rng: &mut dyn RandomSource) {
        damage.apply_to(&mut self.entries, rng);
    }

    /// Adds an entry at the end.
    #[inline]
    pub fn push(&mut self, entry: E) {
        self.entries.push(entry);
    }

    /// Adds entries at the end.
    #[inline]
    pub(super) fn extend(&mut self, entries: &[E]) {
        self.entries.extend_from_slice(entries);
    }

    /// Drops the entry at this index and all later ones.
    pub fn truncate(&mut self, from: Index) {
        self.entries.truncate(from.saturating_sub(self.start.index + 1) as usize);
    }

    /// Drops the entries up to this index, which are committed and covered by a snapshot.
    pub fn compact(&mut self, upto: Index) {
        let Some(start) = self.position(upto.min(self.last().index)) else { return };
        self.entries.drain(..(start.index - self.start.index) as usize);
        self.start = start;
    }

    /// Drops the entries that a snapshot up to this position replaces: all of them, if the log does not lead up to it.
    pub fn continue_after(&mut self, snapshot: Position) {
        if self.contains(snapshot) {
            self.compact(snapshot.index);
        } else {
            *self = Self::starting_after(snapshot);
        }
    }

    /// Creates an empty log after a compacted prefix that ends at this position.
    #[must_use]
    pub fn starting_after(start: Position) -> Self {
        Self { start, entries: Vec::new() }
    }

    #[inline]
    fn offset(&self, index: Index) -> Option<usize> {
        (index > self.start.index).then(|| (index - self.start.index - 1) as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(terms: &[Term]) -> Log {
        let entries = terms.iter().map(|&term| Entry { term, command: Command::Noop.into() }).collect();
        Log { start: Position::default(), entries }
    }

    fn at(index: Index, term: Term) -> Position {
        Position { term, index }
    }

    #[test]
    fn an_empty_log_holds_the_position_before_the_first_entry() {
        let log = log(&[]);
        assert_eq!(log.last(), at(0, 0));
        assert!(log.contains(at(0, 0)) && !log.contains(at(1, 1)));
        assert!(log.slice(1, 9).is_empty());
    }

    #[test]
    fn the_later_term_is_more_up_to_date_then_the_longer_log() {
        assert!(at(1, 3) > at(9, 2) && at(9, 2) > at(8, 2));
    }

    #[test]
    fn the_hint_for_a_conflict_skips_whole_terms() {
        let log = log(&[1, 1, 4, 4, 6]);
        assert_eq!(log.last_up_to(5, 5), at(4, 4));
        assert_eq!(log.last_up_to(9, 9), at(5, 6));
        assert_eq!(log.last_up_to(4, 3), at(2, 1));
        assert_eq!(log.last_up_to(4, 0), at(0, 0));
    }

    #[test]
    fn a_log_may_start_after_a_compacted_prefix() {
        let mut log = Log { start: at(10, 3), entries: log(&[3, 5, 5]).entries };
        assert_eq!((log.last(), log.term_at(10), log.term_at(9)), (at(13, 5), Some(3), None));
        assert!(log.agrees(at(4, 1)) && log.agrees(at(10, 3)) && !log.agrees(at(10, 2)));
        assert_eq!(log.slice(12, 1).len(), 1);
        log.truncate(12);
        assert_eq!(log.last(), at(11, 3));
        log.truncate(5);
        assert_eq!(log.last(), at(10, 3));
    }

    #[test]
    fn compaction_drops_a_prefix_once() {
        let mut log = log(&[1, 1, 4, 4, 6]);
        log.compact(3);
        assert_eq!((log.start(), log.last(), log.slice(4, 9).len()), (at(3, 4), at(5, 6), 2));
        log.compact(2);
        assert_eq!(log.start(), at(3, 4));
        log.compact(9);
        assert_eq!((log.start(), log.last()), (at(5, 6), at(5, 6)));
    }

    #[test]
    fn a_snapshot_replaces_the_whole_log_if_that_does_not_lead_up_to_it() {
        let of = [at(3, 4), at(3, 5), at(9, 6)].map(|snapshot| {
            let mut log = log(&[1, 1, 4, 4, 6]);
            log.continue_after(snapshot);
            (log.start(), log.last())
        });
        assert_eq!(of, [(at(3, 4), at(5, 6)), (at(3, 5), at(3, 5)), (at(9, 6), at(9, 6))]);
    }
}
