//! Correct protocols pass under pauses at the limit of what they tolerate, and in scripted scenarios.

use seedstorm::campaign::{Check, Tally};
use seedstorm::runner::{BUILT_IN, runner_for};
use seedstorm::scenario::Document;
use serde_json::{Value, json};

use crate::scaled;

fn check(scenario: &str) -> Check {
    let document = Document::parse(scenario).unwrap_or_else(|error| panic!("{error}"));
    Check::new(runner_for(BUILT_IN, &document).unwrap(), document).unwrap_or_else(|error| panic!("{error}"))
}

fn assert_holds(scenario: &Value, seeds: u64) -> Tally {
    let tally = check(&scenario.to_string()).tally(seeds);
    assert!(tally.findings.is_empty(), "{scenario}: {:?}", tally.findings);
    tally
}

/// Node 0 watches two others and is paused often. Round trips jump between 2 ms and 398 ms.
fn paused_watcher(detector: &Value, strike: &str) -> Value {
    json!({
        "seedstorm": 1, "protocol": "heartbeat", "nodes": 3,
        "params": { "detector": detector, "topology": "star", "longest_delay": "199ms" },
        "network": { "latency": "1ms" },
        "faults": {
            "delay": { "every": "500ms", "lasts": ["100ms", "1s"], "shapes": ["all"], "by": "198ms" },
            "pause": { "every": "200ms", "lasts": ["1ms", "300ms"], "strike": strike, "who": 0 }
        },
        "checks": ["strong_accuracy", "weak_accuracy", "detection_bound"],
        "run_for": "15s"
    })
}

fn active(every: &str) -> Value {
    json!({ "active": { "every": every, "timeout": "399ms" } })
}

/// A hybrid detector that depends on its pings, because delayed heartbeats miss their deadline.
fn hybrid() -> Value {
    json!({ "hybrid": { "every": "100ms", "shift": "10ms", "timeout": "399ms", "budget": 60 } })
}

#[test]
fn a_paused_watcher_gives_each_ping_its_whole_timeout() {
    for detector in [active("30ms"), active("100ms"), active("398ms"), hybrid()] {
        for strike in ["between", "inside"] {
            let tally = assert_holds(&paused_watcher(&detector, strike), scaled(80));
            assert!(!tally.facts.contains_key("suspected"), "{detector}, {strike}");
        }
    }
}

#[test]
fn a_paused_watcher_still_notices_crashes_in_time() {
    for detector in [active("100ms"), active("500ms"), hybrid()] {
        let mut scenario = paused_watcher(&detector, "either");
        scenario["faults"]["kill"] = json!({ "every": "1s", "down": ["0ms", "3s"], "who": 1 });
        assert!(assert_holds(&scenario, scaled(80)).facts.contains_key("suspected"), "{detector}");
    }
}

#[test]
fn only_a_pause_inside_a_turn_defeats_a_timeout_of_one_period() {
    for (strike, is_defeated) in [("between", false), ("inside", true)] {
        let tally = assert_holds(&paused_watcher(&active("399ms"), strike), scaled(80));
        assert_eq!(tally.facts.contains_key("suspected"), is_defeated, "{strike}");
    }
}

#[test]
fn pauses_inside_turns_do_not_excuse_a_timeout_below_the_round_trip() {
    let scenario = paused_watcher(&json!({ "active": { "every": "100ms", "timeout": "390ms" } }), "inside");
    let tally = check(&scenario.to_string()).tally(20);
    assert!(tally.failures() > 0);
}

#[test]
fn an_estimate_may_include_a_long_pause_of_the_sender() {
    let scenario = json!({
        "seedstorm": 1, "protocol": "heartbeat", "nodes": 3,
        "params": { "detector": { "passive": { "clocks": "estimated", "window": 2 } }, "topology": "star" },
        "network": { "latency": "1ms" },
        "faults": { "timeline": [
            { "id": "pause", "at": "950ms", "lasts": "10s", "who": 1, "kind": { "pause": { "strike": "inside" } } },
            { "id": "stop", "at": "11150ms", "who": 1, "kind": { "retire": {} } }
        ] },
        "checks": ["detection_bound"],
        "run_for": "12s"
    });
    assert_holds(&scenario, 1);
}

/// With equal election timeouts, split votes in seeds 12500 and 5550022 outlast the partition.
#[test]
fn the_scripted_membership_change_is_always_overwritten() {
    let check = check(include_str!("../../scenarios/raft/overwritten-change.json"));
    for seed in (0..scaled(80)).chain([12_500, 5_550_022]) {
        let tally = check.clone().from(seed).tally(1);
        assert!(tally.findings.is_empty(), "seed {seed}: {:?}", tally.findings);
        for fact in ["change_begun", "truncated", "handed_over", "read_served"] {
            assert!(tally.facts.contains_key(fact), "seed {seed}: no {fact}");
        }
    }
}
