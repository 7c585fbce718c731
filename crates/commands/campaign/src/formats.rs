//! Loads a scenario from any kind of file: JSON, YAML, a Compose file, or a scenario that names Compose files.

mod named_links;
pub(crate) mod shrunk;
pub mod suite;
pub(crate) mod variables;

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use seedstorm_application::secrets::declared_in;
use seedstorm_application::settings::ComposeOrigin;
use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored::{Layer, add_project, find_project, include_files};
use seedstorm_base::atomic_file::parent_directory;
use seedstorm_base::json;
use seedstorm_compose::{self as compose, Translation};
use seedstorm_kernel::scenario::{Document, Origin, ScenarioError, unreadable_error};
use seedstorm_yaml as yaml;
use serde_json::{Map, Value};

use variables::environment;

/// More than the YAML reader accepts, so that it can state its limit.
const MOST_BYTES: u64 = 5 << 20;

/// Whether the name of a file says that it is YAML.
#[must_use]
pub fn is_yaml(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ["yaml", "yml"].iter().any(|it| ending.eq_ignore_ascii_case(it)))
}

/// Whether a YAML file is meant for seedstorm: it is a scenario, or a Compose file with settings for seedstorm.
#[must_use]
pub fn is_yaml_scenario(path: &Path) -> bool {
    let is_compose = || compose::file_in(parent_directory(path)).is_some_and(|it| it.file_name() == path.file_name());
    let has_settings = |text: &str| text.contains("x-seedstorm") || compose::own_file(path).is_file();
    is_yaml(path) && path.is_file() && read(path).is_ok_and(|it| has_version(&it) || is_compose() && has_settings(&it))
}

/// Whether a YAML file is a scenario, and not a Compose file.
#[must_use]
pub fn has_version_line(path: &Path) -> bool {
    path.is_file() && read(path).is_ok_and(|text| has_version(&text))
}

fn has_version(text: &str) -> bool {
    text.lines().any(|line| line.starts_with("seedstorm:"))
}

fn read(path: &Path) -> Result<String, ScenarioError> {
    let mut text = String::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(MOST_BYTES).read_to_string(&mut text));
    read.map(|_| text).map_err(|error| unreadable_error(path, &error, &[".yaml", ".yml"]))
}

/// Loads a file.
///
/// # Errors
/// It cannot be read, or is invalid. Of a Compose file, all problems are reported.
pub fn load(path: &Path) -> Result<Document, Vec<ScenarioError>> {
    load_only(path, &[])
}

/// As [`load`]. Unless `only` is empty, it replaces the setting `only` of a Compose project.
///
/// # Errors
/// As for [`load`].
pub fn load_only(path: &Path, only: &[String]) -> Result<Document, Vec<ScenarioError>> {
    match read_scenario(path)? {
        Some(own) if shrunk::refers_to_project(&own) => shrunk::load(&own, path, only),
        own => load_from(own, path, only),
    }
}

/// Loads the YAML text of a scenario that is stored nowhere, as if it were in the working directory. Its shrunk
/// scenarios cannot refer to it, so they copy its Compose project.
///
/// # Errors
/// As for [`load`].
pub fn load_text(text: &str) -> Result<Document, Vec<ScenarioError>> {
    let path = Path::new("scenario.yaml");
    let mut document = load_from(parse_yaml(path, text).map_err(|error| vec![error])?, path, &[])?;
    document.value_mut()["params"].as_object_mut().and_then(|params| params.remove("compose"));
    Ok(document)
}

/// Loads a shrunk scenario that this process has written. It is JSON, whatever its name is.
///
/// # Errors
/// It cannot be read, or its project is invalid.
pub fn load_written(path: &Path) -> Result<Document, Vec<ScenarioError>> {
    let own = Document::load(path).map_err(|error| vec![error])?;
    if shrunk::refers_to_project(&own) { shrunk::load(&own, path, &[]) } else { Ok(own) }
}

/// Returns `None` for a Compose file.
fn read_scenario(path: &Path) -> Result<Option<Document>, Vec<ScenarioError>> {
    let own = match () {
        () if compose::is_procfile(path) && path.is_file() => {
            let file = path.display().to_string();
            let message = format!("this is a Procfile; `seedstorm cluster {file}` tests the store that it starts");
            Err(ScenarioError { file: Some(file), ..ScenarioError::new("", message) })
        }
        () if is_yaml(path) => read(path).and_then(|text| parse_yaml(path, &text)),
        () => Document::load(path).map(Some),
    };
    own.map_err(|error| vec![error])
}

