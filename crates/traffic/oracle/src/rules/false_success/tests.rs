use crate::rules::judge;
use crate::tests::{Case, check, check_script, edit};

const PRICE: &str = "
    test a
    PUT /price -> 200
      api>redis DEL price
    GET /price -> 200
    pass a";
const STALE_PRICE: &str = "
    test a
    PUT /price -> 200
      api>redis DEL price [broken]
    GET /price -> 200
    fail a: the price is old";
/// The step of `STALE_PRICE` alone.
const HIDDEN_FAULT: &str = "PUT /price -> 200; api>redis DEL price [broken]";
const FOUND: &str = "false_success (a)";

#[test]
fn null_instead_of_an_object_deceives_a_test_that_goes_on() {
    let usual = "test a; PUT /price -> 200; api>db UPDATE prices; GET /price -> 200; pass a";
    let run = "test a; PUT /price -> 200 [outline 2, null]; api>db UPDATE prices [broken]; GET /price -> 200; fail a";
    check(usual, run, FOUND);
    check(usual, &edit(run, " GET /price -> 200;", ""), "partial_write");
    check(usual, &edit(run, ", null", ""), "");
    check(usual, &edit(run, " [broken]", "; api>db SELECT 1 [broken]"), "");
}

#[test]
fn a_swallowed_error_makes_a_test_fail() {
    check(
        "test a; POST /orders -> 201; api>db INSERT INTO orders; GET /orders -> 200; pass a",
        "test a
         POST /orders -> 201
           api>db INSERT INTO orders [broken]
         GET /orders -> 200
         fail a: the list is empty [at test_orders.py:7]",
        "false_success (test_orders.py:7)
         | a request reports success, but its effect is wrong
         | fault: db is unreachable from api, at INSERT INTO orders
         | answer: 201, as without the fault
         | missing: INSERT INTO orders, by api
         | waited: 5min of virtual time, but the problem remained
         | test: a
         | fails with: the list is empty
         | to be confirmed with a",
    );
}

#[test]
fn a_failure_without_a_place_is_identified_by_its_test() {
    check(PRICE, STALE_PRICE, FOUND);
}

#[test]
fn a_service_that_admits_the_error_is_correct() {
    check(PRICE, &edit(STALE_PRICE, "PUT /price -> 200", "PUT /price -> 503"), "");
}

#[test]
fn a_service_that_retries_is_correct() {
    check(PRICE, &format!("test a; {HIDDEN_FAULT}; api>redis DEL price; GET /price -> 200; pass a"), "");
}

#[test]
fn another_status_or_body_is_no_claim_of_success() {
    for answer in ["PUT /price -> 202", "PUT /price -> 200 [outline 2]"] {
        check(PRICE, &edit(STALE_PRICE, "PUT /price -> 200", answer), "");
    }
}

#[test]
fn a_usual_refusal_is_no_claim_of_success() {
    check("PUT /price -> 409", &edit(STALE_PRICE, "PUT /price -> 200", "PUT /price -> 409"), "");
}

#[test]
fn a_read_may_fall_back_to_other_data() {
    check(PRICE, "test a; GET /price -> 200; api>redis GET price [broken]; GET /price -> 200; fail a", "");
}

#[test]
fn a_test_that_fails_without_faults_is_ignored() {
    check(&edit(PRICE, "pass a", "fail a"), STALE_PRICE, "");
}

#[test]
fn a_failure_in_a_repetition_of_the_command_is_ignored() {
    check(PRICE, &edit(STALE_PRICE, "fail a", "pass a; rerun; test a; fail a"), "");
}

#[test]
fn only_the_first_three_failed_tests_are_reported() {
    let run = format!("{STALE_PRICE}; fail b; fail c; fail d");
    check(PRICE, &run, "false_success (a)\n false_success (b)\n false_success (c)");
}

#[test]
fn a_confirmation_looks_only_at_its_own_test() {
    check(PRICE, &format!("procedure confirm d; {STALE_PRICE}; fail b; fail c; fail d"), "false_success (d)");
    check(PRICE, &format!("procedure confirm b; {STALE_PRICE}; pass b"), "");
}

/// The test fails on the response itself, before it sends another request.
mod rejected_at_once {
    use super::*;

