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

/// The narrowest names that accept these findings, in order. A pair is named only once.
fn entries_of<'a>(findings: impl Iterator<Item = &'a CallFinding>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for finding in findings {
        if !finding.names().any(|name| names.contains(&normalised(&name))) {
            names.insert(normalised(&finding.entry()));
        }
    }
    names
}

/// The route or the two routes in the name of a finding.
fn routes_in(name: &str) -> impl Iterator<Item = &str> {
    name.split_once(' ').unwrap_or_default().1.split(" with ").filter(|subject| subject.contains(' '))
}

fn in_quotes(names: &BTreeSet<String>) -> String {
    Vec::from_iter(names.iter().map(|name| format!("\"{name}\""))).join(" and ")
}

impl SuiteResults {
    /// The findings of broken calls, confirmed or not.
    fn call_findings(&self) -> impl Iterator<Item = &CallFinding> {
        self.calls.iter().flat_map(|calls| calls.findings.iter().chain(&calls.unconfirmed))
    }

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
        let mut names = entries_of(self.call_findings().filter(|finding| !lists_finding(&self.accept, finding)));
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
            let entry = &self.accept[index];
            self.accept[index].state = match entry.name.split_once(' ').unwrap_or_default() {
                (kind @ (FLAKY_TEST | FAILING_TEST), test) => self.state_of_test(tally, test, kind == FLAKY_TEST),
                (_, route) => self.state_of_route(tally, entry, route),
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

    fn state_of_route(&self, tally: &Tally, entry: &AcceptEntry, route: &str) -> AcceptState {
        let Some(calls) = &self.calls else { return AcceptState::Unchecked };
        // A race may be named by its table or by its pair, and any pair could show it.
        let is_of = |rule: Rule| entry.name.split(' ').next() == Some(rule.name());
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
        let names_pair = is_race && routes_in(&entry.name).next().is_some();
        // `--faults races` says nothing about the findings of other faults.
        let mut faults = calls.points.iter().flat_map(|point| &point.attempts).map(|attempt| attempt.fault);
        let lacks_faults = !needs_pairs && faults.all(|it| matches!(it, Injection::Overtake | Injection::Duplicate));
        if self.call_findings().any(|finding| entry.covers(finding)) {
            AcceptState::Occurs
        } else if !calls.has_reference || is_in_doubt || lacks_faults && !calls.points.is_empty() {
            AcceptState::Unchecked
        } else if points.is_empty() && !names_pair || routes_in(&entry.name).any(|route| !self.has_route(route)) {
            AcceptState::Gone
        } else if points.iter().all(is_judged) {
            AcceptState::Fixed
        } else {
            AcceptState::Unchecked
        }
    }

    /// Whether the tests have reached a route.
    fn has_route(&self, route: &str) -> bool {
        self.calls.iter().any(|calls| {
            let mut all = calls.points.iter().map(|it| &it.route).chain(calls.write_routes.iter().map(|it| &it.route));
            all.any(|known| normalised(known) == route)
        })
    }

    /// The entries for the pairs that an entry for a whole table has accepted.
    pub(crate) fn pairs_of_table(&self, entry: &AcceptEntry) -> BTreeSet<String> {
        entries_of(self.call_findings().filter(|finding| entry.covers_by_table(finding)))
    }

    /// A warning for each entry that has accepted a race by its table, or a violation under the name of an older rule.
    pub(crate) fn broad_entries(&self) -> Vec<String> {
        let is_unnamed =
            |it: &&CallFinding| !it.rule.is_warning() && !it.names().any(|name| lists(&self.accept, &name));
        let unnamed = Vec::from_iter(self.call_findings().filter(is_unnamed));
        let warning = |entry @ AcceptEntry { name, place, .. }: &AcceptEntry| {
            let (pairs, later) =
                (self.pairs_of_table(entry), entries_of(unnamed.iter().copied().filter(|it| entry.covers(it))));
            if pairs.is_empty() {
                let advice = format!("if you intend that, add {}", in_quotes(&later));
                return (!later.is_empty())
                    .then(|| format!("{place}: \"{name}\" has accepted a violation of a newer rule; {advice}"));
            }
            Some(format!(
                "{place}: \"{name}\" also accepts all future races on that table; replace it with {}",
                in_quotes(&pairs)
            ))
        };
        self.accept.iter().filter_map(warning).collect()
    }

    /// Of these new findings, the most similar one that an entry would accept if its missing routes had other names.
    fn successor<'a>(&self, name: &str, new_names: &'a [String]) -> Option<&'a String> {
        let (kept, gone): (Vec<&str>, Vec<&str>) = routes_in(name).partition(|route| self.has_route(route));
        let fits = |new: &&String| {
            new.split(' ').next() == name.split(' ').next()
                && kept.iter().all(|it| routes_in(new).any(|new| new == *it))
        };
        let new_words = |new: &&String| new.split([' ', '/']).filter(|word| !name.contains(word)).count();
        new_names.iter().filter(fits).min_by_key(new_words).filter(|_| !gone.is_empty())
    }

    /// A sentence for each entry of [`accept`](Self::accept) that no longer occurs.
    pub(crate) fn outdated_entries(&self, tally: &Tally) -> Vec<String> {
        let new_names = self.new_names(tally);
        let sentence = |AcceptEntry { name, place, state, .. }: &AcceptEntry| {
            let is_cut_off = || new_names.iter().any(|new| new.starts_with(&format!("{name} #")));
            let renamed = |what: &str, new: &str| {
                let advice = format!("if it was renamed, replace the entry with \"{new}\"");
                format!("{place}: a route of the accepted finding \"{name}\" {what}; {advice}")
            };
            let is_test = [FLAKY_TEST, FAILING_TEST].iter().any(|kind| name.starts_with(kind));
            let advice = match (state, self.successor(name, &new_names).filter(|_| !is_test)) {
                (AcceptState::Unchecked, Some(new)) if self.calls.as_ref().is_some_and(|it| !it.has_reference) => {
                    return Some(renamed("was not reached", new));
                }
                (AcceptState::Unchecked | AcceptState::Occurs, _) => return None,
                (AcceptState::Fixed, _) => "remove the entry",
                (AcceptState::Gone, _) if is_cut_off() => "put it in quotes, because \" #\" begins a comment in YAML",
                (AcceptState::Gone, None) => {
                    "there is no such test or route with calls, so correct or remove the entry"
                }
                (AcceptState::Gone, Some(new)) => return Some(renamed("is gone", new)),
            };
            Some(format!("{place}: the accepted finding \"{name}\" no longer occurs; {advice}"))
        };
        self.accept.iter().filter_map(sentence).collect()
    }
}
