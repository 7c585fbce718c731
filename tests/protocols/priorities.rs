//! Who may lead, and who is promoted.

use serde_json::{Value, json};

use seedstorm::process::{NodeId, Span};
use seedstorm::protocol::primary_backup::PrimaryBackup;
use seedstorm::protocol::raft::Raft;
use seedstorm::time::Time;

use crate::{ratio, scaled, sim};

fn at(ms: u64) -> Time {
    Time::ZERO + Span::ms(ms)
}

fn down(node: u32, at: &str, lasts: &str) -> Value {
    json!({ "id": format!("down-{node}"), "at": at, "lasts": lasts, "who": node, "kind": { "crash": {} } })
}

fn raft(params: &Value, timeline: &[Value]) -> String {
    let workload = json!({ "clients": 3, "ops": 1000, "stands": "apart" });
    json!({ "seedstorm": 1, "protocol": "raft", "params": params, "workload": workload, "faults": { "timeline": timeline } }).to_string()
}

#[test]
fn the_highest_priority_that_is_up_leads() {
    let scenario = raft(&json!({ "priority": { "2": 3, "1": 2 } }), &[down(2, "2s", "3s")]);
    for seed in 0..scaled(20) {
        let mut sim = sim::<Raft>(&scenario, seed);
        for (ms, leader) in [(1_900, 2), (4_900, 1), (7_000, 2)] {
            sim.run_until(at(ms));
            assert_eq!(sim.leader().map(|(node, _)| node), Some(NodeId(leader)), "seed {seed}, {ms} ms");
        }
        assert_eq!(sim.run().failure(), None);
    }
}

/// When n0 fails, only n2 has its last entries, so only n2 can be elected.
#[test]
fn a_node_that_only_votes_passes_on_what_only_it_has() {
    let scenario = raft(&json!({ "voting_only": [2] }), &[down(1, "1s", "2s"), down(0, "3s", "6s")]);
    for seed in 0..scaled(20) {
        let mut sim = sim::<Raft>(&scenario, seed);
        let mut led = 0;
        for ms in 0..8_000 {
            sim.run_until(at(ms));
            led += u32::from(sim.node(NodeId(2)).is_some_and(Raft::is_leader));
        }
        assert!((1..300).contains(&led), "seed {seed}: it led for {led} ms");
        assert_eq!(sim.leader().map(|(node, _)| node), Some(NodeId(1)), "seed {seed}");
        assert_eq!(sim.run().failure(), None);
    }
}

/// n1 is the first primary, and fails at 4 s. n3 has missed the writes of the last 300 ms. Returns the next primary, and
/// whether writes were lost.
fn failover(own: &Value) -> (Option<NodeId>, bool) {
    let mut params = own.clone();
    (params["replication"], params["timeout"], params["keep_alive"]) =
        ("asynchronous".into(), "200ms".into(), "50ms".into());
    let timeline = [
        down(2, "0s", "1s"),
        down(3, "0s", "1s"),
        down(1, "4s", "5s"),
        json!({ "id": "lag", "at": "3700ms", "lasts": "400ms", "who": 3, "kind": { "crash": {} } }),
    ];
    let scenario = json!({
        "seedstorm": 1, "protocol": "primary_backup", "nodes": { "monitor": 1, "server": 3 }, "params": params,
        "network": { "latency": "1ms" }, "faults": { "timeline": timeline },
        "workload": { "clients": 3, "ops": 1000, "reads": 0, "stands": "apart", "timeout": "50ms" },
    });
    let mut sim = sim::<PrimaryBackup>(&scenario.to_string(), 0);
    sim.run_until(at(8_000));
    let primary = sim.leader().map(|(node, _)| node);
    let outcome = sim.run();
    assert_eq!(outcome.failure(), None, "{own}");
    (primary, ratio(&outcome, "lost_writes").0 > 0)
}

#[test]
fn a_lagging_server_is_promoted_only_if_the_settings_prefer_it_and_allow_its_lag() {
    let (furthest, lagging) = ((Some(NodeId(2)), false), (Some(NodeId(3)), true));
    for (params, expected) in [
        (json!({}), furthest),
        (json!({ "priority": { "3": 2 } }), lagging),
        (json!({ "priority": { "3": 2 }, "max_lag": 5 }), furthest),
        (json!({ "no_failover": [2] }), lagging),
        (json!({ "no_failover": [2], "max_lag": 1000 }), lagging),
        (json!({ "no_failover": [2], "max_lag": 5 }), (None, false)),
    ] {
        assert_eq!(failover(&params), expected, "{params}");
    }
}
