//! The faults of the level `cluster`, for replicated stores.
//!
//! They last long enough for the other nodes to elect a leader and to accept writes. With all kinds at once, a store
//! would hardly ever have a quorum, and a node that cannot restart would end every run. So the seeds take turns among
//! mixtures of a few kinds. The first begins with the worst cut of the rehearsal, for as long as a failover takes.

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::json;
use seedstorm_base::rng::{RandomSource, RngKey, Seed};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Scenario, ScenarioError, parse_settings};
use seedstorm_model::fault::links::Cut;
use seedstorm_model::fault::{FaultEntry, FaultKind, FaultPlan};
use serde_json::{Value, json};

use crate::presets::{aim, is_exposed};
use crate::settings::{Failover, FaultLevel};
use crate::spec::{Application, COLD_START, Role, Service};
use crate::stored;

/// How many mixtures there are.
pub const MIXTURES: u64 = 7;
/// In one of this many runs, partitions also cut the links of the clients.
const CUTS_CLIENTS_EVERY: u64 = 5;

/// The id of the cut with which the first mixture begins, and the start of those of a restart of all nodes.
pub const REHEARSED_CUT: &str = "rehearsed-cut";
const COLD_STARTS: &str = "cold-start";
/// How long that cut lasts at least, and how long a restart of all nodes leaves them down.
const SHORTEST_CUT: Span = Span::secs(5);
const DOWN: Span = Span::ms(500);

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

/// Whether the mixture of this seed restarts all nodes together.
#[must_use]
pub fn has_cold_starts(seed: Seed) -> bool {
    mixture(seed.0 % MIXTURES).get("power").is_some()
}

/// The links that separate a node from all machines but those of the clients.
pub(crate) fn isolation(application: &Application, node: NodeId) -> [Cut; 2] {
    let others = application.services.iter().filter(|it| it.role != Role::Clients && it.node != node);
    let (alone, others): (NodeSet, NodeSet) = ([node].into_iter().collect(), others.map(|it| it.node).collect());
    [Cut { from: alone.clone(), to: others.clone() }, Cut { from: others, to: alone }]
}

/// Adds the worst cut of the rehearsal, and makes the run long enough for it and for some further faults.
fn add_rehearsed_cut(scenario: &mut Scenario, application: &Application) -> Result<(), ScenarioError> {
    let settings = application.shared_settings();
    let promised = settings.failover.and_then(Failover::time);
    let Some(cut) = settings.rehearsal.as_ref().and_then(|rehearsal| rehearsal.worst_cut(promised)) else {
        return Ok(());
    };
    let Some(server) = application.services.iter().find(|service| service.name == cut.node) else { return Ok(()) };
    // Without a failover, there is nothing to wait for, unless one is promised.
    let delay = if cut.served.is_some() || promised.is_some() { cut.delay } else { Span::secs(1) };
    let for_failover = cut.served.map_or(Span::ZERO, |probe| Span::ms(probe.after.0 / Span::ms(1).0 * 3 / 2));
    let lasts = SHORTEST_CUT.max(for_failover).max(promised.map_or(Span::ZERO, |time| time + Span::secs(1)));
    let boot = scenario.boot.map_or(Span::ZERO, |boot| boot.lasts);
    let (at, half) = (boot + delay, Span((scenario.run_for - boot).0 / 2));
    scenario.run_for = scenario.run_for.max(at + lasts + half);
    let kind = json!({ "partition": { "links": { "cut": isolation(application, server.node) } } });
    let entry = json!({ "id": REHEARSED_CUT, "at": at, "lasts": lasts, "kind": kind });
    scenario.faults.timeline.push(parse_settings(&entry, "faults")?);
    Ok(())
}

/// Kills all nodes together, once in each half of the run. That takes the place of power failures.
fn add_cold_starts(scenario: &mut Scenario, application: &Application, seed: Seed) -> Result<(), ScenarioError> {
    let boot = scenario.boot.map_or(Span::ZERO, |boot| boot.lasts);
    let (half, mut random) = ((scenario.run_for - boot).0 / 2, RngKey::new(seed).fold_in_str(COLD_STARTS).stream());
    for round in 0..2 {
        let at = boot + Span(round * half + half / 4 + random.below(half / 2 + 1));
        for Service { node, name, .. } in application.services.iter().filter(|it| is_exposed(it, "kill")) {
            let id = format!("{COLD_STARTS}-{name}-{round}");
            let entry = json!({ "id": id, "at": at, "lasts": DOWN, "who": node, "kind": { "kill": {} } });
            scenario.faults.timeline.push(parse_settings(&entry, "faults")?);
        }
    }
    Ok(())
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
    crate::cluster_machines::choose(scenario, seed, seed.0.is_multiple_of(MIXTURES))?;
    let application = Application::of(scenario)?;
    let servers = application.services.iter().filter(|it| it.role == Role::Server && is_exposed(it, "partition"));
    let servers: Vec<&Service> = servers.collect();
    let is_allowed = |kind| application.services.iter().any(|service| is_exposed(service, kind));
    let aimed = |turn: u64| {
        let Value::Object(mut kinds) = mixture((seed.0 % MIXTURES + turn) % MIXTURES) else { return None };
        if !is_allowed(COLD_START) {
            kinds.remove("power");
        }
        if !is_allowed("crash") {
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
    if seed.0.is_multiple_of(MIXTURES) {
        add_rehearsed_cut(scenario, &application)?;
    }
    if has_cold_starts(seed) && is_allowed(COLD_START) && !is_allowed("power") {
        add_cold_starts(scenario, &application, seed)?;
    }
    Ok(true)
}

/// Corrects the random partitions of a store, unless its scenario has a timeline of the user.
pub fn correct_partitions(plan: &mut FaultPlan, scenario: &Scenario, application: &Application) {
    let is_own = |entry: &FaultEntry| entry.id == REHEARSED_CUT || entry.id.starts_with(COLD_STARTS);
    if !scenario.faults.timeline.iter().all(is_own) {
        return;
    }
    // Another partition could prevent the failover.
    let cut = plan.timeline.iter().find(|entry| entry.id == REHEARSED_CUT);
    let cut_ends = cut.and_then(|cut| Some(cut.at? + cut.lasts?));
    plan.timeline.retain(|entry| is_own(entry) || entry.kind.kind() != FaultKind::Partition || entry.at >= cut_ends);
    spare_clients(plan, application);
}

/// In most plans, takes the clients out of the partitions, so that they reach an isolated node.
fn spare_clients(plan: &mut FaultPlan, application: &Application) {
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
    fn without_power_failures_all_nodes_still_restart_together_unless_that_is_left_out_too() {
        let kills = |exempt: &[&str], seed| {
            let stated = json!({
                "seedstorm": 1, "protocol": "program", "nodes": { "server": 3 },
                "params": { "fault_level": "cluster", "exempt": exempt },
            });
            let mut scenario: Scenario = json::from_value(&stated).unwrap();
            narrow(&mut scenario, Seed(seed)).unwrap();
            let times: BTreeSet<_> = scenario.faults.timeline.iter().map(|entry| entry.at).collect();
            (scenario.faults.timeline.len(), times.len(), scenario.faults.power.is_some())
        };
        assert_eq!(
            [kills(&[], 1), kills(&["power"], 1), kills(&["power"], 3)],
            [(0, 0, true), (6, 2, false), (0, 0, false)]
        );
        assert_eq!([kills(&[COLD_START], 1), kills(&["kill"], 1)], [(0, 0, false); 2]);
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
