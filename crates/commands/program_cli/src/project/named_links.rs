//! Lets the ends of a `cut` name services, as `who` does.

use seedstorm_application::spec::GROUPS;
use seedstorm_base::json;
use seedstorm_base::suggest::unknown_name;
use seedstorm_kernel::scenario::{Nodes, ScenarioError};
use seedstorm_model::process::ClusterLayout;
use serde_json::Value;

fn resolve_end(end: &mut Value, path: &str, layout: &ClusterLayout) -> Result<(), ScenarioError> {
    if end.is_string() {
        *end = Value::Array(vec![end.take()]);
    }
    for item in end.as_array_mut().into_iter().flatten() {
        let Some(name) = item.as_str() else { continue };
        match layout.nodes_named(name) {
            Some(nodes) if !nodes.is_empty() => *item = format!("{}-{}", nodes.start, nodes.end - 1).into(),
            _ if name.starts_with(|char: char| char.is_ascii_digit()) => {}
            _ => {
                let known = layout.groups().iter().map(|group| group.name.as_str());
                return Err(ScenarioError::new(
                    path,
                    unknown_name(&format!("there is no service {name:?}"), name, known),
                ));
            }
        }
    }
    Ok(())
}

fn resolve(value: &mut Value, path: &str, is_cut: bool, layout: &ClusterLayout) -> Result<(), ScenarioError> {
    match value {
        Value::Array(items) => items
            .iter_mut()
            .enumerate()
            .try_for_each(|(index, it)| resolve(it, &format!("{path}[{index}]"), is_cut, layout)),
        Value::Object(members) => members.iter_mut().try_for_each(|(name, it)| match name.as_str() {
            "from" | "to" if is_cut => resolve_end(it, &format!("{path}.{name}"), layout),
            _ => resolve(it, &format!("{path}.{name}"), name == "cut", layout),
        }),
        _ => Ok(()),
    }
}

/// Replaces the names in the faults of an application's scenario with numbers. Invalid `nodes` are reported later.
pub(super) fn resolve_names(scenario: &mut Value) -> Result<(), ScenarioError> {
    let layout = json::from_value::<Nodes>(&scenario["nodes"]).ok().and_then(|nodes| nodes.layout(GROUPS).ok());
    layout.zip(scenario.get_mut("faults")).map_or(Ok(()), |(layout, faults)| resolve(faults, "faults", false, &layout))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn resolved(cut: &Value) -> Result<Value, String> {
        let mut scenario = json!({"nodes": {"api": 2, "db": 1}, "faults": {"timeline": [{"cut": [cut]}]}});
        resolve_names(&mut scenario).map_err(|error| error.to_string())?;
        Ok(scenario["faults"]["timeline"][0]["cut"][0].take())
    }

    #[test]
    fn names_become_ranges_and_an_unknown_one_is_refused() {
        let numbers = json!({"from": ["0-1"], "to": ["2-2", "1-1", 0, "1-2"]});
        assert_eq!(resolved(&json!({"from": "api", "to": ["db", "api-2", 0, "1-2"]})), Ok(numbers));
        let error = resolved(&json!({"from": ["apo"], "to": [0]})).unwrap_err();
        assert!(
            error.contains(r#"faults.timeline[0].cut[0].from: there is no service "apo"; did you mean "api""#),
            "{error}"
        );
    }
}
