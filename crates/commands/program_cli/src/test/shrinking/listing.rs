//! The tests of a failing run, and the scenarios that run only some of them.

use std::collections::BTreeSet;

use seedstorm_application::stored;
use seedstorm_base::time::{Span, Time};
use seedstorm_campaign::shrink::search::Case;
use seedstorm_diagnosis::selection::with_tests;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::fault::{Fault, FaultEntry};
use seedstorm_model::orchestrator::ReportedTest;
use seedstorm_oracle::experiment::Procedure;

/// The tests of one case. A selection is given by the indices of the tests that run besides the failed one.
pub(super) struct Listing {
    /// The case from which all candidates are made.
    pub(super) case: Case,
    tests: Vec<ReportedTest>,
    /// The failed test, or the one during which the failure happens.
    failed: usize,
    /// The later test that shows the damage of a broken call.
    witness: Option<usize>,
    /// Whether the case passes under another seed, if that has been tried.
    pub(super) is_flaky: Option<bool>,
    /// Whether the runner has ignored a selection.
    runs_all: bool,
    tried: Vec<Scenario>,
    /// The selections in which the test fails for another reason.
    pub(super) incomplete: Vec<Vec<String>>,
}

/// Each test once, and without those that only contain subtests.
pub(super) fn single_tests(tests: &[ReportedTest]) -> Vec<ReportedTest> {
    let (mut parents, mut seen) = (BTreeSet::new(), BTreeSet::new());
    for ReportedTest { name, .. } in tests {
        let separator = if name.contains(" > ") { " > " } else { "/" };
        parents.extend(name.match_indices(separator).map(|(end, _)| &name[..end]));
    }
    let is_single = |test: &&ReportedTest| test.failure.is_some() || !parents.contains(&*test.name);
    tests.iter().filter(is_single).filter(|test| seen.insert(&*test.name)).cloned().collect()
}

/// The words of a reason, without numbers, ids and quoted values.
fn words(reason: &str) -> Vec<&str> {
    let unquoted = reason.split(['\'', '"']).step_by(2);
    let all = unquoted.flat_map(|part| part.split(|char: char| !char.is_alphanumeric() && char != '-'));
    all.filter(|word| !word.is_empty() && word.chars().all(char::is_alphabetic)).collect()
}

impl Listing {
    pub(super) fn new(tests: Vec<ReportedTest>, case: Case) -> Option<Self> {
        // In the output of `node --test`, a name lacks its file.
        let find = |name: &str| {
            let has_title = |test: &ReportedTest| test.name.strip_suffix(name).is_some_and(|it| it.ends_with(" > "));
            tests.iter().position(|test| test.name == name).or_else(|| tests.iter().position(has_title))
        };
        let (settings, mut witness) = (stored::read(&case.scenario.params).ok()?, None);
        let failed = if let Some(experiment) = settings.stepping.and_then(|it| it.experiment) {
            if let Procedure::Confirm(Some(name)) = &experiment.procedure {
                witness = find(name);
            }
            find(&experiment.test?.name)?
        } else {
            let first_failed = || find(&case.tests.iter().find(|test| test.failure.is_some())?.name);
            let running = || tests.iter().rposition(|test| test.began <= case.failure.at);
            find(&case.failure.property).or_else(first_failed).or_else(running)?
        };
        let (tried, incomplete) = Default::default();
        let listing = Self { case, tests, failed, witness, is_flaky: None, runs_all: false, tried, incomplete };
        (!listing.is_all(&[])).then_some(listing)
    }

    /// The tests besides the failed one that meet a condition.
    fn others(&self, is_meant: &dyn Fn(usize, &ReportedTest) -> bool) -> Vec<usize> {
        let optional = (0..self.tests.len()).filter(|&index| index != self.failed && Some(index) != self.witness);
        optional.filter(|&index| is_meant(index, &self.tests[index])).collect()
    }

    /// Those that begin before the failed one ends.
    fn earlier(&self) -> Vec<usize> {
        let last = self.witness.unwrap_or(0).max(self.failed);
        self.others(&|index, test| index < last || test.began < self.tests[last].ended)
    }

    /// The selections that may have all needed tests, the smallest first. Later tests can show a broken call's damage.
    pub(super) fn supersets(&self, needs_later: bool) -> Vec<Vec<usize>> {
        let struck: Vec<String> = self.case.scenario.faults.timeline.iter().filter_map(FaultEntry::test).collect();
        let mut all = vec![self.others(&|_, test| struck.contains(&test.name)), self.earlier()];
        all.extend(needs_later.then(|| self.others(&|_, _| true)));
        all
    }

    pub(super) fn is_all(&self, others: &[usize]) -> bool {
        others.len() == self.others(&|_, _| true).len()
    }

    pub(super) fn has_all_earlier(&self, names: &[String]) -> bool {
        let names: BTreeSet<&str> = names.iter().map(String::as_str).collect();
        self.earlier().into_iter().all(|index| names.contains(&*self.tests[index].name))
    }

