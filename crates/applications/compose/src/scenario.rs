//! Translates a Compose project into a scenario of the protocol `program`, with one group of nodes for each service.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored::{add_container_latency, layer_of, project_path};
use serde_json::{Map, Value, json};

use crate::machine::Machine;
use crate::model::{Options, Project};
use crate::project::{directory_of, load_with};
use crate::report::Report;
use crate::secrets::Collector;
use crate::settings::{AllOverrides, COMMON_KEYS, Key, PROJECT_KEYS, SCENARIO_KEYS, Setting, names_in};
use crate::translation::{Translation, as_list};
use crate::{dotenv, files, ignored, selection, volumes};
use seedstorm_yaml::place::Error;
use seedstorm_yaml::tree::Node;

/// How many containers a project may have.
const MOST_CONTAINERS: u64 = 200;

/// Reads Compose files, and translates them. `scenario` has further settings, with the keys of `x-seedstorm`.
///
/// # Errors
/// The files are no valid Compose project. Other problems are in [`Translation::errors`].
pub fn translate(
    files: &[PathBuf],
    scenario: &Map<String, Value>,
    environment: BTreeMap<String, String>,
) -> Result<Translation, Vec<Error>> {
    let secrets = Rc::new(Collector::new(&environment));
    let project =
        secrets.repeat(|| load_with_profiles((None, files), directory_of(files), scenario, &environment, &secrets))?;
    let mut settings = AllOverrides::of(&project, scenario);
    let tests = selection::tests(&project, &mut settings);
    let running = running(&project, &settings, &tests).map_err(|error| vec![error])?;
    let mut translation = assemble(files, project, settings, &tests, running)?;
    translation.variables = secrets.used_variables();
    dotenv::find_secrets(&translation.project.directory, &environment, &Report::new(&secrets));
    secrets.declare(&mut translation.scenario, &translation.project.directory);
    Ok(translation)
}

/// The services that run, or an error if there is none. `tests` are those that are tests without stating it.
pub(crate) fn running(
    project: &Project,
    settings: &AllOverrides,
    tests: &BTreeSet<String>,
) -> Result<BTreeSet<String>, Error> {
    let stated =
        settings.services.iter().filter(|(_, own)| selection::is_stated_test(own)).map(|(name, _)| name.clone());
    selection::running(project, &stated.chain(tests.clone()).collect())
}

/// Translates the services that run. The secrets have yet to be declared.
pub(crate) fn assemble(
    files: &[PathBuf],
    mut project: Project,
    mut settings: AllOverrides,
    tests: &BTreeSet<String>,
    running: BTreeSet<String>,
) -> Result<Translation, Vec<Error>> {
    check_size(&project, &running).map_err(|error| vec![error])?;
    volumes::resolve(&mut project, &running);
    let params = layer_of(|settings| {
        settings.containers = true;
        settings.project = Some(project_path(&project.directory));
        settings.project_file = files.first().and_then(|file| Some(file.file_name()?.to_string_lossy().into_owned()));
    });
    let mut translation = Translation {
        scenario: json!({ "seedstorm": 1, "protocol": PROTOCOL, "nodes": {}, "params": params }),
        notes: notes(files, &project, &running),
        errors: std::mem::take(&mut settings.errors),
        project: project.clone(),
        running: running.clone(),
        with_image: BTreeSet::new(),
        variables: BTreeSet::new(),
        noted: BTreeSet::new(),
        keys: [("nodes".to_owned(), (Key::in_compose("services"), true))].into(),
    };
    translation.add_project_settings(&settings);
    add_container_latency(&mut translation.scenario);
    for name in &running {
        Machine::new(name, &project, &settings, &mut translation).translate(tests.contains(name));
    }
    translation.errors.sort_by(|a, b| a.place.cmp(&b.place));
    Ok(translation)
}

fn check_size(project: &Project, running: &BTreeSet<String>) -> Result<(), Error> {
    let containers: u64 = running.iter().map(|name| u64::from(project.services[name].replicas)).sum();
    if containers > MOST_CONTAINERS {
        let message = format!("{containers} containers are too many; the maximum is {MOST_CONTAINERS}");
        return Err(project.places.error("services", message));
    }
    Ok(())
}

/// Returns the notes about the files, services and keys that do not take effect.
fn notes(files: &[PathBuf], project: &Project, running: &BTreeSet<String>) -> Vec<String> {
    let mut notes = files::notes(files);
    notes.extend(note_left_out(project));
    let ignored: Vec<_> = running.iter().map(|name| (name.as_str(), &project.services[name].ignored[..])).collect();
    notes.extend(project.warnings.iter().chain(&ignored::warnings(&ignored)).map(Error::to_string));
    notes
}

pub(crate) fn note_left_out(project: &Project) -> Option<String> {
    let names: Vec<&str> = project.left_out.iter().map(String::as_str).collect();
    (!names.is_empty()).then(|| format!("`only` leaves out: {}", names.join(", ")))
}

/// The profiles are a setting in the files, so these may have to be read twice.
pub(crate) fn load_with_profiles(
    files: (Option<&Node>, &[PathBuf]),
    directory: &Path,
    scenario: &Map<String, Value>,
    environment: &BTreeMap<String, String>,
    secrets: &Rc<Collector>,
) -> Result<Project, Vec<Error>> {
    let only = scenario.get("only").and_then(names_in);
    let with = |profiles: Vec<String>| {
        load_with(
            files,
            directory,
            &Options { profiles, only: only.clone(), environment: environment.clone() },
            secrets,
        )
    };
    let stated = |project: &Project| AllOverrides::of(project, scenario).project.get("profiles")?.names();
    let first = with(Vec::new());
    let profiles = first.as_ref().map_or_else(|_| stated(&with(vec!["*".to_owned()]).ok()?), stated);
    profiles.map_or(first, with)
}

impl Translation {
    fn add_project_settings(&mut self, settings: &AllOverrides) {
        self.scenario["params"]["fault_level"] = "default".into();
        // `fault_level` comes after `faults`, so that both can be stated.
        for (name, setting @ Setting { value, key }) in settings.project.iter().rev() {
            let mut value = value.clone();
            let (is_param, field) = match name.as_str() {
                "faults" if value.is_string() => (true, "fault_level"),
                "faults" => {
                    self.scenario["params"].as_object_mut().and_then(|params| params.remove("fault_level"));
                    (false, "faults")
                }
                "only" | "profiles" if setting.names().is_none() => {
                    self.fail(key, "expected a list of names");
                    continue;
                }
                name if SCENARIO_KEYS.contains(&name) => (false, name),
                name if PROJECT_KEYS.contains(&name) || COMMON_KEYS.contains(&name) => (true, name),
                _ => continue,
            };
            as_list(field, &mut value);
            *if is_param { &mut self.scenario["params"][field] } else { &mut self.scenario[field] } = value;
            self.keys.insert(format!("{}{field}", if is_param { "params." } else { "" }), (key.clone(), true));
        }
        match (settings.project.get("servers"), settings.project.get("workload")) {
            (Some(servers), _) if self.running.contains("client") => {
                self.fail(&servers.key, "seedstorm's clients run on a machine called client; rename that service");
            }
            (Some(_), _) => self.scenario["nodes"]["client"] = 1.into(),
            (None, Some(workload)) => self.fail(&workload.key, "name the services that clients use under `servers`"),
            (None, None) => {}
        }
    }
}
