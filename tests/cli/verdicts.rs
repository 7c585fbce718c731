//! Verdicts on programs that go wrong in ways that are easy to misjudge.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod causes;
mod clients;
mod control;
mod engines;
mod exits;
mod false_alarms;
mod files;
mod processes;
mod storage;
mod unchecked;

use serde_json::{Value, json};

use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

const PYTHON: &str = "/usr/bin/python3";

/// A directory with `s.json`: one idle server and no clients, unless `changes` says otherwise.
fn with_scenario(changes: &Value) -> Sandbox {
    let mut scenario = json!({
        "seedstorm": 1, "protocol": "program", "nodes": { "client": 1, "server": 1 },
        "params": { "command": "sleep infinity", "port": 80 }, "run_for": "3s",
    });
    merge(&mut scenario, changes);
    let lab = Sandbox::new();
    lab.write("s.json", &scenario.to_string());
    lab
}

fn merge(into: &mut Value, changes: &Value) {
    match changes.as_object().filter(|_| into.is_object()) {
        Some(fields) => fields.iter().for_each(|(name, value)| merge(&mut into[name], value)),
        None => *into = changes.clone(),
    }
}

/// The same with a client that is this `case` statement of a shell, in which `ok` and `fail` answer. It sends orders
/// and a final audit, which this command checks.
fn with_shell_client(cases: &str, checker: &str, changes: &Value) -> Sandbox {
    let client = [
        r#"ok() { echo '{"type": "done"}'; }; fail() { echo '{"type": "failed"}'; }"#,
        &format!("while read line; do case $line in {cases};; esac; done"),
    ];
    let operations = json!({ "order": { "value": "$unique" }, "audit": { "final": true, "weight": 0 } });
    let mut scenario = json!({
        "params": { "client": { "program": "/bin/sh /root/client" }, "files": { "/root/client": client } },
        "workload": { "clients": 1, "ops": 4, "attempts": 1, "operations": operations, "checker": checker },
    });
    merge(&mut scenario, changes);
    with_scenario(&scenario)
}

/// The same with a server in Python, and one client. `None` if Python is not installed.
fn with_python_server(program: &str, changes: &Value) -> Option<Sandbox> {
    if !require(PYTHON) {
        return None;
    }
    let mut scenario = json!({
        "params": { "command": format!("{PYTHON} -SI /root/server.py {{index}}"), "files": { "/root/server.py": program } },
        "workload": { "clients": 1, "ops": 30, "keys": 1, "appends": 0, "cas": 0, "timeout": "1s", "attempts": 1 },
    });
    merge(&mut scenario, changes);
    Some(with_scenario(&scenario))
}

/// A store with the HTTP client. `rules` runs for each request, and can return an answer in place of the store.
/// The text of a redirect is its location.
fn with_http_store(rules: &str, changes: &Value) -> Option<Sandbox> {
    let program = format!(
        r#"
import _socket, sys
listener = _socket.socket(); listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind(("", 80)); listener.listen(); held = None
def handle(method, old, body):
    global held
    {rules}
    if method == "GET": return (404, "") if held is None else (200, held)
    if method == "POST" and held != old: return 412, ""
    held = body
    return 200, ""
while True:
    peer = _socket.socket(fileno=listener._accept()[0])
    head, _, body = peer.recv(9999).decode().partition("\r\n\r\n")
    if head:
        method, path = head.split()[:2]
        status, text = handle(method, path.partition("=")[2].replace('%23', '#'), body)
        more = "Location: %s\r\n" % text if status in (307, 308) else ""
        peer.send(("HTTP/1.1 %d X\r\n%sContent-Length: %d\r\n\r\n%s" % (status, more, len(text), text)).encode())
    peer.close()
"#
    );
    let requests = json!({ "get": "GET /k", "put": "PUT /k {value}", "cas": "POST /k?if={old} {new}" });
    let mut scenario = json!({ "params": { "client": { "http": requests } } });
    merge(&mut scenario, changes);
    with_python_server(&program, &scenario)
}

/// The faults of a scenario in which this one strikes the first server.
fn strike(at: &str, lasts: &str, kind: &Value) -> Value {
    json!({ "timeline": [{ "id": "fault", "at": at, "lasts": lasts, "who": 1, "kind": kind }] })
}

/// The lines that the programs print in a run that holds.
#[track_caller]
fn logs(lab: &Sandbox) -> Vec<String> {
    let said = expect(lab, "run s.json --logs", 0, &[]);
    let lines = said.err.lines().filter(|line| line.starts_with(|first: char| first.is_ascii_digit()));
    lines.filter_map(|line| Some(line.splitn(3, ' ').nth(2)?.to_owned())).collect()
}

fn run(lab: &Sandbox, command: &str) -> ProgramOutput {
    lab.run(&command.split(' ').collect::<Vec<_>>())
}

/// Runs a command, and checks its exit code and that it prints all of these texts.
#[track_caller]
fn expect(lab: &Sandbox, command: &str, code: i32, texts: &[&str]) -> ProgramOutput {
    let said = run(lab, command);
    let all = format!("{} {}", said.unwrapped(), said.err);
    let missing: Vec<_> = texts.iter().filter(|text| !all.contains(**text)).collect();
    assert!(
        said.code == code && missing.is_empty(),
        "exit {}, without {missing:?}:\n{}{}",
        said.code,
        said.out,
        said.err
    );
    said
}
