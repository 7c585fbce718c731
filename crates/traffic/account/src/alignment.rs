//! Pairs the entries of a failing run with those of a passing one, in O(n log n) time.
//!
//! Entries are paired within a scope: the same test, or two requests that are already a pair. There, the n-th entry
//! with some text gets the n-th with that text, and the rest are paired in the same way without their values. Unlike a
//! diff of lines, this is not confused by concurrent requests that change places.

use std::collections::{BTreeMap, VecDeque};

use seedstorm_base::rng::content_hash;

use crate::entry::{Kind, TestRun};
use crate::outline::{DEEPEST, Outline};

/// For each entry of the failing run its partner in the passing run, and the reverse.
pub(crate) struct Alignment {
    pub(crate) usual: Vec<Option<usize>>,
    pub(crate) failing: Vec<Option<usize>>,
}

/// The tests with known times. There are none if tests overlap, since a request could then belong to several.
fn sequential_tests<'a>(run: &Outline<'a>) -> Vec<&'a TestRun> {
    let all: Vec<&TestRun> = run.account.tests.iter().filter(|test| test.is_exact && test.name.is_some()).collect();
    if all.windows(2).any(|pair| pair[0].ended > Some(pair[1].began)) { Vec::new() } else { all }
}

/// What two entries must have in common in one round of pairing.
#[derive(Clone, Copy)]
struct Likeness {
    depth: usize,
    has_same_values: bool,
    has_same_test: bool,
}

impl Likeness {
    /// `parent` is the entry's parent in the passing run.
    fn key(self, (run, tests): (&Outline<'_>, &[&TestRun]), index: usize, parent: Option<usize>) -> Option<u64> {
        let (entry, place) = (&run.entries[index], run.places[index]);
        // The moment at which a line is logged says little about the request that it belongs to.
        let (depth, parent) = if entry.exchange.is_some() { (place.depth, parent) } else { (0, None) };
        let is_paired =
            !matches!(entry.kind, Kind::Fault | Kind::Call | Kind::Operation | Kind::Data) && place.retries.is_none();
        if !is_paired || depth != self.depth || depth > 0 && parent.is_none() {
            return None;
        }
        let mut test = None;
        if self.has_same_test {
            let latest = tests[..tests.partition_point(|test| test.began <= entry.at)].last();
            test = latest.filter(|it| it.ended >= Some(entry.at) && run.is_of_test(index))?.name.as_ref();
        }
        let hash = if self.has_same_values { place.content } else { place.shape };
        Some(content_hash(&(hash, parent, test, place.is_routine && run.is_of_test(index))))
    }
}

impl Alignment {
    pub(crate) fn of(failing: &Outline<'_>, passing: Option<&Outline<'_>>) -> Self {
        let mut pairs = Self {
            usual: vec![None; failing.entries.len()],
            failing: vec![None; passing.map_or(0, |it| it.entries.len())],
        };
        let Some(passing) = passing else { return pairs };
        let mut tests = [failing, passing].map(sequential_tests);
        if tests.iter().any(Vec::is_empty) {
            tests = Default::default();
        }
        for (depth, has_same_test) in [(0, true)].into_iter().chain((0..=DEEPEST).map(|depth| (depth, false))) {
            for has_same_values in [true, false] {
                let likeness = Likeness { depth, has_same_values, has_same_test };
                pairs.pair((failing, &tests[0]), (passing, &tests[1]), likeness);
            }
        }
        pairs
    }

    fn pair(&mut self, failing: (&Outline<'_>, &[&TestRun]), passing: (&Outline<'_>, &[&TestRun]), likeness: Likeness) {
        let mut waiting: BTreeMap<u64, VecDeque<usize>> = BTreeMap::new();
        for (index, place) in passing.0.places.iter().enumerate().filter(|&(it, _)| self.failing[it].is_none()) {
            if let Some(key) = likeness.key(passing, index, place.parent) {
                waiting.entry(key).or_default().push_back(index);
            }
        }
        // What is left over in a test gets no partner from another test.
        let in_test = Likeness { has_same_test: true, ..likeness };
        for (index, place) in failing.0.places.iter().enumerate() {
            let parent = place.parent.and_then(|it| self.usual[failing.0.places[it].retries.unwrap_or(it)]);
            if self.usual[index].is_none()
                && let Some(key) = likeness.key(failing, index, parent)
                && (likeness.has_same_test || in_test.key(failing, index, parent).is_none())
                && let Some(partner) = waiting.get_mut(&key).and_then(VecDeque::pop_front)
            {
                (self.usual[index], self.failing[partner]) = (Some(partner), Some(index));
            }
        }
    }
}
