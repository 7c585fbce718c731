//! Counts what the runs of a corpus case have shown, and decides on its status.

use std::collections::BTreeMap;

use seedstorm_base::rng::Ratio;
use seedstorm_kernel::scenario::{Expect, Scenario, ScenarioError};
use seedstorm_kernel::sim::{Failure, Outcome};
use seedstorm_model::fault::trigger::Unreached;
use seedstorm_model::fault::{FaultKind, FaultPlan};

use super::PROJECT_CHANGES;
use super::Search;
use super::identity::failures;
use crate::campaign::answer::failure_title;
use crate::campaign::suite::is_injected;
use crate::campaign::{CorpusSearch, CorpusStatus};

/// Maximum number of events in the runs of one case.
const EVENTS: u64 = 20_000_000;
/// The search ends if another failure has stopped this many runs, and no run has got further.
const MOST_BLOCKED: u64 = 16;
/// How many different other failures are mentioned.
const MOST_OTHERS: usize = 3;

pub(super) const REPLACE_FILE: &str =
    "if a fix has removed this situation, delete the file; otherwise find the failure again, and replace the file";

/// Why a run could not have shown the stored failure.
enum Obstacle {
    /// The suite no longer has this test.
    MissingTest(String),
    /// This test command or assertion has no result.
    Unchecked(String),
    Unreached(Unreached),
    NoEffect(FaultKind),
    OtherFailure,
}

/// What one run has shown.
#[derive(Default)]
pub(super) struct Observation {
    /// The stored failure, as it has occurred now.
    pub(super) failure: Option<Failure>,
    pub(super) failing_variation: Option<Box<(Scenario, FaultPlan, Outcome)>>,
    pub(super) is_moved: bool,
    /// Whether its faults were harsher than the stored ones, so that its result is ignored.
    is_harsher: bool,
    /// Whether its faults have struck, if the case has any.
    has_struck: Option<bool>,
    obstacle: Option<Obstacle>,
    others: Vec<String>,
    events: u64,
}

/// Why the faults of a run do not count as having struck, if they do not.
fn idle_fault(search: &Search<'_>, outcome: &Outcome) -> Option<Obstacle> {
    // Most faults of a reproducer have nothing to do with its failure.
    let needs_all = search.stored.verdict.is_none() && search.runner.has_anchors();
    if !needs_all && outcome.ledger.used().any(|line| line.took_effect > 0) {
        return None;
    }
    let idle = outcome.ledger.used().find(|line| line.planned > 0 && line.took_effect == 0);
    outcome.unreached.first().cloned().map(Obstacle::Unreached).or(idle.map(|line| Obstacle::NoEffect(line.kind)))
}

impl Observation {
    pub(super) fn of(search: &Search<'_>, outcome: &Outcome) -> Self {
        let Search { stored, failure: wanted, .. } = search;
        let idle = idle_fault(search, outcome);
        let has_struck = (!stored.plan.timeline.is_empty()).then_some(idle.is_none());
        let mut seen = Self { has_struck, events: outcome.events, ..Self::default() };
        // A fix may report the injected error instead of a wrong result. A suite does not count that as a failure.
        let mut is_excused = false;
        for failure in failures(outcome) {
            if wanted.recurs_as(&failure, outcome) {
                seen.failure.get_or_insert(failure);
            } else if stored.scenario.expect != Expect::Violates(failure.property.clone()) {
                let is_same_name = wanted.property() == Some(failure.property.as_str());
                is_excused |= is_same_name && wanted.is_of_suite() && is_injected(&failure.evidence);
                let difference = match (is_same_name, is_excused) {
                    (false, _) => "",
                    (true, true) => ", with the injected error",
                    (true, false) => ", with another assertion or error",
                };
                seen.others.push(format!("{}{difference}", failure_title(&failure.property, &failure.evidence)));
            }
        }
        let Some(property) = wanted.property() else { return seen };
        // The tests of a broken call may fail with the injected error, which does not keep its rule from being checked.
        if search.is_broken_call && outcome.violation.is_none() {
            seen.others.clear();
        }
        seen.obstacle =
            if let Some(test) = PROJECT_CHANGES.get().missing_tests(&stored.scenario, outcome).into_iter().next() {
                Some(Obstacle::MissingTest(test))
            } else if !seen.others.is_empty() && !is_excused && !wanted.has_passed_in(outcome) {
                Some(Obstacle::OtherFailure)
            } else if wanted.is_unchecked_in(outcome) {
                Some(Obstacle::Unchecked(property.to_owned()))
            } else {
                idle
            };
        seen
    }

