//! The report of a campaign in the XML format of JUnit, which most CI systems can show. Each scenario is a suite. It
//! has a case for each property, test, assertion and route, and for panics, endless runs, determinism and coverage.

use std::collections::{BTreeMap, BTreeSet};

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

use super::entries;
use super::entry::{Entry, Kind, Subject};
use super::text::{how_often, proven, scenario_name};
use crate::report::terminal::unknown_note;
use seedstorm_campaign::campaign::call_summary::{routes, worst_end};
use seedstorm_campaign::campaign::{Finding, Results, ScenarioResults};
use seedstorm_kernel::sim::{ENDLESS, FailureKind, PANIC};
use seedstorm_model::orchestrator::{Assertion, AssertionKind};
use seedstorm_oracle::results::{AttemptEnd, CallResults};

const NOT_JUDGED: &str = "some of its calls were not tried, or gave no verdict";

/// Returns the report of a campaign as XML.
///
/// # Errors
/// The report cannot be written as XML.
pub fn xml(results: &Results) -> Result<String, String> {
    let mut report = Report::new("seedstorm");
    report.add_test_suites(results.scenarios.iter().map(scenario_suite));
    let corpus = results.corpus.iter().map(entries::of_corpus_case).collect();
    for (name, entries) in [("corpus", corpus), ("files", entries::of_files(results))] {
        if !entries.is_empty() {
            report.add_test_suite(suite(name, entries.iter().map(file_case)));
        }
    }
    report.to_string().map_err(|error| error.to_string())
}

fn suite(name: &str, cases: impl IntoIterator<Item = TestCase>) -> TestSuite {
    let mut suite = TestSuite::new(name);
    for mut case in cases {
        // GitLab tells cases apart by class and name, and ignores their suite.
        case.set_classname(name);
        suite.add_test_case(case);
    }
    suite
}

fn file_case(entry: &Entry<'_>) -> TestCase {
    let status = match entry.kind {
        Kind::Stale => skipped(&format!("stale: {}", entry.summary)),
        Kind::Skipped => skipped(&entry.summary),
        _ => failure(&[entry]).unwrap_or_else(TestCaseStatus::success),
    };
    TestCase::new(if let Subject::File(file) = entry.subject { file } else { "scenarios" }, status)
}

/// The status of each route unless it has a violation. One that was not judged is skipped, with the reason.
fn statuses_of_routes(calls: &CallResults) -> Vec<(&str, TestCaseStatus)> {
    let mut unjudged: BTreeMap<&str, String> = BTreeMap::new();
    for route in &calls.write_routes {
        unjudged.extend(route.not_judged.map(|why| (&*route.route, format!("not judged: {}", why.words().join("; ")))));
    }
    let mut all = Vec::new();
    for (route, points) in routes(calls) {
        let is_tried =
            worst_end(&points, None) != Some(AttemptEnd::Inconclusive) && points.iter().all(|point| point.is_tried());
        let why = unjudged.remove(route).or((!is_tried).then(|| NOT_JUDGED.to_owned()));
        all.push((route, why.map_or_else(TestCaseStatus::success, |why| skipped(&why))));
    }
    all.extend(unjudged.into_iter().map(|(route, why)| (route, skipped(&why))));
    all
}

