//! `cluster`: tests a replicated store, from the start lines of its nodes and its requests.

mod host;
mod nodes;
mod ports;
pub(crate) mod report;
pub(crate) mod results;
mod scenario;
pub(crate) mod trial;
mod yaml;

use std::path::PathBuf;
use std::time::Instant;

use results::StoreResults;
use seedstorm_application::spec::PROTOCOL;
use seedstorm_campaign::runner::Runner;
use seedstorm_cli::options::added::Command;
use seedstorm_kernel::runner::runner_named;

use nodes::Cluster;
use seedstorm_cli::options::ci_output::open_first_report;
use seedstorm_cli::options::corpus;
use seedstorm_cli::options::gate_options::GateOptions;
use seedstorm_cli::pipeline::stages;
use seedstorm_cli::report::campaign::{ScenarioReport, text};
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::progress::Progress;
use trial::Trials;

/// {programs} Test a replicated store, from the start lines of its nodes
///
/// Each line of the Procfile runs unchanged, on a machine with its own disk and its own copy of the directory. All
/// share localhost. Clients write and read keys while nodes are partitioned, paused and killed, and lose power. The
/// command runs for at most two minutes, unless --seeds or --for is given. The exit codes are those of `gate`.
///
/// A request that begins with a method and a path is sent by HTTP, and one that begins with another word in capitals by
/// the Redis protocol. Anything else is a command, in which {port} and {host} name a node. seedstorm learns the answers
/// in a trial run.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// A Procfile with a line such as `node0: ./store --port 7000` for each node, or a Compose file
    #[arg(value_name = "FILE", default_value = "Procfile")]
    file: PathBuf,
    /// The port on which each node serves clients, in the order of the Procfile. Without it, the command lists the
    /// ports on which the nodes listen
    #[arg(long, alias = "port", value_name = "PORT,…", value_delimiter = ',', value_parser = clap::value_parser!(u16).range(1..))]
    ports: Vec<u16>,
    /// The request that sets {key} to {value}
    #[arg(long, value_name = "REQUEST", requires = "get")]
    put: Option<String>,
    /// The request that reads {key}
    #[arg(long, value_name = "REQUEST", requires = "put")]
    get: Option<String>,
    /// The request that sets {key} to {new} if its value is {old}
    #[arg(long, value_name = "REQUEST", requires = "put")]
    cas: Option<String>,
    /// What the store promises. `durable` allows stale reads, and checks only that no acknowledged write is lost
    #[arg(long, value_parser = ["linearizable", "durable"], default_value = "linearizable")]
    promise: String,
    /// A command that initialises or joins the nodes. It runs once, on the node with the first port, when the nodes
    /// listen; can be repeated
    #[arg(long, value_name = "COMMAND")]
    setup: Vec<String>,
    /// Start all nodes at once. By default, each waits until the one before it listens
    #[arg(long)]
    start_together: bool,
    /// Leave out power failures, for a store that does not sync its files
    #[arg(long)]
    no_power_failures: bool,
    /// Leave out kills and power failures, for a store that keeps its data only in memory
    #[arg(long)]
    no_restarts: bool,
    /// Print the scenario after the trial run, for `gate` and `sweep`, and run no seed
    #[arg(long, conflicts_with_all = ["set", "level", "json"])]
    print: bool,
    #[command(flatten, next_help_heading = "Options of `gate`")]
    pub(crate) options: GateOptions,
}

const EXAMPLES: &str = r#"Examples:
  seedstorm cluster Procfile --ports 7000,7001,7002 \
    --put 'POST /kv/{key} {"value": "{value}"}' --get 'GET /kv/{key}'
  seedstorm cluster Procfile --ports 7000,7001,7002 --put 'SET {key} {value}' --get 'GET {key}'
  seedstorm cluster Procfile --ports 7000,7001,7002 \
    --put './ctl --port {port} put {key} {value}' --get './ctl --port {port} get {key}'

`seedstorm guide cluster` has a tutorial."#;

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
    args.check()?;
    let (files, trials) = (&options.failure_args.open()?, Trials { args, runners, started });
    let cluster = Cluster::read(args)?;
    cluster.launch.iter().flat_map(|launch| &launch.procfile.warnings).for_each(|note| console.print_note(note));
    let lacks_host = |line: &str| !line.contains("{host}");
    if cluster.launch.is_none() && args.client_lines().any(lacks_host) {
        console.print_note("commands run beside the services of a Compose file, and reach them at {host} and {port}");
    }
    if args.ports.is_empty() || args.put.is_none() {
        return Err(ports::advise(&trials, &cluster));
    }
    let (cluster, trial) = trials.first_passing(ports::assign(&trials, &cluster)?)?;
    cluster.notes(args).iter().chain(&trial.notes).for_each(|note| console.print_note(note));
    if args.print {
        console.print_note("a scenario has no options such as --seeds or --corpus; give those to `gate`");
        console.write_stdout(&cluster.scenario(args));
        return Ok(Exit::Holds);
    }
    let job = &trial.job;
    job.doubts().into_iter().chain(options.note_on_time(job)).for_each(|note| console.print_note(&note));
    let corpus = options.corpus.as_deref().map(|folder| corpus::run(folder, (options.jobs, files), runners, console));
    let corpus = corpus.transpose()?.unwrap_or_default();

    let time = options.time.or(options.own_time(job)).map(|time| time.saturating_sub(started.elapsed()));
    let seeds = options.seeds_of(job);
    let progress = Progress::over(options.requested_seeds(job).map(|_| seeds.end - seeds.start));
    let ended = stages::run(&options.campaign(job, time, files), &progress);
    progress.finish();
    let mut results = ended.into_results();
    results.corpus = corpus;
    let may_be_merged = options.shard.is_some() || options.outputs.results.is_some();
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

impl Args {
    fn check(&self) -> Result<(), CliError> {
        self.options.check()?;
        if self.options.shard.is_some() && self.options.seeds.is_none() {
            return Err(CliError::input("--shard needs --seeds"));
        }
        if self.cas.is_some() && self.promise == "durable" {
            return Err(CliError::input(
                "--cas: --promise durable writes each key only once; remove one of these options",
            ));
        }
        let checked = self.requests().map_or(Ok(()), |requests| requests.check());
        checked.map_err(|error| {
            CliError::input(format!("{}: {}", scenario::option_of(&error.field).unwrap_or_default(), error.message))
        })
    }
}
