//! Says which variant of a textbook protocol a sweep has measured, since another one may give another answer.

use crate::settings::path_of;
use crate::sweep::axis::Axis;
use crate::sweep::design::{Design, is_part_of};
use seedstorm_kernel::scenario::setting::get;

/// For each protocol: the settings that choose a variant, what their defaults give, and a change that gives another.
const VARIANTS: [(&str, &[&str], &str, &str); 5] = [
    (
        "heartbeat",
        &["params.detector"],
        "the detector expects each heartbeat within a fixed time of its sending (300ms by default), so a longer delay \
         looks like a crash even if it is constant",
        "params.detector=phi",
    ),
    (
        "primary_backup",
        &["params.replication"],
        "replication is synchronous, so a failover loses no write",
        "params.replication=asynchronous",
    ),
    (
        "raft",
        &["params.pre_vote"],
        "Raft runs with pre-vote, so a node that was cut off does not depose the leader",
        "params.pre_vote=false",
    ),
    (
        "ring",
        &["params.copies", "params.read", "params.write"],
        "reads and writes wait for two of three copies, so they overlap",
        "params.read=1",
    ),
    (
        "two_phase",
        &["params.cooperative"],
        "participants of two-phase commit also ask each other for the decision",
        "params.cooperative=false",
    ),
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
    for (protocol, settings, default, other) in VARIANTS {
        if protocols.contains(protocol) && !settings.iter().any(is_chosen) {
            // The other protocols of a comparison do not have that setting.
            let advice = if protocols.len() == 1 { format!("; try also --set {other} --force") } else { String::new() };
            sentences.push(format!("{default}{advice}"));
        }
    }
    sentences
}
