//! Pinned digests of runs. The same binary, scenario and seed give the same run, event for event: in debug and release
//! builds, in every process and on every machine. A change that alters digests on purpose must say why; it renews them
//! with `INSTA_UPDATE=always cargo test --test digests`.

use std::fmt::Write;
use std::path::Path;

use seedstorm::rng::Seed;
use seedstorm::runner::{BUILT_IN, RunOptions, prepare, runner_for};
use seedstorm::scenario::Document;

const SCENARIOS: &[&str] = &[
    "checkpoint/default",
    "checkpoint/saving",
    "coordination/all-users",
    "coordination/calm",
    "coordination/default",
    "coordination/fenced",
    "coordination/locks",
    "coordination/registry",
    "coordination/store-restarts",
    "heartbeat/active",
    "heartbeat/compare-swim",
    "heartbeat/estimated",
    "heartbeat/hybrid",
    "heartbeat/passive",
    "heartbeat/phi",
    "heartbeat/ring",
    "heartbeat/swarm-phi-exponential",
    "heartbeat/swim",
    "heartbeat/swim-partitions",
    "heartbeat/swim-swarm",
    "multi_paxos/calm",
    "multi_paxos/crashes",
    "multi_paxos/flapping",
    "multi_paxos/gaps",
    "multi_paxos/swarm",
    "paxos/calm",
    "paxos/crashes",
    "paxos/duels",
    "paxos/partitions",
    "paxos/swarm",
    "primary_backup/asynchronous",
    "primary_backup/calm",
    "primary_backup/cut-off",
    "primary_backup/default",
    "primary_backup/promotions",
    "primary_backup/rebuild",
    "raft/calm",
    "raft/crashes",
    "raft/drifting-clocks",
    "raft/flapping",
    "raft/one-way",
    "raft/priorities",
    "raft/slow-and-paused",
    "raft/swarm",
    "raft/unsynced",
    "ring/calm",
    "ring/churn",
    "ring/default",
    "ring/deletes",
    "ring/leaving",
    "ring/registers",
    "rumor/default",
    "service/default",
    "service/retry-budget",
    "three_phase/calm",
    "three_phase/crashes",
    "three_phase/partition",
    "three_phase/swarm",
    "three_phase/tight",
    "two_phase/blocking",
    "two_phase/calm",
    "two_phase/coordinator-crashes",
    "two_phase/partitions",
    "two_phase/swarm",
];

fn digest(scenario: &str, seed: u64) -> String {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("scenarios/{scenario}.json"));
    let document = Document::load(&file).unwrap_or_else(|error| panic!("{error}"));
    let runner = runner_for(BUILT_IN, &document).unwrap_or_else(|error| panic!("{error}"));
    let (scenario, plan) = prepare(runner, &document, Seed(seed)).unwrap_or_else(|error| panic!("{error}"));
    let outcome = runner.run(&scenario, plan, RunOptions::default()).unwrap_or_else(|error| panic!("{error}")).outcome;
    format!("{} {} events", outcome.digest, outcome.events)
}

#[test]
fn digests_are_pinned() {
    let mut lines = String::new();
    for scenario in SCENARIOS {
        for seed in [1, 42] {
            writeln!(lines, "{scenario} seed {seed}: {}", digest(scenario, seed)).unwrap();
        }
    }
    insta::assert_snapshot!(lines);
}

#[test]
fn a_second_run_in_the_same_process_is_equal() {
    assert_eq!(digest("raft/swarm", 7), digest("raft/swarm", 7));
    assert_ne!(digest("raft/swarm", 7), digest("raft/swarm", 8));
}
