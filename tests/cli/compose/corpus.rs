//! Regression tests of applications: the search around their faults, their identity, and stale ones.

use serde_json::{Value, json};

use super::{assert_has, expect, expect_with, project};
use crate::require::require;

/// A shrunk scenario as version 0.4 wrote it, in which the command `sh test` has exited with code 1.
fn case_of_0_4(timeline: &[Value]) -> Value {
    json!({
        "seedstorm": 1,
        "about": "test: sh test (safety) is violated: the test exited with code 1. Shrunk from a run with seed 2: …",
        "compose": "compose.yaml",
        "recorded": {"boot": "1s", "nodes": {"db": 1, "test": 1}, "project": "."},
        "broke_in": "100%",
        "faults": {"timeline": timeline},
        "boot": {"seed": "0"},
        "run_for": "1.3s",
        "settle": "0s",
        "quiet_after": {"longest_pause": "201ms", "longest_wait": "1ms", "time": "100ms"},
    })
}

fn kill(field: &str, value: &Value) -> Value {
    json!({"id": "kill-1", "kind": {"kill": {"strike": "between"}}, "lasts": "0s", "who": 0, field: value})
}

const IDLE: &str = "services: {db: {command: sleep 1000}, test: {command: sh test}}";

#[test]
fn a_fault_on_the_clock_follows_a_test_that_starts_after_the_stored_period() {
    if !require("redis-server") {
        return;
    }
    let compose = IDLE.replace("sleep 1000", "redis-server --protected-mode no");
    let test = r#"sleep 2; redis-cli -h db set a 1 || exit 0; sleep 0.2; [ "$(redis-cli -h db get a)" = 1 ]"#;
    let case = case_of_0_4(&[kill("at", &json!("1.02s"))]).to_string();
    let lab = project(&compose, &[("test", test), ("kept/a.json", &case)]);
    let [one, two] = [1, 2].map(|jobs| expect(&lab, 1, &format!("gate --corpus kept --json --jobs {jobs}")).json());
    assert_eq!(one["corpus"], two["corpus"]);
    let search = &one["corpus"][0]["search"];
    assert_eq!(search["moved"], 1, "{search}");
    let (_, replay) = search["replay"].as_str().unwrap().split_once(' ').unwrap();
    assert_has(&expect(&lab, 1, replay).out, &["Replayed exactly"]);
}

#[test]
fn only_the_stored_failure_counts_even_if_its_command_has_changed() {
    let lab = project(IDLE, &[("test", "exit 3"), ("kept/a.json", &case_of_0_4(&[]).to_string())]);
    assert_has(&expect(&lab, 5, "test --corpus kept --corpus-only").out, &["16 failed in another way", "VACUOUS"]);
    lab.write("test", "exit 1");
    lab.write("compose.yaml", &IDLE.replace("sh test", "sh test more"));
    assert_has(&expect(&lab, 1, "gate --corpus kept").out, &["test: sh test more", "run kept/a.json"]);
}

#[test]
fn a_case_whose_anchor_is_gone_is_stale_in_every_output() {
    let case = case_of_0_4(&[kill("after", &json!({"fact": "line <compacting>"}))]).to_string();
    let lab = project(IDLE, &[("test", "true"), ("kept/a.json", &case)]);
    let said = expect(&lab, 0, "gate --corpus kept --results r.json");
    assert_has(&said.out, &["kill-1 waits for `line <compacting>`", "the faults struck in 0", "failed, 1 stale"]);
    assert_has(&said.out, &["warning no case of the corpus tests anything"]);
    assert_eq!(lab.json("r.json")["corpus"][0]["now"]["state"], "stale");
    let github = [("GITHUB_ACTIONS", "true"), ("GITHUB_STEP_SUMMARY", "summary.md")];
    let merged = expect_with(&lab, &github, 0, "merge r.json --junit r.xml --report r.html");
    assert_has(&merged.out, &["::warning file=kept/a.json", "1 stale"]);
    assert_has(&lab.read("r.xml"), &["<skipped message=\"stale: kill-1"]);
    assert_has(&lab.read("summary.md"), &["- stale: kept/a.json"]);
    assert_has(&lab.read("r.html"), &["stale", "&lt;compacting&gt;"]);
}

#[test]
fn a_missing_project_or_service_is_named_and_the_other_cases_run() {
    let case = case_of_0_4(&[kill("at", &json!("1.02s"))]).to_string();
    let (no_project, no_service) = (case.replace("compose.yaml", "gone.yaml"), case.replace("\"db\"", "\"cache\""));
    let files =
        [("test", "exit 1"), ("kept/a.json", &no_project), ("kept/b.json", &no_service), ("kept/c.json", &case)];
    let said = expect(&project(IDLE, &files), 2, "gate --corpus kept");
    assert_has(&said.out, &["gone.yaml", "this fault strikes (cache)", "kept/c.json fails"]);
}
