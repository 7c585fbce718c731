//! The report of `seedstorm test` as text.

use std::slice::from_ref;

use seedstorm_campaign::campaign::{CampaignVerdict, ScenarioResults};
use seedstorm_model::orchestrator::{AssertionKind, Assertions};

use super::entry::{Content, Entry, Kind};
use super::findings::{add_answer, add_remarks, add_section};
use super::text::{MORE, add_determinism, add_runs, scenario_verdict};
use super::{calls, caveats, entries, failed_tests};
use crate::report::run::first_screen;
use crate::report::terminal::{TextReport, TextStyle, visible};
use crate::report::{TextFormat, assertions, ledger};

pub(super) fn details(scenario: &ScenarioResults, is_verbose: bool, format: TextFormat) -> String {
    let (mut out, entries) = (TextReport::new(format), entries::of_scenario(scenario));
    let has_failed = entries.iter().any(|entry| matches!(entry.kind, Kind::Failure(_)));
    if !has_failed {
        add_statistics(&mut out, scenario, &entries, true);
    }
    add_findings(&mut out, &entries, is_verbose);
    if has_failed {
        add_statistics(&mut out, scenario, &entries, is_verbose);
    }
    let (style, line) = scenario_verdict(scenario);
    out.raw("");
    // The last line says so if the time has run out.
    let last = match calls::incomplete_text(scenario) {
        Some(_) if matches!(scenario.verdict(), CampaignVerdict::Incomplete | CampaignVerdict::Vacuous) => Some(line),
        incomplete => {
            out.line(style, &line);
            incomplete.map(|text| format!("INCOMPLETE: {text}"))
        }
    };
    calls::coverage(scenario).iter().for_each(|line| out.raw(line));
    last.inspect(|line| out.raw(&format.paint(TextStyle::Warning, line)));
    out.into_text()
}

/// Adds the findings and the notes. Their first lines are not wrapped, so that `grep` finds them.
fn add_findings<'a>(out: &mut TextReport, entries: &[Entry<'a>], is_verbose: bool) {
    let in_full = |entry: &Entry<'a>| match &entry.parts[..] {
        parts @ [_, ..] if is_verbose => parts.iter().map(|part| Entry { is_brief: false, ..part.clone() }).collect(),
        _ => vec![entry.clone()],
    };
    let entries: Vec<Entry<'_>> = entries.iter().flat_map(in_full).collect();
    let has_brief_warning = entries.iter().any(|entry| entry.kind == Kind::Warning && entry.is_brief);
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
fn add_statistics(out: &mut TextReport, scenario: &ScenarioResults, entries: &[Entry<'_>], has_tables: bool) {
    let tally = &scenario.tally;
    if tally.runs == 0 {
        add_remarks(out, entries, &[Kind::Vacuous]);
        return;
    }
    out.heading(&tally.commands().collect::<Vec<_>>().join("; "));
    add_runs(out, scenario);
    out.row("tests", &failed_tests::counts(tally));
    if has_tables {
        if scenario.calls.is_none() || tally.ledger.used().next().is_some() {
            ledger::add_faults(out, tally.ledger.used());
        }
        let mut others: Assertions = tally.assertions.clone();
        others.retain(|_, it| !matches!(it.kind, AssertionKind::Test | AssertionKind::TestCase));
        assertions::add_counts(out, &others);
    }
    add_determinism(out, scenario);
    add_remarks(out, entries, &[Kind::Nondeterminism, Kind::Vacuous]);
    caveats::add_notes(out, from_ref(scenario));
    out.row_in(TextStyle::Aside, "more", if has_tables { "" } else { MORE });
}
