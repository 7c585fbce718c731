//! Reads the progress, the results and the history from the ledger.

use std::collections::BTreeMap;

use seedstorm_oracle::history::{JointCoverage, Key, Trace};
use seedstorm_oracle::results::{AttemptEnd, AttemptResult, CallResults, Gap, PointResult};

use super::{Entry, Ledger, findings_of};
use crate::test::calls::enumeration::Enumerated;
use crate::test::calls::work::{Certainty, Check, Kind, Progress};

/// What an attempt still needs.
#[derive(Clone, Copy, PartialEq)]
enum Need {
    /// A check without which the search is incomplete.
    Check,
    /// Only a run of the last pass.
    LastPass,
    Nothing,
}

impl Ledger {
    /// Whether the search is incomplete without an attempt. It is not if the whole suite has a better test for it.
    fn is_required(&self, entry: &Entry) -> bool {
        entry.planned.kind != Kind::Optional && (entry.position.is_some() || !self.knows_all())
    }

    fn need(&self, index: usize) -> Need {
        let entry = &self.entries[index];
        let Some(last) = entry.checks.last() else {
            return if self.is_required(entry) { Need::Check } else { Need::LastPass };
        };
        match last.conclusion.next {
            _ if index < self.first => Need::Nothing,
            Some(Check::Screen | Check::Confirm | Check::Repeat | Check::Recover) => Need::Check,
            _ if !last.knew_all => Need::LastPass,
            Some(Check::Thorough { .. }) if entry.position.is_some() => Need::LastPass,
            Some(Check::Thorough { .. }) | None => Need::Nothing,
        }
    }

    /// Whether all tests are recorded.
    pub(super) fn is_whole(&self) -> bool {
        let has_failed = |gap: &Gap| matches!(gap, Gap::FailedRun(_));
        !self.is_reduced() && self.walked.plan.as_ref().is_some_and(|plan| !plan.results.gaps.iter().any(has_failed))
    }

    /// The entries of the current walk, and those that reduced walks have made.
    fn counted(&self) -> impl Iterator<Item = (usize, &Entry)> {
        let is_made = |entry: &Entry| !entry.checks.is_empty() && !self.reduced.is_closed;
        self.entries.iter().enumerate().filter(move |&(index, entry)| index >= self.first || is_made(entry))
    }

    pub(crate) fn progress(&self) -> Progress {
        let new = findings_of(self.open().filter(|record| record.is_violation() && !record.observation.is_accepted));
        let (confirmed, suspected) = (new.findings.len(), new.unconfirmed.len());
        let is_recording = !self.knows_all() || self.is_reduced();
        let mut progress = Progress { is_recording, confirmed, suspected, ..Progress::default() };
        for (index, entry) in self.counted().filter(|(_, entry)| entry.planned.is_own) {
            let (is_made, need) = (!entry.checks.is_empty(), self.need(index));
            if entry.is_pair() {
                progress.pairs_left += u64::from(need == Need::Check);
            } else {
                progress.made += u64::from(is_made);
                progress.planned += u64::from(is_made || self.is_required(entry));
                progress.left += u64::from(need == Need::Check);
            }
            progress.left_in_last_pass += u64::from(need == Need::LastPass && !is_recording);
        }
        progress
    }

    fn result_of(&self, index: usize, kept: &CallResults) -> AttemptResult {
        let entry = &self.entries[index];
        let last = entry.checks.last().map(|done| done.conclusion);
        let has_violation = self
            .open_of(index)
            .any(|record| record.is(Certainty::Established) && kept.findings.contains(&record.observation.finding));
        let end = match last {
            _ if has_violation => AttemptEnd::Violated,
            None => AttemptEnd::NotTried,
            Some(last) if matches!(last.next, Some(Check::Confirm | Check::Repeat)) => AttemptEnd::Inconclusive,
            Some(last) => last.end,
        };
        // A pair that was raced with a part of the suite counts as raced.
        let awaits_last_pass = if entry.is_pair() { last.is_none() } else { self.need(index) == Need::LastPass };
        let (excused, blind_spot) = last.map_or((0, None), |last| (last.excused, last.blind_spot));
        AttemptResult { fault: entry.fault, end, excused, awaits_last_pass, blind_spot }
    }

