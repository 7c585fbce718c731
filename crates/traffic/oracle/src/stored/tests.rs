use seedstorm_model::fault::request::{RequestAction, RequestFault};

use super::{Gone, aim};
use crate::attempts::attempts;
use crate::experiment::{Experiment, Procedure};
use crate::tests::{Plain, edit, reference};

const ORDER: &str = "test a; POST /orders -> 201; api>db INSERT INTO orders (id); pass a";

/// An experiment and its fault, as a reproducer stores them.
struct Stored {
    experiment: Experiment,
    fault: RequestFault,
}

impl Stored {
    /// The attempt with this action at the last point of a run that has one.
    fn new(run: &str, action: RequestAction) -> Self {
        let reference = reference(run);
        let mut attempts = attempts(&reference, &Plain).0;
        attempts.sort_by_key(|attempt| attempt.place);
        let stored = attempts.iter().map(|attempt| Self {
            experiment: attempt.experiment(&reference),
            fault: attempt.entry(&reference).kind.request().unwrap().clone(),
        });
        stored.rev().find(|it| it.fault.action == action).unwrap()
    }

    /// Says where the fault strikes in a run of changed code, or why it cannot.
    fn aim_at(&self, run: &str) -> String {
        match aim(&reference(run), &self.experiment, &self.fault) {
            Ok((experiment, fault)) => format!("request {}, call {}: {}", experiment.nth, fault.nth, fault.call),
            Err(gone) => gone.to_string(),
        }
    }
}

fn outage(run: &str) -> Stored {
    Stored::new(run, RequestAction::Outage)
}

#[test]
fn an_experiment_gets_the_usual_results_of_the_new_run() {
    let stored = outage(ORDER);
    let changed = reference(&edit(ORDER, "pass a", "api>db UPDATE stock; pass a"));
    let expected = Experiment { usual: changed.usual(0), ..stored.experiment.clone() };
    assert_eq!(aim(&changed, &stored.experiment, &stored.fault), Ok((expected, stored.fault)));
}

#[test]
fn the_step_is_looked_for_in_its_own_test() {
    let changed = format!("{}; {ORDER}", ORDER.replace(" a", " new"));
    assert_eq!(outage(ORDER).aim_at(&changed), "request 2, call 1: INSERT INTO orders (id)");
}

#[test]
fn the_nearest_step_with_the_same_answer_is_chosen() {
    let step = |answer: u16| format!("POST /a -> {answer}; api>db UPDATE a;");
    for test in ["", "test a;"] {
        let stored = outage(&format!("{test} POST /a -> 201; {} pass a", step(201)));
        for (answers, expected) in [([201, 201, 201], 2), ([200, 200, 201], 3)] {
            let changed = format!("{test} {} pass a", answers.map(step).concat());
            assert_eq!(stored.aim_at(&changed), format!("request {expected}, call 1: UPDATE a"), "{changed}");
        }
    }
}

#[test]
fn the_number_of_the_call_shrinks_if_fewer_are_made() {
    let stored = outage("POST /a -> 201; api>db UPDATE a; api>db UPDATE a");
    for (count, nth) in [(1, 1), (3, 2)] {
        let changed = format!("POST /a -> 201; {}", "api>db UPDATE a;".repeat(count));
        assert_eq!(stored.aim_at(&changed), format!("request 1, call {nth}: UPDATE a"));
    }
}

#[test]
fn a_write_with_the_same_verb_and_table_replaces_a_missing_one() {
    let gone = "`POST /orders` no longer makes the call `INSERT INTO orders (id)`";
    for (calls, expected) in [
        ("api>db INSERT INTO orders(total)", "request 1, call 1: INSERT INTO orders(total)"),
        ("api>db INSERT INTO orders (a); api>db INSERT INTO orders (id)", "request 1, call 1: INSERT INTO orders (id)"),
        ("api>db INSERT INTO items (id)", gone),
        ("worker>db INSERT INTO orders (id)", gone),
        ("api>archive INSERT INTO orders (id)", gone),
    ] {
        assert_eq!(outage(ORDER).aim_at(&edit(ORDER, "api>db INSERT INTO orders (id)", calls)), expected);
    }
}

#[test]
fn any_commit_replaces_a_missing_one_but_no_read_does() {
    let stored = outage("POST /a -> 201; api>db COMMIT after UPDATE a");
    let aimed = stored.aim_at("POST /a -> 201; api>db COMMIT after DELETE FROM b");
    assert_eq!(aimed, "request 1, call 1: COMMIT after DELETE FROM b");
    let aimed = outage("GET /a -> 200; api>db SELECT id FROM a").aim_at("GET /a -> 200; api>db SELECT id FROM b");
    assert_eq!(aimed, "`GET /a` no longer makes the call `SELECT id FROM a`");
}

#[test]
fn a_call_sent_before_the_step_can_only_lose_its_reply() {
    let run = "POST /a -> 202; worker>redis BRPOP jobs";
    let changed = format!("{run} [early]");
    assert_eq!(Stored::new(run, RequestAction::LostReply).aim_at(&changed), "request 1, call 1: BRPOP jobs");
    assert_eq!(outage(run).aim_at(&changed), "`POST /a` no longer makes the call `BRPOP jobs`");
}

#[test]
fn a_push_of_the_test_itself_needs_no_call() {
    let run = "LPUSH jobs -> ok";
    assert_eq!(Stored::new(run, RequestAction::LostReply).aim_at(run), "request 1, call 1: LPUSH jobs");
}

#[test]
fn the_request_of_another_test_is_no_replacement() {
    let changed = format!("pass a; {}", ORDER.replace(" a", " new"));
    assert_eq!(outage(ORDER).aim_at(&changed), "the test no longer sends `POST /orders`");
}

#[test]
fn a_renamed_route_is_followed_if_its_calls_are_the_same() {
    let renamed = edit(ORDER, "POST /orders", "POST /sales");
    assert_eq!(outage(ORDER).aim_at(&renamed), "request 1, call 1: INSERT INTO orders (id)");
    let changed = edit(&renamed, "pass a", "api>db UPDATE stock; pass a");
    assert_eq!(outage(ORDER).aim_at(&changed), "the test no longer sends `POST /orders`");
}

#[test]
fn a_missing_test_or_route_is_named() {
    let mut stored = outage(ORDER);
    assert_eq!(stored.aim_at("pass b"), "the test a no longer runs");
    assert_eq!(stored.aim_at("test a; POST /items -> 201; pass a"), "the test no longer sends `POST /orders`");
    stored.experiment.procedure = Procedure::Confirm(Some("b".into()));
    assert_eq!(stored.aim_at(ORDER), "the test b no longer runs");
}

#[test]
fn a_failing_test_may_be_why_the_call_is_missing() {
    let stored = outage(&format!("{ORDER}; fail known"));
    for (changed, blocker) in [
        ("fail b; fail a", Some("a")),
        ("fail known; fail b", Some("b")),
        ("pass c; fail b", Some("b")),
        ("fail known", None),
        ("fail b; pass a", None),
        ("pass b; rerun; fail b", None),
    ] {
        let gone = aim(&reference(changed), &stored.experiment, &stored.fault).unwrap_err();
        assert_eq!(gone.is_error(), blocker.is_some(), "{changed}");
        if let Some(test) = blocker {
            assert_eq!(gone, Gone::Blocked { test: test.to_owned(), message: "wrong result".to_owned() });
        }
    }
}
