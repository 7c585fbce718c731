//! The stages that run seeds. Each finding is saved and reported as soon as its first run has failed, because the
//! campaign may go on for long, and may be killed before it ends.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use seedstorm_application::large_suite::{Extent, LargeSuite};
use seedstorm_base::rng::Seed;
use seedstorm_campaign::accept::{FLAKY_TEST, lists, lists_test};
use seedstorm_campaign::calls::SeedEnd;
use seedstorm_campaign::campaign::suite::select_test;
use seedstorm_campaign::campaign::{
    self, CampaignOptions, CampaignOutcome, CoverageGap, FailingRun, Finding, GuidedSearch, ProgressListener, Recheck,
    RestartExample, RestartWarning, SeedResult, StopReason,
};
use seedstorm_kernel::activity;
use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::scenario::{Reproducer, Scenario};
use seedstorm_kernel::sim::{Failure, FailureIdentity};
use seedstorm_model::fault::FaultPlan;
use seedstorm_oracle::results::Gap;

use super::broken_calls::BrokenCalls;
use super::campaign::{Campaign, FIRST_SEEDS};
use super::case::{Case, Kind, Pipeline};
use super::follow_up::panicked_at_start;
use super::reproducer_file::reproducer_of;
use crate::terminal::error::CliError;
use crate::terminal::events::{Activity, Event};
use crate::terminal::test_process;

/// If a suite is broken, hundreds of its tests fail at once. The final report has them all.
const MOST_OF_ONE_RUN: usize = 10;

pub(super) struct Seeds<'a> {
    campaign: &'a Campaign<'a>,
    pipeline: &'a Pipeline<'a>,
    pub(super) guided: Option<GuidedSearch>,
    reported: Mutex<BTreeSet<FailureIdentity>>,
    /// The outcome of the seeds that have run during the search.
    first: Mutex<Option<CampaignOutcome>>,
    /// It is set when the trial run of a suite's seeds has ended, and says whether that suite is large.
    pub(super) tried: OnceLock<Option<LargeSuite>>,
}

/// Whether these seeds leave nothing to run.
fn is_final(outcome: &CampaignOutcome) -> bool {
    matches!(outcome.end, StopReason::FailFast | StopReason::NothingPassed) || outcome.failed.is_some()
}

/// Whether they leave no call to break.
fn ends_search(outcome: &CampaignOutcome) -> bool {
    is_final(outcome) || matches!(CoverageGap::of_suite(&outcome.tally)[..], [CoverageGap::Tests { .. }])
}

impl<'a> Seeds<'a> {
    pub(super) fn new(campaign: &'a Campaign<'a>, pipeline: &'a Pipeline<'a>) -> Self {
        let first = Seed(campaign.options.seeds.start);
        let guided = campaign.is_guided.then(|| GuidedSearch::of(pipeline.job, first)).flatten();
        Self { campaign, pipeline, guided, reported: Mutex::default(), first: Mutex::default(), tried: OnceLock::new() }
    }

    fn first_seeds(&self) -> Range<u64> {
        let all = &self.campaign.options.seeds;
        all.start..all.end.min(all.start.saturating_add(FIRST_SEEDS))
    }

    fn first(&self) -> MutexGuard<'_, Option<CampaignOutcome>> {
        self.first.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn large_suite(&self) -> Option<&LargeSuite> {
        self.tried.get()?.as_ref()
    }

    fn has_time(&self) -> bool {
        self.pipeline.budget.time_for_seeds() != Some(Duration::ZERO) && !self.pipeline.budget.is_interrupted()
    }

