//! Nodes that speak Maelstrom's protocol. Without Python the tests are skipped, and say so.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod bad_input;
mod examples;

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::{Value, json};

use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

const PYTHON: &str = "/usr/bin/python3";

/// A directory with `node.py`, which runs `handle` for each message but `init`. `None` if Python is not installed.
fn with_node(handle: &str) -> Option<Sandbox> {
    if !require(PYTHON) {
        return None;
    }
    let (lab, handle) = (Sandbox::new(), handle.replace('\n', "\n    "));
    let script = format!(
        r#"#!{PYTHON} -S
import json, sys, time
started = time.time_ns() // 1000000
def send(dest, src=None, **body):
    print(json.dumps({{"src": src or me, "dest": dest, "body": body}}), flush=True)
def reply(**more):
    send(m["src"], **({{"type": kind + "_ok", "in_reply_to": b["msg_id"]}} | more))
state = {{}}
for line in sys.stdin:
    m = json.loads(line)
    me, b, kind = m["dest"], m["body"], m["body"]["type"]
    if kind == "init":
        reply()
        continue
    {handle}
"#
    );
    write_script(&lab, "node.py", &script);
    Some(lab)
}

fn write_script(lab: &Sandbox, name: &str, text: &str) {
    lab.write(name, text);
    fs::set_permissions(lab.path(name), fs::Permissions::from_mode(0o755)).unwrap();
}

fn maelstrom(lab: &Sandbox, options: &str) -> ProgramOutput {
    let usual = [("--bin", "./node.py"), ("--node-count", "2"), ("--time-limit", "5")];
    let usual = usual.into_iter().filter(|(option, _)| !options.contains(option)).flat_map(<[&str; 2]>::from);
    lab.run(&["maelstrom"].into_iter().chain(usual).chain(options.split_whitespace()).collect::<Vec<_>>())
}

/// The outcome of a run that holds.
fn outcome(lab: &Sandbox, options: &str) -> Value {
    let said = maelstrom(lab, &format!("{options} --json"));
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
    said.json()["outcome"].take()
}

#[track_caller]
fn assert_violates(said: &ProgramOutput, property: &str, words: &[&str]) {
    let text = said.unwrapped();
    let is_told = text.contains(&format!("VIOLATED: {property},")) && words.iter().all(|word| text.contains(word));
    assert!(said.code == 1 && is_told, "{property}, {words:?}:\n{}{}", said.out, said.err);
}

const FLOOD: &str = r#"if kind == "topology": near = b["topology"][me]; reply()
elif kind == "read": reply(messages=list(state))
else:
    if b["message"] not in state:
        for other in near:
            if other != m["src"]: send(other, type="broadcast", message=b["message"])
    state[b["message"]] = 1
    if "msg_id" in b: reply()"#;

#[test]
fn the_figures_of_a_line_of_nodes_are_those_that_it_must_have() {
    let Some(lab) = with_node(FLOOD) else { return };
    let options = "test -w broadcast --node-count 4 --topology line --rate 100 --latency 100";
    let figures = outcome(&lab, options)["report"]["figures"].take();
    let number = |group: &str, name: &str| figures[group][name].as_f64().unwrap();
    let (messages, operations) = (3.0 * number("workload", "attempt-count"), number("stats", "count"));
    assert_eq!(number("net servers", "msg-count"), messages);
    assert!((number("net servers", "msgs-per-op") - messages / operations).abs() < 1e-5);
    // Two for each operation, and for `init` and `topology` of each node.
    assert_eq!(number("net clients", "msg-count"), 2.0 * (operations + 8.0));
    assert!((280.0..=301.0).contains(&number("stable-latencies", "1")), "{figures}");
    assert_eq!([number("availability", "ok-fraction"), number("workload", "lost-count")], [1.0, 0.0]);
    assert!(maelstrom(&lab, options).unwrapped().contains("stable-latencies: 0 "));
}

