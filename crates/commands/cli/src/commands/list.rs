//! `list`: lists questions, sweeps, scenarios, protocols, properties, bugs and faults.

use clap::ValueEnum;
use seedstorm_campaign::shipped;

use crate::report::listing::{self, Listing, ListingPart};
use crate::report::question_list::QuestionList;
use crate::report::scenario_list::ScenarioList;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use crate::terminal::shell::command;
use seedstorm_base::suggest::unknown_name;
use seedstorm_campaign::runner::{MISSING_PROTOCOLS, Runner};
use seedstorm_campaign::shipped::{has_questions, protocol_name};

/// List {built-in:built-in questions, sweeps, }scenarios, protocols, properties, bugs and faults
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// What to list in detail [default: the protocols, on one screen]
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
    /// Textbook questions, each with the command that answers it, and the answer
    #[value(hide = !shipped::has_questions())]
    Questions,
    /// Prepared sweeps, each with the question that it answers
    #[value(hide = !shipped::has_questions())]
    Sweeps,
    /// Built-in scenarios, grouped by protocol
    Scenarios,
    /// Protocols, with their node groups and settings
    #[value(aliases = ["settings", "params"])]
    Protocols,
    /// Properties, with what each one checks
    #[value(alias = "invariants")]
    Properties,
    /// Bugs that can be injected
    Bugs,
    /// Kinds of faults, partition shapes, and probability distributions for durations
    Faults,
}

/// The lists that the overview leads to in a program with textbook questions.
const OF_QUESTIONS: [(&str, &str); 2] = [
    ("list questions", "textbook questions, with commands and answers"),
    ("list sweeps", "prepared sweeps, and the question of each"),
];

/// The lists that it leads to in every program.
const FURTHER: [(&str, &str); 4] = [
    ("list scenarios", "scenarios for `run` and `gate`"),
    ("list protocols", "the settings of each protocol, for --set"),
    ("list properties", "what is checked; `list bugs` has bugs to inject"),
    ("list faults", "kinds of fault, and shapes of partitions"),
];

pub(crate) fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    let runners = select_protocols(args.protocol.as_deref(), runners)?;
    match args.what {
        Some(What::Questions) => list_questions(&runners, console),
        Some(What::Sweeps) => list_sweeps(&runners, console),
        Some(What::Scenarios) => list_scenarios(&runners, console),
        Some(What::Protocols) => list_part(ListingPart::Protocols, &runners, console),
        Some(What::Properties) => list_part(ListingPart::Properties, &runners, console),
        Some(What::Bugs) => list_part(ListingPart::Bugs, &runners, console),
        Some(What::Faults) => list_part(ListingPart::Faults, &runners, console),
        None => list_overview(args.protocol.is_some(), &runners, console),
    }
    if runners.is_empty() {
        console.print_note(&format!("this program has no protocols{MISSING_PROTOCOLS}"));
    }
    Ok(Exit::Holds)
}

fn list_overview(is_of_one_protocol: bool, runners: &[&dyn Runner], console: &mut Console) {
    let listing = Listing::of(runners, None);
    if console.is_json() {
        return console.print_json(&listing);
    }
    let text = if is_of_one_protocol { listing::names_text } else { listing::overview_text };
    console.print(&text(&listing, console.format()));
    console.print("\nMore, also for one protocol with --protocol NAME:\n");
    let of_questions: &[_] = if has_questions() { &OF_QUESTIONS } else { &[] };
    for (words, what) in of_questions.iter().chain(&FURTHER) {
        console.print(&format!("  {}  {what}\n", command(&format!("{words:15}"))));
    }
}

fn list_part(part: ListingPart, runners: &[&dyn Runner], console: &mut Console) {
    let listing = Listing::of(runners, Some(part));
    if console.is_json() {
        console.print_json(&listing);
    } else {
        console.print(&listing::text(&listing, console.format()));
    }
    if cfg!(not(feature = "schema")) && matches!(part, ListingPart::Protocols | ListingPart::Faults) {
        console.print_note("descriptions of settings and shapes need seedstorm's feature \"schema\"");
    }
}

fn list_questions(runners: &[&dyn Runner], console: &mut Console) {
    let list = QuestionList::of(runners);
    if console.is_json() {
        console.print_json(&list);
    } else if list.questions.is_empty() {
        console.print_note(&format!("no questions are built in for this; see `{}`", command("list scenarios")));
    } else {
        console.print(&list.answers_text(console.format(), command));
    }
}

fn list_sweeps(runners: &[&dyn Runner], console: &mut Console) {
    let mut list = QuestionList::of(runners);
    list.questions.retain(|question| question.name.starts_with("sweeps/"));
    if console.is_json() {
        console.print_json(&list);
    } else if let Some(first) = list.questions.first() {
        console.print(&list.names_text(console.format()));
        let [run, answers] = [first.arguments, "list questions"].map(command);
        console.print(&format!("\nRun one:  {run}\nAnswers:  {answers}\n"));
    } else {
        console.print_note(&format!("no sweeps are prepared for this; see `{}`", command("sweep --help")));
    }
}

fn list_scenarios(runners: &[&dyn Runner], console: &mut Console) {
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
}

fn select_protocols<'e>(name: Option<&str>, runners: &[&'e dyn Runner]) -> Result<Vec<&'e dyn Runner>, CliError> {
    let Some(name) = name else { return Ok(runners.to_vec()) };
    let found: Vec<_> =
        runners.iter().copied().filter(|runner| [name, protocol_name(name)].contains(&runner.name())).collect();
    if found.is_empty() {
        let message =
            unknown_name(&format!("there is no protocol {name:?}"), name, runners.iter().map(|runner| runner.name()));
        return Err(CliError::input(message + MISSING_PROTOCOLS));
    }
    Ok(found)
}
