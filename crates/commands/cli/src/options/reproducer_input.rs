//! Loads the reproducer that a command is given, and checks it.

use std::path::Path;

use seedstorm_base::json;
use seedstorm_campaign::runner::{Runner, runner_for};
use seedstorm_campaign::slot::{General, Slot};
use seedstorm_kernel::scenario::{
    Document, FORMAT, LoadedReproducer, Reproducer, Scenario, ScenarioError, open_settings,
};
use seedstorm_model::fault::draw;
use serde_json::Value;

use super::checker;
use crate::pipeline::reproducer_file::INSTALLED;
use crate::report::run::replay_diff::Changes;
use crate::terminal::console::Console;
use crate::terminal::error::{CliError, ErrorLocation};

/// Which container images the run of a reproducer has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Images {
    /// The images with which the run was recorded.
    Recorded,
    /// Those that its names stand for today, in which the bug may be fixed.
    Current,
}

/// Connects a reproducer with what it needs of this machine. The paths of errors begin inside its scenario.
pub trait Reproducers: Sync {
    /// Finds the project and the images of a reproducer that was read from this file.
    fn open(&self, _reproducer: &mut Reproducer, _file: &Path, _images: Images) -> Result<(), ScenarioError> {
        Ok(())
    }

    /// Gets what a run of its scenario needs, such as compiled tests and secrets.
    fn restore(&self, _scenario: &mut Scenario, _note: &mut dyn FnMut(String)) -> Result<(), Vec<ScenarioError>> {
        Ok(())
    }

    /// Names the secrets that have other values than when the scenario was stored.
    fn changed_secrets(&self, _scenario: &Scenario) -> Vec<String> {
        Vec::new()
    }

    /// What has changed since it was written.
    fn changes(&self, _reproducer: &Reproducer, _runner: &dyn Runner) -> Changes {
        Changes::default()
    }
}

impl Reproducers for General {}

pub static REPRODUCERS: Slot<dyn Reproducers> = Slot::new(&General);

/// In a file of this version, what is unknown is a mistake: a misspelt edit would have no effect.
pub(crate) fn refuse_unknown(file: &Path, runners: &[&dyn Runner]) -> Result<(), CliError> {
    let checked = Reproducer::load_exactly(file).map_err(CliError::from).and_then(
        |LoadedReproducer { mut reproducer, .. }| {
            // Its images may be beside it. If the project is missing, the next step says so.
            let _ = REPRODUCERS.get().open(&mut reproducer, file, Images::Recorded);
            if reproducer.is_of_this_version() {
                check_reproducer(runners, &reproducer, file).map(drop)
            } else {
                Ok(())
            }
        },
    );
    checked.map_err(|mut error| {
        if load_checked(file, runners, Images::Recorded).is_ok() {
            error.message += "; use --ignore-unknown to replay without it";
        }
        error
    })
}

/// As [`load_checked`], for a command that runs the reproducer: prints the notes, and confines the checker.
pub fn load_to_run<'e>(
    file: &Path,
    runners: &[&'e dyn Runner],
    console: &Console,
) -> Result<(Reproducer, &'e dyn Runner, Vec<String>), CliError> {
    let (reproducer, runner, notes) = load_checked(file, runners, Images::Recorded)?;
    if let Some(environment) = &reproducer.environment {
        runner.impose(environment);
    }
    prepare_to_run((reproducer, runner, notes), file, console)
}

/// The same with the images that its names stand for today, in which the bug may be fixed.
pub(crate) fn load_with_current_images<'e>(
    file: &Path,
    runners: &[&'e dyn Runner],
    console: &Console,
) -> Result<(Reproducer, &'e dyn Runner, Vec<String>), CliError> {
    let (reproducer, runner, notes) = prepare_to_run(load_checked(file, runners, Images::Current)?, file, console)?;
    for change in REPRODUCERS.get().changed_secrets(&reproducer.scenario) {
        console.print_note(&format!("{}: {change}", file.display()));
    }
    Ok((reproducer, runner, notes))
}

