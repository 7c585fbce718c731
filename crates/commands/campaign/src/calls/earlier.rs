//! What the searches of the first parts of a suite have tried, so that the next search does not begin with the same.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_oracle::history::Urgency;
use seedstorm_oracle::results::AttemptEnd;

/// Attempts are known by their keys.
#[derive(Default)]
pub(super) struct Earlier {
    /// Those that have shown a violation, whether it is confirmed or not.
    suspects: BTreeSet<u64>,
    /// How the others have ended.
    ends: BTreeMap<u64, AttemptEnd>,
}

impl Earlier {
    pub(super) fn add_suspect(&mut self, key: u64) {
        self.suspects.insert(key);
    }

    pub(super) fn add_end(&mut self, key: u64, end: AttemptEnd) {
        if end != AttemptEnd::NotTried {
            self.suspects.remove(&key);
            self.ends.insert(key, end);
        }
    }

    pub(super) fn end(&self, key: u64) -> Option<AttemptEnd> {
        self.ends.get(&key).copied().filter(|_| !self.suspects.contains(&key))
    }

    /// A suspect comes early, because only the latest search confirms. Any other attempt that was made comes last,
    /// unless an earlier command needed the last pass to find its violation.
    pub(super) fn urgency(&self, key: u64, of_history: Urgency) -> Urgency {
        if self.suspects.contains(&key) {
            of_history.min(Urgency::Failed)
        } else if self.ends.contains_key(&key) && of_history != Urgency::FailedWhenRepeated {
            Urgency::Tried(u32::MAX)
        } else {
            of_history
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suspects_come_first_and_other_attempts_that_were_made_come_last() {
        let mut earlier = Earlier::default();
        earlier.add_end(1, AttemptEnd::Inconclusive);
        earlier.add_end(2, AttemptEnd::NotTried);
        earlier.add_suspect(3);
        // A later search has not reached it yet.
        earlier.add_end(3, AttemptEnd::NotTried);
        let urgencies = [1, 2, 3].map(|key| earlier.urgency(key, Urgency::Untried));
        assert_eq!(urgencies, [Urgency::Tried(u32::MAX), Urgency::Untried, Urgency::Failed]);
        assert_eq!([1, 2, 3].map(|key| earlier.end(key)), [Some(AttemptEnd::Inconclusive), None, None]);
    }
}
