//! `test`: runs a project's own test command under many schedules, and names each test that can fail.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use seedstorm_application::settings::FaultLevel;
use seedstorm_application::stored::set_fault_level;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::{CampaignOptions, Job, RecheckSample, Results, Shard, UnusableFile};
use seedstorm_campaign::runner::Runner;

use super::ci_output::CiOutput;
use super::console::Console;
use super::error::CliError;
use super::exit::Exit;
use super::failure_files::FailureArgs;
use super::fault_level::FaultLevelArgs;
use super::gate::{self, COMPOSE_TIME, RECHECK_EVERY, UNLIMITED, wall_time};
use super::progress::Progress;
use super::scenario_campaign::{Ended, ScenarioCampaign, all_cores, scenario_path};
use super::scenario_files::{note_origin, note_roles};
use super::suite_args::SuiteArgs;
use super::{corpus, interrupt, shard};
use crate::report::campaign::text;

/// Run your test command under many schedules, and name each test that can fail
///
/// For example, `seedstorm test -- pytest` starts the services of the Compose file in this directory, if there is one,
/// and runs pytest once for each seed. The default of --faults is timing, which only delays threads and packets as a
/// busy machine does. Each test that fails gets the least delay that breaks it, and a reproducer that fails every time.
///
/// The exit code is 0 if all tests hold, 1 if a test can fail, and 5 if no test ran. A test that only fails with an
/// injected error, such as a refused connection after a kill, is listed apart and does not change the exit code.
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    suite: SuiteArgs,
    /// Number of seeds [default: as many as --for allows]
    #[arg(long, value_name = "N")]
    seeds: Option<u64>,
    /// First seed
    #[arg(long, value_name = "SEED", default_value_t = 0)]
    from: u64,
    /// Run only this seed
    #[arg(long, value_name = "SEED", conflicts_with_all = ["seeds", "from", "shard"])]
    seed: Option<u64>,
    /// Stop after this much real time. At least one run finishes [default: 5min, unless --seeds is given]
    #[arg(long = "for", value_name = "TIME", value_parser = wall_time, conflicts_with = "shard")]
    time: Option<Duration>,
    /// Stop at the first seed in which a test fails
    #[arg(long)]
    fail_fast: bool,
    /// Number of parallel runs [default: number of cores]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    /// Run only shard I of N of the seeds, such as 2/4, or `auto` as in `gate`; `merge` combines the results
    #[arg(long, value_name = "I/N", value_parser = shard::parse, requires = "seeds")]
    shard: Option<Shard>,
    /// Check determinism by repeating one in N runs in another process; 0 turns the check off
    #[arg(long, value_name = "N", default_value_t = RECHECK_EVERY)]
    recheck_every: u64,
    #[command(flatten)]
    faults: FaultLevelArgs,
    /// Directory of saved reproducers. They run first, and the report shows which of them still fail
    #[arg(long, value_name = "DIR")]
    corpus: Option<PathBuf>,
    #[command(flatten)]
    failure_args: FailureArgs,
    #[command(flatten)]
    pub(super) outputs: CiOutput,
}

pub(super) fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    let started = Instant::now();
    gate::check_seeds(args.first(), args.count().unwrap_or(UNLIMITED), args.shard)?;
    args.outputs.check()?;
    args.failure_args.check()?;
    let job = args.job(runners, console)?;
    let corpus = args.corpus.as_deref().map(|folder| corpus::run(folder, runners, console)).transpose()?;
    let mut results = if interrupt::stop_flag().load(Ordering::Relaxed) {
        Results::new(Vec::new(), Vec::new(), true)
    } else {
        let Ended { results, errors, interrupted } = args.run(&job, started);
        console.print(&text::scenario_details(&results, console.format()));
        let unusable = errors.into_iter().map(|error| UnusableFile { file: scenario_path(&job), error: error.message });
        Results::new(vec![results], unusable.collect(), interrupted)
    };
    results.corpus = corpus.unwrap_or_default();
    gate::report(&args.outputs, results, console)
}

impl Args {
    fn first(&self) -> u64 {
        self.seed.unwrap_or(self.from)
    }

    /// The number of seeds that all shards run together, unless only the time limits it.
    fn count(&self) -> Option<u64> {
        self.seed.map_or(self.seeds, |_| Some(1))
    }

    /// Loads the suite with its services, and makes the trial run.
    fn job<'e>(&self, runners: &[&'e dyn Runner], console: &Console) -> Result<Job<'e>, CliError> {
        let mut document = self.suite.load(console)?;
        note_origin(&document, console);
        self.faults.apply(&mut document)?;
        let mut job = Job::new(runners, document)?;
        if job.missing().is_some() {
            return Err(job.all_missing().into());
        }
        let (scenario, _) = job.prepare(Seed(self.first()))?;
        note_roles(&job.document, &scenario, console);
        if let Some(level) = self.faults.level.as_deref().filter(|level| !["none", "timing"].contains(level))
            && scenario.faults.kinds().next().is_none()
        {
            console.print_note(&format!("--faults {level} finds no service to strike, so the level is timing"));
            set_fault_level(&mut job.document, FaultLevel::Timing);
        }
        self.shard.iter().for_each(|shard| console.print_note(&format!("shard {shard}")));
        if self.count().is_none() && self.time.is_none() {
            console.print_note("the tests run for 5min; change that with --seeds or --for");
        }
        Ok(job)
    }

    fn run(&self, job: &Job<'_>, started: Instant) -> Ended {
        let all = self.first()..self.first() + self.count().unwrap_or(UNLIMITED);
        let seeds = self.shard.map_or(all.clone(), |shard| shard.part_of(all.clone()));
        let time = self.time.or(self.count().is_none().then_some(COMPOSE_TIME));
        let time = time.map(|time| time.saturating_sub(started.elapsed()));
        let progress = Progress::over(self.count().map(|_| seeds.end - seeds.start));
        let campaign = ScenarioCampaign {
            options: CampaignOptions {
                seeds,
                jobs: self.jobs.unwrap_or_else(all_cores),
                fail_fast: self.fail_fast,
                max_failures: None,
                deadline: time.map(|time| Instant::now() + time),
                sample: RecheckSample { one_in: self.recheck_every, first: all.start },
            },
            asked: self.count().map(|_| all),
            bug: None,
            only: &[],
            is_shard: self.shard.is_some(),
            is_guided: false,
            time_limit: time,
            saves_frequencies: false,
            failures: &self.failure_args,
        };
        let ended = campaign.run(job, &progress, |_| ());
        progress.finish();
        ended
    }
}
