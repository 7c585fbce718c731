//! Settings with short names, such as `timeout`, and values that may be written in a shorter form, such as `nodes=5`
//! for a protocol with several groups. What they stand for depends on the protocol.

use serde_json::{Value, json};

use super::alternatives::{alternatives_of, set_in_alternatives};
use seedstorm_base::time::Span;
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::plain_faults::{REPAIR, REPAIR_PATH};

/// The short name of the time between two heartbeats.
pub(crate) const INTERVAL: &str = "interval";

/// The short name of the time after which a silent node counts as failed.
pub(crate) const TIMEOUT: &str = "timeout";

/// All short names of settings.
pub(crate) const SHORT_NAMES: [&str; 3] = [INTERVAL, TIMEOUT, REPAIR];

/// In [`TIMINGS`], stands for a time that a protocol does not have.
const NONE: &str = "";

/// The settings that `interval` and `timeout` stand for, by protocol. Any other protocol may have settings with these
/// very names.
const TIMINGS: [(&str, &str, &str); 10] = [
    ("coordination", "params.service.heartbeat", "params.service.election_timeout"),
    ("multi_paxos", "params.heartbeat", "params.election_timeout"),
    ("paxos", "params.query", "params.backoff"),
    ("primary_backup", "params.heartbeat", "params.timeout"),
    ("raft", "params.heartbeat", "params.election_timeout"),
    ("ring", "params.keep_alive", "params.ttl"),
    ("rumor", "params.round", NONE),
    ("service", NONE, "params.patience"),
    ("three_phase", "params.retry", "params.timeout"),
    ("two_phase", "params.retry", "params.timeout"),
];

/// The same for the detectors of the protocol `heartbeat`: the name, the interval, and the timeouts.
const DETECTORS: [(&str, &str, &[&str]); 5] = [
    ("active", "every", &["timeout"]),
    ("hybrid", "every", &["shift", "timeout"]),
    ("passive", "every", &["shift"]),
    ("phi", "every", &[]),
    ("swim", "period", &["suspicion_timeout"]),
];

/// The built-in protocol of a scenario, or an empty name.
fn protocol(scenario: &Value) -> &str {
    scenario["protocol"].as_str().filter(|name| !shipped::is_own(name)).unwrap_or_default()
}

/// The paths of the settings that a short name stands for in this scenario. There are none for any other name.
pub(crate) fn paths(scenario: &Value, name: &str) -> Vec<String> {
    let timing = TIMINGS.iter().find(|(known, ..)| *known == protocol(scenario));
    match (name, timing) {
        (REPAIR, _) => vec![REPAIR_PATH.to_owned()],
        (INTERVAL | TIMEOUT, _) if protocol(scenario) == "heartbeat" => {
            let mut detector = scenario["params"]["detector"].clone();
            let mut paths = Vec::new();
            for alternative in alternatives_of(&mut detector) {
                let (kind, fields) = detector_fields(alternative, name);
                paths.extend(fields.iter().map(|field| format!("params.detector.{kind}.{field}")));
            }
            paths.dedup();
            paths
        }
        (INTERVAL, Some(&(_, NONE, _))) | (TIMEOUT, Some(&(_, _, NONE))) => Vec::new(),
        (INTERVAL, Some((_, path, _))) | (TIMEOUT, Some((_, _, path))) => vec![(*path).to_owned()],
        (INTERVAL | TIMEOUT, None) => vec![format!("params.{name}")],
        _ => Vec::new(),
    }
}

/// The kind of a detector, and its fields that a short name stands for.
fn detector_fields(detector: &Value, name: &str) -> (&'static str, Vec<&'static str>) {
    let stated = DETECTORS.iter().find(|(kind, ..)| detector.get(kind).is_some());
    let &(kind, interval, timeouts) = stated.unwrap_or(&("passive", "every", &["shift"]));
    (kind, if name == INTERVAL { vec![interval] } else { timeouts.to_vec() })
}

/// Changes the setting with this path or short name. Returns what a short name stands for.
pub(super) fn set(scenario: &mut Value, name: &str, value: &Value) -> Result<Option<String>, String> {
    if !SHORT_NAMES.contains(&name) {
        return set_in_alternatives(scenario, name, &long_form(scenario, name, value)).map(|()| None);
    }
    let paths = paths(scenario, name);
    let is_range = paths.iter().any(|path| is_range(path)) && value.is_string();
    let note = format!("{name}: sets {}{}", paths.join(", "), if is_range { "; T means from T to 2T" } else { "" });
    if name != REPAIR && protocol(scenario) == "heartbeat" {
        for detector in alternatives_of(&mut scenario["params"]["detector"]) {
            let (kind, fields) = detector_fields(detector, name);
            if fields.is_empty() {
                return Err(format!(
                    "{name}: the detector {kind} has none; set params.detector.{kind}.threshold_milli"
                ));
            }
            for field in fields {
                set_in_alternatives(detector, &format!("{kind}.{field}"), value)?;
            }
        }
        return Ok(Some(note));
    }
    if paths.is_empty() {
        return Err(format!(
            "{name}: the protocol {0} has none; `list protocols --protocol {0}` shows its settings",
            scenario["protocol"].as_str().unwrap_or_default()
        ));
    }
    for path in &paths {
        set_in_alternatives(scenario, path, &long_form(scenario, path, value))?;
    }
    Ok(Some(note))
}

/// Whether a setting is a range of timeouts.
fn is_range(path: &str) -> bool {
    path.ends_with(".election_timeout")
}

/// Returns a value as a scenario states it.
fn long_form(scenario: &Value, path: &str, value: &Value) -> Value {
    let is_detector = path == "params.detector" && DETECTORS.iter().any(|(kind, ..)| value == kind);
    if let Some(kind) = value.as_str().filter(|_| is_detector) {
        return json!({ kind: {} });
    }
    let is_built_in = TIMINGS.iter().any(|(known, ..)| *known == protocol(scenario));
    let timeout = value.as_str().and_then(|text| text.parse::<Span>().ok()).filter(|_| is_built_in && is_range(path));
    let count = value.as_u64().filter(|_| path == "nodes");
    let range = timeout.map(|timeout| json!([timeout, timeout.times(2)]));
    range.or_else(|| groups(scenario, count?)).unwrap_or_else(|| value.clone())
}

/// The groups that a number of nodes stands for, if the protocol needs several. A commit protocol has this many nodes
/// in all. Other protocols have this many servers, and keep their monitors and further layers.
pub(super) fn groups(scenario: &Value, count: u64) -> Option<Value> {
    let (servers, usual) = match protocol(scenario) {
        "two_phase" | "three_phase" => {
            return Some(json!({ "coordinator": 1, "participant": count.saturating_sub(1) }));
        }
        "ring" => ("member", json!({ "monitor": 3 })),
        "primary_backup" => ("server", json!({ "monitor": 3 })),
        "service" => ("back", json!({ "users": 1, "front": 2, "store": 3 })),
        _ => return None,
    };
    let stated = &scenario["nodes"];
    let mut groups = if stated.get(servers).is_some() { stated.clone() } else { usual };
    match groups[servers].get_mut("members") {
        Some(members) => *members = count.into(),
        None => groups[servers] = count.into(),
    }
    Some(groups)
}