    const PAGE: &str = "test a; PUT /price -> 200 [html]; api>redis DEL price [broken]; fail a";
    const ORDER: &str = "POST /orders -> 201; api>db INSERT INTO orders; api>db SELECT FROM offers";
    const ORDER_WITHOUT_OFFERS: &str =
        "test a; POST /orders -> 201; api>db INSERT INTO orders; api>db SELECT FROM offers [broken]; fail a";

    #[test]
    fn a_page_may_show_the_error() {
        check(PRICE, PAGE, "");
    }

    #[test]
    fn a_response_that_is_no_page_may_not() {
        check(PRICE, &edit(PAGE, " [html]", ""), FOUND);
    }

    #[test]
    fn a_runner_need_not_report_the_start_of_the_test() {
        check(PRICE, &edit(PAGE, "test a; ", ""), "");
    }

    #[test]
    fn a_test_that_sends_another_request_has_believed_the_page() {
        check(PRICE, &edit(PAGE, "fail a", "GET /price -> 200; fail a; GET /other -> 200"), FOUND);
    }

    #[test]
    fn the_next_test_may_send_its_request_at_the_same_instant() {
        check(PRICE, &format!("{PAGE}; wait 0s; GET /other -> 200"), "");
    }

    #[test]
    fn a_copy_is_no_request_of_the_test() {
        check(PRICE, &edit(PAGE, "fail a", "copy -> 200; fail a"), "");
    }

    #[test]
    fn later_tests_may_fail_too() {
        check(PRICE, &format!("{PAGE}; test b; GET /price -> 200; fail b"), "");
    }

    #[test]
    fn the_failure_of_another_test_is_no_rejection() {
        check(PRICE, &edit(PAGE, "fail a", "pass a; fail b"), "false_success (b)");
    }

    #[test]
    fn of_parallel_tests_none_is_known_to_have_seen_the_page() {
        check(PRICE, &format!("test b; {PAGE}; pass b"), FOUND);
    }

    #[test]
    fn a_test_that_queries_the_database_has_believed_the_page() {
        check(PRICE, &edit(PAGE, "fail a", "tests>db SELECT FROM prices; fail a"), FOUND);
    }

    #[test]
    fn a_test_that_gets_a_callback_may_have_failed_because_of_that() {
        check(PRICE, &edit(PAGE, "fail a", "api>tests POST /hook; fail a"), FOUND);
    }

    #[test]
    fn a_failed_read_may_degrade_the_response_if_all_writes_are_committed() {
        check(ORDER, ORDER_WITHOUT_OFFERS, "");
    }

    #[test]
    fn json_must_admit_the_failure_by_its_form() {
        let with = |run: &str, members: &str| edit(run, "201", &format!("201 [members {members}]"));
        check(&with(ORDER, "ab"), &with(ORDER_WITHOUT_OFFERS, "ab"), FOUND);
        check(&with(ORDER, "ab"), &with(ORDER_WITHOUT_OFFERS, "a"), FOUND);
        check(&with(ORDER, "ab"), &with(ORDER_WITHOUT_OFFERS, "ae"), "");
    }

    #[test]
    fn a_control_run_has_no_failed_read_that_could_excuse_it() {
        let mut case = Case::new(ORDER, ORDER_WITHOUT_OFFERS);
        case.record.strikes.first = None;
        assert_eq!(judge(case.comparison()).len(), 1);
    }

    #[test]
    fn a_failed_read_may_not_lose_a_write() {
        check(ORDER, &edit(ORDER_WITHOUT_OFFERS, "api>db INSERT INTO orders; ", ""), FOUND);
    }

    #[test]
    fn a_failed_read_is_not_excused_if_the_request_has_no_visible_writes() {
        check(ORDER, &edit(ORDER_WITHOUT_OFFERS, "201", "201 [overlapped]"), FOUND);
        check("POST /orders -> 201", ORDER_WITHOUT_OFFERS, FOUND);
    }

    #[test]
    fn a_failed_write_elsewhere_is_not_excused_by_the_sql_writes() {
        for call in ["api>redis DEL orders", "api>redis LPUSH jobs", "api>queue data to port 5672"] {
            check(ORDER, &edit(ORDER_WITHOUT_OFFERS, "api>db SELECT FROM offers", call), FOUND);
        }
    }
}

