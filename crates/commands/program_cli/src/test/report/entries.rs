//! The entries in the report of a suite.

use seedstorm_campaign::campaign::answer::Answer;
use seedstorm_campaign::campaign::suite::{Disturbance, is_injected};
use seedstorm_campaign::campaign::{Finding, ScenarioResults};
use seedstorm_cli::report::campaign::builder::entries::{bare, of_failed_runs, of_gap, of_nondeterminism};
use seedstorm_cli::report::campaign::builder::skipped_tests;
use seedstorm_cli::report::campaign::entry::{Content, Entry, Kind, Section, Subject};
use seedstorm_cli::report::run::message;
use seedstorm_cli::report::terminal::{plural, without_colours};
use seedstorm_kernel::sim::FailureKind;
use seedstorm_model::failure::REASON;
use seedstorm_model::label::Label;
use seedstorm_oracle::results::Gap;

use super::calls;
use super::failed_tests::{self, Failing};
use crate::test::finding_groups::FindingGroup;
use crate::test::results::SuiteResults;

const INJECTED: Section = Section { heading: "These met an injected error, and got no wrong result", advice: "" };

const OBSTACLES: Section = Section { heading: "Likely causes of tests that always fail or are skipped", advice: "" };

/// How many further routes the first line of a warning names.
const NAMED_ROUTES: usize = 3;

/// All entries. The most important come first.
pub(super) fn of_suite(scenario: &ScenarioResults) -> Vec<Entry<'_>> {
    let (tally, own) = (&scenario.tally, SuiteResults::of(scenario));
    let violations = calls::violations(scenario);
    let mut all: Vec<Entry<'_>> = violations.iter().map(|group| of_broken_call(group, scenario)).collect();
    // Seeds that have panicked at their start have no tests.
    all.extend(if tally.suite.is_some() { of_failed_tests(scenario) } else { of_failed_runs(scenario) });
    let unconfirmed = calls::unconfirmed(scenario);
    all.extend(unconfirmed.iter().map(|group| Entry { kind: Kind::Unconfirmed, ..of_broken_call(group, scenario) }));
    all.extend(of_nondeterminism(&scenario.recheck));
    all.extend(scenario.missing.iter().map(of_gap));
    for finding in tally.suite.iter().flat_map(|suite| &suite.injected) {
        let summary = format!("met an injected error: {}", finding.first.evidence.get(REASON).unwrap_or_default());
        all.push(Entry { kind: Kind::Warning, section: Some(INJECTED), summary, ..of_test(finding, scenario) });
    }
    let obstacles = failed_tests::obstacles(scenario);
    all.extend(obstacles.map(|text| Entry { section: Some(OBSTACLES), ..Entry::remark(Kind::Obstacle, text) }));
    all.extend(calls::warnings(scenario).iter().map(|group| of_similar_warnings(group, scenario)));
    let mut add = |kind, texts: Vec<String>| all.extend(texts.iter().map(|text| Entry::remark(kind, text)));
    add(Kind::Warning, own.broad_entries());
    add(Kind::Note, skipped_tests::skip_notes(scenario));
    add(Kind::Outdated, own.outdated_entries(tally));
    // Without any service, there would be no call to break even if the tests reached the application over the network.
    let helps = |gap: &&Gap| **gap != Gap::InProcess || scenario.node_names.len() != 1;
    let gaps = own.calls.iter().flat_map(|calls| &calls.gaps).filter(helps);
    add(Kind::Note, gaps.map(ToString::to_string).collect());
    add(Kind::Coverage, calls::coverage(scenario));
    add(Kind::Incomplete, Vec::from_iter(calls::incomplete_text(scenario)));
    add(Kind::Unknown, Vec::from_iter(own.may_find_more.then(|| calls::MAY_FIND_MORE.to_owned())));
    add(Kind::TooFew, scenario.too_few.iter().map(ToString::to_string).collect());
    add(Kind::Accepted, calls::accepted(scenario).into_iter().map(str::to_owned).collect());
    all
}

