//! Sorts the failed tests of a suite by what it takes to make them fail, and counts them. Explains skipped tests.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use seedstorm_campaign::campaign::suite::Disturbance;
use seedstorm_campaign::campaign::{Finding, ScenarioResults, Tally};
use seedstorm_model::failure::FailureCause;
use seedstorm_model::orchestrator::Untested::AllSkipped;
use seedstorm_model::orchestrator::{Assertion, AssertionKind};

use crate::report::campaign::entry::Section;
use crate::report::terminal::{clipped, count, plural};

/// How many reasons for skipped tests a report gives, and how many characters of each.
const MOST_REASONS: usize = 5;
const LONGEST_REASON: usize = 200;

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

fn skipped_tests(tally: &Tally) -> impl Iterator<Item = (&String, &Assertion)> {
    tally.assertions.iter().filter(|(_, test)| test.is_skipped())
}

/// A sentence for each reason for which tests were skipped with every seed. The most frequent reasons come first.
fn skip_reasons(tally: &Tally) -> Vec<String> {
    let mut by_reason: BTreeMap<Option<&String>, (u64, &String)> = BTreeMap::new();
    for (name, test) in skipped_tests(tally) {
        by_reason.entry(test.skip_reason.as_ref()).or_insert((0, name)).0 += 1;
    }
    let mut groups = Vec::from_iter(by_reason);
    groups.sort_by_key(|(reason, (tests, _))| (reason.is_none(), Reverse(*tests)));
    let others: u64 = groups.iter().skip(MOST_REASONS).map(|(_, (tests, _))| tests).sum();
    let mut sentences = Vec::new();
    for (reason, (tests, first)) in groups.into_iter().take(MOST_REASONS) {
        let reason = reason.map_or("the runner gave no reason", String::as_str);
        let which = if tests == 1 { first.clone() } else { format!("{}, such as {first}", plural(tests, "test")) };
        sentences.push(format!("skipped {which}: {}", clipped(reason, LONGEST_REASON)));
    }
    sentences.extend((others > 0).then(|| format!("skipped {}; --json has all reasons", plural(others, "more test"))));
    sentences
}

/// The services to which nothing has connected in any run, if skipped tests may be the reason.
fn unused_services(scenario: &ScenarioResults) -> Option<String> {
    let tally = &scenario.tally;
    let has_skips = tally.assertions.values().any(|it| it.is_skipped() || matches!(it.untested, Some(AllSkipped(_))));
    let unused = tally.suite.as_ref()?.unused_services.iter().filter(|(_, runs)| has_skips && **runs == tally.runs);
    let names: Vec<String> = unused.map(|(name, _)| format!("`{name}`")).collect();
    (!names.is_empty()).then(|| format!("nothing connected to {}", names.join(", ")))
}

/// The notes about skipped tests.
pub(super) fn skip_notes(scenario: &ScenarioResults) -> Vec<String> {
    let advice = |unused| format!("{unused}; if the skipped tests need a service, check that they get its address");
    skip_reasons(&scenario.tally).into_iter().chain(unused_services(scenario).map(advice)).collect()
}

/// What follows a passing verdict if tests were skipped.
pub(super) fn skip_summary(scenario: &ScenarioResults) -> String {
    let skipped = skipped_tests(&scenario.tally).count() as u64;
    let tests = (skipped > 0).then(|| plural(skipped, "skipped test"));
    tests.into_iter().chain(unused_services(scenario)).flat_map(|part| ["; ".to_owned(), part]).collect()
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

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_campaign::campaign::suite::SuiteTally;

    #[test]
    fn skips_are_grouped_by_reason_and_name_the_services_that_no_run_has_used() {
        let unused_services = [("cache".to_owned(), 2), ("db".to_owned(), 1)].into();
        let suite = Some(SuiteTally { unused_services, ..SuiteTally::default() });
        let mut scenario =
            ScenarioResults { tally: Tally { runs: 2, suite, ..Tally::default() }, ..Default::default() };
        assert_eq!(skip_summary(&scenario), "");
        for (name, reason, passed) in [("a", None, 0), ("b", Some("slow"), 0), ("c", Some("slow"), 0), ("d", None, 1)] {
            let (skip_reason, new) =
                (reason.map(str::to_owned), Assertion::new(AssertionKind::TestCase, String::new()));
            scenario.tally.assertions.insert(name.to_owned(), Assertion { passed, skip_reason, ..new });
        }
        let reasons = ["skipped 2 tests, such as b: slow", "skipped a: the runner gave no reason"];
        assert_eq!(skip_reasons(&scenario.tally), reasons);
        assert_eq!(skip_summary(&scenario), "; 3 skipped tests; nothing connected to `cache`");
    }
}
