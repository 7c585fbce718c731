//! The faults of the level `cluster`, for replicated stores.
//!
//! They last long enough for the other nodes to elect a leader and to accept writes. With all kinds at once, a store
//! would hardly ever have a quorum, and a node that cannot restart would end every run. So the seeds take turns among
//! mixtures of a few kinds.

use seedstorm_base::ids::NodeSet;
use seedstorm_base::json;
use seedstorm_base::rng::{RandomSource, Seed};
use seedstorm_kernel::scenario::{Scenario, ScenarioError, parse_settings};
use seedstorm_model::fault::FaultPlan;
use serde_json::{Value, json};

use crate::presets::{aim, is_exposed};
use crate::settings::FaultLevel;
use crate::spec::{Application, Role, Service};
use crate::stored;

/// How many mixtures there are.
pub const MIXTURES: u64 = 7;
/// In one of this many runs, partitions also cut the links of the clients.
const CUTS_CLIENTS_EVERY: u64 = 5;

/// The faults of a mixture. The most productive ones come first.
fn mixture(number: u64) -> Value {
    let (isolate, mixed) = (&["isolate"], &["isolate", "isolate", "isolate", "one_way", "bridge", "link"]);
    let partition = |every: &str, shapes: &[&str]| json!({ "every": every, "lasts": ["1s", "4s"], "shapes": shapes });
    let restart = |every: &str| json!({ "every": every, "down": ["0ms", "100ms"] });
    // Slow links widen the moments between an election and the first commit.
    let delay = json!({ "every": "1ms", "lasts": "16s", "by": ["0ms", "40ms"], "shapes": ["all"] });
    match number {
        // A leader that is cut off goes on serving, and its log diverges.
        0 => json!({ "partition": partition("100ms", isolate) }),
        // All nodes restart while one of them is behind.
        1 => json!({ "power": restart("4s"), "partition": partition("300ms", isolate), "delay": delay }),
        // A node falls behind, gets a snapshot, and restarts from it.
        2 => json!({ "crash": { "every": "300ms", "down": ["500ms", "3s"] }, "power": restart("4s") }),
        // A leader wakes up, and does not know that it was deposed.
        3 => json!({ "pause": { "every": "1500ms", "lasts": ["1s", "8s"] }, "partition": partition("500ms", isolate) }),
        // What was acknowledged before its sync is lost.
        4 => json!({ "power": { "every": "2s", "down": ["0ms", "100ms"], "unsynced": "none" } }),
        // A node forgets its term or its vote while it is a part of a bare majority.
        5 => json!({ "kill": restart("1s"), "partition": partition("300ms", mixed), "delay": delay }),
        _ => json!({ "partition": partition("100ms", mixed), "delay": delay }),
    }
}

/// Replaces the level `cluster` with the faults of this seed. Returns whether the scenario has changed.
///
/// # Errors
/// A setting is invalid.
pub fn narrow(scenario: &mut Scenario, seed: Seed) -> Result<bool, ScenarioError> {
    let mut level = None;
    stored::edit(&mut scenario.params, |it| level = it.fault_level.take_if(|level| *level == FaultLevel::Cluster))?;
    if level.is_none() {
        return Ok(false);
    }
    let application = Application::of(scenario)?;
    let servers = application.services.iter().filter(|it| it.role == Role::Server && is_exposed(it, "partition"));
    let servers: Vec<&Service> = servers.collect();
    let aimed = |turn: u64| {
        let Value::Object(mut kinds) = mixture((seed.0 % MIXTURES + turn) % MIXTURES) else { return None };
        if !application.services.iter().any(|service| is_exposed(service, "crash")) {
            let crash = kinds.remove("crash");
            kinds.extend(crash.map(|spec| ("kill".to_owned(), spec)));
        }
        if servers.len() < 2 {
            kinds.retain(|_, spec| spec.get("shapes").is_none());
        }
        aim(&mut kinds, &application);
        Some(kinds).filter(|kinds| !kinds.is_empty())
    };
    // If the servers are exempt from all kinds of a mixture, the next one takes its turn.
    let mut kinds = (0..MIXTURES).find_map(aimed).unwrap_or_default();
    let mut groups: Vec<&String> = servers.iter().map(|it| &it.group).collect();
    groups.dedup();
    for spec in kinds.values_mut().filter(|spec| spec.get("shapes").is_some()) {
        spec["who"] = json!({ "group": groups });
    }
    // Anchors are at system calls, where the faults of a busy store would begin anyway, and they cost further runs.
    kinds.insert("anchored".to_owned(), "0%".into());
    if let Value::Object(stated) = json::to_value(&scenario.faults) {
        kinds.extend(stated);
    }
    scenario.faults = parse_settings(&Value::Object(kinds), "faults")?;
    Ok(true)
}

/// In most plans, takes the clients of a store out of its random partitions, so that they reach an isolated node.
pub fn spare_clients(plan: &mut FaultPlan, application: &Application) {
    if plan.entry_rng("clients").stream().below(CUTS_CLIENTS_EVERY) == 0 {
        return;
    }
    let clients: NodeSet =
        application.services.iter().filter(|it| it.role == Role::Clients).map(|it| it.node).collect();
    plan.timeline.retain_mut(|entry| {
        let Some(links) = entry.kind.links_mut().filter(|links| !links.cut.is_empty()) else { return true };
        for cut in &mut links.cut {
            (cut.from, cut.to) = (cut.from.without(&clients), cut.to.without(&clients));
        }
        links.cut.retain(|cut| !cut.from.is_empty() && !cut.to.is_empty());
        !links.cut.is_empty()
    });
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The kinds of fault that each of the first seeds gets.
    fn kinds(servers: u32, exempt: &[&str]) -> Vec<BTreeSet<&'static str>> {
        let stated = json!({
            "seedstorm": 1, "protocol": "program", "nodes": { "server": servers },
            "params": { "fault_level": "cluster", "exempt": exempt },
        });
        let of_seed = |seed| {
            let mut scenario: Scenario = json::from_value(&stated).unwrap();
            assert!(narrow(&mut scenario, Seed(seed)).unwrap() && !narrow(&mut scenario, Seed(seed)).unwrap());
            scenario.faults.kinds().map(|kind| kind.name()).collect()
        };
        (0..MIXTURES).map(of_seed).collect()
    }

    #[test]
    fn the_mixtures_have_all_kinds_and_some_restart_no_node() {
        let all = kinds(3, &[]);
        assert_eq!(all.iter().flatten().collect::<BTreeSet<_>>().len(), 6);
        assert!(all.contains(&BTreeSet::from(["partition", "pause"])));
    }

    #[test]
    fn every_seed_has_faults_although_some_kinds_are_left_out() {
        for (exempt, absent) in
            [(&["crash", "power"][..], &["crash", "power"][..]), (&["kill"], &["crash", "kill", "power"])]
        {
            assert!(kinds(3, exempt).iter().all(|it| !it.is_empty() && absent.iter().all(|kind| !it.contains(kind))));
        }
        assert!(kinds(1, &[]).iter().all(|it| !it.is_empty() && !it.contains("partition")));
    }
}
