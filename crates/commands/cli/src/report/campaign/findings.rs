//! The findings of a gate as text.

use std::collections::BTreeSet;

use seedstorm_application::spec::PROTOCOL;
use seedstorm_base::ids::NodeNames;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::answer::Answer;
use seedstorm_campaign::campaign::suite::is_injected;
use seedstorm_campaign::campaign::{Artifacts, Finding, ScenarioResults};
use seedstorm_kernel::sim::FailureKind;

use super::text::and_branches;
use crate::report::run::first_screen::{self, REPLAY_IT};
use crate::report::run::verdict::{subtitle, with_names};
use crate::report::run::{explanation, message};
use crate::report::terminal::{TextReport, TextStyle, clipped, count, plural, without_colours};

const ADVICE_ON_INJECTED: &str = "These tests failed with an error that a fault injected, and not with a wrong result. \
    If they expect every request to succeed, run them with `seedstorm test` instead, or make them retry.";

/// How many failing seeds are listed without `--verbose`.
const MOST_SEEDS: usize = 8;

/// The lines of a screen of 24 that are left beside the headline of a finding, a replay command of two lines, and the
/// verdict of the gate.
const STORY_LINES: usize = 18;

/// Whether these are the findings of programs or services, each of which begins with its answer.
pub(super) fn has_answers(scenario: &ScenarioResults) -> bool {
    scenario.tally.findings.iter().any(|finding| scenario.protocol == PROTOCOL || finding.answer().is_some())
}

/// Adds the findings. Those in which a test has only met an injected error come last.
pub(super) fn add_findings(out: &mut TextReport, scenario: &ScenarioResults, is_verbose: bool) {
    let (injected, others): (Vec<&Finding>, Vec<&Finding>) =
        scenario.tally.findings.iter().partition(|finding| is_injected(&finding.first.evidence));
    for (place, finding) in others.iter().chain(&injected).enumerate() {
        if place == others.len() {
            out.heading("Injected errors that reached the tests");
            out.paragraph(TextStyle::Warning, ADVICE_ON_INJECTED);
        }
        add_headline(out, finding, scenario);
        if has_answers(scenario) {
            add_answered_finding(out, finding, scenario, is_verbose);
        } else if is_verbose {
            add_finding(out, finding, scenario);
            finding.kept.iter().for_each(|artifacts| add_artifacts(out, artifacts));
        } else {
            add_story(out, finding, scenario);
        }
    }
}

fn add_headline(out: &mut TextReport, finding: &Finding, scenario: &ScenarioResults) {
    let runs = scenario.tally.runs;
    let what = match finding.shape.fault {
        FailureKind::Panic => "PANIC".to_owned(),
        FailureKind::Endless => "UNKNOWN".to_owned(),
        FailureKind::Safety | FailureKind::Liveness => format!("VIOLATED: {}", finding.title()),
    };
    let often =
        format!("{} of {}{}", count(finding.count), plural(runs, "seed"), and_branches(finding.branches, scenario));
    out.raw("");
    out.row_in(TextStyle::Bad, "found", &format!("{what}, in {often}"));
}

/// The first few seeds of a finding.
pub(super) fn seed_list(finding: &Finding) -> String {
    let seeds: Vec<String> = finding.failing_seeds.iter().take(MOST_SEEDS).map(|it| it.seed.to_string()).collect();
    seeds.join(", ") + if finding.count > MOST_SEEDS as u64 { ", …" } else { "" }
}

/// Adds an answer with the command that replays it, and then the saved files.
pub(super) fn add_answer(out: &mut TextReport, answer: &Answer, kept: Option<&Artifacts>) {
    first_screen::add(out, answer, kept.map(|kept| (REPLAY_IT, &*kept.replay)).as_slice());
    if let Some(kept) = kept {
        out.row_to_copy("reproducer", &kept.reproducer);
        add_later_files(out, kept);
        if !kept.last_faults.is_empty() && kept.why.is_none() {
            out.row(
                "last faults",
                &format!("{}, as planned; `replay` looks for the cause", kept.last_faults.join(", ")),
            );
        }
    }
}

fn add_answered_finding(out: &mut TextReport, finding: &Finding, scenario: &ScenarioResults, is_verbose: bool) {
    let (answer, Finding { first, cheapest, .. }) = (message::of_finding(finding, &scenario.node_names), finding);
    out.row("", subtitle(&cheapest.evidence));
    add_answer(out, &answer, finding.kept.as_ref());
    out.row("first", &format!("{}, at {}", first.name(), first.at));
    add_shortest(out, finding);
    if is_verbose {
        add_other_seeds(out, finding, cheapest.seed);
        first_screen::add_story(out, &answer);
    } else if finding.count > 1 {
        out.row("fails with", &format!("seeds {}", seed_list(finding)));
    }
    // The results of earlier versions have only the text of their story.
    finding.kept.iter().filter(|kept| kept.diagnosis.is_none()).for_each(|kept| out.raw_lines(&kept.story));
}

