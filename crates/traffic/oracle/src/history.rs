//! What earlier commands have recorded and tried. It only orders the tests and the attempts, and never replaces one.

mod test_map;

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::rng::content_hash;
use seedstorm_proxy::CallId;
use seedstorm_wire::CallKind;
use serde::{Deserialize, Serialize};

use crate::attempts::Attempt;
use crate::record::Step;
use crate::reference::Reference;
use test_map::TestMap;

/// What earlier commands have recorded and tried. It consists of hashes, and of the names of tests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct History {
    commands: u32,
    /// Whether one of them has recorded the whole suite.
    knows_all_routes: bool,
    routes: BTreeMap<u64, Route>,
    #[serde(default)]
    tests: TestMap,
    /// Whether the last one has ended before all its tests or runs were made.
    #[serde(default)]
    pub is_unfinished: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Route {
    calls: BTreeSet<u64>,
    /// For each attempt since its calls have changed, the number of the last command that has made it.
    tried: BTreeMap<u64, u32>,
    /// The attempts that have shown a violation then, and whether that needed their repetition in the last pass.
    failed: BTreeMap<u64, bool>,
    /// Whether it has an attempt that no command has made, or one that has failed.
    #[serde(default)]
    has_work_left: bool,
}

/// Why an attempt is made early or late. The most urgent reason is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Urgency {
    /// Its call is new, or it is the most promising attempt of a route that has a new call.
    NewCall,
    /// Its route has a new call.
    ChangedRoute,
    /// It has shown a violation. A command that is repeated must not miss that for lack of time.
    Failed,
    /// Only its repetition in the last pass has shown one.
    FailedWhenRepeated,
    /// No command has made it.
    Untried,
    /// The command with this number has last made it.
    Tried(u32),
}

/// What a command has done with one of its attempts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Trace {
    /// Whether the search is incomplete without it.
    pub is_required: bool,
    /// Whether it lets two requests race.
    pub is_pair: bool,
    /// Whether it has been made.
    pub is_tried: bool,
    /// Whether it has had all its runs.
    pub is_finished: bool,
    /// If it has shown a violation: whether that needed its repetition in the last pass.
    pub violation: Option<bool>,
}

/// What a command has covered together with the earlier ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JointCoverage {
    /// The number of the earlier commands.
    pub earlier_commands: u32,
    /// How many routes with attempts are new or have new calls.
    pub changed_routes: u64,
    /// How many runs any command has made since their routes have changed.
    pub runs: u64,
    /// The number of all runs but those of the last pass. It is 0 if some of them are not known.
    pub planned_runs: u64,
}

impl JointCoverage {
    /// That of two shards. One without earlier commands has none.
    #[must_use]
    pub fn merged(one: Option<Self>, other: Option<Self>) -> Option<Self> {
        let [first, second] = one.or(other).and(Some([one, other].map(Option::unwrap_or_default)))?;
        let is_known = first.planned_runs > 0 && second.planned_runs > 0;
        let sum = |counts: [u64; 2]| if is_known { counts[0].saturating_add(counts[1]) } else { 0 };
        Some(Self {
            earlier_commands: first.earlier_commands.max(second.earlier_commands),
            changed_routes: first.changed_routes.max(second.changed_routes),
            runs: sum([first.runs, second.runs]),
            planned_runs: sum([first.planned_runs, second.planned_runs]),
        })
    }
}

/// A hash for each call of a step, and one for its end. Before the answer, it covers the call before, so a
/// moved call counts as new.
fn fingerprints(reference: &Reference, step: &Step) -> Vec<(CallId, u64)> {
    let (mut all, mut before, mut later) = (Vec::new(), None, BTreeSet::new());
    for call in step.activity.calls.iter().filter(|it| it.seen.call.kind != CallKind::Setup) {
        let names = [call.seen.caller, call.seen.callee].map(|node| reference.record.names.of(node));
        let own = content_hash(&(names, &call.seen.call.shape, call.is_in_transaction, call.is_background));
        if !call.is_background {
            all.push((call.seen.id, content_hash(&(own, before.replace(own)))));
        } else if !reference.is_periodic(call) {
            all.push((call.seen.id, own));
            later.insert(own);
        }
    }
    all.push((step.request.id, content_hash(&(before, later))));
    all
}

fn route_of(reference: &Reference, step: usize) -> u64 {
    content_hash(reference.record.steps[step].route())
}

