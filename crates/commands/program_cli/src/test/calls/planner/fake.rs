//! A fake suite, and a driver that runs the planner on it with a fake clock.

use std::num::NonZeroUsize;
use std::time::Duration;

use seedstorm_base::rng::{RandomSource, RngKey, Seed, content_hash};
use seedstorm_oracle::history::{History, Key, Seen, SeenTest};
use seedstorm_oracle::results::{AttemptEnd, AttemptResult, CallFinding, Injection, PointResult, Rule, WriteRoute};

use super::Planner;
use crate::test::calls::ledger::Ledger;
use crate::test::calls::work::{
    Assignment, Certainty, Check, Checked, Conclusion, Dismissal, Event, Kind, Observation, Plan, Planned, SeedEnd,
    Walked, Work, WorkResult,
};

/// What an attempt shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Truth {
    Nothing,
    Warning,
    Violation,
    /// A violation that its further control runs contradict.
    Flaky,
    /// A violation whose confirmation cannot be finished.
    Aborted,
    /// A violation with a part of the suite, and nothing with all of it.
    Explained,
    /// A violation that needs the whole suite, the check of recovery, or the last pass.
    NeedsAllTests,
    NeedsRecovery,
    NeedsLastPass,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct FakeAttempt {
    pub(super) id: u64,
    pub(super) route: usize,
    pub(super) test: usize,
    pub(super) kind: Kind,
    /// Whether the part that ends with its test plans it, and whether the whole suite does.
    pub(super) is_early: bool,
    pub(super) is_in_whole: bool,
    pub(super) truth: Truth,
    pub(super) seconds: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct FakeSuite {
    /// The seconds and the requests of each test. The first includes the boot.
    pub(super) tests: Vec<(u64, usize)>,
    pub(super) failing_test: Option<usize>,
    pub(super) attempts: Vec<FakeAttempt>,
    pub(super) seconds_of_seed: u64,
    /// Whether the command is not the first, and whether the code of route 0 has changed since that.
    pub(super) has_history: bool,
    pub(super) has_changed: bool,
    /// Whether its last test fails without the first.
    pub(super) is_dependent: bool,
}

fn one_of<T: Copy>(rng: &mut dyn RandomSource, all: &[T]) -> T {
    all[rng.below(all.len() as u64) as usize]
}

impl FakeSuite {
    pub(super) fn draw(seed: u64) -> Self {
        use Truth::{
            Aborted, Explained, Flaky, NeedsAllTests, NeedsLastPass, NeedsRecovery, Nothing, Violation, Warning,
        };
        let rng = &mut RngKey::new(Seed(seed)).stream();
        let count = one_of(rng, &[1, 2, 5, 12]);
        let mut tests: Vec<_> =
            (0..count).map(|_| (one_of(rng, &[0, 1, 1, 5, 600]), one_of(rng, &[0, 3, 40, 3_000]))).collect();
        tests[0].0 += one_of(rng, &[1, 10, 200]);
        let failing_test = (rng.below(8) == 0).then(|| rng.below(count) as usize);
        let mut suite = Self { tests, failing_test, seconds_of_seed: one_of(rng, &[1, 30, 900]), ..Self::default() };
        let truths =
            [Warning, Violation, Violation, Flaky, Aborted, Explained, NeedsAllTests, NeedsRecovery, NeedsLastPass];
        let (rarely, has_history) = (one_of(rng, &[2, 6, 100]), rng.below(4) == 0);
        for route in 0..rng.below(6) as usize {
            let first_test = rng.below(count);
            let best_test = first_test + rng.below(count - first_test);
            let kinds = [Kind::First, Kind::Further, [Kind::Pair, Kind::FirstPair][route % 2], Kind::Optional];
            for kind in kinds.into_iter().take(1 + rng.below(4) as usize) {
                for test in first_test..=best_test {
                    let is_early = test == first_test && test + 1 < count && kind != Kind::Optional;
                    if is_early || test == best_test {
                        suite.attempts.push(FakeAttempt {
                            id: suite.attempts.len() as u64,
                            route,
                            test: test as usize,
                            kind,
                            is_early,
                            is_in_whole: test == best_test,
                            truth: if rng.below(rarely) == 0 { one_of(rng, &truths) } else { Nothing },
                            seconds: one_of(rng, &[1, 1, 2, 20, 500]),
                        });
                    }
                }
            }
        }
        Self { has_history, has_changed: rng.below(2) == 0, is_dependent: rng.below(4) == 0, ..suite }
    }

    /// The plan after these tests.
    fn plan(&self, is_whole: bool, tests: &[usize], (shard, shards): (u64, u64)) -> Plan {
        let (mut plan, mut seen) = (Plan { is_whole, ..Plan::default() }, Seen::default());
        plan.results.has_reference = true;
        for &test in tests {
            let routes =
                self.attempts.iter().filter(|it| it.test == test).map(|it| content_hash(&it.route.to_string()));
            seen.tests.push(SeenTest { name: format!("file::{test}"), routes: routes.collect(), is_kept: false });
        }
        for attempt in self.attempts.iter().filter(|it| tests.contains(&it.test)) {
            let (FakeAttempt { id, kind, .. }, route) = (*attempt, attempt.route.to_string());
            let key = Key { route: content_hash(&route), attempt: kind as u64, call: None };
            if seen.routes.insert(key.route, vec![(0, (self.has_changed && attempt.route == 0).into())]).is_none() {
                plan.results.write_routes.push(WriteRoute { route: route.clone(), ..WriteRoute::default() });
            }
            let is_better = |it: &FakeAttempt| (it.route, it.kind) == (attempt.route, kind) && it.test > attempt.test;
            let is_best = !self.attempts.iter().any(|it| is_better(it) && tests.contains(&it.test));
            if if is_whole { is_best } else { attempt.is_early && tests.last() == Some(&attempt.test) } {
                let attempts =
                    vec![AttemptResult::new(if kind.is_pair() { Injection::Overtake } else { Injection::Outage })];
                // The whole plan may give an attempt another shard than its part has.
                let (is_own, place) = ((id + u64::from(is_whole)) % shards == shard, (plan.results.points.len(), 0));
                plan.attempts.push(Planned { id, step: attempt.test, place, kind, key, is_own });
                let call = format!("{kind:?}");
                plan.results.points.push(PointResult {
                    route,
                    call,
                    is_write: true,
                    attempts,
                    ..PointResult::default()
                });
            }
        }
        Plan { seen: Some(seen), ..plan }
    }

    /// What is known when a walk of these tests has got through `count` of them.
    fn walk(&self, all: &[usize], count: usize, shard: (u64, u64)) -> Walked {
        let tests = &all[..count.min(all.len())];
        let lacks_first = |test: usize| self.is_dependent && test + 1 == self.tests.len() && all[0] != 0;
        let failed = tests.last().filter(|&&test| self.failing_test == Some(test) || lacks_first(test));
        Walked {
            steps: tests.iter().map(|&test| self.tests[test].1).sum(),
            tests: tests.len() as u64,
            failed_tests: failed.map(|test| format!("file::{test}")).into_iter().collect(),
            plan: Some(self.plan(tests == all, tests, shard)),
        }
    }
}

impl FakeAttempt {
    /// All attempts of a route find the same, so that examples compete.
    pub(super) fn finding(&self, rank: u32) -> CallFinding {
        let rule = if self.truth == Truth::Warning { Rule::WrongStatus } else { Rule::LostWork };
        CallFinding { rule, route: self.route.to_string(), rank, ..CallFinding::default() }
    }

    /// Takes the steps of an investigation.
    fn check(&self, Assignment { check, rank, known, .. }: &Assignment, knows_all: bool) -> Checked {
        let (finding, is_thorough) = (self.finding(*rank), matches!(check, Check::Thorough { .. }));
        let is_shown = match self.truth {
            Truth::Nothing => false,
            Truth::Warning | Truth::Violation | Truth::Flaky | Truth::Aborted => true,
            Truth::Explained => !knows_all,
            Truth::NeedsAllTests => knows_all,
            Truth::NeedsRecovery => *check >= Check::Recover,
            Truth::NeedsLastPass => is_thorough,
        };
        let next = (!is_thorough && !self.kind.is_pair()).then_some(Check::Thorough { is_repetition: true });
        let mut conclusion = Conclusion { end: AttemptEnd::Recovered, next, ..Conclusion::default() };
        let mut certainties = Vec::new();
        if !is_shown {
            conclusion.next = if self.truth == Truth::NeedsRecovery { Some(Check::Recover) } else { next };
        } else if self.truth == Truth::Warning {
            certainties.extend(known.would_keep(&finding).then_some(Certainty::Established));
            conclusion.end = AttemptEnd::Warned;
        } else if !known.would_keep(&finding) {
            conclusion.end = AttemptEnd::Violated;
        } else {
            certainties.extend((!known.has_equal(&finding)).then_some(Certainty::Suspected));
            if *check == Check::Screen {
                conclusion.next = Some(if certainties.is_empty() { Check::Repeat } else { Check::Confirm });
            } else if self.truth == Truth::Aborted {
                (conclusion.next, conclusion.is_aborted) = (None, true);
            } else if self.truth == Truth::Flaky {
                (conclusion.end, conclusion.objection) = (AttemptEnd::Inconclusive, Some(Dismissal::Control));
            } else {
                certainties.push(Certainty::Established);
                conclusion.end = AttemptEnd::Violated;
            }
        }
        let observe = |certainty| Observation { finding: finding.clone(), certainty, is_accepted: false };
        let observations = certainties.into_iter().map(observe).collect();
        Checked { observations, gaps: Vec::new(), conclusion: Some(conclusion) }
    }
}

/// A command that runs a fake suite.
pub(super) struct Command<'a> {
    suite: &'a FakeSuite,
    shard: (u64, u64),
    pub(super) planner: Planner,
    pub(super) now: u64,
    /// For each worker that is busy: when its work ends, and with which result.
    workers: Vec<Option<(u64, WorkResult)>>,
    /// The tests of the current walk, and how many of them have run.
    tests: Vec<usize>,
    walked: usize,
    seeds: u64,
    pub(super) events: Vec<Event>,
    /// What the checks that have ended have shown.
    pub(super) shown: Vec<CallFinding>,
    /// The work in the order in which it has begun.
    pub(super) order: Vec<(Option<u64>, Option<Check>)>,
}

