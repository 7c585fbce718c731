//! `lost_update`: two requests run at the same time, and their result is that of neither order. If the difference is
//! usually harmless, that is the warning `minor_difference`.

use std::collections::BTreeSet;

use seedstorm_wire::{CallKind, WriteKind};

use super::{Objection, describe_cell, describe_value};
use crate::comparison::Comparison;
use crate::label::Label;
use crate::record::{Played, StepCall};
use crate::results::{self, Rule};
use crate::script::{Cell, Place};
use crate::serial::{Difference, Race};

/// How many characters a column has, how many lines a statement, and how many statements are shown.
const COLUMN: usize = 31;
const MOST_LINES: usize = 2;
const MOST_STATEMENTS: usize = 10;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let race = Race::of(run)?;
    let difference = race.difference()?;
    let cell = &race.expected.cells[difference.cell];
    let is_of_count = cell.place == Place::Count;
    let is_refused = race.expected.allowed[0].answers.iter().any(|answer| answer.blames_client());
    // `request_race` reports two equal requests that both succeed although only one should.
    let is_reported = !difference.is_second_success && difference.harmless.is_none();
    if is_reported && race.is_with_itself() && is_of_count && is_refused && inserts(run) {
        return None;
    }
    let (objection, [route, other_route]) = objection(run, &race, difference);
    let objection = objection
        .line(Label::Columns.name(), columns(run, race.played, [&route, &other_route], &cell.table))
        .line("result", format!("{} is {}", describe_cell(cell), describe_value(cell, &race.values[difference.cell])))
        .line("allowed", allowed(&race, difference));
    if let Some(harmless) = difference.harmless {
        return Some(objection.variant(harmless.reason().to_owned()));
    }
    let mut objection =
        objection.variant(format!("{} with {other_route}", cell.table)).line("to fix", remedy(&race, cell).to_owned());
    let damaged = race.expected.allowed.iter().flat_map(|order| race.differences(order));
    let mut other_tables: BTreeSet<&str> = damaged.map(|index| &*race.expected.cells[index].table).collect();
    other_tables.remove(&*cell.table);
    let other_tables = other_tables.into_iter().map(str::to_owned).collect();
    objection.finding.race =
        Some(results::Race { table: cell.table.to_string(), is_of_count, other_route, other_tables });
    Some(objection)
}

/// The objection without details, and the routes of both requests. It is about the one that is held.
fn objection(run: Comparison<'_>, race: &Race<'_>, difference: Difference) -> (Objection, [String; 2]) {
    let Cell { table, place, .. } = &race.expected.cells[difference.cell];
    let (rule, summary) = match difference.harmless {
        Some(it) => {
            (Rule::MinorDifference, format!("two requests at once differ from both orders, but {}", it.reason()))
        }
        None if difference.is_second_success => {
            (Rule::LostUpdate, "two requests at once both succeed, but only one takes effect".to_owned())
        }
        None if *place == Place::Calls => {
            (Rule::LostUpdate, format!("two requests at once make a wrong number of calls to {table}"))
        }
        None => (Rule::LostUpdate, format!("two requests at once leave wrong data in {table}")),
    };
    let mut objection = Objection::new(rule, run, summary);
    let finding = &mut objection.finding;
    let routes = [0, 1]
        .map(|request| race.route(request))
        .map(|it| if *it == *run.experiment.route { &finding.route } else { it }.to_owned());
    if routes[0] != finding.route {
        (finding.route, finding.other_routes, finding.family) = (routes[0].clone(), Vec::new(), None);
    }
    (objection, routes)
}

fn refuses_one(race: &Race<'_>) -> bool {
    race.expected.allowed.iter().all(|order| race.refusal_in(order).is_some())
}

/// What the serial orders give.
fn allowed(race: &Race<'_>, Difference { cell: index, is_second_success, .. }: Difference) -> String {
    let (orders, cell) = (&race.expected.allowed, &race.expected.cells[index]);
    let [one, another] = [0, orders.len() - 1].map(|order| describe_value(cell, &orders[order].values[index]));
    let values = if race.is_with_itself() {
        format!("{one} if B follows A")
    } else if one == another {
        format!("{one}, in either order")
    } else {
        format!("{one} after A then B, and {another} after B then A")
    };
    // A counter may differ only because both requests have passed a check.
    if !(0..2).all(|request| race.has_succeeded(request)) {
        let [first, second] = [0, 1].map(|request| race.played.said[request].answer);
        format!("{values}; here A gets {first}, and B {second}")
    } else if is_second_success || refuses_one(race) {
        format!("{values}; then only one request succeeds, but here both do")
    } else if race.orders_with(index) > 0 {
        format!("{values}; but other values are those of the other order")
    } else {
        values
    }
}

fn remedy(race: &Race<'_>, cell: &Cell) -> &'static str {
    match &cell.place {
        Place::Count | Place::New(_) => "add a unique index, or take a lock before the check",
        Place::Calls => "take a lock before the check, and make the call only once that has succeeded",
        _ if refuses_one(race) => "add a unique index, or take a lock before the check",
        // The value is from an answer, so its store may be one without SQL, such as Redis.
        Place::Column(key, _) if key.is_empty() => {
            "make the read and the write one atomic operation, or take a lock before the read"
        }
        _ => "write only the changed columns, compute in SQL, or read with FOR UPDATE",
    }
}

/// Whether `request_race` applies to the step.
fn inserts(run: Comparison<'_>) -> bool {
    let has = |kind| run.usual.writes.iter().any(|it| it.kind == kind && !run.usual.logs.contains(&it.statement));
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
    let has_rows = run.experiment.script().is_some_and(|script| script.table(table).is_some());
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
        let warning = "minor_difference (one of them is refused)";
        check_script([WITHDRAWAL, RACE], &controls, "409 200 | 1 n=40", warning);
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
