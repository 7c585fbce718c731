//! What a finding is blamed on.

use serde_json::json;

use super::{expect, with_scenario, with_shell_client};
use crate::lab::Sandbox;
use crate::require::require;

#[test]
fn shrinking_keeps_the_last_node_of_a_group() {
    let outage = json!({ "id": "outage", "at": "500ms", "lasts": "1s", "who": { "group": "queue" },
                         "kind": { "kill": { "strike": "between" } } });
    if !require("bash") || !require(super::PYTHON) {
        return;
    }
    let listens = "import _socket, time; s = _socket.socket(); s.bind((str(), 1)); s.listen(); time.sleep(999)";
    let lab = with_scenario(&json!({
        "nodes": { "queue": 1 }, "never": ["lost"], "faults": { "timeline": [outage] }, "run_for": "2s",
        "params": { "command": "bash -c 'sleep 1; echo >/dev/tcp/queue0/1 || echo LOST; exec sleep infinity'",
                    "facts": { "lost": "^LOST" } },
        "params_of": { "queue": { "command": format!("{} -SI -c '{listens}'", super::PYTHON) } },
    }));
    expect(&lab, "run s.json --out r.json", 1, &[]);
    expect(&lab, "shrink r.json --budget 150", 0, &["why 1 fault (outage of queue"]);
    assert_eq!(lab.json("r.shrunk.json")["nodes"], json!({ "client": 1, "queue": 1, "server": 1 }));
}

#[test]
fn shrinking_keeps_the_only_node_with_a_command() {
    let lab = with_scenario(&json!({
        "nodes": { "service": 3 }, "never": ["lost"], "run_for": "1s",
        "params": { "command": "sh -c 'echo LOST; exec sleep infinity'", "facts": { "lost": "^LOST" } },
        "params_of": { "service": { "command": "sleep infinity" }, "4": { "command": "sleep 999" } },
    }));
    expect(&lab, "run s.json --out r.json", 1, &[]);
    expect(&lab, "shrink r.json", 0, &[]);
    let shrunk = lab.json("r.shrunk.json");
    assert!(shrunk["nodes"]["service"] == 2 && shrunk["params_of"]["3"]["command"] == "sleep 999", "{shrunk}");
}

#[test]
fn no_fault_is_needed_if_the_original_fails_without_faults() {
    let faults = json!({ "pause": { "every": "500ms", "lasts": "100ms", "who": 1 } });
    let lab = with_shell_client("*) ok", r#"/bin/echo '{"valid": false}'"#, &json!({ "faults": faults }));
    expect(&lab, "gate s.json --seeds 1 --no-reports", 1, &["no fault is needed"]);
}

/// The checker tells seeds apart by the digits of the history.
#[test]
fn findings_are_grouped_by_the_property_that_a_checker_names() {
    let lab = with_shell_client("*) ok", "sh check.sh", &json!({}));
    let verdict = r#"{\"valid\": false, \"property\": \"rule c$((sum % 2))\", \"why\": \"order $sum is wrong\"}"#;
    lab.write("check.sh", &format!("sum=$(cksum | cut -d' ' -f1); echo \"{verdict}\""));
    let gate = "gate s.json --seeds 8 --no-shrink --no-reports";
    let results = expect(&lab, &format!("{gate} --json"), 1, &[]).json();
    let findings = results["scenarios"][0]["findings"].as_array().unwrap();
    let kinds: Vec<_> = findings.iter().map(|finding| finding["kind"].as_str().unwrap()).collect();
    assert_eq!(kinds, ["the checker reports a violation of rule c0", "the checker reports a violation of rule c1"]);
    let seeds: Vec<_> = findings.iter().flat_map(|finding| finding["failing_seeds"].as_array().unwrap()).collect();
    assert_eq!(seeds.len(), 8);
    let reasons: Vec<&str> = seeds.iter().map(|failing| failing["reason"].as_str().unwrap()).collect();
    expect(&lab, &format!("{gate} --verbose"), 1, &reasons);
}

#[test]
fn a_sweep_names_a_failing_seed_of_each_cell() {
    let lab = Sandbox::new();
    lab.write("s.json", crate::lab::DETECTABLE_BUGS[1].2);
    let said =
        expect(&lab, "sweep s.json --bug no-log-check --vary nodes=3,5 --seeds 5 --out o", 0, &["cell 1 (nodes 5): "]);
    for cell in lab.json("o/cells.json")["cells"].as_array().unwrap() {
        let (property, seed) = cell["failing_seeds"].as_object().unwrap().iter().next().unwrap();
        let seed = seed.to_string().replace('"', "");
        expect(&lab, &format!("run o/cell-{}.json --seed {seed}", cell["cell"]), 1, &[property]);
    }
    assert!(
        said.out.contains("seedstorm run o/cell-0.json --seed") && lab.read("o/index.html").contains("cell-1.json")
    );
}

/// Gives the failure in `r.json` the evidence of version 0.3, and expects `shrink` to report it in today's words.
/// Runs of programs differ between versions, so the failure need not come at the recorded time.
fn shrinks_with_old_evidence(lab: &Sandbox, kind: &str, value: [&str; 2], today: &str) {
    let mut stored = lab.json("r.json");
    let verdict = &mut stored["verdict"];
    verdict["at"] = json!("9s");
    verdict["evidence"]["kind"] = json!(kind);
    verdict["evidence"]["values"][0] = json!(value);
    lab.write("r.json", &stored.to_string());
    let said = super::run(lab, "shrink r.json --budget 8 --no-report");
    assert!([0, 6].contains(&said.code) && said.unwrapped().contains(today), "{}{}", said.out, said.err);
}

#[test]
fn a_failure_in_the_words_of_an_older_version_still_shrinks() {
    let kind = "the healed core did not converge within the bound";
    let missing = ["missing", "1 clients wait for an answer from the healed core"];
    let lab = with_scenario(&json!({ "workload": { "clients": 1, "ops": 2 }, "settle": "2s" }));
    expect(&lab, "run s.json --out r.json", 3, &["after faults nothing"]);
    shrinks_with_old_evidence(&lab, kind, missing, "did not recover");

    let lab = with_shell_client("*audit*) fail;; *) ok", r#"/bin/echo '{"valid": true}'"#, &json!({}));
    expect(&lab, "run s.json --out r.json", 3, &["for a final operation to succeed"]);
    shrinks_with_old_evidence(&lab, kind, missing, "did not recover");

    let lab = with_scenario(&json!({ "params": { "command": "echo migrated" } }));
    expect(&lab, "run s.json --out r.json", 1, &["server0 exited with code 0"]);
    let kind = "a node refused to run, although no fault had damaged or wiped its disk";
    shrinks_with_old_evidence(&lab, kind, ["reason", "it has ended"], "exited with code 0");
}
