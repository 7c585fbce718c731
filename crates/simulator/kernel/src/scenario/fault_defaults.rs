//! Completes a random fault of which the command line gives only some settings.

use serde_json::{Value, json};

use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultKind;

/// The time between faults that turns them off.
pub const NEVER: &str = "never";

/// Whether a name under `faults` is that of a kind of fault.
#[must_use]
pub fn is_random(kind: &str) -> bool {
    FaultKind::ALL.iter().any(|known| known.name() == kind)
}

/// The kinds of random fault that a scenario states.
#[must_use]
pub fn random_faults(scenario: &Value) -> Vec<&'static str> {
    let faults = &scenario["faults"];
    let sections = || faults["also"].as_array().into_iter().flatten().chain([faults]);
    let kinds = FaultKind::ALL.iter().map(|kind| kind.name());
    kinds.filter(|&kind| sections().any(|section| !section[kind].is_null())).collect()
}

/// Whether this value of a fault's `every` means that there is no such fault.
#[must_use]
pub fn is_never(every: &Value) -> bool {
    every.is_null() || every == NEVER || every == 0 || every.as_str().is_some_and(|it| it.parse() == Ok(Span::ZERO))
}

/// The settings that a kind of fault must have, with their defaults.
pub(super) fn required(kind: &str) -> Vec<(&'static str, Value)> {
    let (down, lasts) = (("down", json!(["0ms", "1s"])), ("lasts", json!(["100ms", "1s"])));
    let own = match kind {
        "jitter" => return Vec::new(),
        "start" | "retire" | "reset" | "kill_child" => vec![],
        "crash" | "kill" | "power" | "wipe" | "damage" | "sync_fail" | "terminate" | "new_address" | "upgrade" => {
            vec![down]
        }
        "delay" => vec![lasts, ("by", json!(["10ms", "400ms"]))],
        "slow" => vec![lasts, ("by", json!("10ms"))],
        "loss" | "duplicate" => vec![lasts, ("odds", json!("30%"))],
        "drift" => vec![lasts, ("ppm", json!([-10_000, 10_000]))],
        "jump" => vec![("by", json!(["100ms", "10s"]))],
        _ => vec![lasts],
    };
    [("every", json!("2s"))].into_iter().chain(own).collect()
}

/// Adds what this kind of fault lacks, and returns a sentence about that. A fault that never happens is removed.
pub fn complete(scenario: &mut Value, kind: &str) -> Option<String> {
    let fault = scenario.get_mut("faults")?.get_mut(kind)?.as_object_mut()?;
    if fault.get("every").is_some_and(is_never) {
        remove(scenario, kind);
        return None;
    }
    let mut missing = required(kind);
    missing.retain(|(field, _)| !fault.contains_key(*field));
    let added: Vec<String> = missing.iter().map(|(field, value)| format!("faults.{kind}.{field} is {value}")).collect();
    fault.extend(missing.into_iter().map(|(field, value)| (field.to_owned(), value)));
    (!added.is_empty()).then(|| format!("by default, {}", added.join(", and ")))
}

/// Removes a kind of random fault, also from `also`, and then a swarm that has nothing left to choose from.
pub(super) fn remove(scenario: &mut Value, kind: &str) {
    let Some(faults) = scenario.get_mut("faults").and_then(Value::as_object_mut) else { return };
    faults.remove(kind);
    for more in faults.get_mut("also").and_then(Value::as_array_mut).into_iter().flatten() {
        more.as_object_mut().and_then(|more| more.remove(kind));
    }
    if random_faults(scenario).is_empty() {
        scenario["faults"].as_object_mut().and_then(|faults| faults.remove("swarm"));
    }
}
