//! Writes the scenarios `NAME/default` and `NAME/start` for a protocol that comes without any, such as a user's own.
//!
//! They have only the faults that every protocol can be expected to survive: no disk loses synced data, and no clock is
//! wrong. A change to these texts gives the seeds of `gate NAME` other runs.

use seedstorm_base::json;
use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::runner::{Capabilities, Runner, runner_for};
use seedstorm_kernel::scenario::{Document, FORMAT, Scenario, ScenarioError};
use serde_json::{Map, Value, json};

/// The sizes that a group is tried with, in this order.
const SIZES: [u32; 6] = [3, 1, 2, 4, 5, 7];

/// The same for a group whose name says that it has one node.
const SIZES_OF_SINGLE: [u32; 6] = [1, 3, 2, 4, 5, 7];

/// The names of such groups.
const SINGLE: [&str; 5] = ["coordinator", "leader", "master", "primary", "sequencer"];

/// The most clusters that are tried. This covers all combinations of sizes for three groups.
const MAX_CLUSTERS: usize = 216;

/// Says why a protocol needs a scenario file, and what to do. Returns `None` if the generated scenarios suit it.
pub(super) fn why_file_is_needed(runner: &dyn Runner) -> Option<String> {
    let name = runner.name();
    let write = format!("write a scenario with `new {name} > mine.json`");
    if runner.capabilities() != Capabilities::default() {
        return Some(format!(
            "seedstorm cannot guess which nodes and operations {name} supports; {write}, and edit it"
        ));
    }
    let error = missing_param(runner)?;
    Some(format!(
        "{name} has a setting without a default ({error}); add `#[serde(default)]` to its `Params`, or {write}"
    ))
}

/// The bug hunt. Each seed draws its own cluster, network and load, and a subset of the faults.
pub(super) fn bug_hunt(runner: &dyn Runner) -> String {
    let info = runner.info();
    let sizes = group_sizes(runner);
    let usual = nodes(runner, &sizes);
    let larger = nodes(runner, &Vec::from_iter(sizes.iter().map(|&size| if size == 3 { 5 } else { size })));
    let has_larger = larger != usual && accepts(runner, &larger, &json!({}));
    let nodes = if has_larger { json!({ "one_of": [usual, usual, usual, larger] }) } else { usual.clone() };
    // A swarm targets the leader by itself.
    let who = if info.leader_role.is_none() && !info.roles.is_empty() {
        let roles: Vec<Value> = info.roles.iter().map(|role| json!({ "role": role })).collect();
        format!(r#", "who": {}"#, json!({ "one_of": roles }))
    } else {
        String::new()
    };
    let mut about = "generated bug hunt: each seed draws its own faults and network".to_owned();
    let mut restarts = String::new();
    if info.has_disk {
        restarts = format!(
            r#"
    "crash":     {{ "every": "10ms", "down": {{ "one_of": [["0ms", "1s"], ["0ms", "5ms"]] }}{who} }},
    "kill":      {{ "every": "50ms", "down": {{ "one_of": [["0ms", "500ms"], ["0ms", "5ms"]] }}{who} }},
    "power":     {{ "every": "50ms", "down": ["0ms", "500ms"] }},"#
        );
    } else {
        about += "; the nodes have no disk, so they crash only with --set crashes=N";
    }
    let mut workload = String::new();
    if info.has_clients {
        // With few keys, operations conflict.
        let keys = if accepts(runner, &usual, &json!({ "keys": 2 })) { r#", "keys": 2"# } else { "" };
        workload = format!(
            r#"
  "workload": {{ "clients": {{ "one_of": [2, 4, 8] }}, "ops": {{ "one_of": [30, 100] }}{keys},
                "timeout": {{ "one_of": ["100ms", "500ms"] }} }},"#
        );
    }
    let faults = format!(
        r#"
    "swarm": true,{restarts}
    "pause":     {{ "every": "50ms", "lasts": ["10ms", "1s"]{who} }},
    "partition": {{ "every": "10ms", "lasts": ["1s", "4s"]{who} }},
    "clog":      {{ "every": "10ms", "lasts": ["1s", "4s"]{who} }},
    "loss":      {{ "every": "50ms", "lasts": ["50ms", "2s"], "odds": "80%" }},
    "delay":     {{ "every": "50ms", "lasts": ["50ms", "2s"], "by": ["0ms", "300ms"] }}"#
    );
    scenario(runner, &about, &nodes, &(workload + HUNT_SETTINGS), &faults)
}

/// The settings of a bug hunt that are the same for all protocols.
const HUNT_SETTINGS: &str = r#"
  "network": { "loss": "20%", "duplicate": "20%",
               "latency": { "one_of": [["1ms", "5ms"], ["1ms", "30ms"],
                                       { "bimodal": { "fast": "2ms", "slow": "60ms", "odds": "20%" } }] } },
  "disk": { "sync": ["0ms", "2ms"] },
  "run_for": "5s",
  "settle_delay": "2ms","#;

/// A small scenario to edit, of a protocol of which only the description is known.
#[must_use]
pub fn starting_scenario(runner: &dyn Runner) -> String {
    let info = runner.info();
    let mut settings = String::new();
    if missing_param(runner).is_some() {
        let schema = runner.schema().params;
        let fields = schema["properties"].as_object().into_iter().flatten();
        let params: Map<String, Value> = fields.map(|(name, field)| (name.clone(), field["default"].clone())).collect();
        settings += &format!("\n  \"params\": {},", Value::Object(params));
    }
    if info.has_clients {
        settings += "\n  \"workload\": { \"clients\": 3, \"ops\": 100 },";
    }
    let crash = r#"
    "crash":     { "every": "2s", "down": ["0ms", "1s"] },"#;
    let partition = r#"
    "partition": { "every": "2s", "lasts": ["100ms", "1s"] }"#;
    let (about, faults) = if info.has_disk {
        ("a small cluster under crashes and partitions", [crash, partition].concat())
    } else {
        ("a small cluster under partitions", partition.to_owned())
    };
    scenario(runner, about, &nodes(runner, &group_sizes(runner)), &settings, &faults)
}

/// The text of a scenario. Each line of `settings` and `faults` begins with a line break.
fn scenario(runner: &dyn Runner, about: &str, nodes: &Value, settings: &str, faults: &str) -> String {
    let [about, protocol] = [about, runner.name()].map(Value::from);
    format!(
        r#"{{
  "seedstorm": {FORMAT},
  "about": {about},
  "protocol": {protocol},
  "nodes": {nodes},{settings}
  "faults": {{{faults}
  }}
}}
"#
    )
}

