use std::sync::Arc;

use seedstorm_wire::Answer;

use super::tables;
use crate::experiment::Usual;
use crate::results::Gap;
use crate::tests::reference;

/// The usual results of the first step.
fn usual(run: &str) -> Usual {
    reference(run).usual(0)
}

fn joined(names: &[Arc<str>]) -> String {
    names.join(", ")
}

#[test]
fn the_usual_writes_are_counted_for_each_service_and_statement() {
    let run = "
        POST /orders -> 201 [outline 7]
          api>db INSERT INTO items [uncommitted]
          api>db COMMIT
          api>redis LPUSH jobs
          api.2>db INSERT INTO items [background]
          worker>db INSERT INTO items [background]
          api>db UPDATE stock [background]";
    let usual = usual(run);
    let writes: Vec<_> =
        usual.writes.iter().map(|it| (&*it.service, &*it.statement, it.count, it.is_background)).collect();
    let insert = "INSERT INTO items";
    assert_eq!(writes, [("api", insert, 2, false), ("worker", insert, 1, true), ("api", "UPDATE stock", 1, true)]);
    assert_eq!((usual.answer, usual.outline), (Answer::Http(201), Some(7)));
}

#[test]
fn only_a_successful_change_without_overlap_has_usual_writes() {
    for request in ["GET /a -> 200", "POST /a -> 409", "POST /a -> pending", "POST /a -> 201 [overlapped]"] {
        assert_eq!(usual(&format!("{request}; api>db UPDATE a")).writes, [], "{request}");
    }
}

#[test]
fn writes_of_timers_and_of_reads_are_bookkeeping() {
    for (rest, expected) in [
        ("idle; api>db UPDATE a", "UPDATE a"),
        ("GET /a -> 200; api>db UPDATE a", "UPDATE a"),
        ("GET /a -> 200 [overlapped]; api>db UPDATE a", ""),
        ("POST /b -> 201; api>db UPDATE a", ""),
        ("rerun; GET /a -> 200; api>db UPDATE a", ""),
    ] {
        let usual = usual(&format!("POST /a -> 201; api>db UPDATE a; {rest}"));
        assert_eq!(joined(&usual.bookkeeping), expected, "{rest}");
        assert_eq!(usual.writes.is_empty(), !expected.is_empty(), "{rest}");
    }
}

#[test]
fn a_write_during_a_read_may_be_late_work_of_one_of_the_twenty_steps_before() {
    for (change, steps_between, expected) in [
        ("[shortened]; api>db UPDATE a [background]", 19, ""),
        ("[shortened]; api>db UPDATE a [background]", 20, "UPDATE a"),
        ("[shortened]; api>db UPDATE b [background]", 0, "UPDATE a"),
        ("[shortened]; api>db UPDATE b; api>db UPDATE a [background]", 0, ""),
        ("[shortened]; api>db UPDATE a", 0, "UPDATE a"),
        ("; api>db UPDATE a [background]", 0, "UPDATE a"),
    ] {
        let between = "GET /b -> 200;".repeat(steps_between);
        let run = format!("POST /a -> 201 {change}; {between} GET /a -> 200; api>db UPDATE a");
        assert_eq!(joined(&usual(&run).bookkeeping), expected, "{run}");
    }
}

#[test]
fn a_call_is_common_if_two_reading_routes_wait_for_it() {
    for (second, count) in [
        ("GET /b -> 200; api>redis INCR hits", 1),
        ("GET /a -> 200; api>redis INCR hits", 0),
        ("POST /b -> 201; api>redis INCR hits", 0),
        ("GET /b -> 200 [overlapped]; api>redis INCR hits", 0),
        ("GET /b -> 200; api>redis INCR hits [background]", 0),
    ] {
        let run = format!("GET /a -> 200; api>redis INCR hits; {second}");
        assert_eq!(reference(&run).common_calls.len(), count, "{second}");
    }
}

#[test]
fn background_calls_are_work_unless_a_timer_makes_them_with_the_same_result() {
    let timers = "idle; worker>db SELECT FROM jobs [empty]; worker>queue data to port 5672";
    for (call, expected) in [
        ("worker>db SELECT FROM jobs [background]", true),
        ("worker>queue data to port 5672 [background]", true),
        ("worker>db SELECT FROM jobs [background, empty]", false),
        ("api>db UPDATE jobs; worker>db UPDATE jobs [background]", true),
        ("worker>db BEGIN [background]", false),
        ("api>db UPDATE jobs", false),
    ] {
        assert_eq!(usual(&format!("POST /a -> 202; {call}; {timers}")).has_background_work, expected, "{call}");
    }
}

#[test]
fn a_push_is_repeated_within_a_request_or_within_an_in_process_test() {
    for (run, expected) in [
        ("POST /a -> 202; api>redis LPUSH jobs; api>redis LPUSH jobs", true),
        ("POST /a -> 202; api>redis LPUSH jobs; api>redis LPUSH jobs [value 2]", false),
        ("POST /a -> 202; api>db UPDATE a; api>db UPDATE a", false),
        ("POST /a -> 202; api>redis LPUSH jobs; POST /a -> 202; api>redis LPUSH jobs", false),
        ("test a; LPUSH jobs -> ok; LPUSH jobs -> ok", true),
        ("test a; LPUSH jobs -> ok; pass a; test b; LPUSH jobs -> ok", false),
    ] {
        assert_eq!(usual(run).repeats_push, expected, "{run}");
    }
}

