//! Commands as tests.

use super::{assert_has, expect, project, timed_log};
use crate::require::require;

#[test]
fn the_exit_code_is_the_verdict_and_the_run_waits_for_it() {
    let compose =
        "x-seedstorm: {run_for: 1s}\nservices:\n  app: {command: sleep infinity}\n  check: {command: sh check}";
    let lab = project(
        &compose.replace("run_for", "test: check, run_for"),
        &[("check", "sleep 100; echo 1 is not 2; exit 4")],
    );
    let said = expect(&lab, 1, "run compose.yaml");
    assert_has(&said.out, &["VIOLATED: check: sh check", "the test exited with code 4", "last output 1 is not 2"]);
    // A service that exits with 0 is the test, if there is no other.
    let lab = project(compose, &[("check", "sleep 2")]);
    assert_has(&expect(&lab, 0, "gate compose.yaml --seeds 3 --faults none").out, &["3 3 0 check: sh check"]);
}

#[test]
fn tests_run_first_during_the_faults_and_after_the_recovery() {
    let lab = project(
        r"
x-seedstorm: {run_for: 5s}
services:
  app:
    command: sleep infinity
    x-seedstorm:
      exempt: all
      tests:
        - {command: sh -c 'sleep 2; echo first', when: first}
        - {command: [sh, -c, 'echo again; sleep 0.5'], when: repeat}
        - echo once
        - {command: echo last, when: finally}
  other: {command: sleep infinity}
",
        &[],
    );
    let lines = timed_log(&lab, "");
    let times = |text: &str| lines.iter().filter(|(_, line)| line[4..] == *text).map(|it| it.0).collect::<Vec<f64>>();
    let [first, again, once, last] = ["first", "again", "once", "last"].map(times);
    assert_eq!([first.len(), once.len(), last.len()], [1; 3], "{lines:?}");
    assert!(again.len() > 3 && first[0] <= again[0] && first[0] <= once[0], "{lines:?}");
    assert!(last[0] >= first[0] + 5.0 && last[0] > again[again.len() - 1], "{lines:?}");
}

#[test]
fn a_test_that_hangs_after_a_fault_is_a_liveness_violation() {
    let lab = project(
        r"
x-seedstorm: {run_for: 5s, faults: {kill: {every: 1s, down: 10ms}}, test_timeout: 20s}
services:
  app:
    command: sh -c 'mkdir /tmp/lock || touch /tmp/stuck; exec sleep infinity'
    x-seedstorm:
      tests: [{command: sh wait, when: eventually}]
",
        &[("wait", "while [ -e /tmp/stuck ]; do sleep 1; done")],
    );
    assert_has(&expect(&lab, 3, "run compose.yaml").out, &["VIOLATED: app: sh wait", "did not end within 20s"]);
}

#[test]
fn tests_wait_for_a_reported_set_up_and_for_services_that_start_late() {
    let app = ("app", r#"sleep 9; touch /tmp/up; echo '{"seedstorm": {"ready": true}}'; exec sleep infinity"#);
    let compose = "services:\n  app:\n    command: sh app\n    x-seedstorm: {tests: [test -e /tmp/up]}\n";
    expect(&project(compose, &[app]), 0, "run compose.yaml --faults none");
    let late = "    healthcheck: {test: test -e /tmp/up}\n    depends_on: {smoke: {condition: service_completed_successfully}}\n  \
                smoke: {command: sleep 1, x-seedstorm: {test: first}}";
    let silent = ("app", "sleep 9; touch /tmp/up; exec sleep infinity");
    expect(&project(&format!("{compose}{late}"), &[silent]), 0, "run compose.yaml --faults none");
}

#[test]
fn a_guessed_role_is_named_and_can_be_forbidden() {
    let compose = "services:\n  integration: {command: sleep 30}\n  api: {command: sleep 3}";
    let said = expect(&project(&compose.replace("api", "setup"), &[]), 0, "gate compose.yaml --seeds 1");
    assert_has(
        &said.err,
        &["integration exits with 0, so it is treated as a test", "setup exits with 0 and has the name of a job"],
    );
    let forbidden = compose.replace("sleep 3}", "sleep 3, x-seedstorm: {job: false}}");
    assert_has(&expect(&project(&forbidden, &[]), 1, "run compose.yaml").out, &["api exited with code 0"]);
}

/// A server that accepts connections on port 80, and a client that fails unless it can connect to `$1`.
const LISTEN: &str = "exec nc -lk 80";
const CONNECT: &str = "for attempt in 1 2 3; do nc -z $1 80 && exit; sleep 0.1; done; exit 1";

#[test]
fn a_name_that_makes_a_job_of_the_only_test_is_pointed_out() {
    let compose = "services:\n  db: {command: sleep infinity}\n  create-orders: {command: sleep 3}";
    let said = expect(&project(compose, &[]), 5, "gate compose.yaml --seeds 2");
    assert_has(
        &said.err,
        &["create-orders exits with 0 and has the name of a job", "give it the setting `test: once`"],
    );
    let stated = compose.replace("sleep 3}", "sleep 3, x-seedstorm: {test: once}}");
    let said = expect(&project(&stated, &[]), 0, "gate compose.yaml --seeds 2 --faults none");
    assert!(said.out.contains("create-orders: sleep 3") && !said.err.contains("treated as"), "{}", said.err);
}

#[test]
fn a_server_with_the_name_of_a_test_is_a_server() {
    if !require("nc") {
        return;
    }
    let files = [("listen", LISTEN), ("connect", CONNECT)];
    let servers = "services:\n  db-test: {command: sh listen}\n  cache_test: {command: sh listen}\n";
    for others in [
        "  test: {command: sh connect db-test}",
        "  api-tests: {command: sh connect cache_test}",
        "  orders: {command: sh connect db-test}",
        // It cannot start while `db-test` is taken for a test, which starts later.
        "  api: {command: sh -c 'sh connect db-test && sh listen'}\n  e2e: {command: sh connect api}",
        "  api: {command: sh -c 'sh connect db-test && sh listen'}\n  slow-test: {command: sh -c 'sleep 70; sh connect api'}",
    ] {
        let said = expect(&project(&format!("{servers}{others}"), &files), 0, "run compose.yaml --faults none");
        assert_has(&said.err, &["db-test has the name of a test, but it listens", "cache_test has the name of a test"]);
        assert!(said.out.contains("sh connect") && !said.out.contains("db-test: sh listen"), "{}", said.out);
    }
    let failing = format!("{servers}  test: {{command: sh -c 'sh connect db-test && exit 7'}}");
    assert_has(&expect(&project(&failing, &files), 1, "run compose.yaml").out, &["the test exited with code 7"]);
}

#[test]
fn a_test_that_hangs_is_not_taken_for_a_server() {
    if !require("nc") {
        return;
    }
    for services in [
        "  api-test: {command: sh listen}",
        "  api-test: {command: sleep infinity}\n  test: {command: 'true'}",
        "  api-tests: {command: sh listen}\n  test: {command: 'true'}",
        "  api-test: {command: sh listen}\n  test: {command: 'true'}\nx-seedstorm: {test: [test, api-test]}",
    ] {
        let said = expect(&project(&format!("services:\n{services}"), &[("listen", LISTEN)]), 2, "run compose.yaml");
        assert_has(&said.err, &["the test did not end within", "make `api-test"]);
    }
    let said = expect(&project("services:\n  api-tests: {command: 'true'}", &[]), 0, "run compose.yaml");
    assert_has(&said.err, &["api-tests is treated as a test because of its name"]);
}
