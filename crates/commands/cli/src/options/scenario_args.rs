//! The options that change the scenario of a single run, for `run`, `replay --seed` and `shrink --seed`.

use std::path::Path;

use super::bug_hunts::check_bug;
use super::fault_level::FaultLevelArgs;
use super::only::OnlyArgs;
use super::scenario_files::{check_is_scenario, load_or_read, note_built_in_file, note_origin};
use super::set_args::{Runs, SetArgs};
use super::single_run::{Options, prepare, run_prepared};
use super::state_args::StateArgs;
use crate::options::added::{Added, Visit};
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use crate::terminal::shell::{command, quote};
use seedstorm_campaign::formats::is_yaml;
use seedstorm_campaign::runner::{RunOptions, Runner, runner_for};
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::Document;

#[derive(Debug, clap::Args)]
pub(crate) struct ScenarioArgs {
    /// Inject this bug, as the scenario field "bug" does (see `list bugs`)
    #[arg(long, value_name = "NAME")]
    bug: Option<String>,
    #[command(flatten)]
    settings: SetArgs,
    #[command(flatten)]
    only: OnlyArgs,
    #[command(flatten)]
    faults: FaultLevelArgs,
}

impl ScenarioArgs {
    /// Loads a scenario, and changes it.
    pub(crate) fn load<'e>(
        &self,
        path: &Path,
        runners: &[&'e dyn Runner],
        console: &Console,
    ) -> Result<(&'e dyn Runner, Document), CliError> {
        self.apply(self.read(path, console)?, runners, console)
    }

    pub(crate) fn read(&self, path: &Path, console: &Console) -> Result<Document, CliError> {
        let document = load_or_read(path, &self.only.services)?;
        check_is_scenario(&document)?;
        note_origin(&document, console);
        note_built_in_file(path, console);
        Ok(document)
    }

    /// Changes a scenario, and finds its protocol.
    pub(crate) fn apply<'e>(
        &self,
        mut document: Document,
        runners: &[&'e dyn Runner],
        console: &Console,
    ) -> Result<(&'e dyn Runner, Document), CliError> {
        self.faults.apply(&mut document)?;
        for note in self.settings.apply_for(Runs::One, self.bug.as_deref(), &mut document, runners)? {
            console.print_note(&note);
        }
        let runner = runner_for(runners, &document)?;
        if let Some(bug) = &self.bug {
            check_bug(bug, runner, &document)?;
            document.inject_bug(bug);
        }
        Ok((runner, document))
    }

    /// Runs one seed of a scenario, and reports the result or inspects an instant.
    pub(crate) fn run(
        &self,
        path: &Path,
        (options, state, visit): (&Options, &StateArgs, &Added<dyn Visit>),
        runners: &[&dyn Runner],
        console: &mut Console,
    ) -> Result<Exit, CliError> {
        let (runner, document) = self.load(path, runners, console)?;
        let mut prepared = prepare(runner, &document, options, self.words("run", path))?;
        if let Some(visit) = visit.requested() {
            let first =
                || Ok(prepared.request().run(RunOptions::default())?.outcome.violation.map(|violation| violation.at));
            return visit.execute(prepared.request(), (&first, None), &options.output, console);
        }
        prepared.search = Some(self.words("gate", path));
        prepared.named_faults = self.settings.named_faults();
        run_prepared(prepared, &document, (options, state), None, console)
    }

    /// The words of the command `name` with this scenario and these options.
    pub(crate) fn words(&self, name: &str, path: &Path) -> String {
        let source = quote(&path.display().to_string());
        format!("{name} {}{}", if source == "-" { "SCENARIO" } else { &source }, self.suffix())
    }

    fn suffix(&self) -> String {
        let bug = self.bug.iter().map(|bug| format!(" --bug {}", quote(bug)));
        let level = self.faults.level.iter().map(|level| format!(" --faults {level}"));
        bug.chain([self.settings.suffix(), self.only.suffix()]).chain(level).collect()
    }

    /// Checks the input of the command `name`, which takes either a reproducer, or a scenario and a seed.
    pub(crate) fn check_input(&self, name: &str, path: &Path, has_seed: bool) -> Result<(), CliError> {
        let file = path.display();
        // A bare word that names nothing may be a topic, for which the error names the built-in scenarios.
        if shipped::is_bare_word(path) {
            shipped::load(path)?;
        }
        let document = path.is_file().then(|| Document::load(path).ok()).flatten();
        let is_scenario = match &document {
            Some(document) => document.protocol().is_some(),
            None => shipped::scenario(path).is_some() || is_yaml(path) && path.is_file(),
        };
        if is_scenario && !has_seed {
            return Err(CliError::input(format!(
                "{file}: this is a scenario, not a reproducer; add the seed of the run, as in `{} --seed 0`, or search \
                 for a seed that fails with `{}`",
                command(&self.words(name, path)),
                command(&self.words("gate", path)),
            )));
        }
        let is_reproducer = !is_scenario && document.is_some_and(|it| it.value().get("plan").is_some());
        if is_reproducer && (has_seed || !self.suffix().is_empty()) {
            return Err(CliError::input(format!(
                "{file}: a reproducer has its own seed and settings, so --seed, --bug, --set, --only and --faults are \
                 only for scenarios; use `{}`",
                command(&format!("{name} {}", quote(&file.to_string()))),
            )));
        }
        Ok(())
    }
}
