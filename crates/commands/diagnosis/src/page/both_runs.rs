//! Shows the passing run beside the failing one. This needs no script.

use seedstorm_account::Entry;
use seedstorm_account::difference::{Row, Story};
use seedstorm_base::ids::NodeNames;
use seedstorm_cli::report::html::Escaped;
use seedstorm_cli::report::run::answer_page::event;
use seedstorm_cli::report::run::excerpt::format_instant;
use seedstorm_cli::report::terminal::plural;

use crate::diagnosis::Diagnosis;
use crate::story::{LONG, what, who};

/// How many equal rows stay visible on either side of a difference.
const CONTEXT_ROWS: usize = 2;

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
