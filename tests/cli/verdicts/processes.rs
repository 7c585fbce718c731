//! Faults of connections, names and processes, as programs notice them.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{expect, logs, merge, strike, with_python_server, with_scenario};

/// What two machines print. The first listens, and prints what it gets; the second runs this code.
fn with_caller(code: &str, faults: &Value) -> Option<Vec<String>> {
    let program = format!(
        r#"
import errno, socket, sys, time
def say(*words): print(*words, flush=True)
def wait(until): time.sleep(until - (time.monotonic() - start))
def connect(to="server0"): return socket.create_connection((to, 80), 5)
def attempt(call):
    try: say(call())
    except OSError as error: say(errno.errorcode.get(error.errno, type(error).__name__))
start = time.monotonic()
if sys.argv[1] == "0":
    listener = socket.create_server(("", 80))
    while True: peer = listener.accept()[0]; attempt(lambda: peer.recv(99))
{code}
time.sleep(100)
"#
    );
    let scenario = json!({ "nodes": { "server": 2 }, "workload": { "ops": 0 }, "settle": "0s", "faults": faults, "run_for": "12s" });
    with_python_server(&program, &scenario).map(|lab| logs(&lab))
}

#[track_caller]
fn check(code: &str, faults: &Value, expected: &str) {
    if let Some(lines) = with_caller(code, faults) {
        assert_eq!(lines.join(" "), expected);
    }
}

#[test]
fn the_kernel_of_a_paused_process_accepts_connections_and_data() {
    let code = "wait(2); link = connect(); link.send(b'charge'); attempt(lambda: link.recv(9))";
    check(code, &strike("1s", "8s", &json!({ "pause": {} })), "TimeoutError b'charge'");
}

#[test]
fn a_connection_breaks_while_both_ends_live() {
    let code = "wait(1); link = connect(); wait(3); attempt(lambda: link.send(b'x')); attempt(lambda: link.recv(9))";
    let reset = |silent: bool| strike("2s", "0s", &json!({ "reset": { "silent": silent } }));
    check(code, &reset(false), "ECONNRESET ECONNRESET b''");
    check(code, &reset(true), "1 TimeoutError");
}

#[test]
fn a_machine_that_is_switched_off_is_unreachable() {
    check("wait(2); attempt(connect)", &strike("1s", "8s", &json!({ "crash": {} })), "EHOSTUNREACH");
}

#[test]
fn a_name_follows_its_machine_to_a_new_address() {
    let code =
        "wait(2); say(socket.gethostbyname('server0')); connect().send(b'new'); attempt(lambda: connect('10.0.0.2'))";
    check(code, &strike("1s", "10ms", &json!({ "new_address": {} })), "10.1.0.2 b'new' EHOSTUNREACH");
}

#[test]
fn lookups_fail_or_are_slow_or_stale() {
    let code = "wait(2); attempt(lambda: socket.gethostbyname('server0')); say(round(time.monotonic() - start))";
    for (how, expected) in
        [(json!("fail"), "gaierror 2"), (json!({ "slow": "3s" }), "10.1.0.2 5"), (json!("stale"), "10.0.0.2 2")]
    {
        let mut faults = strike("1s", "10ms", &json!({ "new_address": {} }));
        let dns = json!({ "id": "dns", "at": "500ms", "lasts": "9s", "who": 2, "kind": { "dns": { "how": how } } });
        faults["timeline"].as_array_mut().unwrap().push(dns);
        check(code, &faults, expected);
    }
}

/// What a server prints that runs this script.
fn shell(script: &str, faults: &Value) -> Vec<String> {
    let params = json!({ "command": "sh /root/start", "files": { "/root/start": script } });
    logs(&with_scenario(
        &json!({ "params": params, "workload": { "ops": 0 }, "settle": "0s", "faults": faults, "run_for": "9s" }),
    ))
}

