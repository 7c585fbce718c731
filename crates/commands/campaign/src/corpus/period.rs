//! Finds out when faults may strike in today's code, and when its programs are active.
//!
//! An ordinary test checks its results at its end, and a fault there would fail a correct application. So moved faults
//! stay within the period that a gate would use today.

use std::collections::BTreeSet;

use seedstorm_application::settings::{QuietAfter, Settings};
use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored;
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::{Boot, Scenario};
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::fault::{FaultEntry, FaultPlan};
use serde_json::Value;

use super::Search;

/// The time in which the faults of a case may begin.
pub(super) struct Period {
    /// The end of the boot.
    pub(super) start: Time,
    /// When the test first connects to a service, or else `start`.
    pub(super) first_connection: Time,
    /// When the faults stop if none of them blocks the test.
    pub(super) end: Time,
    /// The setting that stops them then. It is `None` if the period is the stored one.
    pub(super) quiet_after: Option<QuietAfter>,
}

/// Completes the scenario by a new trial run, as if it stated no times and no faults.
fn completed_again(search: &Search<'_>) -> Option<Scenario> {
    let mut scenario = Scenario { faults: Faults::default(), settle: None, ..search.stored.scenario.clone() };
    scenario.boot = Some(Boot { lasts: Span::ZERO, ..scenario.boot? });
    let forget = |it: &mut Settings| (it.quiet_after, it.traffic, it.suite_starts_at) = (None, None, None);
    stored::edit(&mut scenario.params, forget).ok()?;
    search.runner.complete(&mut scenario, &Value::Null).ok()?;
    Some(scenario)
}

impl Period {
    pub(super) fn stored(search: &Search<'_>) -> Self {
        let start = search.stored.plan.start();
        let end = (Time::ZERO + search.stored.scenario.run_for).max(start);
        Self { start, first_connection: start, end, quiet_after: None }
    }

    /// Returns `None` unless the period follows a test.
    pub(super) fn of_today(search: &Search<'_>) -> Option<Self> {
        let (old, start) = (&search.stored.scenario, search.stored.plan.start());
        let follows_test = old.protocol == PROTOCOL
            && match stored::read(&old.params).ok()?.quiet_after {
                Some(quiet) => quiet.longest_wait.is_some(),
                // The project states its period. Shrinking has cut it if the failure came before its end.
                None => old.settle == Some(Span::ZERO),
            };
        let today = follows_test.then(|| completed_again(search)).flatten()?;
        let Settings { quiet_after, traffic, .. } = stored::read(&today.params).ok()?;
        let (quiet, booted) = (quiet_after?, Time::ZERO + today.boot?.lasts);
        // A test that starts after the stored boot counts as blocked until then, so `quiet.time` needs no correction.
        let booted = booted.max(start);
        let finish_faults = stored::read(&old.params).ok()?.quiet_after.is_some_and(|old| old.finish_faults);
        Some(Self {
            start,
            first_connection: booted + traffic?.busy.first()?[0],
            end: booted + quiet.time,
            quiet_after: Some(QuietAfter { finish_faults, ..quiet }),
        })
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
        if self.quiet_after.is_some() {
            scenario.params.extend(stored::layer_of(|settings| settings.quiet_after = self.quiet_after));
        }
    }
}
