//! `bugs`: measures the kill matrix.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::thread;

use crate::options::run_output::check_overwrite;
use crate::options::scenario_files::{check_is_scenario, files, note_built_in};
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use crate::terminal::interrupt;
use crate::terminal::progress::Progress;
use crate::terminal::units::first_seed;
use serde_json::Value;

use crate::kill::{Cell, Matrix, Profile};
use crate::report::campaign::kill_matrix;
use crate::report::chart::Format;
use crate::report::files::is_same_file;
use crate::sweep::is_sweep;
use seedstorm_base::atomic_file::parent_directory;
use seedstorm_base::atomic_file::write_atomically;
use seedstorm_base::json;
use seedstorm_base::suggest::unknown_name;
use seedstorm_campaign::campaign::{self, CampaignOptions, Job, RecheckSample, StopReason, Tally};
use seedstorm_campaign::runner::Runner;

/// {bugs} Measure how quickly each scenario detects each injectable bug (a kill matrix)
///
/// This is mutation testing for properties and scenarios. seedstorm injects each bug of a protocol (see `list bugs`)
/// under each scenario, one bug at a time, and runs the correct code with the same seeds. Exits with 5 if no scenario
/// detects some bug, and with 1 if the correct code violates a property.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Scenario files, {scenarios:built-in scenarios such as {protocol}, }or directories with scenario files
    #[arg(value_name = "SCENARIO", required_unless_present = "matrix")]
    paths: Vec<PathBuf>,
    /// Number of seeds per bug and scenario
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    pub seeds: u64,
    /// First seed, or the hash of a commit, so that each commit gets other seeds
    #[arg(long, value_name = "SEED", default_value_t = 0, value_parser = first_seed)]
    pub from: u64,
    /// Inject only this bug
    #[arg(long, value_name = "NAME")]
    bug: Option<String>,
    /// Number of parallel runs [default: number of cores]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    /// Write the matrix as JSON to this file
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// {charts} Write a chart of the matrix, with one panel per protocol, to this .svg or .png file
    #[arg(long, value_name = "FILE")]
    chart: Option<PathBuf>,
    /// Print a matrix that was saved with --out, and run nothing
    #[arg(long, value_name = "FILE", conflicts_with_all = ["paths", "seeds", "from", "bug", "jobs", "out"])]
    matrix: Option<PathBuf>,
    /// Overwrite existing files
    #[arg(long)]
    pub force: bool,
    /// Print the matrix as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

pub(crate) fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    let chart = check(args)?;
    let (matrix, interrupted) = match &args.matrix {
        Some(file) => (Matrix::load(file).map_err(CliError::input)?, false),
        None => run(args, runners, console)?,
    };
    if let Some(out) = &args.out {
        let text = json::to_string_pretty(&matrix) + "\n";
        write_atomically(out, text).map_err(|error| CliError::unwritable(out, &error))?;
    }
    if let Some((path, format)) = chart {
        let bytes = format.bytes(&matrix.chart());
        let bytes = bytes.map_err(|error| CliError::input(format!("--chart: {}: {error}", path.display())))?;
        write_atomically(path, bytes).map_err(|error| CliError::unwritable(path, &error))?;
    }
    if console.is_json() {
        console.print_json(&matrix);
    }
    console.print(&kill_matrix::text(&matrix, console.format()));
    Ok(match () {
        () if interrupted => Exit::Interrupted,
        () if matrix.has_false_positives() => Exit::Safety,
        () if matrix.survivors().is_empty() => Exit::Holds,
        () => Exit::Vacuous,
    })
}

/// Checks the options before the first run. Returns the path and the format of the chart, if one is requested.
fn check(args: &Args) -> Result<Option<(&Path, Format)>, CliError> {
    if args.seeds == 0 || args.from.checked_add(args.seeds).is_none() {
        let message = format!("--seeds: {} seeds from {} are out of range", args.seeds, args.from);
        return Err(CliError::input(message));
    }
    args.out.as_deref().map_or(Ok(()), |out| check_overwrite(out, "--out", args.force))?;
    let Some(path) = args.chart.as_deref() else { return Ok(None) };
    if cfg!(not(feature = "charts")) {
        return Err(CliError::needs_feature("--chart", "charts"));
    }
    let Some(format) = Format::of(path) else {
        return Err(CliError::input(format!("--chart: {}: the name must end in .svg or .png", path.display())));
    };
    let folder = parent_directory(path);
    if !folder.is_dir() {
        return Err(CliError::input(format!("--chart: directory {} does not exist", folder.display())));
    }
    if args.out.as_deref().is_some_and(|out| is_same_file(path, out)) {
        let message = format!("--chart: {} is already used for --out; choose another file", path.display());
        return Err(CliError::input(message));
    }
    check_overwrite(path, "--chart", args.force)?;
    Ok(Some((path, format)))
}