#[test]
fn sigterm_comes_first_and_sigkill_after_the_grace_period() {
    let script = "trap 'echo saving; sleep 2; echo saved; exit 0' TERM; echo up$RELEASE; sleep 100 & wait";
    let terminate = |grace: &str| strike("1s", "10ms", &json!({ "terminate": { "grace": grace } }));
    assert_eq!(shell(script, &terminate("3s")), ["up", "saving", "saved", "up"]);
    assert_eq!(shell(script, &terminate("1s")), ["up", "saving", "up"]);
    let upgrade = json!({ "graceful_upgrade": { "params": { "env": { "RELEASE": "2" } } } });
    assert_eq!(shell(script, &strike("1s", "10ms", &upgrade)), ["up", "saving", "saved", "up2"]);
}

#[test]
fn a_crash_is_a_violation_also_after_sigterm_or_an_error() {
    let terminate = json!({ "terminate": {} });
    for (script, fault, code) in [
        ("trap 'kill -ABRT $$' TERM; sleep 100 & wait", &terminate, 1),
        ("trap 'exit 1' TERM; sleep 100 & wait", &terminate, 0),
        ("sleep 100; kill -SEGV $$", &json!({ "kill_child": {} }), 1),
        ("sleep 100; kill -ABRT $$", &json!({ "kill_child": {} }), 0),
        ("sleep 2; getent hosts client0; exit 0", &json!({ "dns": { "how": { "slow": "1ms" } } }), 1),
    ] {
        let params = json!({ "command": "sh /root/start", "files": { "/root/start": script } });
        let lasts = if fault["dns"].is_null() { "0s" } else { "2s" };
        let lab = with_scenario(&json!({ "params": params, "faults": strike("1s", lasts, fault), "settle": "0s" }));
        expect(&lab, "run s.json", code, &[]);
    }
}

#[test]
fn one_child_is_killed_and_its_parent_goes_on() {
    let script = "exec 2>/dev/null; sleep 100; echo status $?; exec sleep 100";
    assert_eq!(shell(script, &strike("1s", "0s", &json!({ "kill_child": {} }))), ["status 137"]);
}

/// The entries that are drawn for a server, a database and two workers, which are the nodes 1 to 4.
fn drawn(faults: &Value) -> Vec<Value> {
    let idle = json!({ "command": "sleep infinity" });
    let mut scenario = json!({ "nodes": { "db": 1, "worker": 2 }, "params_of": { "db": idle, "worker": idle } });
    merge(&mut scenario, &json!({ "workload": { "ops": 0 }, "settle": "0s", "faults": faults }));
    let lab = with_scenario(&scenario);
    expect(&lab, "run s.json --keep --out run.json", 0, &[]);
    lab.json("run.json")["plan"]["timeline"].as_array().unwrap().clone()
}

#[test]
fn targets_are_lists_of_groups_or_the_links_between_two() {
    let kill = |who: Value| json!({ "every": "100ms", "down": "1ms", "who": who });
    let both = kill(json!({ "group": ["server", "worker"] }));
    let entries = drawn(&json!({ "kill": both, "also": [{ "kill": kill(json!({ "group": "db" })) }] }));
    let nodes = |prefix: &str| -> BTreeSet<String> {
        let named = entries.iter().filter(|entry| entry["id"].as_str().unwrap().starts_with(prefix));
        named.map(|entry| entry["who"].to_string()).collect()
    };
    assert!(nodes("kill-").len() == 3 && nodes("kill.1-").len() == 1 && nodes("kill").len() == 4, "{entries:?}");

    let who = json!({ "links_between": ["server", "db"] });
    let entries = drawn(&json!({ "partition": { "every": "300ms", "lasts": "1ms", "who": who } }));
    let cuts = entries.iter().flat_map(|entry| entry["kind"]["partition"]["links"]["cut"].as_array().unwrap());
    assert_eq!(cuts.map(Value::to_string).collect::<BTreeSet<_>>().len(), 2, "{entries:?}");
}
