//! `seedstorm cluster`, on the small store in `cluster/store.c`. Without a C compiler the tests are skipped.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod bad_input;
mod connections;
mod costs;
pub(crate) mod databases;
mod drivers;
mod files;
mod following;
mod leaders;
mod logins;
mod lost_writes;
mod machines;
mod objects;
mod rehearsal;
mod sharing;
mod storms;
mod verdicts;
pub(crate) mod wrong_results;

use serde_json::json;

use crate::lab::{ProgramOutput, Sandbox};
use crate::programs::compile;

const PORTS: &str = "--ports 7000,7001,7002";
const HTTP: [&str; 4] = ["--put", "PUT /{key} {value}", "--get", "GET /{key}"];
/// Options for short runs.
const SHORT: &str = "--jobs 1 --set workload.ops=120 --set run_for=4s";
/// Options for one seed, whose failure is not examined.
const ONE_SEED: &str = "--seeds 1 --no-shrink --no-reports";

/// A directory with the store, and a Procfile for three nodes with these flags. The first node is the leader.
fn with_store(flags: &str) -> Option<Sandbox> {
    let lab = Sandbox::new();
    let lines = [0, 1, 2].map(|node| format!("node{node}: ./store 700{node} 7000 {flags}\n"));
    lab.write("Procfile", &lines.concat());
    compile(&lab, "store", include_str!("cluster/store.c"), &["-pthread"]).then_some(lab)
}

/// Runs the words of `line`, followed by arguments that may have spaces.
fn run(lab: &Sandbox, line: &str, more: &[&str]) -> ProgramOutput {
    lab.run(&line.split_whitespace().chain(more.iter().copied()).collect::<Vec<_>>())
}

/// Tests the nodes of the Procfile in short runs.
fn cluster(lab: &Sandbox, options: &str, requests: &[&str]) -> ProgramOutput {
    run(lab, &format!("cluster {PORTS} {SHORT} --recheck-every 0 {options}"), requests)
}

/// Checks the exit code, and that the output has each of these texts, wherever its lines were wrapped.
#[track_caller]
fn assert_says(said: &ProgramOutput, code: i32, texts: &[&str]) {
    let all = said.out.split_whitespace().chain(said.err.split_whitespace()).collect::<Vec<_>>().join(" ");
    assert_eq!(said.code, code, "{}{}", said.out, said.err);
    for text in texts {
        assert!(all.contains(text), "no {text:?} in\n{}{}", said.out, said.err);
    }
}

#[test]
fn a_correct_store_holds_and_the_pass_says_what_was_not_tried() {
    let Some(lab) = with_store("") else { return };
    let files = lab.files();
    let said = run(&lab, &format!("cluster Procfile {PORTS} {SHORT} --seeds 4"), &HTTP);
    assert_says(&said, 0, &["HOLDS: no failure in 4 seeds", "operations succeeded", "in another process: identical"]);
    assert_says(
        &said,
        0,
        &[
            "not tried snapshots, pauses, 4 of the 8 mixtures of faults, membership changes",
            "whether the copies of the nodes agree (--local-get)",
            "compare-and-set (--cas)",
            "a small limit for its log",
        ],
    );
    assert_eq!(lab.files(), files, "the nodes write their logs to their own disks");
}

