//! Connections between the processes of one machine: their delays, their resets, and their requests in reports.

use super::{assert_has, expect, project};
use crate::lab::Sandbox;
use crate::require::require;

const PYTHON: &str = "/usr/bin/python3";
const COUNTER: &str = include_str!("loopback/counter.py");

const DELAY: &str = "{at: 0s, who: test, kind: {delay: {by: [60ms, 300ms], links: {shape: loopback}}}}";
const IDLE_SERVICE: &str = "  db: {command: sleep 1000}";

/// A project whose test is a shell command, in which `PY` stands for Python. `more` follows the test's service.
fn with_test(command: &str, more: &str) -> Sandbox {
    let compose = format!("services:\n  test: {{command: 'sh test.sh'}}\n{more}");
    let script = command.replace("PY", &format!("{PYTHON} -S"));
    project(&compose, &[("test.sh", &script), ("server.py", COUNTER), ("client.py", COUNTER)])
}

fn with_fault(command: &str, fault: &str) -> Sandbox {
    let fault = fault.replacen('{', "{id: stated, ", 1);
    with_test(command, &format!("x-seedstorm: {{faults: {{timeline: [{fault}]}}}}"))
}

#[test]
fn a_gate_without_other_connections_delays_a_server_that_the_test_starts() {
    if !require(PYTHON) {
        return;
    }
    let lab = with_test("PY server.py serve & PY client.py retrying", IDLE_SERVICE);
    let said = expect(&lab, 1, "gate compose.yaml --seeds 3 --no-shrink");
    assert_has(&said.out, &["one call was counted twice"]);
    expect(&with_test("PY server.py serve & PY client.py once", IDLE_SERVICE), 0, "gate compose.yaml --seeds 3");
}

#[test]
fn a_level_spares_loopback_if_services_connect() {
    if !require(PYTHON) {
        return;
    }
    let test = "PY client.py retrying & PY server.py serve & echo >/shared/used; wait %1";
    let lab = with_test(test, "");
    let services = "test: {command: bash test.sh, volumes: ['v:/shared']}, db: {command: sleep 99, volumes: ['v:/v']}";
    lab.write("compose.yaml", &format!("{{services: {{{services}}}, volumes: {{v: {{}}}}}}"));
    assert!(!expect(&lab, 0, "run compose.yaml").out.contains("loopback"));
}

#[test]
fn the_story_names_both_processes() {
    if !require(PYTHON) {
        return;
    }
    let said = expect(&with_fault("PY server.py serve & PY client.py retrying", DELAY), 1, "run compose.yaml");
    let request = "test/client.py -> test/server.py: POST /add => answer came too late";
    assert_has(&said.out, &["packets are delayed by 60ms to 300ms between the processes of test", request]);
    assert_has(&expect(&with_fault("PY client.py fork", DELAY), 1, "run compose.yaml").out, &["] -> test/client.py["]);
}

#[test]
fn threads_and_the_channels_of_runners_are_spared() {
    if !require(PYTHON) {
        return;
    }
    for test in ["PY client.py thread", "PY server.py serve org.gradle.launcher.Main & PY client.py retrying"] {
        let said = expect(&with_fault(test, DELAY), 0, "run compose.yaml");
        assert_has(&(said.out + &said.err), &["delay was planned but never took effect"]);
    }
}

#[test]
fn a_delayed_stream_stays_complete() {
    if !require(PYTHON) {
        return;
    }
    let said = expect(&with_fault("PY client.py ordered", DELAY), 0, "run compose.yaml");
    assert!(!(said.out + &said.err).contains("never took effect"));
}

#[test]
fn only_the_shape_loopback_resets_a_connection_between_processes() {
    if !require(PYTHON) {
        return;
    }
    for (settings, code, text) in [
        ("links: {shape: loopback}", 1, "ConnectionResetError"),
        ("links: {shape: loopback}, silent: true", 1, "timed out"),
        ("links: {shape: all}", 0, "HOLDS"),
    ] {
        let fault = format!("{{at: 1s, who: test, kind: {{reset: {{{settings}}}}}}}");
        let lab = with_fault("PY server.py serve & PY client.py idle", &fault);
        assert_has(&expect(&lab, code, "run compose.yaml").out, &[text]);
    }
}

#[test]
fn the_shape_is_refused_where_it_cannot_apply() {
    let lab = with_test("true", "x-seedstorm: {faults: {partition: {every: 1s, lasts: 1s, shapes: [loopback]}}}");
    assert_has(&expect(&lab, 2, "run compose.yaml").err, &["partition.shapes", "applies only to delay and reset"]);
    let lab = with_fault("true", &DELAY.replace("loopback", "loopback, flaps: 1s"));
    assert_has(&expect(&lab, 2, "run compose.yaml").err, &["takes neither"]);
    let faults = r#"{"delay": {"every": "1s", "lasts": "1s", "by": "1ms", "shapes": ["loopback"]}}"#;
    let cluster = r#""seedstorm": 1, "protocol": "raft", "nodes": 3, "run_for": "5s""#;
    lab.write("raft.json", &format!(r#"{{{cluster}, "faults": {faults}}}"#));
    assert_has(&expect(&lab, 2, "run raft.json").err, &["faults.delay.shapes", "have no sockets"]);
}

#[test]
fn a_suite_gets_delays_and_resets_on_loopback() {
    if !require(PYTHON) {
        return;
    }
    for (client, level, code, text) in [("retrying", "mild", 1, "counted twice"), ("idle", "harsh", 0, "ResetError")] {
        let lab = with_test(&format!("PY server.py serve & PY client.py {client}"), "");
        std::fs::remove_file(lab.path("compose.yaml")).unwrap();
        let said = expect(&lab, code, &format!("test --faults {level} --seeds 4 --no-shrink -- sh test.sh"));
        assert_has(&said.out, &[text]);
    }
}

#[test]
fn a_suite_reaches_a_published_port_by_each_name_of_localhost() {
    if !require(PYTHON) {
        return;
    }
    let script = "from _socket import *
for name in b'localhost', b'app.localhost':
    for family, address in (AF_INET, '127.0.0.1'), (AF_INET6, '::1'):
        client = socket(family)
        client.connect((name, 18000))
        assert client.getpeername()[:2] == (address, 18000)";
    let compose = format!("services: {{api: {{command: {PYTHON} -S server.py serve, ports: ['18000:8000']}}}}");
    let lab = project(&compose, &[("server.py", &COUNTER.replace("127.0.0.1", "")), ("names.py", script)]);
    expect(&lab, 0, &format!("test --faults none --seeds 1 -- {PYTHON} -S names.py"));
}
