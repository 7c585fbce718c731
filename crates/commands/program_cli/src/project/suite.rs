//! Makes the scenario of a test suite, and prepares this host for a stored one.

use std::path::{Path, PathBuf};

use seedstorm_application::settings::{ComposeOrigin, SuiteArguments};
use seedstorm_application::stored::{self, Layer, include_files};
use seedstorm_base::atomic_file::parent_directory;
use seedstorm_base::json;
use seedstorm_campaign::formats::{is_yaml, placed};
use seedstorm_compose as compose;
use seedstorm_compose::{SETTINGS_FILE, Suite};
use seedstorm_kernel::scenario::{Document, Scenario, ScenarioError};
use serde_json::{Map, Value};

use super::translation::{
    all_placed, document_of, named_project, read_scenario, relative_path, selecting, without_errors,
};
use super::variables::environment;
use crate::accept::{self, AcceptEntry};

/// The file that a suite uses if none is named. A workflow takes the place of the Compose file.
pub(crate) fn default_file(suite: &Suite) -> Option<PathBuf> {
    match compose::file_in(Path::new("")) {
        Some(file) => suite.workflow.is_none().then_some(file),
        None => Some(PathBuf::from(SETTINGS_FILE)).filter(|file| file.is_file()),
    }
}

/// Makes the scenario of a suite. `named` are any number of Compose files, or one scenario that names some. Unless
/// `only` is empty, it selects services. Also returns the entries of the setting `accept`.
///
/// # Errors
/// An argument or a file is invalid, a program is missing, or the tests do not compile.
pub(crate) fn load(
    suite: &Suite,
    named: &[PathBuf],
    only: &[String],
) -> Result<(Document, Vec<AcceptEntry>), Vec<ScenarioError>> {
    let named: Vec<PathBuf> = named.iter().map(|path| compose::file_in(path).unwrap_or_else(|| path.clone())).collect();
    if let Some(file) = named.iter().find(|file| parent_directory(file).ends_with(".github/workflows"))
        && seedstorm_campaign::formats::read(file).is_ok_and(|text| text.lines().any(|line| line.starts_with("jobs:")))
    {
        let message = format!("this is a workflow; write `--workflow {}:JOB`", file.display());
        return Err(vec![ScenarioError::new("--file", message)]);
    }
    let own = match &named[..] {
        [path] if is_yaml(path) || path.extension().is_some_and(|ending| ending == "json") => read_scenario(path)?,
        _ => None,
    };
    let (files, mut settings) = match (&own, &named[..]) {
        (Some(own), _) => named_project(own, &named[0])?,
        (None, [file]) => (compose::files_of(file), Map::new()),
        (None, _) => {
            let own_file = named.first().map(|file| compose::own_file(file));
            let own_file = own_file.filter(|file| file.is_file() && !named.contains(file));
            ([&named[..], own_file.as_slice()].concat(), Map::new())
        }
    };
    settings.extend(selecting(only));
    let (translation, workflow) =
        suite.translate(&files, &settings, &environment()).map_err(|errors| all_placed(errors, own.as_ref()))?;
    let path = named.first().cloned().or(workflow).unwrap_or_else(|| "test".into());
    let (document, translation) = document_of(&path, &files, translation, own.as_ref())?;
    let mut document = without_errors(document, &translation, own.as_ref())?;
    add_origin(&mut document, suite, &named, only);
    let project = &translation.project;
    let accepted = match own.as_ref().zip(settings.get("accept")) {
        Some((own, value)) => accept::from_setting(value, &|path, why| own.add_place(ScenarioError::new(path, why))),
        None => accept::from_setting(&project.settings["accept"], &|path, why| {
            placed(project.places.error(&format!("x-seedstorm.{path}"), why), None)
        }),
    };
    include_files(document, parent_directory(&path)).and_then(|it| Ok((it, accepted?))).map_err(|error| vec![error])
}

/// Completes the stored arguments of a suite.
fn add_origin(document: &mut Document, suite: &Suite, named: &[PathBuf], only: &[String]) {
    let stored = &mut document.value_mut()["params"]["compose"];
    let mut origin: ComposeOrigin = json::from_value(stored).unwrap_or_default();
    let directory = suite.stored_in.as_deref().unwrap_or(Path::new("."));
    origin.suite.get_or_insert_default().files =
        named.iter().map(|file| relative_path(directory, file).display().to_string()).collect();
    origin.only = only.to_vec();
    *stored = json::to_value(&origin);
}

/// Makes the scenario of a suite from its stored arguments, with the project as it is today.
pub(super) fn load_stored(
    arguments: SuiteArguments,
    project: &Path,
    only: &[String],
) -> Result<Document, Vec<ScenarioError>> {
    let directory = project.join(arguments.directory.as_deref().unwrap_or("."));
    let Some(directory) = directory.canonicalize().ok().filter(|it| it.is_dir()) else {
        let message = format!("there is no directory {}; name the one in which the tests run", directory.display());
        return Err(vec![ScenarioError::new("suite.directory", message)]);
    };
    let directory = PathBuf::from(stored::project_path(&directory));
    let start = directory.strip_prefix(".").unwrap_or(&directory);
    let files: Vec<PathBuf> = arguments.files.iter().map(|file| start.join(file)).collect();
    load(&Suite::from_stored(arguments, directory), &files, only).map(|(document, _)| document)
}

/// Compiles the tests of a stored scenario again, and finds its toolchain on this host. Returns notes for the user.
///
/// # Errors
/// The tests do not compile, or the user has not agreed to the command that compiles them.
pub(crate) fn restore(scenario: &mut Scenario) -> Result<Vec<String>, ScenarioError> {
    let mut notes = Vec::new();
    for (group, layer) in &mut scenario.params_of {
        notes.extend(restore_group(scenario.params.get("project"), group, layer)?);
    }
    notes.dedup();
    Ok(notes)
}

/// The same for the JSON of a scenario.
pub(super) fn restore_json(scenario: &mut Value) -> Result<(), ScenarioError> {
    let project = scenario.pointer("/params/project").cloned();
    let Some(Value::Object(groups)) = scenario.get_mut("params_of") else { return Ok(()) };
    for (group, layer) in groups {
        if let Value::Object(layer) = layer {
            restore_group(project.as_ref(), group, layer)?;
        }
    }
    Ok(())
}

fn restore_group(project: Option<&Value>, group: &str, layer: &mut Layer) -> Result<Vec<String>, ScenarioError> {
    let mut result = Ok(Vec::new());
    if layer.contains_key("from_host") {
        let project = Path::new(project.and_then(Value::as_str).unwrap_or("."));
        stored::edit(layer, |settings| result = compose::restore_host(project, settings))?;
    }
    result.map_err(|why| ScenarioError::new(format!("params_of.{group}.from_host"), why))
}
