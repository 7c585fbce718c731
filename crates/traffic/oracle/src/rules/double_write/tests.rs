use crate::tests::{check, edit};

/// A gateway passes the request on to a service, which commits `writes`.
fn order(writes: &str) -> String {
    format!("POST /orders -> 201; {writes}; api>shop POST /orders")
}

/// The gateway does not get the reply, and tries again.
fn retried_order(first: &str, second: &str) -> String {
    let lost_reply = "api>shop POST /orders -> 201 [broken]";
    format!("fault lost_reply; POST /orders -> 201; {first}; {lost_reply}; {second}; api>shop POST /orders")
}

const INSERT: &str = "shop>db INSERT INTO orders";
const INSERT_AND_UPDATE: &str = "shop>db INSERT INTO orders; shop>db UPDATE stock";
const FINDING: &str = "
    double_write
    | one request takes effect twice
    | fault: a reply from shop to api is lost, at POST /orders
    | answer: 201, as without the fault
    | repeated: INSERT INTO orders, by shop";

#[test]
fn a_retry_repeats_all_writes_of_a_service() {
    let expected = format!("{FINDING}\n | repeated: UPDATE stock, by shop");
    check(&order(INSERT_AND_UPDATE), &retried_order(INSERT_AND_UPDATE, INSERT_AND_UPDATE), &expected);
}

#[test]
fn a_service_that_recognises_the_retry_is_correct() {
    check(&order(INSERT), &retried_order(INSERT, "shop>db INSERT INTO orders [empty]"), "");
}

#[test]
fn a_service_may_log_each_attempt() {
    let log = "shop>db INSERT INTO attempts";
    let writes = format!("{log}; {INSERT}");
    check(&order(&writes), &retried_order(&writes, log), "");
}

#[test]
fn each_service_is_checked_separately() {
    let writes = format!("api>db INSERT INTO requests; {INSERT}");
    check(&order(&writes), &retried_order(&writes, INSERT), "double_write");
}

#[test]
fn the_first_service_with_repeated_writes_is_reported() {
    let writes = format!("{INSERT}; mailer>db INSERT INTO mails");
    check(&order(&writes), &retried_order(&writes, &writes), FINDING);
}

#[test]
fn a_statement_may_be_committed_as_often_as_usual() {
    let twice = format!("{INSERT}; {INSERT}");
    check(&order(&twice), &retried_order(INSERT, INSERT), "");
    check(&order(&twice), &retried_order(&twice, INSERT), "double_write");
}

#[test]
fn writes_that_add_no_rows_may_be_repeated() {
    let replaces_rows = "shop>db DELETE FROM orders; shop>db INSERT INTO orders";
    for writes in ["shop>db UPDATE orders", "shop>db REPLACE INTO orders", replaces_rows] {
        check(&order(writes), &retried_order(writes, writes), "");
    }
}

#[test]
fn a_second_run_that_removes_the_first_ones_row_leaves_no_more() {
    for removal in ["shop>db DELETE FROM orders", "shop>db UPDATE orders SET deleted = ?"] {
        let first = format!("{removal} [empty]; {INSERT}");
        check(&order(&first), &retried_order(&first, &format!("{removal}; {INSERT}")), "");
    }
    let second = format!("api>db DELETE FROM sessions; {INSERT}");
    check(&order(INSERT), &retried_order(INSERT, &second), "double_write");
}

#[test]
fn a_function_may_have_removed_the_first_row() {
    let writes = format!("shop>db SELECT clear(?) [opaque]; {INSERT}");
    check(&(order(&writes) + "; GET /orders -> 200"), &retried_order(&writes, &writes), "");
    check(&order(&writes), &retried_order(&writes, &writes), "double_write");
}

#[test]
fn a_request_that_overlaps_with_another_is_not_checked() {
    let run = edit(&retried_order(INSERT, INSERT), "201; shop", "201 [overlapped]; shop");
    check(&order(INSERT), &run, "");
}

mod pushes {
    use super::*;

    const JOB: &str = "POST /jobs -> 202; api>redis LPUSH jobs";
    const RESENT_JOB: &str = "
        fault lost_reply
        POST /jobs -> 202
          api>redis LPUSH jobs -> ok [broken]
          api>redis LPUSH jobs [resent]";
    const LOST_REPLY: &str = "
        double_write
        | one request takes effect twice
        | fault: a reply from redis to api is lost, at LPUSH jobs
        | answer: 202, as without the fault";
    const ADD: &str = "worker>db UPDATE sums SET total = total + ? [background]";
    const MARK: &str = "worker>db UPDATE jobs SET done = ? [background]";

