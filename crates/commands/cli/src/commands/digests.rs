//! `digests`: the hidden command with which another process repeats runs, to check their determinism.

use std::path::PathBuf;

use crate::options::fault_level::FaultLevelArgs;
use crate::options::only::OnlyArgs;
use crate::options::set_args::SetArgs;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use crate::terminal::interrupt;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::Job;
use seedstorm_campaign::runner::Runner;
use seedstorm_campaign::shipped;

/// Print the digest of each seed, one per line
#[derive(Debug, clap::Args)]
#[command(hide = true)]
pub(crate) struct Args {
    /// Scenario file
    #[arg(value_name = "SCENARIO")]
    scenario: PathBuf,
    /// Inject this bug
    #[arg(long, value_name = "NAME")]
    bug: Option<String>,
    #[command(flatten)]
    pub settings: SetArgs,
    #[command(flatten)]
    only: OnlyArgs,
    #[command(flatten)]
    faults: FaultLevelArgs,
    /// Seeds to run
    #[arg(value_name = "SEED", required = true)]
    pub seeds: Vec<Seed>,
}

pub(crate) fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    #[cfg(unix)]
    let _watch = exit_with_parent();

    let mut document = shipped::load_only(&args.scenario, &args.only.services)?;
    args.bug.iter().for_each(|bug| document.inject_bug(bug));
    args.faults.apply(&mut document)?;
    args.settings.apply(&mut document, runners)?;
    let job = Job::new(runners, document)?;
    for &seed in &args.seeds {
        let run = if job.is_expensive() { Job::run_plain } else { Job::run };
        let Some(run) = run(&job, seed, interrupt::stop_flag())? else { return Ok(Exit::Interrupted) };
        console.write_stdout(&format!("{}\n", run.digest));
    }
    Ok(Exit::Holds)
}

/// Ends this process when its parent has ended, even by SIGKILL. Otherwise its checkers would go on.
#[cfg(unix)]
pub fn exit_with_parent() -> crate::terminal::ticker::Ticker {
    use std::os::unix::process::parent_id;
    const INTERVAL: std::time::Duration = std::time::Duration::from_millis(50);
    let parent = parent_id();
    crate::terminal::ticker::Ticker::start(INTERVAL, move || {
        if parent_id() != parent {
            std::process::exit(Exit::Interrupted.code().into());
        }
        INTERVAL
    })
}