impl<'a> Command<'a> {
    pub(super) fn new(suite: &'a FakeSuite, workers: usize, shard: (u64, u64), history: History) -> Self {
        let planner = Planner::new(NonZeroUsize::new(workers).expect("there is a worker"), Ledger::new(history, true));
        let (workers, (tests, events, shown, order)) = ((0..workers).map(|_| None).collect(), Default::default());
        Self { suite, shard, planner, now: 0, workers, tests, walked: 0, seeds: 0, events, shown, order }
    }

    /// Returns the seconds and the result of some work.
    fn execute(&mut self, work: &Work) -> (u64, WorkResult) {
        match work {
            Work::BeginWalk(left_out) => {
                let tests = (0..self.suite.tests.len()).filter(|test| !left_out.contains(&format!("file::{test}")));
                (self.tests, self.walked) = (tests.collect(), 0);
                self.execute(&Work::Walk)
            }
            Work::Walk => {
                self.order.push((None, None));
                let seconds = self.tests.get(self.walked).map_or(0, |&test| self.suite.tests[test].0);
                self.walked += 1;
                (seconds, WorkResult::Walked(Box::new(self.suite.walk(&self.tests, self.walked, self.shard))))
            }
            Work::Seed => {
                self.order.push((Some(self.seeds), None));
                self.seeds += 1;
                (
                    self.suite.seconds_of_seed,
                    WorkResult::Seed(if self.seeds < 4 { SeedEnd::More } else { SeedEnd::Enough }),
                )
            }
            Work::Attempt(work) => {
                self.order.push((Some(work.id), Some(work.check)));
                let attempt = &self.suite.attempts[work.id as usize];
                let seconds = attempt.seconds * if work.check == Check::Screen { 1 } else { 5 };
                (seconds, WorkResult::Checked(attempt.check(work, self.planner.ledger.knows_all())))
            }
        }
    }