    /// The consumer commits `first` for the first message, and `second` for the repeated one.
    #[track_caller]
    fn check_consumer(first: &str, second: &str, expected: &str) {
        check(&format!("{JOB}; {first}"), &format!("{RESENT_JOB}; {first}; {second}"), expected);
    }

    #[test]
    fn a_client_sends_an_executed_push_again() {
        let resent = "| resent: LPUSH jobs, with the same value, although it had been executed";
        check(JOB, RESENT_JOB, &format!("{LOST_REPLY}\n {resent}"));
    }

    #[test]
    fn a_client_that_reports_the_error_is_correct() {
        check(JOB, "fault lost_reply; POST /jobs -> 503; api>redis LPUSH jobs -> ok [broken]", "");
    }

    #[test]
    fn a_push_of_the_test_itself_has_no_answer_to_report() {
        check(
            "LPUSH jobs -> ok",
            "fault lost_reply; procedure in_process; test a; LPUSH jobs -> ok [broken]; api>redis LPUSH jobs [resent]",
            "double_write
             | one request takes effect twice
             | fault: a reply from redis to tests is lost, at LPUSH jobs
             | test: a
             | resent: LPUSH jobs, with the same value, although it had been executed",
        );
    }

    #[test]
    fn repeated_statements_are_the_better_evidence() {
        let insert = "worker>db INSERT INTO mails [background]";
        check_consumer(insert, insert, &format!("{LOST_REPLY}\n | repeated: INSERT INTO mails, by worker"));
    }

    #[test]
    fn a_push_may_be_repeated_after_other_faults() {
        for fault in ["kill", "outage", "silence"] {
            check(JOB, &edit(RESENT_JOB, "lost_reply", fault), "");
        }
    }

    #[test]
    fn a_route_that_always_pushes_a_value_twice_is_not_checked() {
        check(&format!("{JOB}; api>redis LPUSH jobs"), RESENT_JOB, "");
    }

    #[test]
    fn the_relay_of_an_outbox_may_repeat_a_push() {
        let relay = "
            fault lost_reply
            POST /jobs -> 202
              api>redis LPUSH jobs [value 2]
              relay>redis LPUSH jobs -> ok [background, broken]
              relay>redis LPUSH jobs [background, resent]";
        check(JOB, relay, "");
        check(&format!("{JOB}; {ADD}"), &format!("{relay}; {ADD}; {ADD}"), "double_write");
    }

    #[test]
    fn a_push_that_the_answer_has_waited_for_is_no_relay() {
        check(JOB, &edit(RESENT_JOB, "[resent]", "[resent, background]"), "double_write");
    }

    #[test]
    fn a_push_whose_first_execution_is_not_in_the_step_is_no_relay() {
        let run = "fault lost_reply; POST /jobs -> 202; api>redis LPUSH jobs [broken]; GET /jobs -> 200";
        check(JOB, &format!("{run}; api>redis LPUSH jobs [resent]"), "double_write");
    }

    #[test]
    fn a_write_before_the_answer_is_not_one_of_the_consumer() {
        check_consumer("api>db UPDATE users SET seen = ?", "", "double_write");
        check_consumer(&format!("api>db UPDATE users SET seen = ?; {ADD}"), ADD, "double_write");
    }

    #[test]
    fn a_consumer_that_recognises_the_second_message_is_correct() {
        check_consumer(ADD, "", "");
        check_consumer(&format!("{ADD}; {MARK}"), ADD, "");
    }

    #[test]
    fn one_accumulating_write_among_the_repeated_ones_is_enough() {
        let both = format!("{ADD}; {MARK}");
        check_consumer(&both, &both, "double_write");
    }

    #[test]
    fn a_consumer_may_set_a_value_twice_but_not_add_to_it() {
        for (assignment, expected) in [
            ("total = total + ?", "double_write"),
            ("total = total - ?", "double_write"),
            ("total = sums.total + ?", "double_write"),
            ("total = (total + ?)", "double_write"),
            ("done = ?,total = total + ?", "double_write"),
            ("total = ? + total", "double_write"),
            ("total = COALESCE(total, ?) + ?", "double_write"),
            ("total = ?", ""),
            ("total = price + ?", ""),
            ("total = total WHERE id = ?", ""),
            ("done = total < total + ?", ""),
        ] {
            let write = format!("worker>db UPDATE sums SET {assignment} [background]");
            check_consumer(&write, &write, expected);
        }
    }
}
