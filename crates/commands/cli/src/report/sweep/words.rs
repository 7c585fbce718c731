//! The words for protocols and settings in the reports of a sweep.

use crate::settings::{PlainFault, REPAIR, fault_kind};
use crate::sweep::design::Design;
use seedstorm_campaign::runner::PROGRAM;
use seedstorm_campaign::shipped;

/// The name of a protocol in a sentence.
pub(super) fn protocol_words(name: &str) -> &str {
    match shipped::protocol_name(name) {
        "heartbeat" => "Heartbeats",
        "multi_paxos" => "Multi-Paxos",
        "paxos" => "Paxos",
        "primary_backup" => "Primary-backup",
        "raft" => "Raft",
        "three_phase" => "Three-phase commit",
        "two_phase" => "Two-phase commit",
        other => other,
    }
}

/// The protocol of a sweep, unless that varies or its nodes are unmodified binaries.
pub(super) fn protocol(design: &Design) -> Option<&str> {
    protocol_among(design, &|_, _| true)
}

/// The same for some points of the grid. `is_shown` gets the number of an axis and of its point.
pub(super) fn protocol_among<'a>(design: &'a Design, is_shown: &dyn Fn(usize, usize) -> bool) -> Option<&'a str> {
    let mut protocols = vec![&design.scenario["protocol"]];
    for (n, axis) in design.vary.iter().enumerate().filter(|(_, axis)| axis.paths().any(|path| path == "protocol")) {
        let shown = axis.points.iter().enumerate().filter(|&(point, _)| is_shown(n, point));
        protocols = shown.map(|(_, point)| point.set.get("protocol").unwrap_or(&design.scenario["protocol"])).collect();
    }
    protocols.dedup();
    let [only] = protocols[..] else { return None };
    only.as_str().filter(|&name| name != PROGRAM).map(protocol_words)
}

/// What an axis varies, such as "time between crashes" for `faults.crash.every`.
pub(super) fn axis_words(design: &Design, name: &str) -> String {
    // The name of an axis that changes several settings is the user's own.
    if !design.vary.iter().any(|axis| axis.name == name && axis.is_one_setting()) {
        return name.to_owned();
    }
    match design.plain_fault(name) {
        Some(PlainFault::Crashes | PlainFault::Partitions) => format!("{name} per minute"),
        Some(PlainFault::Loss) => "message loss".to_owned(),
        Some(PlainFault::Delay) => "added delay".to_owned(),
        None if design.application.is_some() => name.to_owned(),
        None => setting_words(name),
    }
}

fn setting_words(path: &str) -> String {
    let faults = fault_kind(path).map(|kind| match kind {
        "crash" => "crashes".to_owned(),
        "kill" | "pause" | "partition" | "delay" => format!("{kind}s"),
        other => format!("{} faults", other.replace('_', " ")),
    });
    match (faults, path.rsplit('.').next(), path) {
        (Some(faults), Some("every"), _) => format!("time between {faults}"),
        (Some(faults), Some("lasts" | "down"), _) => format!("duration of {faults}"),
        (Some(faults), Some("by" | "odds"), _) => format!("size of {faults}"),
        (.., REPAIR) => "repair time".to_owned(),
        (.., "network.loss") => "message loss".to_owned(),
        (.., "network.duplicate") => "duplicated messages".to_owned(),
        (.., "disk.sync") => "disk sync time".to_owned(),
        (.., "run_for") => "length of the run".to_owned(),
        (.., "workload.clients") => "clients".to_owned(),
        (.., "workload.ops") => "operations".to_owned(),
        _ => {
            let inner = ["params.", "faults."].into_iter().find_map(|section| path.strip_prefix(section));
            inner.unwrap_or(path).replace("workload.", "client.").replace(['.', '_'], " ")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_become_words() {
        let paths = ["faults.crash.every", "faults.disk_full.lasts", "params.election_timeout", "workload.timeout"];
        let words = ["time between crashes", "duration of disk full faults", "election timeout", "client timeout"];
        assert_eq!(paths.map(setting_words), words);
    }
}
