//! `list`: lists scenarios, protocols, properties, bugs and faults.

use clap::ValueEnum;

use crate::report::listing::{self, Listing, ListingPart};
use crate::report::scenario_list::ScenarioList;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use crate::terminal::shell::command;
use seedstorm_base::suggest::unknown_name;
use seedstorm_campaign::runner::{MISSING_PROTOCOLS, Runner};

/// List built-in scenarios, protocols, properties, bugs and faults
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// What to list in detail [default: an overview with names only]
    what: Option<What>,
    /// List only this protocol
    #[arg(long, value_name = "NAME")]
    protocol: Option<String>,
    /// Print one JSON document
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum What {
    /// Built-in scenarios, grouped by protocol
    Scenarios,
    /// Protocols, with their node groups and settings
    Protocols,
    /// Properties, with what each one checks
    Properties,
    /// Bugs that can be injected
    Bugs,
    /// Kinds of faults, partition shapes, and probability distributions for durations
    Faults,
}

impl What {
    fn part(self) -> Option<ListingPart> {
        match self {
            Self::Scenarios => None,
            Self::Protocols => Some(ListingPart::Protocols),
            Self::Properties => Some(ListingPart::Properties),
            Self::Bugs => Some(ListingPart::Bugs),
            Self::Faults => Some(ListingPart::Faults),
        }
    }
}

pub(crate) fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    let runners = select_protocols(args.protocol.as_deref(), runners)?;
    if matches!(args.what, Some(What::Scenarios)) {
        return Ok(list_scenarios(&runners, console));
    }
    let listing = Listing::of(&runners, args.what.and_then(What::part));
    if args.json {
        console.print_json(&listing);
    } else if args.what.is_some() {
        console.print(&listing::text(&listing, console.format()));
    } else {
        console.print(&listing::names_text(&listing, console.format()));
        console.print(&format!("\nDetails: {}\n", command("list scenarios|protocols|properties|bugs|faults")));
    }
    if runners.is_empty() {
        console.print_note(&format!("this program has no protocols{MISSING_PROTOCOLS}"));
    }
    if cfg!(not(feature = "schema")) && matches!(args.what, Some(What::Protocols | What::Faults)) {
        console.print_note("descriptions of settings and shapes need seedstorm's feature \"schema\"");
    }
    Ok(Exit::Holds)
}

fn list_scenarios(runners: &[&dyn Runner], console: &mut Console) -> Exit {
    let list = ScenarioList::of(runners);
    if console.is_json() {
        console.print_json(&list);
    } else if let Some(first) = list.scenarios.first() {
        console.print(&list.text(console.format(), console.columns()));
        let [run, copy] = ["run", "new"].map(|word| command(&format!("{word} {}", first.name)));
        console.print(&format!("\nRun one:  {run}\nCopy it:  {copy} > mine.json\n"));
    } else {
        console.print_note(&format!("no scenarios are built in; `{}` writes one", command("new PROTOCOL")));
    }
    Exit::Holds
}

fn select_protocols<'e>(name: Option<&str>, runners: &[&'e dyn Runner]) -> Result<Vec<&'e dyn Runner>, CliError> {
    let Some(name) = name else { return Ok(runners.to_vec()) };
    let found: Vec<_> = runners.iter().copied().filter(|runner| runner.name() == name).collect();
    if found.is_empty() {
        let message =
            unknown_name(&format!("there is no protocol {name:?}"), name, runners.iter().map(|runner| runner.name()));
        return Err(CliError::input(message + MISSING_PROTOCOLS));
    }
    Ok(found)
}
