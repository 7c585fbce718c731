//! `cluster`: tests a replicated store, from the start lines of its nodes and its requests.

mod activity;
mod args;
mod nodes;
mod ports;
mod promises;
pub(crate) mod rehearsal;
pub(crate) mod report;
pub(crate) mod results;
mod scenario;
mod sql;
pub(crate) mod trial;
mod workload;
mod yaml;

use std::time::Instant;

use seedstorm_application::secrets::Syntax;
use seedstorm_application::settings::Settings;
use seedstorm_application::spec::PROTOCOL;
use seedstorm_campaign::runner::Runner;
use seedstorm_cli::options::added::Command;
use seedstorm_cli::options::ci_output::open_first_report;
use seedstorm_cli::options::corpus;
use seedstorm_cli::pipeline::campaign::{Campaign, Ended};
use seedstorm_cli::pipeline::stages;
use seedstorm_cli::report::campaign::{ScenarioReport, text};
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::events::{Listener, rounded_up};
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::progress::Progress;
use seedstorm_cli::terminal::spinner::Spinner;
use seedstorm_kernel::runner::runner_named;
use seedstorm_kernel::scenario::Scenario;

use nodes::Cluster;
use results::StoreResults;
use trial::Trials;

pub(crate) use args::Args;

impl Command for Args {
    fn execute(&self, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
        execute(self, runners, console)
    }

    fn console(&self) -> Console {
        Console::new(self.options.outputs.json)
    }
}

fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    let (started, options) = (Instant::now(), &args.options);
    runner_named(runners, PROTOCOL).map_err(|error| CliError::input(error.message))?;
    check(args)?;
    options.allow_threads();
    let files = &options.failure_args.open()?.linking_to(options.outputs.report.clone());
    let trials = Trials { args, runners };
    let cluster = Cluster::read(args)?;
    let mut notes = notes_on_options(args, &cluster)?;
    notes.iter().for_each(|note| console.print_note(note));
    if args.ports.is_empty() || !args.has_client() {
        return Err(ports::advise(&trials, &cluster));
    }
    let spinner = Spinner::start("before the seeds");
    let (cluster, trial) = ports::first_passing(&trials, &cluster)?;
    drop(spinner);
    let of_trial = [cluster.notes(args), trial.notes.clone(), rehearsal::notes(&trial.completed)].concat();
    of_trial.iter().for_each(|note| console.print_note(note));
    notes.extend(of_trial);
    if args.print {
        print(args, cluster, &trial.completed, console);
        return Ok(Exit::Holds);
    }
    let job = &trial.job;
    job.doubts().into_iter().chain(options.note_on_time(job)).for_each(|note| console.print_note(&note));
    let corpus = options.corpus.as_deref().map(|folder| corpus::run(folder, (options.jobs, files), runners, console));
    let corpus = corpus.transpose()?.unwrap_or_default();

    let time = options.time.map(|time| time.saturating_sub(started.elapsed())).or(options.own_time(job));
    let seeds = options.seeds_of(job);
    let progress = Progress::over(options.requested_seeds(job).map(|_| seeds.end - seeds.start));
    let ended = run(&options.campaign(job, time, files), &progress);
    progress.finish();
    if options.outputs.verbose {
        console.print_note(&stages::note_on_phases());
    }
    let mut results = ended.into_results();
    results.corpus = corpus;
    let may_be_merged = options.shard.is_some() || options.outputs.results.is_some();
    let has_reproducer = results.scenarios[0].tally.findings.iter().any(|finding| finding.kept.is_some());
    if let Some(note) = note_on_typed(args, has_reproducer.then_some(&cluster)) {
        console.print_note(&note);
        notes.push(note);
    }
    results.scenarios[0].notes = notes;
    let sections = &mut results.scenarios[0].sections;
    if may_be_merged && let Some(mut own) = sections.take::<StoreResults>() {
        own.store.scenario = Some(cluster.scenario(args));
        sections.insert(own);
    }
    console.print(&text::details(
        &ScenarioReport::of(&results.scenarios[0]),
        options.outputs.verbose,
        console.format(),
    ));
    if options.open {
        open_first_report(&[], &results, console);
    }
    options.outputs.report(results, console)
}

