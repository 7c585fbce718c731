//! Learns from trial runs what shows that each service is ready: its ports, and whether its health check works.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::time::Time;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use serde::{Deserialize, Serialize};

use crate::lifecycle::TrialReport;
use crate::spec::{Application, Role, Service};
use crate::stored;

/// How often a trial run is repeated because a port has opened after the tests had begun.
const MOST_REPEATS: u32 = 3;

/// What is known about the readiness of each group.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Readiness {
    ports: BTreeMap<String, Vec<u16>>,
    /// The groups that open some ports only because of a test, so that waiting for these would be in vain.
    with_ports_on_demand: BTreeSet<String>,
    without_healthcheck: BTreeSet<String>,
    repeats: u32,
}

impl Readiness {
    pub(super) fn apply(&self, scenario: &mut Scenario) -> Result<(), ScenarioError> {
        for (group, ports) in &self.ports {
            stored::edit_group(scenario, group, |settings| {
                settings.wait_for_ports = Some(ports.clone()).filter(|ports| !ports.is_empty());
            })?;
        }
        for group in &self.without_healthcheck {
            scenario.params_of.entry(group.clone()).or_default().extend(stored::without_healthcheck());
        }
        Ok(())
    }

    /// Learns from a trial run of an application. Returns whether that run has begun its tests at the wrong
    /// time, and has to be repeated.
    ///
    /// # Errors
    /// A port that the scenario waits for has not opened.
    pub(super) fn learn(&mut self, application: &Application, report: &TrialReport) -> Result<bool, ScenarioError> {
        let mut has_waited_in_vain = false;
        for service in &application.services {
            if report.unhealthy.contains(&service.node) && service.healthcheck.as_ref().is_some_and(|it| it.optional) {
                has_waited_in_vain |= self.without_healthcheck.insert(service.group.clone());
            }
            let Some(ports) = report.ports.0.get(&service.node) else { continue };
            let Some(overdue) = ports.overdue else { continue };
            if self.is_stated(service) {
                let message = format!("without any fault, {}", ports.describe_closed(service, overdue));
                return Err(ScenarioError::new(service.path("wait_for_ports"), message));
            }
            let is_early = |port: &u16| ports.open.get(port).is_some_and(|&at| Some(at) <= report.tests_begin);
            self.ports.entry(service.group.clone()).or_default().retain(|port| *port != overdue && is_early(port));
            self.with_ports_on_demand.insert(service.group.clone());
            has_waited_in_vain = true;
        }
        Ok(has_waited_in_vain || self.learn_ports(application, report))
    }

    fn is_stated(&self, service: &Service) -> bool {
        service.settings.wait_for_ports.is_some() && !self.ports.contains_key(&service.group)
    }

    fn learn_ports(&mut self, application: &Application, report: &TrialReport) -> bool {
        let Some(ready) = report.tests_begin else { return false };
        let mut is_any_late = false;
        for service in application.first_of_groups() {
            let is_known = self.is_stated(service) || self.with_ports_on_demand.contains(&service.group);
            if service.role != Role::Server || service.is_late || is_known {
                continue;
            }
            // Some ports are open only on the replica that leads.
            let replicas = application.services.iter().filter(|other| other.group == service.group);
            let mut all = replicas.filter_map(|replica| report.ports.0.get(&replica.node));
            let mut open = all.next().map(|ports| ports.open.clone()).unwrap_or_default();
            for other in all {
                open =
                    open.into_iter().filter_map(|(port, at)| Some((port, at.max(*other.open.get(&port)?)))).collect();
            }
            // The program of `--start` follows the setup, and the suite waits for its first port anyway.
            let is_awaited = |at: &Time| {
                service.settings.start_order.is_some() && Some(*at) <= report.suite_starts_at.or(report.ready)
            };
            let ready = open.values().min().copied().filter(is_awaited).unwrap_or(ready);
            open.retain(|_, &mut at| at <= ready || self.repeats < MOST_REPEATS);
            let known = self.ports.entry(service.group.clone()).or_default();
            if open.keys().any(|port| !known.contains(port)) {
                is_any_late |= open.values().any(|&at| at > ready);
                *known = open.into_keys().collect();
            }
        }
        self.repeats += u32::from(is_any_late);
        is_any_late
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_base::ids::NodeId;
    use seedstorm_base::json;

    use super::*;

    #[test]
    fn only_a_port_that_nobody_has_waited_for_repeats_the_trial() {
        let is_repeated = |start_order: Option<u32>, open: &[(u16, Time)]| {
            let params = serde_json::json!({ "command": "app", "start_order": start_order, "fault_level": "none" });
            let scenario =
                serde_json::json!({ "seedstorm": 1, "protocol": "program", "nodes": { "app": 1 }, "params": params });
            let application = Application::of(&json::from_value(&scenario).unwrap()).unwrap();
            let mut report = TrialReport { tests_begin: Some(Time(1)), ready: Some(Time(5)), ..TrialReport::default() };
            report.ports.0.entry(NodeId(0)).or_default().open.extend(open.iter().copied());
            Readiness::default().learn(&application, &report).unwrap()
        };
        assert!(!is_repeated(Some(1), &[(80, Time(3))]));
        assert!(is_repeated(None, &[(80, Time(3))]));
        assert!(is_repeated(Some(1), &[(80, Time(6))]));
        assert!(is_repeated(Some(1), &[(80, Time(3)), (81, Time(6))]));
    }
}
