//! The command line. A program gets all commands for its own protocols with
//! `fn main() -> ExitCode { seedstorm::cli::run(&[ProtocolRunner::<MyProtocol>::NEW]) }`.
//!
//! Reports go to standard output, and notes and errors to standard error. The text of reports comes from
//! [`report`](crate::report).

mod check;
mod first_steps;
mod guessed_options;
mod help;
mod scripted;

use std::ffi::OsString;
use std::process::ExitCode;
use std::time::Duration;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

use crate::commands::{
    bugs, cluster, completions, crashes, digests, explore, gate, guide, history, init, list, maelstrom, merge, new,
    replay, run, schema, shrink, skill, sweep, test,
};
#[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
use crate::commands::{images, pack};
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
pub use crate::terminal::exit::Exit;
use crate::terminal::{heartbeat, interrupt};
pub use scripted::{Cluster, simulate};
use seedstorm_campaign::revision;
use seedstorm_campaign::runner::Runner;
use seedstorm_campaign::shipped;
use seedstorm_kernel::panics::catch_panic;

/// seedstorm is a deterministic fault-injection simulator for distributed systems.
///
/// It runs built-in protocols such as Raft, your replicated store, or your application with its own tests. In virtual
/// time on one machine, it injects partitions, delays, crashes and lost writes, and checks invariants. One seed decides
/// every fault and every race, so you can replay a failure exactly.
#[derive(Debug, Parser)]
#[command(name = "seedstorm", version, propagate_version = true, max_term_width = 100, arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Run(run::Args),
    Replay(replay::Args),
    Sweep(sweep::Args),
    Gate(gate::Args),
    Cluster(Box<cluster::Args>),
    Test(test::Args),
    Crashes(crashes::Args),
    Explore(explore::Args),
    Merge(merge::Args),
    Bugs(bugs::Args),
    Digests(digests::Args),
    Shrink(shrink::Args),
    History(history::Args),
    Maelstrom(Box<maelstrom::Args>),
    List(list::Args),
    Init(init::Args),
    #[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
    Images(images::Args),
    #[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
    Pack(pack::Args),
    New(new::Args),
    Guide(guide::Args),
    Skill(skill::Args),
    Schema(schema::Args),
    Completions(completions::Args),
}

/// Runs the command given by the program's arguments, with these protocols.
#[must_use]
pub fn run(runners: &[&dyn Runner]) -> ExitCode {
    ExitCode::from(run_command(&std::env::args_os().collect::<Vec<_>>(), runners))
}

/// As [`run`], for a program that knows the revision of its source: `option_env!("SEEDSTORM_REVISION")`. Results and
/// reproducers record it.
#[must_use]
pub fn run_built_from(revision: Option<&'static str>, runners: &[&dyn Runner]) -> ExitCode {
    revision.into_iter().for_each(revision::set);
    run(runners)
}

/// Gives the program texts to carry with it, before [`run`]. Those with paths such as `scenarios/raft/flapping.json`
/// run under names such as `raft/flapping`, `guide` prints those such as `guide/tutorials/ci.md`, and `skill` prints
/// `SKILL.md`.
pub fn ship(files: Vec<(String, &'static str)>) {
    shipped::set(files.into_iter().collect());
}

/// Runs the command given by these words, the first of which is the program's name. Returns the exit code.
fn run_command(words: &[OsString], runners: &[&dyn Runner]) -> u8 {
    if let Some(text) = first_steps::text().filter(|_| words.len() == 1) {
        Console::new(false).print_stderr(&text);
        return Exit::Input.code();
    }
    let matches = command().try_get_matches_from(words);
    let cli = match matches.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(error) => return report_usage_error(&first_steps::with_right_command(error, words, runners), words),
    };
    let _watchdog = interrupt::install();
    #[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
    images::print_messages();
    let _heartbeat = (!matches!(cli.command, Command::Digests(_))).then(heartbeat::start);
    let mut console = cli.command.console();
    let exit = match cli.command.execute(runners, &mut console) {
        Ok(exit) => exit,
        Err(error) => console.print_error(&error),
    };
    let (of_command, exit) = (console.exit_code_of_command, console.finish(exit));
    of_command.filter(|_| exit == Exit::Holds).unwrap_or(if cli.command.bisects() {
        exit.for_bisect()
    } else {
        exit.code()
    })
}

