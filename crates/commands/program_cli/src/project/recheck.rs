//! Repeats the runs of an application in another process, which runs the hidden command `digests-of-programs`.
//!
//! An application may have no file, and drawing its fault plans takes trial runs. So each of its runs is sent through a
//! pipe, as two lines of JSON: a reproducer, and the values of its secrets.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use seedstorm_application::secrets::{self, Secrets};
use seedstorm_application::stored;
use seedstorm_base::json;
use seedstorm_base::rng::{Digest, Seed};
use seedstorm_campaign::campaign::{DeterminismCheck, Job, Nondeterminism};
use seedstorm_cli::options::added;
use seedstorm_cli::pipeline::case::Case;
use seedstorm_cli::pipeline::recheck::{Repetition, cannot_repeat};
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::{interrupt, test_process};
use seedstorm_kernel::activity;
use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::runner::{RunOptions, Runner, runner_named};
use seedstorm_kernel::scenario::{FORMAT, Reproducer, ScenarioError};

/// Print the digest of each run on the standard input, one per line
#[derive(Debug, clap::Args)]
#[command(hide = true)]
pub(crate) struct Args {
    /// Number of runs
    count: usize,
}

impl added::Command for Args {
    fn execute(&self, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
        #[cfg(unix)]
        let _watch = seedstorm_cli::commands::digests::exit_with_parent();
        repeat_piped_runs(self.count, runners, console)
    }
}

fn repeat_piped_runs(count: usize, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    let incomplete = || CliError::input("expected a reproducer and its secrets on the standard input");
    let mut lines = io::stdin().lines().map_while(Result::ok);
    for _ in 0..count {
        let Reproducer { scenario, plan, .. } = Reproducer::parse(&lines.next().ok_or_else(incomplete)?)?.reproducer;
        let values = lines.next().and_then(|line| json::from_str(&line).ok()).ok_or_else(incomplete)?;
        let project = scenario.params.get("project").and_then(|it| it.as_str()).unwrap_or(".");
        secrets::provide(project, &secrets::declared_in(&scenario.params)?, values);
        let runner = runner_named(runners, &scenario.protocol)?;
        let options = RunOptions { stop: Some(interrupt::stop_flag()), plain: true, ..RunOptions::default() };
        let digest = match catch_panic(|| runner.run(&scenario, plan, options)).ok().transpose()? {
            Some(result) if result.interrupted => return Ok(Exit::Interrupted),
            Some(result) => result.outcome.digest,
            None => Digest::default(),
        };
        console.write_stdout(&format!("{digest}\n"));
    }
    Ok(Exit::Holds)
}

/// Lets another process use the images that this one has.
#[cfg_attr(
    not(all(feature = "images", target_os = "linux", target_arch = "x86_64")),
    expect(unused_variables, reason = "there are no images")
)]
fn pin_images(command: &mut Command) {
    #[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
    command.envs([seedstorm_image::pins_for_child()]);
}

fn repeat_command(count: usize, runs: String) -> io::Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    pin_images(command.args(["digests-of-programs", &count.to_string()]).stdin(pipe_with(runs)?));
    Ok(command)
}

/// Repeats the sampled seeds of any scenario.
pub(crate) fn repeat(repetition: Repetition<'_>) -> Result<(), CliError> {
    let Repetition { job, stop, .. } = repetition;
    if !stored::is_application(&job.document) {
        return repetition.run_from_file(pin_images);
    }
    let mut runs = BTreeMap::new();
    for &(seed, _) in &repetition.check.digests {
        let run = activity::cancellable(Some(stop), || catch_panic(|| piped_run(job, seed)).ok());
        if stop.load(Ordering::Relaxed) {
            return Ok(());
        }
        runs.extend(run.transpose()?.map(|run| (seed, run)));
    }
    // A seed that panics before it has a plan is a finding already, and has no run to repeat.
    repetition.check.digests.retain(|(seed, _)| runs.contains_key(seed));
    repetition.run(&|seeds| repeat_command(seeds.len(), seeds.iter().map(|seed| runs[seed].as_str()).collect()))
}

/// Repeats the run of a case from a fresh boot in another process. That checks determinism as well as any seed does, so
/// the sampled seeds are then left out.
pub(crate) fn compare_reproducer(
    case: &mut Case,
    recheck: &mut DeterminismCheck,
    stop: &AtomicBool,
) -> Result<(), CliError> {
    let Some(digest) = case.reproducer.digest.filter(|_| !test_process::is_test()) else { return Ok(()) };
    let run = Reproducer { verdict: None, environment: None, ..case.reproducer.clone() };
    let secrets = Secrets::of_scenario(&run.scenario).values();
    let text = format!("{}\n{}\n", json::to_string(&run), json::to_string(&secrets));
    let digests_of = |seeds: &[Seed]| repeat_command(seeds.len(), text.clone());
    let mut own = DeterminismCheck { digests: vec![(case.seed, digest)], ..DeterminismCheck::default() };
    own.compare_with_subprocess(digests_of, stop).map_err(|error| cannot_repeat(&error))?;
    if own.elsewhere > 0 {
        recheck.digests.clear();
    }
    recheck.elsewhere += own.elsewhere;
    let what = format!("the run of {} gives a different result in another process", case.kept.reproducer);
    case.differed = case.differed.take().or(own.differed.pop().map(|it| Nondeterminism { what, ..it }));
    Ok(())
}

/// The two lines from which another process repeats the run of a seed.
fn piped_run(job: &Job<'_>, seed: Seed) -> Result<String, ScenarioError> {
    let (scenario, plan) = job.prepare(seed)?;
    let secrets = Secrets::of_scenario(&scenario).values();
    let run = Reproducer {
        seedstorm: FORMAT,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        revision: None,
        seed: Some(seed),
        scenario,
        plan,
        verdict: None,
        digest: None,
        events: None,
        environment: None,
    };
    Ok(format!("{}\n{}\n", json::to_string(&run), json::to_string(&secrets)))
}

/// A pipe from which this text can be read. The thread that fills it ends when the reader is closed.
fn pipe_with(text: String) -> io::Result<io::PipeReader> {
    let (reader, mut writer) = io::pipe()?;
    std::thread::Builder::new().spawn(move || writer.write_all(text.as_bytes()))?;
    Ok(reader)
}
