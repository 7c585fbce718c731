//! Checks whether a scenario is 1-minimal: removing any remaining part makes the failure disappear.

use seedstorm_model::fault::FaultEntry;
use serde::Serialize;

use super::elements::Element;
use super::passes::add_slack;
use super::search::{AttemptResult, Search};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::Scenario;

/// Under how many draws a fault is removed, even if the budget is short.
const FEWEST_DRAWS: u32 = 4;

/// A part without which the failure disappears.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct RequiredPart {
    /// The part.
    pub what: Element,
    /// Number of runs that passed without it: one with the seeds of the scenario, the others with fresh ones.
    pub runs: u32,
}

/// The required parts. The list is incomplete if the budget ran out.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Minimality {
    pub(super) needed: Vec<RequiredPart>,
    pub(super) is_complete: bool,
}

impl Minimality {
    /// Replaces each required fault with the form that it has in this timeline.
    pub(super) fn update_faults(&mut self, timeline: &[FaultEntry]) {
        self.needed.retain_mut(|part| {
            let Element::Fault(entry) = &mut part.what else { return true };
            timeline.iter().find(|now| now.id == entry.id).map(|now| entry.as_mut().clone_from(now)).is_some()
        });
    }
}

impl Search<'_> {
    /// Removes each part once more. If the scenario still fails without it, the part stays removed and the check starts
    /// again.
    pub(super) fn check_minimality(&mut self, tries: u32) -> Minimality {
        loop {
            let Some(minimality) = self.check_once(tries) else { continue };
            return minimality;
        }
    }

    /// How long candidates run. If they stopped right after the original violation, one that comes slightly later
    /// would be missed.
    fn longer_run(&self) -> Span {
        let run_for = self.best.scenario.run_for;
        if self.is_liveness_failure() || self.is_expensive {
            return run_for;
        }
        add_slack(run_for).min(self.longest_faults.unwrap_or(Span(self.longest.0)))
    }

    /// Checks each part once. Returns `None` if a part could be removed.
    fn check_once(&mut self, tries: u32) -> Option<Minimality> {
        let groups = self.runner.groups();
        let mut minimality = Minimality { needed: Vec::new(), is_complete: true };
        let mut is_smaller = false;
        // The same for all, or the slack would add up with each part that is removed.
        let run_for = self.longer_run();
        for what in self.best.points.clone().into_iter().chain(Element::all(&self.best.scenario, groups)) {
            // Expensive runs are remembered, so a part may need no further run.
            if self.is_at_limit() && !self.is_expensive {
                minimality.is_complete = false;
                break;
            }
            // A part does not count if the scenario is invalid or harsher without it.
            let without = match what {
                Element::Operation(gone) if self.is_expensive => {
                    let mut kept = self.best.operations();
                    kept.retain(|&id| id != gone);
                    Some(self.best.with_operations(&kept))
                }
                _ => what.without(&self.best.scenario, groups),
            };
            let without = without.filter(|without| self.is_allowed(without));
            let is_node = matches!(what, Element::Node(_));
            let Some(without) = without.filter(|without| !is_node || self.is_valid(without)) else { continue };
            let tries = if what.is_fault() { tries.max(self.budget.tries.min(FEWEST_DRAWS)) } else { tries };
            match self.attempt(&Scenario { run_for, ..without }, tries) {
                AttemptResult::Reproduced => {
                    is_smaller = true;
                    if matches!(what, Element::Node(_) | Element::Client(_)) {
                        // The numbers of later nodes or clients have changed.
                        break;
                    }
                }
                // An idle client stays only because without it later clients would request other operations.
                AttemptResult::NotReproduced(_) if what.is_idle(&self.best.scenario) => {}
                AttemptResult::NotReproduced(0) if self.is_at_limit() => {
                    minimality.is_complete = false;
                    break;
                }
                AttemptResult::NotReproduced(0) => minimality.is_complete = false,
                AttemptResult::NotReproduced(runs) => minimality.needed.push(RequiredPart { what, runs }),
            }
        }
        if is_smaller && self.is_expensive {
            self.cut_at_violation();
            return None;
        }
        if is_smaller {
            self.cut_tail();
            self.round_length();
            return None;
        }
        Some(minimality)
    }
}
