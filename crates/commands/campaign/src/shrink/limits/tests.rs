//! Each limit, with a change that it allows and one that it rejects.

use serde_json::{Value, json};

use super::*;
use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_base::time::Time;
use seedstorm_kernel::scenario::Document;
use seedstorm_model::fault::SharedBoot;

fn scenario(settings: Value) -> Scenario {
    let mut value = json!({ "seedstorm": 1, "protocol": "raft", "nodes": 5 });
    value.as_object_mut().unwrap().extend(settings.as_object().unwrap().clone());
    Document::parse(&value.to_string()).unwrap().resolve(Seed(0)).unwrap()
}

/// The plan of a scenario whose boot phase takes one second.
fn plan(scenario: &Scenario) -> FaultPlan {
    FaultPlan {
        timeline: scenario.faults.timeline.clone(),
        boot: Some(SharedBoot { until: Time::ZERO + Span::secs(1), seed: Seed(0) }),
        ..FaultPlan::without_faults(Seeds::derive(Seed(0)))
    }
}

/// Faults count as scripted if their id begins with that word.
fn allows(old: Value, new: Value) -> bool {
    let old = scenario(old);
    let mut stated = old.faults.clone();
    stated.timeline.retain(|entry| entry.id.starts_with("scripted"));
    Limits::new(&old, &stated, &["a", "b"]).allow(&scenario(new), &old, &plan(&old))
}

#[track_caller]
fn check<T: Copy>([original, allowed, rejected]: [T; 3], settings: impl Fn(T) -> Value) {
    assert!(allows(settings(original), settings(allowed)), "{} is rejected", settings(allowed));
    assert!(!allows(settings(original), settings(rejected)), "{} is allowed", settings(rejected));
}

fn timeline(entries: &[Value]) -> Value {
    json!({ "faults": { "timeline": entries } })
}

fn fault(id: &str, at: &str, kind: Value) -> Value {
    json!({ "id": id, "at": at, "lasts": "1s", "who": 0, "kind": kind })
}

fn pause(id: &str, at: &str) -> Value {
    fault(id, at, json!({ "pause": {} }))
}

#[test]
fn the_environment_gets_no_worse() {
    check(["198ms", "100ms", "200ms"], |most| json!({ "network": { "latency": ["1ms", most] } }));
    check(["2ms", "3ms", "1ms"], |least| json!({ "network": { "latency": [least, "9ms"] } }));
    check(["198ms", "100ms", "200ms"], |most| json!({ "disk": { "sync": ["1ms", most] } }));
    check(["198ms", "100ms", "200ms"], |most| json!({ "node": { "service": ["1ms", most] } }));
    check(["1%", "0%", "2%"], |odds| json!({ "network": { "loss": odds } }));
    check(["1%", "0%", "2%"], |odds| json!({ "network": { "duplicate": odds } }));
    check([true, true, false], |fifo| json!({ "network": { "fifo": fifo } }));
    check([99, 0, 100], |ppm| json!({ "clock": { "drift_ppm": ppm } }));
    check(["9ms", "0ms", "10ms"], |offset| json!({ "clock": { "offset": offset } }));
    check(["10s", "0s", "1s"], |settle| json!({ "settle": settle }));
    check(["49ms", "49ms", "50ms"], |heartbeat| json!({ "params": { "heartbeat": heartbeat } }));
}

#[test]
fn links_and_zones_keep_settings_that_are_better_than_those_of_the_network() {
    let plain = json!({ "network": { "latency": "5ms", "loss": "5%", "zones": { "a": [0], "b": [1] } } });
    for (setting, value, may_be_removed) in [
        ("links", json!([{ "from": 0, "to": 1, "latency": "9ms", "loss": "9%" }]), true),
        ("links", json!([{ "from": 0, "to": 1, "latency": "1ms" }]), false),
        ("links", json!([{ "from": 0, "to": 1, "loss": "0%" }]), false),
        ("links", json!([{ "from": 0, "to": 1, "fifo": true }]), false),
        ("zone_latency", json!({ "a": { "b": "9ms" } }), true),
        ("zone_latency", json!({ "a": { "b": "1ms" } }), false),
    ] {
        let mut old = plain.clone();
        old["network"][setting] = value.clone();
        assert_eq!(allows(old, plain.clone()), may_be_removed, "{value}");
    }
}

#[test]
fn fixed_messages_are_neither_later_nor_out_of_order() {
    let fixed = |fate: Value| json!({ "messages": [{ "from": 0, "to": 1, "kind": "vote", "fate": fate }] });
    check(["198ms", "190ms", "200ms"], |delay| json!({ "faults": fixed(json!({ "deliver": delay })) }));
    check(["198ms", "190ms", "200ms"], |delay| json!({ "faults": fixed(json!({ "twice": ["1ms", delay] })) }));
    let faults = [json!({}), fixed(json!("drop")), fixed(json!({ "deliver": "5ms" }))];
    check(faults.each_ref(), |faults| json!({ "network": { "fifo": true }, "faults": faults }));
}

#[test]
fn the_load_does_not_grow() {
    let load = |(clients, ops, every)| json!({ "workload": { "clients": clients, "ops": ops, "every": every } });
    check([(4, 100, "40ms"), (1, 25, "10ms"), (1, 25, "9ms")], load);
    check([(4, 100, "40ms"), (1, 4, "1ms"), (1, 5, "1ms")], load);
}

