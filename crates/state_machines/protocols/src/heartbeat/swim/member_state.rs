//! What members know about each other, and which update overrides which.

use std::fmt;

use seedstorm_model::process::NodeId;

/// Whether a member is considered alive, suspect or dead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Status {
    /// It is alive.
    Alive,
    /// It did not answer a probe, and can still refute the suspicion.
    Suspect,
    /// It is dead, unless it returns with a higher incarnation.
    Dead,
}

/// What is known about a member: a status, and the incarnation that it applies to. The order of values is the order in
/// which updates override each other (section 4.2): a higher incarnation overrides a lower one; within an incarnation,
/// `Suspect` overrides `Alive`, and `Dead` overrides both. Updates can therefore arrive in any order and any number of
/// times, and members that have received the same updates have the same view.
///
/// In the paper, `Confirm` overrides any incarnation, and a member that was declared dead can only return under a new
/// name. Here it returns under its own name, as in memberlist: `Dead` only overrides incarnations up to its own, and a
/// higher one overrides it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MemberState(u32);

/// The highest incarnation that fits. A member that has reached it cannot refute suspicions any more.
const LAST: u32 = u32::MAX >> 2;

impl MemberState {
    /// The state of members that nothing was heard of.
    pub const INITIAL: Self = Self(0);

    /// Creates a state from a status and an incarnation.
    #[must_use]
    pub const fn new(status: Status, incarnation: u32) -> Self {
        let incarnation = if incarnation < LAST { incarnation } else { LAST };
        Self(incarnation << 2 | status as u32)
    }

    /// The incarnation that the status applies to.
    #[must_use]
    pub const fn incarnation(self) -> u32 {
        self.0 >> 2
    }

    /// The status of the member.
    #[must_use]
    pub const fn status(self) -> Status {
        match self.0 & 3 {
            0 => Status::Alive,
            1 => Status::Suspect,
            _ => Status::Dead,
        }
    }

    /// Whether the member is considered dead.
    #[must_use]
    pub const fn is_dead(self) -> bool {
        self.0 & 3 == Status::Dead as u32
    }

    /// The same incarnation with another status.
    #[must_use]
    pub const fn with(self, status: Status) -> Self {
        Self(self.0 & !3 | status as u32)
    }

    /// The state that refutes this one: alive in the next incarnation.
    #[must_use]
    pub const fn refuted(self) -> Self {
        Self::new(Status::Alive, self.incarnation().saturating_add(1))
    }
}

/// Short form: `suspect@3`.
impl fmt::Debug for MemberState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let status = match self.status() {
            Status::Alive => "alive",
            Status::Suspect => "suspect",
            Status::Dead => "dead",
        };
        write!(f, "{status}@{}", self.incarnation())
    }
}

/// An update about a member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Update {
    /// The member.
    pub of: NodeId,
    /// Its new state.
    pub state: MemberState,
}

/// Short form: `n4 suspect@3`.
impl fmt::Debug for Update {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?}", self.of, self.state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Status::{Alive, Dead, Suspect};

    /// The table in section 4.2, with `Dead` as in memberlist.
    #[test]
    fn updates_override_each_other_as_in_the_paper() {
        for (i, j) in (0..4).flat_map(|i| (0..4).map(move |j| (i, j))) {
            let overrides = |new, current| MemberState::new(new, i) > MemberState::new(current, j);
            assert_eq!(overrides(Alive, Suspect), i > j);
            assert_eq!(overrides(Alive, Alive), i > j);
            assert_eq!(overrides(Suspect, Suspect), i > j);
            assert_eq!(overrides(Suspect, Alive), i >= j);
            assert_eq!(overrides(Dead, Alive), i >= j);
            assert_eq!(overrides(Dead, Suspect), i >= j);
            assert_eq!(overrides(Alive, Dead), i > j);
        }
    }

    #[test]
    fn state_holds_status_and_incarnation() {
        for status in [Alive, Suspect, Dead] {
            let state = MemberState::new(status, 7);
            assert_eq!((state.status(), state.incarnation(), state.is_dead()), (status, 7, status == Dead));
            assert_eq!(state.refuted(), MemberState::new(Alive, 8));
            assert_eq!(state.with(Suspect), MemberState::new(Suspect, 7));
        }
        assert_eq!(MemberState::INITIAL, MemberState::new(Alive, 0));
        assert_eq!(format!("{:?}", Update { of: NodeId(4), state: MemberState::new(Suspect, 3) }), "n4 suspect@3");
    }

    #[test]
    fn highest_incarnation_is_not_exceeded() {
        let last = MemberState::new(Suspect, u32::MAX);
        assert_eq!((last.incarnation(), last.refuted().incarnation()), (LAST, LAST));
    }
}
