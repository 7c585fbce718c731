//! Programs that are right, and must not be reported.

use serde_json::json;

use super::{expect, with_http_store, with_python_server};

/// Every other write takes effect, but gets an answer that does not say so.
#[test]
fn an_ambiguous_http_status_leaves_the_outcome_unknown() {
    for status in [408, 409, 499, 504] {
        let rules = format!("if method == 'PUT' and ord(body[-1]) % 2: held = body; return {status}, ''");
        let Some(lab) = with_http_store(&rules, &json!({})) else { return };
        expect(&lab, "run s.json", 0, &["0 fail"]);
    }
}

#[test]
fn an_accepted_request_need_not_be_done() {
    let Some(lab) = with_http_store("if method == 'PUT' and ord(body[-1]) % 2: return 202, ''", &json!({})) else {
        return;
    };
    expect(&lab, "run s.json", 0, &[]);
}

/// A store that speaks Redis' protocol, and answers every other write with this error after it has taken effect.
const REDIS: &str = r#"
import _socket
listener = _socket.socket(); listener.bind(("", 80)); listener.listen(); held = None
while True:
    peer = _socket.socket(fileno=listener._accept()[0])
    while words := peer.recv(9999).decode().split()[2::2]:
        if words[0] == "SET":
            held = words[2]
            answer = "-ERROR" if ord(held[-1]) % 2 else "+OK"
        else:
            answer = "$-1" if held is None else "$%d\r\n%s" % (len(held), held)
        peer.send((answer + "\r\n").encode())
"#;

#[test]
fn only_documented_errors_of_redis_mean_that_nothing_was_done() {
    for (error, code) in
        [("ERR Connection timed out", 0), ("CLUSTERDOWN No leader", 0), ("READONLY You can't write", 1)]
    {
        let Some(lab) = with_python_server(&REDIS.replace("ERROR", error), &json!({})) else { return };
        expect(&lab, "run s.json", code, &[]);
    }
}

/// The same with PostgreSQL's protocol.
const POSTGRES: &str = r#"
import _socket
listener = _socket.socket(); listener.bind(("", 80)); listener.listen(); held = None
def message(letter, content): return letter + (len(content) + 4).to_bytes(4, "big") + content
while True:
    peer = _socket.socket(fileno=listener._accept()[0])
    while request := peer.recv(9999):
        answer = b""
        if b"INSERT" in request:
            held = request.split(b"'")[1]
            answer = message(b"E", b"CSTATE\0Mit went wrong\0\0") if held[-1] % 2 else b""
        elif b"SELECT" in request and held:
            answer = message(b"D", b"\0\1" + len(held).to_bytes(4, "big") + held)
        peer.send(answer + message(b"Z", b"I"))
"#;

#[test]
fn only_documented_errors_of_postgresql_mean_a_rollback() {
    for (state, code) in [("08006", 0), ("57014", 0), ("XX000", 0), ("40001", 1)] {
        let changes = json!({ "params": { "client": "postgres" } });
        let Some(lab) = with_python_server(&POSTGRES.replace("STATE", state), &changes) else { return };
        expect(&lab, "run s.json", code, &[]);
    }
}

/// It never syncs, so only a power failure can lose a line.
#[test]
fn a_kill_with_a_pending_sync_failure_is_no_power_failure() {
    let diary = r#"
import os, time
diary = os.open("/root/diary", os.O_RDWR | os.O_CREAT | os.O_APPEND)
print("found", os.fstat(diary).st_size, flush=True)
while True:
    os.write(diary, b"x")
    time.sleep(0.001)
"#;
    let faults = json!({
        "kill": { "every": "100ms", "down": "1ms", "strike": "between", "who": 1 },
        "timeline": [{ "id": "bad", "at": "50ms", "lasts": "1ms", "who": 1, "kind": { "sync_fail": {} } }],
    });
    let changes = json!({ "faults": faults, "run_for": "1s", "settle": "0s", "workload": { "clients": 0, "ops": 0 },
                          "disk": { "sync": "20ms" } });
    let Some(lab) = with_python_server(diary, &changes) else { return };
    let said = expect(&lab, "run s.json --logs", 0, &["sync_fail was planned but never took effect"]);
    let sizes: Vec<u64> = said.err.lines().filter_map(|line| line.split_once("found ")?.1.parse().ok()).collect();
    assert!(sizes.len() > 1 && sizes.is_sorted() && sizes[sizes.len() - 1] > 0, "{sizes:?}");
}