    /// Runs the next of the first seeds, during the search. A large suite gets only one, because a seed of the whole
    /// suite may take all the time.
    pub(super) fn run_next(&self) -> SeedEnd {
        let (all, earlier) = (self.first_seeds(), self.first().take());
        let next = self.next_after(earlier.as_ref());
        let mut outcome = self.run(next..all.end.min(next.saturating_add(1)), NonZeroUsize::MIN);
        let is_cut_off = outcome.tally.runs == 0;
        let is_large = self.large_suite().is_some_and(|suite| matches!(suite.extent, Extent::Begun(_)));
        let is_doubtful = !outcome.tally.findings.is_empty() || !CoverageGap::of_suite(&outcome.tally).is_empty();
        if let Some(mut earlier) = earlier {
            earlier.extend(outcome);
            outcome = earlier;
        } else if is_doubtful && !is_large && next + 1 < all.end && self.has_time() && !is_final(&outcome) {
            // Only one campaign over all of them can tell that nothing passes.
            let again = self.run(all.clone(), NonZeroUsize::MIN);
            if again.tally.runs > 0 {
                outcome = again;
            }
        }
        if outcome.end == StopReason::NothingPassed {
            self.pipeline.listener.on(Event::NoTestPassed);
        }
        let end = if ends_search(&outcome) {
            SeedEnd::EndsSearch
        } else if is_cut_off || is_large || self.next_after(Some(&outcome)) >= all.end {
            SeedEnd::Enough
        } else {
            SeedEnd::More
        };
        *self.first() = Some(outcome);
        end
    }

    fn next_after(&self, outcome: Option<&CampaignOutcome>) -> u64 {
        outcome.and_then(|it| it.seeds.last()).map_or(self.campaign.options.seeds.start, |[_, end]| *end)
    }

    pub(super) fn have_ended_search(&self) -> bool {
        self.first().as_ref().is_some_and(ends_search)
    }

    /// Runs the seeds that have not run yet. After calls were broken, more than the first ones take an option that
    /// asks for them.
    pub(super) fn run_rest(&self, calls: &BrokenCalls) -> CampaignOutcome {
        let (Campaign { options, suite, .. }, first) = (self.campaign, self.first().take());
        let needs_timing = match &calls.results {
            Some(results) => {
                results.has_reference && (results.points.is_empty() || results.gaps.contains(&Gap::InProcess))
            }
            None => first.is_none(),
        };
        if needs_timing && first.is_none() {
            return self.run(options.seeds.clone(), options.jobs);
        }
        let runs_all = needs_timing || suite.as_ref().is_some_and(|suite| suite.runs_all_seeds);
        let seeds = self.next_after(first.as_ref())..if runs_all { options.seeds.end } else { self.first_seeds().end };
        let mut outcome = first.unwrap_or_else(|| self.run(0..0, NonZeroUsize::MIN));
        let is_stopped = is_final(&outcome) || options.fail_fast && calls.has_violation;
        if !is_stopped && !seeds.is_empty() && self.has_time() {
            outcome.extend(self.run(seeds, options.jobs));
        }
        outcome
    }

    /// Makes the trial run of a suite, unless the search has made the same one.
    fn complete_scenario(&self, stop: &AtomicBool) {
        let first = Seed(self.campaign.options.sample.first);
        if self.campaign.suite.is_some()
            && self.tried.get().is_none()
            && let Ok((scenario, _)) = activity::cancellable(Some(stop), || self.pipeline.job.prepare(first))
        {
            self.tried.get_or_init(|| LargeSuite::of_scenario(&scenario));
        }
    }

    fn run(&self, seeds: Range<u64>, jobs: NonZeroUsize) -> CampaignOutcome {
        let Pipeline { job, budget, listener, .. } = self.pipeline;
        listener.on(Event::Began(Activity::Seeds));
        let deadline = budget.time_for_seeds().map(|time| Instant::now() + time);
        let mut options = CampaignOptions { seeds, deadline, jobs, ..self.campaign.options.clone() };
        // A test harness may be unable to start another process.
        let place = if job.is_expensive() && !test_process::is_test() { Recheck::InSubprocess } else { Recheck::Here };
        budget.with_seeds(|stop| {
            if !options.seeds.is_empty() {
                self.complete_scenario(stop);
            }
            if self.large_suite().is_some() && self.campaign.suite.as_ref().is_some_and(|suite| !suite.must_recheck) {
                options.sample.one_in = 0;
                budget.note_no_recheck();
            }
            campaign::run_rechecking((job, self.guided.as_ref()), &options, place, (stop, self))
        })
    }