    /// Gives work to the free workers, and lets the next one finish unless that is after `limit`. Returns whether one
    /// has.
    pub(super) fn step(&mut self, limit: u64) -> bool {
        for worker in 0..self.workers.len() {
            if self.workers[worker].is_none()
                && let Some(work) = self.planner.next(worker, Duration::from_secs(self.now))
            {
                let (seconds, result) = self.execute(&work);
                self.workers[worker] = Some((self.now + seconds, result));
            }
        }
        let ends = self.workers.iter().enumerate().filter_map(|(worker, busy)| Some((busy.as_ref()?.0, worker)));
        let Some((end, worker)) = ends.min().filter(|(end, _)| *end <= limit) else { return false };
        self.now = end;
        let (_, result) = self.workers[worker].take().expect("it is busy");
        if let WorkResult::Checked(checked) = &result {
            self.shown.extend(checked.observations.iter().map(|it| it.finding.clone()));
        }
        self.events.extend(self.planner.finished(worker, result, Duration::from_secs(end)));
        true
    }

    /// Runs until the search is complete, or is stopped at `limit`. A check that is stopped keeps its suspicions.
    pub(super) fn run(mut self, limit: u64) -> Self {
        while self.step(limit) {}
        for (worker, (_, result)) in
            std::mem::take(&mut self.workers).into_iter().enumerate().filter_map(|(n, it)| Some((n, it?)))
        {
            let result = match result {
                WorkResult::Checked(mut checked) => {
                    checked.observations.retain(|it| it.certainty == Certainty::Suspected);
                    WorkResult::Checked(Checked { conclusion: None, ..checked })
                }
                _ => WorkResult::Stopped,
            };
            self.events.extend(self.planner.finished(worker, result, Duration::from_secs(limit)));
        }
        self
    }
}
