//! The section that `test` adds to the results of a scenario.

mod accepted;

use std::sync::LazyLock;

use seedstorm_application::large_suite::Extent;
use seedstorm_campaign::campaign::sections::{Section, Sections};
use seedstorm_campaign::campaign::{Artifacts, CampaignVerdict, CoverageGap, Finding, ScenarioResults};
use seedstorm_oracle::history::JointCoverage;
use seedstorm_oracle::results::CallResults;
use serde::{Deserialize, Serialize};

use super::call_summary::{self, CallCounts, Incomplete, has_no_point};
use crate::accept::AcceptEntry;

/// What a suite has shown besides the runs of its seeds.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SuiteResults {
    /// What breaking each call has shown, if `test` has done that. Its findings include the accepted ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) calls: Option<CallResults>,
    /// The number of shards among which the calls were divided, if they were.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) call_shards: Option<u64>,
    /// How far the calls had been tried when the time limit ended that, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) incomplete: Option<Incomplete>,
    /// Which tests the seeds of a large suite have run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) extent: Option<Extent>,
    /// What this command has covered together with earlier ones, if their results have ordered its attempts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) joint_coverage: Option<JointCoverage>,
    /// The reports of the first few violations among the calls.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) call_reports: Vec<Artifacts>,
    /// The known findings of a suite, which do not change the verdict.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) accept: Vec<AcceptEntry>,
    /// Whether `--accept-all` has written the findings of a search that has not finished.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) may_find_more: bool,
}

impl SuiteResults {
    /// The section of these results. It is empty if they have none.
    pub(crate) fn of(results: &ScenarioResults) -> &Self {
        static EMPTY: LazyLock<SuiteResults> = LazyLock::new(SuiteResults::default);
        results.sections.get().unwrap_or(&EMPTY)
    }

    /// Changes that section together with the rest of the results.
    pub(crate) fn edit<T>(
        results: &mut ScenarioResults,
        change: impl FnOnce(&mut Self, &mut ScenarioResults) -> T,
    ) -> T {
        let mut own = results.sections.take().unwrap_or_default();
        let changed = change(&mut own, results);
        results.sections.insert(own);
        changed
    }

    /// The report and the answer of the broken call with this reproducer, if it has them.
    pub(super) fn call_report(&self, reproducer: Option<&str>) -> Option<&Artifacts> {
        self.call_reports.iter().find(|kept| Some(&*kept.reproducer) == reproducer)
    }

    /// Finds what the merged shards of a suite have not tested.
    pub(crate) fn find_gaps_of_shards(&self, results: &mut ScenarioResults) {
        let missing = &mut results.missing;
        missing.retain(|gap| matches!(gap, CoverageGap::AnyCall | CoverageGap::AnyPair | CoverageGap::AnyWrite { .. }));
        missing.extend(CoverageGap::of_suite(&results.tally));
        let points = self.call_shards.and(self.calls.as_ref()).map_or(0, |calls| CallCounts::of(calls).remaining);
        missing.extend((points > 0).then_some(CoverageGap::Calls { points }));
        results.find_missing_seeds();
    }

    /// Whether the time limit has left out calls or tests.
    fn is_incomplete(&self) -> bool {
        self.incomplete.is_some() || matches!(self.extent, Some(Extent::OutOfTime(_)))
    }

    /// Whether a further command would have no run to make that this one has not made.
    pub(super) fn has_finished(&self) -> bool {
        let counts = self.calls.as_ref().map(CallCounts::of).unwrap_or_default();
        !self.is_incomplete() && !self.has_untried_calls() && counts.missing + counts.pairs_left + counts.last_pass == 0
    }

    /// The other shards try the calls that one leaves.
    fn has_untried_calls(&self) -> bool {
        let calls = self.calls.as_ref().filter(|calls| self.call_shards.is_none() && !has_no_point(calls));
        calls.is_some_and(|calls| !calls.has_reference || CallCounts::of(calls).remaining > 0)
            || !self.unconfirmed_call_findings().is_empty()
    }
}

impl Section for SuiteResults {
    fn duplicate(&self) -> Box<dyn Section> {
        Box::new(self.clone())
    }

    fn verdict(&self) -> CampaignVerdict {
        if self.new_call_findings().iter().any(|finding| !finding.rule.is_warning()) {
            CampaignVerdict::Safety
        } else if self.may_find_more {
            CampaignVerdict::Endless
        } else if self.is_incomplete() || self.has_untried_calls() {
            CampaignVerdict::Incomplete
        } else {
            CampaignVerdict::Holds
        }
    }

    fn merge(&mut self, others: &mut Sections) -> Result<(), String> {
        let Some(other) = others.take::<Self>() else { return Ok(()) };
        if !call_summary::merge(&mut self.calls, other.calls) {
            let remedy = "run all shards with the same code, programs and options, on one type of processor";
            return Err(format!("makes other calls than in the other results; {remedy}"));
        }
        self.add_accepted(other.accept);
        self.may_find_more |= other.may_find_more;
        self.call_reports.extend(other.call_reports);
        self.call_shards = self.call_shards.max(other.call_shards);
        self.incomplete = self.incomplete.or(other.incomplete);
        self.extent = self.extent.take().or(other.extent);
        self.joint_coverage = JointCoverage::merged(self.joint_coverage, other.joint_coverage);
        Ok(())
    }
}

/// In how many runs a failed test has run. A seed of a large suite may end before it.
pub(super) fn runs_with(results: &ScenarioResults, finding: &Finding) -> u64 {
    let test = results.tally.assertions.get(finding.name()).filter(|_| SuiteResults::of(results).extent.is_some());
    test.map_or(results.tally.runs, |test| test.passed + finding.count)
}
