//! The search for a smaller scenario: the smallest one so far that reproduces the failure, and how others are tried.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use super::cause;
use super::controls::{Controls, Rejected};
use super::history::{self, Sent};
use super::limits::Limits;
use super::pool::{Finished, Pool, Started, Trial};
use super::{Element, ShrinkBudget, ShrinkError, ShrinkListener};
use crate::runner::{Runner, runner_for};
use seedstorm_base::ddmin::ddmin;
use seedstorm_base::json;
use seedstorm_base::rng::{Digest, Ratio, Seed, Seeds};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::{Document, Scenario, shared_policy};
use seedstorm_kernel::sim::{Failure, FailureKind, Outcome};
use seedstorm_model::fault::{FaultPlan, Reseed};
use seedstorm_model::orchestrator::ReportedTest;
use seedstorm_model::process::jitter::Delay;
use seedstorm_model::workload::ClientPolicy;

/// A search for a smaller scenario.
pub struct Search<'a> {
    pub runner: &'a dyn Runner,
    pool: &'a Pool,
    /// The failure as it was stored, until a run has reproduced it.
    stored: Option<Failure>,
    pub best: Case,
    /// Whether runs take so long that the search must do with few of them.
    pub(super) is_expensive: bool,
    pub(super) controls: Controls,
    /// The expensive runs that need not be repeated.
    pub(super) rejected: Vec<Rejected>,
    /// How many runs the current pass must leave to later ones.
    reserved: u64,
    /// How harsh a candidate may be.
    pub limits: Limits,
    pub(super) budget: ShrinkBudget,
    began: Instant,
    /// The limit of the current pass.
    until: Limit,
    /// The longest run that is accepted: a smaller scenario must not take longer than the original.
    pub longest: Time,
    /// How long the faults of the original last, if it violates safety and goes on beyond them, as until its history
    /// is judged. Then that is the limit, since the heal takes another time in each candidate.
    pub longest_faults: Option<Span>,
    /// How many tests the original runs, or zero if that is not known.
    pub test_count: usize,
    pub stop: &'a AtomicBool,
    listener: &'a dyn ShrinkListener,
    /// Whether an injected bug causes the failure. The correct code must then pass every candidate.
    pub has_injected_bug: bool,
    /// Whether every other try of a candidate keeps its draws up to its first fault, and so can start from a snapshot.
    pub(super) redraws_late: bool,
    /// Number of fresh seeds used so far.
    fresh: u64,
    pub runs: u64,
    pub(super) events: u64,
}

/// Numbered trials, whose results the search takes in order. Dropping them cancels those that it has not taken.
pub struct Trials<'t> {
    first: u32,
    numbers: std::ops::Range<u32>,
    make: Box<dyn Fn(u32) -> Trial + 't>,
    started: VecDeque<Started>,
}

impl<'t> Trials<'t> {
    pub fn new(numbers: std::ops::Range<u32>, make: impl Fn(u32) -> Trial + 't) -> Self {
        Self { first: numbers.start, numbers, make: Box::new(make), started: VecDeque::new() }
    }
}

/// The limit of a pass.
#[derive(Clone, Copy, Debug)]
struct Limit {
    time: Option<Instant>,
    runs: u64,
    events: u64,
}

/// A failing scenario with an explicit timeline and fixed seeds.
#[derive(Clone, Debug)]
pub struct Case {
    pub scenario: Scenario,
    pub failure: Failure,
    pub(super) digest: Digest,
    pub plan: FaultPlan,
    /// The fault points that its run hits.
    pub points: Vec<Element>,
    /// The operations that clients send in its run, if runs are expensive and the history shows them.
    pub(super) sent: Option<Vec<Sent>>,
    /// The tests that its run reports.
    pub tests: Vec<ReportedTest>,
    /// The delays that `jitter` faults cause in its run.
    pub delays: Vec<Delay>,
}

/// The result of trying a candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttemptResult {
    /// It reproduces the failure, and is the best case now.
    Reproduced,
    /// It did not reproduce the failure in this many runs.
    NotReproduced(u32),
}

