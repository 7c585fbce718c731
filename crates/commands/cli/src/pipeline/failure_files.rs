//! The files saved for each finding of a campaign: a reproducer, a page, and the shrunk scenario.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use super::file_systems;
use super::reproducer_file::{FAILURES, default_output, file_name, reproducer_of};
use super::run_page::Extras;
use super::run_request::RunRequest;
use super::saved_report::SavedReport;
use crate::report::files::{save_if_new, unused_path};
use crate::report::run::setup::{RunSetup, drawn_settings};
use crate::report::terminal::plural;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use crate::terminal::shell::{command, quote};
use crate::terminal::test_process;
use crate::terminal::time_limit::Allowance;
use crate::terminal::units::wall_time;
use seedstorm_application::spec::PROTOCOL;
use seedstorm_base::atomic_file::{parent_directory, temporary_file_in, write_atomically};
use seedstorm_base::rng::Seed;
use seedstorm_base::time::Time;
use seedstorm_campaign::campaign::suite::select_test;
use seedstorm_campaign::campaign::{
    Artifacts, FailingRun, Finding, GuidedSearch, Job, Nondeterminism, ScenarioResults,
};
use seedstorm_campaign::runner::{RunOptions, Runner, TightTimeout, tight_timeout};
use seedstorm_campaign::shrink::{self, ShrinkBudget, ShrinkListener, ShrunkScenario};
use seedstorm_kernel::panics::{CaughtPanic, catch_panic};
use seedstorm_kernel::scenario::Reproducer;
use seedstorm_kernel::sim::{Failure, Outcome};
use seedstorm_model::fault::FaultEntry;

#[derive(Debug, clap::Args)]
pub(crate) struct FailureArgs {
    /// Directory for reproducers, reports and shrunk scenarios; it is created only if there is something to save
    #[arg(long, value_name = "DIR", default_value = FAILURES)]
    out: PathBuf,
    /// Do not shrink failures
    #[arg(long)]
    pub(crate) no_shrink: bool,
    /// Do not write an HTML report for each finding, and do not compare it with a passing run
    #[arg(long)]
    pub(crate) no_reports: bool,
    /// Time limit for shrinking all findings of a scenario, such as 30s [default: 2min for unmodified binaries;
    /// otherwise shrinking is limited by a number of events]
    #[arg(long, value_name = "TIME", value_parser = wall_time, conflicts_with = "no_shrink")]
    shrink_time: Option<Duration>,
    /// The temporary file that marks an empty directory as one for reproducers.
    #[arg(skip)]
    marker: OnceLock<tempfile::NamedTempFile>,
}

/// The default of `--shrink-time` for protocols whose events take long.
const SLOW_SHRINK_TIME: Duration = Duration::from_secs(120);

/// A reproducer in its file.
#[derive(Clone)]
pub(crate) struct Saved {
    pub(crate) reproducer: Reproducer,
    pub(crate) path: PathBuf,
    /// Whether the file was not there before.
    pub(crate) is_new: bool,
}

/// The flag that ends a search early, the listener for its progress, and its number of threads.
pub(crate) type ShrinkControl<'a> = (&'a AtomicBool, &'a dyn ShrinkListener, NonZeroUsize);

/// Where failing runs come from: the seeds of a scenario, and the branches of its guided search.
pub(crate) type Runs<'a> = (&'a Job<'a>, Option<&'a GuidedSearch>);

impl FailureArgs {
    /// All files of each failure, in this directory, with this much time for shrinking.
    pub(crate) fn all_in(folder: PathBuf, shrink: Duration) -> Self {
        Self {
            out: folder,
            no_shrink: shrink.is_zero(),
            no_reports: false,
            shrink_time: Some(shrink),
            marker: OnceLock::new(),
        }
    }

    /// The time for shrinking all findings of this scenario, if it is limited.
    pub(crate) fn shrink_time(&self, job: &Job<'_>) -> Option<Duration> {
        self.shrink_time.or(job.is_expensive().then_some(SLOW_SHRINK_TIME))
    }

    /// How a campaign divides this time. A stated `--shrink-time` comes on top of it.
    pub(crate) fn allowance(&self, total: Duration) -> Allowance {
        let shrinking = if self.no_shrink || self.shrink_time.is_some() { Duration::ZERO } else { SLOW_SHRINK_TIME };
        Allowance { total, shrinking, extra: self.shrink_time.unwrap_or_default() }
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.out
    }

