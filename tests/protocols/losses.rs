//! Settings that give up promises, runs that go on after violations, and what clients lose in them.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use seedstorm::process::{NodeId, OpId, Span};
use seedstorm::property::measure::Reading;
use seedstorm::protocol::primary_backup::PrimaryBackup;
use seedstorm::protocol::raft::{LogEntry, Raft, RaftNode};
use seedstorm::protocol::ring::Ring;
use seedstorm::protocol::service::Service;
use seedstorm::rng::Seed;
use seedstorm::runner::{BUILT_IN, DrawnRun, ProtocolRunner, RunOptions, prepare, runner_for};
use seedstorm::scenario::Document;
use seedstorm::sim::{Ending, Outcome};

use crate::{ratio, reading, scaled, sim};

/// One client writes every 100 ms from 3.05 s to 4.75 s. At 4.8 s, all nodes of the last group have this fault.
fn steady_writes(protocol: &str, sync: &Value, fault: &Value) -> Value {
    let write = |n: u64| json!({ "at": format!("{}ms", 3050 + 100 * n), "client": 0, "op": format!("put k{n} v") });
    let (nodes, struck) =
        if protocol == "raft" { (json!(3), 0..3) } else { (json!({ "monitor": 1, "server": 2 }), 1..3) };
    let strike =
        |node: u32| json!({ "id": format!("f{node}"), "at": "4800ms", "lasts": "100ms", "who": node, "kind": fault });
    json!({
        "seedstorm": 1, "protocol": protocol, "nodes": nodes, "params": { "sync": sync }, "on_violation": "count",
        "network": { "latency": "1ms" }, "disk": { "write_back": "30s" }, "run_for": "10s",
        "workload": { "clients": 1, "stands": "apart", "script": (0..18).map(write).collect::<Vec<_>>() },
        "faults": { "timeline": struck.map(strike).collect::<Vec<_>>() },
    })
}

fn run(scenario: &Value, seed: u64) -> Outcome {
    let document = Document::parse(&scenario.to_string()).unwrap_or_else(|error| panic!("{error}"));
    let run = DrawnRun::of(runner_for(BUILT_IN, &document).unwrap(), &document, Seed(seed));
    run.unwrap_or_else(|error| panic!("{error}")).run(RunOptions::default()).unwrap().1.outcome
}

fn default_scenario(protocol: &str) -> Value {
    let file = format!("{}/scenarios/{protocol}/default.json", env!("CARGO_MANIFEST_DIR"));
    serde_json::from_str(&std::fs::read_to_string(file).unwrap()).unwrap()
}

fn power() -> Value {
    json!({ "crash": { "unsynced": "none" } })
}

#[test]
fn a_power_failure_loses_the_writes_since_the_last_sync() {
    let cases = [
        (json!("each_write"), 0),
        (json!({ "every": "500ms" }), 3),
        (json!({ "every": "1s" }), 8),
        (json!("never"), 18),
    ];
    for protocol in ["raft", "primary_backup"] {
        for (sync, lost) in &cases {
            let outcome = run(&steady_writes(protocol, sync, &power()), 0);
            assert_eq!(outcome.failure(), None, "{protocol}, {sync}");
            assert_eq!(ratio(&outcome, "lost_writes").0, *lost, "{protocol}, {sync}");
            assert_eq!(ratio(&outcome, "lost_per_1000_crashes"), (1000 * lost, 1), "{protocol}, {sync}");
            let Reading::Times(longest) = reading(&outcome, "longest_loss") else { panic!() };
            assert!(longest[0].0.abs_diff(Span::ms((100 * lost).saturating_sub(50)).0) < Span::ms(10).0, "{longest:?}");
        }
    }
}

