//! The memberships in a node's log, by index.

use super::disk::Snapshot;
use super::log::{Entry, Index, Log};
use super::membership::Membership;
use crate::replicated::StateMachine;

/// The memberships in a node's snapshot and log.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MembershipLog {
    /// Each membership with the index from which it is in force, ascending. Never empty.
    memberships: Vec<(Index, Membership)>,
}

impl MembershipLog {
    /// Creates a log with one membership, which is in force at `index`.
    #[must_use]
    pub fn starting(index: Index, membership: Membership) -> Self {
        Self { memberships: vec![(index, membership)] }
    }

    /// Collects the memberships of a snapshot and the log after it.
    pub(super) fn from_snapshot_and_log<M: StateMachine>(
        snapshot: Option<&Snapshot<M>>,
        log: &Log<Entry<M::Op>>,
        initial: Membership,
    ) -> Self {
        let (end, first) = snapshot.map_or((0, initial), |snapshot| (snapshot.last.index, snapshot.members));
        let mut members = Self::starting(end, first);
        for index in end + 1..=log.last().index {
            if let Some(membership) = log.entry(index).and_then(|entry| entry.command.membership()) {
                members.push(index, membership);
            }
        }
        members
    }

    /// The membership in force: the latest one, committed or not.
    #[must_use]
    #[inline]
    pub fn current(&self) -> Membership {
        self.memberships[self.memberships.len() - 1].1
    }

    /// The index from which the latest membership is in force. For one that comes from a snapshot, this is the
    /// snapshot's last index.
    #[must_use]
    #[inline]
    pub fn since(&self) -> Index {
        self.memberships[self.memberships.len() - 1].0
    }

    /// The membership before the latest one, with the index from which it was in force, if known.
    #[must_use]
    pub fn previous(&self) -> Option<(Index, Membership)> {
        self.memberships.len().checked_sub(2).map(|place| self.memberships[place])
    }

    /// The membership in force at this index.
    #[must_use]
    pub fn at(&self, index: Index) -> Membership {
        let place = self.memberships.partition_point(|&(since, _)| since <= index);
        self.memberships[place.saturating_sub(1)].1
    }

    /// The membership that is in force exactly from this index on.
    #[must_use]
    pub fn starting_at(&self, index: Index) -> Option<Membership> {
        self.memberships.iter().rev().find(|&&(since, _)| since == index).map(|&(_, membership)| membership)
    }

    /// The membership in force at this index and all later ones, in order, each with the index from which it is in
    /// force.
    pub fn from_index(&self, index: Index) -> impl Iterator<Item = (Index, Membership)> {
        let place = self.memberships.partition_point(|&(since, _)| since <= index);
        self.memberships[place.saturating_sub(1)..].iter().copied()
    }

    /// Adds a membership that is in force from this index on, which must be the greatest one.
    pub fn push(&mut self, index: Index, membership: Membership) {
        self.memberships.push((index, membership));
    }

    /// Drops the memberships from this index on, together with their log entries.
    pub fn truncate(&mut self, from: Index) {
        let kept = self.memberships.partition_point(|&(since, _)| since < from);
        self.memberships.truncate(kept.max(1));
    }

    /// Drops all memberships before the one in force at this index.
    pub fn drop_before(&mut self, index: Index) {
        let place = self.memberships.partition_point(|&(since, _)| since <= index);
        self.memberships.drain(..place.saturating_sub(1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_model::process::NodeId;

    #[test]
    fn memberships_follow_the_log() {
        let of = |nodes: &[u32]| Membership::of(nodes.iter().copied().map(NodeId).collect());
        let mut members = MembershipLog::starting(0, of(&[0]));
        members.push(4, of(&[0, 1]));
        members.push(7, of(&[0, 1, 2]));
        assert_eq!((members.at(3), members.at(4), members.at(9)), (of(&[0]), of(&[0, 1]), of(&[0, 1, 2])));
        members.truncate(7);
        assert_eq!((members.current(), members.since(), members.previous()), (of(&[0, 1]), 4, Some((0, of(&[0])))));
        members.push(8, of(&[0]));
        members.drop_before(5);
        assert_eq!((members.at(5), members.previous()), (of(&[0, 1]), Some((4, of(&[0, 1])))));
        members.drop_before(8);
        assert_eq!((members.current(), members.previous()), (of(&[0]), None));
    }
}
