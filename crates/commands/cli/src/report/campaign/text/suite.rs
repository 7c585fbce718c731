//! Lays out the report of `seedstorm test` for a terminal.

use seedstorm_campaign::campaign::CampaignVerdict;
use seedstorm_model::orchestrator::AssertionKind;

use super::findings::{add_answer, add_section};
use super::{MORE, add_determinism, add_limit, has_failed};
use crate::report::campaign::entry::{Content, Entry, Kind};
use crate::report::campaign::report::ScenarioReport;
use crate::report::run::first_screen;
use crate::report::terminal::{TextReport, TextStyle, visible};
use crate::report::{TextFormat, assertions, ledger};

pub(super) fn details(scenario: &ScenarioReport<'_>, commands: &str, is_verbose: bool, format: TextFormat) -> String {
    let (mut out, ScenarioReport { entries, verdict, .. }) = (TextReport::new(format), scenario);
    if !has_failed(scenario) {
        add_statistics(&mut out, scenario, commands, true);
    }
    add_findings(&mut out, entries, is_verbose);
    if has_failed(scenario) {
        add_statistics(&mut out, scenario, commands, is_verbose);
    }
    out.raw("");
    // The last line says so if the time has run out.
    let incomplete = entries.iter().find(|entry| entry.kind == Kind::Incomplete);
    let is_verdict_last =
        incomplete.is_some() && matches!(verdict.rank, CampaignVerdict::Incomplete | CampaignVerdict::Vacuous);
    if !is_verdict_last {
        out.line(verdict.style, &verdict.line);
    }
    entries.iter().filter(|entry| entry.kind == Kind::Coverage).for_each(|entry| out.raw(&entry.summary));
    // An incomplete verdict has these words itself.
    if let Some(entry) = incomplete.filter(|_| verdict.rank != CampaignVerdict::Incomplete) {
        out.raw(&format.paint(TextStyle::Warning, &format!("INCOMPLETE: {}", entry.summary)));
    }
    if is_verdict_last {
        out.raw(&format.paint(TextStyle::Warning, &verdict.line));
    }
    out.into_text()
}

/// Adds the findings and the notes. Their first lines are not wrapped, so that `grep` finds them.
fn add_findings<'a>(out: &mut TextReport, entries: &[Entry<'a>], is_verbose: bool) {
    let in_full = |entry: &Entry<'a>| match &entry.parts[..] {
        parts @ [_, ..] if is_verbose => parts.iter().map(|part| Entry { is_brief: false, ..part.clone() }).collect(),
        _ => vec![entry.clone()],
    };
    let entries: Vec<Entry<'_>> = entries.iter().flat_map(in_full).collect();
    let has_brief_warning = entries.iter().any(|it| it.kind == Kind::Warning && it.is_brief && !it.parts.is_empty());
    let advice = Entry::remark(Kind::Note, "--verbose and --report FILE.html show the details of each warning");
    let shown =
        entries.iter().filter(|it| it.is_finding() || matches!(it.kind, Kind::Obstacle | Kind::Outdated | Kind::Note));
    let mut previous: Option<&Entry<'_>> = None;
    for entry in shown.chain(has_brief_warning.then_some(&advice)) {
        add_section(out, entry, previous);
        if entry.kind == Kind::Obstacle {
            out.paragraph(TextStyle::Warning, &entry.summary);
        } else {
            if !entry.is_brief || previous.is_none_or(|it| !it.is_brief || it.section.is_some()) {
                out.raw("");
            }
            out.raw(&out.format().paint(entry.kind.style(), &visible(&entry.headline())));
        }
        if !entry.is_brief {
            out.row("violation", &entry.subtitle);
            add_answer(out, entry, |row| row.content != Content::Reproducer);
            if is_verbose {
                first_screen::add_story(out, &entry.answer);
            }
        }
        previous = Some(entry);
    }
}

/// Adds what has run, and with `has_tables` the counts of faults and assertions.
fn add_statistics(out: &mut TextReport, scenario: &ScenarioReport<'_>, commands: &str, has_tables: bool) {
    let has_seeds = !scenario.statistics.is_empty();
    if has_seeds {
        out.heading(commands);
    }
    scenario.statistics.iter().for_each(|(label, text)| out.row(label, text));
    if has_seeds && has_tables {
        scenario.tables.faults.iter().for_each(|faults| ledger::add_faults(out, faults));
        let mut others = scenario.tables.assertions.clone();
        others.retain(|_, it| !matches!(it.kind, AssertionKind::Test | AssertionKind::TestCase));
        assertions::add_counts(out, &others);
    }
    add_determinism(out, scenario);
    scenario.limits.iter().for_each(|limit| add_limit(out, "", limit));
    if has_seeds && !has_tables {
        out.row_in(TextStyle::Aside, "more", MORE);
    }
}
