//! The files saved for each finding of a campaign: a reproducer, a page, and the shrunk scenario.

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use super::error::CliError;
use super::reproducer_file::{FAILURES, create_reproducer, file_name};
use super::run_page::{self, ReplayCommands};
use super::shell::{command, quote};
use super::shrink::{default_output, with_ending};
use crate::report::files::{save_without_overwriting, unused_path};
use crate::report::run::setup::{RunSetup, drawn_settings};
use crate::report::run::verdict::run_verdict;
use crate::report::terminal::plural;
use seedstorm_base::atomic_file::{temporary_file_in, write_atomically};
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::{Artifacts, FailingRun, Job, Nondeterminism, ScenarioResults};
use seedstorm_campaign::runner::RunOptions;
use seedstorm_campaign::shrink::{self, ShrinkBudget, ShrinkListener};
use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::scenario::Reproducer;
use seedstorm_kernel::sim::Outcome;

#[derive(Debug, clap::Args)]
pub(super) struct FailureArgs {
    /// Directory for reproducers and shrunk scenarios; created when there is something to save
    #[arg(long, value_name = "DIR", default_value = FAILURES)]
    out: PathBuf,
    /// Do not shrink failures
    #[arg(long)]
    no_shrink: bool,
    /// Do not write an HTML page for each reproducer
    #[arg(long)]
    no_reports: bool,
    /// The time for shrinking all findings of a scenario, if it is limited.
    #[arg(skip)]
    shrink_time: Option<Duration>,
}

/// The flag that ends a search early, and the listener for its progress.
pub(super) type ShrinkControl<'a> = (&'a AtomicBool, &'a dyn ShrinkListener);

impl FailureArgs {
    /// All files of each failure, in this directory, with this much time for shrinking.
    pub(super) fn all_in(folder: PathBuf, shrink: Duration) -> Self {
        Self { out: folder, no_shrink: shrink.is_zero(), no_reports: false, shrink_time: Some(shrink) }
    }

    pub(super) fn shrink_time(&self) -> Option<Duration> {
        self.shrink_time
    }

    pub(super) fn folder(&self) -> &Path {
        &self.out
    }

    /// Checks before the first run that the directory can be used.
    pub(super) fn check(&self) -> Result<(), CliError> {
        if self.out.exists() && !self.out.is_dir() {
            return Err(CliError::input(format!("--out: {} exists and is not a directory", self.out.display())));
        }
        // The default directory may be read-only, which matters only if there is a failure to save.
        if self.out != Path::new(FAILURES)
            && let Some(existing) = self.out.ancestors().chain([Path::new(".")]).find(|folder| folder.is_dir())
        {
            temporary_file_in(existing).map_err(|error| CliError::unwritable(&self.out, &error))?;
        }
        Ok(())
    }

    /// Saves the cheapest run of each finding. An error does not remove the files that are already saved.
    pub(super) fn save_failures(
        &self,
        job: &Job<'_>,
        results: &mut ScenarioResults,
        control: ShrinkControl<'_>,
    ) -> Result<(), CliError> {
        let stem = scenario_name(&results.file);
        let findings = u32::try_from(results.tally.findings.len()).unwrap_or(u32::MAX);
        for finding in &mut results.tally.findings {
            let time = self.shrink_time.map(|time| time / findings);
            let FailingRun { seed, digest, .. } = finding.cheapest;
            let again = catch_panic(|| Self::rerun(job, seed, control.0)).map_err(|panic| {
                CliError::input(format!("seed {seed} panics before its first event: {}", panic.evidence()))
            })??;
            let Some((reproducer, outcome)) = again else { return Ok(()) };
            if reproducer.digest == Some(digest) {
                finding.kept = Some(self.save_finding(job, &stem, (&reproducer, &outcome), time, control)?);
            } else {
                let what = "it failed, and gave another result when it was run again".to_owned();
                results.recheck.differed.push(Nondeterminism { seed, what, parting: None });
            }
        }
        Ok(())
    }

    /// Runs a seed again, for its reproducer. Returns `None` if interrupted.
    fn rerun(job: &Job<'_>, seed: Seed, stop: &AtomicBool) -> Result<Option<(Reproducer, Outcome)>, CliError> {
        let (scenario, plan) = job.prepare(seed)?;
        let options = RunOptions { stop: Some(stop), ..RunOptions::default() };
        let result = job.runner.run(&scenario, plan.clone(), options)?;
        let reproducer = || create_reproducer(job.runner, seed, &scenario, &plan, &result.outcome);
        Ok((!result.interrupted).then(|| (reproducer(), result.outcome.clone())))
    }

