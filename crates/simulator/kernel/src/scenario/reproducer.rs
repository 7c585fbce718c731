//! Reproducers: files that contain everything needed to replay a run, and its result.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::document::read_text;
use super::{Environment, Expect, FORMAT, Scenario, ScenarioError, parse_settings};
use crate::sim::Failure;
use seedstorm_base::atomic_file::write_atomically;
use seedstorm_base::json;
use seedstorm_base::rng::{Digest, Seed};
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::fault::{FaultKind, FaultPlan};

/// A run that can be replayed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reproducer {
    /// The version of the file format.
    pub seedstorm: u32,
    /// The version of the program that wrote it.
    #[serde(default)]
    pub version: String,
    /// The revision of its source, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// The seed of the run. A replay does not use it, because the plan contains everything that was drawn from it.
    #[serde(default)]
    pub seed: Option<Seed>,
    /// The scenario, with a value for every open setting.
    pub scenario: Scenario,
    /// The fault plan.
    pub plan: FaultPlan,
    /// The failure of the run, if it failed.
    #[serde(default)]
    pub verdict: Option<Failure>,
    /// The digest of the whole run.
    #[serde(default)]
    pub digest: Option<Digest>,
    /// Number of events in the run.
    #[serde(default)]
    pub events: Option<u64>,
    /// What the run depended on, if it ran unmodified binaries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub environment: Option<Environment>,
}

/// A loaded reproducer, with notes about its file.
#[derive(Clone, Debug, PartialEq)]
pub struct LoadedReproducer {
    /// The reproducer.
    pub reproducer: Reproducer,
    /// Notes for the user, each in one sentence, such as that fields were ignored.
    pub notes: Vec<String>,
}

impl Reproducer {
    /// Writes the reproducer to a file, atomically.
    ///
    /// # Errors
    /// The directory does not exist or cannot be written to.
    pub fn save(&self, path: &Path) -> io::Result<()> {
        write_atomically(path, json::to_string_pretty(self) + "\n")
    }

    /// Reads a reproducer from a file. The file may be of another version or edited: unknown fields are ignored, and a
    /// note names each of them.
    ///
    /// # Errors
    /// The file cannot be read or is not a reproducer, or a field is missing or of the wrong type.
    pub fn load(path: &Path) -> Result<LoadedReproducer, ScenarioError> {
        Self::load_with(path, false)
    }

    /// Like [`load`](Reproducer::load), but in a file of this version, what is unknown is a mistake.
    ///
    /// # Errors
    /// Those of `load`, and unknown fields.
    pub fn load_exactly(path: &Path) -> Result<LoadedReproducer, ScenarioError> {
        Self::load_with(path, true)
    }

    fn load_with(path: &Path, is_exact: bool) -> Result<LoadedReproducer, ScenarioError> {
        let text = read_text(path)?;
        let mut loaded = Self::parse_with(&text, is_exact).map_err(|mut error| {
            error.file = Some(path.display().to_string());
            error
        })?;
        let file = path.display();
        loaded.notes.iter_mut().for_each(|note| *note = format!("{file}: {note}"));
        Ok(loaded)
    }

    /// Parses a reproducer from a text, like [`load`](Reproducer::load).
    ///
    /// # Errors
    /// The text is not a reproducer, or a field is missing or of the wrong type.
    pub fn parse(text: &str) -> Result<LoadedReproducer, ScenarioError> {
        Self::parse_with(text, false)
    }

    fn parse_with(text: &str, is_exact: bool) -> Result<LoadedReproducer, ScenarioError> {
        let mut value = json::parse(text).map_err(|error| ScenarioError::not_json(text, &error))?;
        check_is_reproducer(&value)?;
        let is_exact = is_exact && value["version"] == env!("CARGO_PKG_VERSION");
        let mut notes = if is_exact { Vec::new() } else { remove_unknown_entries(&mut value) };
        let reproducer: Self = loop {
            match parse_settings(&value, "") {
                Ok(reproducer) => break reproducer,
                Err(error)
                    if !is_exact
                        && notes.len() < NOTES_MAX
                        && error.is_unknown_field()
                        && remove_field(&mut value, &error.path) =>
                {
                    notes.push(ignored_note(&error.path));
                }
                Err(mut error) => {
                    error.place = Some(json::locate(text, &error.path, &()));
                    return Err(error);
                }
            }
        };
        if reproducer.seedstorm != FORMAT {
            notes
                .push(format!("it has version {} of the format; this seedstorm writes {FORMAT}", reproducer.seedstorm));
        }
        if !reproducer.is_of_this_version() {
            let ours = env!("CARGO_PKG_VERSION");
            notes.push(format!(
                "it was written by seedstorm {:?}; this is {ours}, under which the run may differ",
                reproducer.version
            ));
        }
        Ok(LoadedReproducer { reproducer, notes })
    }

