//! The options of `run` and `replay` that go to an instant of the run: a command, an export of files, or gdb.

mod exec;
mod files;
#[cfg(target_os = "linux")]
mod gdb;
#[cfg(target_os = "linux")]
mod gdb_link;
mod instant;

use std::path::PathBuf;

use clap::ArgGroup;

use super::console::Console;
use super::error::CliError;
use super::exit::Exit;
use super::run_output::RunOutput;
use super::run_request::RunRequest;
use instant::{Instant, Route, ViolationTime};
use seedstorm_base::rng::{Digest, Seed};
use seedstorm_base::time::Span;
use seedstorm_campaign::runner::inspection::FileView;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Going to an instant", group = ArgGroup::new("action").args(["exec", "files", "gdb"]))]
pub(super) struct VisitArgs {
    /// The instant: a time such as 2.9s, the id of a fault such as kill-3 (just before it begins), line:TEXT (once a
    /// program has logged that), or violation (just before it) [default: violation]
    #[arg(long, value_name = "INSTANT", requires = "action")]
    at: Option<Instant>,
    /// Run the command after -- on this service, or else an interactive shell, and exit with its code. The cluster goes
    /// on without further faults meanwhile
    #[arg(long, value_name = "SERVICE")]
    exec: Option<String>,
    /// Give up on that command after this much virtual time without input
    #[arg(long, value_name = "TIME", default_value = "30s", requires = "exec")]
    timeout: Span,
    /// Export a directory of this service, such as db:/var/lib/data. Without a directory, it exports all that the
    /// service has written
    #[arg(long, value_name = "SERVICE[:DIR]", requires = "to")]
    files: Option<String>,
    /// The new or empty directory for those files
    #[arg(long, value_name = "DIR", requires = "files")]
    to: Option<PathBuf>,
    /// Export them as a power failure would leave them: only what is durable, or also the unsynced changes that this
    /// seed lets survive
    #[arg(long, value_name = "SEED", num_args = 0..=1, require_equals = true, requires = "files")]
    #[expect(clippy::option_option, reason = "the option may be given without its value")]
    power_failure: Option<Option<Seed>>,
    /// Start gdb on a process of this service; what follows -- are arguments for gdb
    #[arg(long, value_name = "SERVICE")]
    gdb: Option<String>,
    /// The id of that process, or a part of its command line [default: the oldest that is no shell]
    #[arg(long, value_name = "PROCESS", requires = "gdb")]
    process: Option<String>,
    /// Start no gdb, and wait for one on this port of the loopback interface or on the Unix socket with this path
    #[arg(long, value_name = "PORT|PATH", requires = "gdb", conflicts_with = "words")]
    listen: Option<String>,
    /// After --: the command for --exec, or the arguments for gdb
    #[arg(value_name = "WORDS", conflicts_with = "files")]
    words: Vec<String>,
}

impl VisitArgs {
    pub(super) fn is_requested(&self) -> bool {
        self.exec.is_some() || self.files.is_some() || self.gdb.is_some() || !self.words.is_empty()
    }

    /// `digest` is that of the recorded run, if there is one.
    #[cfg_attr(not(target_os = "linux"), expect(unused_variables, reason = "only gdb needs the digest"))]
    pub(super) fn execute(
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
        if !(has_programs || self.files.is_some() && request.runner.has_sockets()) {
            let (name, instead) = (request.runner.name(), "`replay --until TIME --node NODE` shows their state");
            return Err(CliError::input(format!("{option}: the nodes of {name} are no Linux programs; {instead}")));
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