    pub(super) fn save_finding(
        &self,
        job: &Job<'_>,
        stem: &str,
        (reproducer, outcome): (&Reproducer, &Outcome),
        time: Option<Duration>,
        control: ShrinkControl<'_>,
    ) -> Result<Artifacts, CliError> {
        std::fs::create_dir_all(&self.out).map_err(|error| CliError::unwritable(&self.out, &error))?;
        let place = self.out.join(format!("{stem}-{}", file_name(reproducer)));
        let path =
            save_without_overwriting(reproducer, &place).map_err(|error| CliError::unwritable(&place, &error))?;
        let reproducer_path = path.display().to_string();
        let replay = command(&format!("replay {}", quote(&reproducer_path)));
        let commands = ReplayCommands { replay: &replay, before: None };
        let report = if self.no_reports || outcome.is_endless() {
            // The page of a run that exceeded its event budget is very large, and shows no more than the text report.
            None
        } else {
            Some(report(job, (reproducer, outcome), &path, &commands)?)
        };
        let (shrunk, why) =
            if self.no_shrink { (None, None) } else { shrink_failure(job, reproducer, &path, time, control)? };
        Ok(Artifacts { reproducer: reproducer_path, replay, report, shrunk, why })
    }
}

/// The name of the scenario's file without its extension. Scenarios in different directories may share it.
pub(super) fn scenario_name(file: &str) -> String {
    let stem = Path::new(file).file_stem().map(|stem| stem.to_string_lossy().into_owned());
    stem.unwrap_or_else(|| "scenario".to_owned())
}

/// Writes the page of a run next to its reproducer. Returns its path.
fn report(
    job: &Job<'_>,
    (reproducer, outcome): (&Reproducer, &Outcome),
    path: &Path,
    commands: &ReplayCommands<'_>,
) -> Result<String, CliError> {
    let source = job.document.file().unwrap_or_default();
    let open = drawn_settings(job.document.value());
    let run = RunSetup {
        runner: job.runner,
        scenario: &reproducer.scenario,
        plan: &reproducer.plan,
        seed: reproducer.seed,
        source,
        open: &open,
    };
    let verdict = run_verdict(&reproducer.scenario.expect, outcome);
    let rerun = |options: RunOptions<'_>| Ok(job.runner.run(run.scenario, run.plan.clone(), options)?);
    let page = run_page::page(&run, outcome, &verdict, commands, rerun)?;
    Ok(save_text(&with_ending(path, ".report.html"), &page)?.display().to_string())
}

/// Writes a text to this place, or beside it if another text is there. Returns its path.
pub(super) fn save_text(place: &Path, text: &str) -> Result<PathBuf, CliError> {
    let (path, exists) =
        unused_path(place, |existing| existing == text).map_err(|error| CliError::unwritable(place, &error))?;
    if !exists {
        write_atomically(&path, text).map_err(|error| CliError::unwritable(&path, &error))?;
    }
    Ok(path)
}

/// Shrinks a failure and writes the scenario. Returns its path, and a sentence that says why it fails or why it was not
/// shrunk.
fn shrink_failure(
    job: &Job<'_>,
    reproducer: &Reproducer,
    path: &Path,
    time: Option<Duration>,
    (stop, listener): ShrinkControl<'_>,
) -> Result<(Option<String>, Option<String>), CliError> {
    /// Minimum number of runs that must fit into the budget of a search.
    const MIN_RUNS: u64 = 10;
    // Counted in events, so that without a limit of time, the result does not depend on the speed of the machine.
    let deadline = time.and_then(|time| Instant::now().checked_add(time));
    let budget = ShrinkBudget { deadline, ..ShrinkBudget::default() };
    let events = reproducer.events.unwrap_or_default();
    if events.saturating_mul(job.runner.event_cost()) > budget.events / MIN_RUNS {
        let why = format!("not shrunk: one run has {}; use {}", plural(events, "event"), command("shrink"));
        return Ok((None, Some(why)));
    }
    // The failure is reproducible, but a scenario file cannot express everything, such as where each client is placed.
    let Ok(shrunk) = shrink::shrink(job.runner, reproducer, budget, stop, listener) else {
        return Ok((None, None));
    };
    let saved = save_text(&default_output(path), &shrink::text(&shrunk.scenario))?;
    let mut why = shrunk.why;
    if !shrunk.is_certified && deadline.is_some_and(|deadline| Instant::now() >= deadline) {
        why += "; the time for shrinking was over: `.shrink(…)` allows more";
    }
    Ok((Some(saved.display().to_string()), Some(why)))
}
