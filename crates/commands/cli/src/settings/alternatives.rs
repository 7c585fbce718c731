//! Changes of settings that a scenario leaves open with `one_of`.

use serde_json::Value;

use seedstorm_kernel::scenario::setting::set;

/// The alternatives of an open setting, or else the value itself.
pub(super) fn alternatives_of(value: &mut Value) -> Vec<&mut Value> {
    if !value["one_of"].is_array() {
        return vec![value];
    }
    value["one_of"].as_array_mut().into_iter().flatten().flat_map(alternatives_of).collect()
}

/// Changes a setting. If it is a part of an open setting, it changes in each alternative.
pub(super) fn set_in_alternatives(scenario: &mut Value, path: &str, value: &Value) -> Result<(), String> {
    let outer_settings = path.match_indices('.').map(|(dot, _)| (&path[..dot], &path[dot + 1..]));
    for (outer, rest) in outer_settings.filter(|(_, rest)| !rest.starts_with("one_of")) {
        if let Some(open) = scenario.pointer_mut(&pointer(outer)).filter(|open| open["one_of"].is_array()) {
            return alternatives_of(open).into_iter().try_for_each(|it| set_in_alternatives(it, rest, value));
        }
    }
    set(scenario, path, value.clone())
}

/// The JSON pointer of a setting that is not in a list.
pub(super) fn pointer(path: &str) -> String {
    format!("/{}", path.replace('.', "/"))
}
