//! Compares the findings of a suite with the known ones: which are new, and which no longer occur.

use std::collections::BTreeSet;

use seedstorm_campaign::campaign::Tally;
use seedstorm_campaign::campaign::coverage::{CoverageGap, lacks_tests};
use seedstorm_campaign::campaign::finding::{self, Finding};
use seedstorm_campaign::campaign::results::ScenarioResults;
use seedstorm_campaign::campaign::suite::Disturbance;
use seedstorm_campaign::campaign::tally::is_broken;
use seedstorm_kernel::sim::FailureKind;
use seedstorm_model::orchestrator::{AssertionKind, Untested};
use seedstorm_oracle::results::{AttemptEnd, CallFinding, Gap, Injection, PointResult, Rule};

use super::SuiteResults;
use crate::accept::{AcceptEntry, AcceptState, FAILING_TEST, FLAKY_TEST, lists, lists_finding, lists_test, normalised};

/// A panic or an endless run leaves the suite without a result, so it cannot be accepted.
fn is_acceptable(finding: &Finding) -> bool {
    matches!(finding.shape.fault, FailureKind::Safety | FailureKind::Liveness)
}

impl SuiteResults {
    /// The violations and warnings of broken calls that are not accepted.
    pub(crate) fn new_call_findings(&self) -> Vec<&CallFinding> {
        let all = self.calls.iter().flat_map(|calls| &calls.findings);
        all.filter(|finding| !lists_finding(&self.accept, finding)).collect()
    }

    /// The violations that are neither confirmed nor accepted, unless a confirmed one has the same cause.
    pub(crate) fn unconfirmed_call_findings(&self) -> Vec<&CallFinding> {
        let (all, confirmed) = (self.calls.iter().flat_map(|calls| &calls.unconfirmed), self.new_call_findings());
        let is_new = |finding: &&CallFinding| !confirmed.iter().any(|it| it.has_same_cause(finding));
        all.filter(|finding| !lists_finding(&self.accept, finding)).filter(is_new).collect()
    }

    /// The names that would accept all remaining findings, in order.
    pub(crate) fn new_names(&self, tally: &Tally) -> Vec<String> {
        let mut names = BTreeSet::new();
        for finding in self.new_call_findings() {
            names.insert(normalised(&finding.name()));
        }
        for finding in tally.findings.iter().filter(|finding| is_acceptable(finding)) {
            let kind = if is_broken(finding, tally) { FAILING_TEST } else { FLAKY_TEST };
            names.insert(normalised(&format!("{kind} {}", finding.name())));
        }
        names.into_iter().collect()
    }

    /// Adds those entries to [`accept`](Self::accept) whose names it does not have.
    pub(crate) fn add_accepted(&mut self, entries: Vec<AcceptEntry>) {
        for entry in entries {
            if !lists(&self.accept, &entry.name) {
                self.accept.push(entry);
            }
        }
    }

    /// Moves the accepted tests out of the findings. A flaky test that now always fails is not accepted, so one that
    /// has failed with every seed stays until `is_explained` says that it has also run without faults.
    pub(crate) fn set_accepted_tests_aside(&self, tally: &mut Tally, is_explained: bool) {
        let entries = &self.accept;
        let Some(suite) = tally.suite.as_mut().filter(|_| !entries.is_empty()) else { return };
        for finding in std::mem::take(&mut tally.findings) {
            let can_pass = finding.count < tally.runs
                || finding.disturbance().map_or(is_explained, |least| least != Disturbance::AlwaysFails);
            let is_listed = can_pass && lists_test(entries, finding.name())
                || lists(entries, &format!("{FAILING_TEST} {}", finding.name()));
            if is_listed && is_acceptable(&finding) {
                finding::merge(&mut suite.accepted, vec![finding]);
            } else {
                tally.findings.push(finding);
            }
        }
        // A finding lists only its first seeds, so this is exact for up to a hundred failures of each.
        let (mut listed, mut unlisted) = (BTreeSet::new(), 0_u64);
        for finding in &tally.findings {
            listed.extend(finding.failing_seeds.iter().map(|failing| failing.seed.0));
            unlisted = unlisted.saturating_add(finding.count.saturating_sub(finding.failing_seeds.len() as u64));
        }
        suite.failed_runs = suite.failed_runs.min(unlisted.saturating_add(listed.len() as u64));
    }

