//! Reads the progress, the results and the history from the ledger.

use std::collections::BTreeMap;

use seedstorm_oracle::history::Trace;
use seedstorm_oracle::results::{AttemptEnd, AttemptResult, CallResults, Gap, PointResult};

use super::{Entry, Ledger, findings_of};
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
            Some(Check::Screen | Check::Confirm | Check::Repeat | Check::Recover) => Need::Check,
            _ if !last.knew_all => Need::LastPass,
            Some(Check::Thorough { .. }) if entry.position.is_some() => Need::LastPass,
            Some(Check::Thorough { .. }) | None => Need::Nothing,
        }
    }

    fn own(&self) -> impl Iterator<Item = (usize, &Entry)> {
        self.entries.iter().enumerate().filter(|(_, entry)| entry.planned.is_own)
    }

    pub(crate) fn progress(&self) -> Progress {
        let new = findings_of(self.open().filter(|record| record.is_violation() && !record.observation.is_accepted));
        let (confirmed, suspected) = (new.findings.len(), new.unconfirmed.len());
        let mut progress = Progress { is_recording: !self.knows_all(), confirmed, suspected, ..Progress::default() };
        for (index, entry) in self.own() {
            let (is_made, need) = (!entry.checks.is_empty(), self.need(index));
            if entry.is_pair() {
                progress.pairs_left += u64::from(need == Need::Check);
            } else {
                progress.made += u64::from(is_made);
                progress.planned += u64::from(is_made || self.is_required(entry));
                progress.left += u64::from(need == Need::Check);
            }
            progress.left_in_last_pass += u64::from(need == Need::LastPass && self.knows_all());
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
        if plan.is_none() && !self.failed_tests().is_empty() {
            results.add_gap(Gap::FailingTests(self.failed_tests().iter().cloned().collect()));
        }
        let mut places: BTreeMap<_, usize> = results.points.iter().map(PointResult::key).zip(0..).collect();
        for (index, entry) in self.entries.iter().enumerate() {
            let result = self.result_of(index, &kept);
            if let Some(point) = entry.early_point.as_ref().filter(|_| entry.position.is_none()) {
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
        (results.tests, results.findings, results.unconfirmed) = (self.walked.tests, kept.findings, kept.unconfirmed);
        results.judge_routes();
        results
    }

    /// What the history keeps of each attempt of this shard, by its id.
    pub(crate) fn traces(&self) -> Vec<(u64, Trace)> {
        let trace = |(index, entry): (usize, &Entry)| {
            let violations = self.open_of(index).filter(|record| record.is_violation());
            let trace = Trace {
                is_required: self.is_required(entry) && !entry.is_pair(),
                is_pair: entry.is_pair(),
                is_tried: !entry.checks.is_empty(),
                is_finished: self.need(index) == Need::Nothing,
                violation: violations.map(|record| record.needed_repetition).min(),
            };
            (entry.planned.id, trace)
        };
        self.own().map(trace).collect()
    }
}