impl History {
    /// The calls of a run that are new, by their routes.
    fn new_calls(&self, reference: &Reference) -> BTreeMap<u64, BTreeSet<CallId>> {
        let mut new: BTreeMap<u64, BTreeSet<CallId>> = BTreeMap::new();
        for (index, step) in reference.record.steps.iter().enumerate().filter(|_| self.knows_all_routes) {
            let route = route_of(reference, index);
            for (id, hash) in fingerprints(reference, step) {
                if !self.routes.get(&route).is_some_and(|known| known.calls.contains(&hash)) {
                    new.entry(route).or_default().insert(id);
                }
            }
        }
        new
    }

    /// The urgency of each of these attempts.
    #[must_use]
    pub fn urgencies<'a>(&self, reference: &Reference, attempts: impl Iterator<Item = &'a Attempt>) -> Vec<Urgency> {
        let new = self.new_calls(reference);
        let urgency = |attempt: &Attempt| {
            let route = route_of(reference, attempt.step);
            match (new.get(&route), self.routes.get(&route)) {
                (Some(calls), _) if attempt.is_first_of_route() || calls.contains(&attempt.call.id) => Urgency::NewCall,
                (Some(_), _) => Urgency::ChangedRoute,
                (None, Some(known)) if known.failed.contains_key(&attempt.key) => {
                    if known.failed[&attempt.key] {
                        Urgency::FailedWhenRepeated
                    } else {
                        Urgency::Failed
                    }
                }
                (None, known) => {
                    known.and_then(|it| it.tried.get(&attempt.key)).map_or(Urgency::Untried, |&by| Urgency::Tried(by))
                }
            }
        };
        attempts.map(urgency).collect()
    }

    /// The tests that the next walk can leave out: those that a command has seen, except for the first of each route
    /// with work left. If no route has any, each gets its first test.
    #[must_use]
    pub fn needless_tests(&self) -> Vec<String> {
        let has_any_work = self.routes.values().any(|route| route.has_work_left);
        self.tests.needless(&|route| !has_any_work || self.routes.get(&route).is_none_or(|it| it.has_work_left))
    }

    /// Adds tests that have ended after the last part of a recording, so that the next walk can go on behind them.
    pub fn add_tests(&mut self, reference: &Reference) {
        self.tests.add(reference, false);
    }

    /// The names of the tests that any command has seen.
    pub fn test_names(&self) -> impl Iterator<Item = &str> {
        self.tests.names()
    }

    /// Notes that these tests have failed while others were left out. From now on, their groups stay together. Returns
    /// whether that keeps more tests.
    pub fn keep_groups(&mut self, groups: impl Iterator<Item = String>, contains: fn(&str, &str) -> bool) -> bool {
        let before = self.needless_tests().len();
        groups.for_each(|group| self.tests.keep(&|test| test == group || contains(&group, test)));
        self.needless_tests().len() < before
    }

    /// Adds a command that has recorded the whole suite or a part. Returns what all commands have covered, unless it is
    /// the first.
    pub fn add(
        &mut self,
        reference: &Reference,
        is_whole: bool,
        attempts: &[(&Attempt, Trace)],
    ) -> Option<JointCoverage> {
        let (new, mut earlier) = (self.new_calls(reference), std::mem::take(&mut self.routes));
        for (index, step) in reference.record.steps.iter().enumerate() {
            let hash = route_of(reference, index);
            let kept = || earlier.remove(&hash).filter(|_| !new.contains_key(&hash)).unwrap_or_default();
            let route = self.routes.entry(hash).or_insert_with(kept);
            route.calls.extend(fingerprints(reference, step).into_iter().map(|(_, hash)| hash));
        }
        if !is_whole {
            self.routes.append(&mut earlier);
        }
        self.tests.add(reference, is_whole);
        let mut joint = JointCoverage { earlier_commands: self.commands, ..JointCoverage::default() };
        self.commands = self.commands.saturating_add(1);
        self.knows_all_routes |= is_whole;
        let mut changed = BTreeSet::new();
        // Attempts in two tests can have the same key, and the one that has failed decides.
        let mut attempts = attempts.to_vec();
        attempts.sort_by_key(|(_, trace)| trace.violation.is_some());
        let mut work_left = BTreeMap::new();
        for (attempt, trace) in attempts {
            let hash = route_of(reference, attempt.step);
            let route = self.routes.entry(hash).or_default();
            if let Some(needed_repetition) = trace.violation {
                route.failed.insert(attempt.key, needed_repetition);
            } else if trace.is_finished {
                route.failed.remove(&attempt.key);
            }
            route.tried.extend(trace.is_tried.then_some((attempt.key, self.commands)));
            let is_untried = (trace.is_required || trace.is_pair) && !route.tried.contains_key(&attempt.key);
            let has_work = work_left.entry(hash).or_default();
            *has_work |= is_untried || route.failed.contains_key(&attempt.key);
            route.has_work_left = *has_work;
            changed.extend(new.contains_key(&hash).then_some(hash));
            joint.planned_runs += u64::from(trace.is_required);
            joint.runs += u64::from(trace.is_required && route.tried.contains_key(&attempt.key));
        }
        if !is_whole {
            (joint.runs, joint.planned_runs) = (0, 0);
        }
        (joint.earlier_commands > 0).then_some(JointCoverage { changed_routes: changed.len() as u64, ..joint })
    }
}

