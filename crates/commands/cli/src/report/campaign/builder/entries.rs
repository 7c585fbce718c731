//! Derives the entries of a report from the results of a campaign.

use seedstorm_base::ids::NodeNames;
use seedstorm_campaign::campaign::answer::Answer;
use seedstorm_campaign::campaign::call_summary::FindingGroup;
use seedstorm_campaign::campaign::suite::{Disturbance, is_injected};
use seedstorm_campaign::campaign::{
    Artifacts, CampaignVerdict, CorpusCase, CorpusStatus, CoverageGap, DeterminismCheck, Finding, Results,
    ScenarioResults, UnusableFile,
};
use seedstorm_kernel::sim::FailureKind;
use seedstorm_model::failure::REASON;
use seedstorm_model::label::Label;
use seedstorm_oracle::results::Gap;

use super::failed_tests::{self, Failing};
use super::statistics::how_often;
use super::{calls, explored, has_answers, store};
use crate::report::campaign::entry::{Content, Entry, Kind, Section, Subject};
use crate::report::run::message;
use crate::report::run::verdict::{subtitle, with_names};
use crate::report::terminal::{clipped, count, plural, without_colours};

const INJECTED_IN_GATE: Section = Section {
    heading: "Injected errors that reached the tests",
    advice: "These tests failed with an error that a fault injected, and not with a wrong result. If they expect \
        every request to succeed, run them with `seedstorm test` instead, or make them retry.",
};
const INJECTED: Section = Section { heading: "These met an injected error, and got no wrong result", advice: "" };
const OBSTACLES: Section = Section { heading: "Likely causes of tests that always fail or are skipped", advice: "" };

/// How many further routes the first line of a warning names.
const NAMED_ROUTES: usize = 3;

/// All entries of a scenario. The most important come first.
pub(super) fn of_scenario(scenario: &ScenarioResults) -> Vec<Entry<'_>> {
    let tally = &scenario.tally;
    let violations = calls::violations(scenario);
    let mut all: Vec<Entry<'_>> = violations.iter().map(|group| of_broken_call(group, scenario)).collect();
    all.extend(of_failed_runs(scenario));
    let unconfirmed = calls::unconfirmed(scenario);
    all.extend(unconfirmed.iter().map(|group| Entry { kind: Kind::Unconfirmed, ..of_broken_call(group, scenario) }));
    all.extend(of_nondeterminism(&scenario.recheck));
    all.extend(scenario.missing.iter().map(of_gap));
    if let Some(model) = &scenario.explored {
        all.extend(model.vacuous.iter().map(|why| Entry::remark(Kind::Vacuous, why)));
        let is_cut_short = tally.findings.is_empty() && scenario.verdict() == CampaignVerdict::Endless;
        all.extend(is_cut_short.then(|| Entry::remark(Kind::Unknown, explored::verdict(scenario, model))));
        all.extend(tally.expected.iter().map(|it| Entry { kind: Kind::Expected, ..of_finding(it, scenario) }));
    }
    for finding in tally.suite.iter().flat_map(|suite| &suite.injected) {
        let summary = format!("met an injected error: {}", finding.first.evidence.get(REASON).unwrap_or_default());
        all.push(Entry { kind: Kind::Warning, section: Some(INJECTED), summary, ..of_finding(finding, scenario) });
    }
    let obstacles = failed_tests::obstacles(scenario);
    all.extend(obstacles.map(|text| Entry { section: Some(OBSTACLES), ..Entry::remark(Kind::Obstacle, text) }));
    all.extend(calls::warnings(scenario).iter().map(|group| of_similar_warnings(group, scenario)));
    let mut add = |kind, texts: Vec<String>| all.extend(texts.iter().map(|text| Entry::remark(kind, text)));
    add(Kind::Note, failed_tests::skip_notes(scenario));
    add(Kind::Outdated, scenario.outdated_entries());
    // Without any service, there would be no call to break even if the tests reached the application over the network.
    let helps = |gap: &&Gap| **gap != Gap::InProcess || scenario.node_names.len() != 1;
    let gaps = scenario.calls.iter().flat_map(|calls| &calls.gaps).filter(helps);
    add(Kind::Note, gaps.map(ToString::to_string).collect());
    add(Kind::Coverage, calls::coverage(scenario));
    add(Kind::Incomplete, Vec::from_iter(calls::incomplete_text(scenario)));
    add(Kind::TooFew, scenario.too_few.iter().map(ToString::to_string).collect());
    add(Kind::Accepted, calls::accepted(scenario).into_iter().map(str::to_owned).collect());
    all
}

/// The entries of the scenarios that were not run.
pub(super) fn of_files(results: &Results) -> Vec<Entry<'_>> {
    fn of_file<'a>(kind: Kind, file: &'a UnusableFile, summary: &str) -> Entry<'a> {
        Entry { subject: Subject::File(&file.file), ..Entry::remark(kind, summary) }
    }
    let unusable = results.unusable.iter().map(|it| of_file(Kind::Unusable, it, &it.error));
    let skipped =
        results.skipped.iter().map(|it| Entry { title: it.file.clone(), ..of_file(Kind::Skipped, it, &it.error) });
    let vacuous = results.all_skipped.then(|| Entry::remark(Kind::Vacuous, "every file was skipped or left out"));
    unusable.chain(skipped).chain(vacuous).collect()
}

