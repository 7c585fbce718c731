//! Which write routes each test reaches, so that later commands can leave out the tests that add nothing.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_wire::WriteKind;
use serde::{Deserialize, Serialize};

use super::route_of;
use crate::record::{Step, is_mutating};
use crate::reference::Reference;
use crate::tables::{ROUTES_OF_LOG, key_of, written_by};

/// A call is common if this many routes that only read make it.
const ROUTES_OF_COMMON_CALL: usize = 2;

/// A test that has passed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SeenTest {
    /// Its name.
    pub name: String,
    /// Hashes of the write routes in which it succeeds.
    pub routes: BTreeSet<u64>,
    /// Whether it always runs, because a rule needs what it shows, or because another test needs it.
    pub is_kept: bool,
}

/// The tests that any command has seen, in the order in which they were first seen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct TestMap(Vec<SeenTest>);

/// The steps that show a write to be bookkeeping, or a table to be a log or a queue. Without their tests, a harmless
/// difference in another test would be a violation.
fn excuses(reference: &Reference) -> Vec<&Step> {
    let mut of_reads: BTreeMap<String, BTreeMap<&str, &Step>> = BTreeMap::new();
    let mut of_logs = of_reads.clone();
    let mut of_queues = BTreeMap::new();
    for step in &reference.record.steps {
        for call in &step.activity.calls {
            if !step.is_mutating() && is_mutating(call.seen.call.kind) && !reference.is_periodic(call) {
                of_reads.entry(call.seen.call.shape.to_string()).or_default().entry(step.route()).or_insert(step);
            }
            for used in written_by(call) {
                if used.write == Some(WriteKind::Insert) {
                    of_logs.entry(key_of(&used.table)).or_default().entry(step.route()).or_insert(step);
                } else if call.is_background {
                    of_queues.entry(key_of(&used.table)).or_insert(step);
                }
            }
        }
    }
    let reads = of_reads.into_values().flat_map(|steps| steps.into_values().take(ROUTES_OF_COMMON_CALL));
    let logs = of_logs.into_values().filter(|steps| steps.len() >= ROUTES_OF_LOG);
    reads.chain(logs.flat_map(|steps| steps.into_values().take(ROUTES_OF_LOG))).chain(of_queues.into_values()).collect()
}

/// The tests of a recording. One that fails must run again, and so is not among them.
pub(super) fn passed_tests(reference: &Reference) -> Vec<SeenTest> {
    let mut routes: BTreeMap<&str, BTreeSet<u64>> = BTreeMap::new();
    for step in reference.record.steps.iter().filter(|step| step.is_mutating() && step.has_succeeded()) {
        step.tests.iter().for_each(|test| _ = routes.entry(test).or_default().insert(route_of(reference, step)));
    }
    let kept: BTreeSet<_> = excuses(reference).into_iter().flat_map(|step| &step.tests).collect();
    let passed = reference.test_names().filter(|name| !reference.failing_tests().contains(name));
    let routes_of = |name: &str| routes.get(name).cloned().unwrap_or_default();
    passed.map(|it| SeenTest { name: it.to_string(), routes: routes_of(it), is_kept: kept.contains(it) }).collect()
}

impl TestMap {
    /// Adds the tests of a recording. A whole one also removes the others.
    pub(super) fn add(&mut self, tests: &[SeenTest], is_whole: bool) {
        let mut new: BTreeMap<&str, &SeenTest> = tests.iter().map(|test| (&*test.name, test)).collect();
        self.0.retain(|test| !is_whole || new.contains_key(&*test.name));
        for test in &mut self.0 {
            if let Some(now) = new.remove(&*test.name) {
                *test = SeenTest { is_kept: test.is_kept || now.is_kept, ..now.clone() };
            }
        }
        self.0.extend(tests.iter().filter_map(|test| new.remove(&*test.name)).cloned());
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|test| &*test.name)
    }

    pub(super) fn keep(&mut self, is_meant: &dyn Fn(&str) -> bool) {
        self.0.iter_mut().filter(|test| is_meant(&test.name)).for_each(|test| test.is_kept = true);
    }

    /// The tests that are not the first of any route which is wanted.
    pub(super) fn needless(&self, is_wanted: &dyn Fn(u64) -> bool) -> Vec<String> {
        let (mut reached, mut needless) = (BTreeSet::new(), Vec::new());
        for test in &self.0 {
            let new = test.routes.iter().filter(|&&route| is_wanted(route) && reached.insert(route)).count();
            needless.extend((new == 0 && !test.is_kept).then(|| test.name.clone()));
        }
        needless
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_base::rng::content_hash;

    use super::*;
    use crate::tests::reference;

    fn map(tests: &[(&str, &str)]) -> TestMap {
        let run: String = tests.iter().map(|(name, steps)| format!("test {name}; {steps}; pass {name};")).collect();
        TestMap(passed_tests(&reference(&run)))
    }

    #[test]
    fn only_the_first_test_of_each_wanted_route_is_needed() {
        let [a, b] = ["PUT /a -> 200; api>db UPDATE a", "PUT /b -> 200; api>db UPDATE b"];
        let mut map = map(&[("refused", "PUT /a -> 401"), ("a1", a), ("a2", a), ("b1", b), ("read", "GET /a -> 200")]);
        assert_eq!(map.needless(&|_| true), ["refused", "a2", "read"]);
        let wanted = content_hash(&"PUT /b");
        assert_eq!(map.needless(&|route| route == wanted), ["refused", "a1", "a2", "read"]);
        map.keep(&|name| name.starts_with('a'));
        assert_eq!(map.needless(&|_| true), ["refused", "read"]);
    }

    #[test]
    fn a_test_that_shows_a_write_to_be_bookkeeping_stays() {
        let visit = "GET /a -> 200; api>db UPDATE visits";
        assert_eq!(map(&[("first", visit), ("second", visit)]).needless(&|_| true), ["second"]);
    }
}
