//! `partial_write`: a failed request leaves some of its writes, or a successful one lacks some.

use super::{Objection, false_success, lost_work};
use crate::comparison::Comparison;
use crate::results::Rule;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let (expected, missing) = (run.expected_writes(), run.missing_writes());
    let is_partial = !missing.is_empty() && (run.has_written() || run.claims_success());
    if !is_partial || run.has_other_write() || lost_work::check(run).is_some() || !false_success::check(run).is_empty()
    {
        return None;
    }
    let committed: Vec<_> = expected.iter().filter(|write| run.count_in(run.step, write) > 0).collect();
    let summary = format!("{} with missing writes when {}", run.answer(), run.cause());
    let mut objection = Objection::new(Rule::PartialWrite, run, summary)
        .answer(run)
        .statements("committed", &committed)
        .statements("missing", &missing);
    if let Some(copy) = run.copies().last().filter(|copy| missing.iter().any(|it| run.count_in(copy, it) == 0)) {
        objection.finding.is_lasting = true;
        objection =
            objection.line("retried", format!("{}, and the writes stay missing", copy.answer.unwrap_or_default()));
    }
    Some(objection)
}
