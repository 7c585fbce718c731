//! Runs that go on after a crash, disk errors, catch-ups, the copies of the nodes, and the commands of an operator.

use super::{HTTP, ONE_SEED, SHORT, assert_says, cluster, run, with_store};
use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

/// A storm in which the disk of the primary is full.
const WITH_DISK_ERROR: &str = "--from 12";
const CATCH_UP: &str = "--from 3";

#[test]
fn a_crash_and_a_wrong_result_of_one_seed_are_two_findings_that_replay_and_shrink() {
    let Some(lab) = with_store("stale lock-file") else { return };
    let said = cluster(&lab, &format!("{ONE_SEED} --from 1"), &HTTP);
    assert_says(&said, 1, &["VIOLATED: linearizable", "store.lock: File exists", "1 failure in 1 seed"]);
    let [wrong_result, crash] = &["linearizable", "node0-exited-with-code-1"]
        .map(|it| format!("failures/Procfile-program-{it}-1.reproducer.json"));
    assert_says(&run(&lab, "replay", &[wrong_result]), 1, &["Replayed exactly", "linearizable"]);
    assert_says(&run(&lab, "replay", &[crash]), 1, &["Replayed exactly", "exited with code 1", "also"]);
    assert_says(&run(&lab, "shrink --out shrunk.json", &[crash]), 0, &[]);
    assert_eq!(lab.json("shrunk.json")["failure"], lab.json(crash)["scenario"]["failure"]);
}

/// Tests a primary of Redis and its replica, which has these options.
fn redis(of_replica: &str, options: &str, more: &[&str]) -> Option<ProgramOutput> {
    let (lab, line) = (Sandbox::new(), "redis-server --appendonly yes --appendfsync always --repl-diskless-sync no");
    lab.write("Procfile", &format!("a: {line} --port 7000\nb: {line} --port 7001 {of_replica}\n"));
    let line = format!("cluster --ports 7000,7001 {SHORT} {ONE_SEED} --recheck-every 0 --promise durable {options}");
    let requests = ["--put", "SET {key} {value}", "--get", "GET {key}", "--failover", "none"];
    require("redis-server").then(|| run(&lab, &line, &[&requests, more].concat()))
}

#[test]
fn a_replica_that_forgets_its_primary_has_another_copy() {
    let more = ["--local-get", "GET {key}", "--setup", "redis-cli -p 7001 replicaof 127.0.0.1 7000"];
    let Some(said) = redis("", "--from 1", &more) else { return };
    assert_says(&said, 3, &["VIOLATED: convergence", "different copies of a key", "b: (nil)"]);
}

#[test]
fn a_store_may_exit_after_an_error_of_its_disk_and_the_commands_of_its_operator_are_counted() {
    let more = ["--local-get", "GET {key}", "--operator", "redis-cli -p {port} save", "--operator", "false"];
    let Some(said) = redis("--replicaof 127.0.0.1 7000", WITH_DISK_ERROR, &more) else { return };
    let counts = ["the first --operator succeeded in", "the second --operator never succeeded"];
    assert_says(&said, 0, &[&counts[..], &["disk_full 1 1 1", "the nodes replaced or truncated a file"]].concat());
}

#[test]
fn a_local_read_that_returns_nothing_and_an_operators_request_are_refused() {
    let Some(lab) = with_store("") else { return };
    let said = cluster(&lab, ONE_SEED, &[&HTTP[..], &["--local-get", "GET /other{key}"]].concat());
    assert_says(&said, 2, &["--local-get", "too few nodes have returned a value", "GET /other"]);
    let said = cluster(&lab, ONE_SEED, &[&HTTP[..], &["--operator", "POST /snapshot"]].concat());
    assert_says(&said, 2, &["--operator", "curl -f"]);
}

#[test]
fn a_replica_is_killed_again_inside_its_catch_up() {
    let Some(said) = redis("--replicaof 127.0.0.1 7000", CATCH_UP, &["--local-get", "GET {key}"]) else { return };
    assert_says(&said, 0, &["kill 4 4 4"]);
    assert!(!said.out.contains("did not begin"), "{}", said.out);
}
