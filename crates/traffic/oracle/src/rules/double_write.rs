//! `double_write`: a service commits all its writes for one request too often, or sends an executed Redis push again.

use seedstorm_wire::{Write, WriteKind};

use super::Objection;
use crate::comparison::Comparison;
use crate::experiment::{Procedure, UsualWrite};
use crate::record::{Commit, StepCall};
use crate::results::{Injection, Rule};
use seedstorm_model::label::Label;

pub(super) const SUMMARY: &str = "one request takes effect twice";

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    repeated_statements(run).or_else(|| resent_push(run))
}

fn is_repeated(run: Comparison<'_>, write: &UsualWrite) -> bool {
    run.count_in(run.step, write) > write.count
}

/// Whether the wire shows that doing these writes of a service again has left more rows.
fn add_rows(run: Comparison<'_>, writes: &[&UsualWrite]) -> bool {
    let (activity, names) = (&run.step.activity, &run.record.names);
    // A `DELETE` before the `INSERT` finds its row only in the second run, and so does the `UPDATE` of a soft delete.
    let may_remove = |Commit { writer, write, .. }: &Commit| {
        let is_new = writes.iter().all(|usual| usual.statement != write.shape);
        *names.of(*writer) == writes[0].service
            && (write.kind == WriteKind::Delete || write.kind == WriteKind::Update && is_new)
    };
    // So may a function, as in `SELECT clear_labels(?)`. A test that reads the data back then decides.
    let is_opaque = |call: &StepCall| call.may_have_written && *names.of(call.seen.caller) == writes[0].service;
    writes.iter().any(|write| write.kind == WriteKind::Insert)
        && !activity.writes(&run.usual.bookkeeping).any(may_remove)
        && !(run.usual.is_read_back && activity.calls.iter().any(is_opaque))
}

/// One repeated statement proves nothing, since a service may log each attempt.
fn repeated_statements(run: Comparison<'_>) -> Option<Objection> {
    let all = run.expected_writes();
    let mut by_service =
        all.iter().map(|first| all.iter().filter(|it| it.service == first.service).collect::<Vec<_>>());
    let writes = by_service.find(|all| all.iter().all(|write| is_repeated(run, write)) && add_rows(run, all))?;
    Some(Objection::new(Rule::DoubleWrite, run, SUMMARY).answer(run).statements("repeated", &writes))
}

/// The writes of the consumer decide, if they are visible: it may recognise the second message, or only set values.
/// Otherwise a push in the background is taken for the relay of an outbox, which repeats messages by design.
fn is_harmless(run: Comparison<'_>, push: &Write) -> bool {
    let writes = || run.usual.writes.iter().filter(|write| write.is_background);

    if writes().next().is_some() {
        return !(writes().all(|write| is_repeated(run, write)) && writes().any(UsualWrite::accumulates));
    }
    run.step.activity.commits.iter().find(|commit| commit.write == *push).is_some_and(|first| first.is_background)
}

fn resent_push(run: Comparison<'_>) -> Option<Objection> {
    let push = run.record.strikes.resent.as_ref()?;

    if run.experiment.fault != Injection::LostReply || run.usual.repeats_push || is_harmless(run, push) {
        return None;
    }
    let objection = Objection::new(Rule::DoubleWrite, run, SUMMARY);
    let objection = match run.step.tests.first() {
        _ if run.experiment.procedure != Procedure::InProcess => objection.answer(run),
        Some(test) => objection.line(Label::Test.name(), test.to_string()),
        None => objection,
    };
    Some(objection.line("resent", format!("{}, with the same value, although it had been executed", push.shape)))
}

#[cfg(test)]
mod tests;
