//! The order of the passes if runs are expensive, so that a few tens of them must do.
//!
//! 1. Try the scenario without any fault.
//! 2. Run every pass with one try under the original seeds, beginning with the largest steps.
//! 3. Try to lose more faults under other seeds. If that works, repeat step 2.
//! 4. Check each remaining part, and tie the faults to requests, calls or tests.
//! 5. If the result rarely fails under other seeds, its faults may only shift a race. Look for that race without them.

use super::Conclusion;
use super::added_passes::Pass;
use super::elements::{equalise_operations, keep_clients};
use super::minimality::Minimality;
use super::passes::add_slack;
use super::search::{Case, Search};
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::Scenario;

/// Runs that are kept back for the last control runs, for anchoring faults, and for other seeds.
const FOR_CONTROLS: u64 = 2;
const FOR_ANCHORS: u64 = 3;
const FOR_OTHER_SEEDS: u64 = 12;
/// Removed operations are put back only if this many runs are left, since they have to be removed again.
const FOR_SECOND_ROUND: u64 = 30;
/// After this many runs without progress, the removal of operations waits until the other passes are done.
const PATIENCE: u64 = 10;
/// Under how many seeds a candidate is tried if little depends on it.
const FEW_TRIES: u32 = 4;
/// How many times the usual number of seeds a rare failure gets.
const RARE: u32 = 4;

