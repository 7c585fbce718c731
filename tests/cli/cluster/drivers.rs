//! `cluster --client`, and other clients at the level `cluster`.

use serde_json::{Value, json};

use super::{ONE_SEED, PORTS, assert_says, cluster, run, with_store};
use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

const PYTHON: &str = "/usr/bin/python3";
const CLIENT: [&str; 2] = ["--client", "/usr/bin/python3 -IS client.py"];

const ASK: &str = r#"import socket
def ask(host, port, *words):
    with socket.create_connection((host, port), timeout=1) as connection:
        connection.sendall(" ".join(words).encode() + b"\n")
        answer = connection.makefile().readline().strip()
    if answer[0] == "-":
        raise OSError(answer)
    return answer
"#;

/// The store with these flags, and the client of `new client` with this body for `put`.
fn with_client(flags: &str, put: &str) -> Option<Sandbox> {
    let lab = with_store(flags).filter(|_| require(PYTHON))?;
    let bodies = [
        ("put", put),
        ("get", r#"return it[1:] if (it := ask(host, port, "GET", key))[0] == "=" else None"#),
        ("cas", r#"return ask(host, port, "CAS", key, old, new)[0] == "+""#),
    ];
    let fill = |text: String, (name, body)| text.replace(&format!("raise NotImplementedError({name:?})"), body);
    lab.write("client.py", &(ASK.to_owned() + &bodies.into_iter().fold(lab.run(&["new", "client"]).out, fill)));
    Some(lab)
}

const PUT: &str = r#"ask(host, port, "SET", key, value)"#;

fn one_seed(lab: &Sandbox, options: &str) -> ProgramOutput {
    cluster(lab, &format!("{ONE_SEED} --failover none {options}"), &CLIENT)
}

#[test]
fn the_printed_client_gets_the_rehearsal_and_a_finding_names_the_nodes_that_it_went_to() {
    let Some(lab) = with_client("stale", PUT) else { return };
    let said = one_seed(&lab, "--promise durable");
    assert_says(&said, 0, &["rehearsal without node0: nothing is served"]);
    assert_says(&one_seed(&lab, "--cas"), 1, &["VIOLATED: linearizable", "write node", "read node"]);
    assert!(!said.err.contains("chooses its node") && !said.err.contains("learned"), "{}", said.err);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_client_that_hangs_is_replaced_and_gets_only_the_operations_that_were_asked_for() {
    let hangs = format!(r#"{PUT}; value.startswith("v1n00003") and __import__("time").sleep(9999)"#);
    let Some(lab) = with_client("", &hangs) else { return };
    let said = cluster(&lab, "--seeds 2 --json", &CLIENT);
    let results: Value = serde_json::from_str(&said.out).unwrap();
    let operations = results["scenarios"][0]["by_operation"].as_object().unwrap();
    assert!(said.code == 0 && operations.keys().eq(["get", "put"]), "{}{}", said.out, said.err);
    assert!(!said.err.contains("boots from scratch"), "{}", said.err);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_write_that_was_called_failed_is_a_violation_that_suspects_the_client() {
    let Some(lab) = with_client("", &format!("{PUT}\n    if value[1] == '1': raise Failed")) else { return };
    assert_says(&one_seed(&lab, ""), 1, &["that the store had refused", "let the client answer `unknown`"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_correct_store_holds_with_a_client_that_is_slow_to_fail_and_never_connects_again() {
    // Only node2 takes its writes, and it has a connection that it uses for nothing else.
    let put = format!(r#"LINK.send(b""); port == 7002 or (time.sleep(1.2), 1 / 0); {PUT}"#);
    let Some(lab) = with_client("", &put) else { return };
    let start = "import socket, time\nLINK = socket.create_connection(('127.0.0.1', 7002))\n";
    lab.write("client.py", &(start.to_owned() + &lab.read("client.py")));
    assert_says(&one_seed(&lab, "--promise durable"), 0, &["HOLDS"]);
}

#[test]
fn a_client_that_does_not_work_is_named_with_its_output() {
    let Some(lab) = with_store("") else { return };
    for (script, texts) in [
        ("echo no such module >&2; exit 4", ["ends before its first answer", "code 4; last output: no such module"]),
        ("echo trying >&2; echo connected; cat", [r#"has printed "connected""#, "last output: trying"]),
        ("exec sleep 9999", ["the client does not answer", "flush"]),
        (
            r#"while read l; do echo no leader >&2; echo '{"type": "unknown"}'; done"#,
            ["no put could be read back", "unknown (no leader)"],
        ),
    ] {
        lab.write("client.sh", script);
        assert_says(
            &cluster(&lab, "", &["--client", "sh client.sh"]),
            2,
            &[&texts[..], &["--client", "`sh client.sh`"]].concat(),
        );
    }
    assert_says(&cluster(&lab, "", &["--client", "./absent"]), 2, &["--client", "absent"]);
}

#[test]
fn a_client_excludes_the_options_of_other_clients() {
    let Some(lab) = with_store("") else { return };
    for other in
        [&["--put", "SET {key} {value}", "--get", "GET {key}"][..], &["--sql", "postgres"], &["--password", "x"]]
    {
        assert_says(&cluster(&lab, "", &[&CLIENT, other].concat()), 2, &["--client", "cannot be used with"]);
    }
    assert_says(&cluster(&lab, "", &[&CLIENT[..], &["--cas", "CAS"]].concat()), 2, &["write --cas without a request"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn no_file_has_the_password_of_a_client() {
    let Some(lab) = with_client("stale", PUT) else { return };
    let client = ["--client", "DB_PASSWORD=first-secret /usr/bin/python3 -IS client.py --password=second-secret"];
    let said = cluster(&lab, "--seeds 1 --no-shrink --failover none --results results.json", &client);
    assert_says(&said, 1, &["VIOLATED"]);
    let printed = run(&lab, &format!("cluster {PORTS} --failover none --print"), &client).out;
    let files = [
        "results.json",
        "failures/Procfile-program-linearizable-0.reproducer.json",
        "failures/Procfile-program-linearizable-0.report.html",
    ];
    assert!(files.map(|file| lab.read(file)).iter().chain([&printed, &said.out]).all(|text| !text.contains("-secret")));
}

fn gate_at_level_cluster(lab: &Sandbox, client: &Value, workload: &Value) -> ProgramOutput {
    let scenario = json!({
        "seedstorm": 1, "protocol": "program", "nodes": { "a": 1, "b": 1, "client": 1 }, "run_for": "4s",
        "params": {
            "containers": true, "network_mode": "host", "project": ".", "servers": ["a", "b"], "client": client,
            "fault_level": "cluster",
        },
        "params_of": {
            "a": { "command": "./store 7000 7000", "port": 7000 },
            "b": { "command": "./store 7001 7000", "port": 7001 },
        },
        "workload": workload,
    });
    lab.write("scenario.json", &scenario.to_string());
    run(lab, "gate scenario.json --seeds 1 --recheck-every 0 --jobs 1", &[])
}

#[test]
fn a_built_in_client_is_rehearsed_at_the_level_cluster_and_own_operations_say_that_they_are_not() {
    let Some(lab) = with_store("") else { return };
    let workload = json!({ "clients": 4, "ops": 40, "keys": 1, "appends": 0, "cas": 0, "attempts": 1 });
    let said = gate_at_level_cluster(&lab, &json!("redis"), &workload);
    assert_says(&said, 0, &["no failover: nothing was served without a", "7 of the 8 mixtures of faults not tried"]);

    lab.write("client.sh", r#"while read l; do ./store ask 7000 GET a >&2; echo '{"type": "done", "value": 0}'; done"#);
    let workload = json!({ "clients": 2, "ops": 20, "operations": { "read": {} }, "model": "counter" });
    let said = gate_at_level_cluster(&lab, &json!({ "program": "sh client.sh" }), &workload);
    assert_says(&said, 0, &["not tried a failover", "; nothing was rehearsed"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn sentinel_loses_a_write_of_a_driver_that_never_leaves_the_old_primary_by_itself() {
    if !require("redis-server") || !require("/usr/lib/python3/dist-packages/redis") {
        return;
    }
    let lab = Sandbox::new();
    lab.write("Procfile", "n1: sh node.sh 1\nn2: sh node.sh 2\nn3: sh node.sh 3\n");
    lab.write("node.sh", include_str!("sentinel/node.sh"));
    lab.write("client.py", include_str!("sentinel/client.py"));
    let line = format!("cluster --ports 7001,7002,7003 {ONE_SEED} --promise durable --recheck-every 0");
    let said = run(&lab, &line, &["--client", "/usr/bin/python3 client.py"]);
    assert_says(
        &said,
        1,
        &["chooses its node by itself", "without n1: failover in", "VIOLATED: durable", "write n1 at"],
    );
}
