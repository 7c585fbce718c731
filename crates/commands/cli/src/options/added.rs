//! The commands that the crates for programs and services add, and the options that they add to general commands.

use std::fmt;

use clap::{ArgMatches, FromArgMatches};
use seedstorm_base::rng::Digest;
use seedstorm_base::time::Time;
use seedstorm_campaign::runner::Runner;
use seedstorm_campaign::slot::Slot;

use super::run_output::RunOutput;
use crate::pipeline::run_request::RunRequest;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;

/// Options whose values implement the trait `T`.
pub struct OptionSet<T: ?Sized> {
    pub define: fn(clap::Command) -> clap::Command,
    pub parse: fn(&ArgMatches) -> Result<Box<T>, clap::Error>,
}

/// A trait for the options that one command can get.
pub trait Addable: 'static {
    fn slot() -> &'static Slot<Option<OptionSet<Self>>>;
}

/// Stands for these options among those of a command. It is empty if this program does not have them.
pub(crate) struct Added<T: ?Sized>(pub(crate) Option<Box<T>>);

impl<T: Addable + ?Sized> clap::Args for Added<T> {
    fn augment_args(command: clap::Command) -> clap::Command {
        T::slot().get().iter().fold(command, |command, options| (options.define)(command))
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        Self::augment_args(command)
    }
}

impl<T: Addable + ?Sized> FromArgMatches for Added<T> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        T::slot().get().as_ref().map(|options| (options.parse)(matches)).transpose().map(Self)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}

impl<T: ?Sized> fmt::Debug for Added<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Added").finish_non_exhaustive()
    }
}

/// A command with its arguments.
pub trait Command {
    fn execute(&self, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError>;

    fn console(&self) -> Console {
        Console::new(false)
    }

    /// Whether it waits for the user, so that it has no progress to report.
    fn is_interactive(&self) -> bool {
        false
    }

    /// Whether it exits with the codes of `git bisect run`.
    fn bisects(&self) -> bool {
        false
    }
}

/// The name and the definition of a command.
pub struct AddedCommand {
    pub(crate) name: &'static str,
    pub(crate) options: OptionSet<dyn Command>,
}

impl AddedCommand {
    /// The command with the arguments `A`.
    pub const fn new<A: clap::Args + Command + 'static>(name: &'static str) -> Self {
        let options =
            OptionSet::<dyn Command> { define: A::augment_args, parse: |it| Ok(Box::new(A::from_arg_matches(it)?)) };
        Self { name, options }
    }
}

pub static COMMANDS: Slot<[AddedCommand]> = Slot::new(&[]);

/// Finds out when the run has its violation, if it has one.
pub type ViolationTime<'a> = &'a dyn Fn() -> Result<Option<Time>, CliError>;

/// The options of `run` and `replay` that go to an instant of the run.
pub trait Visit {
    fn is_requested(&self) -> bool;

    /// The digest is that of the recorded run, if there is one.
    fn execute(
        &self,
        request: RunRequest<'_>,
        recorded: (ViolationTime<'_>, Option<Digest>),
        output: &RunOutput,
        console: &mut Console,
    ) -> Result<Exit, CliError>;
}

impl Addable for dyn Visit {
    fn slot() -> &'static Slot<Option<OptionSet<Self>>> {
        static SLOT: Slot<Option<OptionSet<dyn Visit>>> = Slot::new(&None);
        &SLOT
    }
}

impl Added<dyn Visit> {
    pub(crate) fn requested(&self) -> Option<&dyn Visit> {
        self.0.as_deref().filter(|visit| visit.is_requested())
    }
}