fn prepare_to_run<'e>(
    (mut reproducer, runner, mut notes): (Reproducer, &'e dyn Runner, Vec<String>),
    file: &Path,
    console: &Console,
) -> Result<(Reproducer, &'e dyn Runner, Vec<String>), CliError> {
    let restored = REPRODUCERS.get().restore(&mut reproducer.scenario, &mut |note| notes.push(note));
    notes.iter().for_each(|note| console.print_note(note));
    restored
        .map_err(|all| all.into_iter().map(|error| locate_error(file, error.under("scenario"))).collect::<Vec<_>>())?;
    checker::confine(&mut reproducer.scenario, runner, file, console)?;
    Ok((reproducer, runner, notes))
}

/// Loads and checks a reproducer. Returns it with its protocol and with notes for the user. Parts that this version
/// does not know are removed, each with a note.
pub fn load_checked<'e>(
    file: &Path,
    runners: &[&'e dyn Runner],
    images: Images,
) -> Result<(Reproducer, &'e dyn Runner, Vec<String>), CliError> {
    let LoadedReproducer { mut reproducer, mut notes } = Reproducer::load(file)?;
    REPRODUCERS
        .get()
        .open(&mut reproducer, file, images)
        .map_err(|error| locate_error(file, error.under("scenario")))?;
    loop {
        match check_reproducer(runners, &reproducer, file) {
            Ok(runner) => {
                let there = reproducer.scenario.params.get(INSTALLED).and_then(Value::as_str);
                if let Some(there) = there
                    && let Some(here) = runner.installed(&reproducer.scenario)
                    && here.rsplit(" (").next() != there.rsplit(" (").next()
                {
                    let file = file.display();
                    notes.push(format!(
                        "{file}: it was recorded with {there}, but {here} is installed, so the run may differ"
                    ));
                }
                return Ok((reproducer, runner, notes));
            }
            Err(error) => {
                let ErrorLocation::Scenario(cause) = &error.origin else { return Err(error) };
                let Some(note) = reproducer.remove_unknown(cause) else { return Err(error) };
                notes.push(format!("{}: {note}", file.display()));
            }
        }
    }
}

/// Checks the scenario and the plan of a reproducer, because the file may have been edited. Returns its protocol.
fn check_reproducer<'e>(
    runners: &[&'e dyn Runner],
    reproducer: &Reproducer,
    path: &Path,
) -> Result<&'e dyn Runner, CliError> {
    let place = |error: ScenarioError, section: &str| CliError::from(locate_error(path, error.under(section)));
    let mut scenario = reproducer.scenario.clone();
    scenario.seedstorm = FORMAT;
    let value = json::to_value(&scenario);
    if let Some(path) = open_settings(&value).pop_first() {
        let message = "a reproducer needs one fixed value for each setting, not a randomized setting";
        return Err(place(ScenarioError::new(path, message), "scenario"));
    }
    let text = json::to_string(&scenario);
    let document = Document::parse(&text).map_err(|error| place(error, "scenario"))?;
    let runner = runner_for(runners, &document).map_err(|error| place(error, "scenario"))?;
    let layout = scenario.nodes.layout(runner.groups()).map_err(|error| place(error, "scenario"))?;
    let checked = draw::validate(&reproducer.plan, &layout, &scenario.network.zones, scenario.run_for);
    let (names, own) = (runner.names(), runner.own_facts(&scenario));
    let facts: Vec<&str> = names.facts.iter().copied().chain(own.iter().map(|fact| fact.name.as_str())).collect();
    let checked = checked.and_then(|()| draw::Names { facts: &facts, ..names }.check_plan(&reproducer.plan));
    checked.map_err(|error| place(ScenarioError::from(error), "plan"))?;
    Ok(runner)
}

/// An error with its place in the reproducer's own file.
fn locate_error(path: &Path, error: ScenarioError) -> ScenarioError {
    let error = ScenarioError { place: None, ..error };
    match Document::load(path) {
        Ok(document) => document.add_place(error),
        Err(_) => ScenarioError { file: Some(path.display().to_string()), ..error },
    }
}
