//! What the searches of the first parts of a suite have tried, so that the next search does not begin with the same.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_oracle::history::Urgency;
use seedstorm_oracle::results::AttemptEnd;

use super::Progress;

/// An attempt's key and its step. A longer recording may have a better step for the same key.
type Occurrence = (u64, usize);

#[derive(Default)]
pub(super) struct Earlier {
    /// The keys of the attempts that have shown a violation, whether it is confirmed or not.
    suspects: BTreeSet<u64>,
    /// The results of the attempts that have passed. Others must be repeated to give their warnings or gaps.
    passed: BTreeMap<Occurrence, AttemptEnd>,
}

impl Earlier {
    pub(super) fn add(&mut self, occurrence: Occurrence, end: AttemptEnd) {
        match end {
            AttemptEnd::NotTried => {}
            AttemptEnd::Violated => _ = self.suspects.insert(occurrence.0),
            AttemptEnd::Inconclusive | AttemptEnd::Warned => _ = self.passed.remove(&occurrence),
            AttemptEnd::Recovered | AttemptEnd::FailedCleanly => {
                self.suspects.remove(&occurrence.0);
                self.passed.insert(occurrence, end);
            }
        }
    }

    pub(super) fn is_suspect(&self, key: u64) -> bool {
        self.suspects.contains(&key)
    }

    pub(super) fn end(&self, occurrence: Occurrence) -> Option<AttemptEnd> {
        self.passed.get(&occurrence).copied().filter(|_| !self.is_suspect(occurrence.0))
    }

    /// A suspect comes early, because only the latest search confirms. An attempt that has passed comes last, unless
    /// the history of commands makes it urgent.
    pub(super) fn urgency(&self, occurrence: Occurrence, of_history: Urgency) -> Urgency {
        if self.is_suspect(occurrence.0) {
            of_history.min(Urgency::Failed)
        } else if self.passed.contains_key(&occurrence) && of_history >= Urgency::Untried {
            Urgency::Tried(u32::MAX)
        } else {
            of_history
        }
    }
}

/// Whether the search of the whole suite, with these results and this progress, replaces an early result.
///
/// A longer recording may have moved that attempt to another step, or to the last pass. A complete search replaces all
/// results, even with inconclusive ones, so that its findings do not depend on how far the early searches have got.
pub(super) fn is_superseded(
    early: Occurrence,
    mut ends: impl Iterator<Item = (Occurrence, AttemptEnd)>,
    progress: Progress,
) -> bool {
    let is_repeated = ends.any(|(occurrence, end)| occurrence == early && end > AttemptEnd::Inconclusive);
    progress.left == 0 && (is_repeated || progress.pairs_left + progress.left_in_last_pass == 0)
}

#[cfg(test)]
mod tests {
    use super::AttemptEnd::{Inconclusive, NotTried, Recovered, Violated, Warned};
    use super::Urgency::{Failed, Tried, Untried};
    use super::*;

    #[test]
    fn suspects_come_first_and_attempts_that_have_passed_come_last() {
        let mut earlier = Earlier::default();
        // A later search has not reached the suspect yet.
        for (key, end) in [(1, Recovered), (2, NotTried), (3, Violated), (3, NotTried), (4, Warned)] {
            earlier.add((key, 0), end);
        }
        let urgencies = [1, 2, 3, 4].map(|key| earlier.urgency((key, 0), Untried));
        assert_eq!(urgencies, [Tried(u32::MAX), Untried, Failed, Untried]);
        assert_eq!([1, 2, 3, 4].map(|key| earlier.end((key, 0))), [Some(Recovered), None, None, None]);
    }

    #[test]
    fn a_pass_counts_neither_for_another_step_nor_against_a_known_violation() {
        let mut earlier = Earlier::default();
        earlier.add((1, 10), Recovered);
        assert_eq!((earlier.end((1, 300)), earlier.urgency((1, 300), Untried)), (None, Untried));
        assert_eq!(earlier.urgency((1, 10), Failed), Failed);
    }

    #[test]
    fn an_early_result_stays_until_its_attempt_is_repeated_or_the_search_is_complete() {
        let complete = Progress::default();
        let in_last_pass = Progress { left_in_last_pass: 1, ..complete };
        for (step, end, progress, expected) in [
            (10, Recovered, in_last_pass, true),
            (10, Recovered, Progress { left: 1, ..complete }, false),
            (10, NotTried, in_last_pass, false),
            (10, Inconclusive, in_last_pass, false),
            (300, Recovered, in_last_pass, false),
            (300, Recovered, Progress { pairs_left: 1, ..complete }, false),
            (300, Recovered, complete, true),
            (10, Inconclusive, complete, true),
        ] {
            let ends = [((2, 10), Recovered), ((1, step), end)].into_iter();
            assert_eq!(is_superseded((1, 10), ends, progress), expected, "{step} {end:?} {progress:?}");
        }
    }
}
