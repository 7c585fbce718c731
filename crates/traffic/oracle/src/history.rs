//! What earlier commands have recorded, tried and judged. It orders the tests and the attempts, and never replaces one.

mod test_map;

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::rng::content_hash;
use seedstorm_wire::CallKind;
use serde::{Deserialize, Serialize};

use crate::attempts::Attempt;
use crate::record::Step;
use crate::reference::Reference;
use crate::results::{Unjudged, WriteRoute};
pub use test_map::SeenTest;
use test_map::TestMap;

/// What earlier commands have recorded and tried. It consists of hashes, and of the names of tests and routes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct History {
    commands: u32,
    /// Whether one of them has recorded the whole suite.
    knows_all_routes: bool,
    routes: BTreeMap<u64, Route>,
    #[serde(default)]
    tests: TestMap,
    /// The write routes that were at least partly judged since their calls have changed.
    #[serde(default)]
    judged: BTreeMap<String, WriteRoute>,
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
    /// The pairs that have raced since it last made an unknown call. Before the whole suite is recorded, such a call
    /// may also come from a further test, and so changes nothing else.
    #[serde(default)]
    raced: BTreeSet<u64>,
    /// The attempts that have shown a violation then, and whether that needed their repetition in the last pass.
    failed: BTreeMap<u64, bool>,
    /// Whether it has an attempt that no command has made, or one that has failed.
    #[serde(default)]
    has_work_left: bool,
}

/// What a recording has shown of the routes and the tests.
#[derive(Clone, Debug, Default)]
pub struct Seen {
    /// For the hash of each route, the id and the fingerprint of each of its calls.
    pub routes: BTreeMap<u64, Vec<(u64, u64)>>,
    /// The tests that have passed.
    pub tests: Vec<SeenTest>,
}

/// What identifies an attempt in all commands.
#[derive(Clone, Copy, Debug, Default)]
pub struct Key {
    /// The hash of its route.
    pub route: u64,
    /// A hash of its point and its fault.
    pub attempt: u64,
    /// The id of its call, unless it is in the first round, and so stands for any call of its route.
    pub call: Option<u64>,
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
    /// Whether it belongs to this shard.
    pub is_own: bool,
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
fn fingerprints(reference: &Reference, step: &Step) -> Vec<(u64, u64)> {
    let (mut all, mut before, mut later) = (Vec::new(), None, BTreeSet::new());
    for call in step.activity.calls.iter().filter(|it| it.seen.call.kind != CallKind::Setup) {
        let names = [call.seen.caller, call.seen.callee].map(|node| reference.record.names.of(node));
        let own = content_hash(&(names, &call.seen.call.shape, call.is_in_transaction, call.is_background));
        if !call.is_background {
            all.push((call.seen.id.0, content_hash(&(own, before.replace(own)))));
        } else if !reference.is_periodic(call) {
            all.push((call.seen.id.0, own));
            later.insert(own);
        }
    }
    all.push((step.request.id.0, content_hash(&(before, later))));
    all
}

fn route_of(reference: &Reference, step: &Step) -> u64 {
    content_hash(reference.routes.of(step.route()))
}

impl Seen {
    /// What this recording has shown.
    #[must_use]
    pub fn of(reference: &Reference) -> Self {
        let mut routes: BTreeMap<u64, Vec<_>> = BTreeMap::new();
        for step in &reference.record.steps {
            routes.entry(route_of(reference, step)).or_default().extend(fingerprints(reference, step));
        }
        Self { routes, tests: test_map::passed_tests(reference) }
    }
}

impl Key {
    /// That of an attempt of this recording.
    #[must_use]
    pub fn of(reference: &Reference, attempt: &Attempt) -> Self {
        let call = (!attempt.is_first_of_route()).then_some(attempt.call.id.0);
        Self { route: route_of(reference, &reference.record.steps[attempt.step]), attempt: attempt.key, call }
    }
}

impl History {
    /// The same when a further command begins.
    #[must_use]
    pub fn of_next_command(mut self) -> Self {
        self.commands = self.commands.saturating_add(1);
        self.judged.values_mut().for_each(|route| route.by_earlier_commands = true);
        self
    }