    /// Applies [`accept`](Self::accept) to the final findings, and sets the state of each entry.
    /// `is_explained` is false if the runs without faults may have been cancelled.
    pub(crate) fn apply_accepted(&mut self, results: &mut ScenarioResults, is_explained: bool) {
        let ScenarioResults { tally, missing, .. } = results;
        self.set_accepted_tests_aside(tally, is_explained);
        // `--accept-all` may just have accepted a failure that keeps the tests from running.
        if let Some(gap @ CoverageGap::Tests { why: Untested::Aborted, .. }) = lacks_tests(tally)
            && !missing.contains(&gap)
        {
            missing.push(gap);
        }
        for index in 0..self.accept.len() {
            let name = &self.accept[index].name;
            self.accept[index].state = match name.split_once(' ').unwrap_or_default() {
                (kind @ (FLAKY_TEST | FAILING_TEST), test) => self.state_of_test(tally, test, kind == FLAKY_TEST),
                (_, route) => self.state_of_route(tally, name, route),
            };
        }
    }

    fn state_of_test(&self, tally: &Tally, test: &str, is_flaky: bool) -> AcceptState {
        let has_test = |findings: &[Finding]| findings.iter().any(|finding| normalised(finding.name()) == test);
        // Some runners name only the tests that fail.
        let has_passed = |kind| tally.assertions.values().any(|it| it.kind == kind && it.passed > 0);
        match tally.assertions.iter().find(|(name, _)| normalised(name) == test) {
            _ if tally.suite.as_ref().is_some_and(|suite| has_test(&suite.accepted)) => AcceptState::Occurs,
            _ if has_test(&tally.findings) => AcceptState::Unchecked,
            None if has_passed(AssertionKind::TestCase) && !tally.evaluated.contains_key(test) => AcceptState::Gone,
            // No number of passing seeds shows that a test cannot fail.
            _ if is_flaky => AcceptState::Unchecked,
            Some((_, result)) if result.passed > 0 => AcceptState::Fixed,
            None if has_passed(AssertionKind::Test) => AcceptState::Fixed,
            _ => AcceptState::Unchecked,
        }
    }

    fn state_of_route(&self, tally: &Tally, name: &str, route: &str) -> AcceptState {
        let Some(calls) = &self.calls else { return AcceptState::Unchecked };
        // A race may be named by its table or by its pair, and any pair could show it.
        let is_of = |rule: Rule| name.split(' ').next() == Some(rule.name());
        let is_race = is_of(Rule::LostUpdate);
        let needs_pairs = is_race || [Rule::RaceError, Rule::RequestRace, Rule::RaceLosesWrite].into_iter().any(is_of);
        let has_pairs = |point: &PointResult| point.attempts.iter().any(|it| it.fault == Injection::Overtake);
        let is_meant =
            |point: &&PointResult| if is_race { has_pairs(point) } else { normalised(&point.route) == route };
        let points: Vec<&PointResult> = calls.points.iter().filter(is_meant).collect();
        let is_in_doubt = calls.gaps.iter().any(|gap| match gap {
            Gap::FailedRun(_) => calls.points.is_empty(),
            Gap::FailingTests(_) => !tally.findings.is_empty(),
            _ => false,
        });
        let is_judged = |point: &&PointResult| {
            let mut attempts =
                point.attempts.iter().filter(|it| if it.fault == Injection::Overtake { needs_pairs } else { !is_race });
            attempts.all(|it| it.end > AttemptEnd::Inconclusive && !it.awaits_last_pass)
        };
        if calls.findings.iter().flat_map(CallFinding::names).any(|other| normalised(&other) == name) {
            AcceptState::Occurs
        } else if !calls.has_reference || is_in_doubt || !points.iter().all(is_judged) {
            AcceptState::Unchecked
        } else if points.is_empty() {
            AcceptState::Gone
        } else {
            AcceptState::Fixed
        }
    }

    /// A sentence for each entry of [`accept`](Self::accept) that no longer occurs.
    pub(crate) fn outdated_entries(&self, tally: &Tally) -> Vec<String> {
        let new_names = self.new_names(tally);
        let sentence = |AcceptEntry { name, place, state }: &AcceptEntry| {
            let is_cut_off = || new_names.iter().any(|new| new.starts_with(&format!("{name} #")));
            let advice = match state {
                AcceptState::Unchecked | AcceptState::Occurs => return None,
                AcceptState::Fixed => "remove the entry",
                AcceptState::Gone if is_cut_off() => "put it in quotes, because \" #\" begins a comment in YAML",
                AcceptState::Gone => "there is no such test or route with calls, so correct or remove the entry",
            };
            Some(format!("{place}: the accepted finding \"{name}\" no longer occurs; {advice}"))
        };
        self.accept.iter().filter_map(sentence).collect()
    }
}
