//! The search for bugs of programs: drawn anchors, all crash points, and shrinking with ties.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::anchors::{SWAP, entry, scenario};
use crate::lab::Sandbox;

/// Builds a C program into the sandbox.
pub(crate) fn compile(lab: &Sandbox, source: &Path) {
    let program = lab.path(source.file_stem().unwrap().to_str().unwrap());
    assert!(
        Command::new("cc")
            .args(["-w", "-O", "-static", "-pthread", "-o"])
            .arg(program)
            .arg(source)
            .status()
            .unwrap()
            .success()
    );
}

/// A sandbox with the store of the benchmark, and a short scenario for it.
pub(crate) fn store(bug: &str, faults: &Value) -> Sandbox {
    let (lab, folder) = (Sandbox::new(), Path::new(env!("CARGO_MANIFEST_DIR")).join("benches/search"));
    compile(&lab, &folder.join("store.c"));
    let mut scenario: Value = serde_json::from_slice(&std::fs::read(folder.join("generic.json")).unwrap()).unwrap();
    (scenario["params"]["env"], scenario["faults"]) = (json!({ "BUG": bug }), faults.clone());
    (scenario["workload"]["ops"], scenario["run_for"]) = (json!(120), json!("4s"));
    lab.write("s.json", &scenario.to_string());
    lab
}

pub(crate) fn document(lab: &Sandbox, file: &str) -> Value {
    serde_json::from_slice(&std::fs::read(lab.path(file)).unwrap()).unwrap()
}

#[test]
fn a_gate_finds_a_window_between_two_calls_by_itself() {
    let kill = json!({ "every": "1s", "down": "1ms", "who": 1 });
    let gate = ["gate", "s.json", "--seeds", "30", "--no-shrink", "--fail-fast", "--recheck-every", "4"];
    let said = store("log-first", &json!({ "kill": kill })).run(&gate);
    assert_eq!(said.code, 1, "{}", said.out);
    assert_eq!(store("", &json!({ "kill": kill })).run(&gate).code, 0);
}

