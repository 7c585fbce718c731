//! The trial run of a suite, which completes its scenario.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use seedstorm_application::large_suite::{Extent, LargeSuite};
use seedstorm_application::settings::FaultLevel;
use seedstorm_application::stored::set_fault_level;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::Job;
use seedstorm_cli::pipeline::budget::TimeLimit;
use seedstorm_cli::pipeline::campaign::Campaign;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::events::Event;
use seedstorm_cli::terminal::stop_timer::StopTimer;
use seedstorm_kernel::activity::{self, EndedTests};
use seedstorm_kernel::scenario::{Scenario, ScenarioError};

use super::events::{SuiteEvent, SuiteListener, TRIAL_RUN};
use super::suite::{Suite, SuiteFaults};

/// If a suite does not fit into the default time, its seeds run one in this many of the tests that have.
const SEEDS_RUN_ONE_IN: usize = 5;

/// Tests that pass for this long without a request belong to a suite that is merely too long for its limit.
const SHORTEST_PASS: Duration = Duration::from_secs(60);

/// What the trial run has shown.
#[derive(Default)]
pub(super) struct Trial<'a> {
    /// The job that it has completed. It is `None` if the run was cancelled.
    pub(super) job: Option<Job<'a>>,
    /// Whether it has ended after the first tests, so that the seeds need a trial run of their own.
    is_partial: bool,
    pub(super) is_cancelled: bool,
    pub(super) took: Duration,
    pub(super) tests: EndedTests,
}

impl Trial<'_> {
    /// Whether it has passed as a suite without calls does, so that a lack of attempts is not vacuous. It ends with the
    /// first test that passes after a request, so of two that have passed, one has needed none. A longer limit never
    /// takes this back.
    pub(super) fn has_passed_without_calls(&self) -> bool {
        let is_whole = !self.is_cancelled && !self.is_partial;
        self.tests.len() - self.tests.failed().count() >= 2 && (is_whole || self.took >= SHORTEST_PASS)
    }
}

/// Completes a scenario, unless the time limit or an interrupt cancels that. The default limit waits for a first test,
/// because the command would otherwise have no result at all.
fn complete(
    (campaign, suite): (&Campaign<'_>, &Suite),
    job: &Job<'_>,
    limit: TimeLimit,
) -> (Option<Result<Scenario, ScenarioError>>, EndedTests) {
    let tests = Arc::new(Mutex::new(EndedTests::default()));
    let (ended, clock, is_stated) = (Arc::clone(&tests), campaign.clock.clone(), suite.has_stated_limit);
    let timer = StopTimer::when(move || {
        let has_test = !ended.lock().unwrap_or_else(PoisonError::into_inner).is_empty();
        let is_late = matches!(limit, TimeLimit::Strict(deadline) if (clock.now)() >= deadline);
        is_late && (is_stated || has_test) || clock.interrupt.load(Ordering::Relaxed)
    });
    let prepare = || job.prepare(Seed(campaign.options.sample.first)).map(|(scenario, _)| scenario);
    let result = activity::noting_tests(&tests, || activity::cancellable(Some(timer.flag()), prepare));
    let is_cancelled = result.is_err() && timer.has_fired() || campaign.clock.interrupt.load(Ordering::Relaxed);
    let tests = tests.lock().unwrap_or_else(PoisonError::into_inner).clone();
    ((!is_cancelled).then_some(result), tests)
}

/// Runs a suite without faults. If calls are to be broken, that ends with the first test that passes after a request,
/// because the recording runs all tests anyway.
pub(super) fn run<'a>(
    campaign: &mut Campaign<'a>,
    suite: &Suite,
    listener: &dyn SuiteListener,
) -> Result<Trial<'a>, CliError> {
    listener.on(Event::Began(TRIAL_RUN));
    let (mut job, began) = (campaign.job.clone(), (campaign.clock.now)());
    let end_after = |job: &mut Job<'_>, tests: usize, needs_requests: bool| {
        let params = &mut job.document.value_mut()["params"];
        (params["trial_tests"], params["short_trial"]) = (tests.into(), needs_requests.into());
    };
    if suite.faults.breaks_calls() {
        end_after(&mut job, 1, true);
    }
    let (mut completed, tests) = complete((campaign, suite), &job, campaign.limit);
    if completed.is_none() && !suite.has_stated_limit && !campaign.clock.interrupt.load(Ordering::Relaxed) {
        let up_to_failure = tests.failed().map(|(position, _)| position + 1).min().unwrap_or(1);
        end_after(&mut job, up_to_failure.max(tests.len() / SEEDS_RUN_ONE_IN), false);
        completed = complete((campaign, suite), &job, TimeLimit::None).0;
    }
    let took = (campaign.clock.now)().saturating_duration_since(began);
    let Some(scenario) = completed.transpose()? else {
        return Ok(Trial { is_cancelled: true, took, tests, ..Trial::default() });
    };
    listener.on_suite(SuiteEvent::TrialRunEnded { stated: &job.document, completed: &scenario });
    if let SuiteFaults::Preset(level) = &suite.faults
        && scenario.faults.kinds().next().is_none()
    {
        listener.on_suite(SuiteEvent::NoServiceToStrike { level });
        set_fault_level(&mut job.document, FaultLevel::Timing);
    }
    let is_partial = LargeSuite::of_scenario(&scenario).is_some_and(|it| matches!(it.extent, Extent::Begun(_)));
    if !is_partial {
        campaign.job = job.clone();
    }
    Ok(Trial { job: Some(job), is_partial, is_cancelled: false, took, tests })
}
