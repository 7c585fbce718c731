//! The search for a smaller scenario: the smallest one so far that reproduces the failure, and how others are tried.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use super::cause;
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
use seedstorm_model::workload::ClientPolicy;

/// A search for a smaller scenario.
pub(super) struct Search<'a> {
    pub(super) runner: &'a dyn Runner,
    pool: &'a Pool,
    /// The failure as it was stored, until a run has reproduced it.
    stored: Option<Failure>,
    pub(super) best: Case,
    /// How harsh a candidate may be.
    pub(super) limits: Limits,
    pub(super) budget: ShrinkBudget,
    began: Instant,
    /// The limit of the current pass.
    until: Limit,
    /// The longest run that is accepted: a smaller scenario must not take longer than the original.
    pub(super) longest: Time,
    /// How long the faults of the original last, if it violates safety and goes on beyond them, as until its history
    /// is judged. Then that is the limit, since the heal takes another time in each candidate.
    pub(super) longest_faults: Option<Span>,
    stop: &'a AtomicBool,
    listener: &'a dyn ShrinkListener,
    /// Whether an injected bug causes the failure. The correct code must then pass every candidate.
    pub(super) has_injected_bug: bool,
    /// Whether every other try of a candidate keeps its draws up to its first fault, and so can start from a snapshot.
    pub(super) redraws_late: bool,
    /// Number of fresh seeds used so far.
    fresh: u64,
    pub(super) runs: u64,
    pub(super) events: u64,
}

/// Numbered trials, whose results the search takes in order. Dropping them cancels those that it has not taken.
pub(super) struct Trials<'t> {
    numbers: std::ops::Range<u32>,
    make: Box<dyn Fn(u32) -> Trial + 't>,
    started: VecDeque<Started>,
}