    pub(crate) fn results(&self) -> CallResults {
        let (kept, plan) = (findings_of(self.open()), self.walked.plan.as_ref());
        let mut results = plan.map(|plan| plan.results.clone()).unwrap_or_default();
        if self.is_reduced() {
            results.has_reference = false;
            // The tests that are left out may be the reason for these.
            results
                .gaps
                .retain(|it| !matches!(it, Gap::FailingTests(_) | Gap::FailedRun(_) | Gap::InProcess | Gap::NoCalls));
        } else if plan.is_none() && !self.failed_tests().is_empty() {
            results.add_gap(Gap::FailingTests(self.failed_tests().iter().cloned().collect()));
        }
        let mut places: BTreeMap<_, usize> = results.points.iter().map(PointResult::key).zip(0..).collect();
        for (index, entry @ Entry { point, .. }) in self.counted() {
            let result = self.result_of(index, &kept);
            if entry.position.is_none() {
                let route = plan.and_then(|plan| plan.renamed.get(&point.route)).unwrap_or(&point.route).clone();
                let point = PointResult { route, ..point.clone() };
                let place = *places.entry(point.key()).or_insert_with(|| {
                    results.points.push(point);
                    results.points.len() - 1
                });
                results.points[place].attempts.push(result);
            } else {
                results.points[entry.planned.place.0].attempts[entry.planned.place.1] = result;
            }
            let knew_all = entry.checks.last().is_some_and(|last| last.knew_all);
            for done in &entry.checks {
                // A worker is refused a snapshot only once at each step.
                let still_holds = |gap: &&Gap| done.knew_all == knew_all || matches!(gap, Gap::NoSnapshot(_));
                done.gaps.iter().filter(still_holds).for_each(|gap| results.add_gap(gap.clone()));
            }
        }
        results.write_routes.clone_from(&self.write_routes);
        (results.findings, results.unconfirmed) = (kept.findings, kept.unconfirmed);
        (results.tests, results.left_out_tests) = match self.walked.tests {
            tests if tests < self.reduced.tests && !self.knows_all() => {
                (self.reduced.tests, self.reduced.left_out_tests)
            }
            tests => (tests, self.left_out.len() as u64),
        };
        results.judge_routes();
        results
    }

    /// What the history keeps of an attempt.
    fn trace(&self, index: usize) -> (Key, Trace) {
        let (entry, violations) = (&self.entries[index], self.open_of(index).filter(|record| record.is_violation()));
        let trace = Trace {
            is_required: self.is_required(entry) && !entry.is_pair() && entry.planned.is_own,
            is_own: entry.planned.is_own,
            is_pair: entry.is_pair(),
            is_tried: !entry.checks.is_empty(),
            is_finished: self.need(index) == Need::Nothing,
            violation: violations.map(|record| record.needed_repetition).min(),
        };
        (entry.planned.key, trace)
    }

    /// What the command has done so far, and the history with that.
    pub(crate) fn summary(&self) -> Enumerated {
        let (mut results, progress, mut history) = (self.results(), self.progress(), self.history.clone());
        history.is_unfinished = !results.has_reference || progress.left + progress.pairs_left > 0;
        let traces = self.of_walk().map(|index| self.trace(index)).collect();
        let joint = history.add(&self.seen, self.is_whole(), traces, &mut results.write_routes);
        let joint = JointCoverage { changed_routes: joint.changed_routes + self.reduced.changed_routes, ..joint };
        let failed_tests = self.failed_tests().iter().filter(|_| !self.is_reduced()).cloned().collect();
        let joint_coverage = (joint.earlier_commands > 0).then_some(joint);
        Enumerated { results, failed_tests, progress, history, joint_coverage, ..Enumerated::default() }
    }
}