    pub(super) fn of_harsher_run(outcome: &Outcome) -> Self {
        Self { is_harsher: true, events: outcome.events, ..Self::default() }
    }
}

/// Hands out the numbers of the runs, and takes their results in that order. Number 0 is the run as stored.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) counts: CorpusSearch,
    pub(super) failing_variation: Option<Box<(Scenario, FaultPlan, Outcome)>>,
    last_number: u64,
    last_started: u64,
    /// The number of the first run that is not counted yet, and the results that wait for it.
    awaited: u64,
    early: BTreeMap<u64, Result<Observation, ScenarioError>>,
    events: u64,
    /// Whether any run could have shown the failure.
    has_tested: bool,
    first_obstacle: Option<Obstacle>,
    failure: Option<Failure>,
    error: Option<ScenarioError>,
}

impl Tally {
    pub(super) fn new(tries: u64) -> Self {
        Self { last_number: tries, ..Self::default() }
    }

    pub(super) fn is_complete(&self) -> bool {
        let is_hopeless = match self.first_obstacle {
            _ if self.has_tested => false,
            Some(Obstacle::MissingTest(_)) => true,
            Some(Obstacle::OtherFailure) => {
                self.counts.runs >= MOST_BLOCKED && self.counts.failed_otherwise == self.counts.runs
            }
            _ => false,
        };
        self.failure.is_some() || self.error.is_some() || is_hopeless || self.events >= EVENTS
    }

    pub(super) fn next_number(&mut self) -> Option<u64> {
        self.last_started += 1;
        (!self.is_complete() && self.last_started <= self.last_number).then_some(self.last_started)
    }

    pub(super) fn add(&mut self, number: u64, seen: Result<Observation, ScenarioError>) {
        self.early.insert(number, seen);
        while !self.is_complete()
            && let Some(seen) = self.early.remove(&self.awaited)
        {
            self.awaited += 1;
            match seen {
                Ok(seen) => self.count(seen),
                Err(error) => self.error = Some(error),
            }
        }
    }

    fn count(&mut self, seen: Observation) {
        self.events += seen.events;
        if seen.is_harsher {
            return;
        }
        let counts = &mut self.counts;
        counts.runs += 1;
        counts.moved += u64::from(seen.is_moved);
        counts.struck = seen.has_struck.map(|has_struck| counts.struck.unwrap_or(0) + u64::from(has_struck));
        counts.failed_otherwise += u64::from(!seen.others.is_empty());
        for other in seen.others {
            if counts.other_failures.len() < MOST_OTHERS && !counts.other_failures.contains(&other) {
                counts.other_failures.push(other);
            }
        }
        self.has_tested |= seen.obstacle.is_none();
        self.first_obstacle = self.first_obstacle.take().or(seen.obstacle);
        (self.failure, self.failing_variation) = (seen.failure, seen.failing_variation);
        counts.title = self.failure.as_ref().map(|it| failure_title(&it.property, &it.evidence).to_owned());
    }

    pub(super) fn status(&self, broke_in: Option<Ratio>) -> Result<CorpusStatus, ScenarioError> {
        const RENAME: &str = "if it was renamed, change its name in the file; if it was removed, delete the file";
        if let Some(error) = &self.error {
            return Err(error.clone());
        }
        if let Some(Failure { property, kind, .. }) = self.failure.clone() {
            return Ok(CorpusStatus::Broken { property, kind });
        }
        let (reason, remedy) = match self.first_obstacle.as_ref().filter(|_| !self.has_tested) {
            None => return Ok(CorpusStatus::NotReproduced { tries: self.counts.runs - 1, broke_in }),
            Some(Obstacle::MissingTest(name)) => (format!("the test {name} did not run"), RENAME),
            Some(Obstacle::Unchecked(name)) => (format!("`{name}` did not run, or checked nothing"), RENAME),
            Some(Obstacle::Unreached(unreached)) => (unreached.to_string(), REPLACE_FILE),
            Some(Obstacle::NoEffect(kind)) => (format!("no {kind} took effect"), REPLACE_FILE),
            Some(Obstacle::OtherFailure) => (
                "another failure comes first".to_owned(),
                "run or replay the file to see that failure, and then fix it or replace the file",
            ),
        };
        Ok(CorpusStatus::Stale { reason, remedy: remedy.to_owned() })
    }
}
