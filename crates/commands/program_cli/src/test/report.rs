//! What a suite adds to the report of a campaign.

pub(super) mod calls;
pub(super) mod disturbance;
mod entries;
mod failed_tests;
mod routes;

use seedstorm_application::large_suite::Extent;
use seedstorm_campaign::campaign::{CampaignVerdict, ScenarioResults};
use seedstorm_cli::report::campaign::ScenarioReport;
use seedstorm_cli::report::campaign::builder::added::Wording;
use seedstorm_cli::report::terminal::plural;

use super::results::SuiteResults;

pub(crate) use calls::has_attempts;

/// Whether these are the results of a suite.
pub(crate) fn applies(scenario: &ScenarioResults) -> bool {
    scenario.tally.suite.is_some() || scenario.sections.get::<SuiteResults>().is_some()
}

pub(crate) fn complete<'a>(scenario: &'a ScenarioResults, report: &mut ScenarioReport<'a>) {
    let (tally, own) = (&scenario.tally, SuiteResults::of(scenario));
    report.entries = entries::of_suite(scenario);
    let extent = match &own.extent {
        Some(Extent::Aimed) => Some("most seeds end with the test that they delay; seed 0 runs all tests"),
        Some(Extent::Begun(_)) if tally.runs == 1 => Some("seed 0 may end after the first tests"),
        _ => None,
    };
    // This continues the first line, which has the seeds.
    report.statistics.splice(1..1, extent.map(|text| ("", text.to_owned())));
    if tally.suite.is_some() {
        report.statistics.push(("tests", failed_tests::counts(tally)));
        if tally.runs == 0 {
            report.statistics.clear();
        }
    }
    let Some(calls) = &own.calls else { return };
    report.checks.extend(routes::checks(calls, &calls::violations(scenario)));
    report.tables.routes = routes::table(calls);
    report.tables.faults.take_if(|faults| faults.is_empty());
    if let violations @ 1.. = calls::violations(scenario).len() as u64 {
        let of_seeds = if tally.failures() > 0 { format!("{} + ", report.overview.failed) } else { String::new() };
        report.overview.failed = of_seeds + &plural(violations, "violation");
    }
}

pub(crate) fn reword(scenario: &ScenarioResults, wording: &mut Wording) {
    let tally = &scenario.tally;
    // If findings are accepted, a verdict is only about the others.
    let new = if calls::accepted(scenario).is_empty() { "" } else { "new " };
    let seeds = plural(tally.runs, "seed");
    let no_failure = format!("no {new}failure in {seeds}");
    if tally.suite.as_ref().is_some_and(|suite| !suite.injected.is_empty()) {
        wording.held = format!("no wrong result in {seeds}, but injected errors have reached the tests");
    } else if has_attempts(scenario) {
        wording.held = format!("{no_failure}, and no {new}violation with a broken call");
    } else if !new.is_empty() || SuiteResults::of(scenario).extent == Some(Extent::Aimed) {
        // Such seeds say nothing about the failure rate of the whole suite.
        wording.held.clone_from(&no_failure);
    }
    wording.so_far = if tally.runs == 0 { format!("no {new}violation so far") } else { no_failure };
    wording.left_out = calls::incomplete_text(scenario).unwrap_or_else(|| "not all calls were tried".to_owned());
    wording.others = calls::other_findings(scenario);
    if scenario.verdict() == CampaignVerdict::Safety && tally.suite.is_some() {
        wording.failed = ("FAILS", failures(scenario));
    } else if !calls::violations(scenario).is_empty() {
        wording.failed.1 = failures(scenario);
    } else if SuiteResults::of(scenario).may_find_more && tally.findings.is_empty() {
        wording.failed.1 = calls::MAY_FIND_MORE.to_owned();
    }
}

/// What the findings of a suite are, in the words of its verdict.
fn failures(scenario: &ScenarioResults) -> String {
    let violations = calls::violations(scenario).len() as u64;
    let of_calls = format!("{} with a broken call", plural(violations, "violation"));
    match violations {
        0 => failed_tests::summary(&scenario.tally),
        _ if scenario.tally.findings.is_empty() => of_calls,
        _ => format!("{of_calls}; {}", failed_tests::summary(&scenario.tally)),
    }
}

/// How many points these scenarios have, and how many violations.
pub(crate) fn totals(scenarios: &[ScenarioResults]) -> Option<String> {
    let all_calls = scenarios.iter().flat_map(|scenario| &SuiteResults::of(scenario).calls);
    let points: usize = all_calls.map(|calls| calls.points.len()).sum();
    let violations: usize = scenarios.iter().map(|scenario| calls::violations(scenario).len()).sum();
    (points > 0).then(|| format!("{}, {}", plural(points as u64, "point"), plural(violations as u64, "violation")))
}