/// Measures the matrix of all profiles. Also returns whether it was interrupted.
fn run(args: &Args, runners: &[&dyn Runner], console: &Console) -> Result<(Matrix, bool), CliError> {
    let profiles = profiles(args, runners, console)?;
    // Each bug, and the correct code.
    let variants = profiles.iter().map(|(_, bugs)| bugs.len() as u64 + 1).sum::<u64>();
    let progress = Progress::over(Some(variants.saturating_mul(args.seeds)));
    let mut measured = Vec::new();
    for (job, bugs) in &profiles {
        measured.extend(measure_bug(args, job, bugs, &progress)?);
    }
    progress.finish();
    let interrupted = interrupt::stop_flag().load(Ordering::Relaxed);
    Ok((Matrix::new([args.from, args.from + args.seeds], measured), interrupted))
}

/// The scenarios, each with the bugs to inject into its protocol.
fn profiles<'e>(
    args: &Args,
    runners: &[&'e dyn Runner],
    console: &Console,
) -> Result<Vec<(Job<'e>, Vec<&'static str>)>, CliError> {
    note_built_in(&args.paths, console);
    let mut profiles = Vec::new();
    for file in files(&args.paths, None) {
        let file = file.map_err(|unusable| CliError::input(unusable.error))?;
        let document = seedstorm_campaign::shipped::load(&file)?;
        if is_sweep(&document) {
            if args.paths.contains(&file) {
                check_is_scenario(&document)?;
            }
            continue;
        }
        let job = Job::new(runners, document)?;
        let all = job.bugs().into_iter().map(|bug| bug.name);
        let bugs: Vec<&str> = all.filter(|&bug| args.bug.as_ref().is_none_or(|only| only == bug)).collect();
        if job.document.value().get("bug").is_some() {
            return Err(CliError::input(format!("{}: it already injects a bug; remove \"bug\"", file.display())));
        }
        let expect = job.document.value().get("expect");
        if expect.is_some_and(Value::is_object) {
            // Here the correct code violates a property too, so that a violation does not show that a bug is caught.
            console.print_note(&format!("{}: skipped, because it expects a violation without any bug", file.display()));
        } else if !bugs.is_empty() {
            profiles.push((job, bugs));
        }
    }
    match &args.bug {
        Some(bug) if profiles.is_empty() => {
            let known: BTreeSet<&str> = runners.iter().flat_map(|runner| runner.bugs()).map(|bug| bug.name).collect();
            Err(CliError::input(if known.contains(bug.as_str()) {
                format!("--bug: none of these protocols has the bug {bug:?} (see `list bugs`)")
            } else {
                unknown_name(&format!("--bug: unknown bug {bug:?}"), bug, known)
            }))
        }
        None if profiles.is_empty() => Err(CliError::input("there is no scenario into which a bug can be injected")),
        _ => Ok(profiles),
    }
}

/// Measures all bugs under one profile. If interrupted, returns only the bugs that are finished, or `None` if not even
/// the correct code is.
fn measure_bug(
    args: &Args,
    job: &Job<'_>,
    bugs: &[&'static str],
    progress: &Progress,
) -> Result<Option<Profile>, CliError> {
    let Some(correct) = run_seeds(args, job, progress)? else { return Ok(None) };
    let mut cells = Vec::new();
    for bug in job.bugs().iter().filter(|bug| bugs.contains(&bug.name)) {
        let mut with_bug = job.clone();
        with_bug.document.inject_bug(bug.name);
        let Some(tally) = run_seeds(args, &with_bug, progress)? else { break };
        cells.push(Cell::of(bug.name, bug.breaks, &tally));
    }
    let file = job.document.file().unwrap_or_default().to_owned();
    let protocol = job.runner.name().to_owned();
    Ok(Some(Profile { file, protocol, correct: correct.failures(), runs: correct.runs, cells }))
}

/// Runs all seeds. Returns `None` if interrupted.
fn run_seeds(args: &Args, job: &Job<'_>, progress: &Progress) -> Result<Option<Tally>, CliError> {
    let options = CampaignOptions {
        seeds: args.from..args.from + args.seeds,
        jobs: args.jobs.unwrap_or_else(|| thread::available_parallelism().unwrap_or(NonZeroUsize::MIN)),
        fail_fast: false,
        max_failures: None,
        deadline: None,
        sample: RecheckSample { one_in: 0, first: args.from },
    };
    let done = campaign::run(job, &options, interrupt::stop_flag(), progress);
    match done.failed {
        Some(error) => Err(error.into()),
        None => Ok((done.end != StopReason::Interrupted).then_some(done.tally)),
    }
}
