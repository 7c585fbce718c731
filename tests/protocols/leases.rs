//! Lease reads are fresh as long as clocks drift no more than the leases allow for. A larger drift leads to a stale
//! read, which `fresh_reads` detects.

use seedstorm::campaign::{Check, Tally};
use seedstorm::runner::BUILT_IN;
use seedstorm::scenario::Document;

const DRIFT: &str = include_str!("../../scenarios/raft/lease-drift.json");

/// Runs this many seeds of a scenario, without any assertion.
fn run_seeds(scenario: &str, seeds: u64) -> Tally {
    let raft = BUILT_IN.iter().find(|runner| runner.name() == "raft").unwrap();
    let document = Document::parse(scenario).unwrap_or_else(|error| panic!("{error}"));
    Check::new(*raft, document).unwrap_or_else(|error| panic!("{error}")).tally(seeds)
}

/// Returns the scenario with one piece of its text replaced.
fn replace_piece(scenario: &str, piece: &str, other: &str) -> String {
    assert_eq!(scenario.matches(piece).count(), 1, "{piece}");
    scenario.replace(piece, other)
}

/// Returns the violated properties, and how often each was violated.
fn violated_properties(tally: &Tally) -> Vec<(&str, u64)> {
    tally.by_name().into_iter().map(|(name, (count, _))| (name, count)).collect()
}

const NO_VIOLATIONS: [(&str, u64); 0] = [];

#[test]
fn only_a_drift_beyond_the_stated_bound_leads_to_stale_reads() {
    let beyond = replace_piece(DRIFT, r#"{ "violates": "fresh_reads" }"#, r#""holds""#);
    let seeds = crate::scaled(40);
    let tally = run_seeds(&beyond, seeds);
    let violated = violated_properties(&tally);
    assert!(matches!(violated[..], [("fresh_reads", count)] if count >= seeds / 2), "{violated:?}");

    let within = replace_piece(&beyond, "[-300000, 300000]", "[-10000, 10000]");
    let tally = run_seeds(&within, seeds);
    assert_eq!(violated_properties(&tally), NO_VIOLATIONS, "the drift is within the stated bound");
    assert!(tally.facts["lease_read"] > 250 * seeds, "{:?}", tally.facts);
    // Reads that ask a majority each time do not depend on clocks, so the drift does no harm.
    let by_round = replace_piece(&beyond, r#""reads": "lease""#, r#""reads": "read_index""#);
    assert_eq!(violated_properties(&run_seeds(&by_round, seeds)), NO_VIOLATIONS);
    // If the stated bound covers the drift, the lease is shorter and correct.
    let stated = replace_piece(&beyond, r#""max_drift_ppm": 10000"#, r#""max_drift_ppm": 300000"#);
    let tally = run_seeds(&stated, seeds);
    assert_eq!(violated_properties(&tally), NO_VIOLATIONS);
    assert!(tally.facts["lease_read"] > 250 * seeds, "{:?}", tally.facts);
}

/// Returns a scenario in which messages and syncs take no time. n0 leads with a clock that is slow by `drift_ppm`; the
/// clocks of the others are fast by as much. n0 is cut off right after a heartbeat at 252.5 ms. The others elect n1 at
/// the instant at which n2's promise ends, around 401 ms. Around that instant, clients read from n0 all the time.
fn lease_near_its_end(drift_ppm: u32) -> String {
    let read = |n: u32| {
        let (us, client) = (400_900 + 2 * n, n % 100);
        format!(r#"{{ "at": "{us}us", "client": {client}, "op": "get k0", "to": 0 }}"#)
    };
    let draw =
        |node: u32, nth: u32, ms: u32| format!(r#"{{ "node": {node}, "life": 1, "nth": {nth}, "value": "{ms}ms" }}"#);
    let script: Vec<_> = (0..400).map(read).collect();
    let waits = (1..20).flat_map(|nth| [draw(1, nth, 150), draw(2, nth, 300)]);
    let draws: Vec<_> = [draw(0, 0, 150), draw(1, 0, 300), draw(2, 0, 300)].into_iter().chain(waits).collect();
    format!(
        r#"{{
            "seedstorm": 1, "protocol": "raft", "nodes": 3,
            "params": {{ "reads": "lease", "max_drift_ppm": 10000, "pre_vote": false }},
            "network": {{ "latency": "0ms" }}, "disk": {{ "sync": "0ms" }},
            "workload": {{ "kind": "kv", "clients": 100, "stands": "apart", "script": [ {} ] }},
            "faults": {{
                "timeline": [
                    {{ "id": "slow", "at": "0ms", "lasts": "1h", "who": 0, "kind": {{ "drift": {{ "ppm": -{drift_ppm} }} }} }},
                    {{ "id": "fast", "at": "0ms", "lasts": "1h", "who": [1, 2], "kind": {{ "drift": {{ "ppm": {drift_ppm} }} }} }},
                    {{ "id": "away", "at": "253ms", "lasts": "500ms", "who": 0, "kind": {{ "partition": {{ "links": {{ "shape": "isolate" }} }} }} }} ],
                "draws": [ {} ] }},
            "run_for": "1s"
        }}"#,
        script.join(", "),
        draws.join(", ")
    )
}

#[test]
fn a_lease_ends_in_time_at_the_drift_bound_and_too_late_just_beyond_it() {
    let tally = run_seeds(&lease_near_its_end(10_000), 1);
    assert_eq!(violated_properties(&tally), NO_VIOLATIONS, "at the bound");
    assert!(tally.facts["lease_read"] >= 70, "{:?}", tally.facts);
    assert_eq!(
        violated_properties(&run_seeds(&lease_near_its_end(10_100), 1)),
        [("fresh_reads", 1)],
        "one percent beyond the bound"
    );
}
