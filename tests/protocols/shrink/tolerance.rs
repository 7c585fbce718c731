//! Shrinks failures in scenarios at the edge of what a protocol tolerates. The result must be no harsher than the
//! scenario, and must pass once the mistake is fixed.
//!
//! The search checks each candidate without an injected bug, which it cannot do for a real one. So some mistakes here
//! are wrong settings, of which it knows nothing.

use seedstorm::campaign::Job;
use seedstorm::fault::{Fault, FaultEntry};
use seedstorm::rng::Seed;
use seedstorm::runner::BUILT_IN;
use seedstorm::scenario::{Document, Reproducer, Scenario};
use seedstorm::shrink::{NoListener, ShrinkBudget, shrink, text};
use seedstorm::time::Span;
use serde_json::{Value, json};

use super::{NEVER_STOPPED, SMALL_BUDGET, outcome_of, reproducer};

/// Compares a shrunk scenario with the original run, independently of the shrinker's own rules.
pub(super) fn assert_no_harsher(shrunk: &Scenario, original: &Reproducer) {
    let (stated, file) = (&original.scenario, text(shrunk));
    assert!(shrunk.network.latency.upper() <= stated.network.latency.upper(), "a longer latency: {file}");
    assert!(shrunk.disk.sync.upper() <= stated.disk.sync.upper(), "a slower disk: {file}");
    assert!([stated.settle, Some(Span::ZERO)].contains(&shrunk.settle), "another time to recover: {file}");
    let drawn = |entry: &FaultEntry| original.plan.timeline.iter().find(|drawn| drawn.id == entry.id).unwrap();
    let begins_during = |one: &FaultEntry, other: &FaultEntry| {
        (other.at.unwrap()..=other.at.unwrap() + other.lasts.unwrap_or_default()).contains(&one.at.unwrap())
    };
    let overlap = |one: &FaultEntry, other: &FaultEntry| begins_during(one, other) || begins_during(other, one);
    for entry in &shrunk.faults.timeline {
        match (&entry.kind, &drawn(entry).kind) {
            (Fault::Delay { by, .. }, Fault::Delay { by: was, .. }) => {
                assert!(by.upper() <= was.upper(), "a longer delay: {file}");
            }
            (Fault::Loss { odds, .. }, Fault::Loss { odds: was, .. }) => assert!(odds == was, "more loss: {file}"),
            _ => {}
        }
        for other in shrunk.faults.timeline.iter().filter(|other| other.sequence() == entry.sequence()) {
            assert!(!overlap(entry, other) || overlap(drawn(entry), drawn(other)), "faults that add up: {file}");
        }
        assert!(entry.lasts <= drawn(entry).lasts, "a longer fault: {file}");
    }
}

/// Returns the scenario with these top-level settings replaced.
fn with(mut scenario: Value, settings: &Value) -> Value {
    scenario.as_object_mut().unwrap().extend(settings.as_object().unwrap().clone());
    scenario
}

/// Shrinks the first failure that a mistake causes in a correct scenario, and runs the written file without it.
fn check(correct: &Value, mistake: &Value) {
    let document = Document::parse(&with(correct.clone(), mistake).to_string()).unwrap();
    let job = Job::new(BUILT_IN, document).unwrap();
    let failed = (0..200).find_map(|seed| reproducer(&job, Seed(seed))).expect("a seed fails");
    let file = text(&shrink(job.runner, &failed, BUDGET, &NEVER_STOPPED, &NoListener).unwrap().scenario);
    let shrunk = Document::parse(&file).unwrap().resolve(Seed(0)).unwrap();
    assert!(outcome_of(&job, &shrunk).failure().is_some(), "it passes before the fix: {file}");

    // A fix may only postpone an invented failure, so the run is longer. It is also repeated with other draws.
    let params = correct["params"].as_object().unwrap().clone();
    let mut fixed = Scenario { bug: None, params, run_for: shrunk.run_for.times(2), ..shrunk.clone() };
    for seed in (0..10).map(Seed) {
        assert!(outcome_of(&job, &fixed).failure().is_none(), "it fails after the fix: {}", text(&fixed));
        (fixed.faults.seeds.network, fixed.faults.seeds.node) = (Some(seed), Some(seed));
    }
    assert_no_harsher(&shrunk, &failed);
}

const BUDGET: ShrinkBudget = ShrinkBudget { runs: 3_000, tries: 5, ..SMALL_BUDGET };

/// The settings of a detector that waits this long for a heartbeat.
fn shift(shift: &str) -> Value {
    json!({ "params": { "detector": { "passive": { "every": "100ms", "shift": shift } }, "longest_delay": "199ms" } })
}

/// A scenario whose detector tolerates a delay of 199 ms, but not of 200 ms.
fn detector(settings: &Value) -> Value {
    let scenario = json!({ "seedstorm": 1, "protocol": "heartbeat", "nodes": 2, "network": { "latency": "1ms" },
                           "checks": ["strong_accuracy"], "run_for": "5s" });
    with(with(scenario, &shift("199500us")), settings)
}

#[test]
fn a_delay_is_not_rounded_up() {
    let faults = json!({ "faults": { "delay": { "every": "500ms", "lasts": ["100ms", "1s"], "by": "198ms" } } });
    check(&detector(&faults), &shift("150ms"));
}

#[test]
fn a_latency_is_not_rounded_up() {
    check(&detector(&json!({ "network": { "latency": ["196ms", "199ms"] } })), &shift("150ms"));
}

#[test]
fn a_duration_is_not_rounded_up() {
    let clog = json!({ "every": "500ms", "lasts": "198ms", "shapes": ["isolate"] });
    check(&detector(&json!({ "nodes": 3, "faults": { "clog": clog } })), &shift("150ms"));
}

#[test]
fn fast_links_do_not_get_the_latency_of_a_slow_network() {
    let links = json!([{ "from": 0, "to": 1, "latency": "199ms" }, { "from": 1, "to": 0, "latency": "199ms" }]);
    check(&detector(&json!({ "network": { "latency": "300ms", "links": links } })), &shift("150ms"));
}

#[test]
fn a_loss_rate_does_not_grow() {
    let faults = json!({ "faults": { "loss": { "every": "500ms", "lasts": "1s", "odds": "2%" } } });
    check(&detector(&faults), &shift("50ms"));
}

#[test]
fn the_time_to_recover_is_not_cut_short() {
    let settings = json!({ "network": { "latency": "190ms" }, "run_for": "200ms", "settle": "10s" });
    check(&detector(&settings), &shift("150ms"));
}

#[test]
fn a_paused_detector_stays_within_its_longest_delay() {
    let pause = json!({ "every": "500ms", "lasts": "198ms", "strike": "between" });
    let settings = json!({ "nodes": 3, "network": { "latency": "198ms" }, "faults": { "pause": pause } });
    check(&detector(&settings), &json!({ "bug": "own-pause" }));
}

#[test]
fn clocks_drift_no_more_than_a_lease_tolerates() {
    let scenario = serde_json::from_str(include_str!("../../../scenarios/raft/lease-bound.json")).unwrap();
    check(&scenario, &json!({ "bug": "no-drift-margin" }));
}

#[test]
fn messages_stay_within_the_timeouts_of_three_phase_commit() {
    let scenario = serde_json::from_str(include_str!("../../../scenarios/three_phase/tight.json")).unwrap();
    let settings = json!({ "network": { "latency": ["4600us", "4900us"] }, "settle_delay": "4900us" });
    check(&with(scenario, &settings), &json!({ "bug": "recovered-takes-part" }));
}