/// After a restart it opens only a port for its peers, like a database that waits for a quorum. The port is still
/// called wrong if it was never open, or if an upgrade has changed the program.
#[test]
fn a_port_that_was_open_before_a_crash_is_not_called_wrong() {
    let kill = json!({ "id": "k", "at": "1s", "lasts": "1ms", "who": 1, "kind": { "kill": { "strike": "between" } } });
    let killed = json!({ "timeline": [kill] });
    let upgraded = json!({ "upgrade": { "every": "500ms", "down": "1ms", "params": { "env": { "VERSION": "2" } } } });
    let moved =
        json!({ "timeline": [{ "id": "m", "at": "1s", "lasts": "1ms", "who": 1, "kind": { "new_address": {} } }] });
    let wrong = "but the program listens on 81";
    for (first_port, faults, code, text) in [
        (80, &killed, 3, "connection refused"),
        (80, &moved, 3, "VIOLATED: convergence"),
        (81, &killed, 2, wrong),
        (80, &upgraded, 2, wrong),
    ] {
        let changes = json!({ "params": { "env": { "ME": "{address}" } }, "faults": faults, "run_for": "45s" });
        let port = format!("port = 81 if posix.access('/root/ran', 0) else {first_port}; open('/root/ran', 'w')");
        let store = REDIS.replace("-ERROR", "+OK").replace(r#"("", 80)"#, r#"("", port)"#);
        let Some(lab) = with_python_server(&format!("import posix; {port}{store}"), &changes) else { return };
        expect(&lab, "run s.json", code, &[text]);
    }
}

/// A server with PostgreSQL's protocol and no rows. Where `FAILS` holds, it answers with the error `CODE`.
const EMPTY_DATABASE: &str = r#"
import _socket, posix
has_restarted = posix.access("/root/ran", 0); open("/root/ran", "w")
listener = _socket.socket(); listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind(("", 80)); listener.listen()
def message(letter, content): return letter + (4 + len(content)).to_bytes(4, "big") + content
while True:
    peer = _socket.socket(fileno=listener._accept()[0]); is_login = True
    while request := peer.recv(9999):
        error = message(b"E", b"CCODE\0Mit is gone\0\0") if FAILS else b""
        peer.send(error + message(b"Z", b"I")); is_login = False
"#;

/// A crash can empty a configuration file or lose a column. That is a failure of the server, not a wrong scenario.
#[test]
fn a_setting_that_has_worked_is_not_called_wrong() {
    let kill = json!({ "id": "k", "at": "2s", "lasts": "1ms", "who": 1, "kind": { "kill": { "strike": "between" } } });
    let changes = json!({
        "params": { "client": "postgres" },
        "workload": { "reads": 1, "writes": 0 },
        "faults": { "timeline": [kill] },
    });
    for (code, fails, exit, text) in [
        ("28000", "is_login and has_restarted", 3, "failed: the database rejects the login"),
        ("42703", "b'SELECT' in request and has_restarted", 3, "failed: the database refuses"),
        ("28000", "is_login", 2, "params.sql.user: the database rejects the login"),
        ("42703", "b'SELECT' in request", 2, "params.sql: the database refuses"),
    ] {
        let Some(lab) = with_python_server(&EMPTY_DATABASE.replace("CODE", code).replace("FAILS", fails), &changes)
        else {
            return;
        };
        expect(&lab, "run s.json", exit, &[text]);
    }
}

/// It hangs from before the faults stop, and exits long after that. Clients are answered once it has been restarted.
#[test]
fn a_restart_policy_still_applies_while_clients_wait_after_the_faults() {
    let hangs = "import posix, time, _signal
if not posix.access('/root/ran', 0): _signal.alarm(2)
open('/root/ran', 'w'); _signal.signal(14, lambda *_: (time.sleep(10), posix._exit(1)))";
    let store = REDIS.replace("-ERROR", "+OK").replace("listener.bind", "listener.setsockopt(1, 2, 1); listener.bind");
    for (restart, code, text) in [("always", 0, "clients were answered"), ("no", 1, "exited with code 1")] {
        let changes = json!({
            "params": { "restart": restart }, "boot": { "lasts": "1500ms" }, "settle": "30s",
            "workload": { "writes": 0 },
        });
        let Some(lab) = with_python_server(&format!("{hangs}{store}"), &changes) else { return };
        expect(&lab, "run s.json", code, &[text]);
    }
}

/// It hangs when it is asked to exit, and is killed only after the faults have stopped.
#[test]
fn a_service_starts_again_after_a_grace_period_that_outlasts_the_faults() {
    let hangs = "import time, _signal; _signal.signal(15, lambda *_: time.sleep(99))";
    let store = REDIS.replace("-ERROR", "+OK").replace("listener.bind", "listener.setsockopt(1, 2, 1); listener.bind");
    let stop =
        json!({ "id": "t", "at": "2500ms", "lasts": "1ms", "who": 1, "kind": { "terminate": { "grace": "5s" } } });
    let changes = json!({
        "params": { "restart": "always" }, "boot": { "lasts": "1500ms" }, "faults": { "timeline": [stop] },
        "settle": "30s", "workload": { "writes": 0 },
    });
    let Some(lab) = with_python_server(&format!("{hangs}{store}"), &changes) else { return };
    expect(&lab, "run s.json", 0, &["clients were answered"]);
}
