//! Repeats runs in another process, which runs the hidden command `digests`.
//!
//! That process loads most scenarios from their files. An application may have no file, and drawing its fault plans
//! takes trial runs. So each of its runs is sent through a pipe, as two lines of JSON: a reproducer, and the values of
//! its secrets.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};

use super::campaign::Changes;
use super::case::Case;
use crate::terminal::error::CliError;
use crate::terminal::shell::quote;
use crate::terminal::{interrupt, test_process};
use seedstorm_application::secrets::Secrets;
use seedstorm_application::stored;
use seedstorm_base::json;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::{DeterminismCheck, Job, Nondeterminism};
use seedstorm_campaign::shipped;
use seedstorm_kernel::activity;
use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::scenario::{FORMAT, Reproducer, ScenarioError};

/// Runs the repeated seeds once more in another process, by running this test again. It reads the scenario from its
/// file, so there is nothing to compare if the test has changed the scenario.
fn compare_with_test(job: &Job<'_>, recheck: &mut DeterminismCheck) {
    let (Some(test), Some(file)) = (test_process::running_test(), job.document.file()) else { return };
    if !shipped::load(Path::new(file)).is_ok_and(|saved| saved.value() == job.document.value()) {
        return;
    }
    let digests_of = |seeds: &[Seed]| {
        let seeds: Vec<String> = seeds.iter().map(Seed::to_string).collect();
        let digests = format!("digests -- {} {}", quote(file), seeds.join(" "));
        let mut command = Command::new(std::env::current_exe()?);
        command.args([&test, "--exact", "--include-ignored", "--quiet"]).env(test_process::VARIABLE, digests);
        command.stdin(Stdio::null());
        Ok(command)
    };
    // An error means that the harness does not run tests by name. The runs in this process were compared in any case.
    let _ = recheck.compare_with_subprocess(digests_of, interrupt::stop_flag());
}

/// Runs the seeds that `recheck` has sampled once more, in up to `jobs` other processes.
pub(crate) fn compare_with_subprocess(
    job: &Job<'_>,
    changes: &Changes,
    jobs: NonZeroUsize,
    recheck: &mut DeterminismCheck,
    stop: &AtomicBool,
) -> Result<(), CliError> {
    if test_process::is_test() {
        compare_with_test(job, recheck);
        return Ok(());
    }
    let is_piped = stored::is_application(&job.document);
    let mut runs = BTreeMap::new();
    if is_piped {
        for &(seed, _) in &recheck.digests {
            let run = activity::cancellable(Some(stop), || catch_panic(|| piped_run(job, seed)).ok());
            if stop.load(Ordering::Relaxed) {
                return Ok(());
            }
            runs.extend(run.transpose()?.map(|run| (seed, run)));
        }
        // A seed that panics before it has a plan is a finding already, and has no run to repeat.
        recheck.digests.retain(|(seed, _)| runs.contains_key(seed));
    }
    let digests_of = |seeds: &[Seed]| {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("digests");
        if is_piped {
            command.arg("-").stdin(pipe_with(seeds.iter().map(|seed| runs[seed].as_str()).collect())?);
        } else {
            command.args(changes.bug.iter().map(|bug| format!("--bug={bug}")));
            command.args(changes.set.iter().map(|setting| format!("--set={setting}")));
            command.args(changes.only.iter().map(|service| format!("--only={service}")));
            command.args(["--", job.document.file().unwrap_or_default()]).stdin(Stdio::null());
        }
        #[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
        command.envs([seedstorm_image::pins_for_child()]);
        command.args(seeds.iter().map(Seed::to_string));
        Ok(command)
    };
    let processes = if job.is_expensive() { jobs } else { NonZeroUsize::MIN };
    recheck.compare_with_subprocesses(processes, digests_of, stop).map_err(|error| cannot_repeat(&error))
}

/// Repeats the run of a case from a fresh boot in another process. That checks determinism as well as any seed does, so
/// the sampled seeds are then left out.
pub(super) fn compare_reproducer(
    case: &mut Case,
    recheck: &mut DeterminismCheck,
    stop: &AtomicBool,
) -> Result<(), CliError> {
    let Some(digest) = case.reproducer.digest.filter(|_| !test_process::is_test()) else { return Ok(()) };
    let run = Reproducer { verdict: None, environment: None, ..case.reproducer.clone() };
    let secrets = Secrets::of_scenario(&run.scenario).values();
    let text = format!("{}\n{}\n", json::to_string(&run), json::to_string(&secrets));
    let digests_of = |seeds: &[Seed]| {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["digests", "-"]).args(seeds.iter().map(Seed::to_string)).stdin(pipe_with(text.clone())?);
        #[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
        command.envs([seedstorm_image::pins_for_child()]);
        Ok(command)
    };
    let mut own = DeterminismCheck { digests: vec![(case.seed(), digest)], ..DeterminismCheck::default() };
    own.compare_with_subprocess(digests_of, stop).map_err(|error| cannot_repeat(&error))?;
    if own.elsewhere > 0 {
        recheck.digests.clear();
    }
    recheck.elsewhere += own.elsewhere;
    let what = format!("the run of {} gives a different result in another process", case.kept.reproducer);
    case.differed = case.differed.take().or(own.differed.pop().map(|it| Nondeterminism { what, ..it }));
    Ok(())
}

fn cannot_repeat(error: &io::Error) -> CliError {
    let hint = "use --recheck-every 0 to disable this check";
    CliError::input(format!("seeds cannot be re-run in another process: {error}; {hint}"))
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
