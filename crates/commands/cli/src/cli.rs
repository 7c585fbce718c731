//! Parses the command line, and runs its command.

mod abilities;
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
    bugs, completions, digests, explore, gate, guide, history, list, merge, new, play, replay, run, schema, shrink,
    skill, sweep,
};
use crate::options::added::{COMMANDS, Command};
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
pub use crate::terminal::exit::Exit;
use crate::terminal::{heartbeat, interrupt};
use abilities::Abilities;
pub use scripted::{Cluster, simulate};
use seedstorm_campaign::runner::Runner;
use seedstorm_campaign::shipped;
use seedstorm_kernel::panics::catch_panic;

/// seedstorm is a deterministic fault-injection simulator for distributed systems.
///
/// It runs {built-in:built-in protocols such as Raft}{own:the protocols that `list` shows}{programs:, your replicated
/// store, or your application with its own tests}. In virtual time on one machine, it injects partitions, delays,
/// crashes and lost writes, and checks invariants. One seed decides every fault and every race, so you can replay a
/// failure exactly.
#[derive(Debug, Parser)]
#[command(name = "seedstorm", version, propagate_version = true, max_term_width = 100, arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: GeneralCommand,
}

#[derive(Debug, Subcommand)]
enum GeneralCommand {
    Run(run::Args),
    Replay(replay::Args),
    Sweep(sweep::Args),
    Gate(gate::Args),
    Play(play::Args),
    Explore(explore::Args),
    Merge(merge::Args),
    Bugs(bugs::Args),
    Digests(digests::Args),
    Shrink(shrink::Args),
    History(history::Args),
    List(list::Args),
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
    let Parsed { command, is_hidden } = match parse(words, runners) {
        Ok(parsed) => parsed,
        Err(error) => return report_usage_error(&first_steps::with_right_command(error, words, runners), words),
    };
    let _watchdog = interrupt::install();
    let _heartbeat = (!is_hidden && !command.is_interactive()).then(heartbeat::start);
    let mut console = command.console();
    let exit = match execute(&*command, runners, &mut console) {
        Ok(exit) => exit,
        Err(error) => console.print_error(&error),
    };
    let (of_command, exit) = (console.exit_code_of_command, console.finish(exit));
    of_command.filter(|_| exit == Exit::Holds).unwrap_or(if command.bisects() {
        exit.for_bisect()
    } else {
        exit.code()
    })
}

/// Runs a command inside a test, and returns its exit code and its output. After `patience` it is interrupted.
#[must_use]
pub fn run_captured(runners: &[&dyn Runner], args: &[String], patience: Duration) -> (Exit, String) {
    let words: Vec<OsString> =
        ["seedstorm"].into_iter().chain(args.iter().map(String::as_str)).map(OsString::from).collect();
    let command = match parse(&words, runners) {
        Ok(parsed) => parsed.command,
        Err(error) => return (Exit::Input, error.to_string()),
    };
    let mut console = command.console().capturing();
    let exit = interrupt::after(patience, || {
        catch_panic(|| match execute(&*command, runners, &mut console) {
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
    let added = COMMANDS.get().iter().map(|added| (added.options.define)(clap::Command::new(added.name)));
    Cli::command().subcommands(added)
}

/// The commands with the help of this program.
fn described_command(runners: &[&dyn Runner]) -> clap::Command {
    let abilities = Abilities::of(runners);
    help::with_groups(abilities.fit_command(command()), &abilities)
}

struct Parsed {
    command: Box<dyn Command>,
    /// Whether only seedstorm itself runs this command.
    is_hidden: bool,
}

fn parse(words: &[OsString], runners: &[&dyn Runner]) -> Result<Parsed, clap::Error> {
    let mut all = command();
    // Only the help and errors need the descriptions.
    let matches =
        all.try_get_matches_from_mut(words).or_else(|_| described_command(runners).try_get_matches_from(words))?;
    let (name, own) = matches.subcommand().unwrap_or(("", &matches));
    let command = match COMMANDS.get().iter().find(|added| added.name == name) {
        Some(added) => (added.options.parse)(own)?,
        None => Box::new(Cli::from_arg_matches(&matches)?.command),
    };
    Ok(Parsed { command, is_hidden: all.find_subcommand(name).is_some_and(clap::Command::is_hide_set) })
}

fn execute(command: &dyn Command, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    shipped::add_protocols(runners);
    command.execute(runners, console)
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

impl Command for GeneralCommand {
    fn console(&self) -> Console {
        match self {
            Self::Run(args) => args.options.output.console(),
            Self::Replay(args) => args.output.console(),
            Self::Gate(args) => Console::new(args.options.outputs.json),
            Self::Explore(args) => Console::new(args.json),
            Self::Sweep(args) => Console::new(args.json),
            Self::Merge(args) => Console::new(args.outputs.json),
            Self::Bugs(args) => Console::new(args.json),
            Self::Shrink(args) => Console::new(args.json),
            Self::History(args) => Console::new(args.json),
            Self::List(args) => Console::new(args.json),
            Self::Digests(_)
            | Self::Play(_)
            | Self::New(_)
            | Self::Guide(_)
            | Self::Skill(_)
            | Self::Schema(_)
            | Self::Completions(_) => Console::new(false),
        }
    }

    fn is_interactive(&self) -> bool {
        matches!(self, Self::Play(_))
    }

    fn bisects(&self) -> bool {
        match self {
            Self::Run(args) => args.options.output.bisect,
            Self::Replay(args) => args.output.bisect,
            _ => false,
        }
    }

    fn execute(&self, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
        match self {
            Self::Run(args) => run::execute(args, runners, console),
            Self::Replay(args) => replay::execute(args, runners, console),
            Self::Gate(args) => gate::execute(args, runners, console),
            Self::Play(args) => play::execute(args, runners, console),
            Self::Explore(args) => explore::execute(args, runners, console),
            Self::Sweep(args) => sweep::execute(args, runners, console),
            Self::Merge(args) => merge::execute(args, runners, console),
            Self::Bugs(args) => bugs::execute(args, runners, console),
            Self::Digests(args) => digests::execute(args, runners, console),
            Self::Shrink(args) => shrink::execute(args, runners, console),
            Self::History(args) => history::execute(args, console),
            Self::List(args) => list::execute(args, runners, console),
            Self::Schema(args) => schema::execute(args, runners, console),
            Self::New(args) => new::execute(args, runners, console),
            Self::Guide(args) => guide::execute(args, console),
            Self::Skill(args) => skill::execute(args, console),
            Self::Completions(args) => Ok(completions::execute(args, described_command(runners), runners, console)),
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
