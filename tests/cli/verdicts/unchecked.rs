//! Runs without a violation that show less than a pass suggests.

use serde_json::json;

use super::{PYTHON, expect, with_http_store, with_scenario, with_shell_client};
use crate::lab::Sandbox;

const ACCEPTS: &str = r#"/bin/echo '{"valid": true}'"#;

#[test]
fn a_checker_that_never_decides_makes_a_gate_vacuous() {
    let lab = with_shell_client("*) ok", r#"/bin/echo '{"valid": "unknown", "why": "no audit"}'"#, &json!({}));
    expect(&lab, "gate s.json --seeds 1", 5, &["valid_history never had a verdict", r#""unknown": no audit"#]);
    expect(&lab, "run s.json", 0, &["HOLDS VACUOUSLY: valid_history had no verdict"]);
}

#[test]
fn a_gate_that_evaluates_nothing_is_vacuous_unless_it_names_something_else_to_check() {
    let lab = with_scenario(&json!({}));
    expect(&lab, "gate s.json --seeds 1", 5, &["no invariant was evaluated in any run"]);
    expect(&lab, "run s.json", 0, &["HOLDS VACUOUSLY: no invariant was evaluated", "liveness not checked"]);
    let named = with_scenario(&json!({ "checks": ["clean_boot"] }));
    expect(&named, "gate s.json --seeds 1", 0, &[]);
    expect(&named, "run s.json", 0, &["HOLDS: clean_boot held"]);
    let forbids = with_scenario(&json!({ "params": { "facts": { "lost": "^LOST" } }, "never": ["lost"] }));
    expect(&forbids, "run s.json", 0, &["HOLDS: lost never happened"]);
}

#[test]
fn an_operation_that_never_succeeds_makes_a_gate_vacuous() {
    let lab = with_shell_client("*audit*) ok;; *) fail", ACCEPTS, &json!({}));
    expect(&lab, "gate s.json --seeds 1", 5, &["no order succeeded", "ok fail unknown final audit 1 0 0 order 0"]);
    expect(&lab, "run s.json", 0, &["HOLDS as far as it was checked: no order succeeded"]);
    expect(&with_shell_client("*) ok", ACCEPTS, &json!({})), "gate s.json --seeds 1", 0, &["HOLDS"]);
}

#[test]
fn a_script_may_be_meant_to_make_an_operation_fail() {
    expect(&Sandbox::new(), "gate raft/lease-end --seeds 2", 0, &["get 0 2 0", "HOLDS"]);
}

#[test]
fn final_operations_are_repeated_until_the_system_has_recovered() {
    let hangs = with_shell_client("*audit*) echo 'ERROR: no leader' >&2; fail;; *) ok", ACCEPTS, &json!({}));
    expect(
        &hangs,
        "run s.json",
        3,
        &["VIOLATED: convergence", "for a final operation to succeed", "client0 logged: ERROR: no leader"],
    );
    let late = with_shell_client("*audit*) n=$((n + 1)); [ $n -ge 3 ] && ok || fail;; *) ok", ACCEPTS, &json!({}));
    let warning = "2 of 3 final operations have not succeeded";
    expect(&late, "run s.json", 0, &[warning]);
    expect(&late, "gate s.json --seeds 2 --junit j.xml", 0, &[&format!("seed 0 and 1 more of 2: {warning}")]);
    assert!(late.read("j.xml").contains(warning));
    late.write("t.json", &late.read("s.json"));
    expect(&late, "gate s.json t.json --seeds 1", 0, &[warning]);
}

#[test]
fn a_server_that_never_serves_fails_every_seed_and_its_error_is_quoted() {
    let Some(lab) = with_http_store(r#"return 503, "still loading""#, &json!({ "settle": "2s" })) else { return };
    let said = expect(&lab, "gate s.json --seeds 8 --no-shrink --no-reports", 3, &["HTTP 503 still loading"]);
    assert!(said.out.contains("in 8 of 8 seeds"), "{}", said.out);
}

#[test]
fn servers_that_never_serve_are_named() {
    let rules = r#"if sys.argv[1] != "0": return 503, "not synced""#;
    let mut changes = json!({ "nodes": { "server": 3 }, "workload": { "timeout": "100ms" } });
    let Some(lab) = with_http_store(rules, &changes) else { return };
    let warning = "2 of 3 servers never served a request";
    let said = expect(&lab, "run s.json", 0, &[&format!("HOLDS as far as it was checked: {warning}"), "not synced"]);
    assert!(!said.out.contains("recovered"), "{}", said.out);
    expect(&lab, "gate s.json --seeds 1", 0, &[&format!("in every run, {warning}")]);
    changes["checks"] = json!(["all_servers_serve"]);
    let strict = with_http_store(rules, &changes).unwrap();
    expect(&strict, "run s.json", 1, &["VIOLATED: all_servers_serve", "server1", "server2"]);
}

#[test]
fn a_server_that_does_not_serve_again_after_a_restart_is_named() {
    let kill =
        json!({ "id": "k", "at": "1s", "lasts": "100ms", "who": 2, "kind": { "kill": { "strike": "between" } } });
    let with = |after_restart: &str| {
        let command = format!("sh -c 'mkdir /root/booted || {after_restart}; exec {PYTHON} -SI /root/server.py'");
        let changes = json!({
            "nodes": { "server": 2 }, "params": { "command": command }, "faults": { "timeline": [kill] }, "run_for": "5s",
            "workload": { "ops": 100, "writes": 0 }, "checks": ["all_servers_serve"],
        });
        with_http_store("pass", &changes)
    };
    let Some(hangs) = with("sleep infinity") else { return };
    expect(&hangs, "run s.json", 1, &["never served again after a restart", "server1 (restarted at 1.1s"]);
    expect(&with("sleep 2").unwrap(), "run s.json", 0, &[]);
}

#[test]
fn a_refused_compare_and_set_is_checked() {
    let changes = json!({ "workload": { "ops": 100, "cas": 3 } });
    let Some(lab) = with_http_store("pass", &changes) else { return };
    expect(&lab, "run s.json", 0, &[]);
    let refuses = with_http_store(r#"if method == "POST": return 412, """#, &changes).unwrap();
    expect(&refuses, "run s.json", 1, &["VIOLATED: linearizable", "not applied: the key has another value"]);
}

#[test]
fn each_requested_fault_strikes_early_in_every_run() {
    let faults = json!({ "at_least_once": true, "crash": { "every": "1h", "down": "1h" } });
    let lab = Sandbox::new();
    let scenario = json!({ "seedstorm": 1, "protocol": "raft", "nodes": 3, "run_for": "2s", "faults": faults });
    lab.write("s.json", &scenario.to_string());
    for seed in 0..10 {
        let crash = &expect(&lab, &format!("run s.json --json --seed {seed}"), 0, &[]).json()["outcome"]["plan"];
        let [at, lasts] = ["at", "lasts"].map(|field| crash["timeline"][0][field].as_str().unwrap().parse().unwrap());
        let [at, lasts] = [at, lasts].map(|span: seedstorm::time::Span| span.0 / 1_000_000);
        assert!((200..=1_000).contains(&at) && at + lasts <= 1_500, "{crash}");
    }
}

#[test]
fn a_gate_that_skips_everything_is_vacuous() {
    let lab = with_scenario(&json!({ "params": { "command": "no-such-server" } }));
    expect(&lab, "gate . --seeds 1", 5, &["no-such-server is not installed", "every file was skipped"]);
}

#[test]
fn a_write_cycle_is_forbidden_at_every_level_and_a_dirty_read_only_from_read_committed_on() {
    let lab = Sandbox::new();
    let write = |transactions: [(&str, &str); 2]| {
        let event = |process, kind: &str, steps: &str| {
            format!("{{\"process\": {process}, \"type\": \"{kind}\", \"f\": \"txn\", \"value\": {steps}}}\n")
        };
        let [(one, first), (other, second)] = transactions;
        let events =
            [event(1, "invoke", first), event(2, "invoke", second), event(2, other, second), event(1, one, first)];
        lab.write("h.jsonl", &events.concat());
    };
    let second = r#"[["w", "x", 2], ["w", "y", 20]]"#;
    write([("ok", r#"[["w", "x", 1], ["r", "x", 2], ["r", "y", 20], ["w", "y", 10]]"#), ("ok", second)]);
    for level in ["read-uncommitted", "read-committed"] {
        expect(&lab, &format!("history h.jsonl --level {level}"), 1, &["G0", "T2 wrote version 2"]);
    }
    write([("ok", r#"[["r", "y", 20], ["w", "y", 10]]"#), ("fail", second)]);
    expect(&lab, "history h.jsonl --level read-uncommitted", 0, &[]);
    expect(&lab, "history h.jsonl --level read-committed", 1, &["G1a"]);
}
