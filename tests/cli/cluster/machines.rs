//! The nodes of a store run as they do in the user's terminal, and what they do besides answering is reported.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::json;

use super::{HTTP, ONE_SEED, PORTS, SHORT, assert_says, cluster, run, with_store};
use crate::lab::{ProgramOutput, Sandbox};
use crate::programs::compile;
use crate::require::require;

/// The usual three nodes, each of which is started by this line with `$STORE` in place of its command.
fn with_lines(line: &str) -> Option<Sandbox> {
    let lab = with_store("")?;
    let line = |node| format!("node{node}: {}\n", line.replace("$STORE", &format!("./store 700{node} 7000")));
    lab.write("Procfile", &[0, 1, 2].map(line).concat());
    Some(lab)
}

/// Writes `cluster.yaml`.
fn print_scenario(lab: &Sandbox) {
    let said = run(lab, &format!("cluster {PORTS} --print"), &HTTP);
    assert_says(&said, 0, &[]);
    lab.write("cluster.yaml", &said.out);
}

/// Runs one seed of `cluster.yaml`, in which only this fault strikes the last node.
fn run_with_fault(lab: &Sandbox, fault: &serde_json::Value, options: &str) -> ProgramOutput {
    let entry = json!({ "id": "fault", "at": "2s", "lasts": "100ms", "who": 3, "kind": fault });
    let line =
        format!("run cluster.yaml --seed 0 --faults none --set workload.ops=120 --set run_for=4s {options} --set");
    run(lab, &line, &[&format!("faults={}", json!({ "timeline": [entry], "budget": { "durability": false } }))])
}

#[test]
fn the_servers_are_one_cluster_for_the_invariants_of_raft() {
    let Some(lab) = with_lines("echo leads 1; echo entry 1 $HOSTNAME; exec $STORE") else { return };
    for (facts, property) in [
        (json!({ "elected": r"leads (\d+)" }), "election_safety"),
        (json!({ "entry": r"entry (\d+) (.*)" }), "log_matching"),
    ] {
        let facts = format!("params.facts={facts}");
        let said = cluster(&lab, ONE_SEED, &[&HTTP[..], &["--set", &facts]].concat());
        assert_says(&said, 1, &[&format!("VIOLATED: {property}")]);
    }
}

