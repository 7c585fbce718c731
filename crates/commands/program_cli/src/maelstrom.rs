//! `maelstrom`: runs nodes that speak Maelstrom's protocol, with its options.

mod scenario;

use std::io::Write;

use seedstorm_campaign::campaign::Job;
use seedstorm_campaign::runner::{Runner, runner_for};
use seedstorm_campaign::shipped;
use seedstorm_cli::options::added::Command;
use seedstorm_cli::options::ci_output::{CiOutput, open_first_report};
use seedstorm_cli::options::state_args::StateArgs;
use seedstorm_cli::options::{shard, single_run};
use seedstorm_cli::pipeline::campaign::Campaign;
use seedstorm_cli::pipeline::files::Files;
use seedstorm_cli::pipeline::reproducer_file::FAILURES;
use seedstorm_cli::pipeline::stages;
use seedstorm_cli::report::campaign::{ScenarioReport, text};
use seedstorm_cli::report::terminal::visible;
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::progress::Progress;
use seedstorm_kernel::runner::runner_named;
use seedstorm_kernel::scenario::Document;
use seedstorm_kernel::sim::{Record, RecordKind, Tracer};

/// {programs} Test a Maelstrom node, written in any language
///
/// Accepts the options of `maelstrom test`, and prints the same metrics. The nodes run in virtual time, and the same
/// seed gives the same run. The exit codes are those of `run`, or with --seeds those of `gate`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    test: scenario::Test,
    /// Run this many seeds, starting at --seed, and shrink any failures
    #[arg(long, alias = "test-count", value_name = "N")]
    #[arg(conflicts_with_all = ["report", "trace", "shiviz", "perfetto", "history", "keep", "bisect", "verbose"])]
    #[arg(conflicts_with_all = ["logs", "log_stderr", "log_net_send", "log_net_recv"])]
    seeds: Option<u64>,
    /// Print the equivalent scenario file, and run nothing
    #[arg(long, conflicts_with = "seeds")]
    print_scenario: bool,
    /// Print each message that is sent
    #[arg(long)]
    log_net_send: bool,
    /// Print each message that arrives
    #[arg(long)]
    log_net_recv: bool,
    #[command(flatten, next_help_heading = "Options of `run`")]
    pub(crate) options: single_run::Options,
}

impl Command for Args {
    fn execute(&self, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
        execute(self, runners, console)
    }

    fn console(&self) -> Console {
        self.options.output.console()
    }

    fn bisects(&self) -> bool {
        self.options.output.bisect
    }
}

fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    runner_named(runners, "maelstrom").map_err(|error| CliError::input(error.message))?;
    let text = args.test.scenario()?;
    let document = Document::named(args.test.workload(), &text).map_err(scenario::blame_option)?;
    let runner = runner_for(runners, &document).map_err(scenario::blame_option)?;
    if args.print_scenario {
        console.write_stdout(&text);
        return Ok(Exit::Holds);
    }
    let (drawn, _) = seedstorm_campaign::runner::prepare(runner, &document, args.options.seed)?;
    if let Some(why) = runner.missing(&drawn) {
        return Err(args.test.refuse_program(&why));
    }
    match args.seeds {
        Some(seeds) => run_seeds(args, seeds, &text, runners, console),
        None => single_run::run(
            (runner, &document),
            "run SCENARIO".to_owned(),
            (&args.options, &StateArgs::default()),
            args.log(),
            console,
        ),
    }
}

/// Runs the scenario as `gate` does. That needs a file, because runs are repeated in another process.
fn run_seeds(
    args: &Args,
    seeds: u64,
    text: &str,
    runners: &[&dyn Runner],
    console: &mut Console,
) -> Result<Exit, CliError> {
    let folder = tempfile::tempdir().map_err(|error| CliError::unwritable(&std::env::temp_dir(), &error))?;
    let file = folder.path().join(format!("{}.json", args.test.workload()));
    std::fs::write(&file, text).map_err(|error| CliError::unwritable(&file, &error))?;
    let (first, out) = (args.options.seed.0, args.options.reproducer_args.out.clone());
    shard::check_seeds(first, seeds, None)?;
    let files = Files::new(out.unwrap_or_else(|| FAILURES.into()), true, None).checked()?;
    let (job, progress) = (Job::new(runners, shipped::load(&file)?)?, Progress::over(Some(seeds)));
    let ended = stages::run(&Campaign::new(&job, first..first + seeds, &files), &progress);
    progress.finish();
    let results = ended.into_results();
    console.print(&text::details(&ScenarioReport::of(&results.scenarios[0]), false, console.format()));
    if args.options.output.open {
        open_first_report(&[], &results, console);
    }
    CiOutput::default().report(results, console)
}

impl Args {
    /// Prints the records that are asked for to standard error.
    fn log(&self) -> Option<Tracer> {
        let (sent, received, printed) = (self.log_net_send, self.log_net_recv, self.test.log_stderr);
        let log = move |record: &Record| {
            let is_printed = || printed && record.what == RecordKind::Fact && record.kind() == "log";
            if sent && record.is_departure() || received && record.is_arrival() || is_printed() {
                // A closed pipe is not an error.
                let _ = writeln!(std::io::stderr(), "{} {}", record.at, visible(&record.to_string()));
            }
        };
        (sent || received || printed).then(|| Box::new(log) as Tracer)
    }
}
