//! The options of `run` and `replay` that go to an instant of the run: a command, an export of files, or gdb.

mod exec;
mod files;
#[cfg(target_os = "linux")]
mod gdb;
#[cfg(target_os = "linux")]
mod gdb_link;
mod instant;
mod raw_terminal;

use std::path::PathBuf;

use clap::ArgGroup;
use seedstorm_cli::options::added::{ViolationTime, Visit};

use instant::{Instant, Route};
use seedstorm_base::rng::{Digest, Seed};
use seedstorm_base::time::Span;
use seedstorm_campaign::runner::inspection::FileView;
use seedstorm_cli::options::run_output::RunOutput;
use seedstorm_cli::pipeline::run_request::RunRequest;
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Inspecting an instant")]
#[command(group = ArgGroup::new("action").args(["exec", "files", "gdb"]))]
pub(crate) struct VisitArgs {
    /// {services} Instant to inspect: a virtual time such as 2.9s, a fault id such as kill-3 (just before the fault
    /// begins), line:TEXT (as soon as a program has logged TEXT), or violation (just before the violation) [default:
    /// violation]
    #[arg(long, value_name = "INSTANT", requires = "action")]
    at: Option<Instant>,
    /// {programs} Run the command after -- on this service, and exit with its exit code. Without a command, start an
    /// interactive shell. Meanwhile the cluster keeps running, without further faults
    #[arg(long, value_name = "SERVICE")]
    exec: Option<String>,
    /// {programs} Stop waiting for the command of --exec after this much virtual time without input
    #[arg(long, value_name = "TIME", default_value = "30s", requires = "exec")]
    timeout: Span,
    /// {services} Export a directory of this service, such as db:/var/lib/data. Without a directory, export every file
    /// that the service has written
    #[arg(long, value_name = "SERVICE[:DIR]", requires = "to")]
    files: Option<String>,
    /// {services} New or empty directory for the exported files
    #[arg(long, value_name = "DIR", requires = "files")]
    to: Option<PathBuf>,
    /// {services} Export the files as a power failure would leave them. Without a seed, only durable data survives; a
    /// seed picks unsynced changes that survive too
    #[arg(long, value_name = "SEED", num_args = 0..=1, require_equals = true, requires = "files")]
    #[expect(clippy::option_option, reason = "the option may be given without its value")]
    power_failure: Option<Option<Seed>>,
    /// {programs} Attach gdb to a process of this service; arguments after -- are passed to gdb
    #[arg(long, value_name = "SERVICE")]
    gdb: Option<String>,
    /// {programs} Process to debug: its id, or a part of its command line [default: the oldest process that is not a
    /// shell]
    #[arg(long, value_name = "PROCESS", requires = "gdb")]
    process: Option<String>,
    /// {programs} Do not start gdb; wait for a debugger to connect to this loopback port or Unix socket
    #[arg(long, value_name = "PORT|PATH", requires = "gdb", conflicts_with = "words")]
    listen: Option<String>,
    /// {programs} After --: the command for --exec, or the arguments for gdb
    #[arg(value_name = "ARGS", conflicts_with = "files")]
    words: Vec<String>,
}

impl Visit for VisitArgs {
    fn is_requested(&self) -> bool {
        self.exec.is_some() || self.files.is_some() || self.gdb.is_some() || !self.words.is_empty()
    }

    #[cfg_attr(not(target_os = "linux"), expect(unused_variables, reason = "only gdb needs the digest"))]
    fn execute(
        &self,
        request: RunRequest<'_>,
        (violation, digest): (ViolationTime<'_>, Option<Digest>),
        output: &RunOutput,
        console: &mut Console,
    ) -> Result<Exit, CliError> {
        let all = [("--exec", &self.exec), ("--files", &self.files), ("--gdb", &self.gdb)];
        let Some((option, target)) = all.into_iter().find_map(|(option, it)| Some((option, it.as_deref()?))) else {
            let word = self.words.first().map_or("", String::as_str);
            return Err(CliError::input(format!(
                "unexpected argument {word:?}; name one file, or add --exec or --gdb"
            )));
        };
        if let Some(other) = output.first_given() {
            return Err(CliError::input(format!("{option} and {other} cannot be combined; use two commands")));
        }
        let has_programs = request.runner.environment(&[]).is_some();
        if !(has_programs || self.files.is_some() && request.runner.capabilities().has_files) {
            let (name, instead) = (request.runner.name(), "`replay --until TIME --node NODE` shows their state");
            return Err(CliError::input(format!("{option}: the nodes of {name} are not Linux programs; {instead}")));
        }
        let (service, directory) = target.split_once(':').filter(|_| self.files.is_some()).unwrap_or((target, "/"));
        let (node, instant) = (request.find_node(option, service)?, self.at.clone().unwrap_or(Instant::Violation));
        let route = Route { request, violation, node, name: request.names().of(node) };
        output.with_logs(request.names(), || match (&self.to, self.power_failure) {
            (Some(to), None) => files::export(&route, &instant, (directory, FileView::Current), to, console),
            (Some(to), Some(seed)) => files::export(
                &route,
                &instant,
                (directory, seed.map_or(FileView::Durable, FileView::Drawn)),
                to,
                console,
            ),
            (None, _) if self.exec.is_some() => exec::run(&route, &instant, (&self.words, self.timeout), console),
            #[cfg(target_os = "linux")]
            (None, _) => gdb::debug(self, (&route, instant), digest, console),
            #[cfg(not(target_os = "linux"))]
            (None, _) => Err(CliError::input("--gdb needs Linux")),
        })
    }
}
