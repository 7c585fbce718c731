//! The findings of a gate as text.

use std::collections::BTreeSet;

use seedstorm_base::ids::NodeNames;
use seedstorm_campaign::campaign::suite::is_injected;
use seedstorm_campaign::campaign::{Artifacts, Finding, ScenarioResults};
use seedstorm_kernel::sim::FailureKind;

use super::text::and_branches;
use crate::report::run::explanation;
use crate::report::run::verdict::with_names;
use crate::report::terminal::{TextReport, TextStyle, clipped, count, plural};

const ADVICE_ON_INJECTED: &str = "These tests failed with an error that a fault injected, and not with a wrong result. \
    If they expect every request to succeed, run them with `seedstorm test` instead, or make them retry.";

/// Adds the findings. Those in which a test has only met an injected error come last.
pub(super) fn add_findings(out: &mut TextReport, scenario: &ScenarioResults) {
    let (injected, others): (Vec<&Finding>, Vec<&Finding>) =
        scenario.tally.findings.iter().partition(|finding| is_injected(&finding.first.evidence));
    for (place, finding) in others.iter().chain(&injected).enumerate() {
        if place == others.len() {
            out.heading("Injected errors that reached the tests");
            out.paragraph(TextStyle::Warning, ADVICE_ON_INJECTED);
        }
        add_finding(out, finding, scenario);
        finding.kept.iter().for_each(|artifacts| add_artifacts(out, artifacts));
    }
}

fn add_finding(out: &mut TextReport, finding: &Finding, scenario: &ScenarioResults) {
    let (runs, names) = (scenario.tally.runs, NodeNames(scenario.node_names.clone()));
    let what = match finding.shape.fault {
        FailureKind::Panic => "PANIC".to_owned(),
        FailureKind::Endless => "UNKNOWN".to_owned(),
        FailureKind::Safety | FailureKind::Liveness => format!("VIOLATED: {}", finding.shape.property),
    };
    let often =
        format!("{} of {} seeds{}", count(finding.count), count(runs), and_branches(finding.branches, scenario));
    out.raw("");
    out.row_in(TextStyle::Bad, "found", &format!("{what}, in {often}"));
    out.row("", &finding.shape.kind);
    let (first, cheapest) = (&finding.first, &finding.cheapest);
    if let Some(explanation) = finding.explanation() {
        out.row("", &format!("this is what happened with {}:", cheapest.name()));
        explanation::add_text(out, explanation);
    }
    out.row("first", &format!("{}, at {}", first.name(), first.at));
    for (name, value) in &with_names(&first.evidence, &names).values {
        out.row("", &format!("{name} {}", clipped(value, 200)));
    }
    add_other_seeds(out, finding);
    if cheapest.name() != first.name() {
        out.row("shortest", &format!("{}, at {}, {}", cheapest.name(), cheapest.at, plural(cheapest.events, "event")));
    }
}

/// Lists the other seeds of a finding. If there are many, only some get their reason: first those that say something
/// new.
fn add_other_seeds(out: &mut TextReport, finding: &Finding) {
    const WITH_REASON: usize = 7;
    const WITHOUT_REASON: usize = 12;
    let mut known = BTreeSet::new();
    let mut is_new =
        |reason: &str| known.insert(reason.chars().filter(|char| char.is_alphabetic()).collect::<String>());
    let all = finding.failing_seeds.iter().map(|failing| (!is_new(&failing.reason), failing.seed, &failing.reason));
    let mut others: Vec<_> = all.filter(|(_, seed, _)| *seed != finding.first.seed).collect();
    let shown = if others.len() <= WITH_REASON { others.len() } else { WITH_REASON / 2 };
    others.sort();
    let (explained, rest) = others.split_at_mut(shown);
    explained.sort_by_key(|&(_, seed, _)| seed);
    rest.sort_by_key(|&(_, seed, _)| seed);
    for (place, (_, seed, reason)) in explained.iter().enumerate() {
        out.row(if place == 0 { "also" } else { "" }, &format!("seed {seed}: {}", clipped(reason, 200)));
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
    out.row_to_copy("replay it:", &artifacts.replay);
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
    out.raw_lines(&artifacts.story);
}
