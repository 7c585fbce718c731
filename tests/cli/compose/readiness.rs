//! When an application is ready, and at which date it runs.

use std::process::Command;

use super::{assert_has, expect, log, project, timed_log};

/// Prepares itself for a while, and then listens.
const SERVER: &str = r#"use IO::Socket::INET;
$| = 1; print "creating tables\n"; sleep shift;
$server = IO::Socket::INET->new(LocalPort => 5432, Listen => 9);
push @more, IO::Socket::INET->new(LocalPort => 6000, Listen => 9) while $server->accept;"#;

fn with_server(seconds: u32, more: &str) -> crate::lab::Sandbox {
    let test = "test: {command: bash -ec 'true </dev/tcp/db/5432; echo connected'}";
    project(&format!("services:\n  db: {{command: perl db.pl {seconds}, {more}}}\n  {test}"), &[("db.pl", SERVER)])
}

#[test]
fn tests_wait_for_the_ports_that_open_without_their_help() {
    for more in ["", "healthcheck: {test: 'true', interval: 1s}"] {
        let lines = timed_log(&with_server(20, more), "--faults none");
        assert!(lines[1].1 == "test connected" && (20.0..20.5).contains(&lines[1].0), "{lines:?}");
    }
    expect(&with_server(20, "x-seedstorm: {wait_for_ports: []}"), 1, "run compose.yaml --faults none");
}

#[test]
fn a_final_test_waits_until_all_ports_are_open_again() {
    let compose = "
x-seedstorm: {run_for: 2s, faults: {timeline: [{id: k, at: 1s, lasts: 1ms, kind: {kill: {strike: between}}, who: db}]}}
services:
  db: {command: perl db.pl 20}
  test: {command: bash -ec 'true </dev/tcp/db/5432', x-seedstorm: {test: finally}}
";
    let server = format!("$metrics = IO::Socket::INET->new(LocalPort => 9000, Listen => 9); {SERVER}");
    assert_eq!(log(&project(compose, &[("db.pl", &server)]), ""), ["db creating tables"; 2]);
}

#[test]
fn a_port_that_never_opens_is_named_with_the_last_output() {
    let message = "port 5432 of db never opened: db logged: creating tables";
    assert_has(&expect(&with_server(9999, ""), 1, "run compose.yaml --faults none").out, &[message]);
    let stated = with_server(9999, "x-seedstorm: {wait_for_ports: [5432]}");
    assert_has(&expect(&stated, 2, "run compose.yaml").err, &["x-seedstorm.wait_for_ports", message]);
}

#[test]
fn health_checks_follow_the_schedule_of_docker() {
    let schedules = [
        ("test: test -e /tmp/up", 30),
        ("test: test -e /tmp/up, interval: 4s", 8),
        ("test: test -e /tmp/up, start_period: 1m", 10),
        ("test: test -e /tmp/up, start_period: 3s, start_interval: 2s, interval: 20s", 24),
        // The first attempt takes longer than the intervals of all retries.
        ("test: test -e /tmp/up || sleep 999, interval: 1s, timeout: 90s", 92),
    ];
    for (check, second) in schedules {
        let db = format!("db: {{command: sh -c 'sleep 7; touch /tmp/up; sleep 999', healthcheck: {{{check}}}}}");
        let lab = project(&format!("services:\n  {db}\n  test: {{command: echo go}}"), &[]);
        assert_eq!(timed_log(&lab, "--faults none")[0].0 as u32, second, "{check}");
    }
}

#[test]
fn the_clock_starts_when_a_mounted_certificate_is_valid() {
    let lab = project("services: {test: {command: date +%FT%R}}", &[]);
    assert_eq!(log(&lab, ""), ["test 2026-01-01T00:00"]);

    // A simulated machine makes the certificate, so that its date does not depend on the host.
    let make = "openssl req -x509 -newkey ed25519 -nodes -keyout /dev/null -subj /CN=api";
    let maker = |date: &str| {
        project(&format!("x-seedstorm: {{start_date: {date}}}\nservices: {{test: {{command: {make}}}}}"), &[])
    };
    for (name, date) in [("api.pem", "2031-05-06T07:08:09Z"), ("not-yet-valid.pem", "2045-01-01")] {
        let lines: Vec<String> = log(&maker(date), "").iter().map(|line| line.replacen("test ", "", 1)).collect();
        lab.write(name, &lines.join("\n"));
    }
    assert_eq!(log(&lab, ""), ["test 2031-05-06T07:09"]);
    let convert = "openssl x509 -in api.pem -outform der -out api.der && rm api.pem";
    assert!(Command::new("sh").args(["-c", convert]).current_dir(lab.path("")).status().unwrap().success());
    assert_eq!(log(&lab, ""), ["test 2031-05-06T07:09"]);
    assert_has(&expect(&maker("tomorrow"), 2, "run compose.yaml").err, &["x-seedstorm.start_date", "expected a date"]);
}
