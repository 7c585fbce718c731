//! One scenario under many seeds, with all that `gate` and `seedstorm::check` do about it: seeds are repeated, the runs
//! are compared with what is usual, and each failure gets its files.

use std::io;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::process::Command;
use std::sync::atomic::Ordering;
use std::thread;

use super::check;
use super::error::CliError;
use super::failure_files::FailureArgs;
use super::interrupt;
use super::progress::Progress;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::{
    self, CampaignOptions, CampaignOutcome, CampaignVerdict, DeterminismCheck, Frequencies, Job, ScenarioResults,
    StopReason,
};

/// What to run of a scenario, and what to do with the results.
pub(super) struct ScenarioCampaign<'a> {
    pub(super) options: CampaignOptions,
    /// The seeds that all shards run together, if their number is known.
    pub(super) asked: Option<Range<u64>>,
    pub(super) bug: Option<&'a str>,
    pub(super) is_shard: bool,
    /// Whether the frequencies of these runs become what is usual.
    pub(super) saves_frequencies: bool,
    pub(super) failures: &'a FailureArgs,
}

/// The results, which are kept if something could not be read or saved.
pub(super) struct Ended {
    pub(super) results: ScenarioResults,
    pub(super) errors: Vec<CliError>,
    pub(super) interrupted: bool,
}

impl ScenarioCampaign<'_> {
    /// `found` gets the results before failures are saved and shrunk, which takes time.
    pub(super) fn run(&self, job: &Job<'_>, progress: &Progress, found: impl FnOnce(&ScenarioResults)) -> Ended {
        let stop = interrupt::stop_flag();
        let CampaignOutcome { tally, seeds, mut recheck, end, failed } =
            campaign::run(job, &self.options, stop, progress);
        let mut errors: Vec<CliError> = failed.into_iter().map(CliError::from).collect();
        let mut interrupted = end == StopReason::Interrupted;
        if !interrupted {
            errors.extend(self.compare_with_subprocess(job, &mut recheck).err());
        }
        if self.options.deadline.is_none() {
            let all = &self.options.seeds;
            progress.skip((all.end - all.start).saturating_sub(tally.runs));
        }
        let mut results = ScenarioResults {
            file: scenario_path(job),
            protocol: job.runner.name().to_owned(),
            bug: self.bug.map(str::to_owned),
            seeds,
            asked: self.asked.as_ref().map(|asked| [asked.start, asked.end]),
            tally,
            recheck,
            missing: Vec::new(),
            too_few: Vec::new(),
            blind_spot: job.runner.blind_spot().map(str::to_owned),
            gives_up: job.given_up(),
            slowdowns: job.runner.take_slowdowns(),
            patterns: job.patterns(),
            explored: None,
        };
        // What is missing in one shard may be present in another.
        if !self.is_shard && !interrupted {
            errors.extend(self.compare_with_usual(job, &mut results).err());
        }
        found(&results);
        errors.extend(self.failures.save_failures(job, &mut results, (stop, progress)).err());
        // Those of shrinking say nothing about the next scenario.
        job.runner.take_slowdowns();
        interrupted |= stop.load(Ordering::Relaxed);
        Ended { results, errors, interrupted }
    }

    /// Runs the repeated seeds once more in another process.
    fn compare_with_subprocess(&self, job: &Job<'_>, recheck: &mut DeterminismCheck) -> Result<(), CliError> {
        if check::is_test() {
            check::compare_with_subprocess(job, recheck);
            return Ok(());
        }
        let digests_of = |seeds: &[Seed]| digests_command(job, self.bug, seeds);
        recheck.compare_with_subprocess(digests_of, interrupt::stop_flag()).map_err(|error| {
            let hint = "use --recheck-every 0 to disable this check";
            CliError::input(format!("seeds cannot be re-run in another process: {error}; {hint}"))
        })
    }

    /// Finds what the runs did not test, or records their frequencies as what is usual.
    fn compare_with_usual(&self, job: &Job<'_>, results: &mut ScenarioResults) -> Result<(), CliError> {
        if !self.saves_frequencies {
            let usual = Frequencies::load(&job.document);
            results.find_coverage_gaps(job, usual.as_ref().ok().and_then(Option::as_ref));
            return usual.map(|_| ()).map_err(CliError::input);
        }
        results.find_coverage_gaps(job, None);
        if results.verdict() == CampaignVerdict::Holds
            && let Some(frequencies) = Frequencies::of(&job.document, &results.tally)
        {
            frequencies.save(&job.document).map_err(CliError::input)?;
        }
        Ok(())
    }
}

pub(super) fn all_cores() -> NonZeroUsize {
    thread::available_parallelism().unwrap_or(NonZeroUsize::MIN)
}

pub(super) fn scenario_path(job: &Job<'_>) -> String {
    job.document.file().unwrap_or_default().to_owned()
}

/// The command that runs seeds of this scenario in another process.
fn digests_command(job: &Job<'_>, bug: Option<&str>, seeds: &[Seed]) -> io::Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("digests").args(bug.iter().flat_map(|bug| ["--bug", bug])).args(["--", &scenario_path(job)]);
    command.args(seeds.iter().map(Seed::to_string));
    Ok(command)
}