impl AttemptResult {
    pub fn is_reproduced(self) -> bool {
        self == Self::Reproduced
    }
}

impl<'a> Search<'a> {
    /// Starts a search with this scenario. If it does not reproduce the failure, the error contains the failure that
    /// occurs instead.
    pub fn begin(
        (runner, pool): (&'a dyn Runner, &'a Pool),
        scenario: Scenario,
        limits: Limits,
        failure: &Failure,
        budget: ShrinkBudget,
        (stop, listener): (&'a AtomicBool, &'a dyn ShrinkListener),
    ) -> Result<Self, ShrinkError> {
        let stored = Some(failure.clone());
        let best = Case {
            scenario: scenario.clone(),
            failure: failure.clone(),
            digest: Digest::default(),
            plan: FaultPlan::without_faults(Seeds::derive(Seed(0))),
            points: Vec::new(),
            sent: None,
            tests: Vec::new(),
            delays: Vec::new(),
        };
        let mut search = Self {
            runner,
            pool,
            stored,
            controls: Controls {
                original: scenario.clone(),
                verified: best.clone(),
                unverified: Vec::new(),
                is_eager: false,
            },
            best,
            rejected: Vec::new(),
            is_expensive: runner.capabilities().has_expensive_runs,
            reserved: 0,
            limits,
            budget,
            began: Instant::now(),
            until: Limit { time: budget.deadline, runs: budget.runs, events: budget.events },
            longest: Time::MAX,
            longest_faults: None,
            test_count: 0,
            stop,
            listener,
            has_injected_bug: false,
            redraws_late: false,
            fresh: 0,
            runs: 0,
            events: 0,
        };
        search.reproduce(&scenario, failure)?;
        search.has_injected_bug =
            scenario.bug.is_some() && (search.is_expensive || search.correct_code_passes(&scenario));

        search.controls.verified = search.best.clone();
        search.controls.unverified.clear();
        Ok(search)
    }

    /// Makes the first best case.
    fn reproduce(&mut self, scenario: &Scenario, failure: &Failure) -> Result<(), ShrinkError> {
        // Try the scenario's own seeds first. Other seeds help only if the clients are placed in a way that a scenario
        // file cannot express.
        let shared_until = before_faults(scenario, Time::ZERO + scenario.boot.map_or(Span::ZERO, |boot| boot.lasts));
        let first = self.next_of(&mut Trials::new(0..1, |_| Trial { shared_until, ..scenario.clone().into() }));
        let goes_on = first.as_ref().is_some_and(|first| first.outcome.ended_at > Time::ZERO + scenario.run_for);
        let found = first.as_ref().and_then(|first| first.outcome.failure());
        // An older version may have described the evidence in other words.
        if found.as_ref().is_some_and(|now| now.is_same(failure) && failure.recurs_as(now)) {
            self.stored.clone_from(&found);
        }
        match first {
            Some(first) if self.reproduces(&first.outcome) => self.set_best(first),
            _ if self.attempt(scenario, self.budget.tries).is_reproduced() => {}
            _ if self.is_stopped() || self.is_late() => return Err(ShrinkError::Interrupted),
            _ => return Err(ShrinkError::NotReproduced(found)),
        }
        self.stored = None;
        self.longest = failure.at.max(Time::ZERO + scenario.run_for);
        self.longest_faults = (goes_on && !self.is_liveness_failure()).then_some(scenario.run_for);
        Ok(())
    }

    /// Estimates how many more runs fit into the budget.
    pub(super) fn runs_left(&self) -> u64 {
        let fitting = |left: u128, spent: u128| {
            u64::try_from(left.saturating_mul(self.runs.into()) / spent.max(1)).unwrap_or(u64::MAX)
        };
        let by_events = fitting(self.budget.events.saturating_sub(self.events).into(), self.events.into());
        let by_time = self.budget.deadline.map_or(u64::MAX, |deadline| {
            fitting(deadline.saturating_duration_since(Instant::now()).as_nanos(), self.began.elapsed().as_nanos())
        });
        self.budget.runs.saturating_sub(self.runs).min(by_events).min(by_time)
    }

