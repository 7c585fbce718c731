//! Loads the scenario of a project: a Compose file, a scenario that names Compose files, or a test suite.

pub(crate) mod changes;
mod named_links;
mod period;
pub(crate) mod recheck;
pub(crate) mod reproducer;
mod shrunk;
pub(crate) mod shrunk_file;
pub(crate) mod suite;
pub(crate) mod variables;

use seedstorm_application::secrets::declared_in;
use seedstorm_application::settings::ComposeOrigin;
use seedstorm_application::settings::FaultLevel;
use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored::{Layer, add_project, find_project, include_files};
use seedstorm_application::{roles, stored};
use seedstorm_base::atomic_file::parent_directory;
use seedstorm_base::json;
use seedstorm_campaign::formats::{self, Projects, is_yaml, parse_yaml, placed};
use seedstorm_compose::{self as compose, Translation};
use seedstorm_kernel::scenario::{Document, Origin, ScenarioError};
use seedstorm_kernel::scenario::{Scenario, parse_settings};
use serde_json::{Map, Value};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

pub(crate) use period::period_of_today;
use variables::environment;

/// How long a Compose file or a suite runs if no option limits it.
pub(crate) const COMPOSE_TIME: Duration = Duration::from_secs(300);

/// Lets the general commands load projects.
pub(crate) struct ComposeProjects;

impl Projects for ComposeProjects {
    fn load(&self, path: &Path, only: &[String]) -> Result<Document, Vec<ScenarioError>> {
        match read_scenario(path)? {
            Some(own) if shrunk::refers_to_project(&own) => shrunk::load(&own, path, only),
            own => load_from(own, path, only),
        }
    }

    fn load_written(&self, path: &Path) -> Result<Document, Vec<ScenarioError>> {
        let own = Document::load(path).map_err(|error| vec![error])?;
        if shrunk::refers_to_project(&own) { shrunk::load(&own, path, &[]) } else { Ok(own) }
    }

    fn include_files(&self, document: Document) -> Result<Document, ScenarioError> {
        include_files(document, Path::new(""))
    }

    fn file_in(&self, directory: &Path) -> Option<PathBuf> {
        compose::file_in(directory)
    }

    fn has_settings(&self, path: &Path, text: &str) -> bool {
        let is_compose = compose::file_in(parent_directory(path)).is_some_and(|it| it.file_name() == path.file_name());
        is_compose && (text.contains("x-seedstorm") || compose::own_file(path).is_file())
    }

    fn set_fault_level(&self, document: &mut Document, level: &str) -> Result<bool, ScenarioError> {
        let is_application = stored::is_application(document);
        if is_application {
            stored::set_fault_level(document, parse_settings(&level.into(), "--faults")?);
        }
        Ok(is_application)
    }

    fn remove_implicit_level(&self, scenario: &mut Value) -> bool {
        let has_one = has_implicit_level(scenario);
        if has_one {
            scenario["params"]["fault_level"] = json::to_value(&FaultLevel::None);
        }
        has_one
    }

    fn take_images(&self, scenario: &Scenario, settings: &mut Layer) -> Vec<String> {
        let typed = (scenario.protocol == PROTOCOL).then(|| stored::read(settings).ok()).flatten().unwrap_or_default();
        // The defaults are about clients and servers, which a Compose file need not have.
        if typed.containers {
            settings.clone_from(&scenario.params);
        }
        stored::unpin_images(settings);
        typed.image_digests.iter().map(|(name, pin)| format!("{name} ({:.19})", pin.id)).collect()
    }

    fn notes(&self, stated: &Document, completed: &Scenario) -> Vec<String> {
        roles::notes(stated.value(), completed)
    }
}

/// Whether a scenario has the preset that `cluster` gives it.
pub(crate) fn has_cluster_level(scenario: &Value) -> bool {
    scenario["params"]["fault_level"] == json::to_value(&FaultLevel::Cluster)
}

/// Whether a scenario has that preset, or the one that a Compose file or a suite gets if it states none.
pub(crate) fn has_implicit_level(scenario: &Value) -> bool {
    let params = &scenario["params"];
    let of_application = if params["suite"] == true { "timing" } else { "default" };
    has_cluster_level(scenario) || params["containers"] == true && params["fault_level"] == of_application
}

/// Loads the YAML text of a scenario that is stored nowhere, as if it were in the working directory. Its shrunk
/// scenarios cannot refer to it, so they copy its Compose project.
pub(crate) fn load_text(text: &str) -> Result<Document, Vec<ScenarioError>> {
    let path = Path::new("scenario.yaml");
    let mut document = load_from(parse_yaml(path, text).map_err(|error| vec![error])?, path, &[])?;
    document.value_mut()["params"].as_object_mut().and_then(|params| params.remove("compose"));
    Ok(document)
}

/// Returns `None` for a Compose file.
fn read_scenario(path: &Path) -> Result<Option<Document>, Vec<ScenarioError>> {
    if compose::is_procfile(path) && path.is_file() {
        let file = path.display().to_string();
        let message = format!("this is a Procfile; `seedstorm cluster {file}` tests the store that it starts");
        return Err(vec![ScenarioError { file: Some(file), ..ScenarioError::new("", message) }]);
    }
    formats::read_scenario(path).map_err(|error| vec![error])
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
pub(crate) fn read_secrets(scenario: &Value) -> Result<(), Vec<ScenarioError>> {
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
pub(crate) fn load_compose_only(
    path: &Path,
    only: &[String],
) -> Result<(Document, Arc<Translation>), Vec<ScenarioError>> {
    let (document, translation) = translated(path, &compose::files_of(path), &selecting(only), None)?;
    Ok((include_files(document, parent_directory(path)).map_err(|error| vec![error])?, translation))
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
