//! A scenario file: its text, its JSON value, and the steps that turn it into a concrete scenario.

use std::borrow::Cow;
use std::fmt;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use serde_json::Value;

use super::explain::show;
use super::open_settings::{self, Choices, Chosen, OpenSettingsResolver};
use super::{FORMAT, ProtocolNames, Scenario, ScenarioError, pairwise, parse_settings, plain_faults};
use seedstorm_base::atomic_file::parent_directory;
use seedstorm_base::json;
use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_base::suggest::{closest_name, unknown_name};
use seedstorm_model::fault::FaultKind;
use seedstorm_model::fault::spec::SeedOverrides;
use seedstorm_model::process::ClusterLayout;

/// Checks those parts of a concrete scenario that depend on the protocol.
pub type ProtocolCheck<'a> = &'a mut dyn FnMut(&Scenario, &ClusterLayout) -> Result<(), ScenarioError>;

/// A scenario file, in which some settings may be open. Its JSON may have comments and trailing commas.
#[derive(Clone, Debug)]
pub struct Document {
    file: Option<String>,
    text: String,
    value: Value,
    origin: Option<Origin>,
}

/// Where the value of a document comes from, if that is no JSON text.
#[derive(Clone)]
pub struct Origin {
    /// Gives an error the file, the place and the key under which the user has written its setting.
    pub locate: Arc<dyn Fn(ScenarioError) -> ScenarioError + Send + Sync>,
    /// What the user should know about the files.
    pub notes: Vec<String>,
    /// Whether it is a Compose file, or a scenario that names one.
    pub is_compose: bool,
}

impl fmt::Debug for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Origin").field("notes", &self.notes).finish_non_exhaustive()
    }
}

impl Document {
    /// Reads a file.
    ///
    /// # Errors
    /// The file cannot be read, or it is not a JSON object of this version. If it is missing, the error names files
    /// with a similar name.
    pub fn load(path: &Path) -> Result<Self, ScenarioError> {
        let file = path.display().to_string();
        Self::read(Some(file), read_text(path)?)
    }

    /// Parses a text that does not come from a file.
    ///
    /// # Errors
    /// The text is not a JSON object of this version.
    pub fn parse(text: &str) -> Result<Self, ScenarioError> {
        Self::read(None, text.to_owned())
    }

    /// Parses a text that has this name in place of a file.
    ///
    /// # Errors
    /// The text is not a JSON object of this version.
    pub fn named(name: &str, text: &str) -> Result<Self, ScenarioError> {
        Self::read(Some(name.to_owned()), text.strip_prefix('\u{feff}').unwrap_or(text).to_owned())
    }

    /// A scenario that was read from this file in another format.
    ///
    /// # Errors
    /// The value is not an object of this version.
    pub fn translated(file: &str, mut value: Value, origin: Origin) -> Result<Self, ScenarioError> {
        value.as_object_mut().and_then(|fields| fields.remove("$schema"));
        let document = Self { file: Some(file.to_owned()), text: String::new(), value, origin: Some(origin) };
        document.check_version().map_err(|error| document.add_place(error))?;
        Ok(document)
    }

    /// Where it comes from, if that is no JSON text.
    #[must_use]
    pub fn origin(&self) -> Option<&Origin> {
        self.origin.as_ref()
    }

    /// The JSON value, to change it.
    pub fn value_mut(&mut self) -> &mut Value {
        &mut self.value
    }

    fn read(file: Option<String>, text: String) -> Result<Self, ScenarioError> {
        let (text, parsed) = match json::parse(&text) {
            Ok(value) => (text, Ok(value)),
            Err(_) => {
                let text = without_comments(text);
                let parsed = json::parse(&text);
                (text, parsed)
            }
        };
        let mut value = parsed.map_err(|error| {
            let mut error = ScenarioError::not_json(&text, &error);
            if file.as_deref().is_some_and(|file| file.ends_with(".toml")) {
                error.message += "; scenarios are written in YAML, or in JSON with comments and trailing commas";
            }
            ScenarioError { file: file.clone(), ..error }
        })?;
        // This field is only for editors, which use it to find the schema.
        value.as_object_mut().and_then(|fields| fields.remove("$schema"));
        let document = Self { file, text, value, origin: None };
        document.check_version().map_err(|error| document.add_place(error))?;
        Ok(document)
    }

    /// The file's name, if it came from one.
    #[must_use]
    pub fn file(&self) -> Option<&str> {
        self.file.as_deref()
    }

    /// The JSON value, with open settings still open.
    #[must_use]
    pub fn value(&self) -> &Value {
        &self.value
    }

    /// The protocol's name, if the file gives one.
    #[must_use]
    pub fn protocol(&self) -> Option<&str> {
        self.value.get("protocol").and_then(Value::as_str)
    }

