//! Keeps a failure of liveness the same one. Whatever keeps a cluster from converging has the same signature, and it is
//! easy to stop a cluster by taking away nodes or requests that it needs.

use std::collections::BTreeSet;

use super::Element;
use super::search::Search;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::{DIAGNOSIS, Failure, FailureKind};

/// Whether two failures with one signature say the same about what is missing, apart from nodes and numbers.
pub(super) fn has_same_reason(one: &Failure, other: &Failure) -> bool {
    one.kind != FailureKind::Liveness || words(one) == words(other)
}

fn words(failure: &Failure) -> BTreeSet<&str> {
    let reasons = failure.evidence.values.iter().filter(|(name, _)| !DIAGNOSIS.contains(&name.as_str()));
    let words = reasons.flat_map(|(_, text)| text.split(|char: char| !char.is_alphanumeric()));
    words.filter(|word| !word.is_empty() && word.chars().all(char::is_alphabetic)).collect()
}

impl Search<'_> {
    /// Whether a candidate with fewer nodes or requests fails even without its faults, unlike the best
    /// case. Then it fails because of what was taken away.
    pub(super) fn is_stuck_by_itself(&mut self, candidate: &Scenario) -> bool {
        let best = &self.best.scenario;
        let is_same_cluster = candidate.nodes == best.nodes
            && candidate.workload == best.workload
            && candidate.faults.omit == best.faults.omit;
        self.is_liveness_failure()
            && !is_same_cluster
            && self.fails_without_faults(candidate.clone())
            && !self.fails_without_faults(self.best.scenario.clone())
    }

    fn fails_without_faults(&mut self, mut scenario: Scenario) -> bool {
        scenario.faults.timeline.clear();
        scenario.faults.messages.clear();
        for part in self.best.points.iter().chain(&[Element::Loss, Element::Duplicates]) {
            scenario = part.without(&scenario, self.runner.groups()).unwrap_or(scenario);
        }
        self.run(&scenario, None).is_some_and(|outcome| outcome.violation.is_some())
    }
}
