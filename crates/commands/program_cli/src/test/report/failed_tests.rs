//! Sorts the failed tests of a suite by what it takes to make them fail, and counts them.

use seedstorm_campaign::campaign::suite::Disturbance;
use seedstorm_campaign::campaign::{Finding, ScenarioResults, Tally};
use seedstorm_cli::report::campaign::builder::skipped_tests::skipped_tests;
use seedstorm_cli::report::campaign::entry::Section;
use seedstorm_cli::report::terminal::{count, plural};
use seedstorm_model::failure::FailureCause;
use seedstorm_model::orchestrator::{Assertion, AssertionKind};

/// How a test fails. Reports list the tests in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Failing {
    Broken,
    /// It fails in every run without faults, and passes with some delay.
    Race,
    /// It is not known what the failure needs, for example after an interrupt.
    NeverPassed,
    Flaky,
}

impl Failing {
    pub(super) fn of(finding: &Finding, tally: &Tally) -> Self {
        let has_passed_without_faults = finding.count < tally.runs && tally.ledger.used().next().is_none();
        match finding.disturbance() {
            _ if passes_if(finding).is_some() => Self::Race,
            Some(Disturbance::AlwaysFails) if !has_passed_without_faults => Self::Broken,
            None if finding.count == tally.runs => Self::NeverPassed,
            _ => Self::Flaky,
        }
    }

    pub(super) fn section(self) -> Section {
        let heading = match self {
            Self::Broken => "These fail in every run without faults",
            Self::Race => "These have a race: they fail without faults, and pass with another timing",
            Self::NeverPassed => "These have failed with every seed",
            Self::Flaky => "These can fail; those that need the least disturbance come first",
        };
        Section { heading, advice: "" }
    }

    fn noun(self) -> &'static str {
        match self {
            Self::Broken => "always failing test",
            Self::Race => "race",
            Self::NeverPassed => "failing test",
            Self::Flaky => "flaky test",
        }
    }
}

fn passes_if(finding: &Finding) -> Option<&String> {
    finding.kept.as_ref()?.passes_if.as_ref()
}

fn test_cases(tally: &Tally) -> impl Iterator<Item = &Assertion> {
    tally.assertions.values().filter(|test| test.kind == AssertionKind::TestCase)
}

/// What may explain the tests that never pass. Many passing tests connect to a closed port on purpose.
pub(super) fn obstacles(scenario: &ScenarioResults) -> impl Iterator<Item = &String> {
    let tally = &scenario.tally;
    let never_passes = !scenario.missing.is_empty()
        || test_cases(tally).any(|test| test.passed == 0)
        || tally.findings.iter().any(|finding| finding.count == tally.runs);
    tally.suite.iter().filter(move |_| never_passes).flat_map(|suite| &suite.obstacles)
}

/// How many tests have passed, have failed and were skipped.
pub(super) fn counts(tally: &Tally) -> String {
    let all = test_cases(tally).count();
    if all == 0 {
        return "the command has reported no single tests, so only its exit code counts; let it write JUnit XML or TAP"
            .to_owned();
    }
    let failed = test_cases(tally).filter(|test| test.failed > 0).count();
    let skipped = skipped_tests(tally).count();
    let parts = [(all - failed - skipped, "always passed"), (failed, "failed at least once"), (skipped, "skipped")];
    let parts =
        parts.iter().filter(|(tests, _)| *tests > 0).map(|(tests, what)| format!("{} {what}", count(*tests as u64)));
    format!("{}: {}", count(all as u64), parts.collect::<Vec<_>>().join(", "))
}

/// The failed tests in the words of a verdict.
pub(super) fn summary(tally: &Tally) -> String {
    let is_test = |finding: &Finding| matches!(finding.identity().cause, FailureCause::SuiteTest { .. });
    let mut kinds: Vec<Option<Failing>> =
        tally.findings.iter().map(|it| is_test(it).then(|| Failing::of(it, tally))).collect();
    kinds.sort_by_key(|kind| (kind.is_none(), *kind));
    let part = |same: &[Option<Failing>]| plural(same.len() as u64, same[0].map_or("other finding", Failing::noun));
    let parts: Vec<String> = kinds.chunk_by(PartialEq::eq).map(part).collect();
    let race = tally.findings.iter().find_map(|it| Some(format!("; {} passes if {}", it.name(), passes_if(it)?)));
    let (seeds, race) = (plural(tally.runs, "seed"), race.unwrap_or_default());
    format!("{}, in {} of {seeds}{race}", parts.join(" and "), count(tally.failures()))
}
