//! A setting that is accepted has an effect. For each setting of faults, workloads and clients in the schema, another
//! value changes some run, or seedstorm says that the setting does not apply.
//!
//! `effects.json` has the scenarios, two values for each setting, what must be set beside it, the expected refusals, and
//! the exceptions with their reasons.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;

use serde_json::{Value, json};

use crate::lab::Sandbox;
use crate::require::require;

const SEEDS: u64 = 3;

/// The fields that all random faults share. They are tried on state machines only, whose runs are cheaper.
const SCHEDULE: [&str; 6] = ["after", "aimed", "every", "lasts", "per", "who"];

struct Trials {
    lab: Sandbox,
    schema: Value,
    table: Value,
    problems: Vec<String>,
}

impl Trials {
    fn new() -> Self {
        let lab = Sandbox::new();
        let table = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/gate/effects.json"));
        let (schema, table) = (lab.run(&["schema"]).json(), serde_json::from_str(&table.unwrap()).unwrap());
        Self { lab, schema, table, problems: Vec::new() }
    }

    /// A part of the schema, and all that it refers to or combines.
    fn forms<'a>(&'a self, part: &'a Value) -> Vec<&'a Value> {
        let target = part["$ref"].as_str().filter(|name| !name.ends_with("/open"));
        let target = target.and_then(|name| self.schema.pointer(&name[1..]));
        let combined = ["anyOf", "oneOf", "allOf"].into_iter().filter_map(|key| part[key].as_array()).flatten();
        [part].into_iter().chain(combined.chain(target).flat_map(|form| self.forms(form))).collect()
    }

    fn fields(&self, part: &Value) -> BTreeMap<String, Value> {
        self.forms(part).into_iter().filter_map(|form| form["properties"].as_object().cloned()).flatten().collect()
    }

    /// The entry of the table for a setting: by its system and path, by its path, or by its last name.
    fn entry(&self, section: &str, system: &str, path: &str) -> Option<&Value> {
        let keys = [&format!("{system}:{path}"), path, path.rsplit('.').next().unwrap()];
        keys.into_iter().find_map(|key| self.table[section].get(key))
    }

    /// What a run did and the notes about it, or why the scenario was refused.
    fn run(&self, scenario: &Value, seed: u64) -> Result<(Value, String), String> {
        self.lab.write("it.json", &scenario.to_string());
        let said = self.lab.run(&["run", "it.json", "--json", "--seed", &seed.to_string()]);
        if said.code == 2 {
            return Err(said.err);
        }
        let run = said.json();
        let outcome = &run["outcome"];
        Ok((json!([outcome["digest"], outcome["clients"], outcome["verdict"]]), run["notes"].to_string()))
    }

    fn check(&mut self, system: &str, base: &Value, path: &str) {
        if self.entry("exceptions", system, path).is_some() {
            return;
        }
        let Some(values) = self.entry("values", system, path) else {
            return self.problems.push(format!("{system}:{path} needs two values in effects.json"));
        };
        let mut base = base.clone();
        let parent = path.rsplit_once('.').unwrap().0;
        for (field, value) in self.entry("beside", system, path).and_then(Value::as_object).into_iter().flatten() {
            set(&mut base, &field.replace('*', parent), value);
        }
        let with = |value: &Value| {
            let mut scenario = base.clone();
            set(&mut scenario, path, value);
            scenario
        };
        let refusal = self.entry("refusals", system, path).and_then(Value::as_str);
        let problem = (0..SEEDS).try_for_each(|seed| match [0, 1].map(|n| self.run(&with(&values[n]), seed)) {
            [Err(error), _] | [_, Err(error)] if refusal.is_some_and(|it| error.contains(it)) => Break(None),
            [Err(error), _] | [_, Err(error)] => Break(Some(error)),
            [Ok((one, _)), Ok((other, _))] if one != other => Break(None),
            [_, Ok((_, notes))] if notes.contains(&format!("{path}: has no effect")) => Break(None),
            _ => Continue(()),
        });
        let problem = problem.break_value().unwrap_or(Some("it changes no run".to_owned()));
        self.problems.extend(problem.map(|problem| format!("{system}:{path}: {}", problem.trim())));
    }

