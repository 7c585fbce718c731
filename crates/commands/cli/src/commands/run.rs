//! `run`: runs one seed of a scenario and reports the result.

use std::path::PathBuf;

use crate::options::added::{Added, Visit};
use crate::options::scenario_args::ScenarioArgs;
use crate::options::single_run::Options;
use crate::options::state_args::StateArgs;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use seedstorm_campaign::runner::Runner;

/// Run one seed of a scenario and report the result
///
/// {scenarios:The name of a protocol, such as {protocol}, stands for its bug hunt, in which each seed draws faults and
/// settings.}{built-in: `list questions` has scenarios for particular questions.}
///
/// If a property is violated, seedstorm writes a reproducer file, which `replay` can run again.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Scenario{programs: or Compose} file, {scenarios:a built-in scenario such as {protocol} (see `list scenarios`),
    /// }or "-" for standard input
    #[arg(value_name = "SCENARIO")]
    scenario: PathBuf,
    #[command(flatten)]
    changes: ScenarioArgs,
    #[command(flatten)]
    pub(crate) options: Options,
    #[command(flatten)]
    state: StateArgs,
    #[command(flatten)]
    visit: Added<dyn Visit>,
}

pub(crate) fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    args.changes.run(&args.scenario, (&args.options, &args.state, &args.visit), runners, console)
}