    /// Makes the next passes leave this many runs to later ones, but no more than a third of the whole budget.
    pub fn reserve(&mut self, runs: u64) {
        self.reserved = runs.min(self.runs_left().saturating_add(self.runs.saturating_sub(1)) / 3);
    }

    /// Sets the limit of the next passes, in percent of the whole budget.
    pub(super) fn until(&mut self, percent: u32) {
        let time = self.budget.deadline.map(|deadline| {
            let whole = deadline.saturating_duration_since(self.began);
            self.began + whole / 100 * percent
        });
        let part = |whole: u64| u64::try_from(u128::from(whole) * u128::from(percent) / 100).unwrap_or(u64::MAX);
        self.until = Limit { time, runs: part(self.budget.runs), events: part(self.budget.events) };
    }

    /// Estimates which share of the whole budget this many runs would take, in percent.
    pub(super) fn estimate_percent(&self, runs: u64) -> u64 {
        let times =
            |spent: u128, whole: u128| spent * u128::from(runs) * 100 / u128::from(self.runs.max(1)) / whole.max(1);
        let of_events = times(self.events.into(), self.budget.events.into());
        let of_runs = times(self.runs.into(), self.budget.runs.into());
        let of_time = self.budget.deadline.map_or(0, |deadline| {
            times(self.began.elapsed().as_nanos(), deadline.saturating_duration_since(self.began).as_nanos())
        });
        u64::try_from(of_events.max(of_runs).max(of_time)).unwrap_or(u64::MAX)
    }