    /// The four seeds of the run with this seed. They are derived from it, unless the file states them.
    ///
    /// # Errors
    /// The seeds in the file are malformed.
    pub fn seeds(&self, seed: Seed) -> Result<Seeds, ScenarioError> {
        let seeds = Seeds::derive(seed);
        let Some(given) = self.value.get("faults").and_then(|faults| faults.get("seeds")) else { return Ok(seeds) };
        let given: SeedOverrides = parse_settings(given, "faults.seeds").map_err(|error| self.add_place(error))?;
        Ok(given.over(seeds))
    }

    /// The file as this seed sees it: if it is `pairwise`, the number of the seed may decide the alternatives.
    #[must_use]
    pub fn for_seed(&self, seed: Seed) -> Cow<'_, Self> {
        let mut document = Cow::Borrowed(self);
        if self.is_pairwise() && pairwise::alternatives(&self.value) <= pairwise::ALTERNATIVES_MAX {
            let value = &mut document.to_mut().value;
            pairwise::narrow(value, seed);
            value["pairwise"] = false.into();
        }
        document
    }

    fn is_pairwise(&self) -> bool {
        self.value.get("pairwise") == Some(&Value::Bool(true))
    }

    /// The concrete scenario for this plan seed. Draws the open settings and, under a swarm, the network's
    /// probabilities.
    ///
    /// # Errors
    /// A field is unknown, missing or of the wrong type.
    pub fn resolve(&self, plan_seed: Seed) -> Result<Scenario, ScenarioError> {
        let (mut scenario, _) = self.resolve_with(&mut OpenSettingsResolver::Drawn(plan_seed))?;
        scenario.swarm_network(plan_seed);
        Ok(scenario)
    }

    /// The concrete scenario for this plan seed, which is also checked: if there are very many combinations of open
    /// settings, [`check`](Document::check) does not cover all of them. `also` adds the checks of the protocol.
    ///
    /// # Errors
    /// The drawn scenario is invalid. The error describes the first problem.
    pub fn resolve_checked(
        &self,
        plan_seed: Seed,
        known: &[ProtocolNames<'_>],
        also: ProtocolCheck<'_>,
    ) -> Result<Scenario, ScenarioError> {
        let (mut scenario, choices) = self.resolve_with(&mut OpenSettingsResolver::Drawn(plan_seed))?;
        scenario.swarm_network(plan_seed);
        self.check_resolved(&scenario, &choices, known, also)?;
        Ok(scenario)
    }

    /// Sets the bug to inject. It replaces the one that the file names.
    pub fn inject_bug(&mut self, bug: &str) {
        if let Some(fields) = self.value.as_object_mut() {
            fields.insert("bug".to_owned(), bug.into());
        }
    }

    /// Checks the file with all alternatives of every open setting, not only with those that a seed draws. `also` adds
    /// the checks of the protocol.
    ///
    /// # Errors
    /// The file is invalid. The error describes the first problem.
    pub fn check(&self, known: &[ProtocolNames<'_>], also: ProtocolCheck<'_>) -> Result<(), ScenarioError> {
        if self.is_pairwise() && pairwise::alternatives(&self.value) > pairwise::ALTERNATIVES_MAX {
            let message =
                format!("at most {} alternatives can be taken pairwise; omit this", pairwise::ALTERNATIVES_MAX);
            return Err(self.add_place(ScenarioError::new("pairwise", message)));
        }
        OpenSettingsResolver::for_all_alternatives(|resolver| {
            let (scenario, choices) = self.resolve_with(resolver)?;
            self.check_resolved(&scenario, &choices, known, also)
        })
    }

    fn check_resolved(
        &self,
        scenario: &Scenario,
        choices: &Choices,
        known: &[ProtocolNames<'_>],
        also: ProtocolCheck<'_>,
    ) -> Result<(), ScenarioError> {
        let checked = scenario.validate(known).and_then(|layout| also(scenario, &layout));
        checked.map_err(|error| self.add_place_with(error, choices))
    }

    fn resolve_with(&self, resolver: &mut OpenSettingsResolver) -> Result<(Scenario, Choices), ScenarioError> {
        let mut choices = Choices::new();
        let resolved = open_settings::resolve(&self.value, resolver, &mut choices);
        let scenario = resolved.and_then(|mut value| {
            if plain_faults::are_stated(&value) {
                plain_faults::expand(value.to_mut())?;
            }
            check_spellings(&value)?;
            parse_settings(&value, "")
        });
        scenario.map_err(|error| self.add_place_with(error, &choices)).map(|scenario| (scenario, choices))
    }

    /// Adds the file, line and column to an error.
    #[must_use]
    pub fn add_place(&self, error: ScenarioError) -> ScenarioError {
        self.add_place_with(error, &Choices::new())
    }

    fn add_place_with(&self, mut error: ScenarioError, choices: &Choices) -> ScenarioError {
        if let Some(origin) = &self.origin {
            return if error.file.is_some() { error } else { (origin.locate)(error) };
        }
        if error.place.is_none() {
            error.place = Some(json::locate(&self.text, &error.path, &Chosen(choices)));
        }
        error.file.clone_from(&self.file);
        error
    }

    fn check_version(&self) -> Result<(), ScenarioError> {
        let Some(fields) = self.value.as_object() else {
            let message = format!("expected a scenario, which is a JSON object, found {}", show(&self.value));
            return Err(ScenarioError::new("", message));
        };
        match fields.get("seedstorm") {
            Some(version) if version.as_u64() == Some(FORMAT.into()) => Ok(()),
            Some(version) => {
                let message = format!("this seedstorm reads version {FORMAT} of the format, found {}", show(version));
                Err(ScenarioError::new("seedstorm", message))
            }
            None if !["protocol", "scenario", "vary"].iter().any(|field| fields.contains_key(*field)) => {
                let least = format!(r#"{{"seedstorm": {FORMAT}, "protocol": "raft"}}"#);
                let message = format!(r#""seedstorm" and "protocol" are missing; the shortest scenario is {least}"#);
                Err(ScenarioError::new("", message))
            }
            None => {
                let message = format!("\"seedstorm\" is missing; a scenario begins with \"seedstorm\": {FORMAT}");
                Err(ScenarioError::new("", message))
            }
        }
    }
}

/// Explains likely spellings of faults that are not accepted.
fn check_spellings(scenario: &Value) -> Result<(), ScenarioError> {
    let mut timeline = scenario["faults"]["timeline"].as_array().into_iter().flatten();
    if let Some(n) = timeline.position(|entry| !entry["kind"]["upgrade"]["grace"].is_null()) {
        let message = r#"in a timeline, an upgrade with "grace" is written "graceful_upgrade""#;
        return Err(ScenarioError::new(format!("faults.timeline[{n}].kind.upgrade"), message));
    }
    if !scenario["faults"]["request"].is_null() {
        let message = r#"this fault is not random; write "timeline": [{"id": "…", "kind": {"request": {…}}}]"#;
        return Err(ScenarioError::new("faults.request", message));
    }
    if let Some(fault) = plain_faults::PlainFault::ALL.iter().find(|fault| !scenario[fault.name()].is_null()) {
        let (name, value) = (fault.name(), &scenario[fault.name()]);
        return Err(ScenarioError::new(name, format!(r#"this is a fault; write "faults": {{"{name}": {value}}}"#)));
    }
    let is_list = |kind: &&FaultKind| scenario["faults"][kind.name()][0].is_object();
    let Some(kind) = FaultKind::ALL.iter().find(is_list) else { return Ok(()) };
    let message = format!(r#"expected one object; write further ones as "also": [{{"{kind}": {{…}}}}]"#);
    Err(ScenarioError::new(format!("faults.{kind}"), message))
}

/// Replaces comments and trailing commas with spaces, so that everything else keeps its line and column.
fn without_comments(text: String) -> String {
    // The line break ends a comment in the last line.
    let mut stripped = format!("{text}\n").into_bytes();
    if json_strip_comments::strip_slice(&mut stripped).is_err() {
        return text;
    }
    let in_place = |(at, old): (usize, char)| if stripped[at] == b' ' && old != '\n' { ' ' } else { old };
    text.char_indices().map(in_place).collect()
}

/// The text of a file, without a byte order mark.
pub(super) fn read_text(path: &Path) -> Result<String, ScenarioError> {
    let text = std::fs::read_to_string(path).map_err(|error| unreadable_error(path, &error, &[".json"]))?;
    Ok(text.strip_prefix('\u{feff}').map_or_else(|| text.clone(), str::to_owned))
}

/// The error of a file that cannot be read. If it is missing, the message suggests files with these endings from the
/// same directory.
#[must_use]
pub fn unreadable_error(path: &Path, error: &std::io::Error, endings: &[&str]) -> ScenarioError {
    let message = match error.kind() {
        ErrorKind::NotFound => missing_file_message(path, endings),
        ErrorKind::IsADirectory => "this is a directory; name a file in it".to_owned(),
        ErrorKind::InvalidData => "this is not text (UTF-8)".to_owned(),
        _ => format!("cannot be read: {error}"),
    };
    ScenarioError { file: Some(path.display().to_string()), place: None, path: String::new(), message }
}

fn missing_file_message(path: &Path, endings: &[&str]) -> String {
    let folder = parent_directory(path);
    let Ok(entries) = std::fs::read_dir(folder) else {
        return format!("there is no such file, and no directory {}", folder.display());
    };
    let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let mut names: Vec<String> = names.filter(|name| endings.iter().any(|ending| name.ends_with(ending))).collect();
    names.sort_unstable();
    let word = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let near = closest_name(word, names.iter().map(String::as_str));
    match near {
        _ if names.is_empty() => {
            format!("there is no such file, and no other {} in its directory", endings.join(" or "))
        }
        Some(near) => format!("there is no such file; did you mean {}?", folder.join(near).display()),
        None => unknown_name("there is no such file", word, names.iter().map(String::as_str).take(12)),
    }
}
