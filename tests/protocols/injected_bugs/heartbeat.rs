//! Bugs of failure detectors. Most of them show only if one particular kind of fault happens and no other.

use super::{Profile, violated_properties};

pub(crate) const PROFILE: Profile = Profile {
    protocol: "heartbeat",
    scenario: include_str!("../../../scenarios/heartbeat/default.json"),
    seeds: &[
        ("never-again", 0, "eventual_strong_accuracy"),
        ("never-again", 16, "eventual_weak_accuracy"),
        ("unheard-is-well", 18, "weak_completeness"),
        ("unheard-is-well", 90, "strong_completeness"),
    ],
    found_within: &[
        ("never-again", 20),      // 1,104, from seed 0 on
        ("unheard-is-well", 300), // 62, from seed 18 on
    ],
    of_liveness: &[],
};

pub(crate) const PAUSES: Profile = Profile {
    scenario: include_str!("../../../scenarios/heartbeat/pauses.json"),
    seeds: &[("own-pause", 1, "strong_accuracy")],
    found_within: &[("own-pause", 10)], // 3,914, from seed 0 on
    ..PROFILE
};

pub(crate) const LATE: Profile = Profile {
    scenario: include_str!("../../../scenarios/heartbeat/late.json"),
    seeds: &[("stale-beat", 0, "detection_bound")],
    found_within: &[("stale-beat", 10)], // 3,967, from seed 0 on
    ..PROFILE
};

pub(crate) const OUTAGES: Profile = Profile {
    scenario: include_str!("../../../scenarios/heartbeat/outages.json"),
    seeds: &[("outage-learned", 2, "detection_bound"), ("outage-learned", 857, "strong_completeness")],
    found_within: &[("outage-learned", 20)], // 2,322, from seed 2 on
    ..PROFILE
};

pub(crate) const ONE_WAY: Profile = Profile {
    scenario: include_str!("../../../scenarios/heartbeat/hybrid-one-way.json"),
    seeds: &[("one-channel", 0, "strong_accuracy")],
    found_within: &[("one-channel", 5)], // all
    ..PROFILE
};

/// One node is paused. The others may suspect it, but it must not suspect all of them.
const ONE_PAUSED: &str = r#"{
    "seedstorm": 1, "protocol": "heartbeat", "nodes": 4,
    "network": { "latency": ["1ms", "20ms"] },
    "faults": { "timeline": [
        { "id": "pause", "at": "1s", "lasts": "2s", "kind": { "pause": {} }, "who": 0 } ] },
    "checks": ["weak_accuracy"],
    "run_for": "5s"
}"#;

#[test]
fn a_resumed_node_that_suspects_all_others_violates_weak_accuracy() {
    let tally = PAUSES.check(ONE_PAUSED, Some("own-pause")).tally(1);
    assert_eq!(violated_properties(&tally), ["weak_accuracy"]);
    PAUSES.check(ONE_PAUSED, None).seeds(20);
}
