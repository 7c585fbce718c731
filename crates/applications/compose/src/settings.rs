//! Collects seedstorm's own settings from `x-seedstorm`, and from a scenario that names the Compose file.

use std::collections::BTreeMap;

use seedstorm_base::suggest::unknown_name;
use serde_json::{Map, Value};

use crate::model::Project;
use seedstorm_yaml::place::{Error, Place, Places, child_key};

/// The settings of a project that become fields of the scenario.
#[rustfmt::skip]
pub const SCENARIO_KEYS: &[&str] = &[
    "about", "boot", "bounds", "budget", "checks", "clock", "disk", "expect", "max_seeds", "network", "never",
    "node", "on_violation", "run_for", "settle", "sometimes", "workload",
];

/// The settings of a project that become `params` of the scenario.
#[rustfmt::skip]
pub const PROJECT_KEYS: &[&str] = &[
    "client", "clock_jumps", "cpu", "failover", "fault_level", "image_sources", "keep_alive", "local_get",
    "long_partitions", "membership", "operator", "plain_reads", "quiet_after", "rehearse", "restart_failed", "servers",
    "shortcuts", "sql", "start_date", "wait_for_setup",
];

/// The settings that a project has for all services, or a service for itself.
#[rustfmt::skip]
pub const COMMON_KEYS: &[&str] = &[
    "compute_limit", "exempt", "facts", "files", "limits", "logs", "path", "processors", "read_only", "status",
    "strace", "strict", "system_calls", "timer_slack", "test_timeout", "may_spin", "reading_limit", "work_limit",
    "wait_for_ports", "fail_on_exit", "port", "scheduling",
];

/// The settings that the translation itself reads, for a project and for a service.
pub const OWN_KEYS: [&[&str]; 2] = [
    &["faults", "installed", "only", "profiles", "services", "test"],
    &["command", "driver", "installed", "job", "templates", "test", "tests"],
];

/// The settings of a project that only `seedstorm test` reads.
const SUITE_KEYS: &[&str] = &["accept", "command", "env", "env_file", "exec", "service", "setup", "start", "workflow"];

/// Where the user has written something.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Key {
    pub(crate) path: String,
    /// Whether that is in the scenario instead of a Compose file.
    pub(crate) is_in_scenario: bool,
}

impl Key {
    pub(crate) fn in_compose(path: impl Into<String>) -> Self {
        Self { path: path.into(), is_in_scenario: false }
    }

    pub(crate) fn child(&self, name: &str) -> Self {
        Self { path: child_key(&self.path, name), ..*self }
    }

    /// An error in the scenario has no position.
    pub(crate) fn error(&self, places: &Places, message: impl Into<String>) -> Error {
        let error = places.error(&self.path, message);
        if self.is_in_scenario { Error { place: Place::default(), ..error } } else { error }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Setting {
    pub(crate) value: Value,
    pub(crate) key: Key,
}

impl Setting {
    pub(crate) fn names(&self) -> Option<Vec<String>> {
        names_in(&self.value)
    }
}

/// Reads a list of names. A single name needs no list.
pub(crate) fn names_in(value: &Value) -> Option<Vec<String>> {
    match value {
        Value::String(name) => Some(vec![name.clone()]),
        list => list.as_array()?.iter().map(|name| name.as_str().map(str::to_owned)).collect(),
    }
}

/// The entries of one `x-seedstorm`.
pub(crate) type Overrides = BTreeMap<String, Setting>;

/// The settings of a project and of each service. Those of the scenario replace those of the Compose files, and those
/// under `services` replace the service's own.
pub(crate) struct AllOverrides {
    pub(crate) project: Overrides,
    pub(crate) services: BTreeMap<String, Overrides>,
    pub(crate) errors: Vec<Error>,
}

impl AllOverrides {
    pub(crate) fn of(project: &Project, scenario: &Map<String, Value>) -> Self {
        let mut all = Self { project: Overrides::new(), services: BTreeMap::new(), errors: Vec::new() };
        let of_project = [OWN_KEYS[0], SCENARIO_KEYS, PROJECT_KEYS, COMMON_KEYS, SUITE_KEYS].concat();
        let of_service = [OWN_KEYS[1], COMMON_KEYS].concat();
        for (name, service) in &project.services {
            let key = Key::in_compose(format!("services.{name}.x-seedstorm"));
            let own = all.entries((&service.settings, &key), &of_service, project);
            all.services.insert(name.clone(), own);
        }
        let in_scenario = Key { path: String::new(), is_in_scenario: true };
        let layers = [(&project.settings, Key::in_compose("x-seedstorm")), (&scenario.clone().into(), in_scenario)];
        let names: Vec<&str> = project.services.keys().map(String::as_str).collect();
        for (value, key) in layers {
            let mut layer = all.entries((value, &key), &of_project, project);
            if let Some(Setting { value, key }) = layer.remove("services") {
                for (name, Setting { value, key }) in all.entries((&value, &key), &names, project) {
                    if project.left_out.contains(&name) {
                        continue;
                    }
                    let own = all.entries((&value, &key), &of_service, project);
                    all.services.entry(name).or_default().extend(own);
                }
            }
            all.project.extend(layer);
        }
        all
    }

    fn entries(&mut self, (value, key): (&Value, &Key), known: &[&str], project: &Project) -> Overrides {
        if !value.is_null() && !value.is_object() {
            self.errors.push(key.error(&project.places, "expected a mapping"));
        }
        let mut settings = Overrides::new();
        for (name, value) in value.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null()) {
            let key = key.child(name);
            if known.contains(&name.as_str()) {
                settings.insert(name.clone(), Setting { value: value.clone(), key });
            } else {
                self.errors.push(key.error(&project.places, unknown_name("unknown key", name, known.iter().copied())));
            }
        }
        settings
    }
}
