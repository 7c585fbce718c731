//! Finds the least disturbance under which a test of a suite still fails.
//!
//! The random delays of a failing run become a list. Removing a delay can change the order of threads in all that
//! follows, but nothing before it. So the search first bisects for the last delay that matters. Then it tries that one
//! alone, removes others by delta debugging, and shortens what is left. Each step keeps a run that fails.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use seedstorm_base::ddmin::ddmin;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::rng::Seed;
use seedstorm_base::time::{Span, Time};
use seedstorm_campaign::campaign::suite::Disturbance;
use seedstorm_kernel::runner::{RunOptions, Runner};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::{FailureIdentity, Outcome};
use seedstorm_model::fault::{Fault, FaultEntry, FaultPlan};
use seedstorm_model::process::jitter::FixedDelay;

/// How many runs the search may take until it only shortens the delays that are left.
const MOST_RUNS: u32 = 120;
/// Under how many other orders of threads a single delay is tried.
const RETRIES: u64 = 3;
/// Up to this many delays are shortened one by one.
const FEW: usize = 3;

/// A run that fails.
#[derive(Debug)]
pub(crate) struct FailingPlan {
    /// Its faults.
    pub(crate) plan: FaultPlan,
    /// Its result.
    pub(crate) outcome: Outcome,
}

impl FailingPlan {
    /// How much its faults disturb the test.
    pub(crate) fn disturbance(&self) -> Disturbance {
        let mut total = Span(self.outcome.delays.iter().map(|delay| delay.fixed.by.0).sum());
        for entry in &self.plan.timeline {
            let Some(length) = length_of(entry) else { return Disturbance::Faults };
            total += length;
        }
        if self.plan.timeline.is_empty() { Disturbance::SeedOnly } else { Disturbance::Delay(total) }
    }
}

/// By how much an entry delays a program, without the delays of threads, unless it does more than that.
fn length_of(entry: &FaultEntry) -> Option<Span> {
    match &entry.kind {
        Fault::Jitter(_) | Fault::Jump { .. } => Some(Span::ZERO),
        Fault::Delay { by, .. } => Some(by.upper()),
        Fault::Pause { .. } => entry.lasts,
        _ => None,
    }
}

/// A part of a plan that can be removed or shortened: one delay of a `jitter` entry, or another entry.
#[derive(Clone, Copy, PartialEq)]
struct Part {
    at: Time,
    entry: usize,
    delay: Option<FixedDelay>,
    length: Span,
}

/// An entry with only these of its parts.
fn reduced(mut entry: FaultEntry, parts: &[&Part]) -> Option<FaultEntry> {
    let length = parts.first()?.length;
    match &mut entry.kind {
        Fault::Jitter(jitter) => {
            jitter.only = parts.iter().map(|part| Some(FixedDelay { by: part.length, ..part.delay? })).collect();
        }
        Fault::Delay { by, .. } if length < by.upper() => *by = Distribution::Constant(length),
        Fault::Pause { .. } => entry.lasts = entry.lasts.min(Some(length)),
        _ => {}
    }
    Some(entry)
}

/// The seed that orders the threads at the end of a run. The run before it stays, and so do its snapshots.
fn order_of(plan: &mut FaultPlan) -> &mut Seed {
    plan.reseeds.last_mut().map_or(&mut plan.seeds.node, |reseed| &mut reseed.seed)
}

/// Round durations below `limit`, in ascending order.
fn lengths_below(limit: Span) -> Vec<Span> {
    let milliseconds = (1..20).chain((20..100).step_by(5)).chain((100..1_000).step_by(10));
    let all = [10, 100, 200, 500].into_iter().map(Span::us).chain(milliseconds.map(Span::ms));
    all.take_while(|&length| length < limit).collect()
}

struct Search<'a> {
    runner: &'a dyn Runner,
    scenario: &'a Scenario,
    original: FaultPlan,
    failure: Option<FailureIdentity>,
    best: FailingPlan,
    /// The parts of the best run.
    parts: Vec<Part>,
    runs_left: u32,
    deadline: Instant,
    stop: &'a AtomicBool,
    is_cut_short: bool,
}

/// Reduces the faults of a run. Also returns whether the deadline or `stop` has cut the search short.
pub(crate) fn least(
    (runner, scenario): (&dyn Runner, &Scenario),
    run: FailingPlan,
    deadline: Instant,
    stop: &AtomicBool,
) -> (FailingPlan, bool) {
    let others = run.plan.timeline.iter().enumerate().filter(|(_, entry)| !matches!(entry.kind, Fault::Jitter(_)));
    let mut parts: Vec<Part> = others
        .map(|(entry, it)| Part {
            at: it.at.unwrap_or(Time::ZERO),
            entry,
            delay: None,
            length: length_of(it).unwrap_or_default(),
        })
        .collect();
    parts.extend(run.outcome.delays.iter().map(|it| Part {
        at: it.at,
        entry: it.entry as usize,
        delay: Some(it.fixed),
        length: it.fixed.by,
    }));
    parts.sort_by_key(|part| part.at);
    let mut search = Search {
        runner,
        scenario,
        original: run.plan.clone(),
        failure: run.outcome.failure().map(|failure| failure.identity()),
        best: run,
        parts,
        runs_left: MOST_RUNS,
        deadline: deadline - deadline.saturating_duration_since(Instant::now()) / 3,
        stop,
        is_cut_short: false,
    };
    if !search.original.timeline.is_empty() && !search.fails_with(&[]) {
        search.remove_parts();
        (search.runs_left, search.deadline) = (u32::MAX, deadline);
        search.try_single_threads();
        search.shorten_delays();
    }
    (search.best, search.is_cut_short)
}

