//! A fault that `--set` names happens, or a note names the command in which it does.

use std::collections::BTreeSet;

use crate::lab::{ProgramOutput, Sandbox};
use seedstorm::runner::BUILT_IN;

fn run(lab: &Sandbox, command: &str) -> ProgramOutput {
    lab.run(&command.split(' ').collect::<Vec<&str>>())
}

/// The arguments of the command in the note that has these words.
fn advised<'a>(said: &'a ProgramOutput, words: &str) -> &'a str {
    let note = said.err.lines().find(|line| line.contains(words)).unwrap_or_else(|| panic!("{words}: {}", said.err));
    note.split('`').nth(1).unwrap().strip_prefix(concat!(env!("CARGO_BIN_EXE_seedstorm"), " ")).unwrap()
}

/// The kinds of fault that took effect in a run.
fn faults_of(lab: &Sandbox, command: &str) -> BTreeSet<String> {
    let run = run(lab, &format!("{command} --json")).json();
    let ledger = run["outcome"]["ledger"].as_array().unwrap_or_else(|| panic!("{command}: {run}"));
    ledger.iter().filter(|it| it["took_effect"] != 0).map(|it| it["kind"].as_str().unwrap().to_owned()).collect()
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_bug_hunt_names_a_run_with_only_the_named_fault() {
    let lab = Sandbox::new();
    let named = [
        ("crashes=10", Some("crash")),
        ("repair=1s", Some("crash")),
        ("partitions=10", Some("partition")),
        ("delay=2ms", Some("delay")),
        ("loss=1%", None),
    ];
    // Every protocol gets crashes, and one of the other faults in turn.
    for (protocol, &other) in BUILT_IN.iter().map(|runner| runner.name()).zip(named[1..].iter().cycle()) {
        for (setting, kind) in [named[0], other] {
            let hunt = run(&lab, &format!("run {protocol} --set {setting} --until 1ms"));
            let plain = advised(&hunt, "is a bug hunt");
            assert_eq!(faults_of(&lab, plain), kind.into_iter().map(str::to_owned).collect(), "{plain}");
        }
    }
}

#[test]
fn a_gate_names_a_gate_with_the_same_bug() {
    let said = run(&Sandbox::new(), "gate raft --set crashes=10 --bug no-dedup --seeds 1 --no-shrink --no-reports");
    assert_eq!(advised(&said, "is a bug hunt"), "gate raft/calm --set crashes=10 --bug no-dedup");
}

#[test]
fn a_seed_without_the_named_fault_names_a_run_that_has_it() {
    let (lab, command) = (Sandbox::new(), "run raft --set crashes=10");
    assert!(!faults_of(&lab, command).contains("crash"));
    assert!(faults_of(&lab, advised(&run(&lab, command), "no crash fault")).contains("crash"));
}

#[test]
fn only_scenarios_that_do_not_suit_the_faults_get_a_note() {
    let lab = Sandbox::new();
    let forbidding = run(&lab, "run two_phase/calm --set loss=5%");
    assert_eq!(advised(&forbidding, "forbids"), "run two_phase/start --set loss=5% --set crashes=0 --set partitions=0");
    for command in ["run raft --set nodes=3", "run raft/calm --set crashes=10"] {
        assert!(!run(&lab, command).err.contains('`'), "{command}");
    }
}

#[test]
fn an_impossible_rate_is_not_blamed_on_the_target_of_the_bug_hunt() {
    let command = "run raft --set nodes=3 --set crashes=60 --set repair=20s";
    let lab = Sandbox::new();
    assert!(!run(&lab, command).err.contains("per=node"));
    let said = run(&lab, &format!("{command} --set faults.crash.per=node"));
    assert!(said.code == 2 && said.err.contains("fewer than 9 fit into a minute of 3 nodes"), "{}", said.err);
}
