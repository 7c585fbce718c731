//! `gate PROTOCOL --bug NAME` never passes.

use serde_json::Value;

use crate::lab::{ProgramOutput, Sandbox};

fn run(lab: &Sandbox, command: &str) -> ProgramOutput {
    lab.run(&command.split(' ').collect::<Vec<&str>>())
}

#[test]
fn a_bug_that_the_default_scenario_cannot_reach_gets_another() {
    let said = run(&Sandbox::new(), "gate heartbeat --bug own-pause --seeds 2 --no-shrink --no-reports");
    assert!(said.code == 1 && said.err.contains("so heartbeat/pauses is used"), "{}{}", said.out, said.err);
}

#[test]
fn a_bug_that_is_not_found_is_vacuous_but_not_in_a_shard_or_a_file() {
    let (lab, options) = (Sandbox::new(), "--bug broken-promise --seeds 4");
    let said = run(&lab, &format!("gate paxos {options}"));
    let advice = "the injected bug broken-promise was not found; try paxos/default with --seeds 1000";
    assert!(said.code == 5 && said.unwrapped().contains(advice), "{}", said.out);
    for shard in [1, 2] {
        assert_eq!(run(&lab, &format!("gate paxos {options} --shard {shard}/2 --results {shard}.json")).code, 0);
    }
    assert_eq!(run(&lab, "merge 1.json 2.json").code, 5);
    let said = run(&lab, &format!("gate paxos/default {options}"));
    assert!(said.code == 0 && said.err.contains("the injected bug broken-promise was not found"), "{}", said.err);
}

/// The exit code of a gate, and the scenarios that it has run.
fn scenarios(lab: &Sandbox, command: &str) -> (i32, Vec<String>) {
    let said = run(lab, &format!("{command} --json"));
    let name = |scenario: &Value| scenario["file"].as_str().unwrap().to_owned();
    (said.code, said.json()["scenarios"].as_array().unwrap().iter().map(name).collect())
}

#[test]
fn a_second_scenario_follows_unless_the_default_one_is_meant_or_enough() {
    let (lab, both) = (Sandbox::new(), ["raft/default", "raft/old-terms"]);
    for (arguments, code, count) in [
        ("raft --seeds 1", 0, 2),
        ("raft raft/old-terms --seeds 1", 0, 2),
        ("raft/default --seeds 1", 0, 1),
        ("raft --seeds 3 --set nodes=3", 0, 1),
        ("raft --bug commit-old-term --from 7000200000 --seeds 40", 1, 2),
        ("raft --bug commit-old-term --from 334 --seeds 1", 1, 1),
        ("raft --bug commit-old-term --from 7000200000 --seeds 40 --set nodes=3", 1, 2),
        ("raft --bug vote-amnesia --seeds 1", 5, 1),
    ] {
        let (exit, names) = scenarios(&lab, &format!("gate {arguments} --no-shrink --no-reports --recheck-every 0"));
        assert!(exit == code && names == both[..count], "{arguments}: {exit} {names:?}");
    }
    assert!(run(&lab, "gate raft --seeds 1").out.contains("leader_completeness"), "it shows what was checked");
}

#[test]
fn every_shard_runs_the_second_scenario() {
    let lab = Sandbox::new();
    for shard in [1, 2] {
        let gate = "gate raft --bug commit-old-term --from 334 --seeds 40 --no-shrink --no-reports";
        assert_eq!(scenarios(&lab, &format!("{gate} --shard {shard}/2 --results {shard}.json")).1.len(), 2);
    }
    let merged = run(&lab, "merge 1.json 2.json");
    assert!(merged.code == 1 && !merged.out.contains("not run"), "{}", merged.out);
}

#[test]
#[ignore = "it runs a gate for each of more than a hundred bugs"]
fn every_bug_of_a_state_machine_is_found() {
    let lab = Sandbox::new();
    let list: Value = serde_json::from_str(&run(&lab, "list bugs --json").out).unwrap();
    let mut missed = Vec::new();
    for protocol in list["protocols"].as_array().unwrap() {
        let name = protocol["name"].as_str().unwrap();
        // Programs have no injected bugs.
        for bug in protocol["bugs"].as_array().into_iter().flatten().map(|bug| bug["name"].as_str().unwrap()) {
            let said = run(&lab, &format!("gate {name} --bug {bug} --fail-fast --no-shrink --no-reports"));
            missed.extend((![1, 3].contains(&said.code)).then(|| format!("{name} {bug}: {}", said.code)));
        }
    }
    // No built-in scenario shows `no-pre-vote`, and the first failing seed of `loose-log` is 1,292.
    assert_eq!(missed, ["raft no-pre-vote: 5", "raft loose-log: 5"]);
}