#[test]
fn options_and_their_scenario_give_the_same_run_whatever_else_is_in_the_folder() {
    let Some(lab) = with_node(&format!("import helper\n{FLOOD}")) else { return };
    lab.write("helper.py", "");
    let options = "-w broadcast --node-count 3 --rate 20 --nemesis partition --nemesis-interval 1";
    let first = maelstrom(&lab, &format!("{options} --seed 7 --report page.html"));
    assert_violates(&first, "workload", &["a confirmed element is missing at the end"]);
    lab.write("same.json", &maelstrom(&lab, &format!("{options} --print-scenario")).out);
    assert_eq!(lab.run(&["run", "same.json", "--seed", "7"]).row("digest"), first.row("digest"));
    assert!(lab.run(&["replay", first.row("reproducer")]).out.contains("Replayed exactly"));
    assert_ne!(maelstrom(&lab, &format!("{options} --seed 8")).row("digest"), first.row("digest"));
}

#[test]
fn only_the_linearizable_service_is_linearizable_and_partitions_spare_it() {
    let proxy = r#"if m["src"] == sys.argv[1]:
    client, number = state.pop(b.pop("in_reply_to")); send(client, **b, in_reply_to=number)
else:
    state[m["id"]] = m["src"], b["msg_id"]; send(sys.argv[1], **(b | {"msg_id": m["id"]}))"#;
    let Some(lab) = with_node(proxy) else { return };
    let options = "-w lin-kv --rate 100 --concurrency 2n --nemesis partition --nemesis-interval 1";
    assert_eq!(outcome(&lab, &format!("{options} lin-kv"))["report"]["figures"]["stats"]["info-count"], 0);
    for service in ["seq-kv", "lww-kv"] {
        assert_violates(&maelstrom(&lab, &format!("{options} {service}")), "workload", &["not-linearizable"]);
    }
    lab.write("none.json", &maelstrom(&lab, "lin-kv --print-scenario").out.replace(r#","service":1"#, ""));
    assert!(lab.run(&["run", "none.json"]).err.contains(r#"uses lin-kv; write { "node": 2, "service": 1 }"#));
}

#[test]
fn any_node_may_answer_a_request_that_was_passed_on() {
    let pass_on = r#"if me != "n0": send("n0", src=m["src"], **b)
else: reply(id=m["id"])"#;
    let Some(lab) = with_node(pass_on) else { return };
    let figures = outcome(&lab, "-w unique-ids --latency 30 --availability total")["report"]["figures"].take();
    assert_eq!(figures["latencies"]["1"], 30);
}

#[test]
fn errors_are_definite_or_not_by_their_code() {
    // Every third addition takes effect, and is answered with an error.
    let counter = r#"if kind == "read": reply(value=sum(state.values())); continue
state[m["id"]] = b["delta"]
reply(type="error", code=int(sys.argv[1])) if len(state) % 3 == 0 else reply()"#;
    let Some(lab) = with_node(counter) else { return };
    let options = "-w g-counter --node-count 1 --rate 20";
    for indefinite in [0, 13, 1000] {
        assert_ne!(outcome(&lab, &format!("{options} {indefinite}"))["report"]["figures"]["stats"]["info-count"], 0);
    }
    for definite in [11, 30] {
        assert_violates(&maelstrom(&lab, &format!("{options} {definite}")), "workload", &["wrong-sum"]);
    }
}

#[test]
fn a_weak_model_allows_what_a_strong_one_forbids() {
    let alone = r#"for step in b["txn"]:
    if step[0] == "r": step[2] = state.get(step[1])
    elif sys.argv[1] == "clean" or b["msg_id"] % 3: state[step[1]] = step[2]
    else: state[step[1]] = step[2]; reply(type="error", code=30); break
else: reply(txn=b["txn"])"#;
    let Some(lab) = with_node(alone) else { return };
    let run = |words: &str| maelstrom(&lab, &format!("-w txn-rw-register --rate 100 --consistency-models {words}"));
    assert_eq!([run("read-committed clean").code, run("read-uncommitted dirty").code], [0, 0]);
    assert_violates(&run("read-uncommitted,read-committed dirty"), "workload", &["G1a"]);
    assert_violates(&run("strict-serializable clean"), "workload", &[]);
}

#[test]
fn each_property_finds_a_bug_of_the_included_scenario() {
    let Some(lab) = with_node("pass") else { return };
    assert_eq!(lab.run(&["gate", "maelstrom/start", "--seeds", "3"]).code, 0);
    let bugs = [
        ("log-to-stdout", "well_formed"),
        ("duplicated-id", "workload"),
        ("unsupported", "stats"),
        ("busy", "availability"),
    ];
    for (bug, property) in bugs {
        assert_violates(&lab.run(&["run", "maelstrom/start", "--bug", bug]), property, &[]);
    }
}

#[test]
fn logs_and_a_script_show_single_messages() {
    let Some(lab) = with_node("print('got', b['echo'], file=sys.stderr); reply(echo=b['echo'])") else { return };
    let said = maelstrom(&lab, "-w echo --log-stderr --log-net-send");
    assert!(said.err.contains(r#"Log("got Please echo"#) && said.err.contains("echo_ok"), "{}", said.err);
    let script = json!([{ "at": "1s", "client": 0, "op": r#"{"type": "echo", "echo": ["ä"]}"# }]);
    let scenario = json!({ "seedstorm": 1, "protocol": "maelstrom", "nodes": 1, "params": { "command": "python3 node.py" },
        "workload": { "name": "echo", "clients": 1, "script": script } });
    lab.write("script.json", &scenario.to_string());
    assert_eq!(lab.run(&["run", "script.json", "--history", "history.edn"]).code, 0);
    assert!(lab.read("history.edn").contains(r#":type :ok, :f :echo, :value ["ä"]"#));
}

#[test]
fn nodes_differ_in_their_start_and_their_process() {
    let handle = "import os; reply(id=[started if sys.argv[1] == 'time' else os.getpid(), b['msg_id']])";
    let Some(lab) = with_node(handle) else { return };
    for source in ["time", "process"] {
        outcome(&lab, &format!("-w unique-ids --node-count 3 {source}"));
    }
}

#[test]
fn a_store_that_keeps_nothing_fails_and_a_slow_start_does_not() {
    let Some(lab) = with_node("reply() if kind == 'write' else reply(type='error', code=20)") else { return };
    assert_violates(&maelstrom(&lab, "-w lin-kv --rate 30"), "stats", &[]);
    let Some(lab) = with_node("reply(id=m['id'])") else { return };
    write_script(&lab, "slow", "#!/bin/sh\nsleep 7\nexec \"${0%/*}/node.py\"\n");
    outcome(&lab, "--bin ./slow -w unique-ids --time-limit 10 --availability total");
}

#[test]
fn a_nemesis_strikes_in_a_short_run_or_the_verdict_says_that_it_did_not() {
    let Some(lab) = with_node("state['n'] = state.get('n', 0) + 1\nreply(id=state['n'])") else { return };
    let short = "-w unique-ids --node-count 1 --time-limit 5 --rate 10 --nemesis";
    assert_violates(&maelstrom(&lab, &format!("{short} kill")), "workload", &[]);
    let said = maelstrom(&lab, &format!("{short} partition"));
    assert!(said.unwrapped().contains("HOLDS as far as it was checked: no partition took effect"), "{}", said.out);
    assert_eq!(maelstrom(&lab, &format!("{short} partition --seeds 1")).code, 5);
}

#[test]
fn a_node_that_cannot_start_is_a_mistake_in_the_input() {
    let Some(lab) = with_node("this is no Python") else { return };
    let said = maelstrom(&lab, "-w echo --node-count 1");
    assert!(said.code == 2 && said.err.contains("exited with code 1: SyntaxError"), "{}{}", said.out, said.err);
}
