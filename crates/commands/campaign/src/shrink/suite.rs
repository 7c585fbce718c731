//! Reduces the tests that run: to the failed one alone, or else to it and the earlier tests that it needs.
//!
//! A test may also fail because the test that prepares its data is missing, and no fix would make that pass. So it must
//! keep its reason, and the remaining tests must pass without faults or, if there are none, under another seed.

mod listing;

use std::num::NonZeroU32;

use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::fault::{Fault, FaultEntry, Target};
use seedstorm_model::process::jitter::{Delay, DelayedThreads, FixedDelay, Jitter};

use super::pool::Finished;
use super::search::{Search, Trials, with_fresh_seeds_after_boot};
use crate::calls::{Reaimed, reaim};
use crate::selection::{selected, with_tests};
use listing::{Listing, single_tests};

/// Under how many seeds the failed test is tried alone, and under how many a flaky test must pass once.
const SEEDS: u32 = 4;
/// At how many other places a single delay is tried.
const MOST_PLACES: usize = 8;
/// How many runs the search among the earlier tests may take.
const MOST_RUNS: u64 = 40;
/// How many of the remaining tests the result names.
const MOST_NAMED: usize = 5;

/// The scenario without faults, and with its tests at their own pace.
fn undisturbed(scenario: &Scenario) -> Scenario {
    let mut scenario = scenario.clone();
    scenario.faults.timeline.clear();
    scenario.params.remove("stepping");
    scenario
}

