//! `double_write`: a service commits all its writes for one request too often, or sends an executed Redis push again.

use seedstorm_wire::{Write, WriteKind};

use super::Objection;
use crate::comparison::Comparison;
use crate::experiment::{Procedure, UsualWrite};
use crate::results::{Injection, Rule};

const SUMMARY: &str = "one request takes effect twice";

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    repeated_statements(run).or_else(|| resent_push(run))
}

fn is_repeated(run: Comparison<'_>, write: &UsualWrite) -> bool {
    run.count_in(run.step, write) > write.count
}

/// Whether doing these writes again leaves more rows.
fn add_rows(writes: &[&UsualWrite]) -> bool {
    let has = |kind: WriteKind| writes.iter().any(|write| write.kind == kind);
    has(WriteKind::Insert) && !has(WriteKind::Delete)
}

/// One repeated statement proves nothing, since a service may log each attempt.
fn repeated_statements(run: Comparison<'_>) -> Option<Objection> {
    let all = run.expected_writes();
    let mut by_service =
        all.iter().map(|first| all.iter().filter(|it| it.service == first.service).collect::<Vec<_>>());
    let writes = by_service.find(|writes| add_rows(writes) && writes.iter().all(|write| is_repeated(run, write)))?;
    Some(Objection::new(Rule::DoubleWrite, run, SUMMARY).answer(run).statements("repeated", &writes))
}

/// Whether a statement has an assignment such as `total = total + ?`.
fn accumulates(write: &UsualWrite) -> bool {
    let words = write.statement.split([' ', '(', ',']).filter_map(|word| word.rsplit('.').next());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    words.windows(4).any(|it| matches!(it, [column, "=", same, "+" | "-"] if column == same))
}

/// The writes of the consumer decide, if they are visible: it may recognise the second message, or only set values.
/// Otherwise a push in the background is taken for the relay of an outbox, which repeats messages by design.
fn is_harmless(run: Comparison<'_>, push: &Write) -> bool {
    let writes = || run.usual.writes.iter().filter(|write| write.is_background);

    if writes().next().is_some() {
        return !(writes().all(|write| is_repeated(run, write)) && writes().any(accumulates));
    }
    run.step.activity.commits.iter().find(|commit| commit.write == *push).is_some_and(|first| first.is_background)
}

fn resent_push(run: Comparison<'_>) -> Option<Objection> {
    let push = run.record.strikes.resent.as_ref()?;

    if run.experiment.fault != Injection::LostReply || run.usual.repeats_push || is_harmless(run, push) {
        return None;
    }
    let objection = Objection::new(Rule::DoubleWrite, run, SUMMARY);
    let objection = if run.experiment.procedure == Procedure::InProcess { objection } else { objection.answer(run) };
    Some(objection.line("resent", format!("{}, with the same value, although it had been executed", push.shape)))
}

#[cfg(test)]
mod tests;
