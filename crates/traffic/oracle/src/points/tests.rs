use super::points;
use crate::results::PointResult;
use crate::tests::reference;

const POST: &str = "POST /orders -> 201";
/// Two routes that only read make the same call, so it is common.
const RATE_LIMITER: &str = "GET /a -> 200; api>redis INCR hits; GET /b -> 200; api>redis INCR hits";
const BURST: &str = "api>queue data to port 5672";

fn results(run: &str) -> Vec<PointResult> {
    points(&reference(run)).iter().map(|point| point.result()).collect()
}

fn calls(run: &str) -> Vec<String> {
    results(run).into_iter().map(|point| point.call).collect()
}

fn routes(run: &str) -> Vec<String> {
    results(run).into_iter().map(|point| point.route).collect()
}

/// The positions of the steps in which the first point is broken, the best first.
fn occurrences(run: &str) -> Vec<usize> {
    points(&reference(run))[0].occurrences.iter().map(|occurrence| occurrence.index).collect()
}

#[track_caller]
fn check_work(rows: &[(&str, bool)]) {
    for (run, expected) in rows {
        assert_eq!(points(&reference(run))[0].does_work, *expected, "{run}");
    }
}

#[test]
fn a_point_names_its_route_and_its_call() {
    let expected = PointResult {
        route: "GET /users".to_owned(),
        status: "404".to_owned(),
        caller: "api".to_owned(),
        callee: "db".to_owned(),
        call: "SELECT FROM users".to_owned(),
        is_empty: true,
        is_write: false,
        attempts: Vec::new(),
    };
    assert_eq!(results("GET /users -> 404; api>db SELECT FROM users [empty]"), [expected]);
}

#[test]
fn a_change_gets_its_read_broken_again_after_a_commit() {
    let read = "api>db SELECT FROM a [uncommitted]";
    let twice = ["SELECT FROM a", "COMMIT", "SELECT FROM a (call 2)"];
    assert_eq!(calls(&format!("{POST}; {read}; {read}; api>db COMMIT; {read}; api>db BEGIN; {read}")), twice);
    assert_eq!(calls(&format!("GET /a -> 200; {read}; api>db COMMIT; {read}")), twice[..2]);
}

#[test]
fn points_are_in_the_order_of_the_run() {
    let run = "POST /z -> 201; api>db UPDATE z; api>db SELECT FROM y; POST /a -> 201; api>db INSERT INTO a";
    assert_eq!(calls(run), ["UPDATE z", "SELECT FROM y", "INSERT INTO a"]);
}

#[test]
fn calls_are_one_point_unless_the_route_the_status_the_link_or_the_result_differs() {
    for (second, count) in [
        ("POST /orders -> 201; api>db UPDATE a", 1),
        ("POST /orders -> 201; api.2>db.2 UPDATE a", 1),
        ("POST /items -> 201; api>db UPDATE a", 2),
        ("POST /orders -> 200; api>db UPDATE a", 2),
        ("POST /orders -> 201; worker>db UPDATE a", 2),
        ("POST /orders -> 201; api>archive UPDATE a", 2),
        ("POST /orders -> 201; api>db UPDATE a [empty]", 2),
    ] {
        assert_eq!(calls(&format!("{POST}; api>db UPDATE a; {second}")).len(), count, "{second}");
    }
}

#[test]
fn a_step_without_an_answer_has_no_points() {
    for (answer, count) in [("pending", 0), ("none", 0), ("500", 1)] {
        assert_eq!(calls(&format!("POST /orders -> {answer}; api>db UPDATE a")).len(), count, "{answer}");
    }
}

#[test]
fn setup_calls_and_calls_without_a_reply_are_no_points() {
    assert_eq!(
        calls(&format!("{POST}; api>db BEGIN; api>db UPDATE a -> none; api>db UPDATE b -> error")),
        ["UPDATE b"]
    );
}

