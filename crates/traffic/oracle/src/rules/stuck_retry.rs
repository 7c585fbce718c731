//! `stuck_retry`: after a request has failed halfway, sending it again does not work, or applies a change twice.

use seedstorm_wire::{Answer, CallKind, Protocol};

use super::{Objection, describe_cell, describe_value};
use crate::comparison::Comparison;
use crate::experiment::Procedure;
use crate::harmless::{self, Harmless};
use crate::record::{Played, StepCall};
use crate::results::{Injection, Rule};
use crate::rows::{NULL, TIME, are_same, is_same, items};
use crate::script::{Cell, Control, Expected, Place};

/// By which share a change may differ from that in a control. Kanboard rounds the hours that it adds.
const ROUNDING: f64 = 0.25;

/// Whether the request has stored something in Redis before its fault, such as its idempotency key.
fn has_left_claim(run: Comparison<'_>) -> bool {
    let is_stored = |call: &StepCall| {
        let what = &call.seen.call;
        what.protocol == Some(Protocol::Redis) && what.kind == CallKind::Write && call.answer.is_success()
    };
    let broken = run.record.strikes.first.as_ref().map(|broken| broken.id);
    run.step.activity.calls.iter().any(|call| is_stored(call) && Some(call.seen.id) <= broken)
}

/// Whether a screening run has failed and left a write. If it has made all of them, a retry is only a second request.
#[must_use]
pub fn is_worth_retrying(run: Comparison<'_>) -> bool {
    let is_partial = !run.missing_writes().is_empty() || run.experiment.fault == Injection::Outage;
    matches!(run.experiment.fault, Injection::Outage | Injection::LostReply)
        && matches!(run.experiment.procedure, Procedure::Screen { .. })
        && !run.step.said().is_success([&run.usual.said()])
        && !run.expected_writes().is_empty()
        && (run.has_written() || has_left_claim(run))
        && is_partial
}

/// Whether the retries have reached their dependencies. Otherwise the service has not recovered, which is another rule.
fn has_working_links(run: Comparison<'_>, played: &Played) -> bool {
    let of_last = run
        .step
        .activity
        .calls
        .iter()
        .filter(|it| run.record.senders.of_calls.get(&it.seen.id) == Some(&(played.said.len() - 1)));
    let mut calls = of_last.filter(|call| call.seen.call.kind != CallKind::Setup).peekable();
    calls.peek().is_some() && calls.all(|call| call.answer.is_success() || call.error.is_some())
}

/// Whether a number has got the changes of both the first request and the late one, and no control has that result.
fn is_applied_twice(expected: &Expected, index: usize, value: &str) -> Option<bool> {
    let Cell { place: Place::Column(_, column), before, .. } = &expected.cells[index] else { return None };
    let number = |text: &str| if text == NULL { Some(0.0) } else { text.parse::<f64>().ok() };
    let change = |control: usize| Some(number(&expected.allowed.get(control)?.values[index])? - number(before)?);
    let (once, late) = (change(0)?, change(2)?);
    let is_sum = (number(value)? - number(before)? - once - late).abs() <= late.abs() * ROUNDING;
    Some(
        is_sum
            && !harmless::counts_attempts(column)
            && expected.allowed.iter().all(|control| !is_same(&control.values[index], value)),
    )
}

/// An amount that has changed as with two requests, while another value has changed as with one. So a transfer has
/// debited twice, and credited once. A number that grows by one may only count attempts or hand out numbers.
fn taken_twice(expected: &Expected, values: &[String]) -> Option<usize> {
    let [once, twice, ..] = &expected.allowed[..] else { return None };
    let is_as_in = |index: usize, [one, other]: [&Control; 2]| {
        values[index] == one.values[index] && values[index] != other.values[index]
    };
    let is_amount = |cell: &Cell| matches!(&cell.place, Place::Column(_, column) if harmless::is_quantity(column) && !harmless::counts_attempts(column));
    let change = |index: usize| {
        Some(once.values[index].parse::<f64>().ok()? - expected.cells[index].before.parse::<f64>().ok()?)
    };
    let cells = || expected.cells.iter().enumerate();
    let has_single =
        cells().any(|(index, cell)| (is_amount(cell) || cell.place == Place::Count) && is_as_in(index, [once, twice]));
    let is_double = |&(index, cell): &(usize, &Cell)| {
        is_amount(cell)
            && is_as_in(index, [twice, once])
            && change(index).is_some_and(|it| (it - 1.0).abs() > f64::EPSILON)
    };
    cells().find(is_double).map(|(index, _)| index).filter(|_| has_single)
}

