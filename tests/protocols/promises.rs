//! What correct code must do in situations that the invariants alone would let pass.

use std::path::Path;

use seedstorm::campaign::Check;
use seedstorm::process::{NodeId, Span};
use seedstorm::protocol::coordination::{Coordination, LeaseId};
use seedstorm::protocol::multi_paxos::MultiPaxos;
use seedstorm::protocol::primary_backup::PrimaryBackup;
use seedstorm::protocol::raft::Raft;
use seedstorm::protocol::service::Service;
use seedstorm::protocol::{Protocol, ring::Ring};
use seedstorm::runner::{BUILT_IN, runner_for};
use seedstorm::scenario::Document;
use seedstorm::sim::{Ending, Liveness};
use seedstorm::time::Time;

use crate::{scaled, sim};

fn at(ms: u64) -> Time {
    Time::ZERO + Span::ms(ms)
}

#[test]
fn backups_join_a_primary_that_always_has_writes_under_way() {
    for seed in 0..scaled(8) {
        let mut sim = sim::<PrimaryBackup>(include_str!("../../scenarios/primary_backup/steady-writes.json"), seed);
        sim.run_until(at(2_500));
        let views = sim.nodes().up_nodes().filter_map(|view| view.state.server().filter(|server| server.is_primary()));
        let copies: Vec<usize> = views.map(|server| server.view().copies.len()).collect();
        assert!(matches!(copies[..], [2 | 3]), "seed {seed}: {copies:?}");
    }
}

#[test]
fn a_core_without_clients_may_wait_for_the_end_of_a_long_lease() {
    let outcome = sim::<PrimaryBackup>(include_str!("../../scenarios/primary_backup/long-lease.json"), 0).run();
    assert!(
        matches!(outcome.liveness, Liveness::Converged { after, .. } if after > Span::secs(10)),
        "{:?}",
        outcome.violation
    );
}

#[test]
fn no_primary_is_expected_if_a_confirmed_write_may_have_been_on_lost_disks_only() {
    for (lost, is_excused) in [("[3, 4]", false), ("[3, 4, 5]", true)] {
        let scenario = format!(
            r#"{{ "seedstorm": 1, "protocol": "primary_backup", "nodes": {{ "monitor": 3, "server": 4 }}, "run_for": "5s",
            "params": {{ "replication": {{ "semi_synchronous": 2 }}, "recovery": "standby" }},
            "workload": {{ "clients": 1, "ops": 20 }}, "faults": {{ "timeline": [
            {{ "id": "a", "at": "3s", "lasts": "1s", "who": {lost}, "kind": {{ "wipe": {{}} }} }} ] }} }}"#
        );
        let outcomes: Vec<_> = (0..6).map(|seed| sim::<PrimaryBackup>(&scenario, seed).run()).collect();
        assert!(outcomes.iter().all(|outcome| outcome.violation.is_none()), "{lost}");
        assert_eq!(outcomes.iter().any(|outcome| outcome.liveness == Liveness::Excused), is_excused, "{lost}");
    }
}

#[test]
fn a_core_may_take_long_to_elect_its_first_leader() {
    let scenario = r#"{ "seedstorm": 1, "protocol": "raft", "nodes": 3, "run_for": "1s",
        "params": { "election_timeout": ["20s", "40s"], "heartbeat": "1s" } }"#;
    let outcome = sim::<Raft>(scenario, 0).run();
    assert_eq!(outcome.ending, Ending::Completed, "{:?}", outcome.violation);
}

fn assert_wiped_follower_catches_up<P: Protocol>() {
    use seedstorm::process::Process;
    for (seed, ops) in (0..scaled(8)).zip([2, 40].into_iter().cycle()) {
        let scenario = format!(
            r#"{{ "seedstorm": 1, "protocol": "{}", "nodes": 3, "run_for": "6s",
            "workload": {{ "clients": 1, "ops": {ops}, "reads": 0, "every": "20ms" }}, "faults": {{ "timeline": [
            {{ "id": "a", "at": "2s", "lasts": "100ms", "who": {{ "role": "follower" }}, "kind": {{ "wipe": {{}} }} }} ] }} }}"#,
            P::NAME
        );
        let mut sim = sim::<P>(&scenario, seed);
        sim.run_until(at(5_000));
        let progress: Vec<u64> = sim.nodes().up_nodes().map(|view| view.state.status().progress).collect();
        assert!(progress[0] >= ops && progress == [progress[0]; 3], "{}, seed {seed}: {progress:?}", P::NAME);
    }
}