#[test]
fn a_loss_reaches_back_from_the_failure_that_caused_it() {
    for harmless in 0..3 {
        let mut scenario = steady_writes("raft", &json!("never"), &power());
        let timeline = scenario["faults"]["timeline"].as_array_mut().unwrap();
        timeline.iter_mut().for_each(|fault| fault["at"] = "9s".into());
        timeline
            .push(json!({ "id": "harmless", "at": "5s", "lasts": "100ms", "who": harmless, "kind": { "kill": {} } }));
        // The term of a new leader is synced, and with it the writes before it.
        let outcome = run(&scenario, 0);
        let Reading::Times(longest) = reading(&outcome, "longest_loss") else { panic!() };
        let expected = if ratio(&outcome, "lost_writes").0 == 0 { 0 } else { 5950 };
        assert!(longest[0].0.abs_diff(Span::ms(expected).0) < Span::ms(10).0, "{longest:?}");
    }
}

#[test]
fn a_loss_excuses_nothing_that_clients_saw_before_it() {
    let scenario = json!({
        "seedstorm": 1, "protocol": "coordination", "bug": "ghost-lease", "nodes": { "one_of": [3, 3, 5] },
        "params": { "service": { "sync": "never" } }, "disk": { "write_back": "30s" }, "on_violation": "count",
        "workload": { "clients": 8, "ops": 600, "ttl": "300ms", "timeout": "300ms" },
        "faults": { "timeline": [{ "id": "late", "at": "9500ms", "lasts": "100ms", "who": 0, "kind": power() }] },
    });
    assert_eq!(run(&scenario, 0).failure().unwrap().property, "log_order");
}

#[test]
fn a_power_failure_does_not_excuse_what_only_a_wipe_gives_up() {
    let scenario = json!({
        "seedstorm": 1, "protocol": "raft", "bug": "no-log-check", "on_violation": "count",
        "workload": { "clients": 3, "ops": 300 }, "disk": { "sync": "10ms" },
        "faults": {
            "power": { "every": "1s", "down": "100ms" },
            "wipe": { "every": "1h", "down": "1s" },
            "partition": { "every": "2s", "lasts": "1s" },
        },
    });
    assert_eq!(run(&scenario, 9).failure().unwrap().property, "leader_completeness");
}

#[test]
fn a_write_stays_deleted_when_rival_tombstones_are_forgotten() {
    let mut scenario: Value = serde_json::from_str(include_str!("../../scenarios/ring/short-tombstones.json")).unwrap();
    scenario["params"] = json!({ "tombstones": "none", "ttl": "1s", "versions": "vectors", "sloppy": false });
    scenario["faults"] = json!({
        "power": { "every": "2s", "down": ["0ms", "500ms"] },
        "crash": { "every": "2s", "down": ["0ms", "1s"] },
        "partition": { "every": "3s", "lasts": "1s" },
    });
    assert_eq!(run(&scenario, 87).failure(), None);
}

#[test]
fn a_process_that_crashes_loses_nothing_that_the_operating_system_has() {
    for protocol in ["raft", "primary_backup"] {
        let outcome = run(&steady_writes(protocol, &json!("never"), &json!({ "kill": {} })), 0);
        assert_eq!(ratio(&outcome, "lost_writes").0, 0, "{protocol}");
    }
}

#[test]
fn without_counting_the_run_stops_at_the_first_rule_that_breaks() {
    let mut scenario = steady_writes("raft", &json!("never"), &power());
    let first = run(&scenario, 0).counted.remove(0).first;
    scenario["on_violation"] = "stop".into();
    let outcome = run(&scenario, 0);
    assert_eq!((first.property.as_str(), first.at), ("committed_durable", outcome.ended_at));
    assert_eq!(outcome.violation, Some(first));
}

#[test]
fn an_expected_violation_is_one_although_it_is_given_up() {
    let mut scenario = steady_writes("raft", &json!("never"), &power());
    scenario["expect"] = json!({ "violates": "leader_completeness" });
    assert_eq!(run(&scenario, 0).failure().unwrap().property, "leader_completeness");
}

#[test]
fn a_run_that_is_stopped_early_shows_what_will_fail_it() {
    let mut scenario = steady_writes("raft", &json!("never"), &power());
    scenario["expect"] = json!({ "violates": "committed_durable" });
    let mut sim = sim::<Raft>(&scenario.to_string(), 0);
    sim.run_until(seedstorm::time::Time::ZERO + Span::ms(4_000));
    assert_eq!(sim.violation().unwrap().property, "committed_durable");
}

