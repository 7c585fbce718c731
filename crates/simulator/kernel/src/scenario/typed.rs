//! Converts JSON into typed settings, with errors that name their place.

use std::collections::BTreeSet;

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::ScenarioError;
use super::error::join;
use seedstorm_base::json;
use seedstorm_base::suggest::unknown_name;
use seedstorm_model::workload::ClientPolicy;

/// Converts `value` into typed settings. `path` is its place in the scenario, for errors.
///
/// # Errors
/// A field is unknown, missing or of the wrong type.
pub fn parse_settings<T: DeserializeOwned>(value: &Value, path: &str) -> Result<T, ScenarioError> {
    json::from_value(value).map_err(|error| ScenarioError::of_serde(&error, value, path))
}

/// Splits the `workload` section into the settings that all protocols share and those of the protocol.
///
/// # Errors
/// A field is unknown to both, missing or of the wrong type.
pub fn split_workload<T: DeserializeOwned>(workload: &Map<String, Value>) -> Result<(ClientPolicy, T), ScenarioError> {
    let (policy, settings) = split_fields(workload, json::fields_of::<T>())?;
    Ok((policy, parse_settings(&settings, "workload")?))
}

/// Parses the shared settings, and returns them with those of a protocol whose workload has the fields `own`.
fn split_fields(workload: &Map<String, Value>, own: Option<&[&str]>) -> Result<(ClientPolicy, Value), ScenarioError> {
    let shared = shared_fields();
    if let Some(own) = own
        && let Some(field) =
            workload.keys().find(|name| !shared.contains(&name.as_str()) && !own.contains(&name.as_str()))
    {
        let known: BTreeSet<&str> = own.iter().chain(shared).copied().collect();
        return Err(ScenarioError::new(join("workload", field), unknown_name("unknown field", field, known)));
    }
    let (policy, mut settings) = shared_policy(workload)?;
    // A protocol may also use a setting that all protocols share.
    let both = own.into_iter().flatten().filter(|name| shared.contains(name));
    settings.extend(both.filter_map(|&name| Some((name.to_owned(), workload.get(name)?.clone()))));
    Ok((policy, Value::Object(settings)))
}

/// Parses the settings that all protocols share. Returns them and the remaining fields.
///
/// # Errors
/// A shared field has the wrong type.
pub fn shared_policy(workload: &Map<String, Value>) -> Result<(ClientPolicy, Map<String, Value>), ScenarioError> {
    let fields = workload.iter().map(|(name, value)| (name.clone(), value.clone()));
    let (shared, own): (Map<String, Value>, _) = fields.partition(|(name, _)| shared_fields().contains(&name.as_str()));
    Ok((parse_settings(&Value::Object(shared), "workload")?, own))
}

fn shared_fields() -> &'static [&'static str] {
    json::fields_of::<ClientPolicy>().unwrap_or_default()
}
