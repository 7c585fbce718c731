//! The options of `run` and `replay` that go to an instant of the run.

use std::path::PathBuf;

use clap::ArgGroup;
use seedstorm_base::rng::Seed;
use seedstorm_base::time::Span;

use super::instant::Instant;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Inspecting an instant")]
#[command(group = ArgGroup::new("action").args(["exec", "files", "gdb"]).conflicts_with_all(["until", "nodes"]))]
pub(crate) struct VisitArgs {
    /// {services} Instant to inspect: a virtual time such as 2.9s, a fault id such as kill-3 (just before the fault
    /// begins), line:TEXT (as soon as a program has logged TEXT), or violation (just before the violation) [default:
    /// violation]
    #[arg(long, value_name = "INSTANT", requires = "action", conflicts_with = "until")]
    pub(super) at: Option<Instant>,
    /// {programs} Run the command after -- on this service, and exit with its exit code. Without a command, start an
    /// interactive shell. Meanwhile the cluster keeps running, without further faults
    #[arg(long, value_name = "SERVICE")]
    pub(super) exec: Option<String>,
    /// {programs} Stop waiting for the command of --exec after this much virtual time without input
    #[arg(long, value_name = "TIME", default_value = "30s", requires = "exec")]
    pub(super) timeout: Span,
    /// {services} Export a directory of this service, such as db:/var/lib/data. Without a directory, export every file
    /// that the service has written
    #[arg(long, value_name = "SERVICE[:DIR]", requires = "to")]
    pub(super) files: Option<String>,
    /// {services} New or empty directory for the exported files
    #[arg(long, value_name = "DIR", requires = "files")]
    pub(super) to: Option<PathBuf>,
    /// {services} Export the files as a power failure would leave them. Without a seed, only durable data survives; a
    /// seed picks unsynced changes that survive too
    #[arg(long, value_name = "SEED", num_args = 0..=1, require_equals = true, requires = "files")]
    #[expect(clippy::option_option, reason = "the option may be given without its value")]
    pub(super) power_failure: Option<Option<Seed>>,
    /// {programs} Attach gdb to a process of this service; arguments after -- are passed to gdb
    #[arg(long, value_name = "SERVICE")]
    pub(super) gdb: Option<String>,
    /// {programs} Process to debug: its id, or a part of its command line [default: the oldest process that is not a
    /// shell]
    #[arg(long, value_name = "PROCESS", requires = "gdb")]
    pub(super) process: Option<String>,
    /// {programs} Do not start gdb; wait for a debugger to connect to this loopback port or Unix socket
    #[arg(long, value_name = "PORT|PATH", requires = "gdb", conflicts_with = "words")]
    pub(super) listen: Option<String>,
    /// {programs} After --: the command for --exec, or the arguments for gdb
    #[arg(value_name = "ARGS", conflicts_with = "files")]
    pub(super) words: Vec<String>,
}