impl<'t> Trials<'t> {
    pub(super) fn new(numbers: std::ops::Range<u32>, make: impl Fn(u32) -> Trial + 't) -> Self {
        Self { numbers, make: Box::new(make), started: VecDeque::new() }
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
pub(super) struct Case {
    pub(super) scenario: Scenario,
    pub(super) failure: Failure,
    pub(super) digest: Digest,
    pub(super) plan: FaultPlan,
    /// The fault points that its run hits.
    pub(super) points: Vec<Element>,
}

/// The result of trying a candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AttemptResult {
    /// It reproduces the failure, and is the best case now.
    Reproduced,
    /// It did not reproduce the failure in this many runs.
    NotReproduced(u32),
}

impl AttemptResult {
    pub(super) fn is_reproduced(self) -> bool {
        self == Self::Reproduced
    }
}

impl<'a> Search<'a> {
    /// Starts a search with this scenario. If it does not reproduce the failure, the error contains the failure that
    /// occurs instead.
    pub(super) fn begin(
        (runner, pool): (&'a dyn Runner, &'a Pool),
        scenario: Scenario,
        limits: Limits,
        failure: &Failure,
        budget: ShrinkBudget,
        (stop, listener): (&'a AtomicBool, &'a dyn ShrinkListener),
    ) -> Result<Self, ShrinkError> {
        let stored = Some(failure.clone());
        let mut search = Self {
            runner,
            pool,
            stored,
            best: Case {
                scenario: scenario.clone(),
                failure: failure.clone(),
                digest: Digest::default(),
                plan: FaultPlan::without_faults(Seeds::derive(Seed(0))),
                points: Vec::new(),
            },
            limits,
            budget,
            began: Instant::now(),
            until: Limit { time: budget.deadline, runs: budget.runs, events: budget.events },
            longest: Time::MAX,
            longest_faults: None,
            stop,
            listener,
            has_injected_bug: false,
            redraws_late: runner.capabilities().has_expensive_runs && runner.has_anchors(),
            fresh: 0,
            runs: 0,
            events: 0,
        };
        // Try the scenario's own seeds first. Other seeds help only if the clients are placed in a way that a scenario
        // file cannot express.
        let first = search.run(&scenario);
        let goes_on = first.as_ref().is_some_and(|first| first.ended_at > Time::ZERO + scenario.run_for);
        // An older version may have described the evidence in other words.
        let is_recorded = |now: &Failure| now.is_same(failure) && failure.recurs_as(now);
        if let Some(same) = first.as_ref().and_then(Outcome::failure).filter(is_recorded) {
            search.stored = Some(same);
        }
        match first {
            Some(outcome) if search.reproduces(&outcome) => search.set_best(scenario.clone(), outcome),
            other if !search.attempt(&scenario, budget.tries).is_reproduced() => {
                let is_stopped = search.is_stopped() || search.is_late();
                let not_reproduced = || ShrinkError::NotReproduced(other.and_then(|outcome| outcome.failure()));
                return Err(if is_stopped { ShrinkError::Interrupted } else { not_reproduced() });
            }
            _ => {}
        }
        search.stored = None;
        search.longest = failure.at.max(Time::ZERO + scenario.run_for);
        search.longest_faults = (goes_on && !search.is_liveness_failure()).then_some(scenario.run_for);
        search.has_injected_bug = scenario.bug.is_some() && search.correct_code_passes(&scenario);
        Ok(search)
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
    pub(super) fn is_at_limit(&self) -> bool {
        self.is_stopped()
            || self.runs >= self.until.runs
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
    pub(super) fn is_spent(&self) -> bool {
        self.is_stopped() || self.is_late() || self.runs >= self.budget.runs.max(1)
    }

    /// Returns whether a candidate is no harsher than the original scenario.
    pub(super) fn is_allowed(&self, candidate: &Scenario) -> bool {
        self.limits.allow(candidate, &self.best.scenario, &self.best.plan)
    }

    /// Tries a candidate with its own seeds, then with fresh ones. If it reproduces the failure, it becomes the best
    /// case. A candidate that is not [allowed](Self::is_allowed) does not run.
    pub(super) fn attempt(&mut self, candidate: &Scenario, tries: u32) -> AttemptResult {
        if !self.is_allowed(candidate) {
            return AttemptResult::NotReproduced(0);
        }
        let (mut passed, used) = (0, self.fresh);
        let shared_until = before_faults(candidate, self.best.plan.start());
        let redraws_at = shared_until.filter(|_| self.redraws_late);
        let mut trials = Trials::new(0..tries.max(1), |number| {
            let mut scenario = candidate.clone();
            if let Some(boot) = &mut scenario.boot {
                // A run that fails during its boot ends there.
                boot.lasts = boot.lasts.min(Span(scenario.run_for.0.saturating_sub(1)));
            }
            if let Some(at) = redraws_at.filter(|_| number % 2 == 1) {
                scenario.faults.reseeds.retain(|reseed| reseed.at < at);
                scenario.faults.reseeds.push(Reseed { at, seed: Seed(used + u64::from(number)) });
                return Trial { shared_until, ..scenario.into() };
            }
            Trial {
                shared_until: shared_until.filter(|_| number == 0),
                ..with_fresh_seeds(scenario, used, number).into()
            }
        });
        for number in 0..tries.max(1) {
            if self.is_at_limit() {
                break;
            }
            self.fresh = used + u64::from(number);
            let Some(Finished { scenario, outcome, .. }) = self.next_of(&mut trials) else { break };
            let is_longer =
                outcome.ended_at > self.longest && self.longest_faults.is_none_or(|longest| scenario.run_for > longest);
            if self.reproduces(&outcome)
                && !is_longer
                && self.limits.allow_run(&outcome.plan, &self.best.scenario, &self.best.plan)
                && (!self.has_injected_bug || self.correct_code_passes(&scenario))
                && !self.is_stuck_by_itself(&scenario)
            {
                self.set_best(scenario, outcome);
                return AttemptResult::Reproduced;
            }
            // If the budget was too small for these checks, the run shows nothing.
            passed += u32::from(!self.is_spent() || !self.reproduces(&outcome));
        }
        AttemptResult::NotReproduced(passed)
    }

    /// Returns the share of runs of the best case that fail in the same way with other random draws.
    pub(super) fn share_of_failures(&mut self) -> Option<Ratio> {
        let runs = if self.runner.capabilities().has_expensive_runs { 20 } else { 50 };
        if self.runs + u64::from(runs) > self.budget.runs {
            return None;
        }
        let (best, used, mut failed) = (self.best.scenario.clone(), self.fresh, 0_u64);
        let mut trials = Trials::new(1..runs + 1, |number| with_fresh_seeds(best.clone(), used, number).into());
        self.fresh += u64::from(runs);
        for _ in 0..runs {
            let outcome = self.next_of(&mut trials)?.outcome;
            failed += u64::from(self.reproduces(&outcome));
        }
        Ratio::new(failed, runs.into())
    }

    /// Removes as many of these items as possible within the limit of the current pass.
    pub(super) fn reduce<T: Clone>(&mut self, items: &mut Vec<T>, mut is_enough: impl FnMut(&mut Self, &[T]) -> bool) {
        ddmin(items, |rest| !self.is_at_limit() && is_enough(self, rest));
    }

    /// Returns whether the correct code passes this scenario. If it fails too, the injected bug is not the cause.
    fn correct_code_passes(&mut self, scenario: &Scenario) -> bool {
        let correct = Scenario { bug: None, ..scenario.clone() };
        self.run(&correct).map_or_else(|| !self.is_spent(), |outcome| outcome.violation.is_none())
    }

    fn set_best(&mut self, scenario: Scenario, outcome: Outcome) {
        let Some(failure) = outcome.failure() else { return };
        let hit = outcome.points.into_iter().filter(|(_, counts)| counts.hit > 0);
        let points = hit.map(|(name, _)| Element::Point(name)).collect();
        self.best = Case { scenario, failure, digest: outcome.digest, plan: outcome.plan, points };
        self.listener.shrunk(self.best.scenario.faults.timeline.len(), self.runs);
    }

    /// Returns whether a run shows the failure that is being shrunk.
    pub(super) fn reproduces(&self, outcome: &Outcome) -> bool {
        let Some(failure) = outcome.failure() else { return false };
        let best = &self.best.failure;
        match &self.stored {
            Some(stored) => cause::is_stored_failure(&failure, stored),
            None => failure.identity() == best.identity() && cause::has_same_reason(&failure, best),
        }
    }

    /// Runs a scenario. Returns `None` if it cannot be run, or if the budget [is spent](Self::is_spent).
    pub(super) fn run(&mut self, scenario: &Scenario) -> Option<Outcome> {
        self.next_of(&mut Trials::new(0..1, |_| scenario.clone().into())).map(|finished| finished.outcome)
    }

    /// As [`run`](Self::run), for the next of these trials. Later ones run meanwhile on other threads.
    pub(super) fn next_of(&mut self, trials: &mut Trials<'_>) -> Option<Finished> {
        if self.is_spent() {
            return None;
        }
        let affordable = usize::try_from(self.budget.runs.max(1) - self.runs).unwrap_or(usize::MAX);
        while trials.started.len() < self.pool.window().min(affordable)
            && let Some(number) = trials.numbers.next()
        {
            trials.started.push_back(self.pool.start((trials.make)(number)));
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
    pub(super) fn policy(&self) -> ClientPolicy {
        policy_of(&self.best.scenario)
    }
}

/// The scenario of the trial with this number, after `used` fresh seeds. Number 0 keeps its seeds. The others get fresh
/// ones for the network and the nodes and, every other time, for the workload; every fourth time, for a shared boot.
/// The seed of the plan stays, because the placement of clients depends on it.
pub(super) fn with_fresh_seeds(mut scenario: Scenario, used: u64, number: u32) -> Scenario {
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
