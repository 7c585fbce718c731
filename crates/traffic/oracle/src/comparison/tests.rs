use seedstorm_wire::Answer;

use super::Comparison;
use crate::tests::{Case, edit};

const ORDER: &str = "POST /orders -> 201; api>db INSERT INTO orders; idle; api>db UPDATE heartbeats";
const BROKEN: &str = "POST /orders -> 201; api>db INSERT INTO orders [broken]";

/// Asks a question about runs that begin with `BROKEN` and go on with the text of a row.
#[track_caller]
fn check_rows<T: PartialEq + std::fmt::Debug>(question: impl Fn(Comparison<'_>) -> T, rows: &[(&str, T)]) {
    for (rest, expected) in rows {
        assert_eq!(question(Case::new(ORDER, &format!("{BROKEN}; {rest}")).comparison()), *expected, "{rest}");
    }
}

#[test]
fn there_is_nothing_to_compare_before_the_fault_strikes() {
    let case = Case::new(ORDER, "POST /orders -> 201");
    assert!(Comparison::new(&case.experiment, &case.record).is_none());
}

#[test]
fn an_experiment_without_a_stored_outline_accepts_any_body() {
    let mut case = Case::new(ORDER, &edit(BROKEN, "201", "201 [outline 2]"));
    assert!(!case.comparison().has_usual_answer());
    case.experiment.usual.outline = None;
    assert!(case.comparison().has_usual_answer());
}

#[test]
fn a_write_is_missing_until_its_service_commits_it_in_the_step() {
    let rows = [
        ("", 1),
        ("api>db INSERT INTO orders", 0),
        ("api.2>db INSERT INTO orders", 0),
        ("api>db INSERT INTO orders; api>db INSERT INTO orders", 0),
        ("worker>db INSERT INTO orders", 1),
        ("api>db INSERT INTO items", 1),
        ("copy -> 201; api>db INSERT INTO orders", 1),
    ];
    check_rows(|run| run.missing_writes().len(), &rows);
}

#[test]
fn a_write_that_is_committed_less_often_than_usual_is_missing() {
    let usual = edit(ORDER, "idle", "api>db INSERT INTO orders; idle");
    let case = Case::new(&usual, &format!("{BROKEN}; api>db INSERT INTO orders"));
    assert_eq!(case.comparison().missing_writes().len(), 1);
}

#[test]
fn pushes_and_bookkeeping_are_not_writes() {
    let rows = [
        ("api>redis LPUSH jobs; api>db UPDATE heartbeats", (false, false)),
        ("api>db INSERT INTO orders", (true, false)),
        ("api>db INSERT INTO orders; api>db DELETE FROM orders", (true, true)),
    ];
    check_rows(|run| (run.has_written(), run.has_other_write()), &rows);
}

#[test]
fn a_pair_has_sorted_answers_and_the_inserts_of_both_requests() {
    let pair = |text: &str| Some(text.to_owned());
    let rows = [
        ("GET /orders -> 200", None),
        ("duplicate -> 200", pair("200 and 201, with 0 INSERTs")),
        ("duplicate -> pending", pair("201 and no answer, with 0 INSERTs")),
        ("duplicate -> 409; copy -> 500", pair("201 and 409, with 0 INSERTs")),
        ("copy -> 409; copy -> 500", pair("201 and 409, with 0 INSERTs")),
        ("api>db INSERT INTO a; copy -> 201; api>db INSERT INTO b", pair("201 and 201, with 2 INSERTs")),
        ("copy -> 201; api>db UPDATE a; POST /b -> 201; api>db INSERT INTO b", pair("201 and 201, with 0 INSERTs")),
    ];
    check_rows(|run| run.pair().map(|pair| pair.describe()), &rows);
}

#[test]
fn a_pair_leaves_out_inserts_that_are_bookkeeping() {
    let run = format!("{BROKEN}; api>db INSERT INTO visits; copy -> 201");
    let case = Case::new(&format!("{ORDER}; api>db INSERT INTO visits"), &run);
    assert_eq!(case.comparison().pair().map(|pair| pair.inserts), Some(0));
}

#[test]
fn a_link_is_dead_until_a_later_call_on_it_succeeds() {
    let rows = [
        ("api>db SELECT 1", false),
        ("GET /orders -> 200; api>db SELECT 1", false),
        ("api>db SELECT 1 -> error", true),
        ("api>db SELECT 1 [early]", true),
        ("api>db BEGIN", true),
        ("worker>db SELECT 1", true),
        ("api>archive SELECT 1", true),
    ];
    check_rows(|run| run.has_dead_link(), &rows);
}

#[test]
fn the_call_whose_reply_is_lost_does_not_show_a_working_link() {
    assert!(Case::new(ORDER, &edit(BROKEN, "[broken]", "-> ok [broken]")).comparison().has_dead_link());
}

#[test]
fn a_call_is_repeated_if_the_same_one_succeeds_in_the_step() {
    let rows = [
        ("api>db SELECT 1; api>db INSERT INTO orders", true),
        ("api>db INSERT INTO orders [empty]", true),
        ("api>db INSERT INTO orders -> error", false),
        ("api>db INSERT INTO items", false),
        ("copy -> 201; api>db INSERT INTO orders", false),
    ];
    check_rows(|run| run.has_repeated_call(), &rows);
}

#[test]
fn an_empty_pop_or_undecoded_data_is_no_repetition() {
    for (calls, expected) in [
        ("worker>redis BRPOP jobs [broken]; worker>redis BRPOP jobs", true),
        ("worker>redis BRPOP jobs [broken]; worker>redis BRPOP jobs [empty]", false),
        ("api>queue data to port 5672 [broken]; api>queue data to port 5672", false),
    ] {
        let case = Case::new(ORDER, &format!("POST /orders -> 201; {calls}"));
        assert_eq!(case.comparison().has_repeated_call(), expected, "{calls}");
    }
}

#[test]
fn a_success_hides_the_fault_unless_the_call_is_repeated_and_the_writes_are_the_usual_ones() {
    let usual = "POST /orders -> 201; api>db INSERT INTO orders; api>db UPDATE stock";
    for (answer, calls, expected) in [
        (201, "api>db SELECT 1; api>db INSERT INTO orders; api>db UPDATE stock", false),
        (201, "api>db INSERT INTO orders; api>db UPDATE stock", true),
        (201, "api>db SELECT 1; api>db INSERT INTO orders", true),
        (201, "api>db SELECT 1; api>db INSERT INTO orders; api>db UPDATE stock; api>db UPDATE stock", true),
        (500, "", false),
    ] {
        let case = Case::new(usual, &format!("POST /orders -> {answer}; api>db SELECT 1 [broken]; {calls}"));
        assert_eq!(case.comparison().hides_fault(), expected, "{answer} with {calls}");
    }
}

#[test]
fn null_instead_of_the_object_hides_the_fault_and_needs_a_long_freeze() {
    for (body, expected) in [("[outline 2, null]", true), ("[outline 2]", false)] {
        let case = Case::new(ORDER, &edit(BROKEN, "201", &format!("201 {body}")));
        assert_eq!((case.comparison().hides_fault(), case.comparison().may_change()), (expected, expected), "{body}");
    }
}

#[test]
fn the_writes_of_an_overlapping_request_show_no_hidden_fault() {
    let case = Case::new(ORDER, "POST /orders -> 201 [overlapped]; api>db SELECT 1 [broken]; api>db SELECT 1");
    assert!(!case.comparison().hides_fault());
}

#[test]
fn a_failure_is_new_unless_it_is_usual_or_a_subtest_explains_it() {
    let usual = format!("{ORDER}; fail always; pass once; rerun; fail once");
    for (tests, expected) in [
        ("pass a; fail b; fail always", "b"),
        ("fail once", "once"),
        ("rerun; fail once; fail always; fail a", "a"),
        ("fail a/x; fail a; fail b", "a/x, b"),
        ("pass a/x; fail a", "a"),
        ("fail a/x; rerun; fail a", "a/x, a"),
    ] {
        let case = Case::new(&usual, &format!("{BROKEN}; {tests}"));
        let names: Vec<&str> = case.comparison().new_failures().iter().map(|test| &*test.name).collect();
        assert_eq!(names.join(", "), expected, "{tests}");
    }
}

#[test]
fn only_failures_in_the_first_run_of_the_command_are_counted() {
    check_rows(|run| run.failed_tests(), &[("fail a; fail b; pass c; rerun; fail c", 2)]);
}

#[test]
fn in_a_recovery_run_a_test_must_fail_in_a_repetition() {
    let rows = [
        ("fail a; pass b", true),
        ("pass a; fail b", false),
        ("procedure recover; fail a; rerun; pass a", false),
        ("procedure recover; rerun; fail a", true),
        ("procedure recover; rounds 1; fail a", false),
        ("procedure recover; rounds 1; rerun; fail a", false),
        ("procedure recover; rounds 1; rerun; rerun; fail a", true),
    ];
    check_rows(|run| run.has_failed("a"), &rows);
}

#[test]
fn errors_last_if_they_occur_after_a_restart_that_cures_no_test() {
    let rows = [
        ("restart api; rerun; GET /a -> 500; GET /b -> 200", true),
        ("refused; restart api; rerun; GET /a -> 200; GET /b -> 500", true),
        ("rerun; GET /a -> 500", false),
        ("restart api; rerun; GET /a -> 500; cured a", false),
        ("GET /a -> 500; restart api; rerun; GET /a -> 200", false),
    ];
    check_rows(|run| run.has_lasting_errors(), &rows);
}

#[test]
fn an_error_is_expected_only_at_the_same_request_to_the_same_route() {
    let usual = format!("GET /a -> 200; GET /a -> 500; {ORDER}");
    let case = Case::new(&usual, &format!("{BROKEN}; GET /a -> 501; GET /a -> 502; GET /b -> 503; refused"));
    let errors: Vec<Answer> = case.comparison().new_errors().map(|error| error.answer).collect();
    assert_eq!(errors, [Answer::Http(501), Answer::Http(503), Answer::Missing]);
}

#[test]
fn the_cause_names_the_fault_and_both_services() {
    let rows = [
        ("fault outage; api>cache SELECT 1 [broken]", "db is unreachable from api"),
        ("fault repeated_outage", "db is unreachable from api"),
        ("fault repeated_outage; api>db SELECT 1 [broken]", "db is unreachable from api 2 times"),
        ("fault lost_reply", "a reply from db to api is lost"),
        ("fault duplicate", "the same request arrives again while api waits for db"),
        ("fault silence", "db never answers api"),
        ("fault kill", "api is killed before it reads a reply from db"),
    ];
    check_rows(|run| run.cause(), &rows.map(|(rest, cause)| (rest, cause.to_owned())));
}

#[test]
fn a_control_run_has_no_cause() {
    let mut case = Case::new(ORDER, &format!("{BROKEN}; api>db INSERT INTO orders"));
    case.record.strikes.first = None;
    assert_eq!(case.comparison().cause(), "no call is broken");
    assert!(case.comparison().has_dead_link());
}
