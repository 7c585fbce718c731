//! The report of a campaign in the XML format of JUnit, which most CI systems can show. Each scenario is a suite. It
//! has a case for each property, test, assertion and route, and for panics, endless runs, determinism and coverage.

use std::collections::BTreeSet;

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

use super::caveats::warning_text;
use super::text::{how_often, proven};
use super::{calls, suite};
use crate::report::run::first_screen;
use seedstorm_base::digits::plural;
use seedstorm_campaign::campaign::call_summary::{routes, worst_end};
use seedstorm_campaign::campaign::{CampaignVerdict, Results, ScenarioResults};
use seedstorm_campaign::campaign::{CorpusCase, CorpusStatus};
use seedstorm_campaign::campaign::{CoverageGap, Finding};
use seedstorm_kernel::sim::{ENDLESS, FailureKind, PANIC};
use seedstorm_model::orchestrator::{Assertion, AssertionKind};
use seedstorm_oracle::results::AttemptEnd;

/// Returns the report of a campaign as XML.
///
/// # Errors
/// The report cannot be written as XML.
pub fn xml(results: &Results) -> Result<String, String> {
    let mut report = Report::new("seedstorm");
    report.add_test_suites(results.scenarios.iter().map(scenario_suite));
    if !results.corpus.is_empty() {
        let mut suite = TestSuite::new("corpus");
        suite.add_test_cases(
            results.corpus.iter().map(|case| file_case("corpus", &case.file, corpus_case_status(case))),
        );
        report.add_test_suite(suite);
    }
    if !results.unusable.is_empty() || !results.skipped.is_empty() || results.all_skipped {
        let mut suite = TestSuite::new("files");
        if results.all_skipped {
            let status = failure_status(NonSuccessKind::Failure, "vacuous", "every file was skipped or left out", "");
            suite.add_test_case(file_case("files", "scenarios", status));
        }
        for skipped in &results.skipped {
            let mut status = TestCaseStatus::skipped();
            status.set_message(&skipped.error);
            suite.add_test_case(file_case("files", &skipped.file, status));
        }
        for unusable in &results.unusable {
            let status = failure_status(NonSuccessKind::Error, "unusable", &unusable.error, "");
            suite.add_test_case(file_case("files", &unusable.file, status));
        }
        report.add_test_suite(suite);
    }
    report.to_string().map_err(|error| error.to_string())
}

fn file_case(suite: &str, file: &str, status: TestCaseStatus) -> TestCase {
    let mut case = TestCase::new(file, status);
    case.set_classname(suite);
    case
}

fn corpus_case_status(case: &CorpusCase) -> TestCaseStatus {
    let message = case.to_string();
    match &case.now {
        CorpusStatus::NotReproduced { .. } => TestCaseStatus::success(),
        CorpusStatus::Stale { .. } => {
            let mut status = TestCaseStatus::skipped();
            status.set_message(format!("stale: {message}"));
            status
        }
        CorpusStatus::Broken { kind: FailureKind::Safety | FailureKind::Liveness, .. }
        | CorpusStatus::Other { kind: FailureKind::Safety | FailureKind::Liveness, .. } => {
            failure_status(NonSuccessKind::Failure, "broken", &message, case.replay().unwrap_or_default())
        }
        CorpusStatus::Broken { .. } | CorpusStatus::Other { .. } => {
            failure_status(NonSuccessKind::Error, "broken", &message, case.replay().unwrap_or_default())
        }
        CorpusStatus::Unusable { .. } => failure_status(NonSuccessKind::Error, "unusable", &message, ""),
    }
}