    /// Whether this version of seedstorm wrote it.
    #[must_use]
    pub fn is_of_this_version(&self) -> bool {
        self.version == env!("CARGO_PKG_VERSION")
    }

    /// Removes the cause of an error if it is a part that only another version knows. Returns a note about it, or
    /// `None` if nothing was removed.
    pub fn remove_unknown(&mut self, error: &ScenarioError) -> Option<String> {
        let left_out = self.remove_unknown_setting(error) || self.remove_unknown_name(&error.path);
        left_out.then(|| ignored_note(&error.path))
    }

    /// Removes an unknown setting of the protocol or of its workload. Returns whether there was one.
    fn remove_unknown_setting(&mut self, error: &ScenarioError) -> bool {
        let sections =
            [("scenario.params.", &mut self.scenario.params), ("scenario.workload.", &mut self.scenario.workload)];
        let found = sections.into_iter().find_map(|(start, section)| Some((section, error.path.strip_prefix(start)?)));
        let Some((section, path)) = found else { return false };
        let mut value = Value::Object(std::mem::take(section));
        let removed = error.is_unknown_field() && remove_field(&mut value, path);
        if let Value::Object(fields) = value {
            *section = fields;
        }
        removed
    }

    /// Removes the part at `path` if the file is of another version, because its protocol may have had other names.
    /// Returns whether it did. A replay needs neither the scenario's `faults` nor its `expect`, so these are reset.
    fn remove_unknown_name(&mut self, path: &str) -> bool {
        if self.is_of_this_version() {
            return false;
        }
        let place = |list: &str| path.strip_prefix(list)?.split_once(']')?.0.parse::<usize>().ok();
        if path.starts_with("scenario.faults") {
            self.scenario.faults = Faults::default();
        } else if path.starts_with("scenario.expect") {
            self.scenario.expect = Expect::default();
        } else if let Some(place) = place("plan.timeline[").filter(|&place| place < self.plan.timeline.len()) {
            self.plan.timeline.remove(place);
        } else if let Some(place) = place("plan.messages[").filter(|&place| place < self.plan.messages.len()) {
            self.plan.messages.remove(place);
        } else {
            return false;
        }
        true
    }
}

fn ignored_note(path: &str) -> String {
    format!("{path} is unknown and ignored")
}

/// Removes the entries of a timeline whose kind is unknown. Returns a note for each.
fn remove_unknown_entries(value: &mut Value) -> Vec<String> {
    let timeline = value.pointer_mut("/plan/timeline").and_then(Value::as_array_mut);
    let Some(timeline) = timeline else { return Vec::new() };
    let is_known = |entry: &Value| match entry.get("kind").and_then(Value::as_object) {
        Some(kind) if kind.len() == 1 => {
            kind.keys().all(|name| name == "graceful_upgrade" || FaultKind::ALL.iter().any(|kind| kind.name() == name))
        }
        _ => true,
    };
    let strange = (0..).zip(timeline.iter()).filter(|(_, entry)| !is_known(entry));
    let notes = strange.map(|(n, _): (usize, _)| ignored_note(&format!("plan.timeline[{n}].kind"))).collect();
    timeline.retain(is_known);
    notes
}

/// Maximum number of ignored fields. A file with more of them is probably not a reproducer.
const NOTES_MAX: usize = 100;

fn check_is_reproducer(value: &Value) -> Result<(), ScenarioError> {
    let has = |field| value.get(field).is_some();
    if has("plan") && has("scenario") {
        return Ok(());
    }
    let message = if has("protocol") {
        "this is a scenario, not a reproducer; run it with `seedstorm run`"
    } else {
        "this is not a reproducer: it has no \"scenario\" and \"plan\""
    };
    Err(ScenarioError::new("", message))
}

/// Removes the field at `path`. Returns whether it existed.
fn remove_field(value: &mut Value, path: &str) -> bool {
    let (outer, name) = path.rsplit_once('.').unwrap_or(("", path));
    let pointer: String = outer
        .split(['.', '['])
        .filter(|step| !step.is_empty())
        .map(|step| format!("/{}", step.trim_end_matches(']')))
        .collect();
    let fields = value.pointer_mut(&pointer).and_then(Value::as_object_mut);
    fields.is_some_and(|fields| fields.remove(name).is_some())
}