/// Continues with the result of [`read_scenario`].
fn load_from(own: Option<Document>, path: &Path, only: &[String]) -> Result<Document, Vec<ScenarioError>> {
    let is_scenario = own.is_some();
    let mut document = load_as_written(own, path, only)?;
    if document.value()["protocol"] == PROTOCOL {
        named_links::resolve_names(document.value_mut()).map_err(|error| vec![document.add_place(error)])?;
    }
    if document.origin().is_some_and(|origin| origin.is_compose) && (is_scenario || !only.is_empty()) {
        let params = &mut document.value_mut()["params"];
        let project = Path::new(params["project"].as_str().unwrap_or("."));
        let mut origin: ComposeOrigin = json::from_value(&params["compose"]).unwrap_or_default();
        origin.scenario = is_scenario.then(|| relative_path(project, path).display().to_string());
        origin.only = only.to_vec();
        params["compose"] = json::to_value(&origin);
    }
    include_files(document, parent_directory(path)).map_err(|error| vec![error])
}

/// The path that leads from a directory to a file.
fn relative_path(directory: &Path, file: &Path) -> PathBuf {
    let [from, to] = [directory, parent_directory(file)].map(|path| path.canonicalize().unwrap_or_default());
    let common = from.iter().zip(&to).take_while(|(one, other)| one == other).count();
    let mut path: PathBuf = from.iter().skip(common).map(|_| "..").collect();
    path.extend(to.iter().skip(common).chain(file.file_name()));
    path
}

/// Reads the secrets that a stored scenario declares, so that it can run.
///
/// # Errors
/// Some that a run needs are missing. The others have been read.
pub fn read_secrets(scenario: &Value) -> Result<(), Vec<ScenarioError>> {
    let Some(params) = scenario["params"].as_object().filter(|_| scenario["protocol"] == PROTOCOL) else {
        return Ok(());
    };
    let declared = declared_in(params).map_err(|error| vec![error])?;
    if declared.is_empty() {
        return Ok(());
    }
    let missing = compose::read_secrets(scenario, &declared, &environment());
    if missing.is_empty() { Ok(()) } else { Err(missing.into_iter().map(|error| placed(error, None)).collect()) }
}

/// The settings that select these services.
fn selecting(only: &[String]) -> Map<String, Value> {
    if only.is_empty() { Map::new() } else { Map::from_iter([("only".to_owned(), only.into())]) }
}

fn load_as_written(own: Option<Document>, path: &Path, only: &[String]) -> Result<Document, Vec<ScenarioError>> {
    let Some(mut own) = own else {
        let (document, translation) = load_compose_only(path, only)?;
        return without_errors(document, &translation, None);
    };
    if own.value().get("compose").is_none() {
        add_project(&mut own, path, is_yaml(path));
        let found = own.value_mut().get_mut("params").and_then(Value::as_object_mut).map(|it| find_project(it, path));
        found.transpose().map_err(|error| vec![own.add_place(error)])?;
        read_secrets(own.value()).map_err(|all| all.into_iter().map(|it| own.add_place(it)).collect::<Vec<_>>())?;
        suite::restore_json(own.value_mut()).map_err(|error| vec![own.add_place(error)])?;
        return Ok(own);
    }
    let (files, mut settings) = named_project(&own, path)?;
    settings.extend(selecting(only));
    let (document, translation) = translated(path, &files, &settings, Some(&own))?;
    without_errors(document, &translation, Some(&own))
}

/// The Compose files that the scenario at `path` names, and its other settings.
fn named_project(own: &Document, path: &Path) -> Result<(Vec<PathBuf>, Layer), Vec<ScenarioError>> {
    let named = &own.value()["compose"];
    let beside = |name: &Value| Some(parent_directory(path).join(name.as_str()?).components().collect::<PathBuf>());
    let files = match named.as_array() {
        Some(names) => names.iter().map(beside).collect::<Option<Vec<_>>>().filter(|files| !files.is_empty()),
        None => beside(named).map(|file| compose::files_of(&file)),
    };
    let wrong =
        || own.add_place(ScenarioError::new("compose", "expected the path of a Compose file, or a list of them"));
    let files = files.ok_or_else(|| vec![wrong()])?;
    let mut settings = own.value().as_object().cloned().unwrap_or_default();
    settings.retain(|name, value| {
        !["seedstorm", "compose"].contains(&&**name) && (name != "protocol" || value != PROTOCOL)
    });
    Ok((files, settings))
}

