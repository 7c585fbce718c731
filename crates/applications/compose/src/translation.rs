//! A scenario that was translated from Compose files, and the way back from its settings to their keys.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_application::stored::Layer;
use serde_json::{Value, json};

use crate::model::Project;
use crate::settings::Key;
use seedstorm_yaml::place::{Error, Places};

/// A scenario, with the place from which each of its settings comes.
#[derive(Clone, Debug)]
pub struct Translation {
    /// The scenario.
    pub scenario: Value,
    /// What the user should know.
    pub notes: Vec<String>,
    /// What prevents a run. An error without a position is in the scenario that names the Compose files.
    pub errors: Vec<Error>,
    /// The project as it was read.
    pub project: Project,
    /// The services that run.
    pub running: BTreeSet<String>,
    /// Those of them that run an image, and not an installed program.
    pub with_image: BTreeSet<String>,
    /// The variables that the project takes from the environment or from `.env`, whether or not they are set.
    pub variables: BTreeSet<String>,
    /// What the notes have already said.
    pub(crate) noted: BTreeSet<Topic>,
    /// By paths in the scenario: the key that the user has written, and whether its value has the same structure.
    pub(crate) keys: BTreeMap<String, (Key, bool)>,
}

/// Something that needs only one note, however many services it concerns.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    /// The volume or bind mount with this name is shared.
    Shared(String),
    /// This source of a bind mount does not exist.
    Missing(String),
}

impl Translation {
    /// Turns an error at a path of the scenario into one at the key that the user has written.
    #[must_use]
    pub fn locate(&self, path: &str, message: &str) -> Error {
        let longest = |path: &str| {
            let ends = path.match_indices(['.', '[']).map(|(at, _)| at).chain([path.len()]);
            ends.rev().find_map(|end| self.keys.get(&path[..end]).map(|key| (key, end, path[end..].to_owned())))
        };
        let mut found = longest(path);
        // A service that does not have a setting itself may have it from the project.
        let is_service = |path: &str| path.strip_prefix("params_of.").is_some_and(|it| self.running.contains(it));
        if let Some((_, _, rest)) = found.as_ref().filter(|(_, end, _)| is_service(&path[..*end])) {
            found = longest(&format!("params{rest}")).or(found);
        }
        let Some(((key, is_same), _, rest)) = found else {
            return Error { key: path.to_owned(), ..self.places().error("", message) };
        };
        Key { path: format!("{}{}", key.path, if *is_same { &rest } else { "" }), ..*key }.error(self.places(), message)
    }

    fn places(&self) -> &Places {
        &self.project.places
    }

    pub(crate) fn fail(&mut self, key: &Key, message: impl Into<String>) {
        self.errors.push(key.error(&self.project.places, message));
    }

    pub(crate) fn note(&mut self, key: &Key, message: String) {
        self.notes.push(key.error(&self.project.places, message).to_string());
    }

    pub(crate) fn note_once(&mut self, topic: Topic, key: &Key, message: String) {
        if self.noted.insert(topic) {
            self.note(key, message);
        }
    }

    /// Adds a group of nodes for the service at `key`.
    pub(crate) fn add_group(&mut self, name: &str, replicas: u32, key: Key) {
        self.scenario["nodes"][name] = replicas.into();
        self.keys.insert(format!("params_of.{name}"), (key, false));
    }

    /// Adds settings to a group, and remembers the key that they come from. Lists grow, and mappings keep the entries
    /// that they have. `is_same` says whether the value of the key has the same structure as the settings.
    pub(crate) fn add_settings(&mut self, group: &str, settings: Layer, key: &Key, is_same: bool) {
        for (name, value) in settings {
            let path = format!("params_of.{group}.{name}");
            match (&mut self.scenario["params_of"][group][name], value) {
                (Value::Array(known), Value::Array(items)) => {
                    self.keys.insert(format!("{path}[{}]", known.len()), (key.clone(), false));
                    // An error in the whole list names the last key, and one in its first item the first.
                    if let Some(first) = self.keys.insert(path.clone(), (key.clone(), false)) {
                        self.keys.entry(format!("{path}[0]")).or_insert(first);
                    }
                    known.extend(items);
                }
                (Value::Object(known), Value::Object(entries)) => {
                    for (entry, value) in entries {
                        let key = if is_same { key.child(&entry) } else { key.clone() };
                        self.keys.insert(format!("{path}.{entry}"), (key, is_same));
                        known.entry(entry).or_insert(value);
                    }
                }
                (known, value) => {
                    *known = value;
                    self.keys.insert(path, (key.clone(), is_same));
                }
            }
        }
    }
}

/// Makes a list of a single text, for the settings that are lists of texts.
pub(crate) fn as_list(field: &str, value: &mut Value) {
    if value.is_string() && ["exempt", "logs", "path", "read_only"].contains(&field) {
        *value = json!([value]);
    }
}