/// Whether a new row lacks a value, or is in another state than after any request that works.
fn is_half_filled(expected: &Expected, index: usize, value: &str) -> bool {
    let Place::New(column) = &expected.cells[index].place else { return false };
    let (now, usual) = (items(value), items(&expected.allowed[0].values[index]));
    let empty = |values: &[String]| values.iter().filter(|it| it.is_empty() || *it == NULL).count();
    // A time such as `mailed_at` only notes a later step.
    let is_missing = empty(&now) > empty(&usual) && !usual.iter().any(|it| it == TIME);
    let late = expected.allowed.last().map(|control| items(&control.values[index]));
    now.len() == usual.len() && (is_missing || harmless::is_state(column) && now != usual && late == Some(usual))
}

/// Whether a cell lacks a change that each request which works makes.
fn is_undone(expected: &Expected, index: usize, value: &str) -> bool {
    let cell = &expected.cells[index];
    let is_unchanged = !cell.is_changed(value) && expected.allowed.iter().all(|it| cell.is_changed(&it.values[index]));
    match &cell.place {
        Place::Column(_, column) => {
            is_unchanged && !harmless::counts_attempts(column) && expected.allowed[0].values[index] != TIME
        }
        Place::Calls => is_unchanged && !harmless::is_repeatable(&cell.table),
        Place::Row(_) | Place::Count => is_unchanged,
        Place::New(_) => is_half_filled(expected, index, value),
    }
}

/// What is wrong.
struct Damage {
    summary: &'static str,
    /// The position of the cell that shows it, if one does.
    cell: Option<usize>,
    /// Whether it may be what an idempotency key has stored.
    is_stored: bool,
}