impl Search<'_> {
    /// Runs all passes. The best case is verified afterwards, however the search has ended.
    pub(super) fn shrink_expensive(&mut self) -> Conclusion {
        if self.is_spent() {
            return Conclusion::default();
        }
        let original = self.best.clone();
        self.reserve(FOR_CONTROLS);
        let mut is_faultless = self.drop_all_faults(&original.scenario, 1);
        let roomy = self.reduce_with_own_seeds();
        // A broken call is the only difference from a run that has passed.
        if !is_faultless && !self.is_stepped() {
            self.reduce_with_other_seeds(roomy);
            is_faultless = !self.has_faults();
        }
        let (mut minimality, mut broke_in) = self.certify_and_anchor();
        let is_rare = broke_in.is_some_and(|share| share.as_fraction() <= 0.25);
        if is_rare && self.has_faults() && !self.is_stepped() && self.runs_left() >= FOR_SECOND_ROUND {
            let small = self.best.clone();
            self.go_back_to(original.clone());
            self.reserve(FOR_SECOND_ROUND);
            // A few operations that were picked for one seed often suit no other, so that is less suspicious.
            let factor = if small.operations().is_empty() { RARE } else { 1 };
            is_faultless = self.drop_all_faults(&original.scenario, self.budget.tries * factor);
            if is_faultless {
                self.reduce_with_own_seeds();
                (minimality, broke_in) = self.certify_and_anchor();
            } else {
                self.go_back_to(small);
            }
        }
        let [old, new] = [&original, &self.best].map(|case| &case.scenario.faults);
        let seeds_changed = old.seeds != new.seeds || new.reseeds.iter().any(|it| !old.reseeds.contains(it));

        let is_faultless = (!self.has_faults()).then_some(is_faultless);
        Conclusion { minimality, is_faultless, doomed_from: None, broke_in, seeds_changed }
    }

    fn has_faults(&self) -> bool {
        self.without_faults(self.best.scenario.clone(), &self.best.points) != self.best.scenario
    }

    fn fault_count(&self) -> usize {
        self.best.scenario.faults.timeline.len()
    }

    /// Keeps back the runs for the last steps and, if there are faults, this many more.
    fn reserve_also(&mut self, more: u64) {
        let needs_anchors = self.can_anchor(&self.best.scenario.faults.timeline);
        self.reserve(FOR_CONTROLS + FOR_ANCHORS * u64::from(needs_anchors) + more * u64::from(self.has_faults()));
    }

    /// Tries a scenario without its faults. Returns whether the best case has none afterwards.
    fn drop_all_faults(&mut self, scenario: &Scenario, tries: u32) -> bool {
        if self.has_faults() {
            self.attempt(&self.without_faults(scenario.clone(), &self.best.points), tries);
            self.checkpoint();
        }
        !self.has_faults()
    }

    /// Runs passes and verifies their result. If that fails, they run again, and each candidate is verified.
    fn verified(&mut self, passes: &mut dyn FnMut(&mut Self)) {
        let was_eager = self.controls.is_eager;
        passes(self);
        if !self.checkpoint() || self.controls.is_eager != was_eager {
            passes(self);
            self.checkpoint();
        }
    }

    /// Removes halves of the faults, and then single ones, but not all.
    pub fn bisect_faults(&mut self, tries: u32) {
        let mut timeline = self.best.scenario.faults.timeline.clone();
        self.reduce(&mut timeline, |search, rest| {
            let mut candidate = search.best.scenario.clone();
            candidate.faults.timeline = rest.to_vec();
            !rest.is_empty() && search.attempt(&candidate, tries).is_reproduced()
        });
    }

    /// Runs every pass with one try. Returns the best case from before operations were removed and faults shortened.
    fn reduce_with_own_seeds(&mut self) -> Case {
        self.reserve(FOR_CONTROLS);
        self.verified(&mut |search| {
            search.cut_at_violation();
            search.bisect_faults(1);
            search.reserve_also(0);
            search.apply(Pass::DropTests);
            // An anchor counts calls, so it would move with each operation that is removed.
            if search.fault_count() > 1 && search.best.operations().is_empty() {
                search.apply(Pass::TieFaults);
                search.bisect_faults(1);
            }
            search.cut_at_violation();
        });
        let roomy = self.best.clone();
        self.verified(&mut Self::keep_relevant_operations);
        if !self.has_faults() {
            self.verified(&mut Self::keep_operations_near_race);
        }
        self.verified(&mut |search| {
            search.bisect_operations(PATIENCE);
            search.bisect_faults(1);
            search.cut_at_violation();
        });
        self.reserve_also(FOR_OTHER_SEEDS);
        self.verified(&mut |search| {
            search.drop_idle_clients();
            search.drop_points(1);
            search.drop_waits();
            search.drop_reseeds(1);
            search.simplify_environment(1);
            if !search.is_stepped() {
                search.simplify_entries(1);
                search.round_faults();
            }
            search.drop_nodes(1);
        });
        roomy
    }

    /// Removes the clients after the last one that has an operation.
    fn drop_idle_clients(&mut self) {
        let mut fewer = self.best.scenario.clone();
        let busy = self.best.operations().last().map_or(0, |id| id.client.0 + 1);
        if busy < self.policy().clients {
            keep_clients(&mut fewer, busy);
        }
        if !fewer.faults.omit.is_empty() {
            equalise_operations(&mut fewer);
        }
        if fewer != self.best.scenario {
            self.attempt(&fewer, 1);
        }
    }

    /// Tries to remove faults under other seeds. The best case may fit only its own seeds by now, so this starts from
    /// `roomy`, with all operations. Nothing changes unless fewer faults are left.
    fn reduce_with_other_seeds(&mut self, roomy: Case) {
        self.reserve_also(0);
        let (small, count, tries) = (self.best.clone(), self.fault_count(), self.budget.tries);
        let has_operations = !roomy.operations().is_empty();
        if !self.has_faults() || self.is_at_limit() || has_operations && self.runs_left() < FOR_SECOND_ROUND {
            return;
        }
        let mut scenario = roomy.scenario.clone();
        self.go_back_to(roomy);
        if has_operations {
            self.reserve(FOR_SECOND_ROUND);
            let original = &self.controls.original;
            (scenario.workload, scenario.faults.omit) = (original.workload.clone(), original.faults.omit.clone());
            scenario.run_for = add_slack(scenario.run_for).min(original.run_for);
        }
        if !self.drop_all_faults(&scenario, tries) && count > 1 {
            self.verified(&mut |search| {
                if has_operations {
                    search.attempt(&scenario, 1);
                }
                search.retry_faults(if has_operations { tries * RARE } else { tries.min(FEW_TRIES) });
            });
        }
        if self.fault_count() < count || !self.has_faults() {
            self.reduce_with_own_seeds();
        } else {
            self.go_back_to(small);
        }
    }

    /// Tries to remove the faults that have only led the program to the place where another one strikes.
    fn retry_faults(&mut self, tries: u32) {
        self.apply(Pass::IsolateAnchored);
        if self.fault_count() > 1 {
            self.apply(Pass::TieFaults);
            self.bisect_faults(1);
            self.apply(Pass::MergeFaults);
        }
        self.redraws_late = self.runner.has_anchors();
        for tries in [tries.min(FEW_TRIES), tries.min(self.budget.tries), tries] {
            self.bisect_faults(tries);
        }
        self.drop_reseeds(tries.min(FEW_TRIES));
    }

    /// Rounds the times and durations of all faults to milliseconds, if the failure allows it.
    fn round_faults(&mut self) {
        let rounded = |nanos: u64| Some(nanos - nanos % Span::ms(1).0).filter(|&it| it > 0).unwrap_or(nanos);
        let mut candidate = self.best.scenario.clone();
        for entry in &mut candidate.faults.timeline {
            entry.lasts = entry.lasts.map(|lasts| Span(rounded(lasts.0)));
            let may_move = entry.after.is_none() && self.limits.stated.may_move(entry);
            if let Some(at) = entry.at.as_mut().filter(|_| may_move) {
                at.0 = rounded(at.0);
            }
        }
        if candidate != self.best.scenario {
            self.attempt(&candidate, 1);
        }
    }

    /// Checks which parts are required, and anchors the faults. Also returns how often other seeds fail then.
    fn certify_and_anchor(&mut self) -> (Minimality, Option<Ratio>) {
        let mut minimality = Minimality::default();
        self.verified(&mut |search| {
            search.reserve_also(FOR_OTHER_SEEDS);
            if search.best.operations().len() as u64 > PATIENCE {
                search.bisect_operations(u64::MAX);
            }
            search.reserve_also(0);
            minimality = search.check_minimality(1);
        });
        self.reserve(u64::from(self.has_injected_bug));
        self.drop_late_faults();
        self.apply(Pass::AnchorFaults);
        self.checkpoint();
        minimality.update_faults(&self.best.scenario.faults.timeline);
        self.reserve(0);
        (minimality, self.share_of_failures())
    }
}
