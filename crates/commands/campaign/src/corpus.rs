//! Checks whether a stored failure still occurs in today's code.
//!
//! After any change of the code, the same seeds lead to another run, and a fault on the clock meets another part of the
//! test. So a case first runs as it was stored, and then in variations: with other seeds, and with its faults at other
//! places. The variations are numbered, and their results are taken in order, so the number of threads does not matter.

mod identity;
mod period;
mod tally;
mod variations;

use std::iter;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_kernel::sim::{Failure, Outcome};
use seedstorm_model::fault::FaultPlan;

use crate::campaign::{CorpusCase, CorpusStatus};
use crate::parallel::parallel;
use crate::runner::{RunOptions, Runner};
use crate::slot::{General, Slot};
use identity::StoredFailure;
pub use period::Period;
use tally::{Observation, Tally};
use variations::{Variation, Variations, follows_start};

/// Maximum number of variations of a case.
const TRIES: u64 = 200;
/// The same for programs, which also need runs without faults to show where the test is active.
const TRIES_OF_PROGRAMS: u64 = 160;
/// The same if no fault is on the clock, and the failure is not known to be rare.
const TRIES_OF_TIED: u64 = 40;
/// The same for a test of a suite, because each run may have all tests.
const TRIES_OF_SUITE: u64 = 30;
/// The same for a broken call, whose fault is aimed at its call in today's code.
const TRIES_OF_CALL: u64 = 1;

/// A reproducer or a shrunk scenario, ready to run.
#[derive(Clone, Debug)]
pub struct StoredCase {
    /// The name of its file.
    pub file: String,
    /// Its completed scenario.
    pub scenario: Scenario,
    /// Its plan.
    pub plan: FaultPlan,
    /// The failure of a reproducer.
    pub verdict: Option<Failure>,
}

/// What has become of a stored broken call in the project as it is now.
pub enum Renewed {
    /// The run that breaks the same call now. A run without a broken call stays as it is. The notes say what has
    /// changed.
    Aimed(Box<(Scenario, FaultPlan)>, Vec<String>),
    /// There is no such run.
    Gone {
        /// The reason.
        why: String,
        /// Whether that is a failure of the project, and not just a change.
        is_error: bool,
    },
    /// `stop` was set.
    Stopped,
}

/// Follows the changes of a project, so that its stored cases still test it.
pub trait ProjectChanges: Sync {
    /// Aims a broken call anew.
    ///
    /// # Errors
    /// The settings are invalid.
    fn renew(
        &self,
        _runner: &dyn Runner,
        scenario: &Scenario,
        plan: &FaultPlan,
        _stop: &AtomicBool,
    ) -> Result<Renewed, ScenarioError> {
        Ok(Renewed::Aimed(Box::new((scenario.clone(), plan.clone())), Vec::new()))
    }

    /// When faults may strike today. Returns `None` unless that follows a test.
    fn period(&self, _runner: &dyn Runner, _case: &StoredCase) -> Option<Period> {
        None
    }

    /// The tests that a scenario names, and that its run has not had.
    fn missing_tests(&self, _scenario: &Scenario, _outcome: &Outcome) -> Vec<String> {
        Vec::new()
    }
}

impl ProjectChanges for General {}

/// How this program follows changes.
pub static PROJECT_CHANGES: Slot<dyn ProjectChanges> = Slot::new(&General);

/// The result of a case.
#[derive(Debug)]
pub struct CheckedCase {
    /// What the reports show.
    pub case: CorpusCase,
    /// The run as it was stored, unless the case was stale before that.
    pub as_stored: Option<Outcome>,
    /// The variation that has shown the failure, if the run as stored has not.
    pub failing_variation: Option<Box<(Scenario, FaultPlan, Outcome)>>,
}

