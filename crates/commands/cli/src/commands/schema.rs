//! `schema`: prints the JSON schema of scenario files or of sweep files.

use clap::ValueEnum;

use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use seedstorm_campaign::runner::Runner;

/// {schema} Print the JSON schema of scenario files or of sweep files
///
/// Editors use the schema to complete and validate fields. Save it to a file, and put the path of that file in the
/// "$schema" field of a scenario.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Kind of file to print the schema for
    #[arg(default_value = "scenarios")]
    of: FileKind,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum FileKind {
    /// Scenario files
    Scenarios,
    /// Sweep files, such as those in scenarios/sweeps
    Sweeps,
}

#[cfg(not(feature = "schema"))]
pub(crate) fn execute(_: &Args, _: &[&dyn Runner], _: &mut Console) -> Result<Exit, CliError> {
    Err(CliError::needs_feature("`schema`", "schema"))
}

#[cfg(feature = "schema")]
pub(crate) fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    use crate::report::run::json;
    use crate::sweep::schema_of_sweeps;
    use seedstorm_kernel::scenario;

    let schema = match args.of {
        FileKind::Scenarios => {
            let protocols: Vec<_> = runners.iter().map(|runner| runner.schema()).collect();
            scenario::schema(&protocols)
        }
        FileKind::Sweeps => schema_of_sweeps(),
    };
    console.write_stdout(&json::text(&schema));
    Ok(Exit::Holds)
}
