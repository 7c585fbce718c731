//! Rejects candidates that are harsher than the scenario of the failing run.
//!
//! Suppose that a detector tolerates a delay of 199 ms, and its scenario draws 198 ms. With that delay rounded to
//! 200 ms, the detector fails without any bug, and no fix can make the shrunk scenario pass.
//!
//! The passes only propose candidates, and [`Search::attempt`](super::search::Search::attempt) checks each one here.
//! The search starts with a run that the scenario drew, so most rules compare a candidate with the best case so far.

mod environment;
mod faults;
#[cfg(test)]
mod tests;

use super::elements::operations;
use super::search::policy_of;
use crate::campaign::stated::Stated;
use faults::Timeline;
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::FaultEntry;
use seedstorm_model::fault::FaultPlan;
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::workload::ClientPolicy;

/// The limits that the original scenario sets, as far as a partly shrunk scenario no longer shows them.
pub struct Limits {
    pub stated: Stated,
    groups: Vec<&'static str>,
    load: ClientPolicy,
    /// The lower end of the original `network.latency`.
    pub(super) shortest_latency: Span,
}

impl Limits {
    /// `original` contains the whole plan of the failing run. That plan was drawn from `stated`.
    pub fn new(original: &Scenario, stated: &Faults, groups: &[&'static str]) -> Self {
        Self {
            stated: Stated::new(stated),
            groups: groups.to_vec(),
            load: policy_of(original),
            shortest_latency: original.network.latency.lower(),
        }
    }

    /// Returns whether a candidate may replace the scenario `best`, whose run executed `best_plan`.
    pub(super) fn allow(&self, candidate: &Scenario, best: &Scenario, best_plan: &FaultPlan) -> bool {
        environment::is_no_harsher(candidate, best)
            && self.allow_load(candidate)
            && Timeline::new(best, best_plan, &self.stated).allows(candidate, &self.groups)
    }

    /// Returns whether the faults of a candidate began at allowed times. For faults that wait for a trigger, only the
    /// `executed` plan shows that.
    pub fn allow_run(&self, executed: &FaultPlan, best: &Scenario, best_plan: &FaultPlan) -> bool {
        Timeline::new(best, best_plan, &self.stated).allows_times(&executed.timeline)
            && are_in_time(&best.faults.timeline, executed, best_plan)
    }

    /// All clients together must not send more operations per second than in the original. The rate does not matter
    /// once so few operations are left that the original clients could have sent them all at once.
    fn allow_load(&self, candidate: &Scenario) -> bool {
        let load = policy_of(candidate);
        let (Some(every), Some(original_every)) = (load.every, self.load.every) else { return true };
        original_every.times(load.clients.into()) <= every.times(self.load.clients.into())
            || operations(&load, &candidate.faults.omit).len() <= self.load.clients as usize
    }
}

/// By how much other latencies alone may postpone a trigger.
const LEAST_SLACK: Span = Span::ms(5);

/// Whether no fault with a trigger in this timeline has begun well after its end in an earlier run. Its count would
/// then have slipped to another event, perhaps to the final checks of a test, which any fault can break.
pub fn are_in_time(timeline: &[FaultEntry], executed: &FaultPlan, earlier: &FaultPlan) -> bool {
    timeline.iter().filter(|entry| entry.trigger().is_some()).all(|entry| {
        let [new, old] = [executed, earlier].map(|plan| plan.timeline.iter().find(|it| it.id == entry.id));
        let Some((began, lasts)) = old.and_then(|old| Some((old.at?, old.lasts.unwrap_or_default()))) else {
            return true;
        };
        let slack = LEAST_SLACK.max(Span(began.since(earlier.start()).0 / 4));
        new.and_then(|new| new.at).is_none_or(|at| at <= began + lasts + slack)
    })
}
