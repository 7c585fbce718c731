//! `partial_write`: a failed request leaves some of its writes, or a successful one lacks some.

use super::{Objection, false_success, lost_work};
use crate::comparison::Comparison;
use crate::results::Rule;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let (expected, missing) = (run.expected_writes(), run.missing_writes());
    let is_partial = !missing.is_empty() && (run.has_written() || run.claims_success()) || run.has_emptied_answer();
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

#[cfg(test)]
mod tests {
    use crate::tests::{check, edit};

    const ORDER: &str = "POST /orders -> 201; api>db INSERT INTO orders; api>db INSERT INTO items; api>db UPDATE stock";
    const HALF_ORDER: &str = "
        POST /orders -> 500
          api>db INSERT INTO orders
          api>db INSERT INTO items [broken]";
    const FINDING: &str = "
        partial_write
        | 500 with missing writes when db is unreachable from api
        | fault: db is unreachable from api, at INSERT INTO items
        | answer: 500 instead of 201
        | committed: INSERT INTO orders, by api
        | missing: INSERT INTO items, by api
        | missing: UPDATE stock, by api";

    #[test]
    fn a_failed_request_leaves_some_of_its_writes() {
        check(ORDER, HALF_ORDER, FINDING);
    }

    #[test]
    fn a_statement_that_is_committed_too_rarely_is_both_committed_and_missing() {
        let item = "api>db INSERT INTO items";
        let expected = "
            partial_write
            | 500 with missing writes when db is unreachable from api
            | fault: db is unreachable from api, at INSERT INTO items
            | answer: 500 instead of 201
            | committed: INSERT INTO items, by api
            | missing: INSERT INTO items, by api";
        let run = format!("POST /orders -> 500; {item}; {item} [broken]; copy -> 201; {item}");
        check(&format!("POST /orders -> 201; {item}; {item}"), &run, expected);
    }

    #[test]
    fn a_transaction_is_correct() {
        check(ORDER, &edit(HALF_ORDER, "INTO orders", "INTO orders [uncommitted]"), "");
    }

    #[test]
    fn a_failed_request_may_leave_all_of_its_writes() {
        check(ORDER, &format!("{HALF_ORDER}; api>db INSERT INTO items; api>db UPDATE stock"), "");
    }

    #[test]
    fn a_successful_request_lacks_all_of_its_writes() {
        check(ORDER, "POST /orders -> 201; api>db INSERT INTO orders [broken]", "partial_write");
    }

    #[test]
    fn a_success_with_another_body_may_lack_all_of_its_writes() {
        check(ORDER, "POST /orders -> 201 [outline 2]; api>db INSERT INTO orders [broken]", "");
    }

    #[test]
    fn null_instead_of_the_object_does_not_excuse_missing_writes() {
        check(ORDER, "POST /orders -> 201 [outline 2, null]; api>db INSERT INTO orders [broken]", "partial_write");
    }

    #[test]
    fn another_write_may_undo_the_others() {
        check(ORDER, &format!("{HALF_ORDER}; api>db DELETE FROM orders"), "");
    }

    #[test]
    fn a_violation_replaces_the_warning() {
        check(ORDER, &format!("{}; fail a", edit(HALF_ORDER, "500", "201")), "false_success (a)");
        let usual = "POST /mails -> 202; worker>db INSERT INTO mails [background]";
        check(usual, "POST /mails -> 202; api>redis LPUSH jobs [broken]", "lost_work");
    }

    #[test]
    fn the_damage_lasts_if_the_last_copy_lacks_a_missing_write() {
        let expected = format!("{FINDING}\n | retried: 409, and the writes stay missing\n | is lasting");
        check(ORDER, &format!("{HALF_ORDER}; copy -> 500; copy -> 409; api>db INSERT INTO items"), &expected);
    }

    #[test]
    fn the_damage_does_not_last_if_the_last_copy_commits_the_missing_writes() {
        let copies = "copy -> 500; copy -> 201; api>db INSERT INTO items; api>db UPDATE stock";
        check(ORDER, &format!("{HALF_ORDER}; {copies}"), FINDING);
    }
}
