//! Bugs of Raft.

use super::{Profile, violated_properties};

pub(crate) const PROFILE: Profile = Profile {
    protocol: "raft",
    scenario: include_str!("../../../scenarios/raft/default.json"),
    seeds: &[
        ("vote-amnesia", 9, "one_vote_per_term"),
        ("commit-old-term", 334, "leader_completeness"),
        ("no-log-check", 5, "leader_completeness"),
        ("length-only-check", 95, "leader_completeness"),
        ("duplicate-votes", 9, "elected_by_quorum"),
        ("duplicate-votes", 468, "election_safety"),
        ("truncate-always", 0, "monotone_terms"),
        ("truncate-always", 3, "committed_durable"),
        ("truncate-always", 20, "state_machine_safety"),
        ("truncate-always", 75, "log_matching"),
        ("commit-clamp", 290, "state_machine_safety"),
        ("small-quorum", 0, "committed_durable"),
        ("small-quorum", 278, "leader_completeness"),
        ("ack-before-sync", 0, "committed_durable"),
        ("blind-cas", 0, "exactly_once"),
        ("blind-cas", 1_489, "snapshot_faithful"),
        ("no-dedup", 1, "exactly_once"),
        ("no-dedup", 709, "snapshot_faithful"),
    ],
    found_within: &[
        ("vote-amnesia", 25),         // 21 %, from seed 9 on
        ("commit-old-term", 6_000),   // 0.1 %, from seed 334 on
        ("no-log-check", 20),         // 28 %, from seed 5 on
        ("length-only-check", 1_000), // 0.6 %, from seed 95 on
        ("duplicate-votes", 30),      // 17 %, from seed 9 on
        ("truncate-always", 15),      // 35 %, from seed 0 on
        ("commit-clamp", 1_000),      // 0.6 %, from seed 290 on
        ("small-quorum", 10),         // 93 %, from seed 0 on
        ("ack-before-sync", 10),      // 60 %, from seed 0 on
        ("blind-cas", 10),            // 84 %, from seed 0 on
        ("no-dedup", 50),             // 11 %, from seed 1 on
    ],
    of_liveness: &["no-pre-vote", "no-check-quorum", "no-randomness"],
};

/// Bugs of reads: the default profile has few reads and no leases.
pub(crate) const READS: Profile = Profile {
    protocol: "raft",
    scenario: include_str!("../../../scenarios/raft/lease-reads.json"),
    seeds: &[
        ("local-read", 13, "fresh_reads"),
        ("lease-from-answer", 78, "fresh_reads"),
        ("forgotten-promise", 128, "fresh_reads"),
    ],
    found_within: &[
        ("local-read", 130),        // 5.0 %, from seed 13 on
        ("lease-from-answer", 200), // 3.6 %, from seed 78 on
        ("forgotten-promise", 700), // 0.9 %, from seed 128 on
    ],
    of_liveness: &[],
};

/// Bugs of leases that show only if clocks drift as much as the leases tolerate.
pub(crate) const LEASE_BOUND: Profile = Profile {
    protocol: "raft",
    scenario: include_str!("../../../scenarios/raft/lease-bound.json"),
    seeds: &[("no-drift-margin", 1, "fresh_reads")],
    found_within: &[
        ("no-drift-margin", 10), // 73 %, from seed 1 on
    ],
    of_liveness: &[],
};

/// Bugs of leases that the next leader waits out.
pub(crate) const OLD_LEASES: Profile = Profile {
    protocol: "raft",
    scenario: include_str!("../../../scenarios/raft/old-leases.json"),
    seeds: &[("own-lease-view", 22, "fresh_reads"), ("own-lease-length", 7, "fresh_reads")],
    found_within: &[
        ("own-lease-view", 200),   // 2.2 %, from seed 22 on
        ("own-lease-length", 200), // 2.6 %, from seed 7 on
    ],
    of_liveness: &[],
};

#[test]
fn nodes_with_equal_leases_hide_that_they_go_by_their_own() {
    let mut scenario: serde_json::Value = serde_json::from_str(OLD_LEASES.scenario).unwrap();
    scenario["faults"].as_object_mut().unwrap().remove("upgrade").unwrap();
    OLD_LEASES.assert_harmless(&scenario.to_string(), "own-lease-length", 60);
}

/// Bugs that show if a follower loses its disk.
pub(crate) const WIPED: Profile = Profile {
    protocol: "raft",
    scenario: include_str!("../../../scenarios/raft/wiped-follower.json"),
    seeds: &[("trusts-matched", 3, "no_repetition")],
    found_within: &[("trusts-matched", 15)], // 33 %, from seed 3 on
    of_liveness: &[],
};

/// Bugs in how damaged disks are handled.
pub(crate) const DAMAGE: Profile = Profile {
    protocol: "raft",
    scenario: include_str!("../../../scenarios/raft/damaged-disks.json"),
    seeds: &[
        ("blank-boot", 0, "snapshot_faithful"),
        ("blank-boot", 18, "committed_durable"),
        ("blank-boot", 1_055, "election_safety"),
        ("blank-boot", 1_376, "leader_completeness"),
        ("checksum-alone", 1, "state_machine_safety"),
        ("checksum-alone", 3, "monotone_terms"),
        ("checksum-alone", 153, "log_matching"),
    ],
    found_within: &[
        ("blank-boot", 10),     // 97 %, from seed 0 on
        ("checksum-alone", 15), // 38 %, from seed 1 on
    ],
    of_liveness: &[],
};