#[test]
fn what_settings_give_up_are_properties_of_the_protocol() {
    let never = json!({ "sync": "never" });
    let cases = [
        ("raft", never.clone()),
        ("coordination", json!({ "service": never, "fenced": false, "nonces": false })),
        (
            "primary_backup",
            json!({ "monitor": never, "sync": "never", "fenced": false, "replication": "asynchronous" }),
        ),
        ("ring", json!({ "monitor": never, "read": 1, "write": 1, "versions": "clock", "tombstones": "none" })),
    ];
    for (protocol, params) in cases {
        let mut scenario = default_scenario(protocol);
        (scenario["params"], scenario["faults"]) = (params, json!({ "wipe": { "every": "5s", "down": "1s" } }));
        let document = Document::parse(&scenario.to_string()).unwrap();
        let runner = runner_for(BUILT_IN, &document).unwrap();
        let given_up = runner.given_up(&prepare(runner, &document, Seed(0)).unwrap().0);
        assert!(
            given_up.iter().any(|it| it.setting.ends_with(".sync") && !it.after_data_loss.is_empty()),
            "{protocol}"
        );
        // The monitors run Raft.
        let known = [runner.properties(), ProtocolRunner::<Raft>::NEW.properties()].concat();
        for name in given_up.iter().flat_map(|it| [&it.properties, &it.after_data_loss, &it.after_disk_loss]).flatten()
        {
            assert!(known.iter().any(|property| property.name == *name), "{protocol}: {name}");
        }
    }
}

#[test]
fn the_last_primary_serves_again_if_all_servers_lag_too_far() {
    let mut scenario = steady_writes("primary_backup", &json!("never"), &power());
    scenario["params"]["max_lag"] = 1.into();
    let outcome = run(&scenario, 0);
    assert_eq!((outcome.failure(), ratio(&outcome, "lost_writes").0), (None, 18));
}

#[test]
fn a_majority_that_has_lost_its_disks_can_lose_everything() {
    let mut scenario = steady_writes("raft", &json!("each_write"), &json!({ "wipe": {} }));
    // The third node has all writes, but is down until the others have elected a leader.
    scenario["faults"]["timeline"][2]["kind"] = power();
    scenario["faults"]["timeline"][2]["lasts"] = "2s".into();
    let outcome = run(&scenario, 0);
    assert_eq!(ratio(&outcome, "lost_writes").0, 18);
    let Reading::Waits(waits) = reading(&outcome, "time_to_majority_loss") else { panic!() };
    assert_eq!(waits.ended, [Span::ms(4800)]);
}

/// The measure goes by commits, and this test by what clients were told and by the last leader's log.
#[test]
fn the_writes_that_are_counted_as_lost_are_those_that_clients_miss() {
    let mut scenario: Value = serde_json::from_str(include_str!("../../scenarios/raft/unsynced.json")).unwrap();
    scenario["params"]["snapshot_every"] = Value::Null;
    let (mut counted, mut missed) = (0, 0);
    for seed in 0..scaled(80) {
        let mut sim = sim::<Raft>(&scenario.to_string(), seed);
        while sim.step() {}
        let log = sim.node(sim.leader().unwrap().0).unwrap().raft().log;
        let there: BTreeSet<OpId> = (1..=log.last().index).filter_map(|at| log.entry(at)?.command().id()).collect();
        let told = sim.history().operations.iter().filter(|it| !it.op.is_read() && it.reply.is_some());
        missed += told.filter(|it| !there.contains(&it.id)).count() as u64;
        counted += ratio(&sim.outcome(), "lost_writes").0;
    }
    assert!(missed > 100 && counted.abs_diff(missed) * 10 < missed, "{counted} counted, {missed} missed");
}

