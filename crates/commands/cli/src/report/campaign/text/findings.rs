//! Lays out the entries of a report for a terminal.

use std::collections::BTreeSet;

use crate::report::campaign::entry::{Content, Entry, Kind, Row};
use crate::report::run::{explanation, first_screen};
use crate::report::terminal::{TextReport, TextStyle, clipped, count, visible, without_colours};

/// The lines of a screen of 24 that are left beside the headline of a finding, a replay command of two lines, and the
/// verdict of the gate.
const STORY_LINES: usize = 18;

/// Adds the findings of a gate. Those of programs and services have answers, and those of state machines have stories.
pub(super) fn add_findings(out: &mut TextReport, entries: &[Entry<'_>], has_answers: bool, is_verbose: bool) {
    let mut previous = None;
    for entry in entries.iter().filter(|entry| matches!(entry.kind, Kind::Failure(_))) {
        add_section(out, entry, previous.replace(entry));
        out.raw("");
        out.row_in(TextStyle::Bad, "found", &entry.headline());
        if has_answers {
            out.row("", &entry.subtitle);
            add_answer(out, entry, |_| true);
        } else if is_verbose {
            add_whole_story(out, entry);
        } else {
            add_short_story(out, entry);
        }
        if is_verbose {
            add_other_seeds(out, entry);
            first_screen::add_story(out, &entry.answer);
        } else if has_answers && entry.count > 1 {
            out.row("fails with", &format!("seeds {}", entry.seed_list()));
        }
    }
}

/// Adds the heading of an entry's section, unless the entry before it has that section too.
pub(super) fn add_section(out: &mut TextReport, entry: &Entry<'_>, previous: Option<&Entry<'_>>) {
    if let Some(section) = entry.section.filter(|_| previous.is_none_or(|it| it.section != entry.section)) {
        out.heading(section.heading);
        out.paragraph(TextStyle::Warning, section.advice);
    }
}

/// Adds the entries of these kinds as labelled rows.
pub(super) fn add_remarks(out: &mut TextReport, entries: &[Entry<'_>], kinds: &[Kind]) {
    for entry in entries.iter().filter(|entry| kinds.contains(&entry.kind)) {
        out.row_in(entry.kind.style(), entry.kind.word(), &entry.line());
        add_rows(out, &entry.rows);
    }
}

pub(super) fn add_rows<'a>(out: &mut TextReport, rows: impl IntoIterator<Item = &'a Row>) {
    for Row { content, label, text } in rows {
        let mut label = &*visible(label);
        if *content == Content::Text {
            text.trim().lines().for_each(|line| out.row(std::mem::take(&mut label), &clipped(line, 600)));
        } else {
            out.row_to_copy(label, text);
        }
    }
}

/// Adds the answer with the command that replays it, which fit on one screen, and then some of the other rows.
pub fn add_answer(out: &mut TextReport, entry: &Entry<'_>, is_shown: fn(&&Row) -> bool) {
    let replay = entry.replay.as_ref().map(|row| (&*row.label, &*row.text));
    first_screen::add_labelled(out, (&entry.answer, if entry.is_reduced { "why" } else { "cause" }), replay.as_slice());
    add_rows(out, entry.rows.iter().filter(is_shown));
}

/// Adds the named values of a state machine's evidence.
pub(super) fn add_evidence(out: &mut TextReport, entry: &Entry<'_>, most: usize, width: usize) {
    for (name, value) in entry.answer.messages.iter().take(most) {
        out.row("", &clipped(&format!("{name} {value}"), width));
    }
}

fn add_likely_causes(out: &mut TextReport, entry: &Entry<'_>) {
    entry.answer.effects.iter().for_each(|(label, text)| out.row_in(TextStyle::Warning, label, text));
}

fn add_short_story(out: &mut TextReport, entry: &Entry<'_>) {
    let mut head = TextReport::new(out.format());
    head.row("", &clipped(&entry.subtitle, 200));
    if entry.explanation.is_none() {
        add_evidence(&mut head, entry, 1 + STORY_LINES / 3, 2 * out.room());
    }
    add_rows(&mut head, entry.rows.iter().filter(|row| row.content == Content::File));
    add_likely_causes(&mut head, entry);
    out.append(&head);
    if let Some(story) = entry.explanation {
        explanation::add_within(out, story, STORY_LINES.saturating_sub(head.height()));
    }
    add_rows(out, &entry.replay);
}

fn add_whole_story(out: &mut TextReport, entry: &Entry<'_>) {
    out.row("", &entry.subtitle);
    add_likely_causes(out, entry);
    entry.explanation.inspect(|story| explanation::add_text(out, story));
    add_evidence(out, entry, usize::MAX, 200);
    add_rows(out, entry.replay.iter().chain(&entry.rows));
}

/// Lists the other seeds. If there are many, only some get their reason: first those that say something
/// new.
fn add_other_seeds(out: &mut TextReport, entry: &Entry<'_>) {
    const WITH_REASON: usize = 7;
    const WITHOUT_REASON: usize = 12;
    let mut known = BTreeSet::new();
    let mut is_new =
        |reason: &str| known.insert(reason.chars().filter(|char| char.is_alphabetic()).collect::<String>());
    let all = entry.seeds.iter().map(|failing| (!is_new(&failing.reason), failing.seed, &failing.reason));
    let mut others: Vec<_> = all.filter(|&(_, seed, _)| Some(seed) != entry.example).collect();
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
        let more = match entry.count.saturating_sub((1 + shown + seeds.len()) as u64) {
            0 => String::new(),
            more => format!(" and {} more", count(more)),
        };
        out.row("", &format!("seeds {}{more}; --json has the reasons of up to 100", seeds.join(", ")));
    }
}
