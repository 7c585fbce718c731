//! `new`: prints a scenario to edit.

use crate::options::client::WorkloadName;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use seedstorm_base::suggest::unknown_name;
use seedstorm_campaign::runner::Runner;
use seedstorm_campaign::shipped;

/// Print a small scenario file to start from
///
/// Settings that have a default are omitted; `list protocols` and `list faults` show what you can add. Save the
/// scenario with `{program} new {protocol} > mine.json`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Protocol{built-in:, a built-in scenario to copy, such as raft/flapping, or `client` for a client of `cluster`}
    #[arg(value_name = "NAME")]
    protocol: String,
    /// The operations of the client of `cluster`
    #[arg(long, value_name = "NAME")]
    workload: Option<WorkloadName>,
}

pub(crate) fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    let word = match (shipped::protocol_name(&args.protocol), args.workload) {
        (word, None) | (word @ "client", Some(WorkloadName::KeyValue)) => word,
        ("client", Some(workload)) => &format!("client_{}", workload.name()),
        _ => return Err(CliError::input("--workload: this option is for `new client`")),
    };
    let built_in = |name: &str| {
        let scenario = shipped::text(&format!("scenarios/{name}.json"));
        let scenario = scenario.map(|text| shipped::with_included_files(name, text));
        let other =
            [format!("scenarios/{name}"), format!("scenarios/{name}.py")].into_iter().find_map(|it| shipped::text(&it));
        scenario.or_else(|| other.filter(|_| !name.ends_with(".json")).map(str::to_owned))
    };
    let text = match runners.iter().find(|runner| runner.name() == word) {
        // Installed programs have nothing in common that could be run.
        Some(runner) => [format!("{word}/start"), format!("{word}/redis")]
            .iter()
            .find_map(|name| built_in(name))
            .unwrap_or_else(|| shipped::starting_scenario(*runner)),
        None => built_in(word).ok_or_else(|| unknown(word, runners))?,
    };
    console.print(&text);
    Ok(Exit::Holds)
}

fn unknown(word: &str, runners: &[&dyn Runner]) -> CliError {
    let folder = word.split_inclusive('/').next().filter(|folder| folder.ends_with('/'));
    let beside = shipped::scenarios().map(|(name, _)| name).filter(|name| folder.is_some_and(|f| name.starts_with(f)));
    let beside: Vec<&str> = beside.collect();
    CliError::input(if beside.is_empty() {
        unknown_name(&format!("there is no protocol {word:?}"), word, runners.iter().map(|runner| runner.name()))
    } else {
        unknown_name(&format!("there is no built-in scenario {word:?}"), word, beside)
    })
}