/// Searches for the stored failure on this many threads. Returns `None` if `stop` ends the search.
///
/// # Errors
/// The case cannot be run.
pub fn check(
    runner: &dyn Runner,
    mut stored: StoredCase,
    jobs: NonZeroUsize,
    stop: &AtomicBool,
) -> Result<Option<CheckedCase>, ScenarioError> {
    let failure = StoredFailure::of(&stored);
    let (file, was) = (stored.file.clone(), failure.property().map(str::to_owned));
    let (mut is_reaimed, mut notes) = (false, Vec::new());
    let is_broken_call = runner.testing(&stored.scenario).is_stepped;
    if is_broken_call {
        match PROJECT_CHANGES.get().renew(runner, &stored.scenario, &stored.plan, stop)? {
            Renewed::Aimed(aimed, changes) => {
                notes = changes;
                is_reaimed = aimed.0 != stored.scenario || aimed.1 != stored.plan;
                (stored.scenario, stored.plan) = *aimed;
            }
            Renewed::Gone { why, is_error: true } => return Err(ScenarioError::new("", why)),
            Renewed::Gone { why, .. } => {
                let now = CorpusStatus::Stale { reason: why, remedy: tally::REPLACE_FILE.to_owned() };
                let case = CorpusCase { file, was, now, search: None, notes };
                return Ok(Some(CheckedCase { case, as_stored: None, failing_variation: None }));
            }
            Renewed::Stopped => return Ok(None),
        }
    }
    let search = Search { runner, stored: &stored, is_broken_call, failure, stop };
    let as_stored = search.run(&stored.scenario, &stored.plan)?;
    let mut tally = Tally::new(search.most_tries());
    let mut seen = Observation::of(&search, &as_stored);
    if is_reaimed && seen.failure.is_some() {
        seen.failing_variation = Some(Box::new((stored.scenario.clone(), stored.plan.clone(), as_stored.clone())));
    }
    tally.add(0, Ok(seen));
    if !tally.is_complete() && !search.is_stopped() {
        tally = search.run_variations(&Variations::new(&search, &as_stored), tally, jobs);
    }
    if search.is_stopped() {
        return Ok(None);
    }
    let now = tally.status(stored.scenario.broke_in)?;
    let case = CorpusCase { file, was, now, search: Some(tally.counts), notes };
    Ok(Some(CheckedCase { case, as_stored: Some(as_stored), failing_variation: tally.failing_variation }))
}

/// What all runs of one case share.
struct Search<'a> {
    runner: &'a dyn Runner,
    stored: &'a StoredCase,
    is_broken_call: bool,
    failure: StoredFailure,
    stop: &'a AtomicBool,
}

impl Search<'_> {
    fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    fn most_tries(&self) -> u64 {
        let StoredCase { scenario, plan, .. } = self.stored;
        let is_tied = plan.timeline.iter().all(|entry| entry.at.is_none() && !follows_start(entry));
        let is_frequent = scenario.broke_in.map_or(!plan.timeline.is_empty(), |share| share.as_fraction() >= 0.5);
        if self.is_broken_call {
            TRIES_OF_CALL
        } else if self.failure.is_of_suite() {
            TRIES_OF_SUITE
        } else if !self.runner.capabilities().has_expensive_runs {
            TRIES
        } else if is_tied && is_frequent {
            TRIES_OF_TIED
        } else {
            TRIES_OF_PROGRAMS
        }
    }

    fn options(&self) -> RunOptions<'_> {
        RunOptions { stop: Some(self.stop), ..RunOptions::default() }
    }

    fn run(&self, scenario: &Scenario, plan: &FaultPlan) -> Result<Outcome, ScenarioError> {
        match catch_panic(|| self.runner.run(scenario, plan.clone(), self.options())) {
            Ok(result) => Ok(result?.outcome),
            Err(panic) => Err(ScenarioError::new("", format!("before its first event it {}", panic.evidence()))),
        }
    }

    fn observe(&self, variations: &Variations<'_>, number: u64) -> Result<Observation, ScenarioError> {
        let Variation { scenario, plan, is_moved } = variations.numbered(number);
        let outcome = self.run(&scenario, &plan)?;
        if is_moved && !variations.allow(&outcome.plan) {
            return Ok(Observation::of_harsher_run(&outcome));
        }
        let mut seen = Observation::of(self, &outcome);
        seen.is_moved = is_moved;
        seen.failing_variation = seen.failure.is_some().then(|| Box::new((scenario, plan, outcome)));
        Ok(seen)
    }

    fn run_variations(&self, variations: &Variations<'_>, tally: Tally, jobs: NonZeroUsize) -> Tally {
        let tally = Mutex::new(tally);
        let lock = || tally.lock().unwrap_or_else(PoisonError::into_inner);
        let next = || lock().next_number().filter(|_| !self.is_stopped());
        let jobs = NonZeroUsize::new(self.most_tries() as usize).unwrap_or(NonZeroUsize::MIN).min(jobs);
        parallel(jobs, iter::from_fn(next), |number| {
            let seen = self.observe(variations, number);
            lock().add(number, seen);
        });
        tally.into_inner().unwrap_or_else(PoisonError::into_inner)
    }
}