fn damage(run: Comparison<'_>, played: &Played, values: &[String], expected: &Expected) -> Option<Damage> {
    let ([failure, .., last], [once, twice, ..]) = (&played.said[..], &expected.allowed[..]) else { return None };
    let changed = || (0..values.len()).filter(|&index| expected.cells[index].is_changed(&once.values[index]));
    let found = |summary, cell, is_stored| Some(Damage { summary, cell, is_stored });
    let doubled = changed().find(|&index| is_applied_twice(expected, index, &values[index]) == Some(true));
    let doubled = doubled.or_else(|| taken_twice(expected, values));
    if last.answer.is_success() && doubled.is_some() {
        return found("the retry of a failed request applies a change twice", doubled, false);
    }
    if last.answer.is_success() {
        let undone = changed().find(|&index| is_undone(expected, index, &values[index]) && !run.has_other_write());
        let summary = "the retry of a failed request succeeds, but leaves out a part of the work";
        return undone.and_then(|index| found(summary, Some(index), last == failure));
    }
    // A cooldown counts failed requests too.
    if !has_working_links(run, played) || last.answer == Answer::Http(429) && !run.has_written() {
        return None;
    }
    let is_repeated = last == failure;
    let is_unfinished = expected.allowed.iter().all(|control| !are_same(&control.values, values));
    let is_missing =
        |&index: &usize| expected.cells[index].place == Place::Count && once.values[index] != values[index];
    if let Some(index) = changed().find(is_missing).filter(|_| is_unfinished) {
        let summary = if has_left_claim(run) && !run.has_written() {
            "a failed request leaves a key in Redis, and its retries are refused"
        } else {
            "a failed request leaves a part of its rows, and its retries are refused"
        };
        return found(summary, Some(index), is_repeated);
    }
    // Another write may have marked the row as failed on purpose.
    if let Some(index) = changed().find(|&it| is_half_filled(expected, it, &values[it]) && !run.has_other_write()) {
        return found("a failed request leaves a half-filled row, and its retries are refused", Some(index), true);
    }
    if last.answer == Answer::Missing && !twice.answers.contains(&Answer::Missing) {
        return found("a failed request leaves a lock, and its retries get no answer", None, false);
    }
    let works_twice = twice.answers.iter().all(|answer| answer.is_success());
    found("a temporary failure is stored, and answers every retry", None, true).filter(|_| is_repeated && works_twice)
}

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let (played, values, expected) = run.outcome()?;
    let Damage { summary, cell: index, is_stored } = damage(run, played, &values, expected)?;
    let objection = if is_stored && played.has_idempotency_key {
        let reason = Harmless::StoredAnswer.reason();
        Objection::new(Rule::MinorDifference, run, format!("{summary}, but {reason}")).variant(reason.to_owned())
    } else {
        Objection::new(Rule::StuckRetry, run, summary)
    };
    let answers = played.answers();
    let retries = Vec::from_iter(answers[1..].iter().map(ToString::to_string)).join(" and ");
    let objection = objection
        .line("answer", format!("{} instead of {}", answers[0], run.usual.answer))
        .line("retried", format!("{retries}, {} later", run.experiment.freeze));
    let Some(index) = index else { return Some(objection) };
    let cell = &expected.cells[index];
    let [once, twice, late] =
        [0, 1, 2].map(|control| Some(describe_value(cell, &expected.allowed.get(control)?.values[index])));
    let late = late.filter(|late| Some(late) != once.as_ref()).map(|it| format!(", or {it} if that comes as late"));
    let allowed = format!("{} after one request{}, and {} after two", once?, late.unwrap_or_default(), twice?);
    let now = describe_value(cell, &values[index]);
    Some(objection.line("result", format!("{} is {now}", describe_cell(cell))).line("allowed", allowed))
}

#[cfg(test)]
mod tests {
    use super::is_worth_retrying;
    use crate::tests::{Case, check_script, edit};

    const USUAL: &str = "POST /a -> 201; api>db INSERT INTO a; api>db INSERT INTO t";
    const FAILED: &str = "POST /a -> 500; api>db INSERT INTO a; api>db INSERT INTO t [broken]; api>db SELECT 1 [third]";

    #[test]
    fn only_a_failed_request_that_has_left_some_writes_is_retried() {
        let lost = "fault lost_reply; POST /a -> 500; api>db INSERT INTO a; api>db INSERT INTO t -> ok [broken]";
        for (run, expected) in [(FAILED, true), (&edit(FAILED, "api>db INSERT INTO a;", ""), false), (lost, false)] {
            assert_eq!(is_worth_retrying(Case::new(USUAL, run).comparison()), expected, "{run}");
        }
    }

    #[test]
    fn refused_retries_with_missing_rows_are_stuck() {
        let controls = ["|", "201 | 1 n=1", "201 409 | 1 n=1", "201 | 1 n=1"];
        check_script([USUAL, FAILED], &controls, "500 409 409 |", "stuck_retry");
        check_script([USUAL, FAILED], &controls, "500 409 409 | 1 n=1", "");
        check_script([USUAL, FAILED], &controls, "500 201 | 1 n=1", "");
        check_script([USUAL, &edit(FAILED, "1 [third]", "1 -> none [third]")], &controls, "500 500 500 |", "");
    }

    #[test]
    fn a_failure_that_answers_every_retry_is_stuck_if_a_second_request_usually_works() {
        let controls = ["|", "200 | 1 n=1", "200 200 | 1 n=1", "200 | 1 n=1"];
        check_script([USUAL, FAILED], &controls, "503 503 503 | 1 n=1", "stuck_retry");
    }

