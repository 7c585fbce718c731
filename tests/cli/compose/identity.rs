//! Which failures count as the same one: in findings, in shrinking, in a replay and in the corpus.

use serde_json::{Value, json};

use super::{assert_has, expect, project};
use crate::lab::Sandbox;
use crate::require::require;

/// Shell commands that draw a number from the seed, and a coin from that number.
const DRAW: &str = "n=$(od -An -N2 -tu2 /dev/urandom | tr -d ' '); coin=$((n % 2))";

/// A counter without persistence.
const SERVER: &str = r#"import socket
s = socket.create_server(("", 8080))
n = 0
while True:
    c, _ = s.accept()
    n += 1
    try: c.send(b"%d" % n)
    except OSError: pass
    c.close()
"#;

const CLIENT: &str = r#"import socket, time
last, lost, slow = 0, False, False
for _ in range(12):
    start = time.time()
    try:
        n = int(socket.create_connection(("db", 8080), 5).recv(9))
        lost, last = lost or n <= last, n
    except (OSError, ValueError): pass
    slow |= time.time() - start > 0.3
    time.sleep(0.2)
assert not lost, f"counter went back to {last}"
assert not slow, "slow answer"
"#;

/// The kill fails the first assertion, and the pause alone would fail the second.
const KILL_AND_PAUSE: &str = "
services:
  db: {command: /usr/bin/python3 -S server.py}
  test: {command: /usr/bin/python3 -S client.py, depends_on: [db]}
x-seedstorm:
  faults:
    timeline:
      - {id: k, who: db, kind: {kill: {}}, at: 500ms, lasts: 10ms}
      - {id: p, who: db, kind: {pause: {}}, at: 900ms, lasts: 800ms}
";

fn findings(results: &Value) -> &[Value] {
    results["scenarios"][0]["findings"].as_array().unwrap()
}

#[test]
fn each_reason_of_a_test_is_one_finding_with_its_own_files() {
    let script = format!("{DRAW}; [ $coin = 0 ] && echo \"lost $n orders\" || echo \"order '$n' is late\"; exit 1");
    let lab = project("services: {test: {command: sh test}}", &[("test", &script)]);
    let said = expect(&lab, 1, "gate compose.yaml --seeds 12 --no-shrink --junit junit.xml");
    assert_eq!(said.out.matches("VIOLATED: test: sh test").count(), 2, "{}", said.out);
    assert_eq!(lab.files_in("failures").len(), 4, "a reproducer and a report for each");
    let junit = lab.read("junit.xml");
    assert_eq!(junit.matches("replay it:").count(), 2, "{junit}");
    assert!(![said.out, said.err, junit].concat().contains("seedstorm.cause"));

    for shard in 1..=2 {
        expect(&lab, 1, &format!("gate compose.yaml --seeds 12 --no-shrink --shard {shard}/2 --results {shard}.json"));
    }
    assert_eq!(findings(&expect(&lab, 1, "merge 1.json 2.json --json").json()).len(), 2);
}

#[test]
fn exits_differ_by_service_and_status_but_not_by_replica() {
    let count = |services: &str, end: &str| {
        let compose = format!("x-seedstorm: {{run_for: 20s, faults: {{}}}}\nservices: {{{services}}}");
        // The time after which the service ends decides which replica is first. It is after the boot.
        let lab = project(&compose, &[("db", &format!("sleep 8; {DRAW}; sleep 1.$n; {end}"))]);
        findings(&expect(&lab, 1, "gate compose.yaml --seeds 12 --no-shrink --no-reports --json").json()).len()
    };
    assert_eq!(count("db: {command: sh db, deploy: {replicas: 3}}", "exit 1"), 1);
    assert_eq!(count("db1: {command: sh db}, db2: {command: sh db}", "exit 1"), 2);
    assert_eq!(count("db: {command: sh db, init: true}", "[ $coin = 0 ] && kill -SEGV $$; exit 1"), 2);
}

#[test]
fn exits_differ_by_their_message_but_not_by_its_numbers_or_the_log() {
    let count = |end: &str| {
        let compose = "x-seedstorm: {run_for: 20s, faults: {}}\nservices: {db: {command: sh db}}";
        let lab =
            project(compose, &[("db", &format!("sleep 8; {DRAW}; part=log; [ $coin = 0 ] || part=index; {end}"))]);
        findings(&expect(&lab, 1, "gate compose.yaml --seeds 8 --no-shrink --no-reports --json").json()).len()
    };
    assert_eq!(count("echo $(date) the $part lacks entry $n; exit 1"), 2);
    assert_eq!(count("echo reading the $part; echo entry $n is lost; exit 1"), 1);
    assert_eq!(count("for i in 1 2; do echo reading the $part; sleep 1; done; exit 1"), 1);
}

#[test]
fn an_assertion_is_one_finding_with_and_without_details() {
    let report = r#"echo "{\"seedstorm\": {\"always\": \"sums agree\", \"condition\": false$details}}""#;
    let script = format!(r#"{DRAW}; [ $coin = 0 ] && details=', "details": '$n; {report}"#);
    let lab = project("services: {test: {command: sh test}}", &[("test", &script)]);
    assert_eq!(findings(&expect(&lab, 1, "gate compose.yaml --seeds 8 --no-shrink --json").json()).len(), 1);
}

/// A project with a reproducer of the first assertion in `corpus/r.json`.
fn with_reproducer() -> Option<Sandbox> {
    if !require("/usr/bin/python3") {
        return None;
    }
    let lab = project(KILL_AND_PAUSE, &[("server.py", SERVER), ("client.py", CLIENT)]);
    std::fs::create_dir(lab.path("corpus")).unwrap();
    assert_has(&expect(&lab, 1, "run compose.yaml --out corpus/r.json").out, &["counter went back"]);
    Some(lab)
}

#[test]
fn shrinking_keeps_the_assertion() {
    let Some(lab) = with_reproducer() else { return };
    let said = lab.run(&["shrink", "corpus/r.json", "--budget", "30", "--no-report", "--out", "small.json"]);
    assert!([0, 6].contains(&said.code), "{}{}", said.out, said.err);
    assert_has(&expect(&lab, 1, "run small.json").out, &["counter went back"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_stored_failure_is_recognized_after_an_edit_and_told_from_another() {
    let Some(lab) = with_reproducer() else { return };
    let state = || expect(&lab, 1, "gate --corpus corpus --json").json()["corpus"][0]["now"]["state"].clone();
    lab.write("client.py", &format!("# A new first line.\n{CLIENT}"));
    assert_eq!(state(), "broken");
    expect(&lab, 1, "replay corpus/r.json");

    lab.write("client.py", &CLIENT.replace("assert not lost", "# assert not lost"));
    let stale =
        ["another failure comes first", "with another assertion or error", "0 of 1 corpus case failed, 1 stale"];
    assert_has(&expect(&lab, 0, "gate --corpus corpus").out, &stale);
    assert_has(&expect(&lab, 4, "replay corpus/r.json --nearby 2").out, &["NOT REPRODUCED"]);

    // Version 0.4 did not store which assertion had failed.
    let mut stored = lab.json("corpus/r.json");
    stored["verdict"]["evidence"]["kind"] = json!("the test exited with code 1");
    stored["verdict"]["evidence"]["values"] = json!([["last output", "AssertionError: counter went back to 9"]]);
    lab.write("corpus/r.json", &stored.to_string());
    assert_eq!(state(), "broken");
}