#[test]
fn a_follower_that_lost_its_disk_catches_up_under_the_same_leader() {
    assert_wiped_follower_catches_up::<Raft>();
    assert_wiped_follower_catches_up::<MultiPaxos>();
}

#[test]
fn a_new_leader_starts_leases_in_full_if_that_is_the_setting() {
    for has_fresh_leases in [false, true] {
        let scenario = format!(
            r#"{{ "seedstorm": 1, "protocol": "coordination", "nodes": 3, "run_for": "12s",
            "params": {{ "fresh_leases": {has_fresh_leases}, "ttl": "4s" }},
            "workload": {{ "clients": 1, "script": [ {{ "at": "1s", "client": 0, "op": "grant l1 4s" }},
                                                    {{ "at": "4s", "client": 0, "op": "put a b" }} ] }},
            "faults": {{ "timeline": [
                {{ "id": "a", "at": "4200ms", "lasts": "1s", "who": {{ "role": "leader" }}, "kind": {{ "crash": {{}} }} }} ] }} }}"#
        );
        let mut sim = sim::<Coordination>(&scenario, 0);
        let mut lasts_at = |ms| {
            sim.run_until(at(ms));
            sim.node(NodeId(0)).unwrap().registry().leases().eq([LeaseId(1)])
        };
        assert_eq!([lasts_at(7_500), lasts_at(10_000)], [has_fresh_leases, false]);
        assert_eq!(sim.run().violation, None);
    }
}

#[test]
fn reads_are_still_judged_after_lost_disks_have_recovered() {
    let outcome = sim::<Ring>(include_str!("../../scenarios/ring/lost-disks.json"), 0).run();
    let evaluated = |name| outcome.properties.iter().any(|line| line.info.name == name && line.evaluated > 0);
    assert!(outcome.counters.crashes > 1 && evaluated("fresh_reads") && evaluated("counters_exact"));
}

#[test]
fn a_core_that_does_not_converge_is_told_its_first_wrong_step() {
    let scenario = r#"{ "seedstorm": 1, "protocol": "raft", "nodes": 3, "bug": "no-randomness", "run_for": "1s",
        "params": { "pre_vote": false }, "network": { "latency": "1ms" }, "disk": { "sync": "0ms" },
        "workload": { "clients": 1, "ops": 1 } }"#;
    let said = sim::<Raft>(scenario, 0).run().violation.expect("votes are always split").evidence.to_string();
    assert!(said.contains("first wrong step no node has become leader since the faults stopped"), "{said}");
    assert!(said.contains("since the heal campaigned ") && said.contains("n0 candidate (epoch "), "{said}");
}

#[test]
fn correct_code_holds_in_the_stored_edge_cases() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cases/scenarios");
    let names = [
        "patroni-ttl",
        "wiped-follower",
        "correct-code-one-copy",
        "raft-late-answers",
        "ring-hints",
        "ring-leave-one-copy",
        "pb-longer-log",
        "heartbeat-short-shift",
        "two-phase-forgets-abort",
    ];
    for name in names {
        let document = Document::load(&folder.join(format!("{name}.json"))).unwrap();
        let tally = Check::new(runner_for(BUILT_IN, &document).unwrap(), document).unwrap().tally(scaled(4));
        assert!(tally.findings.is_empty(), "{name}: {:?}", tally.findings);
    }
}

#[test]
fn retries_at_one_instant_fail_independently() {
    let scenario = r#"{ "seedstorm": 1, "protocol": "service", "nodes": { "users": 1, "front": 1 }, "run_for": "2s",
        "params": { "rate": 500, "users": { "attempts": 3, "backoff": "0ms", "backoff_max": "0ms", "budget": null },
                    "front": { "work": "0ms", "fails": "20%" } }, "network": { "latency": "0ms" }, "settle": "0s" }"#;
    let facts = sim::<Service>(scenario, 0).run().facts;
    let count = |kind| facts.iter().find(|(fact, _)| fact == kind).map_or(0, |&(_, count)| count);
    // 0.8 % fail three times.
    assert!(count("asked") > 900 && count("failed") < 25, "{facts:?}");
}
