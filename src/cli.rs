//! The command line. A program gets all commands for its own protocols with
//! `fn main() -> ExitCode { seedstorm::cli::run(&[ProtocolRunner::<MyProtocol>::NEW]) }`.
//!
//! Reports go to standard output, and notes and errors to standard error.

use std::process::ExitCode;
use std::time::Duration;

use seedstorm_campaign::revision;
use seedstorm_cli::cli;
#[doc(inline)]
pub use seedstorm_cli::cli::{Cluster, Exit, ship, simulate};
use seedstorm_kernel::runner::Runner;

/// Runs the command given by the program's arguments, with these protocols.
#[must_use]
pub fn run(runners: &[&dyn Runner]) -> ExitCode {
    install_extension();
    cli::run(runners)
}

/// As [`run`], for a program that knows the revision of its source: `option_env!("SEEDSTORM_REVISION")`. Results and
/// reproducers record it.
#[must_use]
pub fn run_built_from(revision: Option<&'static str>, runners: &[&dyn Runner]) -> ExitCode {
    revision.into_iter().for_each(revision::set);
    run(runners)
}

/// Runs a command inside a test of a program, and returns its exit code and everything that it would have printed.
/// `args` are the arguments after the program's name. After `patience` it is interrupted, as by Ctrl-C.
///
/// Such commands of one process run one after another, because an interrupt concerns all of them.
#[must_use]
pub fn run_captured(runners: &[&dyn Runner], args: &[String], patience: Duration) -> (Exit, String) {
    install_extension();
    cli::run_captured(runners, args, patience)
}

/// Gives the general commands what the features `programs` and `services` add to them.
#[doc(hidden)]
pub fn install_extension() {
    #[cfg(feature = "programs")]
    seedstorm_program_cli::install();
    #[cfg(all(feature = "services", not(feature = "programs")))]
    seedstorm_diagnosis::EXTENSION.install();
}
