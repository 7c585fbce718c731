//! Reads and changes the list of the tests that a scenario runs.

use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_kernel::sim::{Failure, Outcome};
use seedstorm_model::failure::FailureCause;
use seedstorm_model::orchestrator::AssertionKind;
use seedstorm_suite::selection::{contains, go_test};

/// The setting `run_tests`.
pub fn selected(scenario: &Scenario) -> Option<Vec<String>> {
    (scenario.protocol == PROTOCOL).then(|| stored::read(&scenario.params).ok()?.run_tests).flatten()
}

/// The scenario with only these tests. If there is no name, it runs all tests, and reports them even in a gate.
pub fn with_tests(scenario: &Scenario, names: &[String]) -> Scenario {
    let mut scenario = scenario.clone();
    scenario.params.extend(stored::layer_of(|settings| settings.run_tests = Some(names.to_vec())));
    scenario
}

/// The tests that a scenario names, and that its run has not had: they were removed, renamed or skipped.
#[must_use]
pub fn missing_tests(scenario: &Scenario, outcome: &Outcome) -> Vec<String> {
    let commands = || outcome.assertions.values().filter(|it| it.kind == AssertionKind::Test);
    // A command that has failed, or has not ended, may not have got as far as these tests.
    let is_complete = commands().any(|it| it.passed > 0) && commands().all(|it| it.failed == 0);
    let Some(settings) = is_complete.then(|| stored::read(&scenario.params).ok()).flatten() else { return Vec::new() };
    let has_unnamed = outcome.tests.is_empty() && commands().all(|it| it.untested.is_none());
    let is_there = |name: &str| {
        // A fixture of unittest, or a module that it cannot import, is named only if it fails.
        let (owner, method) = name.rsplit_once('.').unwrap_or_default();
        let group = if method.starts_with("setUp") || method.starts_with("tearDown") { owner } else { name };
        outcome.tests.iter().any(|test| test.name == name || contains(group, &test.name))
            || outcome.assertions.get(name).is_some_and(|it| it.passed > 0)
            || owner.ends_with("._FailedTest")
            // Without `-v`, Go names only the tests that fail.
            || has_unnamed && go_test(name).is_some()
    };
    let mut names = settings.run_tests.unwrap_or_default();
    names.extend(settings.only_test.filter(|name| !has_unnamed && !names.contains(name)));
    names.retain(|name| !is_there(name));
    names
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
