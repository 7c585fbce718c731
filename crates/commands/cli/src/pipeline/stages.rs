//! The order of the stages of `test`, `gate` and `seedstorm::check`.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::sync::atomic::Ordering;
use std::time::Duration;

use seedstorm_application::settings::FaultLevel;
use seedstorm_application::stored::set_fault_level;
use seedstorm_campaign::accept::lists_test;
use seedstorm_campaign::campaign::call_summary::{CallCounts, FindingGroup, Incomplete, has_no_point};
use seedstorm_campaign::campaign::suite::Disturbance;
use seedstorm_campaign::campaign::{
    CampaignOutcome, CampaignVerdict, CoverageGap, Finding, Frequencies, GuidedSearch, Job, ScenarioResults,
};
use seedstorm_oracle::results::WriteRoute;

use super::broken_calls::{self, BrokenCalls};
use super::budget::Budget;
use super::campaign::{Campaign, Ended, SuiteFaults};
use super::case::{Case, Pipeline};
use super::follow_up::unless_cancelled;
use super::seeds::Seeds;
use super::trial::{self, Trial};
use super::{missing_variables, recheck};
use crate::terminal::error::CliError;
use crate::terminal::events::{Activity, Event, Listener};

/// Runs all stages. Only a suite has a trial run and broken calls, whose planner also decides when the first seeds run.
///
/// The search comes first. Reports and shrinking take several runs for each finding, so they wait until it has ended.
pub(crate) fn run(mut campaign: Campaign<'_>, listener: &dyn Listener) -> Result<Ended, CliError> {
    let trial = trial::run(&mut campaign, listener)?;
    let interrupted = campaign.clock.interrupt.load(Ordering::Relaxed);
    if interrupted || trial.is_cancelled {
        let mut results = ScenarioResults::new(&campaign.job, campaign.changes.bug.as_deref());
        if !interrupted {
            let is_vacuous = campaign.needs_attempt() && !trial.has_passed_without_calls();
            results.missing.extend(is_vacuous.then_some(CoverageGap::AnyAttempt));
            note_missing_seeds(&mut results, &campaign, &trial, BTreeSet::new());
        }
        return Ok(Ended { results, errors: Vec::new(), interrupted });
    }

    let (campaign, mut job) = (&campaign, campaign.job.clone());
    if campaign.has_only_calls() {
        set_fault_level(&mut job.document, FaultLevel::None);
    }
    let budget = Budget::start(campaign.clock.clone(), campaign.limit, campaign.files.shrink_time, job.is_expensive());
    if campaign.options.sample.one_in == 0 {
        budget.note_no_recheck();
    }
    if campaign.keeps_time_to_shrink {
        budget.keep_time_to_shrink();
    }
    if campaign.suite.as_ref().is_some_and(|suite| suite.has_stated_limit) {
        budget.limit_first_run(trial.took);
    }
    let pipeline = Pipeline::with_budget(budget, &job, campaign.options.jobs, campaign.files, listener);
    let seeds = Seeds::new(campaign, &pipeline);
    let mut calls = broken_calls::run(campaign, &pipeline, &seeds, &trial);
    let failed_tests = std::mem::take(&mut calls.failed_tests);
    let outcome = seeds.run_rest(&calls);

    // The time may have run out before the trial run of the seeds, which must not be made now.
    let completed = trial.job.as_ref().filter(|_| seeds.tried.get().is_none()).unwrap_or(&job);
    let mut found = Found::new(campaign, &pipeline, completed, outcome, calls);
    found.results.extent = seeds.tried.get().and_then(|large| Some(large.as_ref()?.extent.clone()));
    found.results.guided = seeds.guided.as_ref().map(GuidedSearch::results);
    found.find_gaps(&trial, failed_tests);
    found.save(&seeds);
    if !pipeline.budget.is_interrupted() {
        found.explain_calls();
        found.check_determinism();
        found.explain_seeds();
        found.shrink();
    }
    Ok(found.into_ended())
}

/// Says that the time limit has ended a suite before its first seed. The tests that have failed until then have no
/// finding, and must not pass either.
fn note_missing_seeds(
    results: &mut ScenarioResults,
    campaign: &Campaign<'_>,
    trial: &Trial<'_>,
    mut tests: BTreeSet<String>,
) {
    results.tally.suite.get_or_insert_default();
    results.incomplete.get_or_insert(Incomplete { planned_runs: Some(0), ..Incomplete::default() });
    let failed = trial.tests.failed().map(|(_, name)| name).filter(|name| !lists_test(campaign.accepted(), name));
    tests.extend(failed.map(str::to_owned));
    if !tests.is_empty() {
        results.missing.insert(0, CoverageGap::Unexamined { tests: tests.into_iter().collect() });
    }
}

