//! The report of a wrong result begins with the write and the read, their nodes and the faults at that time.

use serde_json::{Value, json};

use super::{HTTP, ONE_SEED, PORTS, assert_says, cluster, run, with_store};
use crate::lab::{ProgramOutput, Sandbox, without_numbers};

/// Three nodes with these flags, whose client follows a script under one fault. The node `a` is the leader.
fn scripted(flags: &str, script: &[(&str, &str, u32)], fault: &Value) -> Option<Sandbox> {
    let lab = with_store("")?;
    let node = |port: u32| json!({ "command": format!("./store {port} 7000 {flags}"), "port": port });
    let script = Vec::from_iter(script.iter().map(|(at, op, to)| json!({ "at": at, "client": 0, "op": op, "to": to })));
    let scenario = json!({
        "seedstorm": 1, "protocol": "program", "nodes": { "a": 1, "b": 1, "c": 1, "client": 1 }, "run_for": "2s",
        "params": {
            "containers": true, "network_mode": "host", "project": ".", "servers": ["a", "b", "c"], "client": "redis",
        },
        "params_of": { "a": node(7000), "b": node(7001), "c": node(7002) },
        "workload": { "clients": 1, "ops": 0, "script": script },
        "faults": { "timeline": [fault] },
    });
    lab.write("s.json", &scenario.to_string());
    Some(lab)
}

/// A scenario `s.json` in which the node `c` returns an old value while it is cut off. It does that without faults too.
pub(crate) fn stale_read() -> Option<Sandbox> {
    let put = format!("put k1 new{}", "x".repeat(200));
    let script = [("1100ms", "put k1 old", 1), ("1200ms", "get k1", 3), ("1300ms", &put, 1), ("1500ms", "get k1", 3)];
    let cut = json!([{ "from": [1, 2], "to": [3] }, { "from": [3], "to": [1, 2] }]);
    let partition = json!({ "partition": { "links": { "cut": cut } } });
    scripted("stale", &script, &json!({ "id": "cut", "at": "1400ms", "lasts": "300ms", "who": 3, "kind": partition }))
}

/// Checks that a failure has these texts in this order, where `#` stands for a number, and no `Debug` text.
#[track_caller]
fn assert_tells(said: &ProgramOutput, texts: &[&str]) {
    assert_says(said, 1, &[]);
    let all = without_numbers(&said.out).split_whitespace().collect::<Vec<_>>().join(" ");
    let mut rest = all.as_str();
    for text in texts {
        rest = rest.split_once(text).unwrap_or_else(|| panic!("no {text:?} in order in\n{all}\n{}", said.out)).1;
    }
    for debug in ["Value(", "Get(", "Put(", "None", "#0", "xxxx"] {
        assert!(!said.out.contains(debug) && !said.err.contains(debug), "{debug} in\n{}{}", said.out, said.err);
    }
}

const STALE: [&str; 4] = [
    r#"write a at #s: put k# "newxxx…" => acknowledged read c at #s: get k# => "old""#,
    "wrong the read began #ms after a write of k# was acknowledged, but found an older value",
    "faults c was cut off from a, b between #s and #s (fault `cut`)",
    "replay it:",
];

#[test]
fn a_stale_read_is_shown_with_its_write_and_a_fault_that_it_does_not_need() {
    let Some(lab) = stale_read() else { return };
    let said = run(&lab, "run s.json", &[]);
    assert_tells(&said, &STALE);
    assert_tells(&said, &["(fault `cut`); the failure does not need it"]);
}

#[test]
fn without_reports_it_has_the_nodes_and_the_faults_but_no_cause() {
    let Some(lab) = stale_read() else { return };
    let said = run(&lab, &format!("gate s.json {ONE_SEED}"), &[]);
    assert_tells(&said, &STALE);
    assert!(!said.out.contains("does not need") && !said.out.contains("cause"), "{}", said.out);
    assert!(lab.files_in("failures").iter().all(|file| !file.contains(".report.")));
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_lost_write_is_shown_with_the_power_failure_before_its_read() {
    let Some(lab) = with_store("no-sync") else { return };
    let said = cluster(&lab, "--seeds 1 --from 5 --no-shrink --no-reports --promise durable", &HTTP);
    let texts = ["VIOLATED: durable", "write node# at #s: put k#", "read all nodes at #s: get k# => no value"];
    assert_tells(&said, &[&texts[..], &["is on no node faults", "at #s, power failure of node#"]].concat());
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_value_that_nobody_wrote_is_called_that() {
    let Some(lab) = with_store("") else { return };
    let get = "./store ask {port} GET {key} | sed s/n000/n700/";
    let options =
        "--recheck-every 0 --set workload.clients=2 --set workload.ops=16 --set workload.keys=1 --set run_for=1s";
    let requests = ["--put", "./store ask {port} SET {key} {value}", "--get", get];
    let said = run(&lab, &format!("cluster {PORTS} {ONE_SEED} {options}"), &requests);
    assert_tells(&said, &["read node# at #s: get k# =>", "wrong nobody wrote the value that the read found in k#"]);
}