    /// Returns whether the current pass has reached its limit.
    pub fn is_at_limit(&self) -> bool {
        self.is_stopped()
            || self.runs >= self.until.runs
            || self.reserved > 0 && self.runs_left() <= self.reserved
            || self.events >= self.until.events
            || self.until.time.is_some_and(|time| Instant::now() >= time)
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    fn is_late(&self) -> bool {
        self.budget.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Returns whether no further run may take place, in any pass.
    pub fn is_spent(&self) -> bool {
        self.is_stopped() || self.is_late() || self.runs >= self.budget.runs.max(1)
    }

    /// Returns whether a candidate is no harsher than the original scenario.
    pub(super) fn is_allowed(&self, candidate: &Scenario) -> bool {
        self.limits.allow(candidate, &self.best.scenario, &self.best.plan)
    }

    /// Tries a candidate with its own seeds, then with fresh ones. If it reproduces the failure, it becomes the best
    /// case. A candidate that is not [allowed](Self::is_allowed) does not run.
    pub fn attempt(&mut self, candidate: &Scenario, tries: u32) -> AttemptResult {
        if !self.is_allowed(candidate) {
            return AttemptResult::NotReproduced(0);
        }
        let (mut passed, used) = (self.tries_of(candidate), self.fresh);
        let (numbers, reseed) = (passed..tries.max(1), self.reseeding());
        let before_faults = before_faults(candidate, self.best.plan.start());
        let redraws_at = before_faults.filter(|_| self.redraws_late);
        let shared_until = if self.is_expensive { self.best.shared_with(candidate) } else { before_faults };
        let mut trials = Trials::new(numbers.clone(), |number| {
            let mut scenario = candidate.clone();
            if let Some(boot) = &mut scenario.boot {
                // A run that fails during its boot ends there.
                boot.lasts = boot.lasts.min(Span(scenario.run_for.0.saturating_sub(1)));
            }
            if let Some(at) = redraws_at.filter(|_| number % 2 == 1) {
                scenario.faults.reseeds.retain(|reseed| reseed.at < at);
                scenario.faults.reseeds.push(Reseed { at, seed: Seed(used + u64::from(number)) });
                return Trial { shared_until: redraws_at, ..scenario.into() };
            }
            Trial { shared_until: shared_until.filter(|_| number == 0), ..reseed(scenario, used, number).into() }
        });
        for number in numbers {
            if self.is_at_limit() {
                break;
            }
            self.fresh = used + u64::from(number);
            let Some(finished) = self.next_of(&mut trials) else { break };
            if self.accepts(&finished) {
                self.set_best(finished);
                return AttemptResult::Reproduced;
            }
            // If the budget was too small for the control runs, the run shows nothing.
            passed += u32::from(!self.is_spent() || !self.reproduces(&finished.outcome));
            self.reject(candidate, passed, finished.outcome.violation.is_some());
        }
        AttemptResult::NotReproduced(passed)
    }

    /// Whether a run may become the best case.
    pub fn accepts(&mut self, Finished { scenario, outcome, .. }: &Finished) -> bool {
        let is_longer =
            outcome.ended_at > self.longest && self.longest_faults.is_none_or(|longest| scenario.run_for > longest);
        if !self.reproduces(outcome)
            || is_longer
            || !self.limits.allow_run(&outcome.plan, &self.best.scenario, &self.best.plan)
        {
            return false;
        }
        if self.is_expensive {
            return !self.controls.is_eager || self.passes_controls(scenario);
        }
        (!self.has_injected_bug || self.correct_code_passes(scenario)) && !self.is_stuck_by_itself(scenario)
    }

    /// The function that gives a trial its seeds.
    fn reseeding(&self) -> fn(Scenario, u64, u32) -> Scenario {
        if self.is_expensive && self.stored.is_none() { with_fresh_seeds_after_boot } else { with_fresh_seeds }
    }

    /// Returns the share of runs of the best case that fail in the same way with other random draws.
    pub(super) fn share_of_failures(&mut self) -> Option<Ratio> {
        let (runs, reseed) = (if self.is_expensive { 8 } else { 50 }, self.reseeding());
        if self.runs + u64::from(runs) > self.budget.runs {
            return None;
        }
        let (best, used, mut failed) = (self.best.scenario.clone(), self.fresh, 0_u64);
        let mut trials = Trials::new(1..runs + 1, |number| reseed(best.clone(), used, number).into());
        self.fresh += u64::from(runs);
        for _ in 0..runs {
            let outcome = self.next_of(&mut trials)?.outcome;
            failed += u64::from(self.reproduces(&outcome));
        }
        Ratio::new(failed, runs.into())
    }

    /// Removes as many of these items as possible within the limit of the current pass.
    pub fn reduce<T: Clone>(&mut self, items: &mut Vec<T>, mut is_enough: impl FnMut(&mut Self, &[T]) -> bool) {
        ddmin(items, |rest| !self.is_at_limit() && is_enough(self, rest));
    }

    /// Returns whether the correct code passes this scenario. If it fails too, the injected bug is not the cause.
    fn correct_code_passes(&mut self, scenario: &Scenario) -> bool {
        let correct = Scenario { bug: None, ..scenario.clone() };
        self.run(&correct).map_or_else(|| !self.is_spent(), |outcome| outcome.violation.is_none())
    }

    pub fn set_best(&mut self, Finished { scenario, outcome, history, .. }: Finished) {
        let Some(failure) = outcome.failure() else { return };
        let hit = outcome.points.into_iter().filter(|(_, counts)| counts.hit > 0);
        let points = hit.map(|(name, _)| Element::Point(name)).collect();
        let read = || history::read(&history, policy_of(&scenario).clients, &scenario.faults.omit);
        let sent = self.is_expensive.then(read).flatten();
        let Outcome { digest, plan, tests, delays, .. } = outcome;
        self.best = Case { scenario, failure, digest, plan, points, sent, tests, delays };
        if self.controls.is_eager {
            self.controls.verified = self.best.clone();
        } else if self.is_expensive {
            self.controls.unverified.push(self.best.clone());
        }
        self.report_best();
    }

    /// Tells the listener about the best case.
    pub(super) fn report_best(&self) {
        self.listener.shrunk(self.best.scenario.faults.timeline.len(), self.runs);
    }

    /// Returns whether a run shows the failure that is being shrunk.
    pub fn reproduces(&self, outcome: &Outcome) -> bool {
        let Some(failure) = outcome.failure() else { return false };
        let best = &self.best.failure;
        match &self.stored {
            Some(stored) => cause::is_stored_failure(&failure, stored),
            None => failure.identity() == best.identity() && cause::has_same_reason(&failure, best),
        }
    }

    /// Runs a scenario. Returns `None` if it cannot be run, or if the budget [is spent](Self::is_spent).
    pub fn run(&mut self, scenario: &Scenario) -> Option<Outcome> {
        self.next_of(&mut Trials::new(0..1, |_| scenario.clone().into())).map(|finished| finished.outcome)
    }

    /// As [`run`](Self::run), for the next of these trials. Later ones run meanwhile on other threads.
    pub fn next_of(&mut self, trials: &mut Trials<'_>) -> Option<Finished> {
        if self.is_spent() {
            return None;
        }
        let affordable = usize::try_from(self.budget.runs.max(1) - self.runs).unwrap_or(usize::MAX);
        while trials.started.len() < self.pool.window().min(affordable)
            && let Some(number) = trials.numbers.next()
        {
            trials.started.push_back(self.pool.start((trials.make)(number), (number - trials.first) as usize));
        }
        let finished = trials.started.pop_front()?.wait(|| self.is_stopped() || self.is_late());
        self.runs += 1;
        self.events += finished.as_ref()?.outcome.events * self.runner.event_cost();
        self.listener.run_finished(self.runs);
        finished
    }

    /// Returns whether the scenario would be valid as a file.
    pub(super) fn is_valid(&self, scenario: &Scenario) -> bool {
        let document = Document::parse(&json::to_string(scenario)).ok();
        document.is_some_and(|document| runner_for(&[self.runner], &document).is_ok())
    }

    /// Returns whether the failure is a liveness violation. Such a failure does not happen at a particular instant.
    pub(super) fn is_liveness_failure(&self) -> bool {
        self.best.failure.kind == FailureKind::Liveness
    }

    /// Returns the client settings of the best case.
    pub fn policy(&self) -> ClientPolicy {
        policy_of(&self.best.scenario)
    }
}

/// The scenario of the trial with this number, after `used` fresh seeds. Number 0 keeps its seeds. The others get fresh
/// ones for the network and the nodes and, every other time, for the workload; every fourth time, for a shared boot.
/// The seed of the plan stays, because the placement of clients depends on it.
pub fn with_fresh_seeds(mut scenario: Scenario, used: u64, number: u32) -> Scenario {
    if number == 0 {
        return scenario;
    }
    let fresh = Seed(used + u64::from(number));
    scenario.faults.reseeds.clear();
    let seeds = &mut scenario.faults.seeds;
    (seeds.network, seeds.node) = (Some(fresh), Some(fresh));
    if number.is_multiple_of(2) {
        seeds.workload = Some(fresh);
    }
    // Less often, since it takes a boot.
    if let Some(boot) = scenario.boot.as_mut().filter(|_| number.is_multiple_of(4)) {
        boot.seed = Some(fresh);
    }
    scenario
}

/// As [`with_fresh_seeds`], but the boot stays. So do operations that have been picked from those of their seed.
pub fn with_fresh_seeds_after_boot(scenario: Scenario, used: u64, number: u32) -> Scenario {
    let (boot, workload) = (scenario.boot, scenario.faults.seeds.workload);
    let mut scenario = Scenario { boot, ..with_fresh_seeds(scenario, used, number) };
    if !scenario.faults.omit.is_empty() {
        scenario.faults.seeds.workload = workload;
    }
    scenario
}

/// The instant before the first fault of a scenario, if a quarter of the time after its boot has passed by then.
fn before_faults(scenario: &Scenario, start: Time) -> Option<Time> {
    let first = scenario.faults.timeline.iter().map(|entry| entry.at.unwrap_or(Time::ZERO)).min()?;
    let is_late = first.0.saturating_sub(start.0) > scenario.run_for.0.saturating_sub(start.0) / 4;
    is_late.then(|| Time(first.0 - 1))
}

/// Returns the client settings of a scenario.
pub(super) fn policy_of(scenario: &Scenario) -> ClientPolicy {
    shared_policy(&scenario.workload).map(|(policy, _)| policy).unwrap_or_default()
}