/// The error that a scenario without `params` gets for that.
fn missing_param(runner: &dyn Runner) -> Option<ScenarioError> {
    let scenario: Scenario = json::from_value(&json!({ "seedstorm": FORMAT, "protocol": runner.name() })).ok()?;
    runner.params(&scenario).err()
}

fn groups(runner: &dyn Runner) -> impl Iterator<Item = &'static str> {
    runner.groups().iter().copied().filter(|group| *group != "*")
}

/// The size of each group in the first cluster that the protocol accepts. If it accepts none, these are the usual
/// sizes, and running the scenario shows the protocol's own error.
fn group_sizes(runner: &dyn Runner) -> Vec<u32> {
    // The digits of `number` choose the sizes.
    let cluster = |mut number: usize| {
        let mut sizes = Vec::new();
        for group in groups(runner) {
            let choices = if SINGLE.contains(&group) { SIZES_OF_SINGLE } else { SIZES };
            sizes.push(choices[number % choices.len()]);
            number /= choices.len();
        }
        sizes
    };
    let count = groups(runner).fold(1, |count, _| (count * SIZES.len()).min(MAX_CLUSTERS));
    let mut clusters = (0..count).map(cluster);
    clusters.find(|sizes| accepts(runner, &nodes(runner, sizes), &json!({}))).unwrap_or_else(|| cluster(0))
}

/// The setting `nodes` for groups of these sizes.
fn nodes(runner: &dyn Runner, sizes: &[u32]) -> Value {
    match sizes {
        [count] => json!(count),
        _ => groups(runner).zip(sizes.iter().copied()).collect(),
    }
}

/// Whether these settings are valid. A protocol may also refuse them with an assertion.
fn accepts(runner: &dyn Runner, nodes: &Value, workload: &Value) -> bool {
    let scenario = json!({ "seedstorm": FORMAT, "protocol": runner.name(), "nodes": nodes, "workload": workload });
    let Ok(document) = Document::parse(&scenario.to_string()) else { return false };
    catch_panic(|| runner_for(&[runner], &document).is_ok()).unwrap_or(false)
}

#[cfg(test)]
mod tests;