#[test]
fn anchors_keep_the_kinds_the_targets_and_the_order_of_faults() {
    let spec = json!({ "every": "100ms", "lasts": "150ms", "who": 1 });
    let plans = |share: &str| {
        let lab = scenario(SWAP, &json!({ "pause": spec, "anchored": share }));
        let mut scenario = document(&lab, "s.json");
        scenario["never"] = json!([]);
        lab.write("s.json", &scenario.to_string());
        let said = lab.run(&["run", "s.json", "--seed", "2", "--json"]);
        serde_json::from_str::<Value>(&said.out).unwrap()["outcome"]["plan"]["timeline"].as_array().unwrap().clone()
    };
    let (timed, anchored) = (plans("0%"), plans("100%"));
    assert!(anchored.len() > 1 && anchored != timed, "{anchored:?}");
    let is_drawn =
        |entry: &Value| timed.iter().any(|it| ["id", "who", "lasts"].iter().all(|field| it[field] == entry[field]));
    assert!(anchored.iter().all(is_drawn), "{anchored:?}");
    let mut starts: Vec<u64> =
        anchored.iter().map(|it| it["at"].as_str().unwrap().parse::<seedstorm::time::Span>().unwrap().0).collect();
    starts.sort_unstable();
    assert!(starts.windows(2).all(|pair| pair[1] - pair[0] >= 150_000_000), "{starts:?}");
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn crashes_names_the_points_that_fail() {
    let crashes = |bug: &str| {
        let lab = store(bug, &json!({}));
        let said = lab.run(&["crashes", "s.json", "--no-shrink", "--states", "0", "--occurrences", "1", "--json"]);
        (serde_json::from_str::<Value>(&said.out).unwrap(), lab)
    };
    let (correct, _) = crashes("");
    assert_eq!((&correct["exit_code"], &correct["is_complete"]), (&json!(0), &json!(true)), "{correct}");
    assert!(correct["points"].as_array().unwrap().iter().all(|point| point["crashes"] == 2), "{correct}");
    let (broken, lab) = crashes("log-first");
    let failing = broken["points"].as_array().unwrap().iter().filter(|point| point["failures"] != 0);
    assert_eq!(failing.map(|point| &point["site"]).collect::<Vec<_>>(), ["unlink /var/lib/log"], "{broken}");
    let replayed = lab.run(&["replay", broken["findings"][0]["kept"]["reproducer"].as_str().unwrap()]);
    assert!(replayed.code == 1 && replayed.out.contains("Replayed exactly"), "{}", replayed.out);
}

#[test]
fn crashes_says_when_it_has_tested_nothing() {
    let said = scenario("sleep 99", &json!({})).run(&["crashes", "s.json"]);
    assert!(said.code == 5 && said.out.contains("no program changes a file"), "{}", said.out);
    let said = scenario("echo it is gone; sleep 99", &json!({})).run(&["crashes", "s.json"]);
    assert!(said.code == 1 && said.err.contains("without any crash"), "{}", said.err);
    let lab = scenario("date >/var/lib/f; sleep 99", &json!({}));
    lab.write("s.json", &document(&lab, "s.json").to_string().replace(r#"["gone"]"#, "[]"));
    let said = lab.run(&["crashes", "s.json", "--states", "0"]);
    assert!(said.code == 5 && said.out.contains("no invariant was evaluated"), "{}", said.out);
    let said = Sandbox::new().run(&["crashes", "raft"]);
    assert!(said.code == 2 && said.err.contains("only for Compose files"), "{}", said.err);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn shrinking_ties_a_timed_fault_to_the_call_before_it() {
    let script = SWAP.replace("mv new data", "sleep 0.0001; mv new data");
    let pause = |id: &str, at: &str| json!({ "id": id, "at": at, "lasts": "33ms", "who": 1, "kind": { "pause": {} } });
    let mut timeline =
        json!([pause("a", "90ms"), pause("b", "300ms"), entry("kill", "return rename /var/lib/data", 6)]);
    let said = scenario(&script, &json!({ "timeline": timeline })).run(&["run", "s.json", "--json"]);
    let began = serde_json::from_str::<Value>(&said.out).unwrap()["outcome"]["plan"]["timeline"].clone();
    timeline[2] = began.as_array().unwrap().iter().find(|entry| entry["id"] == "aimed").unwrap().clone();
    assert!(timeline[2]["after"].is_null());
    assert_eq!(scenario(&script, &json!({ "timeline": [timeline[0], timeline[2]] })).run(&["run", "s.json"]).code, 0);
    let lab = scenario(&script, &json!({ "timeline": timeline }));
    assert_eq!(lab.run(&["run", "s.json", "--out", "r.json"]).code, 1);
    let said = lab.run(&["shrink", "r.json", "--budget", "60", "--out", "small.json"]);
    assert_eq!(document(&lab, "small.json")["faults"]["timeline"].as_array().unwrap().len(), 1, "{}", said.out);
}

#[test]
fn a_replay_names_the_anchor_that_a_changed_program_misses() {
    let lab = scenario(SWAP, &json!({ "timeline": [entry("kill", "call rename /var/lib/new", 1)] }));
    assert_eq!(lab.run(&["run", "s.json", "--out", "r.json"]).code, 1);
    let mut reproducer = document(&lab, "r.json");
    reproducer["scenario"]["faults"] = json!({});
    reproducer["scenario"]["params"]["files"]["/script"] = json!(SWAP.replace("new", "next"));
    lab.write("r.json", &reproducer.to_string());
    let said = lab.run(&["replay", "r.json", "--nearby", "0"]);
    assert!(said.err.contains(r#"no fault began at "call rename /var/lib/new""#), "{}{}", said.out, said.err);
}

#[test]
fn the_stored_cases_have_their_results() {
    let cases = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cases/search");
    let lab = Sandbox::new();
    compile(&lab, &cases.join("swap.c"));
    for name in ["tied-crash.json", "empty-turn.json"] {
        std::fs::copy(cases.join(name), lab.path(name)).unwrap();
    }
    let said = lab.run(&["gate", "tied-crash.json", "--seeds", "10"]);
    assert!(["1 fault (tied of server", ") is needed"].iter().all(|it| said.unwrapped().contains(it)), "{}", said.out);
    assert_eq!(lab.run(&["gate", "empty-turn.json", "--seeds", "10", "--no-shrink"]).code, 1);
}
