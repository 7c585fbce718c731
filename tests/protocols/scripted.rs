//! `seedstorm::simulate` runs what a test says, and a failure can be watched. The guide has tests that pass.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;
use std::{env, fs};

use seedstorm::Cluster;
use seedstorm::ids::NodeId;
use seedstorm::process::Process;
use seedstorm::protocol::raft::Raft;
use seedstorm::time::Span;

use crate::own_protocol::protocol::TokenRing;

const RING: &str = r#"{ "nodes": 3, "run_for": "2s" }"#;

fn complaint(scenario: &str, test: impl FnMut(&mut Cluster<TokenRing>)) -> String {
    let panic = catch_unwind(AssertUnwindSafe(|| seedstorm::simulate(scenario, 3..40, test))).unwrap_err();
    *panic.downcast::<String>().unwrap()
}

fn progress(cluster: &Cluster<TokenRing>) -> u64 {
    cluster.nodes().up_nodes().map(|node| node.state.status().progress).sum()
}

#[test]
fn a_partition_lasts_until_it_is_healed() {
    seedstorm::simulate::<TokenRing>(RING, 0..5, |cluster| {
        cluster.run_for(Span::ms(200));
        cluster.partition(&[NodeId(1)]);
        cluster.run_for(Span::ms(200));
        let stuck = progress(cluster);
        cluster.run_for(Span::ms(500));
        assert_eq!(progress(cluster), stuck);
        let events = cluster.events();
        cluster.heal();
        assert_eq!((progress(cluster), cluster.events()), (stuck, events), "the past stays as it was");
        cluster.run_for(Span::ms(500));
        assert!(progress(cluster) > stuck);
    });
}

#[test]
fn a_failure_has_its_seed_its_report_and_a_command_that_replays_it() {
    let complaint = complaint(RING, |cluster| {
        cluster.partition(&[NodeId(0)]);
        cluster.run_for(Span::ms(300));
        cluster.heal();
        cluster.invariant("the token stays", |nodes| nodes.get(NodeId(1)).unwrap().state.status().progress == 0);
    });
    assert!(complaint.starts_with("seed 3 ") && complaint.contains(r#""the token stays" is violated"#), "{complaint}");
    let after = |label: &str| complaint.lines().find_map(|line| line.strip_prefix(label)).unwrap().trim();
    let report = fs::read_to_string(after("report:")).unwrap();
    assert!(report.contains("VIOLATED: assertion") && !report.contains(r#""cluster-data" type="text/plain"></"#));

    let (command, test) = after("watch it: SEEDSTORM='").split_once("' cargo test -p seedstorm ").unwrap();
    let replay = Command::new(env::current_exe().unwrap())
        .args([test.split(' ').next().unwrap(), "--exact"])
        .env("SEEDSTORM", command.replace("--open", "--node 1"))
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&replay.stdout);
    assert!(said.contains("partition 1") && said.contains("inside: true"), "{said}");
}

#[test]
fn the_properties_of_the_protocol_are_checked_to_the_end() {
    let duplicates = r#"{ "nodes": 3, "network": { "duplicate": "20%" }, "bug": "duplicate-token" }"#;
    assert!(complaint(duplicates, |_| {}).contains("mutual_exclusion is violated"));
}

#[test]
fn correct_raft_recovers_from_a_partition_although_the_latency_has_a_long_tail() {
    let scenario =
        r#"{ "nodes": 3, "run_for": "3s", "network": { "latency": { "exponential": { "mean": "30ms" } } } }"#;
    seedstorm::simulate::<Raft>(scenario, 0..20, |cluster| {
        cluster.partition(&[NodeId(0)]);
        cluster.run_for(Span::secs(1));
        cluster.heal();
    });
}

#[test]
fn mistakes_of_the_test_are_named() {
    assert!(complaint(RING, |cluster| cluster.run_for(Span::secs(3))).contains(r#"set "run_for" to more than that"#));
    assert!(complaint(RING, |cluster| cluster.partition(&[NodeId(3)])).contains("some but not all of the 3 nodes"));
    assert!(complaint(r#"{ "node": 3 }"#, |_| {}).starts_with("the scenario is invalid"));
}
