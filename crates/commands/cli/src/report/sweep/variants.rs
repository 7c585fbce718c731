//! Says which variant of a textbook protocol a sweep has measured, since another one may give another answer.

use crate::settings::{TIMEOUT, path_of, random_faults};
use crate::sweep::axis::Axis;
use crate::sweep::design::{Design, is_part_of};
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::setting::get;

/// The variant of a protocol that its default settings give.
struct Variant {
    protocol: &'static str,
    /// The settings that choose a variant.
    settings: &'static [&'static str],
    /// The kind of fault under which the choice matters, unless it always does.
    fault: Option<&'static str>,
    about: &'static str,
    /// A change that gives another variant.
    other: &'static str,
}

const VARIANTS: [Variant; 5] = [
    Variant {
        protocol: "heartbeat",
        settings: &["params.detector"],
        fault: None,
        about: "the detector expects each heartbeat within a fixed time of its sending (300ms by default), so a longer \
            delay looks like a crash even if it is constant",
        other: "params.detector=phi",
    },
    Variant {
        protocol: "primary_backup",
        settings: &["params.replication"],
        fault: None,
        about: "replication is synchronous, so a write waits for the backup",
        other: "params.replication=asynchronous",
    },
    Variant {
        protocol: "raft",
        settings: &["params.pre_vote"],
        fault: Some("partition"),
        about: "Raft runs with pre-vote, so a node that was cut off does not depose the leader",
        other: "params.pre_vote=false",
    },
    Variant {
        protocol: "ring",
        settings: &["params.copies", "params.read", "params.write"],
        fault: None,
        about: "reads and writes wait for two of three copies, so their quorums overlap",
        other: "params.read=1",
    },
    Variant {
        protocol: "two_phase",
        settings: &["params.cooperative"],
        fault: Some("crash"),
        about: "participants of two-phase commit also ask each other for the decision",
        other: "params.cooperative=false",
    },
];

/// Returns a sentence for each protocol whose variant neither the scenario nor the command has chosen.
pub(super) fn sentences(design: &Design) -> Vec<String> {
    // A sweep with a purpose of its own says what it compares.
    if !design.about.is_empty() {
        return Vec::new();
    }
    let is_chosen = |setting: &&str| {
        let is_changed = design.vary.iter().flat_map(Axis::paths).any(|path| is_part_of(path_of(path), setting));
        is_changed || design.scenarios.values().chain([&design.scenario]).any(|it| get(it, setting).is_some())
    };
    let (protocols, mut sentences) = (design.protocols(), Vec::new());
    let last = design.last_scenario();
    for Variant { protocol, settings, fault, about, other } in VARIANTS {
        let matters = fault.is_none_or(|kind| random_faults(&last).contains(&kind));
        if protocols.contains(protocol)
            && !shipped::is_generated(protocol)
            && matters
            && !settings.iter().any(is_chosen)
        {
            // The other protocols of a comparison do not have that setting, and the other detector has no timeout.
            let has_timeout =
                protocol == "heartbeat" && design.vary.iter().flat_map(Axis::paths).any(|it| it == TIMEOUT);
            let advice = if protocols.len() == 1 && !has_timeout {
                format!("; try also --set {other} --force")
            } else {
                String::new()
            };
            sentences.push(format!("{about}{advice}"));
        }
    }
    sentences
}
