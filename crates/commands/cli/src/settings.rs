//! Changes the settings of a scenario, as `--set` and `--vary` do. A setting is a path such as `network.latency`, or
//! the plain name of a fault such as `crashes`.

mod fault_defaults;
mod node_settings;
mod plain_faults;
#[cfg(test)]
mod tests;
mod values;

use std::collections::BTreeSet;

use serde_json::Value;

pub(crate) use fault_defaults::{NEVER, is_never, random_faults};
use node_settings::{inherit, own_setting};
pub(crate) use plain_faults::{PlainFault, lossy_links};
use seedstorm_application::spec::PROTOCOL;
use seedstorm_base::suggest::closest_name;
use seedstorm_base::time::Span;
use seedstorm_campaign::runner::Runner;
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::setting::{get, set, without_indices};
pub(crate) use values::{parse_value, text_of};

/// Settings by their names, with their new values.
pub(crate) type Changes<'a> = [(&'a String, &'a Value)];

/// Changes these settings. Returns a sentence for each plain name, and for the defaults that faults have got.
///
/// # Errors
/// A value is invalid, or does not fit into the scenario. The message begins with the name of the setting.
pub(crate) fn apply(scenario: &mut Value, changes: &Changes<'_>) -> Result<Vec<String>, String> {
    let paths = || changes.iter().filter(|(name, _)| PlainFault::named(name).is_none());
    // A node's own setting starts from the shared one, which may change too.
    let (own, shared): (Vec<_>, Vec<_>) = paths().partition(|(path, _)| own_setting(path).is_some());
    for &(path, value) in shared.into_iter().chain(own) {
        inherit(scenario, path)?;
        let protocol = value.as_str().filter(|_| path == "protocol").map(shipped::protocol_name);
        set(scenario, path, protocol.map_or_else(|| value.clone(), Value::from))?;
    }
    let mut notes = Vec::new();
    for (name, value) in changes {
        if let Some(fault) = PlainFault::named(name) {
            notes.extend(fault.apply(scenario, value).map_err(|why| format!("{name}: {why}"))?);
        }
    }
    let kinds: BTreeSet<&str> = paths().filter_map(|(path, _)| fault_kind(path)).collect();
    notes.extend(kinds.into_iter().filter_map(|kind| fault_defaults::complete(scenario, kind)));
    Ok(notes)
}

/// The path that a name stands for.
pub(crate) fn path_of(name: &str) -> &str {
    PlainFault::named(name).map_or(name, |fault| fault.path())
}

/// The kind of random fault of which a path is a setting, such as `crash` for `faults.crash.down`.
pub(crate) fn fault_kind(path: &str) -> Option<&str> {
    let (kind, _) = path.strip_prefix("faults.")?.split_once('.')?;
    fault_defaults::is_random(kind).then_some(kind)
}

/// Keeps the swarm of a scenario, if it has one or these changes give it one, from scaling what they set.
pub(crate) fn exempt_from_swarm(scenario: &mut Value, changes: &Changes<'_>) {
    let scaled = |path: &str| match path.strip_prefix("faults.") {
        Some(rest) => rest.split('.').next().filter(|kind| fault_defaults::is_random(kind)).map(str::to_owned),
        None => ["network.loss", "network.duplicate"].contains(&path).then(|| path.to_owned()),
    };
    let mut exempt = BTreeSet::new();
    for &(name, value) in changes {
        exempt.extend(scaled(path_of(name)));
        let network = value.as_object().filter(|_| name == "network").into_iter().flatten();
        exempt.extend(network.filter_map(|(field, _)| scaled(&format!("network.{field}"))));
    }
    let gets_swarm = changes.iter().any(|&(name, value)| name == "faults.swarm" && *value == true);
    if !exempt.is_empty() && (gets_swarm || scenario["faults"]["swarm"] == true) {
        let stated = scenario["faults"]["swarm_except"].as_array().into_iter().flatten();
        exempt.extend(stated.filter_map(Value::as_str).map(str::to_owned));
        scenario["faults"]["swarm_except"] = exempt.into_iter().collect();
    }
}

/// Says so if this setting makes a fault so rare that most runs of the scenario do not have it.
pub(crate) fn too_rare(scenario: &Value, name: &str, value: &Value) -> Option<String> {
    let span = |value: &Value| value.as_str()?.parse::<Span>().ok();
    let interval = match PlainFault::named(name) {
        Some(fault) => fault.interval(value)?,
        None => span(value).filter(|_| fault_kind(name).is_some() && name.ends_with(".every"))?,
    };
    // An application runs for as long as its tests do.
    let usual = (scenario["run_for"].is_null() && scenario["protocol"] != PROTOCOL).then_some(Span::secs(10));
    let run_for = span(&scenario["run_for"]).or(usual).filter(|run_for| interval > run_for.times(2))?;
    let interval = Span::secs(interval.0.div_ceil(Span::secs(1).0));
    Some(format!(
        "{name}={} is one fault in {interval}, but a run lasts {run_for}, so most runs have none; use --set \
         run_for={interval}",
        text_of(value)
    ))
}

/// The paths of all settings, according to the published schema.
pub(crate) struct KnownPaths(Option<BTreeSet<String>>);

impl KnownPaths {
    #[cfg(feature = "schema")]
    pub(crate) fn of(runners: &[&dyn Runner]) -> Self {
        let protocols: Vec<_> = runners.iter().map(|runner| runner.schema()).collect();
        Self(Some(seedstorm_kernel::scenario::setting::all_paths(&seedstorm_kernel::scenario::schema(&protocols))))
    }

    /// A program without the schema finds unknown settings when it checks the changed scenario.
    #[cfg(not(feature = "schema"))]
    pub(crate) fn of(_runners: &[&dyn Runner]) -> Self {
        Self(None)
    }

    /// Checks that this scenario can have a setting of this name.
    ///
    /// # Errors
    /// It cannot. The message names the nearest settings.
    pub(crate) fn check(&self, scenario: &Value, name: &str) -> Result<(), String> {
        let shared = own_setting(name).map(|(_, setting)| format!("params.{setting}"));
        let path = shared.as_deref().unwrap_or(name);
        let is_stated = get(scenario, path).is_some() || get(scenario, name).is_some();
        let Some(known) = self.0.as_ref().filter(|_| !is_stated && PlainFault::named(name).is_none()) else {
            return Ok(());
        };
        if known.contains(&without_indices(path)) {
            return Ok(());
        }
        let mut near: Vec<&str> = PlainFault::meant_by(name).map(PlainFault::name).into_iter().collect();
        let mut with_section: Vec<&str> = known.iter().map(String::as_str).collect();
        with_section.retain(|known| known.strip_suffix(path).is_some_and(|section| section.ends_with('.')));
        near.extend(with_section.into_iter().min_by_key(|known| known.matches('.').count()));
        if near.is_empty() {
            near.extend(closest_name(path, known.iter().map(String::as_str)));
        }
        let near = if near.is_empty() { String::new() } else { format!("; did you mean {}?", near.join(" or ")) };
        Err(format!(
            "scenarios have no such setting{near} (the faults are crashes, partitions, loss and delay; `schema` shows \
             all settings)"
        ))
    }
}