impl Search<'_> {
    fn fails_with(&mut self, parts: &[Part]) -> bool {
        self.fails_under(*order_of(&mut self.best.plan.clone()), parts)
    }

    /// Makes a run with only these parts, and with this seed for the order of threads. Keeps it if it fails.
    fn fails_under(&mut self, order: Seed, parts: &[Part]) -> bool {
        let is_over = Instant::now() >= self.deadline || self.stop.load(Ordering::Relaxed);
        self.is_cut_short |= is_over;
        if is_over || self.runs_left == 0 {
            return false;
        }
        self.runs_left -= 1;
        let mut plan = self.original.clone();
        *order_of(&mut plan) = order;
        for (index, entry) in std::mem::take(&mut plan.timeline).into_iter().enumerate() {
            plan.timeline.extend(reduced(entry, &Vec::from_iter(parts.iter().filter(|part| part.entry == index))));
        }
        let options = RunOptions { stop: Some(self.stop), ..RunOptions::default() };
        match self.runner.run(self.scenario, plan.clone(), options) {
            Ok(result) if !result.interrupted && result.outcome.failure().map(|it| it.identity()) == self.failure => {
                (self.best, self.parts) = (FailingPlan { plan, outcome: result.outcome }, parts.to_vec());
                true
            }
            _ => false,
        }
    }

    /// Bisects for the first of `count` candidates that fails, if the later ones do too.
    fn bisect(&mut self, count: usize, candidate: &dyn Fn(usize) -> Vec<Part>) {
        let (mut low, mut high) = (0, count);
        while low < high {
            let middle = low.midpoint(high);
            if self.fails_with(&candidate(middle)) { high = middle } else { low = middle + 1 }
        }
    }

    fn remove_parts(&mut self) {
        let all = self.parts.clone();
        self.bisect(all.len().saturating_sub(1), &|last| all[..=last].to_vec());
        if self.parts.len() > 1 && !self.try_single_delays() {
            ddmin(&mut self.parts.clone(), |rest| !rest.is_empty() && self.fails_with(rest));
            if self.parts.len() > 1 {
                self.try_single_delays();
            }
        }
        if self.best.plan == self.original {
            // This drops the entries that have had no effect.
            self.fails_with(&all);
        }
    }

    /// Tries the last part alone, and then the longest. Short delays may have added up, so it gets their total length.
    fn try_single_delays(&mut self) -> bool {
        let longest = self.scenario.faults.jitter.clone().unwrap_or_default().longest;
        let total = Span(self.parts.iter().map(|part| part.length.0).sum()).min(longest);
        let candidates = self.parts.last().into_iter().chain(self.parts.iter().max_by_key(|part| part.length));
        let mut candidates: Vec<Part> =
            candidates.map(|part| Part { length: part.delay.map_or(part.length, |_| total), ..*part }).collect();
        candidates.dedup();
        let first = *order_of(&mut self.best.plan.clone());
        let mut orders = [first].into_iter().chain((0..RETRIES).map(Seed));
        let has_failed = orders.any(|order| candidates.iter().any(|&part| self.fails_under(order, &[part])));
        if has_failed && *order_of(&mut self.best.plan.clone()) != first {
            // The other order may be enough by itself.
            self.fails_with(&[]);
        }
        has_failed
    }

    /// Tries whether one late thread is enough where a whole process has stood still.
    fn try_single_threads(&mut self) {
        if self.best.outcome.delays.iter().any(|delay| delay.whole_process) {
            let original = self.original.clone();
            for entry in &mut self.original.timeline {
                if let Fault::Jitter(jitter) = &mut entry.kind {
                    jitter.whole_process = false;
                }
            }
            if !self.fails_with(&self.parts.clone()) {
                self.original = original;
            }
        }
    }

    fn shorten_delays(&mut self) {
        let count = self.parts.len();
        let group = if count > FEW { count } else { 1 };
        for first in (0..count).step_by(group) {
            let (parts, range) = (self.parts.clone(), first..first + group);
            let longest = parts[range.clone()].iter().map(|part| part.length).max().unwrap_or_default();
            let lengths = lengths_below(longest);
            self.bisect(lengths.len(), &|index| {
                let mut shorter = parts.clone();
                for part in &mut shorter[range.clone()] {
                    // Delays that shrink in proportion end in the same order.
                    let length = u128::from(part.length.0) * u128::from(lengths[index].0) / u128::from(longest.0);
                    part.length = Span(length as u64);
                }
                shorter
            });
        }
    }
}
