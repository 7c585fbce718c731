//! The commands that people guess work, or their errors name the right ones.

use crate::lab::{ProgramOutput, Sandbox};

fn run(lab: &Sandbox, command: &str) -> ProgramOutput {
    lab.run(&command.split(' ').collect::<Vec<&str>>())
}

fn assert_refused(lab: &Sandbox, command: &str, advice: &str) {
    let said = run(lab, command);
    assert!(said.code == 2 && said.err.contains(advice), "{command}: {}", said.err);
}

#[test]
fn a_seed_is_replayed_and_shrunk_by_its_number() {
    let (lab, seed) = (Sandbox::new(), "raft --seed 95 --bug length-only-check");
    let shrunk = run(&lab, &format!("shrink {seed} --budget 50 --for 1min --no-report"));
    assert!(lab.path("failures/raft-leader_completeness-95.shrunk.json").is_file(), "{}", shrunk.err);
    let replayed = run(&lab, &format!("replay {seed}"));
    assert_eq!((replayed.code, replayed.out), (1, run(&lab, &format!("run {seed}")).out));
    assert_refused(&lab, "replay raft --bug no-dedup", "seedstorm replay raft --bug no-dedup --seed 0`");
    assert_refused(&lab, "shrink raft --seed 95", "seedstorm gate raft`");
    for option in ["--seed 95", "--set nodes=3"] {
        let command = format!("replay failures/raft-leader_completeness-95.reproducer.json {option}");
        assert_refused(&lab, &command, "a reproducer has its own seed and settings");
    }
}

#[test]
fn the_error_for_a_guessed_option_has_the_right_command() {
    let right = "seedstorm gate raft --set params.pre_vote=true --seeds 2`";
    assert_refused(&Sandbox::new(), "run raft --pre-vote true --runs 2", right);
}

#[test]
fn the_name_of_a_protocol_is_explored_with_its_model() {
    let lab = Sandbox::new();
    let said = run(&lab, "explore paxos --bug broken-promise --no-shrink --no-reports --json");
    assert!(said.code == 1 && said.json()["file"] == "explore/paxos", "{}", said.err);
    assert_refused(&lab, "explore ring", "these protocols have one: multi_paxos, paxos, raft,");
}

#[test]
fn the_error_for_a_topic_names_what_is_built_in() {
    let lab = Sandbox::calm();
    for (command, advice) in [
        ("sweep locks", "sweeps/locks"),
        ("gate retries", "the protocol service"),
        ("replay consistent_hashing", "the protocol ring"),
        ("run counter", "ring/registers"),
        ("explore swim", "the scenarios heartbeat/swim,"),
        ("run calm", "did you mean ./calm.json?"),
        ("run zzzzzzzz", "no such file; the built-in protocols are"),
    ] {
        assert_refused(&lab, command, advice);
    }
}

#[test]
fn guessed_names_lead_only_to_what_the_protocol_has() {
    let lab = Sandbox::new();
    for (command, advice) in [
        ("run ring --set r=1", "did you mean params.read?"),
        ("run ring --set params.write_quorum=1", "did you mean params.write?"),
        ("run raft --set r=1", "`list questions --protocol raft`"),
        ("run raft --set duplicates=10%", "did you mean network.duplicate?"),
        ("run 2pc --set participants=5", "did you mean nodes?"),
        ("run heartbeat --set threshold=8", "no such setting; the protocol has params.detector"),
        ("run primary_backup --set params.mode=async", "no such setting; the protocol has params."),
        ("run pbft", "Byzantine faults are not simulated"),
        ("run raft --set byzantine=1", "Byzantine faults are not simulated"),
        ("run chain", "the nearest protocol is primary_backup"),
        ("run qux", "the built-in protocols are"),
        ("run 2pc/partition", "two_phase/partitions is built in"),
        ("run raft/partition", "raft/flapping"),
        ("sweep sweeps/blocking", "the sweep sweeps/commitment"),
    ] {
        assert_refused(&lab, command, advice);
    }
    for command in ["run Raft", "run heartbeat --set params.detector=phi", "new 2pc", "list settings --protocol 2pc"] {
        assert_eq!(run(&lab, command).code, 0, "{command}");
    }
}