    pub(super) fn scenario_with(&self, others: &[usize]) -> Scenario {
        let mut kept = vec![false; self.tests.len()];
        others.iter().chain([&self.failed]).chain(&self.witness).for_each(|&index| kept[index] = true);
        let names: Vec<String> = self.tests.iter().zip(&kept).filter(|it| *it.1).map(|it| it.0.name.clone()).collect();
        let mut scenario = with_tests(&self.case.scenario, &names);
        scenario.faults.timeline.retain_mut(|entry| {
            let is_dropped = |name| self.tests.iter().zip(&kept).any(|(test, kept)| test.name == name && !kept);
            match (entry.test().map(is_dropped), &entry.kind) {
                (Some(true), Fault::Jitter(_)) => return false,
                (Some(false), _) | (_, Fault::Jitter(_) | Fault::Request(_)) => {}
                _ => *entry = self.moved(entry, &kept),
            }
            true
        });
        scenario
    }

    /// A fault that is not tied to a remaining test begins earlier, by the time that the removed tests took until then.
    fn moved(&self, entry: &FaultEntry, kept: &[bool]) -> FaultEntry {
        let plan = &self.case.plan;
        let executed = plan.timeline.iter().find(|it| it.id == entry.id);
        let Some((executed, at)) = executed.and_then(|it| Some((it, it.at?))) else { return entry.clone() };
        let saved = time_saved(&self.tests, kept, at);
        if saved == Span::ZERO && entry.test().is_none() {
            return entry.clone();
        }
        let at = Time(at.0.saturating_sub(saved.0)).max(at.min(plan.start() + Span(1)));
        FaultEntry { at: Some(at), after: None, ..executed.clone() }
    }

    /// The time in another run at which the failed test is as old as it is here at `at`.
    pub(super) fn same_moment(&self, at: Time, other: &Outcome) -> Time {
        let age = Span(at.0.saturating_sub(self.tests[self.failed].began.0));
        other.tests.first().map_or(at, |test| test.began + age)
    }

    /// Whether a candidate is new, and may reproduce the failure. It counts as tried afterwards.
    pub(super) fn is_worth_a_run(&mut self, candidate: &Scenario, names: &[String]) -> bool {
        let is_useful =
            !self.runs_all && !self.tried.contains(candidate) && self.incomplete.iter().all(|it| it != names);
        self.tried.extend(is_useful.then(|| candidate.clone()));
        is_useful
    }

    /// Whether the runner leaves tests out, as far as this run of a selection and the earlier ones show.
    pub(super) fn is_filtered(&mut self, outcome: &Outcome, names: &[String]) -> bool {
        self.runs_all |= names.len() <= 2 && single_tests(&outcome.tests).len() >= self.tests.len();
        !self.runs_all
    }

    /// Why the failed test fails in another run, if it does.
    pub(super) fn reason_in<'a>(&self, outcome: &'a Outcome) -> Option<&'a str> {
        let name = &self.tests[self.failed].name;
        outcome.tests.iter().filter(|test| test.name == *name).find_map(|test| test.failure.as_deref())
    }

    fn reasons<'a>(&'a self, outcome: &'a Outcome) -> Option<(&'a str, &'a str)> {
        self.tests[self.failed].failure.as_deref().zip(self.reason_in(outcome))
    }

    pub(super) fn has_same_reason(&self, outcome: &Outcome) -> bool {
        self.reasons(outcome).is_none_or(|(old, new)| old == new)
    }

    pub(super) fn has_similar_reason(&self, outcome: &Outcome) -> bool {
        self.reasons(outcome).is_none_or(|(old, new)| words(old) == words(new))
    }
}

/// How much of the time before `at` belongs to tests that are not kept. Each has the time until the next one begins.
fn time_saved(tests: &[ReportedTest], kept: &[bool], at: Time) -> Span {
    let (mut saved, mut counted_until) = (Span::ZERO, tests[0].began.min(at));
    for (index, test) in tests.iter().enumerate() {
        let end = tests.get(index + 1).map_or(test.ended, |next| next.began).clamp(counted_until, at);
        if !kept[index] {
            saved += end.since(counted_until);
        }
        counted_until = end;
    }
    saved
}

#[cfg(test)]
mod tests {
    use super::*;

    fn in_sequence(names: &[&str]) -> Vec<ReportedTest> {
        let test = |(number, &name): (u64, &&str)| ReportedTest {
            name: name.to_owned(),
            began: Time(number * 10),
            ended: Time(number * 10 + 9),
            failure: None,
        };
        (1..).zip(names).map(test).collect()
    }

    #[test]
    fn a_fault_keeps_its_place_in_its_test_or_goes_to_the_start_of_the_next() {
        let tests = in_sequence(&["a", "b", "c", "d"]);
        let moved = [5, 13, 24, 35, 46].map(|at| at - time_saved(&tests, &[false, true, false, true], Time(at)).0);
        assert_eq!(moved, [5, 10, 14, 20, 26]);
    }

    #[test]
    fn parents_and_repetitions_do_not_count() {
        let tests = single_tests(&in_sequence(&["TestA/b", "TestA", "f > GET /a", "f > GET /a/b", "TestA/b"]));
        assert_eq!(Vec::from_iter(tests.iter().map(|it| &it.name)), ["TestA/b", "f > GET /a", "f > GET /a/b"]);
    }
}