/// The check needs neither a fault nor a checkpoint to notice that an entry is committed before a majority has stored
/// it. A sync must only take longer than a round trip.
#[test]
fn an_acknowledgement_before_the_sync_is_found_without_any_fault() {
    let calm = include_str!("../../../scenarios/raft/calm.json");
    let slow = calm.replace(r#""sync": "1ms""#, r#""sync": "20ms""#);
    let bug = Some("ack-before-sync");
    let tally = PROFILE.check(&slow, bug).tally(10);
    assert_eq!((violated_properties(&tally), tally.failures()), (vec!["committed_durable"], 10));
    assert!(PROFILE.check(&slow, None).tally(10).findings.is_empty());
    // With fast disks, the entry is synced when the acknowledgement reaches the leader, so nothing is violated.
    assert!(PROFILE.check(calm, bug).tally(10).findings.is_empty());
}

/// There are no faults until the heal. After it, nodes outside the core receive nothing from the core, but the core
/// still receives their messages (`as-is`).
const LEADER_OUTSIDE: &str = r#"{
    "seedstorm": 1, "protocol": "raft", "nodes": 3,
    "network": { "latency": { "constant": "2ms" } }, "disk": { "sync": "1ms" },
    "workload": { "kind": "kv", "clients": 2, "ops": 40, "keys": 2, "timeout": "200ms" },
    "run_for": "1s", "outside": "as-is"
}"#;

/// Seeds of [`LEADER_OUTSIDE`] that draw a core without the leader.
const WITHOUT_LEADER: [u64; 2] = [0, 1];

#[test]
fn without_check_quorum_a_leader_that_receives_nothing_prevents_elections() {
    for seed in WITHOUT_LEADER {
        PROFILE.assert_violates(LEADER_OUTSIDE, "no-check-quorum", seed, "convergence");
    }
    PROFILE.assert_harmless(&LEADER_OUTSIDE.replace("as-is", "silent"), "no-check-quorum", 20);
}

/// From 500 ms on, n2 receives no messages, but the others receive those of n2.
const N2_RECEIVES_NOTHING: &str = r#"{
    "seedstorm": 1, "protocol": "raft", "nodes": 3,
    "params": { "check_quorum": false },
    "network": { "latency": { "constant": "2ms" } }, "disk": { "sync": "1ms" },
    "workload": { "kind": "kv", "clients": 2, "ops": 40, "keys": 2, "timeout": "200ms" },
    "faults": { "timeline": [ { "id": "deaf", "at": "500ms", "lasts": "1h", "who": 2, "kind": {
        "partition": { "links": { "shape": "all", "cut": [ { "from": [0, 1], "to": [2] } ] } } } } ] },
    "run_for": "2s", "outside": "as-is"
}"#;

/// The core converges, because one leader after another answers the clients. `stable_leader` is only checked after
/// that.
#[test]
fn without_pre_vote_a_node_that_receives_nothing_deposes_every_leader() {
    for seed in [14, 38] {
        PROFILE.assert_violates(N2_RECEIVES_NOTHING, "no-pre-vote", seed, "stable_leader");
    }
    PROFILE.assert_harmless(&N2_RECEIVES_NOTHING.replace("as-is", "silent"), "no-pre-vote", 20);
    // With check-quorum, nodes that hear from a leader ignore its requests for votes.
    PROFILE.assert_harmless(
        &N2_RECEIVES_NOTHING.replace("\"check_quorum\": false", "\"check_quorum\": true"),
        "no-pre-vote",
        20,
    );
}

/// n0 starts before the others, so it becomes leader. It is retired after all others have received its last message at
/// the same instant.
const LEADER_GONE: &str = r#"{
    "seedstorm": 1, "protocol": "raft", "nodes": 5,
    "params": { "pre_vote": false },
    "network": { "latency": { "constant": "5ms" } }, "disk": { "sync": "1ms" },
    "workload": { "kind": "kv", "clients": 2, "ops": 40, "keys": 2, "timeout": "200ms" },
    "faults": { "timeline": [
        { "id": "late", "at": "0ms", "lasts": "60ms", "who": [1, 2, 3, 4], "kind": { "kill": {} } },
        { "id": "gone", "at": "990ms", "who": 0, "kind": { "retire": {} } }
    ] },
    "run_for": "1s"
}"#;

#[test]
fn without_random_timeouts_votes_are_split_for_ever() {
    for seed in [0, 1] {
        PROFILE.assert_violates(LEADER_GONE, "no-randomness", seed, "convergence");
    }
    // If delays vary, the first candidate gets through with pre-vote.
    let varied = LEADER_GONE.replace("{ \"constant\": \"5ms\" }", "[\"1ms\", \"10ms\"]");
    PROFILE.assert_harmless(&varied.replace("\"pre_vote\": false", "\"pre_vote\": true"), "no-randomness", 20);
}
