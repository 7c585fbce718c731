//! Explains the failed tests of a suite: which fail without any fault, and what the others need at least.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::suite::{Disturbance, failures_of, select_test};
use seedstorm_campaign::campaign::{Artifacts, Finding, Job, Nondeterminism, ScenarioResults, Tally};
use seedstorm_campaign::disturbance::{self, FailingPlan};
use seedstorm_kernel::runner::RunOptions;
use seedstorm_kernel::scenario::{Reproducer, Scenario};
use seedstorm_kernel::sim::{Failure, Outcome};
use seedstorm_model::fault::FaultPlan;

use super::failure_files::{FailureArgs, Saved};
use super::missing_variables;
use super::reproducer_file::reproducer_of;
use super::run_page::Extras;
use super::run_request::RunRequest;
use super::saved_report::SavedReport;
use crate::report::campaign::disturbance::{SEED_ONLY, sentence};
use crate::report::run::setup::RunSetup;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use crate::terminal::progress::Progress;

/// A test that has failed with every seed counts as broken if it also fails in this many runs without faults.
const RUNS_WITHOUT_FAULTS: u64 = 3;
/// The same for a test that has passed with some seeds.
const MORE_RUNS_WITHOUT_FAULTS: u64 = 8;
/// The distance between the seeds of these runs, which gives each another boot.
const BOOT_STRIDE: u64 = 100;
/// From how many further seeds the search for the least disturbance starts, as long as it is left with several delays.
const MOST_OTHER_SEEDS: usize = 3;
/// How many flaky tests get an HTML report. Each report takes a run of the whole suite.
const MOST_REPORTS: usize = 5;

pub(crate) struct FailedTests<'a> {
    pub(crate) job: &'a Job<'a>,
    pub(crate) files: &'a FailureArgs,
    pub(crate) progress: &'a Progress,
    pub(crate) stop: &'a AtomicBool,
}

