//! What a campaign records if it runs a test suite, in which each test is a property and one run can fail several.

use std::collections::BTreeSet;

use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored;
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Expect, Scenario, ScenarioError};
use seedstorm_kernel::sim::{Failure, FailureKind, Outcome};
use seedstorm_model::failure::{FailureCause, INJECTED_ERROR};
use seedstorm_model::property::{Evidence, Violation};
use serde::{Deserialize, Serialize};

use super::finding::{self, Finding};
use super::run::{SeedResult, SeedVerdict};

/// How many obstacles a campaign lists.
const MOST_OBSTACLES: usize = 8;

/// The result of one run of a suite.
#[derive(Clone, Debug)]
pub struct SuiteRun {
    /// The failed tests, and what else has failed.
    pub failures: Vec<Failure>,
    /// The longest delay of a thread.
    pub delay: Span,
    /// What the tests needed and the simulation did not have.
    pub obstacles: Vec<String>,
}

/// The results of many runs of a suite, besides their findings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SuiteTally {
    /// The number of runs with at least one finding.
    pub failed_runs: u64,
    /// The tests that failed with an error that a fault had injected. They do not change the verdict.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub injected: Vec<Finding>,
    /// The failed tests that are accepted as known. They do not change the verdict either.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accepted: Vec<Finding>,
    /// What the tests needed and the simulation did not have, each with a remedy.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub obstacles: BTreeSet<String>,
}

/// The least that was found to make a test fail. Lesser values come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Disturbance {
    /// The test fails in every run without faults.
    AlwaysFails,
    /// It fails without any fault under some seeds.
    SeedOnly,
    /// It fails after delays of this total length.
    Delay(Span),
    /// It needs other faults than delays.
    Faults,
}

/// Whether a test has failed with an error that a fault has injected, and not with a wrong result.
#[must_use]
pub fn is_injected(evidence: &Evidence) -> bool {
    evidence.get(INJECTED_ERROR).is_some()
}

/// All failures of a run of a suite.
#[must_use]
pub fn failures_of(outcome: &Outcome) -> Vec<Failure> {
    let failure = |Violation { property, at, evidence }| Failure { property, kind: FailureKind::Safety, at, evidence };
    let mut all: Vec<Failure> = outcome.failed_tests.iter().cloned().map(failure).collect();
    all.extend(outcome.failure().filter(|other| all.iter().all(|test| test.property != other.property)));
    all
}

/// If this is the failure of one test of a suite, makes the runs of a scenario fail only if that test does.
///
/// # Errors
/// The settings of the scenario are invalid.
pub fn select_test(scenario: &mut Scenario, failure: &Failure) -> Result<(), ScenarioError> {
    if !matches!(FailureCause::of(&failure.evidence), FailureCause::SuiteTest { .. }) {
        return Ok(());
    }
    stored::edit(&mut scenario.params, |settings| settings.only_test = Some(failure.property.clone()))
}

impl SeedResult {
    /// Adds the results of the single tests, if the scenario is a whole suite.
    pub(super) fn with_tests(mut self, scenario: &Scenario, outcome: &Outcome) -> Self {
        let is_whole_suite = || stored::read(&scenario.params).is_ok_and(|it| it.suite && it.only_test.is_none());
        if scenario.protocol == PROTOCOL && scenario.expect == Expect::Holds && is_whole_suite() {
            let failures = failures_of(outcome);
            let first = failures.iter().find(|failure| !is_injected(&failure.evidence));
            self.verdict = first.cloned().map_or(SeedVerdict::Holds, SeedVerdict::Failed);
            let delay = outcome.delays.iter().map(|delay| delay.fixed.by).max().unwrap_or_default();
            self.suite = Some(SuiteRun { failures, delay, obstacles: outcome.obstacles.clone() });
        }
        self
    }

    /// The findings of this run: at most one, or in a suite one for each failed test.
    #[must_use]
    pub fn findings(&self) -> Vec<Finding> {
        let Some(suite) = &self.suite else { return Vec::from_iter(Finding::of(self)) };
        suite.failures.iter().filter(|it| !is_injected(&it.evidence)).map(|it| Finding::new(it, self)).collect()
    }
}

impl SuiteTally {
    pub(super) fn of(run: &SeedResult) -> Option<Self> {
        let suite = run.suite.as_ref()?;
        let injected = suite.failures.iter().filter(|failure| is_injected(&failure.evidence));
        Some(Self {
            failed_runs: run.has_failed().into(),
            accepted: Vec::new(),
            injected: injected.map(|failure| Finding::new(failure, run)).collect(),
            obstacles: suite.obstacles.iter().cloned().collect(),
        })
    }

    pub(super) fn merge(into: &mut Option<Self>, other: Option<Self>) {
        let Some(other) = other else { return };
        let sum = into.get_or_insert_default();
        sum.failed_runs += other.failed_runs;
        finding::merge(&mut sum.injected, other.injected);
        finding::merge(&mut sum.accepted, other.accepted);
        sum.obstacles = sum.obstacles.union(&other.obstacles).take(MOST_OBSTACLES).cloned().collect();
    }
}

impl Finding {
    /// The least that makes this test fail, if that was searched for.
    #[must_use]
    pub fn disturbance(&self) -> Option<Disturbance> {
        self.kept.as_ref()?.disturbance
    }

    /// Sorts the findings of a suite: those that need least come first, and among equals the most frequent.
    pub fn sort_by_disturbance(findings: &mut [Self]) {
        findings.sort_by_key(|it| (it.disturbance().is_none(), it.disturbance(), std::cmp::Reverse(it.count)));
    }
}
