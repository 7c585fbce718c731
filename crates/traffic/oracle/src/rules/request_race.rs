//! `request_race`: two equal requests get more successes and commit more INSERTs at the same time than in sequence.

use seedstorm_wire::WriteKind;

use super::{Objection, remedy};
use crate::comparison::Comparison;
use crate::experiment::Pair;
use crate::lanes::Lanes;
use crate::results::Rule;
use crate::success::Said;
use crate::tables::{key_of, written_by};
use seedstorm_model::label::Label;
use seedstorm_model::race::{RaceResult, RaceView, Sent};

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let (together, in_sequence) = (run.pair()?, run.usual.in_sequence?);
    // Removing something twice is harmless.
    let deletes = run.usual.writes.iter().any(|write| write.kind == WriteKind::Delete);
    let is_success = |said: &Said| in_sequence.answers.contains(&said.answer) && said.is_success([&run.usual.said()]);
    let have_succeeded = run.said_twice()?.iter().all(is_success);
    if !have_succeeded
        || deletes
        || together.successes() <= in_sequence.successes()
        || together.inserts <= in_sequence.inserts
    {
        return None;
    }
    let mut objection =
        Objection::new(Rule::RequestRace, run, "two equal requests both succeed, although only one should")
            .line(Label::Together.name(), together.describe())
            .line(Label::InTurn.name(), in_sequence.describe());
    let uses = run.step.activity.calls.iter().filter(|it| !run.usual.logs.contains(&it.seen.call.shape));
    let inserted = uses.flat_map(written_by).filter(|it| it.write == Some(WriteKind::Insert));
    let lanes = Lanes::of(run, inserted.map(|it| key_of(&it.table)).collect(), Vec::new());
    let result = |sent, Pair { answers, inserts }: Pair| RaceResult {
        sent,
        answers: answers.map(|answer| answer.to_string()),
        values: vec![inserts.to_string()],
    };
    objection.finding.view = Some(RaceView {
        subjects: vec!["committed INSERTs".to_owned()],
        results: vec![result(Sent::Together, together), result(Sent::InTurn, in_sequence)],
        ..lanes.view([0, 1].map(|_| objection.finding.route.clone()))
    });
    objection.finding.details.extend(remedy::of_read(&lanes).map(|it| Label::Remedy.row(it.to_owned())));
    Some(objection)
}

#[cfg(test)]
mod tests {
    use crate::tests::{check, edit};

    const IN_TURN: &str = "
        POST /users -> 201
          api>db INSERT INTO users
        copy -> 409";
    const TOGETHER: &str = "
        fault duplicate
        procedure send_twice
        POST /users -> 201
          api>db INSERT INTO users -> ok [broken]
        duplicate -> 201
          api>db INSERT INTO users [value 2]";

    #[test]
    fn two_requests_pass_the_same_check() {
        let expected = "
            request_race
            | two equal requests both succeed, although only one should
            | fault: the same request arrives again while api waits for db, at INSERT INTO users
            | together: 201 and 201, with 2 INSERTs
            | in turn: 201 and 409, with 1 INSERT";
        check(IN_TURN, TOGETHER, expected);
    }

    #[test]
    fn a_unique_index_is_correct() {
        let run = edit(&edit(TOGETHER, "duplicate -> 201", "duplicate -> 409"), "[value 2]", "-> error");
        check(IN_TURN, &run, "");
    }

    #[test]
    fn a_second_success_that_inserts_nothing_is_harmless() {
        check(IN_TURN, &edit(TOGETHER, "[value 2]", "[empty]"), "");
    }

    #[test]
    fn a_further_insert_without_a_second_success_is_not_reported() {
        check(IN_TURN, &edit(TOGETHER, "duplicate -> 201", "duplicate -> 500"), "");
    }

    #[test]
    fn fewer_successes_or_fewer_inserts_than_in_turn_are_no_race() {
        check(&edit(IN_TURN, "409", "201"), &edit(TOGETHER, "duplicate -> 201", "duplicate -> 409"), "");
        check(&format!("{IN_TURN}; api>db INSERT INTO errors"), &edit(TOGETHER, "[value 2]", "[empty]"), "");
    }

    #[test]
    fn a_route_that_deletes_is_not_checked() {
        check(&edit(IN_TURN, "copy", "api>db DELETE FROM invitations; copy"), TOGETHER, "");
        check(&edit(IN_TURN, "copy", "api>db UPDATE invitations; copy"), TOGETHER, "request_race");
    }

    #[test]
    fn a_form_that_is_shown_again_or_a_refusal_in_the_body_is_no_race() {
        check(IN_TURN, &edit(TOGETHER, "POST /users -> 201", "POST /users -> 200"), "");
        check(IN_TURN, &edit(TOGETHER, "POST /users -> 201", "POST /users -> 201 [outline 2]"), "");
    }

    #[test]
    fn both_runs_need_a_second_request() {
        check(&edit(IN_TURN, "copy -> 409", ""), TOGETHER, "");
        check(IN_TURN, &edit(TOGETHER, "duplicate -> 201", ""), "");
    }
}
