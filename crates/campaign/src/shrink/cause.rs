//! Keeps the cause of a failure the same. It is easy to break a system by taking away nodes or requests that it needs,
//! and the failure may then look like the original one.

use std::collections::BTreeSet;

use super::Element;
use super::search::{Search, Trials, with_fresh_seeds};
use crate::campaign::BACKGROUND;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::{DIAGNOSIS, Failure, FailureKind};

/// Evidence in the words of version 0.3, and in today's.
const REWORDED: [[&str; 2]; 5] = [
    [
        "the healed core did not converge within the bound",
        "the system did not recover in time after the faults stopped",
    ],
    [
        "the healed core did not stay converged",
        "the system recovered after the faults stopped, but not for long enough",
    ],
    ["the healed core had no stable leader", "there was no stable leader"],
    ["clients wait for an answer from the healed core", "an answer for the waiting clients"],
    ["a node refused to run", "a node stopped with an error"],
];

/// A stored failure in today's words, so that new runs can be compared with it.
pub(super) fn reworded(failure: &Failure) -> Failure {
    let mut failure = failure.clone();
    let values = failure.evidence.values.iter_mut().map(|(_, text)| text);
    for text in values.chain([&mut failure.evidence.kind]) {
        for [old, new] in REWORDED {
            *text = text.replace(old, new);
        }
    }
    failure
}

/// Whether `now` is a failure that version 0.3 described as `stored`. That version gave every exit of a program one
/// signature, so any exit matches. It also did not say that the operations that clients waited for were final ones.
pub(super) fn has_more_detail(now: &Failure, stored: &Failure) -> bool {
    let mentions =
        |failure: &Failure, words: &str| failure.evidence.values.iter().any(|(_, text)| text.contains(words));
    let is_exit = stored.evidence.kind.starts_with("a node refused to run");
    let is_wait = mentions(stored, "wait for an answer from the healed core")
        && mentions(now, "wait for a final operation")
        && now.evidence.kind == reworded(stored).evidence.kind;
    now.property == stored.property && (is_exit || is_wait)
}

/// Whether two failures with one signature say the same about what is missing, apart from nodes and numbers. Whatever
/// keeps a cluster from converging has the same signature.
pub(super) fn has_same_reason(one: &Failure, other: &Failure) -> bool {
    one.kind != FailureKind::Liveness || words(one) == words(other)
}

fn words(failure: &Failure) -> BTreeSet<&str> {
    let is_reason = |name: &str| !DIAGNOSIS.contains(&name) && !BACKGROUND.contains(&name);
    let reasons = failure.evidence.values.iter().filter(|(name, _)| is_reason(name));
    let words = reasons.flat_map(|(_, text)| text.split(|char: char| !char.is_alphanumeric()));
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

    fn without_faults(&self, mut scenario: Scenario, points: &[Element]) -> Scenario {
        scenario.faults.timeline.clear();
        scenario.faults.messages.clear();
        for part in points.iter().chain(&[Element::Loss, Element::Duplicates]) {
            scenario = part.without(&scenario, self.runner.groups()).unwrap_or(scenario);
        }
        scenario
    }
}