#[test]
fn a_write_that_does_work_is_broken_twice() {
    assert_eq!(calls(&format!("{POST}; {}", "api>db UPDATE a;".repeat(3))), ["UPDATE a", "UPDATE a (call 2)"]);
}

#[test]
fn any_other_call_is_broken_once() {
    for (request, call) in [
        (POST, "api>db SELECT 1 [uncommitted];"),
        (POST, "worker>db SELECT 1 [background];"),
        ("GET /orders -> 200", "api>db UPDATE a;"),
    ] {
        assert_eq!(calls(&format!("{request}; {}", call.repeat(3))).len(), 1, "{call}");
    }
}

#[test]
fn the_first_hundred_bursts_are_points_even_without_a_reply() {
    assert_eq!(calls(&format!("{POST}; {}", format!("{BURST} -> none;").repeat(101))).len(), 100);
}

#[test]
fn a_burst_of_a_timer_is_a_point_only_soon_after_a_change() {
    let timer = format!("idle; {BURST}");
    for (request, delay, idle, count) in [
        (POST, "30ms", timer.as_str(), 1),
        (POST, "31ms", &timer, 0),
        (POST, "31ms", "", 1),
        ("GET /orders -> 200", "1ms", &timer, 0),
        ("GET /orders -> 200", "1ms", "", 1),
    ] {
        let run = format!("{request}; wait {delay}; {BURST} [background]; {idle}");
        assert_eq!(calls(&run).len(), count, "{run}");
    }
}

#[test]
fn of_the_calls_sent_before_the_step_only_a_pop_that_finds_work_is_a_point() {
    for (call, count) in [("BRPOP jobs [early]", 1), ("BRPOP jobs [early, empty]", 0), ("GET jobs [early]", 0)] {
        assert_eq!(calls(&format!("{POST}; worker>redis {call}")).len(), count, "{call}");
    }
}

#[test]
fn a_call_sent_before_the_step_does_not_use_up_the_point() {
    assert_eq!(calls(&format!("{POST}; api>db SELECT 1 [early]; api>db SELECT 1")), ["SELECT 1"]);
}

#[test]
fn writes_bursts_and_background_calls_do_the_work_of_a_change() {
    check_work(&[
        ("POST /orders -> 201; api>db UPDATE a", true),
        ("POST /orders -> 201; api>queue data to port 5672", true),
        ("POST /orders -> 201; worker>db SELECT 1 [background]", true),
        ("POST /orders -> 201; api>db SELECT 1", false),
    ]);
}

#[test]
fn a_read_or_a_failed_request_has_no_work() {
    check_work(&[("GET /orders -> 200; api>db UPDATE a", false), ("POST /orders -> 409; api>db UPDATE a", false)]);
}

#[test]
fn a_call_that_reads_also_make_does_no_work_before_the_answer() {
    check_work(&[
        (&format!("{POST}; api>redis INCR hits; {RATE_LIMITER}"), false),
        (&format!("{POST}; api>redis INCR hits [background]; {RATE_LIMITER}"), true),
    ]);
}

#[test]
fn a_call_that_a_timer_also_makes_does_no_work_after_the_answer() {
    check_work(&[
        (&format!("{POST}; api>db UPDATE a [background]; idle; api>db UPDATE a"), false),
        (&format!("{POST}; api>db UPDATE a; idle; api>db UPDATE a"), true),
    ]);
}

#[test]
fn a_burst_does_work_although_others_look_the_same() {
    check_work(&[
        (&format!("{POST}; {BURST}; GET /a -> 200; {BURST}; GET /b -> 200; {BURST}"), true),
        (&format!("{POST}; {BURST} [background]; idle; {BURST}"), true),
    ]);
}

#[test]
fn the_first_three_equally_good_occurrences_are_kept() {
    assert_eq!(occurrences(&format!("test a; {POST}; api>db UPDATE a; pass a;").repeat(4)), [0, 1, 2]);
}

