//! Repeats runs in another process, which runs the hidden command `digests`.

use std::io::{self};
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::AtomicBool;

use super::campaign::Changes;
use crate::terminal::error::CliError;
use crate::terminal::shell::quote;
use crate::terminal::{interrupt, test_process};
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::{DeterminismCheck, Job};
use seedstorm_campaign::shipped;

/// Runs the repeated seeds once more in another process, by running this test again. It reads the scenario from its
/// file, so there is nothing to compare if the test has changed the scenario.
pub(super) fn compare_with_test(job: &Job<'_>, recheck: &mut DeterminismCheck) {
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

/// The seeds that a campaign has sampled, to be run once more in other processes.
pub struct Repetition<'a> {
    pub job: &'a Job<'a>,
    pub changes: &'a Changes,
    /// How many processes there may be.
    pub jobs: NonZeroUsize,
    pub check: &'a mut DeterminismCheck,
    pub stop: &'a AtomicBool,
}

impl Repetition<'_> {
    /// Runs them in processes that load the scenario from its file. `adapt` may change the command of each.
    pub fn run_from_file(self, adapt: fn(&mut Command)) -> Result<(), CliError> {
        let Self { job, changes, .. } = self;
        self.run(&|seeds| {
            let mut command = Command::new(std::env::current_exe()?);
            command.arg("digests");
            command.args(changes.bug.iter().map(|bug| format!("--bug={bug}")));
            command.args(changes.set.iter().map(|setting| format!("--set={setting}")));
            command.args(changes.only.iter().map(|service| format!("--only={service}")));
            command.args(["--", job.document.file().unwrap_or_default()]).stdin(Stdio::null());
            adapt(command.args(seeds.iter().map(Seed::to_string)));
            Ok(command)
        })
    }

    /// Runs them with commands that print the digests of some seeds.
    pub fn run(self, digests_of: &(dyn Fn(&[Seed]) -> io::Result<Command> + Sync)) -> Result<(), CliError> {
        let processes = if self.job.is_expensive() { self.jobs } else { NonZeroUsize::MIN };
        self.check.compare_with_subprocesses(processes, digests_of, self.stop).map_err(|error| cannot_repeat(&error))
    }
}

pub fn cannot_repeat(error: &io::Error) -> CliError {
    let hint = "use --recheck-every 0 to disable this check";
    CliError::input(format!("seeds cannot be re-run in another process: {error}; {hint}"))
}
