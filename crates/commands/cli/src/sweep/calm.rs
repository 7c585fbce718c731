//! The scenario that the name of a protocol stands for in a sweep.

use std::path::Path;

use serde_json::Value;

use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::ScenarioError;

/// The protocol's scenario `start` without its faults, so that a cell has only those of its label. Network faults then
/// strike only between nodes, and what clients see depends on the protocol alone.
pub(super) fn scenario(protocol: &str) -> Result<Value, ScenarioError> {
    let mut scenario = shipped::load(Path::new(&format!("{protocol}/start")))?.value().clone();
    scenario.as_object_mut().and_then(|fields| fields.remove("faults"));
    scenario["about"] = "a calm cluster".into();
    if let Some(workload) = scenario.get_mut("workload").and_then(Value::as_object_mut) {
        // The operations are then spread over the whole run, as the faults are.
        workload.remove("every");
        workload.insert("stands".to_owned(), "apart".into());
        scenario["network"]["loss_on"] = "nodes".into();
        scenario["about"] = "a calm cluster under load".into();
    }
    Ok(scenario)
}