/// Properties and protocols must also cope with what follows a violation.
#[test]
fn counting_hides_no_bug_and_changes_no_run() {
    for runner in BUILT_IN {
        let mut scenario = default_scenario(runner.name());
        scenario["settle"] = "0s".into();
        let mut counting = scenario.clone();
        counting["on_violation"] = "count".into();
        assert_eq!(run(&counting, 0).digest, run(&scenario, 0).digest, "{}", runner.name());
        for (seed, bug) in (0..).zip(runner.bugs()).take(scaled(40) as usize / 2) {
            (scenario["bug"], counting["bug"]) = (bug.name.into(), bug.name.into());
            let (stopped, counted) = (run(&scenario, seed), run(&counting, seed));
            assert_eq!(counted.failure(), stopped.failure(), "{}: {}", runner.name(), bug.name);
            assert!(counted.ending != Ending::Safety || counted.ended_at >= stopped.ended_at);
        }
    }
}

#[test]
fn a_deleted_value_returns_if_a_copy_is_away_for_longer_than_tombstones_stay() {
    let script = [("1s", "write k1 v"), ("3s", "delete k1"), ("4s", "read k1"), ("9s", "read k1")];
    let script = script.map(|(at, op)| json!({ "at": at, "client": 0, "op": op, "to": 1 }));
    for versions in ["vectors", "clock"] {
        for (tombstones, returns) in
            [(json!("forever"), 0), (json!({ "for": "5s" }), 0), (json!({ "for": "1s" }), 1), (json!("none"), 1)]
        {
            let scenario = json!({
                "seedstorm": 1, "protocol": "ring", "nodes": { "monitor": 1, "member": 3 },
                "params": { "versions": versions, "tombstones": tombstones, "ttl": "1min" },
                "workload": { "clients": 1, "stands": "apart", "script": script },
                "faults": { "timeline": [{ "id": "away", "at": "2s", "lasts": "4s", "who": 3, "kind": power() }] },
            });
            let mut sim = sim::<Ring>(&scenario.to_string(), 0);
            sim.run_until(seedstorm::time::Time::ZERO + Span::ms(9_900));
            let is_remembered = !sim.disk(NodeId(1)).entries.is_empty();
            assert_eq!(is_remembered, returns == 1 || tombstones == "forever", "{versions}, {tombstones}");
            let outcome = sim.run();
            assert_eq!(outcome.failure(), None, "{versions}, {tombstones}");
            assert_eq!(ratio(&outcome, "deleted_reads").0, returns, "{versions}, {tombstones}");
        }
    }
}

#[test]
fn callers_without_jitter_return_together_and_are_turned_away_again() {
    let sweep: Value = serde_json::from_str(include_str!("../../scenarios/sweeps/jitter.json")).unwrap();
    let [failed_with, failed_without] = [true, false].map(|jitter| {
        let mut scenario = sweep["scenario"].clone();
        (scenario["seedstorm"], scenario["params"]["users"]["jitter"]) = (1.into(), jitter.into());
        let (good, all) = ratio(&sim::<Service>(&scenario.to_string(), 0).run(), "goodput_share");
        all - good
    });
    assert!(failed_without > 2 * failed_with, "{failed_without} and {failed_with}");
}

#[test]
fn clients_without_jitter_are_answered_at_the_same_instant() {
    for jitter in [true, false] {
        let script: Vec<Value> = (0..5).map(|n| json!({ "at": "0s", "client": n, "op": "get k0", "to": 1 })).collect();
        let scenario = json!({
            "seedstorm": 1, "protocol": "primary_backup", "nodes": { "monitor": 1, "server": 2 }, "settle": "0s",
            "params": { "no_failover": [2] }, "network": { "latency": "1ms" },
            "workload": { "clients": 5, "stands": "apart", "jitter": jitter, "attempts": 50, "script": script },
        });
        let mut sim = sim::<PrimaryBackup>(&scenario.to_string(), 0);
        while sim.step() {}
        let ends: BTreeSet<_> = sim.history().operations.iter().map(|it| it.returned.unwrap().0).collect();
        assert_eq!(ends.len(), if jitter { 5 } else { 1 });
    }
}