#[cfg(test)]
mod tests {
    use super::Urgency::{ChangedRoute, Failed, NewCall, Tried, Untried};
    use super::*;
    use crate::attempts::attempts;
    use crate::results::Injection;
    use crate::tests::{Plain, edit, reference};

    const SUITE: &str = "POST /a -> 201; api>db UPDATE a; POST /b -> 201; api>db UPDATE b; api>db UPDATE c";

    /// Adds a command that has made the first attempts. One of them may have shown a violation.
    fn add(history: &mut History, run: &str, made: usize, failed: Option<usize>) -> Option<JointCoverage> {
        let reference = reference(run);
        let all = Vec::from_iter(attempts(&reference, &Plain).0.into_iter().filter(|it| !it.is_pair()));
        let trace = |(rank, attempt): (usize, &Attempt)| Trace {
            is_pair: false,
            is_required: !attempt.is_optional(),
            is_tried: rank < made,
            is_finished: rank < made,
            violation: (Some(rank) == failed).then_some(false),
        };
        history.add(&reference, true, &Vec::from_iter(all.iter().zip(all.iter().enumerate().map(trace))))
    }

    /// The urgencies of the single outages, in the order of their calls.
    fn outages(history: &History, run: &str) -> Vec<Urgency> {
        let reference = reference(run);
        let all = attempts(&reference, &Plain).0.into_iter().filter(|it| it.fault == Injection::Outage);
        let by_call: BTreeMap<_, _> = all.map(|it| (it.call.id, it)).collect();
        history.urgencies(&reference, by_call.values())
    }

    #[test]
    fn commands_cover_a_suite_together_and_repeat_a_violation() {
        let mut history = History::default();
        assert_eq!(outages(&history, SUITE), [Untried; 3]);
        assert_eq!(add(&mut history, SUITE, 2, Some(0)), None);
        assert_eq!(outages(&history, SUITE), [Tried(1), Untried, Failed]);
        let joint = add(&mut history, SUITE, 1, None).unwrap();
        assert_eq!((joint.earlier_commands, joint.changed_routes, joint.runs, joint.planned_runs), (1, 0, 2, 9));
        assert_eq!(outages(&history, SUITE), [Tried(1), Untried, Tried(2)]);
    }

    #[test]
    fn the_next_walk_goes_on_behind_tests_that_reach_no_new_route() {
        let (mut history, first) = (History::default(), "test a; POST /a -> 201; api>db UPDATE a; pass a");
        add(&mut history, first, 0, None);
        assert!(history.needless_tests().is_empty());
        history.add_tests(&reference(&format!("{first}; test b; GET /a -> 200; pass b")));
        assert_eq!(history.needless_tests(), ["b"]);
    }

    #[test]
    fn a_route_has_changed_if_a_call_is_new_or_has_moved_or_is_gone() {
        let mut history = History::default();
        add(&mut history, SUITE, 99, None);
        for (old, new, expected) in [
            ("UPDATE c", "UPDATE d", [Tried(1), ChangedRoute, NewCall].as_slice()),
            ("b; api>db UPDATE c", "c; api>db UPDATE b", &[Tried(1), NewCall, NewCall]),
            ("; api>db UPDATE c", "", &[Tried(1), NewCall]),
            ("POST /a", "POST /new", &[NewCall, Tried(1), Tried(1)]),
            (
                "UPDATE c",
                "UPDATE c; w>db SELECT 1 [background]; idle; w>db SELECT 1",
                &[Tried(1), Tried(1), Tried(1), Untried],
            ),
        ] {
            assert_eq!(outages(&history, &edit(SUITE, old, new)), expected, "{new}");
        }
        let joint = add(&mut history, &edit(SUITE, "UPDATE c", "UPDATE d"), 0, None).unwrap();
        assert_eq!((joint.changed_routes, joint.runs), (1, 3));
    }
}