#[test]
fn stale_reads_without_a_fault_suggest_a_weaker_promise_which_holds() {
    let Some(lab) = with_store("stale") else { return };
    let said = cluster(&lab, "--seeds 1 --no-shrink", &HTTP);
    assert_says(&said, 1, &["VIOLATED: linearizable", "reads are stale without any fault", "`--promise durable`"]);
    let said = cluster(&lab, "--seeds 2 --promise durable", &HTTP);
    assert_says(&said, 0, &["HOLDS", "not tried snapshots, whether reads are stale, pauses"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_missing_fsync_loses_a_write_unless_power_failures_are_left_out() {
    let Some(lab) = with_store("no-sync") else { return };
    let said = cluster(&lab, "--seeds 2 --promise durable --no-shrink", &HTTP);
    assert_says(&said, 1, &["VIOLATED: durable", "the acknowledged write of k", "is on no node"]);
    assert_says(&said, 1, &["power failure of node0", "`--no-power-failures`"]);
    let said = cluster(&lab, "--seeds 4 --promise durable --no-power-failures", &HTTP);
    assert_says(&said, 0, &["HOLDS", "not tried snapshots, whether reads are stale, pauses, power failures"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_store_that_needs_an_operator_after_a_restart_is_led_to_the_options_that_leave_restarts_out() {
    let Some(lab) = with_store("") else { return };
    // After a restart, a node follows a leader that does not exist.
    lab.write("start.sh", "[ -e ran ] && leader=7999\ntouch ran\nsync\nexec ./store $1 ${leader:-7000}\n");
    lab.write("Procfile", &[0, 1, 2].map(|node| format!("node{node}: sh start.sh 700{node}\n")).concat());
    let with = |option| cluster(&lab, &format!("{option} --seeds 3 --no-shrink --no-reports --force"), &HTTP);
    assert_says(&with("--no-power-failures"), 3, &["convergence", "use `--no-cold-starts`"]);
    assert_says(&with("--no-cold-starts"), 3, &["convergence", "a majority of the nodes", "use `--no-restarts`"]);
    assert_says(&with("--no-restarts"), 0, &["HOLDS"]);
}

/// Checks that these requests tell a correct store from one with this bug.
#[track_caller]
fn assert_finds(bug: &str, requests: &[&str]) {
    for (flags, code, verdict) in [("", 0, "HOLDS"), (bug, 1, "VIOLATED: linearizable")] {
        let Some(lab) = with_store(flags) else { return };
        assert_says(&cluster(&lab, ONE_SEED, requests), code, &[verdict]);
    }
}

#[test]
fn requests_may_be_in_the_protocol_of_redis() {
    assert_finds("stale", &["--put", "SET {key} {value}", "--get", "GET {key}"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn requests_may_be_commands() {
    assert_finds("stale", &["--put", "./store ask {port} SET {key} {value}", "--get", "./store ask {port} GET {key}"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn compare_and_set_is_checked() {
    assert_finds("lossy-cas", &[&HTTP[..], &["--cas", "POST /{key}/{old} {new}"]].concat());
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_store_that_refuses_large_values_gets_a_note() {
    let Some(lab) = with_store("small") else { return };
    assert_says(&cluster(&lab, ONE_SEED, &HTTP), 0, &["put of 1 kB", "the value is too large"]);
}

#[test]
fn a_setup_command_initialises_the_store() {
    let Some(lab) = with_store("needs-init") else { return };
    assert_says(&cluster(&lab, ONE_SEED, &HTTP), 2, &["needs a setup command", "the store is not initialised"]);
    let requests = [&HTTP[..], &["--setup", "./store ask 7000 INIT", "--setup", "./store ask 7002 SET a b"]].concat();
    assert_says(&cluster(&lab, ONE_SEED, &requests), 0, &["HOLDS"]);
}

#[test]
fn without_ports_it_lists_them_and_prints_the_command() {
    let Some(lab) = with_store("") else { return };
    let (listing, command) = ("node0 listens on 7000 node1 listens on 7001", format!("cluster Procfile {PORTS} --put"));
    assert_says(&run(&lab, "cluster", &[]), 2, &[listing, &command, "in place of these examples"]);
    let command = format!("{command} 'PUT /{{key}} {{value}}' --get 'GET /{{key}}'");
    assert_says(&run(&lab, "cluster", &HTTP), 2, &[listing, "a put could be read back through these", &command]);
}

#[test]
fn other_commands_name_it() {
    let Some(lab) = with_store("") else { return };
    assert_says(&run(&lab, "gate Procfile", &[]), 2, &["`seedstorm cluster Procfile`"]);
    assert_says(&run(&lab, "init", &[]), 0, &["seedstorm cluster Procfile"]);
    let test = |script: &str| run(&lab, "test --jobs 1 --seeds 1 -- sh -c", &[script]);
    let said = test("./store 7000 7000 & ./store 7001 7001 & sleep 1");
    assert_says(&said, 0, &["only timing was tested", "`seedstorm cluster`"]);
    let said = test("./store 7000 7000 & sleep 1");
    assert!(said.code == 0 && !said.out.contains("seedstorm cluster"), "{}{}", said.out, said.err);
}

#[test]
fn the_client_redis_reaches_each_server_on_its_own_port() {
    let Some(lab) = with_store("") else { return };
    // Only the second server has the stale reads.
    for (flags, code, verdict) in [("", 0, "HOLDS"), ("stale", 1, "VIOLATED: linearizable")] {
        let scenario = json!({
            "seedstorm": 1, "protocol": "program", "nodes": { "a": 1, "b": 1, "client": 1 }, "run_for": "2s",
            "params": {
                "containers": true, "network_mode": "host", "project": ".", "servers": ["a", "b"], "client": "redis",
            },
            "params_of": {
                "a": { "command": "./store 7000 7000", "port": 7000 },
                "b": { "command": format!("./store 7001 7000 {flags}"), "port": 7001 },
            },
            "workload": { "clients": 4, "ops": 40, "keys": 1, "appends": 0, "cas": 0, "attempts": 1 },
        });
        lab.write("scenario.json", &scenario.to_string());
        assert_says(&run(&lab, "run scenario.json --seed 0", &[]), code, &[verdict]);
    }
}