    /// Checks before the first run that the directory can be used.
    pub(crate) fn check(&self) -> Result<(), CliError> {
        if self.out.exists() && !self.out.is_dir() {
            return Err(CliError::input(format!("--out: {} exists and is not a directory", self.out.display())));
        }
        // The default directory may be read-only, which matters only if there is a failure to save.
        if self.out != Path::new(FAILURES)
            && let Some(existing) = self.out.ancestors().chain([Path::new(".")]).find(|folder| folder.is_dir())
        {
            temporary_file_in(existing).map_err(|error| CliError::unwritable(&self.out, &error))?;
            // Programs do not see a directory of reproducers, so they must not see it before the first one either.
            if self.out.read_dir().is_ok_and(|mut all| {
                all.all(|it| it.is_ok_and(|it| it.file_name().as_encoded_bytes().starts_with(b".")))
            }) && let Ok(marker) = tempfile::Builder::new().prefix(".seedstorm-out-").tempfile_in(&self.out)
            {
                _ = self.marker.set(marker);
            }
        }
        Ok(())
    }

    /// Writes the reproducer of the cheapest run of each finding. An error does not remove those that are written.
    pub(crate) fn save_reproducers(
        &self,
        runs: Runs<'_>,
        results: &mut ScenarioResults,
    ) -> Result<Vec<Saved>, CliError> {
        let save = |finding: &mut Finding| {
            let saved = self.save_reproducer(runs, finding)?;
            finding.kept = Some(Artifacts { tight_timeout: saved.tight_timeout(runs.0.runner), ..saved.artifacts() });
            Ok(saved)
        };
        results.tally.findings.iter_mut().map(save).collect()
    }

    /// Writes the reproducer of a finding's cheapest run, without repeating the run.
    pub(crate) fn save_reproducer(&self, (job, guided): Runs<'_>, finding: &Finding) -> Result<Saved, CliError> {
        let FailingRun { seed, branch, events, digest, at, evidence, .. } = finding.cheapest.clone();
        let (mut scenario, plan) = match branch.and_then(|branch| guided?.run_of(branch)) {
            Some(run) => run,
            None => catch_panic(|| job.prepare(seed)).map_err(|panic| panicked_at_start(seed, &panic))??,
        };
        let failure = Failure { property: finding.name().to_owned(), kind: finding.shape.fault, at, evidence };
        select_test(&mut scenario, &failure)?;
        let reproducer = reproducer_of(job.runner, seed, (&scenario, &plan), (Some(failure), digest, events));
        self.save(job, Reproducer { seed: reproducer.seed.filter(|_| branch.is_none()), ..reproducer })
    }

    pub(crate) fn save(&self, job: &Job<'_>, reproducer: Reproducer) -> Result<Saved, CliError> {
        let stem = scenario_name(job.document.file().unwrap_or_default());
        self.save_as(&format!("{stem}-{}", file_name(&reproducer)), reproducer)
    }

    /// Writes a reproducer under this name, to which a number is added if another one has it.
    pub(crate) fn save_as(&self, name: &str, reproducer: Reproducer) -> Result<Saved, CliError> {
        let place = self.out.join(name);
        if !self.out.exists() && create_directory_with(&self.out, name, &reproducer).is_ok() {
            return Ok(Saved { reproducer, path: place, is_new: true });
        }
        std::fs::create_dir_all(&self.out).map_err(|error| CliError::unwritable(&self.out, &error))?;
        let (path, is_new) = save_if_new(&reproducer, &place).map_err(|error| CliError::unwritable(&place, &error))?;
        Ok(Saved { reproducer, path, is_new })
    }

    /// Repeats the run of each saved reproducer, writes its page, and shrinks it.
    pub(crate) fn explain_all(
        &self,
        job: &Job<'_>,
        results: &mut ScenarioResults,
        saved: &[Saved],
        deadline: Option<Instant>,
        control: ShrinkControl<'_>,
    ) -> Result<(), CliError> {
        let (mut time_left, findings) = (self.shrink_time(job), saved.len());
        for (place, (finding, saved)) in results.tally.findings.iter_mut().zip(saved).enumerate() {
            let (Reproducer { scenario, plan, digest, .. }, seed) = (&saved.reproducer, finding.cheapest.seed);
            let options = RunOptions { stop: Some(control.0), ..RunOptions::default() };
            let again = catch_panic(|| job.runner.run(scenario, plan.clone(), options));
            let again = again.map_err(|panic| panicked_at_start(seed, &panic))??;
            if again.interrupted {
                return Ok(());
            }
            if *digest != Some(again.outcome.digest) {
                let run =
                    finding.cheapest.branch.map_or_else(|| "it".to_owned(), |number| format!("its branch {number}"));
                let what = format!("{run} failed, but gave a different result when it was run again");
                let parting = RunRequest { runner: job.runner, scenario, plan }.first_difference(control.0);
                results.recheck.differed.push(Nondeterminism { seed, what, parting });
                results.recheck.name_sources(job.runner);
                continue;
            }
            if let Some(deadline) = deadline {
                time_left = time_left.min(Some(deadline.saturating_duration_since(Instant::now())));
            }
            // The remaining findings share the remaining time equally.
            let left = u32::try_from(findings - place).unwrap_or(u32::MAX);
            let (artifacts, took) =
                self.explain(job, saved, &again.outcome, time_left.map(|time| time / left), control)?;
            finding.kept = Some(artifacts);
            time_left = time_left.map(|time| time.saturating_sub(took));
        }
        Ok(())
    }

