//! Finds out when faults may strike in today's code, and when its programs are active.
//!
//! An ordinary test checks its results at its end, and a fault there would fail a correct application. So moved faults
//! stay within the period that a gate would use today.

use std::collections::BTreeSet;

use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::{FaultEntry, FaultPlan};
use serde_json::{Map, Value};

use super::Search;

/// The time in which the faults of a case may begin.
pub struct Period {
    /// The end of the boot.
    pub start: Time,
    /// When the test first connects to a service, or else `start`.
    pub first_connection: Time,
    /// When the faults stop if none of them blocks the test.
    pub end: Time,
    /// The settings that stop them then. It is `None` if the period is the stored one.
    pub quiet_end: Option<Map<String, Value>>,
}

impl Period {
    pub(super) fn stored(search: &Search<'_>) -> Self {
        let start = search.stored.plan.start();
        let end = (Time::ZERO + search.stored.scenario.run_for).max(start);
        Self { start, first_connection: start, end, quiet_end: None }
    }

    /// The instants at which the targets of a fault exchange a message or change a file, in a run without faults.
    pub(super) fn active_instants(&self, search: &Search<'_>, fault: &FaultEntry) -> Vec<Time> {
        let mut scenario = search.stored.scenario.clone();
        scenario.run_for = scenario.run_for.max(Span(self.end.0));
        self.apply(&mut scenario);
        let plan = FaultPlan { timeline: Vec::new(), ..search.stored.plan.clone() };
        let Ok((_, route)) = search.runner.run_with_route(&scenario, plan, search.options()) else { return Vec::new() };
        let is_message: Vec<bool> =
            route.anchors.iter().map(|anchor| anchor.site().is_some_and(|site| site.call.is_message())).collect();
        let mut instants = BTreeSet::new();
        for visit in route.visits.iter().filter(|visit| visit.at < self.end && fault.watches(visit.node)) {
            if visit.changes_files || is_message[visit.anchor as usize] {
                instants.insert(visit.at);
            }
        }
        instants.into_iter().collect()
    }

    /// Lets the faults of a scenario stop at the end of this period.
    pub(super) fn apply(&self, scenario: &mut Scenario) {
        scenario.params.extend(self.quiet_end.clone().unwrap_or_default());
    }
}
