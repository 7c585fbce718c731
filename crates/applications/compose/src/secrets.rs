//! Finds the secrets that a project takes from outside of its Compose files, and gives them placeholders.
//!
//! A variable can turn out to be a secret after it has been used, as `P` does in `DB_PASSWORD: ${P}`. The project is
//! then loaded again.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::path::Path;

use seedstorm_application::secrets::{self, Declarations};
use seedstorm_application::settings::{Secret, SecretSource};
use seedstorm_application::stored::{layer_of, project_path};
use serde_json::Value;

/// How often a project is loaded at most.
const MOST_PASSES: usize = 4;
/// For how many secrets the other variables are searched.
const MOST_SEARCHED: usize = 256;
/// How many bytes of a file count as its secret.
const LONGEST_FILE: u64 = 64 << 10;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Variable {
    name: String,
    value: String,
}

impl Variable {
    fn new(name: &str, value: &str) -> Self {
        Self { name: name.to_owned(), value: value.to_owned() }
    }
}

/// The environment file that defines a variable.
struct Definition {
    file: String,
    is_raw: bool,
}

#[derive(Default)]
struct Found {
    /// The variables that are secrets because of the way in which they are used.
    marked: BTreeSet<String>,
    /// Values that make a secret of any variable that contains them.
    values: BTreeSet<String>,
    services: BTreeSet<String>,
    definitions: BTreeMap<Variable, Definition>,
    /// The paths of the files under `secrets`, by their names.
    files: BTreeMap<String, String>,
    /// The variables of the process that the project uses.
    inherited: BTreeSet<String>,
    /// All variables that it uses, whether or not they are set.
    used: BTreeSet<String>,
    /// The name in the placeholder of each secret variable, and its source.
    named: BTreeMap<Variable, (String, SecretSource)>,
    /// How many secrets have asked for each name.
    namesakes: BTreeMap<String, usize>,
}

impl Found {
    /// Two environment files can give one variable different values. The second becomes `NAME-2`.
    fn unused_name(&mut self, wanted: &str) -> String {
        let name = wanted.replace(|char: char| !char.is_ascii_alphanumeric(), "_");
        let count = self.namesakes.entry(name.clone()).or_default();
        *count += 1;
        if *count == 1 { name } else { format!("{name}-{count}") }
    }
}

/// Collects the secrets of one project. The default one takes nothing for a secret.
#[derive(Default)]
pub(crate) struct Collector {
    is_on: bool,
    /// The names of the variables of the process.
    environment: BTreeSet<String>,
    found: RefCell<Found>,
}

impl Collector {
    pub(crate) fn new(environment: &BTreeMap<String, String>) -> Self {
        Self { is_on: true, environment: environment.keys().cloned().collect(), found: RefCell::default() }
    }

    /// Repeats `load` until it finds no further secret.
    pub(crate) fn repeat<T, E>(&self, load: impl Fn() -> Result<T, E>) -> Result<T, E> {
        let known = || self.found.borrow().marked.len() + self.found.borrow().values.len();
        for _ in 1..MOST_PASSES {
            let before = known();
            let project = load()?;
            if known() == before {
                return Ok(project);
            }
        }
        load()
    }

    /// Makes a variable a secret, whatever its name is.
    pub(crate) fn mark(&self, name: &str) {
        self.found.borrow_mut().marked.insert(name.to_owned());
    }

    pub(crate) fn add_service(&self, name: &str) {
        self.found.borrow_mut().services.insert(name.to_owned());
    }

    pub(crate) fn add_file(&self, name: &str, path: String) {
        self.found.borrow_mut().files.insert(name.to_owned(), path);
    }

    pub(crate) fn add_definition(&self, name: &str, value: &str, file: &str, is_raw: bool) {
        if self.is_secret(name, value) {
            let definition = Definition { file: file.to_owned(), is_raw };
            self.found.borrow_mut().definitions.insert(Variable::new(name, value), definition);
        }
    }

    /// Notes that the project depends on a variable.
    pub(crate) fn add_use(&self, name: &str) {
        self.found.borrow_mut().used.insert(name.to_owned());
        if self.environment.contains(name) {
            self.found.borrow_mut().inherited.insert(name.to_owned());
        }
    }

    pub(crate) fn used_variables(&self) -> BTreeSet<String> {
        self.found.borrow().used.clone()
    }

    /// Whether a variable is a secret. If so, its value is looked for in other variables from now on.
    pub(crate) fn is_secret(&self, name: &str, value: &str) -> bool {
        if !self.is_on || secrets::is_flag(value) {
            return false;
        }
        let found = &mut *self.found.borrow_mut();
        if !secrets::is_secret_name(name) && !found.marked.contains(name) && !secrets::has_credentials(value) {
            return found.values.iter().any(|secret| !found.services.contains(secret) && value.contains(secret));
        }
        for part in secrets::sensitive_parts(name, value) {
            // The user and the database often have the same name as a password such as `shop_test`.
            let is_like_name = part.len() < 16 && part.chars().all(|it| it.is_ascii_lowercase() || "_-".contains(it));
            if secrets::is_distinctive(part) && !is_like_name && found.values.len() < MOST_SEARCHED {
                found.values.insert(part.to_owned());
            }
        }
        true
    }