    /// Writes the page of a saved run, and shrinks it for at most this time. Also returns how long shrinking took.
    pub(crate) fn explain(
        &self,
        job: &Job<'_>,
        saved: &Saved,
        outcome: &Outcome,
        time: Option<Duration>,
        control: ShrinkControl<'_>,
    ) -> Result<(Artifacts, Duration), CliError> {
        let (Saved { reproducer, path, .. }, mut artifacts) = (saved, saved.artifacts());
        let Reproducer { scenario, plan, seed, .. } = reproducer;
        artifacts.tight_timeout = saved.tight_timeout(job.runner);
        if self.no_reports && !job.runner.capabilities().has_requests_and_logs {
            artifacts.explanation = RunRequest { runner: job.runner, scenario, plan }.explain(outcome, control.0);
        }
        // The page of a run that exceeded its event budget is very large, and shows no more than the text report.
        if !self.no_reports && !outcome.is_endless() {
            let (source, open) = (job.document.file().unwrap_or_default(), drawn_settings(job.document.value()));
            let run = RunSetup { runner: job.runner, scenario, plan, seed: *seed, source, open: &open };
            match SavedReport::of((&run, outcome), (path, &artifacts.replay), Extras::default(), control.0) {
                Err(error) if error.exit == Exit::Interrupted => return Ok((artifacts, Duration::ZERO)),
                report => report?.add_to(&mut artifacts),
            }
        }
        let started = Instant::now();
        if !self.no_shrink {
            artifacts.file_systems = file_systems::compare(job.runner, reproducer, time.map(|it| it / 4), control.0);
            let time = time.map(|time| time.saturating_sub(started.elapsed()));
            (artifacts.shrunk, artifacts.why) = shrink_failure(job, reproducer, path, time, control)?;
        }
        let took = started.elapsed();
        if let Some(shrunk) =
            artifacts.shrunk.as_ref().filter(|_| !self.no_reports && job.runner.capabilities().has_requests_and_logs)
        {
            let why = artifacts.why.as_deref().unwrap_or_default();
            match SavedReport::of_shrunk(job.runner, (Path::new(shrunk), why), (0, control.2), control.0) {
                Err(error) if error.exit == Exit::Interrupted => {}
                report => report?.add_as_shrunk(&mut artifacts, control.0),
            }
        }
        Ok((artifacts, took))
    }
}

impl Saved {
    pub(crate) fn artifacts(&self) -> Artifacts {
        let reproducer = self.path.display().to_string();
        let replay = command(&format!("replay {}", quote(&reproducer)));
        Artifacts { reproducer, replay, last_faults: self.last_faults(), ..Artifacts::default() }
    }

    pub(crate) fn tight_timeout(&self, runner: &dyn Runner) -> Option<TightTimeout> {
        tight_timeout(runner, &self.reproducer.scenario, self.reproducer.verdict.as_ref()?)
    }

    /// The last faults that the plan of programs has before the violation, such as `kill-1 at 1.2s`.
    fn last_faults(&self) -> Vec<String> {
        const SHOWN: usize = 3;
        let Reproducer { scenario, plan, verdict, .. } = &self.reproducer;
        let Some(failure) = verdict.as_ref().filter(|_| scenario.protocol == PROTOCOL) else { return Vec::new() };
        let mut earlier: Vec<_> = plan.timeline.iter().map(|it| (it.at.unwrap_or(Time::ZERO), it)).collect();
        earlier.retain(|&(at, _)| at <= failure.at);
        earlier.sort_by_cached_key(|(at, _)| at.0 as usize);
        let describe = |(at, it): &(Time, &FaultEntry)| {
            format!("{} {} {at}", it.id, if it.after.is_some() { "armed at" } else { "at" })
        };
        earlier[earlier.len().saturating_sub(SHOWN)..].iter().map(describe).collect()
    }
}

