//! Lays out a race as text: the calls of its requests in two lanes, and its result above those of its serial orders.

use seedstorm_base::shorten;
use seedstorm_campaign::campaign::answer::Answer;
use seedstorm_model::label::Label;
use seedstorm_model::race::{RaceCall, RaceView, Role};

use crate::report::terminal::{TextFormat, TextReport, TextStyle, plural, visible, wrapped};

const NARROWEST_LANE: usize = 16;
const WIDEST_LANE: usize = 70;
/// The lanes get this many lines even if the screen has no room for them.
const FEWEST_LINES: usize = 8;
/// The indentation of the later lines of a call.
const HANGING: &str = "  ";
/// No line ends within this, because it has the second form while a call is wrapped.
const COMPARISON: [&str; 2] = [" = ?", "\u{a0}=\u{a0}?"];

/// The messages of an answer without those that its view of a race shows.
pub(crate) fn other_rows(answer: &Answer) -> impl Iterator<Item = &(String, String)> {
    use Label::{Allowed, Columns, InTurn, Result, Together};
    let is_in_view = |row| matches!(Label::of(row), Some(Columns | Result | Allowed | Together | InTurn));
    answer.messages.iter().filter(move |row| answer.race.is_none() || !is_in_view(row))
}

/// A call in at most this many lines of a lane.
fn call_lines(view: &RaceView, call: &RaceCall, width: usize, height: usize) -> Vec<String> {
    let mark = match call.role {
        Role::Held => "held: ",
        Role::Outdated => "read: ",
        _ => "",
    };
    let room = if height == 1 { width } else { width - HANGING.len() };
    let lines = |most| {
        let text = format!("{mark}{}", shorten::statement(&call.text, &view.columns, most));
        wrapped(&text.replace(COMPARISON[0], COMPARISON[1]), room)
    };
    let fitting = (1..=room * height).rev().map(lines).find(|lines| lines.len() <= height).unwrap_or_default();
    let line = |(index, line): (usize, String)| {
        format!(
            "{}{}",
            if index > 0 { HANGING } else { "" },
            shorten::middle(&line.replace(COMPARISON[1], COMPARISON[0]), room)
        )
    };
    fitting.into_iter().enumerate().map(line).collect()
}

/// The lines of each call. The important ones get room first, and the others are left out if there is none.
fn chosen_lines(view: &RaceView, width: usize, mut left: usize) -> Vec<Vec<String>> {
    let mut all = vec![Vec::new(); view.calls.len()];
    for position in view.by_importance() {
        let call = &view.calls[position];
        let wanted = match call.role {
            Role::Held | Role::Outdated => 3,
            Role::Conflict => 2,
            _ => 1,
        };
        if left > 0 {
            all[position] = call_lines(view, call, width, wanted.min(left));
            left -= all[position].len();
        }
    }
    all
}

fn lanes(view: &RaceView, height: usize, format: TextFormat) -> TextReport {
    let mut out = TextReport::new(format);
    let width = (format.width.saturating_sub("  ".len() + " | ".len()) / 2).clamp(NARROWEST_LANE, WIDEST_LANE);
    let mut add = |style, [left, right]: [&str; 2]| {
        let padding = " ".repeat(width.saturating_sub(left.chars().count()));
        out.raw(&format!("  {}{padding} | {}", format.paint(style, left), format.paint(style, right)));
    };
    let [first, second] = view.routes.each_ref().map(|route| visible(route));
    let heads = [("A", &first, &second), ("B", &second, &first)]
        .map(|(name, own, other)| format!("{name}: {}", shorten::route(own, other, width - "A: ".len())));
    add(TextStyle::Heading, [&heads[0], &heads[1]]);
    let left = height.saturating_sub(1).max(FEWEST_LINES);
    let omitted = |all: &[Vec<String>]| view.omitted + all.iter().filter(|lines| lines.is_empty()).count();
    let mut all = chosen_lines(view, width, left);
    if omitted(&all) > 0 {
        all = chosen_lines(view, width, left - 1);
    }
    for (call, lines) in view.calls.iter().zip(&all) {
        let style = if call.role <= Role::Outdated { TextStyle::Warning } else { TextStyle::Plain };
        lines.iter().for_each(|line| add(style, if call.is_of_second { ["", line] } else { [line, ""] }));
    }
    if omitted(&all) > 0 {
        add(TextStyle::Aside, [&format!("({} not shown)", plural(omitted(&all) as u64, "call")), ""]);
    }
    out
}

/// A column of the results with its heading, in this width.
fn column(view: &RaceView, subject: usize, width: usize) -> Vec<String> {
    let values = Vec::from_iter(view.results.iter().map(|it| visible(it.values.get(subject).map_or("", |it| it))));
    // A long heading keeps its column, or else its table, which is its last word.
    let whole = &*view.subjects[subject];
    let is_own = |column: &&String| whole.contains(&format!(".{column} ")) || whole.starts_with(&format!("{column} "));
    let own_column = view.columns.iter().find(is_own);
    let short = own_column.map(String::as_str).or(whole.rsplit(' ').next()).unwrap_or(whole);
    let heading = shorten::middle(&visible(if whole.chars().count() > width { short } else { whole }), width);
    [vec![heading], shorten::values(&Vec::from_iter(values.iter().map(|it| &**it)), width)].concat()
}

