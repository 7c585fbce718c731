//! Records the tests without faults, one request at a time, and keeps snapshots on the way.

use std::any::Any;
use std::sync::Arc;
use std::time::{Duration, Instant};

use seedstorm_application::lifecycle::Lifecycle;
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::live::LiveRun;
use seedstorm_kernel::sim::Outcome;
use seedstorm_oracle::experiment::Stepping;
use seedstorm_oracle::parts::Parts;
use seedstorm_oracle::reference::{Reference, TOLERATED};
use seedstorm_oracle::stepper::Stepper;

use super::runs::{Halt, Runs, lifecycle};
use super::trunk::{Trunk, has_begun};
use super::tuning::{SHORT_SETTLE, WALK_PER_SNAPSHOT};

/// What a recording has shown, or its first part.
#[derive(Clone)]
pub(super) struct Recorded {
    pub(super) reference: Arc<Reference>,
    pub(super) is_whole: bool,
    /// The assertion that fails in it, if any.
    pub(super) failed_assertion: Option<String>,
}

/// A recording in progress.
pub(super) struct Walk {
    run: Box<dyn LiveRun>,
    pub(super) parts: Parts,
    /// How many steps have begun, and how many tests have ended.
    pub(super) steps: usize,
    pub(super) tests: usize,
    /// The tests that have failed since the walker has last looked.
    pub(super) failed_tests: Vec<Arc<str>>,
    /// How much longer it walks before it takes a snapshot that no route needs.
    until_snapshot: Duration,
}

fn stepper(driver: &dyn Any) -> Option<&Stepper> {
    driver.downcast_ref().and_then(Lifecycle::stepper)
}

impl Walk {
    pub(super) fn begin(runs: &Runs<'_>) -> Result<Self, Halt> {
        let mut run = runs.start()?;
        lifecycle(&mut *run).record_reference();
        let (parts, until_snapshot) = Default::default();
        Ok(Self { run, parts, steps: 0, tests: 0, failed_tests: Vec::new(), until_snapshot })
    }

    /// Goes on until a step begins or a test ends. Returns `false` if the tests are over.
    pub(super) fn advance(&mut self, trunk: &mut Trunk<'_>) -> Result<bool, Halt> {
        let (step, tests, began) = (self.steps, self.tests, Instant::now());
        let is_there =
            |driver: &dyn Any| has_begun(driver, step) || stepper(driver).is_some_and(|it| it.ended_tests() > tests);
        let is_there = trunk.runs.run_until(&mut *self.run, &is_there)?;
        self.until_snapshot = self.until_snapshot.saturating_sub(began.elapsed());
        let Some(stepper) = stepper(self.run.driver()).filter(|it| is_there && it.is_recording_tests()) else {
            return Ok(false);
        };
        self.failed_tests.extend(stepper.failures_after(tests).cloned());
        self.tests = stepper.ended_tests();
        if stepper.steps_begun() <= step {
            return Ok(true);
        }
        self.steps += 1;
        // Further snapshots could displace the one at the first new route, which is about to be used.
        let is_wanted = !self.parts.has_new_route(stepper)
            && (self.parts.may_reach_new_route(stepper) || self.until_snapshot.is_zero());
        if is_wanted && stepper.steps_begun() == self.steps {
            let began = Instant::now();
            trunk.keep(step, &mut *self.run);
            // Real time may have chosen this step, so it must not show in the results.
            trunk.refusal.take();
            self.until_snapshot = began.elapsed() * WALK_PER_SNAPSHOT;
        }
        Ok(true)
    }

    /// What has been recorded so far, if a part ends here.
    pub(super) fn part(&mut self) -> Option<Recorded> {
        if !self.parts.is_due(stepper(self.run.driver())?) {
            return None;
        }
        Some(Recorded { reference: self.so_far()?.into(), is_whole: false, failed_assertion: None })
    }

    pub(super) fn so_far(&mut self) -> Option<Reference> {
        lifecycle(&mut *self.run).record_so_far().map(Reference::new)
    }

    /// Records what follows the tests.
    pub(super) fn end(self, runs: &Runs<'_>) -> Result<Recorded, Halt> {
        match runs.run_to_end(self.run)? {
            (Outcome { violation: Some(it), .. }, _, None) => {
                Err(Halt::Failed(format!("without any fault, {}", it.evidence)))
            }
            (outcome, record, _) => Ok(Recorded {
                reference: Reference::new(record).into(),
                is_whole: true,
                failed_assertion: outcome.violation.map(|it| it.property),
            }),
        }
    }
}

/// Records a whole suite without a pause.
pub(super) fn record(trunk: &mut Trunk<'_>) -> Result<Recorded, Halt> {
    let mut walk = Walk::begin(&trunk.runs)?;
    while walk.advance(trunk)? {}
    walk.end(&trunk.runs)
}

/// Records a suite again with other settings than those of `runs`. Returns that recording if it is better.
pub(super) fn improve<'a>(runs: &Runs<'a>, first: &Reference) -> Result<Option<(Trunk<'a>, Recorded)>, Halt> {
    let (failed, all) = first.failures();
    let try_with = |stepping: Stepping, is_good: &dyn Fn(usize, usize) -> bool| {
        let mut trunk = Trunk::new(runs.with(stepping));
        match record(&mut trunk) {
            Ok(recorded) => {
                let (now_failed, now_all) = recorded.reference.failures();
                Ok(is_good(now_failed, now_all).then_some((trunk, recorded)))
            }
            Err(Halt::Failed(_)) => Ok(None),
            Err(Halt::Stopped) => Err(Halt::Stopped),
        }
    };
    let mut best = None;
    // PyMySQL and libpq prefer TLS, and MySQL 8 makes a certificate by itself.
    if !first.required_tls().is_empty() {
        let stepping = Stepping { hides_tls: true, ..runs.stepping.clone() };
        best = try_with(stepping, &|now_failed, now_all| now_failed <= failed && now_all >= all)?;
    }
    // Long freezes expire sessions and leases.
    if failed * TOLERATED > all {
        let stepping = best.as_ref().map_or(&runs.stepping, |(trunk, _)| &trunk.runs.stepping).clone();
        let stepping = Stepping { idle: Span::ZERO, settle: SHORT_SETTLE, ..stepping };
        best = try_with(stepping, &|now_failed, _| failed.saturating_sub(now_failed) * TOLERATED > all)?.or(best);
    }
    Ok(best)
}
