//! Programs that exit, or die by a signal.

use serde_json::json;

use super::{expect, with_http_store, with_scenario};

fn with_worker(command: &str) -> crate::lab::Sandbox {
    with_scenario(&json!({ "nodes": { "worker": 1 }, "params_of": { "worker": { "command": command } } }))
}

#[test]
fn a_program_that_cannot_start_is_a_mistake_in_the_scenario() {
    let lab = with_scenario(&json!({ "params": { "command": "ls /nowhere" } }));
    let said = "server0 exited with code 2; last output: ls: cannot access '/nowhere'";
    expect(&lab, "run s.json", 2, &[said]);
    expect(&lab, "gate s.json --seeds 2", 2, &["server0 exited with code 2"]);
    assert_eq!(lab.files(), ["s.json"]);
}

#[test]
fn a_program_that_cannot_start_is_a_mistake_in_every_network_mode_and_with_a_restart_policy() {
    let command = "sh -c 'sleep 1.5; echo bad flag; exit 1'";
    for params in [
        json!({ "command": command, "network_mode": "host" }),
        json!({ "command": "sh -c 'echo bad flag; exit 1'", "restart": "always" }),
    ] {
        let lab = with_scenario(&json!({ "params": params, "boot": { "lasts": "1s" } }));
        expect(&lab, "gate s.json --seeds 2", 2, &["bad flag", "check its command"]);
    }
}

#[test]
fn a_shell_finds_a_program_by_its_relative_path() {
    let lab = with_scenario(&json!({ "params": { "command": "sh -c 'mkdir ./data && exec ./nap 100'" } }));
    expect(&lab, "run s.json", 2, &["./nap: not found", "/seedstorm/project"]);
    std::fs::copy("/bin/sleep", lab.path("nap")).unwrap();
    expect(&lab, "run s.json", 0, &[]);
}

#[test]
fn neither_unrelated_faults_nor_a_datagram_hide_that_a_program_cannot_start() {
    let kill =
        json!({ "id": "k", "at": "500ms", "lasts": "1ms", "who": 1, "kind": { "kill": { "strike": "between" } } });
    let command = "bash -c 'echo starting >/dev/udp/client0/8125; sleep 1; echo bad flag; exit 1'";
    for (faults, loss) in [(json!({}), "0%"), (json!({ "timeline": [kill] }), "0%"), (json!({}), "90%")] {
        let changes = json!({ "params": { "command": command }, "faults": faults, "network": { "loss": loss } });
        expect(&with_scenario(&changes), "run s.json", 2, &["server0 exited with code 1; last output: bad flag"]);
    }
}

#[test]
fn a_signal_and_a_successful_exit_violate_clean_boot() {
    let crashes = with_worker("sh -c 'echo so far so good; kill -SEGV $$'");
    let said = expect(&crashes, "run s.json", 1, &["VIOLATED: worker0 crashed with SIGSEGV", "output so far so good"]);
    assert!(!said.out.contains("damaged"), "{}", said.out);
    assert_eq!(crashes.json(said.row("reproducer"))["verdict"]["property"], "clean_boot");
    let exits = with_scenario(&json!({ "params": { "command": "echo migrated" } }));
    expect(&exits, "run s.json", 1, &["server0 exited with code 0", "last output migrated"]);
}

#[test]
fn another_group_that_exits_with_0_before_any_fault_is_a_job() {
    expect(&with_worker("echo migrated"), "run s.json", 0, &["HOLDS"]);
}

#[test]
fn an_exit_after_serving_or_after_a_fault_is_a_violation() {
    let crash =
        json!([{ "id": "k", "at": "1s", "lasts": "1ms", "who": 1, "kind": { "kill": { "strike": "between" } } }]);
    let command = "sh -c 'mkdir /root/lock && exec sleep infinity'";
    let locked = with_scenario(&json!({ "params": { "command": command }, "faults": { "timeline": crash } }));
    expect(&locked, "run s.json", 1, &["server0 exited with code 1", "File exists"]);
    let Some(lab) = with_http_store("if held: sys.exit('out of memory')", &json!({})) else { return };
    expect(&lab, "run s.json", 1, &["server0 exited with code 1", "last output out of memory"]);
}

#[test]
fn an_exit_under_some_seeds_only_is_a_violation_and_one_finding_for_all_servers() {
    let command = "sh -c '[ $(head -c1 /dev/urandom | od -An -tu1) -ge 32 ] && exec sleep infinity'";
    let changes = json!({ "nodes": { "server": 2 }, "params": { "command": command }, "settle": "0s" });
    let said =
        expect(&with_scenario(&changes), "gate s.json --seeds 30 --no-shrink --no-reports --json", 1, &[]).json();
    let findings = said["scenarios"][0]["findings"].as_array().unwrap();
    assert!(findings.len() == 1 && findings[0]["count"].as_u64() > Some(3), "{findings:?}");
}