#[test]
fn a_fault_gets_no_worse() {
    let one = |kind| timeline(&[fault("a", "2s", kind)]);
    check(["198ms", "100ms", "200ms"], |most| one(json!({ "delay": { "links": {}, "by": ["0ms", most] } })));
    check(["5%", "5%", "100%"], |odds| one(json!({ "loss": { "links": {}, "odds": odds } })));
    check([Some("5ms"), Some("5ms"), None], |flaps| one(json!({ "partition": { "links": { "flaps": flaps } } })));
    let crash = |unsynced| one(json!({ "crash": { "unsynced": unsynced } }));
    assert!(allows(crash("prefix"), crash("none")) && !allows(crash("all"), crash("none")));
    check(["198ms", "0ms", "200ms"], |lasts| {
        timeline(&[json!({ "id": "a", "at": "2s", "lasts": lasts, "kind": { "pause": {} } })])
    });
}

#[test]
fn faults_move_only_to_times_that_the_scenario_could_draw() {
    check(["2s", "1s", "999ms"], |at| timeline(&[pause("pause-1", at)]));
    check(["3s", "3s", "2s"], |at| timeline(&[pause("scripted", at)]));
    let two = |second, at| timeline(&[pause("pause-1", "2s"), pause(second, at)]);
    check(["5s", "3001ms", "3s"], |at| two("pause-2", at));
    assert!(allows(two("pause.1-1", "5s"), two("pause.1-1", "2s")), "two sequences are independent");
    assert!(allows(two("pause-2", "2500ms"), two("pause-2", "2s")), "these faults already overlapped");
}

#[test]
fn scripted_faults_that_are_tied_to_anchors_stay_apart() {
    let two = |at| scenario(timeline(&[pause("scripted-a", "2s"), pause("scripted-b", at)]));
    let old = two("5s");
    let limits = Limits::new(&old, &old.faults, &["a"]);
    assert_eq!(["4s", "2500ms"].map(|at| limits.allow_run(&plan(&two(at)), &old, &plan(&old))), [true, false]);
}

#[test]
fn clock_errors_do_not_grow() {
    let jump = |n: &u32| {
        fault(&format!("scripted-{n}"), &format!("{n}s"), json!({ "jump": { "by": "9ms", "back": *n == 4 } }))
    };
    check::<&[u32]>([&[2, 4, 6], &[2, 4], &[2, 6]], |times| timeline(&times.iter().map(jump).collect::<Vec<_>>()));
    let drift = |ppm: &i32| fault(&format!("scripted{ppm}"), "2s", json!({ "drift": { "ppm": ppm } }));
    check::<&[i32]>([&[30, -10], &[-10], &[30]], |rates| timeline(&rates.iter().map(drift).collect::<Vec<_>>()));
    check::<&[u32]>([&[0, 1], &[0, 1], &[0]], |who| {
        timeline(&[json!({ "id": "a", "at": "2s", "who": who, "kind": { "jump": { "by": "1s" } } })])
    });
}

#[test]
fn a_smaller_cluster_keeps_enough_disks() {
    let wiped = |nodes| json!({ "nodes": nodes, "faults": { "timeline": [fault("a", "2s", json!({ "wipe": {} }))] } });
    check([5, 3, 2], wiped);
    check([2, 2, 1], wiped);
}

#[test]
fn spares_and_other_groups_do_not_make_up_for_lost_disks() {
    check([5, 3, 2], |members| {
        let mut settings = timeline(&[fault("a", "2s", json!({ "wipe": {} }))]);
        settings["nodes"] = json!({ "a": { "members": members, "spare": 2 }, "b": 4 });
        settings
    });
}

#[test]
fn the_skew_between_clocks_does_not_grow() {
    let drift = |(who, ppm): (usize, &i32)| json!({ "id": format!("scripted-{who}"), "at": "2s", "who": who, "kind": { "drift": { "ppm": ppm } } });
    let drifts = |rates: &[i32]| timeline(&rates.iter().enumerate().map(drift).collect::<Vec<_>>());
    check::<&[i32]>([&[20, 20, 20, 20, 16], &[], &[20]], drifts);
    assert!(allows(drifts(&[20, 16]), drifts(&[20])), "other clocks were already untouched");
}

#[test]
fn only_a_stated_trigger_fixes_the_delay_and_the_time_of_a_fault() {
    let random = json!({ "pause": { "every": "1s", "lasts": "1s", "after": { "fact": "line ack", "plus": "400ms" } } });
    let timed = |id, at| json!({ "faults": { "also": [random], "timeline": [pause(id, at)] } });
    let waiting = |id, plus| {
        let mut settings = timed(id, "2s");
        settings["faults"]["timeline"][0]["after"] = json!({ "fact": "line ack", "plus": plus });
        settings
    };
    for (id, is_free) in [("scripted", false), ("pause.1-1", false), ("pause.1-n0-1", false), ("pause-1", true)] {
        let allows_delay = |plus| allows(waiting(id, "400ms"), waiting(id, plus));
        assert_eq!(["0s", "400ms", "1s"].map(allows_delay), [is_free, true, is_free], "{id}");
        assert_eq!(allows(timed(id, "3s"), timed(id, "2s")), is_free, "{id}");
    }
}
