//! `lost_update`: two requests succeed at the same time, and leave data that neither of their orders gives.

use std::collections::BTreeSet;

use seedstorm_wire::{CallKind, WriteKind};

use super::{Objection, describe_cell, describe_value};
use crate::comparison::Comparison;
use crate::label::Label;
use crate::record::{Played, StepCall};
use crate::results::{Race, Rule};
use crate::rows::{are_same, is_same};
use crate::script::{Place, Reading};

/// How many characters a column has, how many lines a statement, and how many statements are shown.
const COLUMN: usize = 31;
const MOST_LINES: usize = 2;
const MOST_STATEMENTS: usize = 10;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let ((played, values, expected), script) = (run.outcome()?, run.experiment.script()?);
    let (first, last) = (expected.allowed.first()?, expected.allowed.last()?);
    let is_serial = expected.allowed.iter().any(|control| are_same(&control.values, &values));
    if is_serial || played.answers.iter().filter(|answer| answer.is_success()).count() < 2 {
        return None;
    }
    // Each value may be right for one order, although no order gives all of them.
    let orders =
        |index: &usize| expected.allowed.iter().filter(|it| is_same(&it.values[*index], &values[*index])).count();
    let index = (0..values.len()).min_by_key(orders)?;
    let (cell, other) = (&expected.cells[index], script.sends.get(1)?.other.as_ref());
    let is_of_count = cell.place == Place::Count;
    // `request_race` reports two equal requests that both succeed although only one should.
    if other.is_none() && is_of_count && first.answers.iter().any(|answer| answer.blames_client()) && inserts(run) {
        return None;
    }
    let objection =
        Objection::new(Rule::LostUpdate, run, format!("two requests at once leave wrong data in {}", cell.table));
    let route = &objection.finding.route;
    let other_route =
        other.map(|it| &it.route).filter(|it| **it != run.experiment.route).map_or(route.clone(), ToString::to_string);
    let columns = columns(run, played, [route, &other_route], &cell.table);
    let [now, one, another] = [&values, &first.values, &last.values].map(|values| describe_value(cell, &values[index]));
    let mut allowed = if other.is_none() {
        format!("{one} if B follows A")
    } else if one == another {
        format!("{one}, in either order")
    } else {
        format!("{one} after A then B, and {another} after B then A")
    };
    // A counter may differ only because both requests have passed a check.
    let refuses_one = expected.allowed.iter().all(|control| control.answers.iter().any(|it| !it.is_success()));
    if refuses_one {
        allowed += "; then only one request succeeds, but here both do";
    } else if orders(&index) > 0 {
        allowed += "; but other values are those of the other order";
    }
    let remedy = if is_of_count || refuses_one {
        "add a unique index, or take a lock before the check"
    } else if matches!(&cell.place, Place::Column(key, _) if key.is_empty()) {
        // The value is from an answer, so its store may be one without SQL, such as Redis.
        "make the read and the write one atomic operation, or take a lock before the read"
    } else {
        "write only the changed columns, compute in SQL, or read with FOR UPDATE"
    };
    let mut objection = objection
        .variant(format!("{} with {other_route}", cell.table))
        .line(Label::Columns.name(), columns)
        .line("result", format!("{} is {now}", describe_cell(cell)))
        .line("allowed", allowed)
        .line("to fix", remedy.to_owned());
    objection.finding.race = Some(Race { table: cell.table.to_string(), is_of_count, other_route });
    Some(objection)
}

/// Whether `request_race` applies to the step.
fn inserts(run: Comparison<'_>) -> bool {
    let has = |kind| run.usual.writes.iter().any(|write| write.kind == kind);
    has(WriteKind::Insert) && !has(WriteKind::Delete)
}

/// The lines of a text within a column.
fn wrapped(text: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.chars().count() + word.chars().count() < COLUMN => *line += &format!(" {word}"),
            Some(_) => lines.push(format!("  {word}")),
            None => lines.push(word.to_owned()),
        }
    }
    let is_cut = lines.len() > MOST_LINES;
    let clip = |(index, line): (usize, String)| {
        let goes_on = line.chars().count() > COLUMN || is_cut && index + 1 == MOST_LINES;
        if goes_on { line.chars().take(COLUMN - 1).chain(['…']).collect() } else { line }
    };
    lines.into_iter().take(MOST_LINES).enumerate().map(clip).collect()
}

