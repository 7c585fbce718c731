//! Control runs, which show that a smaller scenario still fails for the original reason.
//!
//! The correct code must pass it, and it must not fail merely because a node or a request is missing. If runs are
//! expensive, candidates are accepted without these runs, and only the latest one is checked at a checkpoint.

use super::search::{Case, Search};
use seedstorm_kernel::scenario::Scenario;

/// What a search with expensive runs knows about its control runs.
pub(super) struct Controls {
    /// The scenario with which the search began.
    pub(super) original: Scenario,
    /// The latest case that has passed them.
    pub(super) verified: Case,
    /// The cases that were accepted since, the oldest first.
    pub(super) unverified: Vec<Case>,
    /// Whether each candidate is checked at once, because a checkpoint has failed.
    pub(super) is_eager: bool,
}

/// A scenario that has run and has not become the best case.
pub(super) struct Rejected {
    pub(super) scenario: Scenario,
    /// Under how many seeds it has run, beginning with its own.
    pub(super) tries: u32,
    /// Whether it violates any property under its own seeds.
    pub(super) has_violation: bool,
}

/// Whether two scenarios have the same nodes, operations and tests.
fn has_same_load(one: &Scenario, other: &Scenario) -> bool {
    (&one.nodes, &one.workload, &one.faults.omit, &one.params)
        == (&other.nodes, &other.workload, &other.faults.omit, &other.params)
}

impl Search<'_> {
    /// Verifies the best case. If that fails, or no run is left for it, the search falls back to the latest case that
    /// can be verified, and this returns `false`.
    pub fn checkpoint(&mut self) -> bool {
        let mut cases = std::mem::take(&mut self.controls.unverified);
        if !self.is_expensive || self.passes_controls(&self.best.scenario.clone()) {
            self.controls.verified = self.best.clone();
            return true;
        }
        self.controls.is_eager = true;
        if !self.is_spent() {
            self.reject(&self.best.scenario.clone(), 1, true);
        }
        cases.pop();
        while !cases.is_empty() {
            let mut later = cases.split_off(cases.len() / 2);
            if self.passes_controls(&later[0].scenario) {
                self.controls.verified = later.remove(0);
                cases = later;
            }
        }
        self.go_back_to(self.controls.verified.clone());
        false
    }

    /// Continues from an earlier case, which has been verified.
    pub fn go_back_to(&mut self, case: Case) {
        self.controls.unverified.clear();
        self.controls.verified = case.clone();
        self.best = case;
        self.report_best();
    }

    /// Whether the control runs of a scenario are known to pass. One that the verified case fails too does not count.
    pub fn passes_controls(&mut self, scenario: &Scenario) -> bool {
        let verified = self.controls.verified.scenario.clone();
        if *scenario == verified {
            return true;
        }
        if self.has_injected_bug {
            let correct = |scenario: &Scenario| Scenario { bug: None, ..scenario.clone() };
            match self.has_violation(&correct(scenario)) {
                Some(false) if !self.is_liveness_failure() => return true,
                Some(false) => {}
                Some(true) if self.has_violation(&correct(&verified)) == Some(true) => self.has_injected_bug = false,
                _ => return false,
            }
        }
        let calm = self.without_faults(verified.clone(), &self.best.points);
        if calm == verified || has_same_load(scenario, &verified) || has_same_load(scenario, &self.controls.original) {
            return true;
        }
        let is_stuck = self.has_violation(&self.without_faults(scenario.clone(), &self.best.points));
        is_stuck.is_some_and(|is_stuck| !is_stuck || self.has_violation(&calm) == Some(true))
    }

    /// Whether a scenario violates any property, or `None` if no run is left to find out.
    fn has_violation(&mut self, scenario: &Scenario) -> Option<bool> {
        if let Some(known) = self.rejected.iter().find(|known| known.scenario == *scenario) {
            return Some(known.has_violation);
        }
        // A scenario that cannot be run violates nothing.
        let Some(outcome) = self.run(scenario) else { return (!self.is_spent()).then_some(false) };
        let (tries, has_violation) = (u32::from(!self.reproduces(&outcome)), outcome.violation.is_some());
        self.rejected.push(Rejected { scenario: scenario.clone(), tries, has_violation });
        Some(has_violation)
    }

    /// Under how many seeds a candidate has been rejected.
    pub fn tries_of(&self, candidate: &Scenario) -> u32 {
        self.rejected.iter().find(|known| known.scenario == *candidate).map_or(0, |known| known.tries)
    }

    /// Records that a candidate was rejected, so that no expensive run is repeated.
    pub(super) fn reject(&mut self, candidate: &Scenario, tries: u32, has_violation: bool) {
        if let Some(known) = self.rejected.iter_mut().find(|known| known.scenario == *candidate) {
            known.tries = tries;
        } else if self.is_expensive {
            self.rejected.push(Rejected { scenario: candidate.clone(), tries, has_violation });
        }
    }
}
