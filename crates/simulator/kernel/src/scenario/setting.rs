//! Access to single settings of a scenario by their paths, such as `network.loss` or `params.election_timeout[1]`.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::error::join;
use super::explain::show;

/// One step of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step<'a> {
    Field(&'a str),
    Item(usize),
}

/// The steps of a path.
fn steps(path: &str) -> Result<Vec<Step<'_>>, String> {
    let mut steps = Vec::new();
    for part in path.split('.') {
        let (name, items) = part.find('[').map_or((part, ""), |at| part.split_at(at));
        if name.is_empty() {
            return Err(format!(
                "{path:?} is not the path of a setting, such as network.loss or params.election_timeout[1]"
            ));
        }
        steps.push(Step::Field(name));
        for item in items.split_terminator(']') {
            let number = item.strip_prefix('[').and_then(|number| number.parse().ok());
            steps.push(Step::Item(number.ok_or_else(|| format!("{path:?}: expected an item's number, such as [0]"))?));
        }
    }
    Ok(steps)
}

/// Sets a setting. Creates the objects that contain it if they are missing.
///
/// # Errors
/// The scenario has a value that cannot contain the setting, such as a number, or a list without this item.
pub fn set(scenario: &mut Value, path: &str, value: Value) -> Result<(), String> {
    let mut at = scenario;
    let mut seen = String::new();
    for step in steps(path)? {
        match step {
            Step::Field(name) => {
                if at.is_null() {
                    *at = Value::Object(Map::new());
                }
                let found = show(at);
                let fields = at.as_object_mut();
                at = fields
                    .ok_or_else(|| missing_parent_message(&seen, name, &found))?
                    .entry(name)
                    .or_insert(Value::Null);
                seen = join(&seen, name);
            }
            Step::Item(n) => {
                let found = show(at);
                let item = at.as_array_mut().and_then(|items| items.get_mut(n));
                at = item.ok_or_else(|| missing_parent_message(&seen, &format!("[{n}]"), &found))?;
                seen = format!("{seen}[{n}]");
            }
        }
    }
    *at = value;
    Ok(())
}

fn missing_parent_message(path: &str, step: &str, found: &str) -> String {
    let found = if found == "null" { "not set".to_owned() } else { found.to_owned() };
    format!("{path}: this is {found}, so it has no {step}; set it in the scenario first")
}

/// The value of a setting, or `None` if the scenario does not state it.
#[must_use]
pub fn get<'a>(scenario: &'a Value, path: &str) -> Option<&'a Value> {
    steps(path).ok()?.into_iter().try_fold(scenario, |at, step| match step {
        Step::Field(name) => at.get(name),
        Step::Item(n) => at.get(n),
    })
}

/// Returns a value as people write it: a text without its quotes.
#[must_use]
pub fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// A path without list indices, so that all items of a list have the same path: `params.election_timeout[]`.
#[must_use]
pub fn without_indices(path: &str) -> String {
    let mut named = String::new();
    let mut within = false;
    for letter in path.chars() {
        match letter {
            '[' => within = true,
            ']' => within = false,
            _ if within => continue,
            _ => {}
        }
        named.push(letter);
    }
    named
}

/// Maximum nesting depth of settings.
const MAX_DEPTH: usize = 8;

/// The paths of all settings in the schema, in the form that [`without_indices`] returns.
#[must_use]
pub fn all_paths(schema: &Value) -> BTreeSet<String> {
    let mut paths = BTreeSet::new();
    collect_paths(schema, schema, "", MAX_DEPTH, &mut paths);
    paths.remove("$schema");
    paths
}

fn collect_paths(schema: &Value, root: &Value, path: &str, depth: usize, paths: &mut BTreeSet<String>) {
    if depth == 0 {
        return;
    }
    if let Some(target) = schema.get("$ref").and_then(Value::as_str) {
        // `one_of` and `between` are not settings themselves.
        if target != "#/$defs/open"
            && let Some(target) = root.pointer(target.trim_start_matches('#'))
        {
            collect_paths(target, root, path, depth, paths);
        }
    }
    for (name, field) in schema.get("properties").and_then(Value::as_object).into_iter().flatten() {
        let deeper = join(path, name);
        collect_paths(field, root, &deeper, depth - 1, paths);
        paths.insert(deeper);
    }
    let items = schema.get("items").into_iter();
    let first = schema.get("prefixItems").and_then(Value::as_array).into_iter().flatten();
    for item in items.chain(first).filter(|item| item.is_object()) {
        let deeper = format!("{path}[]");
        collect_paths(item, root, &deeper, depth - 1, paths);
        paths.insert(deeper);
    }
    for key in ["anyOf", "oneOf", "allOf"] {
        let alternatives = schema.get(key).and_then(Value::as_array);
        alternatives.into_iter().flatten().for_each(|alternative| collect_paths(alternative, root, path, depth, paths));
    }
    if let Some(then) = schema.get("then") {
        collect_paths(then, root, path, depth, paths);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn settings_are_read_and_written_by_path() {
        let mut scenario = json!({ "nodes": 5, "params": { "election_timeout": ["150ms", "300ms"] } });
        set(&mut scenario, "params.election_timeout[1]", "200ms".into()).unwrap();
        set(&mut scenario, "network.loss", "1%".into()).unwrap();
        let expected =
            json!({ "nodes": 5, "params": { "election_timeout": ["150ms", "200ms"] }, "network": { "loss": "1%" } });
        assert_eq!(scenario, expected);
        assert_eq!(get(&scenario, "params.election_timeout[0]"), Some(&"150ms".into()));
        assert_eq!(get(&scenario, "params.heartbeat"), None);
        let refused = |path: &str| set(&mut scenario.clone(), path, Value::Null).unwrap_err();
        assert_eq!(
            refused("nodes.replica"),
            "nodes: this is the number 5, so it has no replica; set it in the scenario first"
        );
        assert_eq!(
            refused("params.heartbeat[1]"),
            "params.heartbeat: this is not set, so it has no [1]; set it in the scenario first"
        );
        assert!(refused("network..loss").contains("not the path of a setting"));
        assert!(refused("a[x]").contains("expected an item's number"));
        assert_eq!(without_indices("faults.timeline[12].at"), "faults.timeline[].at");
    }
}
