//! Services that exit, and that their restart policy starts again.

use super::{assert_has, expect, expect_with, project};

const COMPOSE: &str = "
x-seedstorm: {faults: none}
services:
  db: {command: sh db, restart: always, environment: {DB_PASSWORD: '${DB_PASSWORD}'}}
  test: {command: sleep 30}
";

/// Exits three times, with two messages.
const DB: &str = r#"echo >>/tmp/starts; n=$(wc -l </tmp/starts); sleep 7
case $n in 1 | 2) echo "fatal: <b>lost</b> entry $n of $DB_PASSWORD";; 3) echo "no lease";; *) sleep 999;; esac; exit 1"#;

#[test]
fn every_format_has_the_warning_with_its_messages_and_a_reproducer() {
    let lab = project(COMPOSE, &[("db", DB)]);
    let variables = [("DB_PASSWORD", "HIDDEN-1"), ("GITHUB_ACTIONS", "true"), ("GITHUB_STEP_SUMMARY", "summary.md")];
    let gate = "gate compose.yaml --seeds 2 --junit junit.xml --results results.json --report gate.html";
    let said = expect_with(&lab, &variables, 0, gate);
    let reproducer = "failures/compose-db-restarted-0.reproducer.json";
    let annotation = said.out.lines().chain(said.err.lines()).find(|line| line.starts_with("::warning")).unwrap();
    let files = ["junit.xml", "gate.html", "summary.md"].map(|file| lab.read(file));
    for text in [&*said.out, annotation].into_iter().chain(files.iter().map(String::as_str)) {
        assert_has(text, &["db exited 6 times in 2 of 2 seeds", "entry 1 of", "no lease", "fail_on_exit", reproducer]);
        assert!(!text.contains("HIDDEN"), "{text}");
    }
    assert!(!files[0].contains("<b>lost") && !files[1].contains("<b>lost"));
    assert_has(&lab.read("results.json"), &["fail_on_exit"]);
    let reasons = &lab.json("results.json")["scenarios"][0]["restarts"][0]["reasons"];
    assert!(reasons[0]["exits"] == 4 && reasons[1]["reproducer"] == reproducer, "{reasons}");
    assert!(!reasons.to_string().contains("HIDDEN") && !lab.read(reproducer).contains("HIDDEN"));
    assert_has(&expect_with(&lab, &variables[..1], 0, "merge results.json").out, &["db exited 6 times"]);

    for command in [&format!("replay {reproducer}"), "run compose.yaml --report run.html"] {
        assert_has(
            &expect_with(&lab, &variables[..1], 0, command).out,
            &["db exited 3 times", "no lease", "fail_on_exit"],
        );
    }
    assert_has(&lab.read("run.html"), &["<dt>warning</dt>", "no lease", ".reproducer.json"]);
}

#[test]
fn one_setting_makes_the_exit_a_violation() {
    let lab = project(
        &COMPOSE.replace("restart: always", "restart: always, x-seedstorm: {fail_on_exit: true}"),
        &[("db", DB)],
    );
    assert_has(&expect(&lab, 1, "run compose.yaml").out, &["VIOLATED: db exited with code 1", "entry 1"]);
}

#[test]
fn an_end_by_a_fault_gives_no_warning() {
    let faults = "faults: {kill: {every: 5s, down: 1s}, terminate: {every: 5s, down: 1s}}";
    let lab = project(&COMPOSE.replace("faults: none", faults), &[("db", "trap 'exit 1' TERM; sleep 999 & wait")]);
    let said = expect(&lab, 0, "run compose.yaml");
    assert!(!said.out.contains("fail_on_exit") && !lab.path("failures").exists(), "{}", said.out);
}