    /// The name for the placeholder of a variable, if it is a secret.
    fn name_of(&self, name: &str, value: &str, is_of_service: bool) -> Option<String> {
        if !self.is_secret(name, value) {
            return None;
        }
        let (found, variable) = (&mut *self.found.borrow_mut(), Variable::new(name, value));
        let source = match found.definitions.get(&variable) {
            Some(Definition { file, is_raw: true }) if is_of_service => SecretSource::RawEnvFile(file.clone()),
            Some(Definition { file, .. }) if is_of_service => SecretSource::EnvFile(file.clone()),
            Some(Definition { file, .. }) if !self.environment.contains(name) => SecretSource::DotEnv(file.clone()),
            _ => SecretSource::Environment,
        };
        if let Some((known, known_source)) = found.named.get_mut(&variable) {
            // In the previous pass, its definition was read before it was known to be a secret.
            if *known_source == SecretSource::Environment && !self.environment.contains(name) {
                *known_source = source;
            }
            return Some(known.clone());
        }
        let new = found.unused_name(name);
        found.named.insert(variable, (new.clone(), source));
        Some(new)
    }

    /// What a scenario stores for a variable of the project: its value, or a placeholder if that is a secret.
    pub(crate) fn conceal(&self, name: &str, value: &str) -> String {
        self.add_use(name);
        self.name_of(name, value, false).map_or_else(|| value.to_owned(), |name| secrets::placeholder(&name))
    }

    /// The same, with the spaces and quotes of the value left in place.
    pub(crate) fn conceal_pieces(&self, name: &str, value: &str) -> String {
        let name = self.name_of(name, value, false);
        name.map_or_else(|| value.to_owned(), |name| secrets::placeholders_of_pieces(&name, value))
    }

    /// The same as [`conceal`](Self::conceal) for a variable from the `env_file` of a service.
    pub(crate) fn conceal_of_service(&self, name: &str, value: &str) -> String {
        self.name_of(name, value, true).map_or_else(|| value.to_owned(), |name| secrets::placeholder(&name))
    }

    /// Undoes [`conceal`](Self::conceal).
    pub(crate) fn reveal(&self, text: &str) -> String {
        let found = self.found.borrow();
        secrets::replace_placeholders(text, &mut |wanted| {
            found.named.iter().find(|(_, (name, _))| name == wanted).map(|(variable, _)| variable.value.clone())
        })
    }

    /// Declares the secrets in the finished scenario, and provides their values to this process.
    pub(crate) fn declare(&self, scenario: &mut Value, directory: &Path) {
        // A program may read a mounted `.env` by itself, so the secrets that no service gets are masked too.
        let defined: Vec<Variable> = self.found.borrow().definitions.keys().cloned().collect();
        for Variable { name, value } in &defined {
            self.name_of(name, value, true);
        }
        let mut found = self.found.take();
        let (used, mounted) = (secrets::names_in(scenario), mounted_paths(scenario));
        let public = secrets::replace_placeholders(&scenario.to_string(), &mut |_| Some(String::new()));
        let (mut declared, mut values) = (Declarations::new(), BTreeMap::new());
        let mut add = |name: String, variable: Variable, from: SecretSource, is_used: bool| {
            let common = secrets::sensitive_parts(&name, &variable.value)
                .iter()
                .all(|part| secrets::is_distinctive(part) && public.contains(part));
            let checksum = is_used.then(|| secrets::checksum(&variable.value));
            let secret = Secret { from, variable: Some(variable.name).filter(|it| *it != name), checksum, common };
            declared.insert(name.clone(), secret);
            values.insert(name, variable.value);
        };
        for (name, path) in std::mem::take(&mut found.files) {
            if let Some(value) = read_secret_file(&directory.join(&path)) {
                let is_used = mounted.contains(&path);
                add(found.unused_name(&name), Variable { name, value }, SecretSource::File(path), is_used);
            }
        }
        for (variable, (name, mut source)) in found.named {
            if let SecretSource::DotEnv(path) | SecretSource::EnvFile(path) | SecretSource::RawEnvFile(path) =
                &mut source
                && let Ok(relative) = Path::new(path.as_str()).strip_prefix(directory)
            {
                *path = relative.display().to_string();
            }
            let is_used = used.contains(&name);
            add(name, variable, source, is_used);
        }
        secrets::provide(&project_path(directory), &declared, values);
        let layer = layer_of(|settings| {
            settings.secrets = declared;
            if !found.inherited.is_empty() {
                settings.compose.get_or_insert_default().variables = found.inherited.into_iter().collect();
            }
        });
        for (name, value) in layer {
            scenario["params"][name] = value;
        }
    }
}

/// The sources of the bind mounts of all services.
fn mounted_paths(scenario: &Value) -> BTreeSet<String> {
    let layers = scenario["params_of"].as_object().into_iter().flat_map(|layers| layers.values());
    let mounts = layers.filter_map(|layer| layer["mounts"].as_array()).flatten();
    mounts.filter_map(|mount| mount["source"].as_str().map(str::to_owned)).collect()
}

/// The value of a secret that is a whole file. Pipes and devices have none, because reading them could block.
#[must_use]
pub fn read_secret_file(path: &Path) -> Option<String> {
    let mut bytes = Vec::new();
    File::open(path.is_file().then_some(path)?).ok()?.take(LONGEST_FILE).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}