#[test]
fn steps_with_a_server_error_or_no_answer_are_failing() {
    let usual = usual("GET /a -> 404; GET /a -> 500; GET /b -> pending");
    assert_eq!(usual.failing_steps, [("GET /a".into(), 2), ("GET /b".into(), 1)]);
}

#[test]
fn a_test_is_unrepeatable_if_the_second_run_fails_in_it_or_before_it() {
    for (tests, expected) in [
        ("pass a; pass b; rerun; pass a; fail b", "b"),
        ("pass a; pass b; rerun; fail a", "a, b"),
        ("pass a; pass b; rerun; pass a", ""),
        ("fail a; pass b; rerun; fail a; pass b", ""),
        ("pass a; pass all [command]; rerun; fail a", "a"),
    ] {
        assert_eq!(joined(&usual(&format!("GET /a -> 200; {tests}")).unrepeatable_tests), expected, "{tests}");
    }
}

#[test]
fn only_failures_of_the_first_run_are_counted() {
    assert_eq!(reference("fail a; pass b; pass c; rerun; fail a; fail b").failures(), (1, 3));
}

#[test]
fn a_suite_of_at_most_25_steps_may_run_again_if_a_test_passes_twice() {
    for (steps, second_run, expected) in
        [(25, "GET /a -> 200; pass a", true), (26, "pass a", false), (1, "fail a", false)]
    {
        let run = format!("{} pass a; rerun; {second_run}", "GET /a -> 200;".repeat(steps));
        assert_eq!(usual(&run).may_rerun, expected, "{steps} steps, then {second_run}");
    }
}

#[test]
fn tables_are_found_without_their_schemas_and_quotes() {
    for (statement, expected) in [
        ("INSERT INTO \"shop\".\"orders\"(id, total) VALUES (?)", ["orders"].as_slice()),
        ("update `orders` set total = ?", &["orders"]),
        ("SELECT * FROM (SELECT id FROM orders JOIN items)", &["orders", "items"]),
    ] {
        assert_eq!(tables(statement).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn a_change_is_read_back_by_a_read_of_the_same_test_and_table() {
    for (rest, expected) in [
        ("tests>db SELECT 1", Some(0)),
        ("GET /a -> 200; api>db SELECT FROM users; api>db SELECT FROM orders", Some(1)),
        ("POST /b -> 201; GET /a -> 200; api>redis GET orders", Some(2)),
        ("GET /a -> 200; api>redis GET from cache", Some(1)),
        ("test b; GET /a -> 200", Some(1)),
        ("GET /a -> 200; api>db SELECT FROM users [mysql]", None),
        ("GET /a -> 200; api>db SELECT FROM users; api>db SELECT FROM orders [background]", None),
        ("pass a; test b; GET /a -> 200", None),
    ] {
        let run = format!("test a; POST /a -> 201; api>db INSERT INTO orders; {rest}");
        assert_eq!(reference(&run).read_back_after(0), expected, "{rest}");
    }
}

#[test]
fn any_read_within_twenty_steps_may_read_back_a_change_without_sql() {
    for (changes, expected) in [(19, Some(19)), (20, None)] {
        let run = format!("{} GET /a -> 200; api>db SELECT FROM users", "POST /a -> 201;".repeat(changes));
        assert_eq!(reference(&run).read_back_after(0), expected);
    }
}

#[test]
fn a_route_is_unread_if_none_of_its_successful_changes_is_read_back() {
    let run = "
        test a; POST /read -> 201; GET /read -> 200; pass a
        test b; POST /read -> 201; POST /unread -> 201; POST /refused -> 409; LPUSH jobs -> ok; pass b";
    assert_eq!(reference(run).unread_routes(), ["POST /unread"]);
}

#[test]
fn a_suite_without_points_is_in_process_or_causes_no_calls() {
    for (run, expected) in [
        ("fail a; hurried", Gap::InProcess),
        ("GET /health -> 200; LPUSH jobs -> ok", Gap::InProcess),
        ("LPUSH jobs -> ok; worker>db UPDATE jobs", Gap::InProcess),
        ("GET /health -> 200 [http2]", Gap::NoCalls),
        ("GET /a -> 200; api>db BEGIN; GET /health -> 200; LPUSH jobs -> ok", Gap::NoCalls),
    ] {
        assert_eq!(reference(run).gaps(false), [expected], "{run}");
    }
}

#[test]
fn gaps_name_what_cannot_be_checked() {
    let names = |name: &str| vec![name.to_owned()];
    let undecoded = Gap::Undecoded { caller: "api".to_owned(), callee: "db:5432".to_owned(), is_tls: true };
    let rejected = "POST /a -> error [failure in body]";
    for (run, expected) in [
        ("undecoded api>db:5432 [tls]", Some(undecoded)),
        ("fail a", Some(Gap::FailingTests(names("a")))),
        ("pass a; rerun; fail a", Some(Gap::UnrepeatableTests(names("a")))),
        ("hurried", Some(Gap::LiveSession)),
        ("POST /a -> 201 [overlapped]", Some(Gap::Overlapping(names("POST /a")))),
        ("POST /a -> 201; POST /a -> 201 [overlapped]", None),
        (&format!("{rejected}; api>db UPDATE a"), Some(Gap::FailureInBody(names("POST /a")))),
        (&format!("{rejected}; api>db UPDATE a; POST /a -> 200"), None),
        ("POST /a -> 409; api>db UPDATE a", None),
        ("GET /a -> 200 [overlapped]", None),
        (rejected, None),
    ] {
        assert_eq!(reference(&format!("GET /b -> 200; {run}")).gaps(true), Vec::from_iter(expected), "{run}");
    }
}