fn of_failed_tests(scenario: &ScenarioResults) -> Vec<Entry<'_>> {
    let failing = |finding: &Finding| Failing::of(finding, &scenario.tally);
    let mut findings: Vec<&Finding> = scenario.tally.findings.iter().collect();
    findings.sort_by_key(|finding| (failing(finding), is_injected(&finding.first.evidence)));
    findings.into_iter().map(|it| Entry { section: Some(failing(it).section()), ..of_test(it, scenario) }).collect()
}

fn of_test<'a>(finding: &'a Finding, scenario: &'a ScenarioResults) -> Entry<'a> {
    let mut entry = bare(finding, scenario);
    finding.kept.iter().for_each(|kept| entry.add_files(kept));
    add_disturbance(&mut entry, finding);
    entry
}

/// The least disturbance is the cause of a failed test, and was established with more runs than a diagnosis makes.
fn add_disturbance(entry: &mut Entry<'_>, finding: &Finding) {
    if let Some(why) = finding.kept.as_ref().and_then(|kept| kept.why.clone()) {
        (entry.answer.cause, entry.is_reduced) = (why, true);
    }
    if finding.disturbance() != Some(Disturbance::AlwaysFails) {
        entry.add_text("seeds", format!("{}; `--seed {}` repeats the first", entry.seed_list(), finding.first.seed));
    }
}

fn of_broken_call<'a>(group: &FindingGroup<'a>, scenario: &ScenarioResults) -> Entry<'a> {
    let first = group.0[0];
    let kept = SuiteResults::of(scenario).call_report(first.reproducer.as_deref());
    let mut messages: Vec<(String, String)> = group.rows();
    messages.iter_mut().for_each(|(_, text)| *text = without_colours(text));
    let is_command = |row: &(String, String)| matches!(Label::of(row), Some(Label::Replay | Label::Intended));
    let rest = messages.split_off(messages.iter().position(is_command).unwrap_or_default());
    let mut rest =
        rest.iter().map(|row| if is_command(row) { Content::Command } else { Content::Text }.row(&row.0, &row.1));
    let mut entry = Entry {
        kind: if first.rule.is_warning() { Kind::Warning } else { Kind::Failure(FailureKind::Safety) },
        subject: Subject::Route(&first.route),
        title: group.title(),
        summary: first.summary.clone(),
        subtitle: if first.view.is_some() { first.summary.clone() } else { String::new() },
        is_brief: first.rule.is_brief(),
        answer: Answer {
            messages,
            race: first.view.clone(),
            ..kept.and_then(|kept| kept.diagnosis.clone()).unwrap_or_default()
        },
        replay: rest.next(),
        ..Entry::default()
    };
    message::take_fault_as_cause(&mut entry.answer);
    match kept {
        Some(kept) => entry.add_files(kept),
        None => entry.rows.extend(first.reproducer.iter().map(|path| Content::Reproducer.row("reproducer", path))),
    }
    entry.rows.extend(rest);
    entry
}

fn of_similar_warnings<'a>(group: &FindingGroup<'a>, scenario: &ScenarioResults) -> Entry<'a> {
    let parts: Vec<Entry<'a>> = group.0.iter().map(|&it| of_broken_call(&FindingGroup(vec![it]), scenario)).collect();
    let (mut entry, rule) = (parts[0].clone(), group.0[0].rule);
    let routes: Vec<&str> = group.0.iter().take(1 + NAMED_ROUTES).map(|finding| &*finding.route).collect();
    if rule.is_noisy() {
        entry.title = format!("{} in {}", rule.name(), plural(parts.len() as u64, "route"));
        entry.summary = routes.join(", ");
    } else if routes.len() > 1 {
        entry.summary += &format!("; also in {}", routes[1..].join(", "));
    }
    if parts.len() > 1 + NAMED_ROUTES {
        entry.summary += &format!(" and {}", plural((parts.len() - 1 - NAMED_ROUTES) as u64, "more route"));
    }
    Entry { parts, ..entry }
}
