//! Measures how the chance of a failure grows during a run.
//!
//! A branch is the same as the run up to an instant. From there on it has other random draws, and no further fault
//! begins. The share of branches that still fail shows when the failure became inevitable.
//!
//! Shrinking finds its point of no return with the same branches and counts, but keeps the later faults.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};

use serde::Serialize;

use crate::parallel::parallel;
use crate::runner::{RunOptions, Runner};
use seedstorm_base::rng::Seed;
use seedstorm_base::time::Time;
use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::fault::{FaultPlan, Reseed};

/// How many branches an instant gets at least before there are more instants, and how many instants there are at most.
const LEAST_BRANCHES: u64 = 4;
const MOST_INSTANTS: u64 = 32;

/// How many of the branches from an instant have failed like the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Chance {
    /// The instant.
    pub at: Time,
    /// The number of branches.
    pub runs: u64,
    /// How many of them have violated the same property.
    pub failed: u64,
}

impl Chance {
    fn new(at: Time) -> Self {
        Self { at, runs: 0, failed: 0 }
    }

    fn record(&mut self, has_failed: bool) {
        self.runs += 1;
        self.failed += u64::from(has_failed);
    }

    /// Counts branches from an instant until the rest of all `runs` cannot change whether [most fail](Self::most_fail).
    /// Returns `None` if a branch gives no result.
    pub(crate) fn until_decided(at: Time, runs: u64, mut next_fails: impl FnMut() -> Option<bool>) -> Option<Self> {
        let mut chance = Self::new(at);
        while 2 * chance.failed <= runs && 2 * (chance.runs - chance.failed) < runs {
            chance.record(next_fails()?);
        }
        Some(chance)
    }

    /// Whether more than half of the branches have failed.
    pub(crate) fn most_fail(&self) -> bool {
        2 * self.failed > self.runs
    }

    /// The share of failures, in thousandths.
    #[must_use]
    pub fn per_mille(&self) -> u64 {
        self.failed * 1000 / self.runs.max(1)
    }
}

/// One of the numbered continuations of a run from an instant.
#[derive(Clone, Copy)]
pub struct Branch {
    pub(crate) at: Time,
    pub(crate) number: u64,
}

impl Branch {
    /// Gives a plan the random draws of this branch after its instant.
    pub(crate) fn redraw(self, plan: &mut FaultPlan) {
        plan.reseeds.extend(plan.reseed.replace(Reseed { at: self.at, seed: Seed(self.number) }));
    }
}

/// The run that branches leave.
#[derive(Clone, Copy)]
pub struct FailedRun<'a> {
    /// Its protocol.
    pub runner: &'a dyn Runner,
    /// Its scenario.
    pub scenario: &'a Scenario,
    /// The plan that it was given.
    pub plan: &'a FaultPlan,
    /// Its outcome.
    pub outcome: &'a Outcome,
}

impl FailedRun<'_> {
    /// When each fault began.
    fn onsets(&self) -> BTreeMap<&str, Time> {
        self.outcome.plan.timeline.iter().filter_map(|entry| Some((&*entry.id, entry.at?))).collect()
    }

    /// Just before the violation, on both sides of the faults that are nearest to it, and evenly spread instants.
    ///
    /// A violation that is found after the run may have its cause in a later fault, as when that loses a write.
    fn instants(&self, violation: Time, most: u64) -> Vec<Time> {
        let mut onsets: Vec<u64> = self.onsets().into_values().map(|at| at.0).collect();
        onsets.sort_by_key(|&at| (at.abs_diff(violation.0), at));
        onsets.truncate((most as usize - 1).max(2) / 2);
        let last = onsets.iter().copied().fold(violation.0.saturating_sub(1), u64::max);
        let (start, mut instants) = (self.plan.start().0.min(last), BTreeSet::from([violation.0.saturating_sub(1)]));
        instants.extend(onsets.into_iter().flat_map(|at| [at.saturating_sub(1), at]));
        let left = most.saturating_sub(instants.len() as u64);
        instants.extend((0..left).map(|step| start + (last - start) / left * step));
        instants.into_iter().map(Time).collect()
    }

    /// Whether a branch fails; `None` if it gives no result.
    fn fails(&self, branch: Branch, stop: &AtomicBool) -> Option<bool> {
        let (onsets, mut plan) = (self.onsets(), self.plan.clone());
        plan.timeline.retain(|entry| onsets.get(&*entry.id).is_some_and(|&began| began <= branch.at));
        branch.redraw(&mut plan);
        let run = || self.runner.run(self.scenario, plan, RunOptions { stop: Some(stop), ..RunOptions::default() });
        let result = catch_panic(run).ok()?.ok().filter(|result| !result.interrupted)?;
        let property = |outcome: &Outcome| outcome.violation.as_ref().map(|violation| violation.property.clone());
        Some(property(&result.outcome) == property(self.outcome))
    }

    /// Runs about this many branches, or fewer if `stop` is set before. The result does not depend on `jobs`.
    #[must_use]
    pub fn chances(&self, runs: u64, jobs: NonZeroUsize, stop: &AtomicBool) -> Vec<Chance> {
        let Some(violation) = &self.outcome.violation else { return Vec::new() };
        let instants = self.instants(violation.at, (runs / LEAST_BRANCHES).clamp(3, MOST_INSTANTS));
        let count = instants.len() as u64;
        let numbers = (0..(runs / count).max(1) * count).take_while(|_| !stop.load(Ordering::Relaxed));
        let run = |number: u64| {
            let place = (number % count) as usize;
            Some((place, self.fails(Branch { at: instants[place], number: number / count }, stop)?))
        };
        let mut chances: Vec<Chance> = instants.iter().copied().map(Chance::new).collect();
        for (place, has_failed) in parallel(jobs, numbers, run).into_iter().flatten() {
            chances[place].record(has_failed);
        }
        chances.retain(|chance| chance.runs > 0);
        chances
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stopping_early_gives_the_same_answer_as_running_all_branches() {
        for failures in 0..=u8::MAX {
            let mut results = (0..8).map(|bit| (failures >> bit) & 1 == 1);
            let chance = Chance::until_decided(Time::ZERO, 8, || results.next()).unwrap();
            assert_eq!(chance.most_fail(), failures.count_ones() > 4, "{failures:08b}");
        }
        assert_eq!(Chance::until_decided(Time::ZERO, 8, || Some(false)).unwrap().runs, 4);
    }
}
