//! Changes the settings of a scenario, as `--set` and `--vary` do. A setting is a path such as `network.latency`, the
//! plain name of a fault such as `crashes`, or a short name such as `timeout`.

mod alternatives;
mod conflicts;
mod known_paths;
mod named_faults;
mod node_settings;
mod short_names;
#[cfg(test)]
mod tests;
mod values;

use std::collections::BTreeSet;

use seedstorm_campaign::runner::PROGRAM;
use serde_json::Value;

pub(crate) use conflicts::{give_way, given_times};
pub(crate) use known_paths::{KnownPaths, OTHER_NAMES};
pub(crate) use named_faults::{PlainScenario, named_kinds, plain_scenario};
use node_settings::{inherit, own_setting};
use seedstorm_base::time::Span;
use seedstorm_campaign::shipped;
pub(crate) use seedstorm_kernel::scenario::fault_defaults::{NEVER, is_never, random_faults};
pub use seedstorm_kernel::scenario::plain_faults::{PlainFault, REPAIR, REPAIR_PATH, lossy_links};
pub(crate) use seedstorm_kernel::scenario::setting::text_of;
use seedstorm_kernel::scenario::{fault_defaults, plain_faults};
use seedstorm_model::fault::Target;
pub(crate) use short_names::{INTERVAL, SHORT_NAMES, TIMEOUT};
pub(crate) use values::parse_value;

/// Settings by their names, with their new values.
pub(crate) type Changes<'a> = [(&'a String, &'a Value)];

/// How the faults of `crashes=N` are scheduled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Crashes {
    /// One at a time, unless the user sets `faults.crash.per`. `run` and `gate` do this.
    OneAtATime,
    /// At random times and independently for each node, as in a real cluster. Sweeps do this.
    Independent,
    /// One at a time, whatever the user sets. The stored sweeps of version 0.6 were measured in this way.
    AlwaysOneAtATime,
}

/// Changes these settings. Returns a sentence for each plain or short name, and for the defaults that faults have got.
///
/// # Errors
/// A value is invalid, or does not fit into the scenario. The message begins with the name of the setting.
pub(crate) fn apply(scenario: &mut Value, changes: &Changes<'_>, crashes: Crashes) -> Result<Vec<String>, String> {
    let paths = || changes.iter().filter(|(name, _)| PlainFault::named(name).is_none());
    let given: Vec<(PlainFault, Value)> =
        changes.iter().filter_map(|&(name, value)| Some((PlainFault::named(name)?, value.clone()))).collect();
    let mut plain = plain_faults::take_stated(scenario).map_err(|error| error.to_string())?;
    plain.retain(|(fault, _)| changes.iter().all(|(name, _)| path_of(name) != fault.path()));
    drop_schedules(scenario, &given);

    // The protocol decides what other names mean, and a node's own setting starts from the shared one.
    let mut ordered: Vec<_> = paths().collect();
    ordered.sort_by_key(|(path, _)| (*path != "protocol", own_setting(path).is_some()));
    let mut notes = Vec::new();
    for &(path, value) in ordered {
        inherit(scenario, path)?;
        let protocol = value.as_str().filter(|_| path == "protocol").map(shipped::protocol_name);
        notes.extend(short_names::set(scenario, path, &protocol.map_or_else(|| value.clone(), Value::from))?);
        let groups = scenario["nodes"].as_u64().filter(|_| protocol.is_some());
        if let Some(groups) = groups.and_then(|count| short_names::groups(scenario, count)) {
            scenario["nodes"] = groups;
        }
    }
    if crashes == Crashes::AlwaysOneAtATime {
        drop_schedules(scenario, &given);
    }
    plain.extend(given);
    let has_rate = plain.iter().any(|(fault, _)| *fault == PlainFault::Crashes);
    if crashes == Crashes::Independent {
        make_independent(scenario, has_rate);
    }
    for (fault, value) in plain {
        notes.extend(fault.apply(scenario, &value).map_err(|why| format!("{}: {why}", fault.name()))?);
    }
    let kinds: BTreeSet<&str> = paths().filter_map(|(name, _)| fault_kind(path_of(name))).collect();
    notes.extend(kinds.into_iter().filter_map(|kind| fault_defaults::complete(scenario, kind)));
    Ok(notes)
}