/// A test has seen a server error after the step.
mod excuses {
    use super::*;

    /// Checks what happens after a step that has hidden its fault.
    #[track_caller]
    fn check_after_step(events: &str, expected: &str) {
        check(PRICE, &format!("{HIDDEN_FAULT}; {events}"), expected);
    }

    #[test]
    fn a_server_error_or_a_refused_connection_excuses_the_running_test() {
        for error in ["GET /price -> 500", "GET /price -> none", "refused"] {
            check_after_step(&format!("test a; {error}; fail a"), "");
        }
    }

    #[test]
    fn a_client_error_excuses_nothing() {
        check_after_step("test a; GET /price -> 404; fail a", FOUND);
    }

    #[test]
    fn an_error_that_also_occurs_without_faults_excuses_nothing() {
        let usual = format!("{PRICE}; GET /crash -> 500");
        check(&usual, &edit(STALE_PRICE, "fail a", "GET /crash -> 500; fail a"), FOUND);
    }

    #[test]
    fn an_error_after_the_end_of_a_test_does_not_excuse_it() {
        check_after_step("test a; fail a; refused", FOUND);
    }

    #[test]
    fn an_error_at_the_first_or_last_instant_of_a_test_excuses_it() {
        check_after_step("test a; wait 0s; refused; fail a", "");
        check_after_step("test a; refused; wait 0s; fail a", "");
    }

    #[test]
    fn an_error_that_fails_a_test_excuses_all_later_tests() {
        check_after_step("test b; refused; test c; fail c; fail b", "");
        check_after_step("test b; refused; fail b; test c; fail c; test d; fail d", "");
    }

    #[test]
    fn an_error_that_fails_no_test_excuses_no_later_test() {
        check_after_step("test b; refused; pass b; test a; fail a", FOUND);
    }

    #[test]
    fn a_test_that_begins_at_the_instant_of_the_error_is_not_a_later_one() {
        check_after_step("test b; test a; wait 0s; refused; fail b; fail a", FOUND);
    }

    #[test]
    fn an_error_excuses_the_parallel_tests_that_name_it() {
        for message in ["expected 200, got 503", "status=503.", "connection reset [outage]"] {
            let failures = format!("fail a; fail b: {message}; fail c: {message}");
            check_after_step(&format!("test a; test b; test c; GET /price -> 503; {failures}"), FOUND);
        }
    }

    #[test]
    fn another_number_does_not_name_the_error() {
        for message in ["got 15030", "got id503", "got 500"] {
            check_after_step(&format!("test a; test b; GET /price -> 503; fail b; fail a: {message}"), FOUND);
        }
    }

    #[test]
    fn an_error_that_no_test_names_excuses_the_first_that_fails() {
        check_after_step("test a; test b; refused; fail b; fail a", FOUND);
    }

    #[test]
    fn two_such_errors_excuse_two_tests() {
        check_after_step("test a; test b; test c; refused; refused; fail c; fail b; fail a", FOUND);
    }
}

#[test]
fn a_mock_in_a_local_server_may_count_a_retry() {
    let usual = "test a; PUT /price -> 200 [local]; server>db UPDATE prices; pass a";
    let broken = "test a; PUT /price -> 200 [local]; server>db UPDATE prices [broken]; fail a: called twice [mock]";
    check(usual, broken, FOUND);
    check(usual, &edit(broken, "; fail", "; server>db UPDATE prices; fail"), "");
}

#[test]
fn a_missing_write_is_a_violation_if_a_get_shows_it_in_a_stable_value() {
    let (usual, lost) = ("PUT /a -> 200; api>db UPDATE t", "PUT /a -> 200; api>db UPDATE t [broken]");
    let with_late = |late| ["| _ n=0", "200 | _ n=1", "200 200 | _ n=1", late];
    let stable = with_late("200 | _ n=1");
    check_script([usual, lost], &stable, "200 | _ n=0", "false_success");
    check_script([usual, lost], &stable, "200 | _ n=1", "");
    check_script([usual, lost], &with_late("200 | _ n=2"), "200 | _ n=0", "");
    check_script([usual, &format!("{lost}; api>db UPDATE t")], &stable, "200 | _ n=0", "");
    check_script([usual, &format!("{lost}; api>db INSERT INTO failures")], &stable, "200 | _ n=0", "");
}
