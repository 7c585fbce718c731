//! What is valid in a scenario, but cannot have been meant: faults that cannot happen, and settings that contradict
//! each other. Such a scenario still runs, and tests less than it seems to.

use super::unused;
use crate::scenario::Scenario;
use crate::sim::config::LossOn;
use seedstorm_model::fault::draw::{PlanContext, RuledOut};
use seedstorm_model::protocol::ParamError;
use seedstorm_model::workload::ClientPolicy;

/// What the protocol says about its settings.
pub(super) struct Known<'a> {
    pub(super) ruled_out: RuledOut<'a>,
    /// The properties that have nothing to check.
    pub(super) inapplicable: Vec<&'static str>,
    pub(super) of_params: Vec<ParamError>,
    pub(super) clients_are_nodes: bool,
    /// Whether its workload has operations for clients.
    pub(super) has_operations: bool,
    /// Whether its nodes have files and sockets, as programs and services have.
    pub(super) has_machines: bool,
    pub(super) why_unused_by_workload: &'a dyn Fn(&str) -> Option<&'static str>,
}

/// Each doubt, as the path of a field and what is wrong there.
pub(super) fn all(
    scenario: &Scenario,
    context: &PlanContext<'_>,
    policy: &ClientPolicy,
    known: &Known<'_>,
) -> Vec<String> {
    let of_params = known.of_params.iter().map(|doubt| format!("params.{}: {}", doubt.field, doubt.message));
    let of_faults = scenario.faults.futile(context, known.ruled_out).into_iter().map(|doubt| format!("faults.{doubt}"));
    let of_clients = of_clients(scenario, policy).filter(|_| !known.clients_are_nodes);
    let of_load = idle_clients(scenario, policy).filter(|_| known.has_operations);
    let doubts = of_params.chain(of_faults).chain(of_names(scenario, known)).chain(of_clients).chain(of_load);
    doubts.chain(unused::settings(scenario, policy, known)).collect()
}

/// Whoever writes `"ops": 0` means it.
fn idle_clients(scenario: &Scenario, policy: &ClientPolicy) -> Option<String> {
    let is_idle = policy.clients > 0 && policy.ops == 0 && policy.script.is_empty();
    (is_idle && !scenario.workload.contains_key("ops")).then(|| {
        "workload.ops: the clients send no requests while there are faults; add \"ops\": 100, or a \"script\""
            .to_owned()
    })
}

fn of_names(scenario: &Scenario, known: &Known<'_>) -> Vec<String> {
    let idle = scenario.checks.iter().filter(|property| known.inapplicable.contains(&property.as_str()));
    let idle = idle.map(|property| format!("checks: {property} does not apply with these settings"));
    let unseen = scenario.sometimes.iter().flatten().filter_map(|fact| known.ruled_out.why(fact));
    let awaited = scenario.faults.timeline.iter().enumerate().filter_map(|(n, entry)| {
        let fact = &entry.after.as_ref().filter(|after| scenario.never.contains(&after.fact))?.fact;
        Some(format!("faults.timeline[{n}]: has no effect: {fact:?} is under \"never\", and ends the run"))
    });
    idle.chain(unseen.map(|why| format!("sometimes: {why}"))).chain(awaited).collect()
}

fn of_clients(scenario: &Scenario, policy: &ClientPolicy) -> Option<String> {
    let network = &scenario.network;
    let round_trip = network.latency.lower().times(2);
    if policy.clients == 0 {
        let is_idle = network.loss_on == LossOn::Clients && !network.loss.is_never();
        return is_idle
            .then(|| "network.loss: has no effect: it is on the links of clients, and there are none".into());
    }
    (network.zones.is_empty() && policy.ops > 0 && policy.timeout < round_trip).then(|| {
        format!(
            "workload.timeout: {} expires before a reply can arrive, because a round trip takes {round_trip}",
            policy.timeout
        )
    })
}