fn scenario_suite(scenario: &ScenarioResults) -> TestSuite {
    let mut suite = TestSuite::new(match &scenario.bug {
        Some(bug) => format!("{} + {bug}", scenario.file),
        None => scenario.file.clone(),
    });
    suite.add_property(("protocol", scenario.protocol.as_str()));
    suite.add_property(("seeds", scenario.tally.runs.to_string().as_str()));
    suite.add_property(("says", proven(scenario).as_str()));
    let mut cases: Vec<TestCase> =
        scenario.tally.evaluated.iter().map(|(name, &n)| property_case(scenario, name, n)).collect();
    cases.extend(scenario.tally.assertions.iter().map(|(name, assertion)| assertion_case(scenario, name, assertion)));
    let mut names = BTreeSet::from([PANIC, ENDLESS]);
    names.extend(scenario.tally.findings.iter().map(Finding::name));
    names
        .retain(|name| !scenario.tally.evaluated.contains_key(*name) && !scenario.tally.assertions.contains_key(*name));
    for name in names {
        cases.push(TestCase::new(name, property_status(scenario, name).unwrap_or_else(TestCaseStatus::success)));
    }
    cases.append(&mut route_cases(scenario));
    cases.push(TestCase::new("determinism", determinism_status(scenario)));
    let mut seen = TestCase::new("seen", coverage_status(scenario));
    let warnings = scenario.tally.warnings.iter().map(|it| warning_text(it, scenario));
    let mut warnings: Vec<String> = warnings.chain(suite::warnings(scenario)).collect();
    warnings.append(&mut calls::remarks(scenario));
    if !warnings.is_empty() {
        seen.set_system_out(warnings.join("\n"));
    }
    cases.push(seen);
    for mut case in cases {
        // GitLab tells cases apart by class and name, and ignores their suite.
        case.set_classname(suite.name.clone());
        suite.add_test_case(case);
    }
    suite
}

/// A case for each route whose calls are broken.
fn route_cases(scenario: &ScenarioResults) -> Vec<TestCase> {
    let (violations, mut cases) = (calls::violations(scenario), Vec::new());
    for (route, points) in &scenario.calls.as_ref().map(routes).unwrap_or_default() {
        let (mut headlines, mut texts) = (Vec::new(), Vec::new());
        for group in violations.iter().filter(|group| group.0[0].route == *route) {
            headlines.push(group.headline());
            texts.push(format!("{}\n{}", group.headline(), calls::plain(group, scenario)));
        }
        let status = match headlines.first() {
            Some(message) => failure_status(NonSuccessKind::Failure, "safety", message, &texts.join("\n\n")),
            None if worst_end(points, None) != Some(AttemptEnd::Inconclusive)
                && points.iter().all(|point| point.is_tried()) =>
            {
                TestCaseStatus::success()
            }
            None => {
                let mut status = TestCaseStatus::skipped();
                status.set_message("some of its calls were not tried, or gave no verdict");
                status
            }
        };
        cases.push(TestCase::new(format!("calls of {route}"), status));
    }
    cases
}

fn property_case(scenario: &ScenarioResults, name: &str, evaluated: u64) -> TestCase {
    let status = property_status(scenario, name).unwrap_or_else(|| {
        if evaluated > 0 {
            return TestCaseStatus::success();
        }
        let mut status = TestCaseStatus::skipped();
        status.set_message("only checked vacuously");
        status
    });
    let mut case = TestCase::new(name, status);
    if let Some(&times) = scenario.tally.unknown.get(name) {
        case.set_system_out(crate::report::terminal::unknown_note(times));
    }
    case
}

/// A run reports only one of its failed assertions, so one may have failed without a finding of its own.
fn assertion_case(scenario: &ScenarioResults, name: &str, assertion: &Assertion) -> TestCase {
    let gap = scenario.missing.iter().find(|gap| matches!(gap, CoverageGap::Assertion { name: it, .. } if it == name));
    let status = property_status(scenario, name).unwrap_or_else(|| match gap {
        // In a suite, each failure that counts has a finding.
        _ if assertion.failed > 0 && scenario.tally.suite.is_none() => {
            let message =
                format!("it failed in runs that have another finding ({})", how_often([assertion.failed, 0], scenario));
            failure_status(NonSuccessKind::Failure, "safety", &message, "")
        }
        Some(gap) => failure_status(NonSuccessKind::Failure, "vacuous", &gap.to_string(), ""),
        None if assertion.is_missing() || assertion.kind == AssertionKind::TestCase && assertion.passed == 0 => {
            TestCaseStatus::skipped()
        }
        None => TestCaseStatus::success(),
    });
    let mut case = TestCase::new(name, status);
    case.set_system_out(format!("{} {}", assertion.kind.name(), assertion.location).trim_end().to_owned());
    case
}

