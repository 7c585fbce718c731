//! Open suspicions, and how long they last (section 4.2).
//!
//! With Lifeguard (section IV-B), a suspicion first lasts for a multiple of the timeout, and becomes shorter with each
//! further member that has failed to reach the suspect itself. A member that is cut off, or slow, hears of no others
//! and therefore waits long.

use std::collections::VecDeque;

use super::Update;
use seedstorm_model::process::{MonotonicTime, NodeId, Span};

/// Suspicions in the order in which they expire. Some may have been overridden since.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Suspicions(VecDeque<Suspicion>);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Suspicion {
    update: Update,
    since: MonotonicTime,
    until: MonotonicTime,
    /// Members that have failed to reach the suspect; only with Lifeguard.
    accusers: Vec<NodeId>,
}

impl Suspicions {
    /// Adds a suspicion that begins now.
    pub(super) fn add(&mut self, update: Update, now: MonotonicTime, timeout: Span) {
        self.insert(Suspicion { update, since: now, until: now + timeout, accusers: Vec::new() });
    }

    /// Removes and returns the next suspicion that has expired.
    pub(super) fn expired(&mut self, now: MonotonicTime) -> Option<Update> {
        self.0.front().filter(|suspicion| suspicion.until <= now)?;
        self.0.pop_front().map(|suspicion| suspicion.update)
    }

    /// Records that the member `by` suspects this member too, and shortens the suspicion. Returns whether `by` counts.
    /// If `distinct` is set, each member counts once. `timeout(n)` is how long a suspicion lasts after n others have
    /// confirmed it, or `None` if it cannot become any shorter.
    pub(super) fn confirm(
        &mut self,
        update: Update,
        by: NodeId,
        distinct: bool,
        timeout: impl Fn(usize) -> Option<Span>,
    ) -> bool {
        let Some(place) = self.place(update) else { return false };
        let accusers = &self.0[place].accusers;
        let Some(timeout) = timeout(accusers.len()).filter(|_| !distinct || !accusers.contains(&by)) else {
            return false;
        };
        if let Some(mut suspicion) = self.0.remove(place) {
            suspicion.accusers.push(by);
            suspicion.until = suspicion.since + timeout;
            self.insert(suspicion);
        }
        true
    }

    /// The accuser that was counted last.
    pub(super) fn last_accuser(&self, update: Update) -> Option<NodeId> {
        self.place(update).and_then(|place| self.0[place].accusers.last().copied())
    }

    fn place(&self, update: Update) -> Option<usize> {
        self.0.iter().position(|suspicion| suspicion.update == update)
    }

    fn insert(&mut self, suspicion: Suspicion) {
        let place = self.0.partition_point(|other| other.until <= suspicion.until);
        self.0.insert(place, suspicion);
    }
}

#[cfg(test)]
mod tests {
    use super::super::{MemberState, Status};
    use super::*;

    #[test]
    fn confirmed_suspicions_expire_earlier() {
        let suspect = |of| Update { of: NodeId(of), state: MemberState::new(Status::Suspect, 0) };
        let timeout = |others| [Span::ms(60), Span::ms(20)].get(others).copied();
        let mut suspicions = Suspicions::default();
        [1, 2, 3].iter().for_each(|&of| suspicions.add(suspect(of), MonotonicTime(0), Span::ms(60)));
        let mut confirm = |of, by| suspicions.confirm(suspect(of), NodeId(by), true, timeout);
        assert_eq!(
            [(2, 1), (2, 1), (2, 3), (2, 4), (4, 1)].map(|(of, by)| confirm(of, by)),
            [true, false, true, false, false]
        );
        assert_eq!(suspicions.last_accuser(suspect(2)), Some(NodeId(3)));
        let mut expired = |ms| suspicions.expired(MonotonicTime(Span::ms(ms).0));
        assert_eq!(
            [19, 20, 59, 60, 60, 60].map(&mut expired),
            [None, Some(suspect(2)), None, Some(suspect(1)), Some(suspect(3)), None]
        );
    }
}