    #[test]
    fn refused_retries_with_a_half_filled_row_are_stuck() {
        let row = "1 customer=c state=open mailed=1767225665";
        let controls = ["|", &format!("201 | {row}"), &format!("201 409 | {row}"), &format!("201 | {row}")];
        for (old, new, expected) in
            [("=c", "=NULL", "stuck_retry"), ("=open", "=new", "stuck_retry"), ("=c", "=d", ""), ("=c", "=c", "")]
        {
            check_script([USUAL, FAILED], &controls, &format!("500 409 409 | {}", edit(row, old, new)), expected);
        }
    }

    #[test]
    fn a_retry_that_succeeds_must_do_the_rest_of_the_work() {
        let controls = ["| 1 n=0", "200 | 1 n=5", "200 200! | 1 n=5", "200 | 1 n=5"];
        check_script([USUAL, FAILED], &controls, "500 200! | 1 n=0", "stuck_retry");
        check_script([USUAL, FAILED], &controls, "500 200! | 1 n=5", "");
        let claimed = "POST /a -> 500; api>redis SET key; api>db INSERT INTO a [broken]";
        assert!(is_worth_retrying(Case::new(USUAL, claimed).comparison()));
    }

    #[test]
    fn a_cooldown_may_refuse_the_retries_of_a_request_that_has_left_no_row() {
        let controls = ["|", "201 | 1 n=1", "201 429 | 1 n=1", "201 | 1 n=1"];
        let claimed = "POST /a -> 500; api>redis SET key; api>db INSERT INTO a [broken]; api>redis SET key [third]";
        check_script([USUAL, claimed], &controls, "500 409 409 |", "stuck_retry");
        check_script([USUAL, claimed], &controls, "500 429 429 |", "");
    }

    #[test]
    fn an_amount_that_is_debited_twice_and_credited_once_is_applied_twice() {
        let with = |[once, twice]: [&str; 2], now: &str| {
            let [once, twice] = [format!("200 | 1 n={once}, 2 n=10"), format!("200 200 | 1 n={twice}, 2 n=20")];
            let expected = if now == "1 n=30, 2 n=10" { "stuck_retry" } else { "" };
            check_script(
                [USUAL, FAILED],
                &["| 1 n=50, 2 n=0", &once, &twice, &once],
                &format!("500 200 | {now}"),
                expected,
            );
        };
        with(["40", "30"], "1 n=30, 2 n=10");
        with(["40", "30"], "1 n=30, 2 n=20");
        with(["51", "52"], "1 n=52, 2 n=10");
    }

    #[test]
    fn retries_that_wait_for_ever_are_stuck_and_an_error_under_a_key_is_a_warning() {
        let controls = ["|", "200 | 1 n=1", "200 200 | 1 n=1", "200 | 1 n=1"];
        check_script([USUAL, FAILED], &controls, "500 none none | 1 n=1", "stuck_retry");
        let warning = "minor_difference (the request has an idempotency key)";
        check_script([USUAL, FAILED], &controls, "500 500 500 | 1 n=1 | key", warning);
    }

    #[test]
    fn a_number_that_no_control_gives_was_applied_twice() {
        let with_twice = |twice| ["| 1 n=0", "200 | 1 n=2", twice, "200 | 1 n=3"];
        check_script([USUAL, FAILED], &with_twice("200 200 | 1 n=2"), "500 200 | 1 n=5", "stuck_retry");
        check_script([USUAL, FAILED], &with_twice("200 200 | 1 n=5"), "500 200 | 1 n=5", "");
        check_script([USUAL, FAILED], &with_twice("200 200 | 1 n=2"), "500 200 | 1 n=3", "");
        check_script([USUAL, FAILED], &with_twice("200 200 | 1 n=2"), "500 200 | 1 n=4", "");
        let counted = ["| 1 tries=0", "200 | 1 tries=1", "200 200 | 1 tries=1", "200 | 1 tries=1"];
        check_script([USUAL, FAILED], &counted, "500 200 | 1 tries=2", "");
    }
}