/// Creates a directory and its first reproducer in one step. Simulated programs do not see a directory of reproducers,
/// but they would see it while it is still empty, and other seeds are running meanwhile.
fn create_directory_with(directory: &Path, name: &str, reproducer: &Reproducer) -> std::io::Result<()> {
    let staged = parent_directory(directory).join(format!(".seedstorm-{}-{name}", std::process::id()));
    std::fs::create_dir(&staged)?;
    let created = reproducer.save(&staged.join(name)).and_then(|()| std::fs::rename(&staged, directory));
    created.inspect_err(|_| _ = std::fs::remove_dir_all(&staged))
}

fn panicked_at_start(seed: Seed, panic: &CaughtPanic) -> CliError {
    CliError::input(format!("seed {seed} panics before its first event: {}", panic.evidence()))
}

/// The name of the scenario's file without its extension. Scenarios in different directories may share it.
fn scenario_name(file: &str) -> String {
    let stem = Path::new(file).file_stem().map(|stem| stem.to_string_lossy().into_owned());
    stem.unwrap_or_else(|| "scenario".to_owned())
}

/// Writes a text to this place, or beside it if another text is there. Returns its path.
pub(crate) fn save_text(place: &Path, text: &str) -> Result<PathBuf, CliError> {
    let (path, exists) =
        unused_path(place, |existing| existing == text).map_err(|error| CliError::unwritable(place, &error))?;
    if !exists {
        write_atomically(&path, text).map_err(|error| CliError::unwritable(&path, &error))?;
    }
    Ok(path)
}

/// Writes a shrunk scenario to this place or beside it. Returns its path, and a note if it cannot refer to its project.
pub(crate) fn save_shrunk(
    runner: &dyn Runner,
    shrunk: &ShrunkScenario,
    place: &Path,
    stop: &AtomicBool,
) -> Result<(PathBuf, Option<String>), CliError> {
    // The program ends soon after a signal, and loading a Compose project may take longer than that.
    let unwritable = |error| CliError::unwritable(place, &error);
    let (draft, _) = unused_path(place, |_| false).map_err(unwritable)?;
    write_atomically(&draft, shrink::text(&shrunk.scenario)).map_err(unwritable)?;
    let file = shrink::scenario_file(runner, shrunk, place, stop);
    write_atomically(&draft, file.text.clone()).map_err(unwritable)?;
    // An earlier command may have written the same scenario.
    let path = save_text(place, &file.text)?;
    if path != draft {
        std::fs::remove_file(draft).map_err(unwritable)?;
    }
    Ok((path, file.note))
}

/// Shrinks a failure and writes the scenario. Returns its path, and a sentence that says why it fails or why it was not
/// shrunk.
fn shrink_failure(
    job: &Job<'_>,
    reproducer: &Reproducer,
    path: &Path,
    time: Option<Duration>,
    (stop, listener, jobs): ShrinkControl<'_>,
) -> Result<(Option<String>, Option<String>), CliError> {
    /// Minimum number of runs that must fit into the budget of a search.
    const MIN_RUNS: u64 = 10;
    // Counted in events, so that without a limit of time, the result does not depend on the speed of the machine.
    let deadline = time.and_then(|time| Instant::now().checked_add(time));
    let mut budget = ShrinkBudget { deadline, ..ShrinkBudget::default() };
    if job.is_expensive() && deadline.is_some() {
        budget.events = u64::MAX;
    }
    let events = reproducer.events.unwrap_or_default();
    if events.saturating_mul(job.runner.event_cost()) > budget.events / MIN_RUNS {
        let why = format!("not shrunk: one run has {}; use {}", plural(events, "event"), command("shrink"));
        return Ok((None, Some(why)));
    }
    let is_late = || deadline.is_some_and(|deadline| Instant::now() >= deadline);
    let more_time = if test_process::is_test() { "`.shrink(…)`" } else { "--shrink-time" };
    let too_late = format!("the time limit for shrinking was reached; raise it with {more_time}");
    // The failure is reproducible, but a scenario file cannot express everything, such as where each client is placed.
    let Ok(shrunk) = shrink::shrink_with_jobs(job.runner, reproducer, budget, jobs, (stop, listener)) else {
        return Ok((None, is_late().then(|| format!("not shrunk: {too_late}"))));
    };
    let (saved, note) = save_shrunk(job.runner, &shrunk, &default_output(path), stop)?;
    let is_renumbered = shrunk.scenario.nodes != reproducer.scenario.nodes && job.node_names().0.is_empty();
    let mut why = if is_renumbered { shrunk.why_without_nodes } else { shrunk.why };
    if let Some(note) = note {
        why += &format!("; {note}");
    }
    if !shrunk.is_certified && is_late() {
        why += &format!("; {too_late}");
    }
    Ok((Some(saved.display().to_string()), Some(why)))
}
