//! The options of `run` and `replay` that go to an instant of the run: a command, an export of files, or gdb.

mod args;
mod exec;
mod files;
#[cfg(target_os = "linux")]
mod gdb;
#[cfg(target_os = "linux")]
mod gdb_link;
mod instant;
mod raw_terminal;

use seedstorm_base::rng::Digest;
use seedstorm_campaign::runner::inspection::FileView;
use seedstorm_cli::options::added::{ViolationTime, Visit};
use seedstorm_cli::options::run_output::RunOutput;
use seedstorm_cli::pipeline::run_request::RunRequest;
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;

use instant::{Instant, Route};

pub(crate) use args::VisitArgs;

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
