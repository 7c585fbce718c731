//! Keeps the cause of a failure the same. It is easy to break a system by taking away nodes or requests that it needs,
//! and the failure may then look like the original one.

use std::collections::BTreeSet;

use super::Element;
use super::search::{Search, Trials, with_fresh_seeds};
use seedstorm_base::credentials::HIDDEN;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::{DIAGNOSIS, Failure, FailureKind};
use seedstorm_model::failure::{BACKGROUND, FailureCause, has_wording_of_0_3};

/// Whether a run shows the failure of a reproducer, which may come from another version of seedstorm or of the program.
pub(super) fn is_stored_failure(now: &Failure, stored: &Failure) -> bool {
    let identity = now.identity();
    // A protocol's check can fail in several ways, and only its words tell them apart.
    let is_other_check = matches!(identity.cause, FailureCause::Other { .. }) && identity != stored.identity();
    let is_same_reason = has_same_reason(&now.in_current_words(), &stored.in_current_words());
    stored.recurs_as(now) && !is_other_check && (is_same_reason || has_wording_of_0_3(&stored.evidence))
}

/// Whether two failures with one identity say the same about what is missing, apart from nodes and numbers. Whatever
/// keeps a cluster from converging has the same identity.
pub(super) fn has_same_reason(one: &Failure, other: &Failure) -> bool {
    one.kind != FailureKind::Liveness || words(one) == words(other)
}

fn words(failure: &Failure) -> BTreeSet<&str> {
    let is_reason = |name: &str| !DIAGNOSIS.contains(&name) && !BACKGROUND.contains(&name);
    let reasons = failure.evidence.details().filter(|(name, _)| is_reason(name));
    let words = reasons.flat_map(|(_, text)| text.split(HIDDEN));
    let words = words.flat_map(|text| text.split(|char: char| !char.is_alphanumeric()));
    words.filter(|word| !word.is_empty() && word.chars().all(char::is_alphabetic)).collect()
}

impl Search<'_> {
    /// Whether a candidate with fewer nodes or requests fails even without its faults, unlike the best case. Then it
    /// fails because of what was taken away. An injected bug that violates safety has a better check: the correct code
    /// must pass.
    pub(super) fn is_stuck_by_itself(&mut self, candidate: &Scenario) -> bool {
        let best = self.best.scenario.clone();
        let is_same_cluster = candidate.nodes == best.nodes
            && candidate.workload == best.workload
            && candidate.faults.omit == best.faults.omit;
        let calm = self.without_faults(best.clone(), &self.best.points);
        if is_same_cluster || calm == best || self.has_injected_bug && !self.is_liveness_failure() {
            return false;
        }
        match self.run(&self.without_faults(candidate.clone(), &self.best.points)) {
            Some(outcome) if outcome.violation.is_some() => self.run(&calm).is_none_or(|it| it.violation.is_none()),
            Some(_) => false,
            None => self.is_spent(),
        }
    }

    /// Whether this scenario, which hits these fault points, fails in the same way without any fault, under one of
    /// `tries` seeds. `None` if the budget is too small to tell.
    pub(super) fn fails_without_faults(&mut self, scenario: &Scenario, points: &[Element], tries: u32) -> Option<bool> {
        let calm = self.without_faults(scenario.clone(), points);
        if calm == *scenario {
            return Some(true);
        }
        let mut trials = Trials::new(0..tries, |number| with_fresh_seeds(calm.clone(), 0, number).into());
        for _ in 0..tries {
            let outcome = self.next_of(&mut trials)?.outcome;
            if self.reproduces(&outcome) && !outcome.has_faults() {
                return Some(true);
            }
        }
        Some(false)
    }

    pub fn without_faults(&self, mut scenario: Scenario, points: &[Element]) -> Scenario {
        scenario.faults.timeline.clear();
        scenario.faults.messages.clear();
        for part in points.iter().chain(&[Element::Loss, Element::Duplicates]) {
            scenario = part.without(&scenario, self.runner.groups()).unwrap_or(scenario);
        }
        scenario
    }
}