#[test]
fn the_occurrence_that_is_read_back_soonest_is_best() {
    let run = "
        test never;  POST /orders -> 201; api>db UPDATE a; pass never
        test later;  POST /orders -> 201; api>db UPDATE a; POST /other -> 201; GET /orders -> 200; pass later
        test never2; POST /orders -> 201; api>db UPDATE a; pass never2
        test next;   POST /orders -> 201; api>db UPDATE a; GET /orders -> 200; pass next";
    assert_eq!(occurrences(run), [5, 1, 0]);
}

#[test]
fn an_occurrence_in_a_failing_test_is_worse_than_an_overlapping_one_and_both_are_worse_than_an_unread_one() {
    let run = "
        test a; test other; POST /orders -> 201; api>db UPDATE a; GET /orders -> 200; fail a; pass other
        test b; POST /orders -> 201 [overlapped]; api>db UPDATE a; GET /orders -> 200; pass b
        POST /orders -> 201; api>db UPDATE a";
    assert_eq!(occurrences(run), [4, 2, 0]);
}

#[test]
fn a_call_that_does_work_is_broken_under_every_route() {
    let run = ["/a", "/b", "/c"].map(|path| format!("POST {path} -> 201; api>db UPDATE a;")).concat();
    assert_eq!(routes(&run), ["POST /a", "POST /b", "POST /c"]);
}

/// The routes under which the query for the session is broken, if each of these requests makes it in its own test.
fn routes_of_session_query(requests: [&str; 3]) -> Vec<String> {
    let in_test = |(number, requests): (usize, &&str)| {
        let (first, rest) = requests.split_once(';').unwrap_or((requests, ""));
        format!("test t{number}; {first}; api>db SELECT FROM sessions; {rest}; pass t{number};")
    };
    routes(&requests.iter().enumerate().map(in_test).collect::<String>())
}

#[test]
fn an_incidental_call_is_broken_under_the_first_two_routes() {
    assert_eq!(routes_of_session_query(["GET /c -> 200", "GET /b -> 200", "GET /a -> 200"]), ["GET /c", "GET /b"]);
}

#[test]
fn each_incidental_call_has_its_own_limit() {
    let run = ["/a", "/b", "/c"].map(|path| format!("GET {path} -> 200; api>db SELECT 1; api>db SELECT 2;")).concat();
    assert_eq!(routes(&run), ["GET /a", "GET /a", "GET /b", "GET /b"]);
}

#[test]
fn an_incidental_call_prefers_success_then_changes_then_changes_that_are_read_back() {
    for (requests, expected) in [
        (["POST /a -> 409", "GET /b -> 200", "GET /c -> 200"], ["GET /b", "GET /c"]),
        (["GET /a -> 200", "POST /b -> 201", "POST /c -> 201"], ["POST /b", "POST /c"]),
        (["POST /a -> 201", "POST /b -> 201", "POST /c -> 201; GET /c -> 200"], ["POST /a", "POST /c"]),
    ] {
        assert_eq!(routes_of_session_query(requests), expected);
    }
}

#[test]
fn an_incidental_call_does_not_prefer_a_change_that_is_read_back_sooner() {
    let requests = [
        "POST /a -> 201; PUT /a -> 200; GET /a -> 200",
        "POST /b -> 201; GET /b -> 200",
        "POST /c -> 201; GET /c -> 200",
    ];
    assert_eq!(routes_of_session_query(requests), ["POST /a", "POST /b"]);
}

#[test]
fn the_best_occurrence_decides_which_routes_keep_an_incidental_call() {
    let run = "
        test a; POST /a -> 201; api>db SELECT 1; POST /b -> 201; api>db SELECT 1; pass a
        test b; POST /c -> 201; api>db SELECT 1; pass b
        test c; POST /c -> 201; api>db SELECT 1; GET /c -> 200; pass c";
    assert_eq!(routes(run), ["POST /a", "POST /c"]);
}