/// The first reads of a table, its writes and the commits, in the order of their ends and under their requests.
fn columns(run: Comparison<'_>, played: &Played, [first, second]: [&String; 2], table: &str) -> String {
    let has_rows = matches!(run.experiment.script().map(|script| &script.reading), Some(Reading::Rows { .. }));
    let is_shown = |call: &&StepCall| match call.seen.call.kind {
        CallKind::Setup => false,
        CallKind::Commit => true,
        _ => !has_rows || call.tables.iter().any(|it| it.table.name.eq_ignore_ascii_case(table)),
    };
    let mut has_read = BTreeSet::new();
    let statement = |call: &StepCall| {
        let (sender, what) = (*played.senders.get(&call.seen.id)?, &call.seen.call);
        let text = if what.kind == CallKind::Commit && call.tables.is_empty() { "COMMIT" } else { &what.shape };
        (what.kind != CallKind::Read || has_read.insert(sender)).then(|| (sender, wrapped(text)))
    };
    let mut statements: Vec<_> = run.step.activity.calls.iter().filter(is_shown).filter_map(statement).collect();
    statements.dedup();
    // The request that overtakes makes all its calls between the reads and the writes of the other.
    if statements.len() > MOST_STATEMENTS {
        let (half, length) = (MOST_STATEMENTS / 2, statements.len());
        statements.splice(half..length - half, [(1, vec!["…".to_owned()])]);
    }
    let [first, second] = [format!("A: {first}"), format!("B: {second}")].map(|text| wrapped(&text));
    let line = |lines: &[String], index: usize| lines.get(index).cloned().unwrap_or_default();
    let head = (0..first.len().max(second.len())).map(|index| [line(&first, index), line(&second, index)]);
    let place = |(sender, lines): (usize, Vec<String>)| {
        lines.into_iter().map(move |line| if sender == 0 { [line, String::new()] } else { [String::new(), line] })
    };
    let rows = head.chain(statements.into_iter().flat_map(place));
    Vec::from_iter(rows.map(|[left, right]| format!("{left:<COLUMN$}  {right}").trim_end().to_owned())).join("\n")
}

#[cfg(test)]
mod tests {
    use crate::tests::{check_script, edit};

    const WITHDRAWAL: &str = "POST /take -> 200; api>db SELECT FROM t; api>db UPDATE t";
    const RACE: &str = "fault overtake; POST /take -> 200; api>db SELECT FROM t
        api>db SELECT FROM t [second]; api>db UPDATE t [second]; api>db UPDATE t -> ok [broken]";

    #[test]
    fn a_value_that_no_order_gives_is_shown_with_both_requests() {
        let expected = "
            lost_update (t with POST /take)
            | two requests at once leave wrong data in t
            | fault: another request runs while api waits for db, at UPDATE t
            | in order: A: POST /take                    B: POST /take
            SELECT FROM t
            SELECT FROM t
            UPDATE t
            UPDATE t
            | result: t.n of row 1 is 47
            | allowed: 44 if B follows A
            | to fix: write only the changed columns, compute in SQL, or read with FOR UPDATE";
        check_script(
            [WITHDRAWAL, RACE],
            &["| 1 n=50", "200 | 1 n=47", "200 200 | 1 n=44"],
            "200 200 | 1 n=47",
            expected,
        );
    }

    #[test]
    fn a_value_from_an_answer_gets_a_remedy_without_sql() {
        let expected = "
            lost_update (t with POST /take)
            | two requests at once leave wrong data in t
            | fault: another request runs while api waits for db, at UPDATE t
            | in order: A: POST /take                    B: POST /take
            SELECT FROM t
            SELECT FROM t
            UPDATE t
            UPDATE t
            | result: n of t is 47
            | allowed: 44 if B follows A
            | to fix: make the read and the write one atomic operation, or take a lock before the read";
        let controls = ["| _ n=50", "200 | _ n=47", "200 200 | _ n=44"];
        check_script([WITHDRAWAL, RACE], &controls, "200 200 | _ n=47", expected);
    }

    #[test]
    fn a_serial_result_or_a_refused_request_is_no_lost_update() {
        let controls = ["| 1 n=50", "200 | 1 n=47", "200 200 | 1 n=44"];
        check_script([WITHDRAWAL, RACE], &controls, "200 200 | 1 n=44", "");
        check_script([WITHDRAWAL, RACE], &controls, "409 200 | 1 n=47", "");
    }

    #[test]
    fn a_counter_that_shows_a_passed_check_gets_the_remedy_for_that() {
        let expected = "
            lost_update (t with POST /take)
            | two requests at once leave wrong data in t
            | fault: another request runs while api waits for db, at UPDATE t
            | in order: A: POST /take                    B: POST /take
            SELECT FROM t
            SELECT FROM t
            UPDATE t
            UPDATE t
            | result: t.n of row 1 is 2
            | allowed: 1 if B follows A; then only one request succeeds, but here both do
            | to fix: add a unique index, or take a lock before the check";
        check_script([WITHDRAWAL, RACE], &["| 1 n=0", "200 | 1 n=1", "200 409 | 1 n=1"], "200 200 | 1 n=2", expected);
    }

    #[test]
    fn a_second_row_counts_unless_request_race_reports_it() {
        let (usual, controls) = (edit(WITHDRAWAL, "UPDATE", "INSERT INTO"), ["|", "200 | 1 n=1", "200 200 | 1 n=1"]);
        check_script([&usual, RACE], &controls, "200 200 | 1 n=1, 2 n=1", "lost_update (t with POST /take)");
        check_script([&usual, RACE], &["|", "200 | 1 n=1", "200 409 | 1 n=1"], "200 200 | 1 n=1, 2 n=1", "");
    }
}
