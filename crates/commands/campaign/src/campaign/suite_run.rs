//! One run of a test suite, which can fail several tests.

use seedstorm_base::time::Span;
use seedstorm_kernel::runner::{Runner, Testing};
use seedstorm_kernel::scenario::{Expect, Scenario};
use seedstorm_kernel::sim::{Failure, FailureKind, Outcome};
use seedstorm_model::failure::INJECTED_ERROR;
use seedstorm_model::property::{Evidence, Violation};

/// The result of one run of a suite.
#[derive(Clone, Debug)]
pub struct SuiteRun {
    /// The failed tests, and what else has failed.
    pub failures: Vec<Failure>,
    /// The longest delay of a thread.
    pub delay: Span,
    /// What the tests needed and the simulation did not have.
    pub obstacles: Vec<String>,
    /// The services to which nothing has connected.
    pub unused_services: Vec<String>,
    /// Whether a machine has listened on several ports at once.
    pub has_several_servers: bool,
}

impl SuiteRun {
    /// Returns `None` unless the scenario is a whole suite.
    pub(super) fn of(runner: &dyn Runner, scenario: &Scenario, outcome: &Outcome) -> Option<Self> {
        let Testing { is_suite, judges_one_test, .. } = runner.testing(scenario);
        (is_suite && !judges_one_test && scenario.expect == Expect::Holds).then(|| Self {
            failures: failures_of(outcome),
            delay: outcome.delays.iter().map(|delay| delay.fixed.by).max().unwrap_or_default(),
            obstacles: outcome.obstacles.clone(),
            unused_services: outcome.unused_services.clone(),
            has_several_servers: outcome.most_listeners > 1,
        })
    }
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
