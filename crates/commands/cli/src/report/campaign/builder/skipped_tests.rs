//! Explains the tests that were skipped with every seed.

use seedstorm_campaign::campaign::{ScenarioResults, Tally};
use seedstorm_model::orchestrator::Assertion;
use seedstorm_model::orchestrator::Untested::AllSkipped;
use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::report::terminal::{clipped, plural};

/// How many reasons for skipped tests a report gives, and how many characters of each.
const MOST_REASONS: usize = 5;
const LONGEST_REASON: usize = 200;

pub fn skipped_tests(tally: &Tally) -> impl Iterator<Item = (&String, &Assertion)> {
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
pub fn skip_notes(scenario: &ScenarioResults) -> Vec<String> {
    let advice = |unused| format!("{unused}; if the skipped tests need a service, check that they get its address");
    skip_reasons(&scenario.tally).into_iter().chain(unused_services(scenario).map(advice)).collect()
}

/// What follows a passing verdict if tests were skipped.
pub(super) fn skip_summary(scenario: &ScenarioResults) -> String {
    let skipped = skipped_tests(&scenario.tally).count() as u64;
    let tests = (skipped > 0).then(|| plural(skipped, "skipped test"));
    tests.into_iter().chain(unused_services(scenario)).flat_map(|part| ["; ".to_owned(), part]).collect()
}
#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_campaign::campaign::suite::SuiteTally;
    use seedstorm_model::orchestrator::AssertionKind;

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