#[test]
fn each_node_and_each_start_has_another_process_id() {
    let Some(lab) = with_lines("echo process $$; exec $STORE") else { return };
    print_scenario(&lab);
    let said = run_with_fault(&lab, &json!({ "kill": {} }), "--logs");
    let ids: BTreeSet<&str> = said.err.lines().filter_map(|line| Some(line.split_once(" process ")?.1)).collect();
    assert!(said.code == 0 && ids.len() == 4, "{}{}", said.out, said.err);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn files_keep_their_modes_and_existing_data_gets_a_note() {
    let Some(lab) = with_lines("[ $(stat -c %a data) = 700 ] && exec $STORE") else { return };
    fs::create_dir(lab.path("data")).unwrap();
    fs::set_permissions(lab.path("data"), fs::Permissions::from_mode(0o700)).unwrap();
    let said = cluster(&lab, ONE_SEED, &HTTP);
    assert!(said.code == 0 && !said.out.contains("existing data"), "{}{}", said.out, said.err);
    lab.write("store.log", "");
    assert_says(&cluster(&lab, ONE_SEED, &HTTP), 0, &["the nodes began with existing data", "such as store.log;"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_line_may_fork_into_the_background_and_ends_with_its_last_process() {
    let Some(lab) = with_lines("$STORE & sleep 0.1") else { return };
    assert_says(&cluster(&lab, ONE_SEED, &HTTP), 0, &["HOLDS"]);
    lab.write("Procfile", &lab.read("Procfile").replace("./store 7001 7000 &", "(sleep 0.2; ./store) &"));
    assert_says(&cluster(&lab, ONE_SEED, &HTTP), 2, &["node1 exited with code 64", "usage: store PORT"]);
    lab.write("Procfile", &lab.read("Procfile").replace("(sleep 0.2; ./store) &", ""));
    assert_says(&cluster(&lab, ONE_SEED, &HTTP), 2, &["node1 exited with code 0", "must stay in the foreground"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_port_may_open_late_or_after_the_setup() {
    let Some(lab) = with_store("") else { return };
    for (wait, setup) in [
        ("sleep 15", "./store ask 7001 SET a b"),
        ("until ./store ask 7000 GET a; do sleep 1; done", "./store ask 7000 SET a b"),
    ] {
        lab.write("Procfile", &format!("a: ./store 7000 7000\nb: ./store 7100 7000\nc: {wait}; ./store 7001 7000\n"));
        let requests = [&HTTP[..], &["--setup", setup]].concat();
        let said = run(&lab, &format!("cluster --ports 7000,7001 {SHORT} {ONE_SEED}"), &requests);
        assert_says(&said, 0, &["HOLDS", "b gets no requests"]);
    }
}

#[test]
fn a_node_may_listen_at_the_loopback_address_of_ipv6() {
    let lab = Sandbox::new();
    let source = include_str!("store.c")
        .replace(
            "struct sockaddr_in own = address(atoi(words[1]), INADDR_ANY);",
            "struct sockaddr_in6 own = {AF_INET6, htons(atoi(words[1])), .sin6_addr = in6addr_loopback};",
        )
        .replace("listener = socket(AF_INET,", "listener = socket(AF_INET6,");
    if !compile(&lab, "store", &source, &["-pthread"]) {
        return;
    }
    lab.write("Procfile", "a: ./store 7000 7000\n");
    let line = format!("cluster --ports 7000 {SHORT} {ONE_SEED}");
    assert_says(&run(&lab, &line, &HTTP), 0, &["HOLDS"]);
    let commands = ["--put", "./store ask {port} SET {key} {value}", "--get", "./store ask {port} GET {key}"];
    assert_says(&run(&lab, &line, &commands), 2, &["a listens only at [::1]:7000"]);
}

#[test]
fn a_published_port_may_mean_something_else_in_the_containers() {
    let Some(lab) = with_store("") else { return };
    let service = |name: &str, leader: &str, port: u16| {
        let command = format!("sh -c '/store 7001 a:7000 & exec /store 7000 {leader}'");
        format!("  {name}: {{command: \"{command}\", volumes: ['./store:/store:ro'], ports: ['{port}:7000']}}\n")
    };
    let services = [service("a", "7000", 7000), service("b", "a:7000", 7001), service("c", "a:7000", 7002)];
    lab.write("compose.yaml", &format!("services:\n{}", services.concat()));
    assert_says(&cluster(&lab, &format!("compose.yaml {ONE_SEED}"), &HTTP), 0, &["HOLDS"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_panic_is_quoted_if_its_node_keeps_running() {
    let Some(lab) = with_lines("echo 'panic: no snapshot'; exec $STORE") else { return };
    let warning = "a node logged a panic or a traceback, and kept running";
    assert_says(&cluster(&lab, ONE_SEED, &HTTP), 0, &[warning, "on node0, node1, node2,", "panic: no snapshot"]);
    lab.write(
        "Procfile",
        &lab.read("Procfile").replace("echo", "[ -e store.log ] && echo").replace("';", "' && exit 2;"),
    );
    print_scenario(&lab);
    let said = run_with_fault(&lab, &json!({ "kill": {} }), "");
    assert!(said.code == 1 && !said.unwrapped().contains(warning), "{}{}", said.out, said.err);
}

#[test]
fn a_node_may_refuse_a_damaged_file() {
    let line = "[ -e id ] || { echo one >id; sync; }; grep -qx one id || { echo bad id; exit 1; }; exec $STORE";
    let Some(lab) = with_lines(line) else { return };
    print_scenario(&lab);
    let said = run_with_fault(&lab, &json!({ "damage": { "what": "block" } }), "");
    assert_says(&said, 0, &["stopped for good after its disk was damaged", "on node2", "exited with code 1: bad id"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_flood_or_a_leak_is_a_finding_that_replays() {
    for (program, what) in [
        ("dd if=/dev/zero bs=1M", "has printed more than 64 MiB"),
        ("while :; do sleep 99 & done", "has reached the limit of 50 processes and threads"),
        ("tail /dev/zero", "has reached the limit of 100 MiB of memory"),
    ] {
        let lab = Sandbox::new();
        let params = json!({
            "command": format!("sh -c '[ -e /tmp/ran ] && {program}; : >/tmp/ran; exec sleep 99'"),
            "limits": { "processes": 50, "memory_mib": 100 },
        });
        let kill = json!({ "id": "kill", "at": "1s", "lasts": "10ms", "who": 0, "kind": { "kill": {} } });
        let scenario = json!({
            "seedstorm": 1, "protocol": "program", "nodes": { "server": 1 }, "params": params, "run_for": "5s",
            "faults": { "timeline": [kill] },
        });
        lab.write("scenario.json", &scenario.to_string());
        let found = run(&lab, &format!("gate scenario.json --jobs 1 {ONE_SEED}"), &[]);
        assert_says(&found, 3, &["progress", "seed 0", what]);
        assert_says(&lab.run(&["replay", found.row("reproducer")]), 3, &[what, "Replayed exactly"]);
    }
}

#[test]
fn own_operations_are_vacuous_if_few_succeed() {
    if !require("/usr/bin/python3") {
        return;
    }
    let lab = Sandbox::new();
    let client = r#"import sys
for count, _ in enumerate(sys.stdin):
    print('{"type": "failed"}' if count % int(sys.argv[1]) else '{"type": "done", "value": null}', flush=True)
"#;
    lab.write("client.py", client);
    for (every, code, verdict) in [(50, 5, "only 2 of 100 operations succeeded"), (5, 0, "HOLDS")] {
        let program = format!("/usr/bin/python3 client.py {every}");
        let scenario = json!({
            "seedstorm": 1, "protocol": "program", "nodes": { "client": 1, "server": 1 },
            "run_for": "2s", "settle": "0s",
            "params": { "command": "sleep 999", "client": { "program": program } },
            "workload": { "clients": 1, "ops": 100, "attempts": 1, "model": "register", "operations": { "read": {} } },
        });
        lab.write("scenario.json", &scenario.to_string());
        assert_says(&run(&lab, "gate scenario.json --seeds 1", &[]), code, &[verdict]);
    }
}