/// Runs a campaign. If it tests a store, its results say whether it has ended before each mixture has had a seed.
pub(crate) fn run(campaign: &Campaign<'_>, listener: &dyn Listener) -> Ended {
    let mut ended = stages::run(campaign, listener);
    if let Some(mut own) = ended.results.sections.take::<StoreResults>() {
        let is_incomplete =
            own.store.mixtures().untried(&ended.results.seeds) > 0 && ended.results.tally.findings.is_empty();
        own.store.needed_time = ended.time_for_round.filter(|_| is_incomplete).map(rounded_up);
        ended.results.sections.insert(own);
    }
    ended
}

fn notes_on_options(args: &Args, cluster: &Cluster) -> Result<Vec<String>, CliError> {
    let mut notes = cluster.inputs.notes.clone();
    if cluster.launch.is_none() && args.client.is_none() && args.client_lines().any(|line| !line.contains("{host}")) {
        notes.push("commands run beside the services of a Compose file, and reach them at {host} and {port}".into());
    }
    if args.database()?.is_some_and(|database| database.has_address) {
        notes.push("--sql: clients reach each node at its port of --ports, and not at the address in the URL".into());
    }
    Ok(notes)
}

/// Names the commands whose text stored files have: those of options, and those of a cluster that a reproducer copies.
fn note_on_typed(args: &Args, copied: Option<&Cluster>) -> Option<String> {
    let commands = args.typed().into_iter().filter(|typed| typed.syntax == Syntax::Command);
    let mut names: Vec<String> = commands.map(|typed| typed.origin).collect();
    names.dedup();
    names.extend(copied.map(|cluster| format!("in reproducers, the start lines of {}", cluster.file.display())));
    if names.is_empty() {
        return None;
    }
    Some(format!(
        "stored as typed, except for recognised credentials: {}; write any other password there as $NAME",
        names.join(", ")
    ))
}

/// Prints the scenario. If the store fails over, the scenario promises that, so that a gate notices when it stops.
fn print(args: &Args, mut cluster: Cluster, completed: &Scenario, console: &mut Console) {
    if cluster.failover.is_none()
        && let Some(promise) = rehearsal::promise(completed)
    {
        cluster.failover = Some(promise);
        console.print_note(&format!("the store served without each node, so the scenario has `failover: {promise}`"));
    }
    if let Some(note) = note_on_typed(args, Some(&cluster)) {
        console.print_note(&note);
    }
    console.print_note("a scenario has no options such as --seeds or --corpus; give those to `gate`");
    console.write_stdout(&cluster.scenario(args));
}

fn check(args: &Args) -> Result<(), CliError> {
    args.options.check()?;
    if args.options.shard.is_some() && args.options.seeds.is_none() {
        return Err(CliError::input("--shard needs --seeds"));
    }
    args.check_workload()?;
    check_client(args)?;
    let checked = args.requests().map_or(Ok(()), |requests| requests.check());
    let checked = checked.and_then(|()| args.membership().map_or(Ok(()), |commands| commands.check()));
    let checked = checked.and_then(|()| Settings::check_operator(&args.operator));
    checked.map_err(|error| {
        CliError::input(format!("{}: {}", scenario::option_of(&error.field).unwrap_or_default(), error.message))
    })
}

fn check_client(args: &Args) -> Result<(), CliError> {
    let Some(client) = &args.client else { return Ok(()) };
    if client.trim().is_empty() {
        return Err(CliError::input("--client: name a program, such as 'python3 client.py'"));
    }
    for (option, request) in [("--cas", &args.cas), ("--append", &args.append), ("--local-get", &args.local_get)] {
        if let Some(request) = request.as_ref().filter(|request| !request.is_empty()) {
            return Err(CliError::input(format!(
                "{option}: the program of --client gets this operation, so write {option} without a request such as {request:?}"
            )));
        }
    }
    Ok(())
}