/// Returns a failure with all findings of this property, or `None` if there are none.
fn property_status(scenario: &ScenarioResults, name: &str) -> Option<TestCaseStatus> {
    let all: Vec<&Finding> = scenario.tally.findings.iter().filter(|finding| finding.name() == name).collect();
    let first = all.first()?;
    let (kind, fault) = match first.shape.fault {
        FailureKind::Safety => (NonSuccessKind::Failure, "safety"),
        FailureKind::Liveness => (NonSuccessKind::Failure, "liveness"),
        FailureKind::Panic => (NonSuccessKind::Error, "panic"),
        FailureKind::Endless => (NonSuccessKind::Error, "endless"),
    };
    let text: Vec<String> = all.iter().map(|finding| finding_text(scenario, finding)).collect();
    let seeds: u64 = all.iter().map(|finding| finding.count).sum();
    let branches: u64 = all.iter().map(|finding| finding.branches).sum();
    let message = format!("{} ({})", first.shape.kind, how_often([seeds, branches], scenario));
    Some(failure_status(kind, fault, &message, &text.join("\n\n")))
}

fn finding_text(scenario: &ScenarioResults, finding: &Finding) -> String {
    let first = &finding.first;
    let mut lines =
        vec![format!("{} in {}", finding.shape.kind, how_often([finding.count, finding.branches], scenario))];
    lines.extend(finding.answer().map(first_screen::plain));
    match &scenario.explored {
        Some(model) => {
            lines.extend(model.story.iter().map(|step| step.what.clone()).chain([first.evidence.to_string()]));
        }
        None => lines.extend([
            format!("first: {}, at {}: {}", first.name(), first.at, first.evidence),
            format!("shortest: {}, {}", finding.cheapest.name(), plural(finding.cheapest.events, "event")),
        ]),
    }
    let others = finding.failing_seeds.iter().filter(|failing| failing.seed != first.seed);
    lines.extend(others.map(|failing| format!("seed {}: {}", failing.seed, failing.reason)));
    if let Some(artifacts) = &finding.kept {
        lines.push(format!("replay it: {}", artifacts.replay));
        lines.extend(artifacts.report.iter().map(|page| format!("report: {page}")));
        lines.extend(artifacts.shrunk.iter().map(|shrunk| format!("shrunk: {shrunk}")));
        lines.extend(artifacts.why.clone());
        lines.extend(artifacts.file_systems.clone());
    }
    lines.join("\n")
}

fn determinism_status(scenario: &ScenarioResults) -> TestCaseStatus {
    match scenario.recheck.differed.as_slice() {
        [] => TestCaseStatus::success(),
        [first, ..] => {
            let events = first.parting.as_ref().map_or_else(String::new, |difference| {
                let [one, other] = &difference.happened;
                format!("event {}, {}: {one:?} or {other:?}\n", difference.event, difference.at)
            });
            let events = format!("{events}likely cause: {}", scenario.recheck.cause().unwrap_or_default());
            failure_status(NonSuccessKind::Failure, "differs", &format!("seed {}: {}", first.seed, first.what), &events)
        }
    }
}

fn coverage_status(scenario: &ScenarioResults) -> TestCaseStatus {
    if scenario.explored.is_some() && scenario.verdict() == CampaignVerdict::Endless {
        return failure_status(NonSuccessKind::Error, "unknown", &proven(scenario), "");
    }
    let of_model = scenario.explored.iter().flat_map(|model| model.vacuous.iter().cloned());
    let lines: Vec<String> = scenario.missing.iter().map(ToString::to_string).chain(of_model).collect();
    match lines.first() {
        None => TestCaseStatus::success(),
        Some(first) => failure_status(NonSuccessKind::Failure, "vacuous", first, &lines.join("\n")),
    }
}

fn failure_status(kind: NonSuccessKind, what: &str, message: &str, text: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    status.set_type(what).set_message(message);
    // GitLab shows only the content, not the message.
    status.set_description(if text.contains(message) {
        text.to_owned()
    } else {
        format!("{message}\n\n{text}").trim_end().to_owned()
    });
    status
}