/// Removes the schedules of the random faults that these rates replace.
fn drop_schedules(scenario: &mut Value, rates: &[(PlainFault, Value)]) {
    for (fault, _) in rates {
        if let Some(Value::Object(stated)) = scenario.pointer_mut(&format!("/faults/{}", fault.kind())) {
            stated.retain(|field, _| field != "per" && field != "after");
        }
    }
}

/// Lets crashes and kills come at random times, unless they say otherwise. By default, half of them would wait for the
/// node's next event, such as its heartbeat. With a rate, each node that a crash may choose gets a sequence of its own.
fn make_independent(scenario: &mut Value, has_rate: bool) {
    let is_plain = |fault: &Value| fault.is_object() && fault.get("one_of").is_none();
    if has_rate && (scenario["faults"].is_null() || scenario["faults"].is_object()) {
        let crash = &mut scenario["faults"]["crash"];
        if !is_plain(crash) {
            *crash = serde_json::json!({});
        }
        let target = seedstorm_base::json::from_value(&crash["who"]);
        let hits_one =
            crash["who"].is_null() || matches!(target, Ok(Target::Any | Target::Group(_) | Target::Groups(_)));
        if hits_one && crash["per"].is_null() {
            crash["per"] = "spread".into();
        }
    }
    for kind in ["/faults/crash", "/faults/kill"] {
        // A fault that waits for a trigger is meant to hit an event.
        let is_random = |fault: &&mut Value| is_plain(fault) && fault["strike"].is_null() && fault["after"].is_null();
        if let Some(fault) = scenario.pointer_mut(kind).filter(is_random) {
            fault["strike"] = "between".into();
        }
    }
}

/// Whether this is the plain name of a fault, or a short name, and no path.
pub(crate) fn is_short(name: &str) -> bool {
    PlainFault::named(name).is_some() || SHORT_NAMES.contains(&name)
}

/// The path that a name stands for, as far as that does not depend on the protocol.
pub(crate) fn path_of(name: &str) -> &str {
    if name == REPAIR { REPAIR_PATH } else { PlainFault::named(name).map_or(name, |fault| fault.path()) }
}

/// Whether two names stand for the same setting of this scenario.
pub(crate) fn are_same(scenario: &Value, one: &str, other: &str) -> bool {
    let stands_for = |short: &str, path: &str| short_names::paths(scenario, short).iter().any(|it| it == path);
    path_of(one) == path_of(other) || stands_for(one, other) || stands_for(other, one)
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

/// Says so if `crashes=0` leaves other faults that stop nodes.
pub(crate) fn remaining_crashes(scenario: &Value, changes: &Changes<'_>) -> Option<String> {
    let mut kinds = random_faults(scenario);
    kinds.retain(|kind| ["kill", "power", "wipe", "damage", "sync_fail"].contains(kind));
    let options: Vec<String> = kinds.iter().map(|kind| format!("--set faults.{kind}.every=never")).collect();
    let has_none = changes.iter().any(|&(name, value)| name == PlainFault::Crashes.name() && *value == 0);
    (has_none && !kinds.is_empty())
        .then(|| format!("other faults of the scenario still stop nodes; {} turns them off", options.join(" ")))
}

/// Says so if this setting makes a fault so rare that most runs of the scenario do not have it.
pub(crate) fn too_rare(scenario: &Value, name: &str, value: &Value) -> Option<String> {
    let span = |value: &Value| value.as_str()?.parse::<Span>().ok();
    let interval = match PlainFault::named(name) {
        Some(fault) => fault.interval(value)?,
        None => span(value).filter(|_| fault_kind(name).is_some() && name.ends_with(".every"))?,
    };
    // An application runs for as long as its tests do.
    let usual = (scenario["run_for"].is_null() && scenario["protocol"] != PROGRAM).then_some(Span::secs(10));
    let run_for = span(&scenario["run_for"]).or(usual).filter(|run_for| interval > run_for.times(2))?;
    let interval = Span::secs(interval.0.div_ceil(Span::secs(1).0));
    Some(format!(
        "{name}={} is one fault in {interval}, but a run lasts {run_for}, so most runs have none; use --set \
         run_for={interval}",
        text_of(value)
    ))
}