pub(super) fn of_corpus_case(case: &CorpusCase) -> Entry<'_> {
    let kind = match case.now {
        CorpusStatus::NotReproduced { .. } => Kind::Passed,
        CorpusStatus::Stale { .. } => Kind::Stale,
        CorpusStatus::Broken { kind, .. } | CorpusStatus::Other { kind, .. } => Kind::Regression(kind),
        CorpusStatus::Unusable { .. } => Kind::Unusable,
    };
    let replay = case.replay().map(|command| Content::Command.row(Label::Replay.name(), command));
    Entry { subject: Subject::File(&case.file), title: case.file.clone(), replay, ..Entry::remark(kind, case) }
}

fn of_failed_runs(scenario: &ScenarioResults) -> Vec<Entry<'_>> {
    let tally = &scenario.tally;
    let mut findings: Vec<&Finding> = tally.findings.iter().collect();
    let failing = |finding: &Finding| tally.suite.is_some().then(|| Failing::of(finding, tally));
    findings.sort_by_key(|finding| (failing(finding), is_injected(&finding.first.evidence)));
    let section = |finding: &Finding| {
        failing(finding).map(Failing::section).or(is_injected(&finding.first.evidence).then_some(INJECTED_IN_GATE))
    };
    findings.into_iter().map(|it| Entry { section: section(it), ..of_finding(it, scenario) }).collect()
}

/// The entry of the runs that have failed in one way. Its details are about the shortest of them.
fn of_finding<'a>(finding: &'a Finding, scenario: &'a ScenarioResults) -> Entry<'a> {
    let Finding { first, cheapest, kept, .. } = finding;
    let mut entry = Entry {
        kind: Kind::Failure(finding.shape.fault),
        subject: Subject::Property(finding.name()),
        title: finding.title().to_owned(),
        summary: finding.shape.kind.clone(),
        subtitle: subtitle(&cheapest.evidence).to_owned(),
        frequency: how_often([finding.count, finding.branches], scenario),
        answer: message::of_finding(finding, &scenario.node_names),
        explanation: finding.explanation(),
        seeds: &finding.failing_seeds,
        count: finding.count,
        example: Some(cheapest.seed),
        ..Entry::default()
    };
    if scenario.tally.suite.is_some() {
        kept.iter().for_each(|kept| entry.add_files(kept));
        add_disturbance(&mut entry, finding);
        return entry;
    }
    store::advice(finding, scenario).into_iter().for_each(|advice| entry.add_text("advice", advice));
    kept.iter().for_each(|kept| add_artifacts(&mut entry, kept));
    if let Some(model) = &scenario.explored {
        return Entry { steps: &model.story, seeds: &[], ..entry };
    }
    if !has_answers(scenario) {
        entry.subtitle = format!("{}: {}", cheapest.name(), cheapest.evidence.kind);
        let evidence = with_names(&cheapest.evidence, &NodeNames(scenario.node_names.clone())).values;
        entry.answer.messages = [("at".to_owned(), cheapest.at.to_string())].into_iter().chain(evidence).collect();
    }
    entry.add_text("first", format!("{}, at {}", first.name(), first.at));
    if cheapest.name() != first.name() {
        let events = plural(cheapest.events, "event");
        entry.add_text("shortest", format!("{}, at {}, {events}", cheapest.name(), cheapest.at));
    }
    entry
}

/// Adds the files of a failed run, and what explaining and shrinking it have shown.
pub(in crate::report::campaign) fn add_artifacts(entry: &mut Entry<'_>, kept: &Artifacts) {
    entry.add_files(kept);
    entry.answer.effects.extend(kept.tight_timeout.iter().map(|it| ("likely cause".to_owned(), it.to_string())));
    // Shrinking moves and removes faults, so its reason does not describe the run of the reproducer.
    let place = if kept.shrunk.is_some() { "in the shrunk run, " } else { "" };
    kept.why.iter().for_each(|why| entry.add_text("why", format!("{place}{why}")));
    kept.file_systems.iter().for_each(|text| entry.add_text("disk", text));
    if !kept.last_faults.is_empty() && kept.why.is_none() {
        let faults = kept.last_faults.join(", ");
        entry.add_text("last faults", format!("{faults}, as planned; `replay` looks for the cause"));
    }
    // The results of earlier versions have only the text of their story.
    if kept.diagnosis.is_none() && !kept.story.is_empty() {
        entry.add_text("story", kept.story.join("\n"));
    }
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
    let kept = scenario.call_report(first.reproducer.as_deref());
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

fn of_nondeterminism(recheck: &DeterminismCheck) -> Option<Entry<'_>> {
    let mut entry = Entry { subject: Subject::Determinism, ..Entry::remark(Kind::Nondeterminism, "") };
    for difference in &recheck.differed {
        entry.add_text(Kind::Nondeterminism.word(), format!("seed {}: {}", difference.seed, difference.what));
        if let Some(first) = &difference.parting {
            entry.add_text("", format!("at event {}, {}:", count(first.event), first.at));
            for (which, happened) in ["first run", "second run"].into_iter().zip(&first.happened) {
                entry.add_text("", format!("{which}: {}", clipped(happened, 200)));
            }
        }
    }
    entry.add_text("likely cause", recheck.cause()?);
    entry.summary = entry.rows.remove(0).text;
    Some(entry)
}

fn of_gap(gap: &CoverageGap) -> Entry<'_> {
    let subject =
        if let CoverageGap::Assertion { name, .. } = gap { Subject::Property(name) } else { Subject::Coverage };
    // Every built-in client has `get` and `put`. This form is valid in JSON and in YAML.
    let workload = r#""workload": {"clients": 3, "ops": 100, "appends": 0, "cas": 0}"#;
    let rows = Vec::from_iter((*gap == CoverageGap::Workload).then(|| Content::Command.row("add", workload)));
    Entry { subject, rows, ..Entry::remark(Kind::Vacuous, gap) }
}
