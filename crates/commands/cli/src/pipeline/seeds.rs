//! The stages that run seeds. Each finding is saved and reported as soon as its first run has failed, because the
//! campaign may go on for long, and may be killed before it ends.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use seedstorm_application::large_suite::Extent;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::accept::{FLAKY_TEST, lists, lists_test};
use seedstorm_campaign::calls::Pause;
use seedstorm_campaign::campaign::suite::select_test;
use seedstorm_campaign::campaign::{
    self, CampaignOptions, CampaignOutcome, CoverageGap, FailingRun, Finding, GuidedSearch, ProgressListener, Recheck,
    RestartExample, RestartWarning, SeedResult, StopReason,
};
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
}

/// Whether the first seeds leave nothing to search for.
fn is_final(outcome: &CampaignOutcome) -> bool {
    matches!(outcome.end, StopReason::FailFast | StopReason::NothingPassed) || outcome.failed.is_some()
}

impl<'a> Seeds<'a> {
    pub(super) fn new(campaign: &'a Campaign<'a>, pipeline: &'a Pipeline<'a>) -> Self {
        let first = Seed(campaign.options.seeds.start);
        let guided = campaign.is_guided.then(|| GuidedSearch::of(pipeline.job, first)).flatten();
        Self { campaign, pipeline, guided, reported: Mutex::default() }
    }

    fn first_seeds(&self) -> Range<u64> {
        let all = &self.campaign.options.seeds;
        all.start..all.end.min(all.start.saturating_add(FIRST_SEEDS))
    }

    /// Runs some of the first seeds. Those before the calls show whether the tests pass, and leave one thread to record
    /// the calls meanwhile. The others wait for the most promising faults, unless something is wrong with the suite.
    ///
    /// A single machine has no calls, which is known at once. Its seeds share more boots if they all run together.
    /// If the trial run has seen only the first tests, one seed suffices, because a whole suite may take all the time.
    pub(super) fn run_first(&self, pause: Pause, so_far: &mut Option<CampaignOutcome>) {
        let (Pipeline { job, jobs, budget, .. }, all) = (self.pipeline, self.first_seeds());
        let run = |seeds, jobs| self.run(seeds, budget.time_for_first_seeds(), jobs);
        let large = self.campaign.large_suite();
        if large.is_some_and(|suite| matches!(suite.extent, Extent::Begun(_))) {
            so_far.get_or_insert_with(|| run(all.start..all.end.min(all.start.saturating_add(1)), NonZeroUsize::MIN));
        } else if let Some(outcome) = so_far.as_mut().filter(|_| pause == Pause::AfterFirstFaults) {
            let rest = self.next_after(outcome)..all.end;
            if !rest.is_empty() && budget.time_for_seeds() != Some(Duration::ZERO) {
                outcome.extend(run(rest, NonZeroUsize::MIN));
            }
        } else if job.node_names().0.len() != 1 && large.is_none_or(|suite| suite.has_requests) {
            let jobs = NonZeroUsize::new(jobs.get() - 1).unwrap_or(*jobs);
            let end = all.end.min(all.start.saturating_add(jobs.get() as u64));
            let some = run(all.start..end, jobs);
            let is_doubtful = !some.tally.findings.is_empty() || !CoverageGap::of_suite(&some.tally).is_empty();
            let has_time = budget.time_for_seeds() != Some(Duration::ZERO) && !budget.is_interrupted();
            // Only one campaign over all of them can tell that nothing passes.
            let runs_all = is_doubtful && end < all.end && has_time && !is_final(&some);
            *so_far = Some(runs_all.then(|| run(all, jobs)).filter(|it| it.tally.runs > 0).unwrap_or(some));
        }
    }

    fn next_after(&self, outcome: &CampaignOutcome) -> u64 {
        outcome.seeds.last().map_or(self.campaign.options.seeds.start, |[_, end]| *end)
    }

    /// Whether calls are broken after these first seeds.
    pub(super) fn allow_calls(&self, first: &CampaignOutcome) -> bool {
        let has_tests = !matches!(CoverageGap::of_suite(&first.tally)[..], [CoverageGap::Tests { .. }]);
        if first.end == StopReason::NothingPassed {
            self.pipeline.listener.on(Event::NoTestPassed);
        }
        has_tests && !is_final(first) && !self.pipeline.budget.is_interrupted()
    }

    /// Runs the seeds that have not run yet. After calls were broken, that takes an option which asks for them.
    pub(super) fn run_rest(&self, first: Option<CampaignOutcome>, calls: &BrokenCalls) -> CampaignOutcome {
        let (Campaign { options, suite, .. }, budget) = (self.campaign, &self.pipeline.budget);
        let run = |seeds| self.run(seeds, budget.time_for_seeds(), options.jobs);
        let Some(mut outcome) = first else { return run(options.seeds.clone()) };
        let needs_timing =
            calls.results.as_ref().is_some_and(|it| it.points.is_empty() || it.gaps.contains(&Gap::InProcess));
        let runs_all = needs_timing || suite.as_ref().is_some_and(|suite| suite.runs_all_seeds);
        let seeds = self.next_after(&outcome)..if runs_all { options.seeds.end } else { self.first_seeds().end };
        if is_final(&outcome) {
            return outcome;
        }
        if budget.is_interrupted() {
            outcome.end = StopReason::Interrupted;
        } else if options.fail_fast && calls.has_violation {
            outcome.end = StopReason::FailFast;
        } else if !seeds.is_empty() && budget.time_for_seeds() != Some(Duration::ZERO) {
            outcome.extend(run(seeds));
        }
        outcome
    }

    fn run(&self, seeds: Range<u64>, time: Option<Duration>, jobs: NonZeroUsize) -> CampaignOutcome {
        let Pipeline { job, budget, listener, .. } = self.pipeline;
        listener.on(Event::Began(Activity::Seeds));
        let deadline = time.map(|time| Instant::now() + time);
        let options = CampaignOptions { seeds, deadline, jobs, ..self.campaign.options.clone() };
        // A test harness may be unable to start another process.
        let place = if job.is_expensive() && !test_process::is_test() { Recheck::InSubprocess } else { Recheck::Here };
        budget.with_seeds(|stop| campaign::run_rechecking((job, self.guided.as_ref()), &options, place, (stop, self)))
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