    /// Tries the fields of each kind of random fault that the system accepts, and the other settings of `faults`.
    fn check_faults(&mut self, system: &str, skipped: &[&str]) {
        let scenario = self.table["systems"][system].clone();
        for (name, part) in self.fields(&self.schema["properties"]["faults"]) {
            let (path, fields) = (format!("faults.{name}"), self.fields(&part));
            if !fields.contains_key("every") {
                let has_parts = self.entry("values", system, &path).is_none() && !fields.is_empty();
                let parts = fields.keys().map(|field| format!("{path}.{field}"));
                let is_excepted = self.entry("exceptions", system, &path).is_some();
                let paths: Vec<String> = if has_parts && !is_excepted { parts.collect() } else { vec![path.clone()] };
                paths.iter().for_each(|path| self.check(system, &scenario, path));
                continue;
            }
            let required = self.forms(&part).into_iter().filter_map(|form| form["required"].as_array()).flatten();
            let required =
                required.filter_map(Value::as_str).map(|field| (field, self.table["required"][field].clone()));
            let mut base = scenario.clone();
            base["faults"] = json!({ &name: required.collect::<Value>() });
            if system == "raft" && self.run(&base, 0).is_err() {
                continue;
            }
            for field in fields.keys().filter(|field| !skipped.contains(&field.as_str())) {
                self.check(system, &base, &format!("{path}.{field}"));
            }
        }
    }

    fn check_workload(&mut self, system: &str) {
        let scenario = self.table["systems"][system].clone();
        let is_own = |part: &&Value| part["if"]["properties"]["protocol"]["const"] == scenario["protocol"];
        let own = self.schema["allOf"].as_array().unwrap().iter().find(is_own).unwrap();
        for field in self.fields(&own["then"]["properties"]["workload"]).keys() {
            self.check(system, &scenario, &format!("workload.{field}"));
        }
    }

    fn finish(self) {
        assert!(self.problems.is_empty(), "\n{}", self.problems.join("\n"));
    }
}

/// Sets the value at a path. `null` removes it.
fn set(scenario: &mut Value, path: &str, value: &Value) {
    let (parent, last) = path.rsplit_once('.').unwrap_or(("", path));
    let parent = parent.split_terminator('.').fold(scenario, |part, name| &mut part[name]);
    parent[last] = value.clone();
    parent.as_object_mut().unwrap().retain(|_, value| !value.is_null());
}

#[test]
fn each_setting_of_faults_has_an_effect_on_state_machines() {
    let mut trials = Trials::new();
    trials.check_faults("raft", &[]);
    trials.finish();
}

#[test]
fn each_setting_of_workloads_has_an_effect_on_state_machines() {
    let mut trials = Trials::new();
    for system in ["raft", "paxos", "two_phase", "ring", "coordination", "heartbeat"] {
        trials.check_workload(system);
    }
    trials.finish();
}

#[test]
fn settings_of_other_maelstrom_workloads_are_named() {
    if !require("python3") {
        return;
    }
    let mut trials = Trials::new();
    let mut scenario = trials.table["systems"]["maelstrom"].clone();
    scenario["params"]["command"] = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/maelstrom/echo.py").into();
    for field in ["topology", "consistency_models", "key_count", "max_txn_length", "max_writes_per_key"] {
        trials.check("maelstrom", &scenario, &format!("workload.{field}"));
    }
    trials.finish();
}

#[test]
fn each_setting_of_faults_workloads_and_clients_has_an_effect_on_programs() {
    if !require("redis-server") {
        return;
    }
    let mut trials = Trials::new();
    trials.check_faults("redis", &SCHEDULE);
    trials.check_workload("redis");
    let scenario = trials.table["systems"]["redis"].clone();
    // `servers`, `network_mode` and `long_partitions` need several services. The tests of Compose files have them.
    for field in ["client", "port", "plain_reads", "sql"] {
        trials.check("redis", &scenario, &format!("params.{field}"));
    }
    trials.finish();
}