fn scenario_suite(scenario: &ScenarioResults) -> TestSuite {
    let (tally, entries) = (&scenario.tally, entries::of_scenario(scenario));
    let case = |name: &str, subject: Subject<'_>, otherwise: TestCaseStatus| {
        // An assertion that was never reached fails its own case, and that of the coverage.
        let is_meant =
            |it: &&Entry<'_>| it.subject == subject || subject == Subject::Coverage && it.kind == Kind::Vacuous;
        TestCase::new(name, failure(&entries.iter().filter(is_meant).collect::<Vec<_>>()).unwrap_or(otherwise))
    };
    let mut cases = Vec::new();
    for (name, &evaluated) in &tally.evaluated {
        let otherwise = if evaluated > 0 { TestCaseStatus::success() } else { skipped("only checked vacuously") };
        let mut case = case(name, Subject::Property(name), otherwise);
        tally.unknown.get(name).map(|&times| case.set_system_out(unknown_note(times)));
        cases.push(case);
    }
    for (name, assertion) in &tally.assertions {
        let mut case = case(name, Subject::Property(name), assertion_status(scenario, assertion));
        case.set_system_out(format!("{} {}", assertion.kind.name(), assertion.location).trim_end().to_owned());
        cases.push(case);
    }
    let mut names: BTreeSet<&str> = tally.findings.iter().map(Finding::name).chain([PANIC, ENDLESS]).collect();
    names.retain(|name| !tally.evaluated.contains_key(*name) && !tally.assertions.contains_key(*name));
    cases.extend(names.into_iter().map(|name| case(name, Subject::Property(name), TestCaseStatus::success())));
    for (route, otherwise) in scenario.calls.iter().flat_map(statuses_of_routes) {
        cases.push(case(&format!("calls of {route}"), Subject::Route(route), otherwise));
    }
    cases.push(case("determinism", Subject::Determinism, TestCaseStatus::success()));
    let mut seen = case("seen", Subject::Coverage, TestCaseStatus::success());
    let remarks: Vec<String> = entries.iter().filter(|entry| !entry.is_error()).map(remark).collect();
    if !remarks.is_empty() {
        seen.set_system_out(remarks.join("\n"));
    }
    let mut suite = suite(&scenario_name(scenario), cases.into_iter().chain([seen]));
    suite.add_property(("protocol", scenario.protocol.as_str()));
    suite.add_property(("seeds", tally.runs.to_string().as_str()));
    let says = proven(scenario) + &super::operations::succeeded(std::slice::from_ref(scenario));
    suite.add_property(("says", says.as_str()));
    suite
}

fn remark(entry: &Entry<'_>) -> String {
    let line = entry.in_one_line();
    if entry.needs_details() { format!("{line}\n{}", entry.plain_details()) } else { line }
}

/// The status of an assertion without an entry. A run reports only one of its failed assertions, so it may still have
/// failed. In a suite, each failure that counts has an entry.
fn assertion_status(scenario: &ScenarioResults, assertion: &Assertion) -> TestCaseStatus {
    if assertion.failed > 0 && scenario.tally.suite.is_none() {
        let often = how_often([assertion.failed, 0], scenario);
        let message = format!("it failed in runs that have another finding ({often})");
        non_success(Kind::Failure(FailureKind::Safety), &message, &message)
    } else if assertion.is_missing() || assertion.kind == AssertionKind::TestCase && assertion.passed == 0 {
        TestCaseStatus::skipped()
    } else {
        TestCaseStatus::success()
    }
}

/// A failure with the errors among these entries, or `None` if there are none.
fn failure(entries: &[&Entry<'_>]) -> Option<TestCaseStatus> {
    let message = |entry: &Entry<'_>| match &*entry.frequency {
        "" => entry.line(),
        frequency => format!("{} ({frequency})", entry.summary),
    };
    // GitLab shows only the content, not the message.
    let content = |entry: &&Entry<'_>| {
        let seeds = entry.seeds.iter().map(|failing| format!("\nseed {}: {}", failing.seed, failing.reason));
        format!("{}\n{}{}", message(entry), entry.plain_details(), seeds.collect::<String>()).trim_end().to_owned()
    };
    let errors = || entries.iter().filter(|entry| entry.is_error());
    let first = errors().next()?;
    Some(non_success(first.kind, &message(first), &errors().map(content).collect::<Vec<_>>().join("\n\n")))
}

fn non_success(kind: Kind, message: &str, content: &str) -> TestCaseStatus {
    let has_no_verdict = match kind {
        Kind::Failure(kind) | Kind::Regression(kind) => matches!(kind, FailureKind::Panic | FailureKind::Endless),
        other => matches!(other, Kind::Unusable | Kind::Unknown),
    };
    let mut status =
        TestCaseStatus::non_success(if has_no_verdict { NonSuccessKind::Error } else { NonSuccessKind::Failure });
    status.set_type(kind.word()).set_message(message).set_description(content);
    status
}

fn skipped(message: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::skipped();
    status.set_message(message);
    status
}