/// Adds what follows the headline of a state machine's finding. It is all about the shortest failing run.
fn add_story(out: &mut TextReport, finding: &Finding, scenario: &ScenarioResults) {
    let (run, kept) = (&finding.cheapest, finding.kept.as_ref());
    let mut head = TextReport::new(out.format());
    head.row("", &clipped(&format!("{}: {}", run.name(), run.evidence.kind), 200));
    for (label, file) in kept.into_iter().flat_map(|kept| [("report", &kept.report), ("shrunk", &kept.shrunk)]) {
        file.iter().for_each(|file| head.row_to_copy(label, file));
    }
    add_tight_timeout(&mut head, finding);
    out.append(&head);
    match finding.explanation() {
        Some(story) => explanation::add_within(out, story, STORY_LINES.saturating_sub(head.height())),
        None => {
            let evidence = with_names(&run.evidence, &NodeNames(scenario.node_names.clone()));
            out.row("at", &run.at.to_string());
            for (name, value) in evidence.values.iter().take(STORY_LINES / 3) {
                out.row("", &clipped(&format!("{name} {value}"), 2 * out.room()));
            }
        }
    }
    kept.into_iter().for_each(|kept| out.row_to_copy(REPLAY_IT, &kept.replay));
}

fn add_tight_timeout(out: &mut TextReport, finding: &Finding) {
    if let Some(tight) = finding.kept.as_ref().and_then(|kept| kept.tight_timeout.as_ref()) {
        out.row_in(TextStyle::Warning, "likely cause", &tight.to_string());
    }
}

fn add_finding(out: &mut TextReport, finding: &Finding, scenario: &ScenarioResults) {
    let names = NodeNames(scenario.node_names.clone());
    out.row("", &finding.shape.kind);
    add_tight_timeout(out, finding);
    let (first, cheapest) = (&finding.first, &finding.cheapest);
    if let Some(explanation) = finding.explanation() {
        out.row("", &format!("this is what happened with {}:", cheapest.name()));
        explanation::add_text(out, explanation);
    }
    out.row("first", &format!("{}, at {}", first.name(), first.at));
    for (name, value) in &with_names(&first.evidence, &names).values {
        out.row("", &format!("{name} {}", clipped(value, 200)));
    }
    add_other_seeds(out, finding, first.seed);
    add_shortest(out, finding);
}

fn add_shortest(out: &mut TextReport, Finding { first, cheapest, .. }: &Finding) {
    if cheapest.name() != first.name() {
        out.row("shortest", &format!("{}, at {}, {}", cheapest.name(), cheapest.at, plural(cheapest.events, "event")));
    }
}

/// Lists the other seeds of a finding. If there are many, only some get their reason: first those that say something
/// new.
fn add_other_seeds(out: &mut TextReport, finding: &Finding, described: Seed) {
    const WITH_REASON: usize = 7;
    const WITHOUT_REASON: usize = 12;
    let mut known = BTreeSet::new();
    let mut is_new =
        |reason: &str| known.insert(reason.chars().filter(|char| char.is_alphabetic()).collect::<String>());
    let all = finding.failing_seeds.iter().map(|failing| (!is_new(&failing.reason), failing.seed, &failing.reason));
    let mut others: Vec<_> = all.filter(|(_, seed, _)| *seed != described).collect();
    let shown = if others.len() <= WITH_REASON { others.len() } else { WITH_REASON / 2 };
    others.sort();
    let (explained, rest) = others.split_at_mut(shown);
    explained.sort_by_key(|&(_, seed, _)| seed);
    rest.sort_by_key(|&(_, seed, _)| seed);
    for (place, (_, seed, reason)) in explained.iter().enumerate() {
        out.row(
            if place == 0 { "also" } else { "" },
            &format!("seed {seed}: {}", clipped(&without_colours(reason), 200)),
        );
    }
    if !rest.is_empty() {
        let seeds: Vec<String> = rest.iter().take(WITHOUT_REASON).map(|(_, seed, _)| seed.to_string()).collect();
        let more = match finding.count.saturating_sub((1 + shown + seeds.len()) as u64) {
            0 => String::new(),
            more => format!(" and {} more", count(more)),
        };
        out.row("", &format!("seeds {}{more}; --json has the reasons of up to 100", seeds.join(", ")));
    }
}

pub(super) fn add_artifacts(out: &mut TextReport, artifacts: &Artifacts) {
    out.row_to_copy("reproducer", &artifacts.reproducer);
    out.row_to_copy(REPLAY_IT, &artifacts.replay);
    add_later_files(out, artifacts);
}

/// Adds the reports and the result of shrinking.
fn add_later_files(out: &mut TextReport, artifacts: &Artifacts) {
    if let Some(report) = &artifacts.report {
        out.row("report", report);
    }
    if let Some(shrunk) = &artifacts.shrunk {
        out.row("shrunk", shrunk);
    }
    if let Some(report) = &artifacts.shrunk_report {
        out.row("its report", report);
    }
    if let Some(why) = &artifacts.why {
        out.row("why", why);
    }
    if let Some(file_systems) = &artifacts.file_systems {
        out.row("disk", file_systems);
    }
}
