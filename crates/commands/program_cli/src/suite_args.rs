//! The arguments of `test` and `sweep` that say what runs: the services, the commands and their variables.

use std::path::PathBuf;

use seedstorm_application::settings::SuiteArguments;
use seedstorm_cli::options::only::OnlyArgs;
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::shell::quote;
use seedstorm_compose::{SETTINGS_FILE, Suite, file_in, own_file};
use seedstorm_kernel::scenario::{Document, ScenarioError};

use crate::accept::AcceptEntry;
use crate::project::suite;

#[derive(Debug, clap::Args)]
pub(crate) struct SuiteArgs {
    /// {programs} Compose file with the services, or a scenario that names one; can be repeated [default: the Compose
    /// file of the working directory, if there is one]
    #[arg(short = 'f', long = "file", value_name = "FILE")]
    files: Vec<PathBuf>,
    /// {programs} Do not use the Compose file of the working directory
    #[arg(long, conflicts_with = "files")]
    no_compose: bool,
    /// {programs} Take the services and the variables from this job of a GitHub workflow, such as ci.yml:test
    #[arg(long, value_name = "FILE:JOB")]
    workflow: Option<String>,
    #[command(flatten)]
    pub(crate) only: OnlyArgs,
    /// {programs} Run the command in a container of this service, as `docker compose run` does
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// {programs} Run the command in the running container of this service, as `docker compose exec` does
    #[arg(long, value_name = "NAME", conflicts_with = "service")]
    exec: Option<String>,
    /// {programs} Run this shell command once the services are ready, such as a migration; can be repeated
    #[arg(long, value_name = "COMMAND")]
    setup: Vec<String>,
    /// {programs} Run this shell command on a machine of its own, and let the tests wait for its ports; can be repeated
    #[arg(long, value_name = "COMMAND")]
    start: Vec<String>,
    /// {programs} Pass this variable to the commands; can be repeated. Variables that are not named are not passed
    #[arg(short, long, value_name = "NAME[=VALUE]")]
    env: Vec<String>,
    /// {programs} Pass the variables in this file to the commands; can be repeated
    #[arg(long, value_name = "FILE")]
    env_file: Vec<String>,
    /// {programs} Command that runs the tests [default: `command` under x-seedstorm, or else the test service of the
    /// Compose file]
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<String>,
}

impl SuiteArgs {
    /// Whether there is neither a command nor a file that could have one.
    pub(crate) fn names_nothing(&self) -> bool {
        let has_file = !self.files.is_empty() || !self.no_compose && suite::default_file(&Suite::default()).is_some();
        self.command.is_empty() && self.workflow.is_none() && !has_file
    }

    /// Whether any argument besides `--only` is given.
    pub(crate) fn is_given(&self) -> bool {
        !self.words(&SuiteArguments::default()).is_empty()
            || !self.env.is_empty()
            || !self.command.is_empty()
            || !self.setup.is_empty()
            || !self.start.is_empty()
    }

    /// The arguments besides `--only`, quoted for a shell. Those that can contain secrets are taken from `stored`.
    pub(crate) fn words(&self, stored: &SuiteArguments) -> Vec<String> {
        let files: Vec<String> = self.files.iter().map(|file| file.display().to_string()).collect();
        let mut words = Vec::from_iter(self.no_compose.then(|| "--no-compose".to_owned()));
        for (option, values) in [
            ("--file", &files[..]),
            ("--workflow", self.workflow.as_slice()),
            ("--service", self.service.as_slice()),
            ("--exec", self.exec.as_slice()),
            ("--setup", &stored.setup),
            ("--start", &stored.start),
            ("--env", &stored.env),
            ("--env-file", &self.env_file),
        ] {
            for value in values {
                words.extend([option.to_owned(), quote(value)]);
            }
        }
        words.extend((!stored.command.is_empty()).then(|| "--".to_owned()));
        words.extend(stored.command.iter().map(|word| quote(word)));
        words
    }

    /// Makes the scenario, and reads the setting `accept`. Tests in Go and Rust are compiled.
    pub(crate) fn load(&self, console: &Console) -> Result<(Document, Vec<AcceptEntry>), CliError> {
        Ok(self.load_with(None, &|note| console.print_note(note))?)
    }

    /// As [`load`](Self::load), with a Compose file that comes before the others. `note` gets the notes for the user.
    pub(crate) fn load_with(
        &self,
        first: Option<&PathBuf>,
        note: &dyn Fn(&str),
    ) -> Result<(Document, Vec<AcceptEntry>), Vec<ScenarioError>> {
        let suite = Suite {
            command: self.command.clone(),
            service: self.service.clone(),
            exec: self.exec.clone(),
            setup: self.setup.clone(),
            start: self.start.clone(),
            workflow: self.workflow.clone(),
            env: self.env.clone(),
            env_file: self.env_file.clone(),
            stored_in: None,
        };
        let mut files: Vec<PathBuf> = first.into_iter().chain(&self.files).cloned().collect();
        if let Some(file) = suite::default_file(&suite).filter(|_| files.is_empty() && !self.no_compose) {
            if !self.command.is_empty() && self.service.is_none() && self.exec.is_none() {
                note(&format!("using {}; --no-compose runs the command without it", file.display()));
            }
            files.push(file);
        }
        let own = file_in("".as_ref()).map_or_else(|| SETTINGS_FILE.into(), |file| own_file(&file));
        if files.is_empty() && own.is_file() {
            let option = if self.no_compose { "--no-compose" } else { "--workflow" };
            note(&format!("with {option}, {} is not read; give its settings as options", own.display()));
        }
        suite::load(&suite, &files, &self.only.services)
    }
}