/// Runs a command inside a test of a program, and returns its exit code and everything that it would have printed.
/// `args` are the arguments after the program's name. After `patience` it is interrupted, as by Ctrl-C.
///
/// Such commands of one process run one after another, because an interrupt concerns all of them.
#[must_use]
pub fn run_captured(runners: &[&dyn Runner], args: &[String], patience: Duration) -> (Exit, String) {
    let matches = command().try_get_matches_from(std::iter::once(&"seedstorm".to_owned()).chain(args));
    let cli = match matches.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(error) => return (Exit::Input, error.to_string()),
    };
    let mut console = cli.command.console().capturing();
    let exit = interrupt::after(patience, || {
        catch_panic(|| match cli.command.execute(runners, &mut console) {
            Ok(exit) => exit,
            Err(error) => console.print_error(&error),
        })
    });
    let exit = exit.unwrap_or_else(|panic| {
        console.print_stderr(&panic.evidence().to_string());
        Exit::Panicked
    });
    (exit, console.output())
}

fn command() -> clap::Command {
    help::with_groups(Cli::command())
}

/// Prints the help, the version or a usage error, and returns the exit code.
fn report_usage_error(error: &clap::Error, words: &[OsString]) -> u8 {
    // A closed pipe is not an error.
    let _ = error.print();
    if !error.use_stderr() {
        return Exit::Holds.code();
    }
    let args = || words.iter().skip(1).take_while(|arg| *arg != "--");
    if args().any(|arg| arg == "--json") {
        let message = error.to_string();
        let message = message.strip_prefix("error: ").unwrap_or(&message).trim_end().to_owned();
        Console::json().print_error_document(&CliError::input(message));
    }
    let exit = Exit::Input;
    if args().any(|arg| arg == "--bisect") { exit.for_bisect() } else { exit.code() }
}

impl Command {
    fn console(&self) -> Console {
        match self {
            Self::Run(args) => args.options.output.console(),
            Self::Maelstrom(args) => args.options.output.console(),
            Self::Replay(args) => args.output.console(),
            Self::Test(args) => Console::new(args.outputs.json),
            Self::Gate(args) => Console::new(args.options.outputs.json),
            Self::Cluster(args) => Console::new(args.options.outputs.json),
            Self::Crashes(args) => Console::new(args.json),
            Self::Explore(args) => Console::new(args.json),
            Self::Sweep(args) => Console::new(args.json),
            Self::Merge(args) => Console::new(args.outputs.json),
            Self::Bugs(args) => Console::new(args.json),
            Self::Shrink(args) => Console::new(args.json),
            Self::History(args) => Console::new(args.json),
            Self::List(args) => Console::new(args.json),
            #[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
            Self::Images(_) | Self::Pack(_) => Console::new(false),
            Self::Digests(_)
            | Self::Init(_)
            | Self::New(_)
            | Self::Guide(_)
            | Self::Skill(_)
            | Self::Schema(_)
            | Self::Completions(_) => Console::new(false),
        }
    }

    fn bisects(&self) -> bool {
        match self {
            Self::Run(args) => args.options.output.bisect,
            Self::Maelstrom(args) => args.options.output.bisect,
            Self::Replay(args) => args.output.bisect,
            _ => false,
        }
    }

    fn execute(&self, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
        shipped::set_protocols(runners.iter().map(|runner| (runner.name(), runner.about())).collect());
        match self {
            Self::Run(args) => run::execute(args, runners, console),
            Self::Replay(args) => replay::execute(args, runners, console),
            Self::Test(args) => test::execute(args, runners, console),
            Self::Gate(args) => gate::execute(args, runners, console),
            Self::Cluster(args) => cluster::execute(args, runners, console),
            Self::Crashes(args) => crashes::execute(args, runners, console),
            Self::Explore(args) => explore::execute(args, runners, console),
            Self::Sweep(args) => sweep::execute(args, runners, console),
            Self::Merge(args) => merge::execute(args, runners, console),
            Self::Bugs(args) => bugs::execute(args, runners, console),
            Self::Digests(args) => digests::execute(args, runners, console),
            Self::Shrink(args) => shrink::execute(args, runners, console),
            Self::History(args) => history::execute(args, console),
            Self::Maelstrom(args) => maelstrom::execute(args, runners, console),
            Self::List(args) => list::execute(args, runners, console),
            Self::Schema(args) => schema::execute(args, runners, console),
            Self::Init(args) => init::execute(args, runners, console),
            #[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
            Self::Images(args) => images::execute(args, console),
            #[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
            Self::Pack(args) => pack::execute(args, runners, console),
            Self::New(args) => new::execute(args, runners, console),
            Self::Guide(args) => guide::execute(args, console),
            Self::Skill(args) => skill::execute(args, console),
            Self::Completions(args) => Ok(completions::execute(args, command(), runners, console)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_definitions_are_consistent() {
        command().debug_assert();
    }
}