    /// The ids of the calls that are new, by their routes.
    fn new_calls(&self, seen: &Seen) -> BTreeMap<u64, BTreeSet<u64>> {
        let mut new: BTreeMap<u64, BTreeSet<u64>> = BTreeMap::new();
        for (&route, calls) in seen.routes.iter().filter(|_| self.knows_all_routes) {
            for &(id, hash) in calls {
                if !self.routes.get(&route).is_some_and(|known| known.calls.contains(&hash)) {
                    new.entry(route).or_default().insert(id);
                }
            }
        }
        new
    }

    /// The urgency of each of these attempts.
    #[must_use]
    pub fn urgencies(&self, seen: &Seen, attempts: impl Iterator<Item = Key>) -> Vec<Urgency> {
        let (new, unknown) = (self.new_calls(seen), Route::default());
        let urgency = |Key { route, attempt, call }: Key| {
            let known = self.routes.get(&route).unwrap_or(&unknown);
            match (new.get(&route), known.failed.get(&attempt)) {
                (Some(calls), _) if call.is_none_or(|call| calls.contains(&call)) => Urgency::NewCall,
                (Some(_), _) => Urgency::ChangedRoute,
                (None, Some(true)) => Urgency::FailedWhenRepeated,
                (None, Some(false)) => Urgency::Failed,
                (None, None) => known.tried.get(&attempt).map_or(Urgency::Untried, |&by| Urgency::Tried(by)),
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

    /// Adds a walk of the whole suite or of a part, and completes its write routes with what earlier ones have judged.
    /// Returns what all commands have covered.
    pub fn add(
        &mut self,
        seen: &Seen,
        is_whole: bool,
        mut attempts: Vec<(Key, Trace)>,
        write_routes: &mut Vec<WriteRoute>,
    ) -> JointCoverage {
        let new = self.new_calls(seen);
        let stays = |hash: &u64| !new.contains_key(hash) && (!is_whole || seen.routes.contains_key(hash));
        self.routes.retain(|hash, _| stays(hash));
        self.judged.retain(|name, _| stays(&content_hash(name)));
        for (&hash, calls) in &seen.routes {
            let route = self.routes.entry(hash).or_default();
            for &(_, call) in calls {
                if route.calls.insert(call) {
                    route.raced.clear();
                }
            }
        }
        self.tests.add(&seen.tests, is_whole);
        self.knows_all_routes |= is_whole;
        let mut joint = JointCoverage { earlier_commands: self.commands.saturating_sub(1), ..JointCoverage::default() };
        // Attempts in two tests can have the same key, and the one that has failed decides.
        attempts.sort_by_key(|(_, trace)| (!trace.is_tried, trace.violation.is_some()));
        let (mut work_left, mut pairs_left, mut unfinished) = (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
        for (Key { route: hash, attempt, .. }, trace) in attempts {
            let route = self.routes.entry(hash).or_default();
            if let Some(needed_repetition) = trace.violation {
                route.failed.insert(attempt, needed_repetition);
            } else if trace.is_finished {
                route.failed.remove(&attempt);
            }
            route.tried.extend(trace.is_tried.then_some((attempt, self.commands)));
            let is_tried = route.tried.contains_key(&attempt);
            let has_work = work_left.entry(hash).or_default();
            *has_work |= (trace.is_required || trace.is_pair) && !is_tried || route.failed.contains_key(&attempt);
            route.has_work_left = *has_work;
            route.raced.extend((trace.is_pair && trace.is_tried).then_some(attempt));
            pairs_left.extend((trace.is_pair && !route.raced.contains(&attempt)).then_some(hash));
            unfinished.extend((trace.is_own && !trace.is_finished).then_some(hash));
            joint.planned_runs += u64::from(trace.is_required && is_whole);
            joint.runs += u64::from(trace.is_required && is_whole && is_tried);
        }
        self.judge(write_routes, is_whole.then_some(&pairs_left), &unfinished);
        JointCoverage { changed_routes: work_left.keys().filter(|hash| new.contains_key(hash)).count() as u64, ..joint }
    }

    /// An unfinished search takes over what earlier ones have judged. Only a whole walk knows which routes have pairs
    /// that no command has raced, and what keeps a route from being judged. The last pass may still judge an
    /// `unfinished` route.
    fn judge(&mut self, routes: &mut Vec<WriteRoute>, pairs_left: Option<&BTreeSet<u64>>, unfinished: &BTreeSet<u64>) {
        for route in routes.iter_mut() {
            let may_improve = match route.not_judged {
                Some(Unjudged::PairsLeft) => true,
                _ => !route.is_at_least_partly_judged() && unfinished.contains(&content_hash(&route.route)),
            };
            let is_finished = !self.is_unfinished && !may_improve;
            let is_final = pairs_left.is_some() && (is_finished || route.obstacle.is_some_and(|it| !it.is_partial()));
            let earlier = self.judged.remove(&route.route).filter(|_| !is_final);
            if let Some(earlier) = earlier.filter(|earlier| earlier.not_judged < route.not_judged) {
                (route.not_judged, route.by_earlier_commands) = (earlier.not_judged, earlier.by_earlier_commands);
            }
            if let Some(left) = pairs_left.filter(|_| !is_final && route.is_at_least_partly_judged()) {
                let why = left.contains(&content_hash(&route.route)).then_some(Unjudged::PairsLeft).or(route.obstacle);
                route.by_earlier_commands |= why < route.not_judged;
                route.not_judged = why;
            }
        }
        routes.extend(std::mem::take(&mut self.judged).into_values());
        routes.sort_by(|one, other| one.route.cmp(&other.route));
        let judged = routes.iter().filter(|route| route.is_at_least_partly_judged());
        self.judged = judged.map(|route| (route.route.clone(), route.clone())).collect();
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
    fn add(history: &mut History, run: &str, made: usize, failed: Option<usize>) -> JointCoverage {
        let reference = reference(run);
        let all = attempts(&reference, &Plain).0.into_iter().filter(|it| !it.is_pair());
        let traced = |(rank, attempt): (usize, Attempt)| {
            let (is_required, is_tried) = (!attempt.is_optional(), rank < made);
            let violation = (Some(rank) == failed).then_some(false);
            (
                Key::of(&reference, &attempt),
                Trace { is_own: true, is_pair: false, is_required, is_tried, is_finished: is_tried, violation },
            )
        };
        *history = history.clone().of_next_command();
        history.add(&Seen::of(&reference), true, all.enumerate().map(traced).collect(), &mut Vec::new())
    }

    /// The urgencies of the single outages, in the order of their calls.
    fn outages(history: &History, run: &str) -> Vec<Urgency> {
        let reference = reference(run);
        let all = attempts(&reference, &Plain).0.into_iter().filter(|it| it.fault == Injection::Outage);
        let by_call: BTreeMap<_, _> = all.map(|it| (it.call.id, Key::of(&reference, &it))).collect();
        history.urgencies(&Seen::of(&reference), by_call.into_values())
    }

    #[test]
    fn commands_cover_a_suite_together_and_repeat_a_violation() {
        let mut history = History::default();
        assert_eq!(outages(&history, SUITE), [Untried; 3]);
        assert_eq!(add(&mut history, SUITE, 2, Some(0)).earlier_commands, 0);
        assert_eq!(outages(&history, SUITE), [Tried(1), Untried, Failed]);
        let joint = add(&mut history, SUITE, 1, None);
        assert_eq!((joint.earlier_commands, joint.changed_routes, joint.runs, joint.planned_runs), (1, 0, 2, 9));
        assert_eq!(outages(&history, SUITE), [Tried(1), Untried, Tried(2)]);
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
        let joint = add(&mut history, &edit(SUITE, "UPDATE c", "UPDATE d"), 0, None);
        assert_eq!((joint.changed_routes, joint.runs), (1, 3));
    }
}
