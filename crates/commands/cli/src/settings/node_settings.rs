//! Changes of the settings of one node or group, such as `params_of.1.interval`.

use serde_json::Value;

use seedstorm_kernel::scenario::setting::{get, set};

/// Splits a path under `params_of` into the node or group, and the path of the setting.
pub(super) fn own_setting(path: &str) -> Option<(&str, &str)> {
    path.strip_prefix("params_of.")?.split_once('.')
}

/// Prepares a scenario for a change of one part of a node's setting. A setting under `params_of` replaces the shared
/// one as a whole, so the node first gets a copy of that.
pub(super) fn inherit(scenario: &mut Value, path: &str) -> Result<(), String> {
    let Some((owner, setting)) = own_setting(path) else { return Ok(()) };
    let whole = setting.split(['.', '[']).next().unwrap_or(setting);
    let own = format!("params_of.{owner}.{whole}");
    if whole == setting || get(scenario, &own).is_some() {
        return Ok(());
    }
    let is_node = owner.parse::<u32>().is_ok();
    let mut groups =
        scenario["params_of"].as_object().into_iter().flatten().filter(|(name, _)| name.parse::<u32>().is_err());
    if let Some((group, _)) = groups.find(|(_, params)| is_node && params.get(whole).is_some()) {
        return Err(format!("{path}: the group {group} has its own {whole}; state {own} in the scenario first"));
    }
    get(scenario, &format!("params.{whole}")).cloned().map_or(Ok(()), |shared| set(scenario, &own, shared))
}
