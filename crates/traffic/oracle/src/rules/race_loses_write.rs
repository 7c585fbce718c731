//! `race_loses_write`: two equal requests get the same answers at the same time as in sequence, with fewer INSERTs.

use super::Objection;
use crate::comparison::Comparison;
use crate::results::Rule;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let (together, in_sequence) = (run.pair()?, run.usual.in_sequence?);
    (together.answers == in_sequence.answers && together.inserts < in_sequence.inserts).then(|| {
        Objection::new(Rule::RaceLosesWrite, run, "two equal requests insert less together than in turn")
            .line("together", together.describe())
            .line("in turn", in_sequence.describe())
    })
}

#[cfg(test)]
mod tests {
    use crate::tests::{check, edit};

    const IN_TURN: &str = "
        POST /notes -> 201
          api>db INSERT INTO notes
        copy -> 201
          api>db INSERT INTO notes";
    const TOGETHER: &str = "
        fault duplicate
        procedure send_twice
        POST /notes -> 201
          api>db INSERT INTO notes -> ok [broken]
        duplicate -> 201";

    #[test]
    fn two_requests_succeed_with_one_insert() {
        let expected = "
            race_loses_write
            | two equal requests insert less together than in turn
            | fault: the same request arrives again while api waits for db, at INSERT INTO notes
            | together: 201 and 201, with 1 INSERT
            | in turn: 201 and 201, with 2 INSERTs";
        check(IN_TURN, TOGETHER, expected);
    }

    #[test]
    fn as_many_inserts_as_in_turn_or_more_lose_nothing() {
        check(IN_TURN, &format!("{TOGETHER}; api>db INSERT INTO notes"), "");
        check(IN_TURN, &format!("{TOGETHER}; api>db INSERT INTO notes; api>db INSERT INTO notes"), "");
    }

    #[test]
    fn a_request_that_gets_another_answer_may_insert_nothing() {
        for answer in ["duplicate -> 409", "duplicate -> 200"] {
            check(IN_TURN, &edit(TOGETHER, "duplicate -> 201", answer), "");
        }
    }

    #[test]
    fn both_runs_need_a_second_request() {
        check(&edit(IN_TURN, "copy -> 201", ""), TOGETHER, "");
        check(IN_TURN, &edit(TOGETHER, "duplicate -> 201", ""), "");
    }
}
