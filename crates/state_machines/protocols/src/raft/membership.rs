//! The membership of a cluster: voters, learners, and the allowed changes from one membership to the next (thesis,
//! chapter 4).
//!
//! A membership is a log entry like any other. A node uses the latest one in its log, committed or not (thesis 4.1).
//! There are two ways to change it:
//! - *one voter at a time*: any majority of the old voters shares a node with any majority of the new ones, so two
//!   leaders cannot be elected in one term;
//! - *jointly*, for any set of voters: an intermediate entry requires majorities of both the old and the new voters.
//!   Once it is committed, the leader appends the entry that ends the joint change (paper, section 6; thesis 4.3).
//!
//! *Learners* receive the log and count in no majority (thesis 4.2.1). Each new voter is a learner first.

use super::request::Change;
use crate::quorum;
use seedstorm_model::process::{NodeId, Voters};

/// The nodes that belong to the cluster, by role.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Membership {
    /// The nodes whose votes count.
    pub voters: Voters,
    /// During a joint change, the previous voters. A majority of these is also needed.
    pub outgoing: Voters,
    /// The nodes that receive the log and count in no majority.
    pub learners: Voters,
}

impl Membership {
    /// Creates a membership of these voters, without learners.
    #[must_use]
    pub const fn of(voters: Voters) -> Self {
        Self { voters, outgoing: Voters::NONE, learners: Voters::NONE }
    }

    /// Whether a joint change is in progress, so that two majorities are needed.
    #[must_use]
    pub const fn is_joint(self) -> bool {
        !self.outgoing.is_empty()
    }

    /// All nodes whose votes may be needed.
    #[must_use]
    pub const fn electorate(self) -> Voters {
        self.voters.or(self.outgoing)
    }

    /// All nodes that receive the log.
    #[must_use]
    pub const fn members(self) -> Voters {
        self.electorate().or(self.learners)
    }

    /// Whether these nodes are a majority of the voters; in a joint change, of both sets of voters.
    #[must_use]
    pub const fn has_quorum(self, nodes: Voters) -> bool {
        self.voters.has_majority(nodes) && (!self.is_joint() || self.outgoing.has_majority(nodes))
    }

    /// The greatest value that a quorum has reached.
    pub(super) fn quorum_value<T: Ord + Copy + Default>(self, value: impl Fn(NodeId) -> T) -> Option<T> {
        self.quorum_value_without(0, value)
    }

    /// The greatest value that a set of nodes has reached that is smaller than a quorum by `missing` nodes per
    /// majority.
    pub(super) fn quorum_value_without<T: Ord + Copy + Default>(
        self,
        missing: usize,
        value: impl Fn(NodeId) -> T,
    ) -> Option<T> {
        let of = |voters: Voters| quorum::nth_largest(voters.majority() - missing, voters, &value);
        if self.is_joint() { of(self.voters).min(of(self.outgoing)) } else { of(self.voters) }
    }

    /// Whether every quorum shares a node with every quorum of the previous membership.
    #[must_use]
    pub fn is_safe_after(self, before: Self) -> bool {
        let changed = self.voters.without(before.voters).or(before.voters.without(self.voters));
        match (before.is_joint(), self.is_joint()) {
            (false, false) => changed.len() <= 1,
            (false, true) => self.outgoing == before.voters,
            (true, false) => self.voters == before.voters,
            (true, true) => self == before,
        }
    }

    /// The membership after this change; for a joint change, the one that begins it.
    #[must_use]
    pub fn after(self, change: Change) -> Self {
        let named = change.nodes();
        let [voters, learners] = [self.voters, self.learners].map(|set| set.without(named));
        match change {
            Change::Learner(_) => Self { voters, learners: learners.or(named), ..self },
            Change::Voter(_) => Self { voters: voters.or(named), learners, ..self },
            Change::Remove(_) => Self { voters, learners, ..self },
            Change::Voters(_) => Self { voters: named, outgoing: self.voters, learners },
        }
    }

    /// The membership that ends this joint change.
    pub(super) const fn without_outgoing(self) -> Self {
        Self { outgoing: Voters::NONE, ..self }
    }
}

impl std::fmt::Debug for Membership {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?}", self.voters)?;
        if self.is_joint() {
            write!(f, " and {:?}", self.outgoing)?;
        }
        if !self.learners.is_empty() {
            write!(f, " learning {:?}", self.learners)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(nodes: &[u32]) -> Voters {
        nodes.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn a_joint_membership_needs_both_majorities() {
        let joint = Membership { voters: set(&[2, 3, 4]), outgoing: set(&[0, 1, 2]), learners: set(&[5]) };
        assert!(joint.has_quorum(set(&[1, 2, 3])));
        assert!(!joint.has_quorum(set(&[2, 3, 4, 5])) && !joint.has_quorum(set(&[0, 1, 2, 5])));
        let values = [9, 9, 1, 5, 5, 9];
        assert_eq!(joint.quorum_value(|node| values[node.index()]), Some(5));
        assert_eq!(Membership::of(joint.voters).quorum_value(|node| values[node.index()]), Some(5));
        assert_eq!(Membership::of(joint.outgoing).quorum_value(|node| values[node.index()]), Some(9));
    }

    #[test]
    fn quorums_of_consecutive_memberships_share_a_node() {
        let of = |nodes: &[u32]| Membership::of(set(nodes));
        let three = of(&[0, 1, 2]);
        assert!(of(&[0, 1, 2, 3]).is_safe_after(three) && of(&[0, 1]).is_safe_after(three));
        assert!(!of(&[0, 1, 3]).is_safe_after(three) && !of(&[0]).is_safe_after(three));
        let joint = Membership { outgoing: three.voters, ..of(&[3, 4]) };
        assert!(joint.is_safe_after(three) && of(&[3, 4]).is_safe_after(joint));
        assert!(!three.is_safe_after(joint) && !joint.is_safe_after(of(&[0, 1])));
    }
}
