//! Settings that a scenario states, and that nothing reads under its protocol or beside its other settings.

use std::iter;

use super::doubts::Known;
use crate::scenario::Scenario;
use seedstorm_model::fault::FaultKind;
use seedstorm_model::fault::spec::{Durability, Faults};
use seedstorm_model::workload::ClientPolicy;

/// Each such setting, as its path and the reason.
pub(super) fn settings(scenario: &Scenario, policy: &ClientPolicy, known: &Known<'_>) -> Vec<String> {
    let of_workload = scenario.workload.keys().filter_map(|field| {
        let why = why_unused_in_workload(field, scenario, policy, known)?;
        Some((format!("workload.{field}"), why))
    });
    let others = scenario.faults.also.iter().enumerate().map(|(n, faults)| (format!("faults.also[{n}]"), faults));
    let sections = iter::once(("faults".to_owned(), &scenario.faults)).chain(others);
    let of_faults = sections.flat_map(|(section, faults)| {
        of_faults(faults, known).map(move |(field, why)| (format!("{section}.{field}"), why))
    });
    of_workload.chain(of_faults).map(|(path, why)| format!("{path}: has no effect: {why}")).collect()
}

fn why_unused_in_workload(
    field: &str,
    scenario: &Scenario,
    policy: &ClientPolicy,
    known: &Known<'_>,
) -> Option<&'static str> {
    match field {
        _ if !known.has_operations => Some("this protocol has no clients"),
        "stands" if known.clients_are_nodes && known.has_machines => Some("clients run on machines of their own"),
        // Whoever writes `"clients": 0` means it.
        _ if policy.clients == 0 && !known.clients_are_nodes && !scenario.workload.contains_key("clients") => {
            Some("there are no clients; add \"clients\": 2")
        }
        _ => (known.why_unused_by_workload)(field),
    }
}

fn of_faults(faults: &Faults, known: &Known<'_>) -> impl Iterator<Item = (&'static str, &'static str)> + use<> {
    let loses_data = faults.includes(FaultKind::Wipe) || faults.includes(FaultKind::Damage);
    let stops_when_full = faults.disk_full.as_ref().is_some_and(|full| !full.down.is_zero());
    let rules = [
        (!faults.swarm && !faults.swarm_except.is_empty(), "swarm_except", "swarm is off"),
        (
            faults.budget.durability != Durability::Off && !loses_data,
            "budget.durability",
            "it limits wipe and damage, and there is neither",
        ),
        (stops_when_full && known.has_machines, "disk_full.down", "programs and services get ENOSPC, and go on"),
    ];
    rules.into_iter().filter_map(|(is_unused, field, why)| is_unused.then_some((field, why)))
}
