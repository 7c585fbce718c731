//! Files and options as people write them.

use serde_json::json;

use super::expect;
use crate::lab::Sandbox;

const HEARTBEAT: &str = r#"{ "seedstorm": 1, "protocol": "heartbeat", "nodes": 3, "run_for": "1s", "sometimes": [] }"#;

#[test]
fn a_scenario_may_have_comments_and_trailing_commas() {
    let lab = Sandbox::new();
    let text = "// ä\n{ \"seedstorm\": 1, /* ü\n */ \"about\": \"http://a, }\", \"protocol\": \"raft\",\n  /* é */ \"nodes\": 3, } // end";
    lab.write("s.json", text);
    assert_eq!(expect(&lab, "run s.json --json", 0, &[]).json()["scenario"]["about"], "http://a, }");
    lab.write("s.json", &text.replace("nodes", "ndoes"));
    expect(&lab, "run s.json", 2, &["s.json:4:11:"]);
    lab.write("s.json", &HEARTBEAT.replace(r#""nodes""#, r#"/* "nodes""#));
    expect(&lab, "run s.json", 2, &["this is not JSON"]);
    lab.write("s.toml", "seedstorm = 1");
    expect(&lab, "run s.toml", 2, &["scenarios are written in YAML, or in JSON"]);
}

#[test]
fn a_gate_names_the_files_that_it_leaves_out() {
    let lab = Sandbox::new();
    for name in ["a.json", "b.yaml", "C.JSON", "d.jsonc", ".hidden"] {
        lab.write(name, HEARTBEAT);
    }
    lab.write("grid.json", r#"{ "seedstorm": 1, "scenario": "a.json", "vary": [{ "path": "nodes", "values": [3] }] }"#);
    expect(&lab, "gate . --seeds 2", 5, &["left out: C.JSON, b.yaml, d.jsonc\n", "`sweep` runs them: ./grid.json"]);
}

#[test]
fn labels_stay_text_in_a_spreadsheet() {
    let lab = Sandbox::new();
    let points = ["=1+1", "@SUM(1)", "-2+3", "-5"].map(|label| json!({ "at": label, "set": { "nodes": 3 } }));
    let vary = json!([{ "name": "+name", "points": points }]);
    lab.write("a.json", HEARTBEAT);
    let sweep = json!({ "seedstorm": 1, "scenario": "a.json", "vary": vary, "metrics": ["violations"] });
    lab.write("s.json", &sweep.to_string());
    expect(&lab, "sweep s.json --seeds 1 --out o", 0, &[]);
    let csv = lab.read("o/cells.csv");
    let mut labels: Vec<&str> = csv.lines().map(|line| line.split(',').nth(1).unwrap()).collect();
    labels.dedup();
    assert_eq!(labels, ["'+name", "'=1+1", "'@SUM(1)", "'-2+3", "-5"]);
}

#[test]
fn a_requested_metric_without_a_value_gets_a_note() {
    let lab = Sandbox::new();
    let scenario = json!({ "seedstorm": 1, "protocol": "service", "nodes": { "front": 1 }, "run_for": "2s",
                           "settle": "0s", "params": { "patience": "1h" } });
    lab.write("s.json", &scenario.to_string());
    let sweep = "sweep s.json --vary params.rate=80 --seeds 2 --metric response_time,goodput_share";
    let said = expect(&lab, sweep, 0, &["goodput_share was requested, but has no value"]);
    assert!(!said.out.contains("response_time was requested"), "{}", said.out);
}

#[test]
fn an_axis_takes_plain_numbers_as_probabilities_and_reaches_one_node() {
    let lab = Sandbox::new();
    let scenario = json!({ "seedstorm": 1, "protocol": "raft", "nodes": 3, "run_for": "1s",
                           "params": { "election_timeout": ["150ms", "300ms"] } });
    lab.write("s.json", &scenario.to_string());
    let sweep = |vary: &str| {
        expect(&lab, &format!("sweep s.json --seeds 1 --metric violations --json --force --vary {vary}"), 0, &[]).json()
    };
    assert_eq!(sweep("network.loss=0,0.1")["cells"], sweep("network.loss=0%,10%")["cells"]);
    let one = sweep("params_of.1.election_timeout[1]=151ms,300ms");
    let shared = sweep("params.election_timeout[1]=151ms,300ms");
    let [one, shared] = [one, shared].map(|results| [0, 1].map(|cell| results["cells"][cell]["digest"].clone()));
    assert!(one[1] == shared[1] && one[0] != one[1] && one[0] != shared[0]);
    expect(&lab, "sweep s.json --vary params_of.1.election_timeot=1s", 2, &["did you mean params.election_timeout?"]);
}
