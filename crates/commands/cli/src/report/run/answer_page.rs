//! The answer to a failure as HTML, and the passing run beside the failing one. Neither needs a script.

use seedstorm_account::Entry;
use seedstorm_account::difference::{Row, Story};
use seedstorm_base::ids::NodeNames;
use seedstorm_campaign::campaign::answer::Answer;
use seedstorm_campaign::diagnosis::Diagnosis;

use super::excerpt::format_instant;
use super::story::{LONG, what, who};
use super::{first_screen, race};
use crate::report::html::Escaped;
use crate::report::terminal::plural;

pub(crate) const STYLE: &str = include_str!("answer_page.css");

/// How many equal rows stay visible on either side of a difference.
const CONTEXT_ROWS: usize = 2;
/// How many effects of faults are visible before the list is opened.
const SHOWN_EFFECTS: usize = 4;

pub(crate) fn row(label: &str, text: &str) -> String {
    if text.is_empty() {
        return String::new();
    }
    format!("<dt>{0}</dt><dd data-label=\"{0}\">{1}</dd>\n", Escaped(label), Escaped(text))
}

fn rows(rows: &[(String, String)]) -> String {
    rows.iter().map(|(label, text)| row(label, text)).collect()
}

/// The messages, the cause and its effects, as the items of a description list.
pub(crate) fn summary(answer: &Answer) -> String {
    let (shown, rest) = answer.effects.split_at(answer.effects.len().min(SHOWN_EFFECTS));
    let html = rows(&Vec::from_iter(race::other_rows(answer).cloned())) + &row("cause", &answer.cause) + &rows(shown);
    match rest.len() {
        0 => html,
        more => {
            format!("{html}<dt></dt><dd><details><summary>{more} more</summary><dl>{}</dl></details></dd>", rows(rest))
        }
    }
}

/// An event with its time, which links to this entry of the log if there is one.
fn event(at: &str, entry: Option<usize>, who: &str, html: &str) -> String {
    let link = entry.map(|index| format!(" href=\"#e={index}\"")).unwrap_or_default();
    format!("<a{link}>{at}</a> <span><b>{}</b> {html}</span>", Escaped(who.replace(" -> ", " → ")))
}

/// The code of the failed test under a heading with this tag.
fn code(answer: &Answer, tag: &str) -> String {
    let Some(source) = &answer.source else { return String::new() };
    let (file, lines) = (Escaped(&source.file), Escaped(first_screen::numbered(source, usize::MAX).join("\n")));
    format!("<{tag}>Where it fails, in {file}</{tag}>\n<pre class=\"story\" tabindex=\"0\">{lines}</pre>\n")
}

/// The differences and the test's code, under headings with this tag. `entries` has each difference's entry in the log.
pub(crate) fn differences(answer: &Answer, tag: &str, entries: &[Option<usize>]) -> String {
    if answer.differences.is_empty() {
        return code(answer, tag);
    }
    let mut html = format!("<{tag}>{}</{tag}>\n<ol class=\"story\">\n", first_screen::heading(answer));
    for (place, line) in answer.differences.iter().enumerate() {
        let mut text = Escaped(&line.text).to_string();
        if !line.contrast.is_empty() {
            text += &format!("\n<i>{}</i>", Escaped(&line.contrast));
        }
        for frame in &line.details {
            text += &format!("\n  {}", Escaped(frame));
        }
        let event = event(&format_instant(line.at), entries.get(place).copied().flatten(), &line.who, &text);
        html += &format!(
            "<li data-kind=\"{}\" style=\"--depth: {}\">{event}</li>\n",
            Escaped(&line.kind),
            line.depth.min(3)
        );
    }
    html + "</ol>\n" + &code(answer, tag)
}

fn pair(row: &Row, diagnosis: &Diagnosis, names: &NodeNames) -> String {
    let cell = |entries: &[Entry], index: Option<usize>, link: Option<usize>| {
        let Some(entry) = index.map(|index| &entries[index]) else { return String::new() };
        event(&format_instant(entry.at), link, &who(entry, names), &Escaped(&what(entry, LONG)).to_string())
    };
    let usual = cell(&diagnosis.usual().entries, row.usual, None);
    let failing = cell(&diagnosis.failing.entries, row.failing, row.failing);
    let class = if row.differs { "pair differs" } else { "pair" };
    format!("<div class=\"{class}\"><p>{usual}</p><p>{failing}</p></div>\n")
}

/// Both runs side by side. All that precedes the place where they part is folded, and so are equal stretches.
pub(super) fn side_by_side(diagnosis: &Diagnosis, story: &Story, names: &NodeNames, is_race: bool) -> String {
    let Some(passing) = diagnosis.passing.as_ref().filter(|_| !story.rows.is_empty()) else { return String::new() };
    let (rows, parting) = (&story.rows, story.parting.unwrap_or(0));
    let is_visible = |place: usize| {
        let mut near = place.saturating_sub(CONTEXT_ROWS).max(parting)..rows.len().min(place + CONTEXT_ROWS + 1);
        near.any(|it| rows[it].differs || it == parting)
    };
    let how = match passing.has_same_seeds {
        _ if is_race => "B after A",
        true => "the same seed",
        false => "another seed",
    };
    let mut html = format!(
        "<h2>Both runs side by side</h2>\n<div id=\"runs\" tabindex=\"0\">\n\
         <div class=\"pair names\"><p>Passing run, with {how}</p><p>Failing run</p></div>\n"
    );
    let mut start = 0;
    while start < rows.len() {
        let end = (start..rows.len()).find(|&place| is_visible(place) != is_visible(start)).unwrap_or(rows.len());
        let mut stretch = String::new();
        for (place, row) in (start..).zip(&rows[start..end]) {
            if row.skipped > 0 {
                stretch += &format!("<p class=\"gap\">{} left out</p>\n", plural(row.skipped as u64, "row"));
            }
            if Some(place) == story.parting {
                stretch += "<p id=\"parting\">The runs part here</p>\n";
            }
            stretch += &pair(row, diagnosis, names);
        }
        if !is_visible(start) && end - start > 1 {
            let folded = plural((end - start) as u64, if start < parting { "earlier row" } else { "equal row" });
            stretch = format!("<details><summary>{folded}</summary>\n{stretch}</details>\n");
        }
        html += &stretch;
        start = end;
    }
    html + "</div>\n"
}