impl Search<'_> {
    /// Removes the tests that the failure does not need. Faults move with their tests.
    pub(super) fn drop_tests(&mut self) {
        let is_suite = self.best.scenario.params.get("suite").is_some_and(|it| it == true);
        let is_alone = selected(&self.best.scenario).is_some_and(|names| names.len() == 1);
        if !is_suite && self.best.tests.is_empty() || is_alone || self.is_at_limit() {
            return;
        }
        self.checkpoint();
        let whole = self.best.clone();
        if let Some(mut listing) = self.list_tests(is_suite) {
            if !self.best.scenario.faults.timeline.is_empty() && (is_suite || selected(&self.best.scenario).is_some()) {
                self.anchor_faults();
            }
            listing.case = self.best.clone();
            self.choose_tests(&mut listing);
        }
        // The hooks are of no use to a gate that keeps all of its tests, unless a fault waits for one.
        let names_test = self.best.scenario.faults.timeline.iter().any(|entry| entry.test().is_some());
        if selected(&self.best.scenario).is_some_and(|names| names.is_empty()) && !names_test {
            self.go_back_to(whole);
        }
    }

    /// Returns `None` unless several tests run, and the failure belongs to one of them.
    fn list_tests(&mut self, is_suite: bool) -> Option<Listing> {
        let mut tests = self.best.tests.clone();
        if tests.is_empty() || self.is_stepped() {
            // The run ends before its command does.
            tests = self.run(&undisturbed(&self.best.scenario))?.tests;
        } else if !is_suite && selected(&self.best.scenario).is_none() {
            // In a gate, the output may name only the failed tests.
            let finished = self.finish(&with_tests(&self.best.scenario, &[]))?;
            tests.clone_from(&finished.outcome.tests);
            if self.reproduces(&finished.outcome) {
                self.set_best(finished);
            }
        }
        let tests = single_tests(&tests);
        self.test_count = self.test_count.max(tests.len());
        Listing::new(tests, self.best.clone())
    }

    fn choose_tests(&mut self, listing: &mut Listing) {
        let seeds = if self.is_stepped() { 1 } else { SEEDS };
        if self.keeps_only(listing, &[], 1) || self.moves_delay(listing) || self.keeps_only(listing, &[], seeds) {
            return;
        }
        let until = self.runs + MOST_RUNS;
        for mut others in listing.supersets(self.is_stepped()) {
            if listing.is_all(&others) || self.keeps_only(listing, &others, 1) {
                self.reduce(&mut others, |search, rest| search.runs < until && search.keeps_only(listing, rest, 1));
                return;
            }
        }
    }

    fn finish(&mut self, scenario: &Scenario) -> Option<Finished> {
        self.next_of(&mut Trials::new(0..1, |_| scenario.clone().into()))
    }

    /// Tries the failed test with these others, under this many seeds.
    fn keeps_only(&mut self, listing: &mut Listing, others: &[usize], seeds: u32) -> bool {
        let candidate = listing.scenario_with(others);
        (0..seeds).any(|number| self.adopts(listing, with_fresh_seeds_after_boot(candidate.clone(), 0, number)))
    }

    /// Runs a candidate, and makes it the best case if it fails for the original reason.
    fn adopts(&mut self, listing: &mut Listing, candidate: Scenario) -> bool {
        let names = selected(&candidate).unwrap_or_default();
        if self.is_at_limit() || !listing.is_worth_a_run(&candidate, &names) {
            return false;
        }
        let Some(finished) = self.reaimed(candidate).and_then(|candidate| self.finish(&candidate)) else {
            return false;
        };
        let (outcome, case) = (&finished.outcome, &listing.case);
        let is_allowed = self.limits.allow_run(&outcome.plan, &case.scenario, &case.plan);
        if !listing.is_filtered(outcome, &names) || !self.reproduces(outcome) || !is_allowed {
            return false;
        }
        if !listing.has_similar_reason(outcome) || !self.can_pass(listing, &finished, &names) {
            listing.incomplete.push(names);
            return false;
        }
        self.longest = self.longest.max(outcome.ended_at);
        self.set_best(finished);
        self.go_back_to(self.best.clone());
        true
    }

    /// Records the reference of a broken call anew, because a request may do something else after other tests.
    fn reaimed(&mut self, candidate: Scenario) -> Option<Scenario> {
        if !self.is_stepped() {
            return Some(candidate);
        }
        self.runs += 1;
        let plan = self.runner.plan(&candidate, candidate.faults.seeds.over(Seeds::derive(Seed(0)))).ok()?;
        match reaim(self.runner, &candidate, &plan, self.stop).ok()? {
            Reaimed::Aimed(run) => Some(run.0),
            Reaimed::Gone(_) | Reaimed::Stopped => None,
        }
    }

    /// Whether the failure of a run is known not to come from the lack of a test.
    fn can_pass(&mut self, listing: &mut Listing, run: &Finished, names: &[String]) -> bool {
        let whole = listing.case.scenario.clone();
        if self.has_injected_bug {
            return self.passes_controls(&run.scenario);
        }
        if self.without_faults(whole.clone(), &self.best.points) != whole {
            let calm = self.run(&self.without_faults(undisturbed(&run.scenario), &self.best.points));
            return calm.is_some_and(|it| listing.is_filtered(&it, names) && self.passes(listing, &it));
        }
        if listing.has_all_earlier(names) {
            return true;
        }
        let is_flaky = listing.is_flaky.unwrap_or_else(|| self.passes_under_a_seed(listing, &whole));
        listing.is_flaky = Some(is_flaky);
        if is_flaky {
            self.passes_under_a_seed(listing, &run.scenario)
        } else {
            !self.is_spent() && listing.has_same_reason(&run.outcome)
        }
    }

    fn passes(&self, listing: &Listing, outcome: &Outcome) -> bool {
        !self.reproduces(outcome) && listing.reason_in(outcome).is_none()
    }

    fn passes_under_a_seed(&mut self, listing: &Listing, scenario: &Scenario) -> bool {
        let mut trials =
            Trials::new(1..SEEDS + 1, |number| with_fresh_seeds_after_boot(scenario.clone(), 0, number).into());
        (0..SEEDS).any(|_| self.next_of(&mut trials).is_some_and(|run| self.passes(listing, &run.outcome)))
    }

    /// Looks for the place of a single delay in the failed test alone. A test that comes first opens connections and
    /// starts threads, which changes their numbers. One run with tiny delays everywhere lists the possible places.
    fn moves_delay(&mut self, listing: &mut Listing) -> bool {
        let (case, alone) = (listing.case.clone(), listing.scenario_with(&[]));
        let ([delay], [entry @ FaultEntry { kind: Fault::Jitter(jitter), .. }]) =
            (&case.delays[..], &case.scenario.faults.timeline[..])
        else {
            return false;
        };
        let with = |only: Option<FixedDelay>| {
            let by = only.map_or(Span::us(1), |_| jitter.by);
            let (one_in, threads) = (only.map_or(NonZeroU32::MIN, |_| jitter.one_in), DelayedThreads::All);
            let only = only.map(|fixed| [FixedDelay { by: delay.fixed.by, ..fixed }].into());
            let kind = Fault::Jitter(Jitter { only, one_in, threads, by, test: None, ..jitter.clone() });
            let mut scenario = alone.clone();
            scenario.faults.timeline = vec![FaultEntry { kind, who: Target::node(delay.node), ..entry.clone() }];
            scenario
        };
        let (probe, names) = (with(None), selected(&alone).unwrap_or_default());
        if self.is_at_limit() || !listing.is_worth_a_run(&probe, &names) {
            return false;
        }
        let Some(mut outcome) = self.run(&probe) else { return false };
        let expected = listing.same_moment(delay.at, &outcome);
        let is_alike = |it: &Delay| it.program == delay.program && it.call == delay.call;
        outcome.delays.retain(is_alike);
        outcome.delays.sort_by_key(|it| it.at.0.abs_diff(expected.0));
        outcome.delays.iter().take(MOST_PLACES).any(|place| self.adopts(listing, with(Some(place.fixed))))
    }

    /// How many tests ran at first and how many are left, if that is known.
    pub(super) fn test_counts(&self) -> Option<(usize, usize)> {
        let left = selected(&self.best.scenario).map(|names| names.len()).filter(|&count| count > 0);
        (self.test_count > 0).then_some((self.test_count, left.unwrap_or(self.test_count)))
    }
}

/// A clause that names the tests of a shrunk scenario, if it selects several.
#[must_use]
pub fn remaining_tests(scenario: &Scenario) -> Option<String> {
    let names = selected(scenario).filter(|names| names.len() > 1)?;
    let (others, last) = names.split_at(names.len().saturating_sub(MOST_NAMED));
    let start = if others.is_empty() { "" } else { "…, " };
    Some(format!("{} tests are left ({start}{})", names.len(), last.join(", ")))
}