impl FailedTests<'_> {
    /// Gives each finding its least disturbance, a reproducer with only that, a report and a shrunk scenario. `saved`
    /// has the reproducer of a seed for each finding, and then those of the broken calls.
    pub(crate) fn explain_all(
        &self,
        results: &mut ScenarioResults,
        saved: &[Saved],
        deadline: Option<Instant>,
    ) -> Result<(), CliError> {
        missing_variables::add_obstacles(self.job, results);
        let saved = &mut saved.to_vec();
        let explained = self.mark_broken(&mut results.tally, saved).and_then(|undisturbed| {
            if let Some(run) = undisturbed.filter(|_| !self.files.no_reports) {
                self.explain_first_broken(results, saved, run)?;
            }
            let (now, time) = (Instant::now(), self.files.shrink_time(self.job).unwrap_or_default());
            let time = deadline.map_or(time, |deadline| time.min(deadline.saturating_duration_since(now)));
            // The shrunk scenarios get at least a third of the time.
            self.reduce_all(results, saved, now + time / 3 * 2)?;
            if self.files.no_shrink { Ok(()) } else { self.shrink_all(results, saved, now + time) }
        });
        Finding::sort_by_disturbance(&mut results.tally.findings);
        self.progress.show_activity("");
        explained.or_else(|error| if error.exit == Exit::Interrupted { Ok(()) } else { Err(error) })
    }

    fn run(&self, scenario: &Scenario, plan: &FaultPlan) -> Result<Outcome, CliError> {
        let options = RunOptions { stop: Some(self.stop), ..RunOptions::default() };
        let result = self.job.runner.run(scenario, plan.clone(), options)?;
        if result.interrupted { Err(CliError::new(Exit::Interrupted, "interrupted")) } else { Ok(result.outcome) }
    }

    /// Marks the tests that fail in every run without faults, and those that fail in some. Returns the first such run.
    fn mark_broken(&self, tally: &mut Tally, saved: &mut [Saved]) -> Result<Option<FailingPlan>, CliError> {
        self.progress.show_activity("; running the tests without faults");
        let (runs, has_faults) = (tally.runs, tally.ledger.used().next().is_some());
        let mut suspects: Vec<(&mut Finding, &mut Saved)> = Vec::new();
        for (finding, saved) in tally.findings.iter_mut().zip(saved) {
            if !has_faults && finding.count < runs {
                set_cause(finding, Disturbance::SeedOnly);
            } else if finding.count * 2 > runs {
                suspects.push((finding, saved));
            }
        }
        let (mut made, mut first) = (0, None);
        while !suspects.is_empty() {
            let (scenario, mut plan) = self.job.prepare(Seed(made * BOOT_STRIDE))?;
            plan.timeline.clear();
            let run = FailingPlan { outcome: self.run(&scenario, &plan)?, plan };
            let failures = failures_of(&run.outcome);
            made += 1;
            for (finding, saved) in std::mem::take(&mut suspects) {
                let Some(failure) = failures.iter().find(|failure| failure.property == finding.name()) else {
                    if made > 1 {
                        set_cause(finding, Disturbance::SeedOnly);
                    }
                    continue;
                };
                if made == 1 {
                    self.replace((finding, saved), (&scenario, &run), failure.clone())?;
                }
                if made < if finding.count == runs { RUNS_WITHOUT_FAULTS } else { MORE_RUNS_WITHOUT_FAULTS } {
                    suspects.push((finding, saved));
                } else {
                    set_cause(finding, Disturbance::AlwaysFails);
                }
            }
            first = first.or(Some(run));
        }
        Ok(first)
    }

    /// Writes the report of the first test that always fails. The others often have the same cause. `run` is the run
    /// of their reproducers.
    fn explain_first_broken(
        &self,
        results: &mut ScenarioResults,
        saved: &[Saved],
        mut run: FailingPlan,
    ) -> Result<(), CliError> {
        let all = results.tally.findings.iter_mut().zip(saved);
        let broken = all.filter(|(finding, _)| finding.disturbance() == Some(Disturbance::AlwaysFails));
        let Some((finding, saved)) = broken.min_by_key(|(finding, _)| std::cmp::Reverse(finding.count)) else {
            return Ok(());
        };
        self.progress.show_activity("; explaining a test that always fails");
        let Reproducer { scenario, plan, verdict, .. } = &saved.reproducer;
        // If several tests have failed, the violation of the run may be that of another one.
        if run.outcome.failure() != *verdict {
            run.outcome = self.run(scenario, plan)?;
        }
        let Some(kept) = &mut finding.kept else { return Ok(()) };
        match self.add_report(kept, scenario, &run) {
            Err(error) if error.exit == Exit::Nondeterministic => {
                let what = "without its faults it failed, but gave a different result when run again".to_owned();
                let parting = RunRequest { runner: self.job.runner, scenario, plan }.first_difference(self.stop);
                results.recheck.differed.push(Nondeterminism { seed: Seed(0), what, parting });
                results.recheck.name_sources(self.job.runner);
                Ok(())
            }
            added => added,
        }
    }

    /// Gives a finding the reason and the reproducer of another run.
    fn replace(
        &self,
        (finding, saved): (&mut Finding, &mut Saved),
        (scenario, run): (&Scenario, &FailingPlan),
        failure: Failure,
    ) -> Result<(), CliError> {
        let mut scenario = scenario.clone();
        select_test(&mut scenario, &failure)?;
        finding.cheapest.evidence = failure.evidence.clone();
        let result = (Some(failure), run.outcome.digest, run.outcome.events);
        let reproducer = reproducer_of(self.job.runner, Seed(0), (&scenario, &run.plan), result);
        let earlier = std::mem::replace(saved, self.files.save(self.job, Reproducer { seed: None, ..reproducer })?);
        finding.kept = Some(saved.artifacts());
        if earlier.is_new {
            // One that stays does no harm.
            let _ = std::fs::remove_file(&earlier.path);
        }
        Ok(())
    }

    fn reduce_all(
        &self,
        results: &mut ScenarioResults,
        saved: &mut [Saved],
        deadline: Instant,
    ) -> Result<(), CliError> {
        let mut flaky: Vec<(&mut Finding, &mut Saved)> = results.tally.findings.iter_mut().zip(saved).collect();
        flaky.retain(|(finding, _)| finding.disturbance() != Some(Disturbance::AlwaysFails));
        flaky.sort_by_key(|(finding, _)| std::cmp::Reverse(finding.count));
        let count = flaky.len();
        for (place, (finding, saved)) in flaky.into_iter().enumerate() {
            let began = Instant::now();
            if place >= MOST_REPORTS && (began >= deadline || self.files.no_shrink) {
                break;
            }
            self.progress.show_activity(&format!("; reducing the delays of test {} of {count}", place + 1));
            let Reproducer { scenario, plan, digest, .. } = &saved.reproducer.clone();
            let run = FailingPlan { plan: plan.clone(), outcome: self.run(scenario, plan)? };
            if *digest != Some(run.outcome.digest) {
                let what = "it failed, but gave a different result when it was run again".to_owned();
                let parting = RunRequest { runner: self.job.runner, scenario, plan }.first_difference(self.stop);
                results.recheck.differed.push(Nondeterminism { seed: finding.cheapest.seed, what, parting });
                results.recheck.name_sources(self.job.runner);
                continue;
            }
            // Too small a share of the time would be of no use to any test.
            let share = deadline.saturating_duration_since(began) / (count - place).min(3) as u32;
            let is_final = self.files.no_shrink || finding.disturbance().is_some();
            let run = if is_final { run } else { self.reduce(finding, saved, run, began + share)? };
            if let Some(kept) = finding.kept.as_mut().filter(|_| place < MOST_REPORTS && !self.files.no_reports) {
                self.add_report(kept, &saved.reproducer.scenario, &run)?;
            }
        }
        Ok(())
    }

    fn reduce(
        &self,
        finding: &mut Finding,
        saved: &mut Saved,
        run: FailingPlan,
        deadline: Instant,
    ) -> Result<FailingPlan, CliError> {
        let least =
            |scenario: &Scenario, run| disturbance::least((self.job.runner, scenario), run, deadline, self.stop);
        let mut scenario = saved.reproducer.scenario.clone();
        let (mut run, mut is_cut_short) = least(&scenario, run);
        let other_seeds = finding.failing_seeds.iter().map(|it| it.seed).filter(|&seed| seed != finding.cheapest.seed);
        for seed in other_seeds.take(MOST_OTHER_SEEDS) {
            if run.outcome.delays.len() <= 1 || is_cut_short || Instant::now() >= deadline {
                break;
            }
            let Some((other_scenario, other)) = self.same_failure(seed, &run) else { continue };
            let (other, other_is_cut_short) = least(&other_scenario, other);
            if other.disturbance() < run.disturbance() {
                (scenario, run) = (other_scenario, other);
            }
            is_cut_short = other_is_cut_short;
        }
        let Some(failure) = run.outcome.failure() else { return Ok(run) };
        let mut why = sentence(&run, &self.job.runner.node_names(&scenario));
        if is_cut_short {
            why += "; less may be enough, and --shrink-time gives the search more time";
        }
        self.replace((finding, saved), (&scenario, &run), failure)?;
        finding.kept = Some(Artifacts { why: Some(why), disturbance: Some(run.disturbance()), ..saved.artifacts() });
        Ok(run)
    }

    /// The run of a seed, if it ends with the same failure as `known`.
    fn same_failure(&self, seed: Seed, known: &FailingPlan) -> Option<(Scenario, FailingPlan)> {
        let failure = known.outcome.failure()?;
        let (mut scenario, plan) = self.job.prepare(seed).ok()?;
        select_test(&mut scenario, &failure).ok()?;
        let outcome = self.run(&scenario, &plan).ok()?;
        (outcome.failure()?.identity() == failure.identity()).then_some((scenario, FailingPlan { plan, outcome }))
    }

    fn add_report(&self, kept: &mut Artifacts, scenario: &Scenario, run: &FailingPlan) -> Result<(), CliError> {
        if run.outcome.is_endless() {
            return Ok(());
        }
        let (source, open) = (self.job.document.file().unwrap_or_default(), BTreeSet::new());
        let setup = RunSetup { runner: self.job.runner, scenario, plan: &run.plan, seed: None, source, open: &open };
        let extras = Extras { why: kept.why.as_deref().unwrap_or_default(), ..Extras::default() };
        let report =
            SavedReport::of((&setup, &run.outcome), (kept.reproducer.as_ref(), &kept.replay), extras, self.stop)?;
        report.add_to(kept);
        Ok(())
    }
}

/// Notes that a test needs no fault to fail.
fn set_cause(finding: &mut Finding, disturbance: Disturbance) {
    let why = match disturbance {
        Disturbance::AlwaysFails => "fails in every run without faults",
        _ => SEED_ONLY,
    };
    if let Some(kept) = &mut finding.kept {
        (kept.disturbance, kept.why) = (Some(disturbance), Some(why.to_owned()));
    }
}