fn width_of(column: &[String]) -> usize {
    column.iter().map(|cell| cell.chars().count()).max().unwrap_or(0)
}

/// One row for the race and one for each order, with the answers and the first two subjects.
fn results(view: &RaceView, format: TextFormat) -> TextReport {
    let mut out = TextReport::new(format);
    let answers = view.results.iter().map(|result| visible(&result.answers.join(", ")).into_owned());
    let mut columns = vec![Vec::from_iter(["answers".to_owned()].into_iter().chain(answers))];
    let count = view.subjects.len().min(2);
    let room = out.room().saturating_sub(width_of(&columns[0]) + 2 * count).max(NARROWEST_LANE);
    // The first subject gets what the second does not need of its half.
    let mut of_other = if count == 2 { width_of(&column(view, 1, room / 2)) } else { 0 };
    for subject in 0..count {
        columns.push(column(view, subject, room - of_other));
        of_other = width_of(&columns[subject + 1]);
    }
    let names = ["result"].into_iter().chain(view.results.iter().map(|result| result.sent.name()));
    for (row, name) in names.enumerate() {
        let cells = Vec::from_iter(columns.iter().map(|column| format!("{:1$}", column[row], width_of(column))));
        let style = [TextStyle::Heading, TextStyle::Bad].get(row).copied().unwrap_or(TextStyle::Plain);
        out.row_raw(name, &format.paint(style, cells.join("  ").trim_end()));
    }
    out
}

/// The view in about this many lines.
pub(super) fn text(view: &RaceView, height: usize, format: TextFormat) -> TextReport {
    let results = results(view, format);
    let mut out = lanes(view, height.saturating_sub(results.height()), format);
    out.append(&results);
    out
}

#[cfg(test)]
mod tests {
    use seedstorm_model::race::{RaceResult, Sent};

    use super::*;
    use crate::report::run::race_page;

    fn view(statement: &str, value: &str, reads: usize) -> RaceView {
        let call = |is_of_second, text: &str, role| RaceCall { is_of_second, text: text.to_owned(), role };
        let mut calls = vec![call(false, "SELECT id FROM sessions WHERE id = ?", Role::Other); reads];
        calls.extend([
            call(false, "SELECT boards.id, boards.name, boards.owner FROM boards WHERE boards.id = ?", Role::Outdated),
            call(true, "UPDATE boards SET is_deleted = ? WHERE id = ?", Role::Conflict),
            call(true, "COMMIT", Role::Commit),
            call(false, statement, Role::Held),
        ]);
        let result = |sent, status: &str, values: [&str; 2]| RaceResult {
            sent,
            answers: [status, "200"].map(str::to_owned),
            values: values.map(str::to_owned).into(),
        };
        RaceView {
            routes: ["cards/#", "lists/#"].map(|end| format!("PUT /api/v1/projects/#/boards/#/{end}")),
            calls,
            omitted: 0,
            columns: vec!["is_done".to_owned()],
            subjects: vec!["boards.done of row 1".to_owned(), "cards.is_done of row 1".to_owned()],
            results: vec![
                result(Sent::Together, "200", ["0", value]),
                result(Sent::AThenB, "200", ["1", value]),
                result(Sent::BThenA, "404", ["0", "false"]),
            ],
        }
    }

    const UPDATE: &str = "UPDATE cards SET updated_at = ?, name = ?, description = ?, position = ?, due_date = ?, \
                          is_done = ?, creator = ? WHERE id = ?";

    #[test]
    fn the_lanes_keep_the_read_the_held_statement_and_the_damaged_column() {
        let expected = "  A: PUT /…/projects/#/boards/#/cards/# | B: PUT /…/projects/#/boards/#/lists/#
  read: SELECT boards.id,               |
    boards.name, boards.owner FROM      |
    boards WHERE boards.id = ?          |
                                        | UPDATE boards SET is_deleted = ?
                                        |   WHERE id = ?
  held: UPDATE cards SET                |
    updated_at = ?, name = ?, …         |
    is_done = ?, … WHERE id = ?         |
  (21 calls not shown)                  |
  result       answers   boards.done of row 1  cards.is_done of row 1
  together     200, 200  0                     true
  A then B     200, 200  1                     true
  B then A     404, 200  0                     false
";
        assert_eq!(text(&view(UPDATE, "true", 20), 14, TextFormat::PLAIN).into_text(), expected);
    }

    #[test]
    fn long_statements_markup_and_escapes_stay_short_text() {
        let hostile = format!("<script>\u{1b}[2J\n::error::{}", "é".repeat(100_000));
        let mut view = view(&format!("UPDATE {}", &hostile[..600]), &hostile, 40);
        (view.routes[1], view.subjects[0]) = (hostile.clone(), hostile);
        for width in [40, 80, 200] {
            let text = text(&view, 16, TextFormat { width, ..TextFormat::PLAIN }).into_text();
            assert!(text.lines().count() <= 16 && !text.contains('\u{1b}'), "{text}");
            assert!(width < 80 || text.lines().all(|line| line.chars().count() <= width), "{text}");
        }
        assert!(!race_page::html(&view).contains("<script") && !race_page::html(&view).contains('\u{1b}'));
        text(&RaceView::default(), 0, TextFormat { width: 0, ..TextFormat::PLAIN });
    }
}
