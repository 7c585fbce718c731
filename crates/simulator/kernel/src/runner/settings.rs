//! The settings of a scenario that have the same types for every protocol. This code is compiled only once.

use std::collections::BTreeSet;

use super::doubts::{self, Known};
use crate::scenario::{Boot, Expect, Scenario, ScenarioError};
use seedstorm_base::rng::Seeds;
use seedstorm_base::suggest::unknown_name;
use seedstorm_model::fault::draw::{self, Names};
use seedstorm_model::fault::{FaultKind, FaultPlan};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::protocol::{GivenUp, HealedTiming, OwnFact, ParamError, ProtocolInfo};
use seedstorm_model::workload::{ClientPolicy, Scripted};

/// The protocol's description, its nodes and its clients. In the methods, `tolerated_losses` is the number of nodes
/// that may lose synced data.
pub(super) struct Settings {
    pub(super) info: ProtocolInfo,
    pub(super) layout: ClusterLayout,
    pub(super) policy: ClientPolicy,
}

impl Settings {
    /// Checks the faults, and the names of roles, facts and messages that the scenario uses.
    pub(super) fn check(
        &self,
        scenario: &Scenario,
        tolerated_losses: u32,
        own: &[OwnFact],
    ) -> Result<(), ScenarioError> {
        let ProtocolInfo { name, roles, facts, messages, .. } = self.info;
        scenario.check_faults(&self.layout, &self.policy, tolerated_losses).map_err(|mut error| {
            let role = roles.iter().find(|role| error.message.starts_with(&draw::no_such("group", role)));
            error.message.extend(role.map(|role| format!("; a role is written {{\"role\": {role:?}}}")));
            error
        })?;
        let facts: Vec<&str> = facts.iter().copied().chain(own.iter().map(|fact| fact.name.as_str())).collect();
        let names = Names { roles, facts: &facts, messages };
        names.check_faults(&scenario.faults).map_err(|error| ScenarioError::from(error).under("faults"))?;
        let kinds = scenario.network.extra_latency.keys();
        kinds
            .filter(|kind| !["request", "reply"].contains(&kind.as_str()))
            .try_for_each(|kind| names.check_message(kind, format!("network.extra_latency.{kind}")))?;
        let sometimes = scenario.sometimes.iter().flatten().enumerate().map(|fact| ("sometimes", fact));
        for (list, (n, fact)) in sometimes.chain(scenario.never.iter().enumerate().map(|fact| ("never", fact))) {
            if !names.facts.contains(&fact.as_str()) {
                let known = names.facts.iter().copied();
                let mut message = unknown_name(&format!("{name} has no fact {fact:?}"), fact, known);
                if names.facts.is_empty() {
                    message += "; a protocol lists them as `const FACTS`";
                }
                return Err(ScenarioError::new(format!("{list}[{n}]"), message));
            }
            if list == "never" && scenario.sometimes.iter().flatten().any(|other| other == fact) {
                let message =
                    format!("{fact:?} is in \"sometimes\" too: a run cannot both report it and not report it");
                return Err(ScenarioError::new(format!("never[{n}]"), message));
            }
        }
        Ok(())
    }

    pub(super) fn doubts(&self, scenario: &Scenario, tolerated_losses: u32, known: &Known<'_>) -> Vec<String> {
        let context = scenario.plan_context(&self.layout, &self.policy, tolerated_losses, None);
        doubts::all(scenario, &context, &self.policy, known)
    }

    pub(super) fn plan(&self, scenario: &Scenario, tolerated_losses: u32, seeds: Seeds) -> FaultPlan {
        let context = scenario.plan_context(&self.layout, &self.policy, tolerated_losses, self.info.leader_role);
        draw::draw(scenario.boot.map(Boot::planned), seeds, &scenario.faults, &context)
    }
}

/// The nodes of a scenario. With `spares_last_group`, no fault strikes the protocol's last group.
pub(super) fn layout(
    scenario: &Scenario,
    groups: &'static [&'static str],
    spares_last_group: bool,
) -> Result<ClusterLayout, ScenarioError> {
    let layout = scenario.nodes.layout(groups)?;
    let has_spared = spares_last_group && layout.groups().len() == groups.len();
    Ok(if has_spared { layout.sparing_last_group() } else { layout })
}

/// Refuses a `to` that would have no effect on clients that run on nodes. `is_passed_on` says whether these nodes send
/// the operations to others.
pub(super) fn check_targets(
    script: &[Scripted],
    layout: &ClusterLayout,
    is_passed_on: bool,
) -> Result<(), ScenarioError> {
    let Some(hosts) = layout.groups().iter().map(|group| &group.members).find(|members| !members.is_empty()) else {
        return Ok(());
    };
    for (n, step) in script.iter().enumerate() {
        let (client, own) = (step.client.0, hosts.start + step.client.0 % (hosts.end - hosts.start));
        let message = match step.to.map(|node| node.0) {
            Some(to) if is_passed_on && hosts.contains(&to) => {
                format!("node {to} runs clients; name a server, whose numbers begin with {}", hosts.end)
            }
            Some(to) if !is_passed_on && to != own => {
                format!("client {client} sends all its requests to node {own}; remove \"to\", or choose another client")
            }
            _ => continue,
        };
        return Err(ScenarioError::new(format!("workload.script[{n}].to"), message));
    }
    Ok(())
}

pub(super) fn fault_kinds(scenario: &Scenario) -> Vec<FaultKind> {
    scenario.faults.kinds().collect()
}

/// The error of a setting in this section of the scenario.
pub(super) fn error_in(section: &str, error: ParamError) -> ScenarioError {
    ScenarioError::new(format!("{section}.{}", error.field), error.message)
}

/// These facts, sorted and each once.
pub(super) fn distinct_facts(facts: Vec<OwnFact>) -> Vec<OwnFact> {
    BTreeSet::from_iter(facts).into_iter().collect()
}

/// The weakened guarantees, sorted and each once. If disks are wiped, `need_disks` names the properties that this
/// affects.
pub(super) fn distinct_given_up(mut all: Vec<GivenUp>, is_wiped: bool, need_disks: &[&'static str]) -> Vec<GivenUp> {
    all.extend((is_wiped && !need_disks.is_empty()).then(|| GivenUp {
        setting: "faults.wipe".to_owned(),
        promise: "acknowledged writes survive",
        properties: Vec::new(),
        after_data_loss: Vec::new(),
        after_disk_loss: need_disks.to_vec(),
    }));
    BTreeSet::from_iter(all).into_iter().collect()
}

/// What may be violated without a failure. A property that the scenario expects to be violated is never among that.
pub(super) fn counted(scenario: &Scenario, mut all: Vec<GivenUp>) -> Vec<GivenUp> {
    if let Expect::Violates(expected) = &scenario.expect {
        for names in
            all.iter_mut().flat_map(|it| [&mut it.properties, &mut it.after_data_loss, &mut it.after_disk_loss])
        {
            names.retain(|name| name != expected);
        }
    }
    all
}

pub(super) fn healed_timing(scenario: &Scenario, policy: &ClientPolicy) -> HealedTiming {
    HealedTiming {
        delay: scenario.settle_delay(),
        sync: scenario.disk.sync.upper(),
        service: scenario.node.service.upper(),
        drift_ppm: scenario.clock.drift_ppm,
        timeout: policy.timeout,
        backoff: policy.backoff.times(2),
        run_for: scenario.run_for,
        clients: policy.clients,
        requests: policy.requests_within(scenario.run_for),
    }
}