/// Loads a Compose file with the files that are merged into it. Unless `only` is empty, it selects services.
///
/// # Errors
/// The files are no valid Compose project. Other problems are in [`Translation::errors`].
pub fn load_compose_only(path: &Path, only: &[String]) -> Result<(Document, Arc<Translation>), Vec<ScenarioError>> {
    let (document, translation) = translated(path, &compose::files_of(path), &selecting(only), None)?;
    Ok((include_files(document, parent_directory(path)).map_err(|error| vec![error])?, translation))
}

/// Returns `None` for a Compose file.
fn parse_yaml(path: &Path, text: &str) -> Result<Option<Document>, ScenarioError> {
    let file = path.display().to_string();
    let is_scenario =
        |value: &Value| ["seedstorm", "protocol", "compose", "vary"].iter().any(|it| value.get(it).is_some());
    match yaml::parse(&file, text) {
        Ok((value, places)) if is_scenario(&value) => {
            let name = file.clone();
            let locate = move |error: ScenarioError| ScenarioError {
                file: Some(name.clone()),
                ..placed(places.error(&error.path, error.message), None)
            };
            let origin = Origin { locate: Arc::new(locate), notes: Vec::new(), is_compose: false };
            Document::translated(&file, value, origin).map(Some)
        }
        Err(error) if has_version(text) => Err(placed(error, None)),
        _ => Ok(None),
    }
}

fn translated(
    path: &Path,
    files: &[PathBuf],
    settings: &Map<String, Value>,
    scenario: Option<&Document>,
) -> Result<(Document, Arc<Translation>), Vec<ScenarioError>> {
    let translation = compose::translate(files, settings, environment());
    document_of(path, files, translation.map_err(|errors| all_placed(errors, scenario))?, scenario)
}

fn all_placed(errors: Vec<compose::Error>, scenario: Option<&Document>) -> Vec<ScenarioError> {
    errors.into_iter().map(|error| placed(error, scenario)).collect()
}

fn document_of(
    path: &Path,
    files: &[PathBuf],
    translation: Translation,
    scenario: Option<&Document>,
) -> Result<(Document, Arc<Translation>), Vec<ScenarioError>> {
    variables::note_used(&translation.variables);
    let translation = Arc::new(translation);
    let names: Vec<String> = files.iter().map(|file| file.display().to_string()).collect();
    let merged = (files.len() > 1 && scenario.is_none()).then(|| format!("merged: {}", names.join(", ")));
    let notes = merged.into_iter().chain(translation.notes.iter().cloned()).collect();
    let (keys, scenario) = (Arc::clone(&translation), scenario.cloned());
    let locate = move |error: ScenarioError| placed(keys.locate(&error.path, &error.message), scenario.as_ref());
    let origin = Origin { locate: Arc::new(locate), notes, is_compose: true };
    let document = Document::translated(&path.display().to_string(), translation.scenario.clone(), origin);
    Ok((document.map_err(|error| vec![error])?, translation))
}

fn without_errors(
    document: Document,
    translation: &Translation,
    scenario: Option<&Document>,
) -> Result<Document, Vec<ScenarioError>> {
    let errors: Vec<ScenarioError> = translation.errors.iter().map(|error| placed(error.clone(), scenario)).collect();
    if errors.is_empty() { Ok(document) } else { Err(errors) }
}

/// Converts an error of the Compose reader. One without a file is in the scenario that names the Compose files.
#[must_use]
pub fn placed(compose::Error { place, key, message }: compose::Error, scenario: Option<&Document>) -> ScenarioError {
    let error = ScenarioError::new(key, message);
    match scenario {
        Some(scenario) if place.file.is_empty() => scenario.add_place(error),
        _ => {
            let position = (place.line > 0).then_some((place.line, place.column.max(1)));
            ScenarioError { file: Some(place.file).filter(|file| !file.is_empty()), place: position, ..error }
        }
    }
}