/// What the search has found.
struct Found<'a> {
    campaign: &'a Campaign<'a>,
    pipeline: &'a Pipeline<'a>,
    results: ScenarioResults,
    errors: Vec<CliError>,
    /// A case for each finding of the seeds, in their order, and one for each group of violations.
    of_seeds: Vec<Case>,
    of_calls: Vec<Case>,
}

impl<'a> Found<'a> {
    fn new(
        campaign: &'a Campaign<'a>,
        pipeline: &'a Pipeline<'a>,
        job: &Job<'_>,
        outcome: CampaignOutcome,
        mut calls: BrokenCalls,
    ) -> Self {
        let changes = &campaign.changes;
        let mut results = ScenarioResults {
            must_find_bug: changes.must_find_bug,
            set: changes.set.clone(),
            only: changes.only.clone(),
            seeds: outcome.seeds,
            asked: campaign.asked.as_ref().map(|asked| [asked.start, asked.end]),
            tally: outcome.tally,
            recheck: outcome.recheck,
            blind_spot: job.runner.blind_spot().map(str::to_owned),
            slowdowns: job.runner.take_slowdowns(),
            patterns: job.patterns(),
            node_names: job.node_names().0,
            call_shards: calls.results.as_ref().and(campaign.shard).map(|shard| shard.of),
            calls: calls.results,
            incomplete: calls.incomplete,
            joint_coverage: calls.joint_coverage,
            ..ScenarioResults::new(job, changes.bug.as_deref())
        };
        results.add_accepted(campaign.accepted().to_vec());
        results.set_accepted_tests_aside(false);
        if pipeline.budget.time_for_seeds().is_none() {
            let all = &campaign.options.seeds;
            pipeline.listener.on(Event::SeedsSkipped((all.end - all.start).saturating_sub(results.tally.runs)));
        }
        let take_case = |group: &FindingGroup<'_>| {
            let place =
                calls.cases.iter().position(|case| Some(&case.kept.reproducer) == group.0[0].reproducer.as_ref());
            Some(calls.cases.swap_remove(place?))
        };
        let of_calls = FindingGroup::of_violations(&results.new_call_findings()).iter().filter_map(take_case).collect();
        let errors = calls.error.into_iter().chain(outcome.failed.map(CliError::from)).collect();
        Self { campaign, pipeline, results, errors, of_seeds: Vec::new(), of_calls }
    }

    /// Finds what the runs did not test.
    fn find_gaps(&mut self, trial: &Trial<'_>, failed_tests: BTreeSet<String>) {
        let Self { campaign, pipeline, results, errors, .. } = self;
        let job = pipeline.job;
        let lacks_seeds = campaign.suite.is_some() && results.tally.runs == 0;
        // What is missing in one shard may be present in another.
        if campaign.shard.is_none() && !pipeline.budget.is_interrupted() && !lacks_seeds {
            // Runs that become what is usual, or that have other settings, are not compared with earlier ones.
            let is_compared = !campaign.saves_frequencies && campaign.changes.set.is_empty();
            let usual = if is_compared { Frequencies::load(&job.document) } else { Ok(None) };
            results.find_coverage_gaps(job, usual.as_ref().ok().and_then(Option::as_ref));
            errors.extend(usual.err().map(CliError::input));
        }
        if campaign.has_only_calls() && results.calls.as_ref().is_some_and(has_no_point) {
            let has_only_races = campaign.suite.as_ref().is_some_and(|suite| suite.faults == SuiteFaults::Races);
            results.missing.push(if has_only_races { CoverageGap::AnyPair } else { CoverageGap::AnyCall });
        }
        if let Some(calls) = results.calls.as_ref().filter(|calls| calls.has_only_refused_writes()) {
            let routes = calls.write_routes.iter().map(WriteRoute::with_statuses).collect();
            results.missing.push(CoverageGap::AnyWrite { routes });
        }
        let has_attempt = results.calls.as_ref().is_some_and(|calls| CallCounts::of(calls).attempts > 0);
        if campaign.needs_attempt() && results.incomplete.is_some() && !has_attempt && !trial.has_passed_without_calls()
        {
            results.missing.push(CoverageGap::AnyAttempt);
        }
        if lacks_seeds && pipeline.budget.time_for_seeds() == Some(Duration::ZERO) {
            note_missing_seeds(results, campaign, trial, failed_tests);
        } else if lacks_seeds && results.calls.is_some() {
            results.tally.suite.get_or_insert_default();
        }
    }

    /// Saves the findings of the seeds. An error does not remove the files that are written.
    fn save(&mut self, seeds: &Seeds<'_>) {
        let save = |finding: &mut Finding| seeds.save(finding).inspect(|case| finding.kept = Some(case.kept.clone()));
        match self.results.tally.findings.iter_mut().map(save).collect() {
            Ok(cases) => self.of_seeds = cases,
            Err(error) => self.errors.push(error),
        }
        for warning in &mut self.results.tally.restarts {
            seeds.save_exits(warning);
        }
        self.remove_replaced();
        self.pipeline.listener.on(Event::SearchEnded(&self.results));
    }

    fn remove_replaced(&self) {
        if self.errors.is_empty() {
            self.pipeline.remove_replaced(&self.results);
        }
    }

    fn explain_calls(&mut self) {
        self.errors.extend(self.pipeline.explain_all(self.of_calls.iter_mut().collect(), self.pipeline.jobs).err());
    }

    /// Repeats the sampled seeds in another process, or the run of the first violation in their place. Only then can
    /// their frequencies become what is usual.
    fn check_determinism(&mut self) {
        let (Pipeline { job, jobs, budget, listener, .. }, check) = (self.pipeline, &mut self.results.recheck);
        let stop = budget.final_flag();
        if let Some(case) = self.of_calls.first_mut().filter(|_| self.campaign.options.sample.one_in > 0) {
            listener.on(Event::Began(Activity::Rechecking { seeds: 1 }));
            self.errors.extend(recheck::compare_reproducer(case, check, stop).err());
        }
        listener.on(Event::Began(Activity::Rechecking { seeds: check.digests.len() }));
        self.errors.extend(recheck::compare_with_subprocess(job, &self.campaign.changes, *jobs, check, stop).err());
        self.errors.extend(check.locate_difference(job, stop).err().map(CliError::from));
        if self.campaign.saves_frequencies && !budget.is_over() && self.results.verdict() == CampaignVerdict::Holds {
            let saved = Frequencies::of(&job.document, &self.results.tally).map(|it| it.save(&job.document));
            self.errors.extend(saved.and_then(Result::err).map(CliError::input));
        }
    }

    /// Of the tests that always fail, only the first gets a report, because the others often have the same cause.
    fn explain_seeds(&mut self) {
        let Self { pipeline, results, of_seeds, .. } = self;
        if results.tally.suite.is_some() {
            missing_variables::add_obstacles(pipeline.job, results);
        }
        let explained = pipeline.classify_tests(results, of_seeds).and_then(|()| {
            let mut cases: Vec<&mut Case> = of_seeds.iter_mut().collect();
            cases.sort_by_key(|case| Reverse(case.test().map(|finding| finding.count)));
            let (mut broken, others): (Vec<_>, _) =
                cases.into_iter().partition(|case| case.kept.disturbance == Some(Disturbance::AlwaysFails));
            broken.truncate(1);
            // The snapshots of the seeds belong to this thread.
            [broken, others].into_iter().try_for_each(|cases| pipeline.explain_all(cases, NonZeroUsize::MIN))
        });
        self.errors.extend(unless_cancelled(explained).err());
    }

    fn shrink(&mut self) {
        let cases = self.of_calls.iter_mut().chain(&mut self.of_seeds).collect();
        self.errors.extend(self.pipeline.shrink_all(cases).err());
    }

    /// Moves what is known about the cases into the results.
    fn into_ended(mut self) -> Ended {
        let Pipeline { job, files, budget, listener, .. } = self.pipeline;
        let (results, interrupted) = (&mut self.results, budget.is_interrupted());
        results
            .recheck
            .differed
            .extend(self.of_calls.iter().chain(&self.of_seeds).filter_map(|it| it.differed.clone()));
        results.recheck.name_sources(job.runner);
        for (finding, case) in results.tally.findings.iter_mut().zip(self.of_seeds.drain(..)) {
            case.reproducer.verdict.into_iter().for_each(|failure| finding.cheapest.evidence = failure.evidence);
            finding.kept = Some(case.kept);
        }
        if results.tally.suite.is_some() {
            Finding::sort_by_disturbance(&mut results.tally.findings);
        }
        let of_calls = self.of_calls.drain(..).map(|case| case.kept);
        results.call_reports = of_calls.filter(|kept| kept.report.is_some() || files.shrinks()).collect();
        self.remove_replaced();
        self.results.apply_accepted(!budget.is_over());
        if !interrupted {
            let (file, run) = (self.pipeline.file(), budget.cancelled_run());
            listener.on(Event::Ended { file, cancelled_run: run.as_ref(), has_cancelled_follow_up: budget.is_over() });
        }
        // Those of shrinking say nothing about the next scenario.
        job.runner.take_slowdowns();
        Ended { results: self.results, errors: self.errors, interrupted }
    }
}

#[cfg(test)]
mod tests;