    /// The scenario and the plan of a seed, or of the branch with this number.
    fn run_of(&self, seed: Seed, branch: Option<u64>) -> Result<(Scenario, FaultPlan), CliError> {
        match branch.and_then(|branch| self.guided.as_ref()?.run_of(branch)) {
            Some(run) => Ok(run),
            None => Ok(catch_panic(|| self.pipeline.job.prepare(seed)).map_err(|it| panicked_at_start(seed, &it))??),
        }
    }

    /// Saves a run for each reason of a service's exits. A directory that is not writable must not fail a gate that
    /// passes, and the warning still names the seed.
    pub(super) fn save_exits(&self, RestartWarning { service, reasons, .. }: &mut RestartWarning) {
        for example in reasons {
            let RestartExample { seed, branch, digest, events, failure, .. } = example.clone();
            let saved = self.run_of(seed, branch).and_then(|(scenario, plan)| {
                let run = reproducer_of(self.pipeline.job.runner, seed, (&scenario, &plan), (failure, digest, events));
                self.pipeline.save_exit(service, &Reproducer { seed: branch.is_none().then_some(seed), ..run })
            });
            match saved {
                Ok((path, replay)) => (example.reproducer, example.replay) = (Some(path), Some(replay)),
                Err(error) => self.pipeline.listener.on(Event::NotSaved(&error.message)),
            }
        }
    }

    /// Saves the cheapest run of a finding, without repeating it.
    pub(super) fn save(&self, finding: &Finding) -> Result<Case, CliError> {
        let (job, FailingRun { seed, branch, events, digest, at, evidence, .. }) =
            (self.pipeline.job, finding.cheapest.clone());
        let (mut scenario, plan) = self.run_of(seed, branch)?;
        let failure = Failure { property: finding.name().to_owned(), kind: finding.shape.fault, at, evidence };
        select_test(&mut scenario, &failure)?;
        let reproducer = reproducer_of(job.runner, seed, (&scenario, &plan), (Some(failure), digest, events));
        let reproducer = Reproducer { seed: branch.is_none().then_some(seed), ..reproducer };
        // Only the runs of a suite have a longest delay.
        let is_test = finding.cheapest.delay.is_some();
        let kind = if is_test { Kind::Test(Box::new(finding.clone())) } else { Kind::Run { seed, branch } };
        self.pipeline.save(kind, &self.pipeline.name_of(&reproducer), reproducer)
    }

    fn report(&self, finding: &Finding) {
        if self.reported.lock().unwrap_or_else(PoisonError::into_inner).insert(finding.identity()) {
            // An error comes again, and is reported, when the findings are saved after the search.
            let kept = self.save(finding).ok().map(|case| case.kept);
            self.pipeline.listener.on(Event::RunFailed { file: self.pipeline.file(), finding, kept: kept.as_ref() });
        }
    }
}

impl ProgressListener for Seeds<'_> {
    fn run_finished(&self, has_failed: bool) {
        self.pipeline.listener.on(Event::RunFinished { has_failed });
        self.pipeline.budget.note_run(has_failed);
    }

    fn run_failed(&self, run: &SeedResult) {
        let (findings, accepted) = (run.findings(), self.campaign.accepted());
        if findings.iter().any(|finding| lists(accepted, &format!("{FLAKY_TEST} {}", finding.name()))) {
            self.pipeline.budget.note_flaky_test();
        }
        let new = findings.iter().filter(|finding| !lists_test(accepted, finding.name()));
        new.take(MOST_OF_ONE_RUN).for_each(|finding| self.report(finding));
    }

    fn accepts(&self, run: &SeedResult) -> bool {
        let accepted = self.campaign.accepted();
        !accepted.is_empty() && run.findings().iter().all(|finding| lists_test(accepted, finding.name()))
    }

    fn branch_failed(&self, finding: &Finding) {
        self.report(finding);
        self.pipeline.budget.note_run(true);
    }
}
