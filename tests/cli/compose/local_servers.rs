//! Suites that start their server themselves.

use super::calls::{PYTHON, TEST, check_pair};
use super::{assert_has, expect, project};
use crate::lab::Sandbox;
use crate::require::require;

fn notes(mode: &str) -> Option<Sandbox> {
    let compose = format!(
        "services:
  redis: {{command: redis-server --protected-mode no}}
  test: {{command: {PYTHON} -m unittest notes, environment: {{MODE: {mode}, FIXED: '${{FIXED:-}}'}}}}"
    );
    let files = [("notes.py", include_str!("local_servers/notes.py"))];
    (require(PYTHON) && require("redis-server")).then(|| project(&compose, &files))
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn only_the_calls_of_requests_are_broken_if_each_test_starts_a_server_in_its_process() {
    let Some(lab) = notes("thread") else { return };
    let report = check_pair(&lab, &["false_success PUT /notes/#"]);
    assert_has(&report, &["3 of 3 injection points", "lost_work, no_recovery and no_answer do not apply"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_server_that_the_tests_fork_needs_no_option() {
    let Some(lab) = notes("child") else { return };
    check_pair(&lab, &["false_success PUT /notes/#"]);
}

#[test]
fn tests_in_a_running_container_reach_a_local_server() {
    let Some(lab) = notes("running") else { return };
    let server = format!("{PYTHON} -c 'import notes, socket; notes.serve(socket.create_server((str(), 80)))'");
    let api = format!("  api: {{command: \"{server}\", environment: {{MODE: running}}}}");
    lab.write("compose.yaml", &format!("services:\n  redis: {{command: redis-server --protected-mode no}}\n{api}"));
    let report = expect(&lab, 1, &format!("{TEST} --exec api -- {PYTHON} -m unittest notes")).out;
    assert_has(&report, &["VIOLATED: false_success in PUT /notes/#"]);
}

#[test]
fn a_replaced_database_and_tls_on_loopback_are_named() {
    let Some(lab) = notes("mock") else { return };
    assert_has(&expect(&lab, 5, TEST).out, &["to replace its database", "reaches localhost over TLS"]);
}
