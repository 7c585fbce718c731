//! Faults that begin at system calls and at log lines.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use serde_json::{Value, json};

use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

/// Every 100 ms, it replaces a file by two renames. In between, there is none.
pub(crate) const SWAP: &str = r#"cd /var/lib; echo "start: $(ls | xargs)"
[ -e data ] || [ ! -e old ] || echo the data is gone
touch data
for n in $(seq 99); do sleep 0.1; echo round $n; echo $n > new; mv data old; mv new data; done"#;

pub(crate) fn scenario(script: &str, faults: &Value) -> Sandbox {
    let params = json!({ "command": "sh /script", "port": 80, "files": { "/script": script }, "facts": { "gone": "is gone", "round": "round" } });
    let scenario = json!({
        "seedstorm": 1, "protocol": "program", "nodes": { "client": 1, "server": 1 }, "params": params, "faults": faults,
        "workload": { "clients": 0, "ops": 0 }, "never": ["gone"], "run_for": "1s", "settle": "0s",
    });
    let lab = Sandbox::new();
    lab.write("s.json", &scenario.to_string());
    lab
}

pub(crate) fn entry(kind: &str, anchor: &str, nth: u64) -> Value {
    json!({ "id": "aimed", "who": 1, "lasts": "1ms", "kind": { kind: {} }, "after": { "fact": anchor, "nth": nth } })
}

fn run(script: &str, entry: Value) -> ProgramOutput {
    scenario(script, &json!({ "timeline": [entry] })).run(&["run", "s.json", "--logs"])
}

pub(crate) fn lines(said: &ProgramOutput) -> Vec<&str> {
    said.err.lines().filter_map(|line| Some(line.split_once(" server ")?.1)).collect()
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_kill_comes_exactly_before_or_after_the_nth_call() {
    for (anchor, nth, before, after) in [
        ("call rename /var/lib/data", 1, 1, "start: data new"),
        ("return rename /var/lib/data", 1, 1, "start: new old"),
        ("call rename /var/lib/new", 3, 3, "start: new old"),
        ("return rename /var/lib/n*", 3, 3, "start: data old"),
        ("return rename", 3, 2, "start: new old"),
        ("call open /var/lib/new", 1, 1, "start: data"),
        ("return open /var/lib/new", 1, 1, "start: data new"),
        ("line round 7", 2, 2, "start: data old"),
        ("new line", 2, 1, "start: data"),
    ] {
        let said = run(SWAP, entry("kill", anchor, nth));
        assert_eq!(
            lines(&said).get(before..before + 2),
            Some(&[&*format!("round {before}"), after][..]),
            "{anchor}: {}",
            said.err
        );
        assert_eq!(said.code, i32::from(after == "start: new old"), "{anchor}");
    }
}

#[test]
fn one_call_gets_an_error() {
    let script = "cd /var/lib; for f in a b c; do echo data 2>&1 > $f && echo wrote $f; done; sleep 9";
    let entry = |kind, anchor, nth| {
        let mut entry = entry(kind, anchor, nth);
        entry["lasts"] = json!("2ns");
        entry
    };
    let said = run(script, entry("too_many_files", "call open /var/lib/b", 1));
    assert!(
        matches!(lines(&said)[..], ["wrote a", error, "wrote c"] if error.contains("Too many open files")),
        "{}",
        said.err
    );
    let said = run(script, entry("disk_full", "call write /var/lib/b", 1));
    assert!(matches!(lines(&said)[..], ["wrote a", _, "wrote c"]), "{}", said.err);
}

#[test]
fn a_message_leaves_before_a_kill_at_its_return() {
    if !require("/bin/nc") {
        return;
    }
    let received = |anchor: &str| {
        let lab = Sandbox::new();
        let compose = json!({
            "x-seedstorm": { "run_for": "3s", "faults": { "timeline": [
                { "id": "k", "who": "a", "lasts": "9s", "kind": { "kill": {} }, "after": { "fact": anchor } },
            ] } },
            "services": {
                "a": { "command": "sh -c 'sleep 2; (echo PREPARE; sleep 0.1; echo COMMIT; sleep 0.1; echo END) | nc b 7000; sleep 99'" },
                "b": { "command": "sh -c 'nc -l 7000; sleep 99'" },
            },
        });
        lab.write("compose.yaml", &compose.to_string());
        let said = lab.run(&["run", "compose.yaml", "--logs"]);
        said.err.lines().filter_map(|line| Some(line.split_once(" b ")?.1.to_owned())).collect::<Vec<_>>()
    };
    assert_eq!(received("call send :7000 COMMIT"), ["PREPARE"]);
    assert_eq!(received("return send :7000 COMMIT"), ["PREPARE", "COMMIT"]);
}

#[test]
fn both_sides_name_a_call_by_the_port_of_the_server() {
    if !require("/usr/bin/python3") {
        return;
    }
    let program = r#"
import socket, sys, time
role, kind, server_port, client_port = sys.argv[1], getattr(socket, sys.argv[2]), int(sys.argv[3]), int(sys.argv[4])
own, server = socket.socket(type=kind), ("server", server_port)
own.bind(("", server_port if role == "server" else client_port))
if role == "client":
    time.sleep(2)
    if kind == socket.SOCK_STREAM or client_port:
        own.connect(server)
elif kind == socket.SOCK_STREAM:
    own.listen()
    own = own.accept()[0]
# So many calls go through the syscall buffer, unless a fault waits for them.
for number in range(99):
    if role == "server":
        client = own.recvfrom(9)[1]
        own.sendmsg([b"PONG"], [], 0, client) if client else own.send(b"PONG")
    else:
        own.sendto(b"PING", server) if number % 2 else own.sendmsg([b"PING"], [], 0, server)
        own.recv(9)
    print("round", number, flush=True)
time.sleep(99)
"#;
    for sockets in ["SOCK_STREAM 50051 0", "SOCK_STREAM 50051 700", "SOCK_DGRAM 50051 0", "SOCK_DGRAM 50051 700"] {
        let mut aims = vec![("server", "return send :50051 PONG"), ("client", "return send :50051 PING")];
        if sockets == "SOCK_STREAM 50051 700" {
            // The reproducers of version 0.4 name a call by the lower port.
            aims.push(("server", "return send :700 PONG"));
        }
        for (who, anchor) in aims {
            let service = |role: &str| json!({ "command": format!("/usr/bin/python3 -S ping.py {role} {sockets}") });
            let compose = json!({
                "x-seedstorm": { "run_for": "4s", "settle": "0s", "faults": { "timeline": [
                    { "id": "k", "who": who, "lasts": "9s", "kind": { "pause": {} }, "after": { "fact": anchor, "nth": 90 } },
                ] } },
                "services": { "server": service("server"), "client": service("client") },
            });
            let lab = Sandbox::new();
            lab.write("ping.py", program);
            lab.write("compose.yaml", &compose.to_string());
            let said = lab.run(&["run", "compose.yaml", "--logs"]);
            let context = format!("{sockets}, {anchor}: {}{}", said.out, said.err);
            assert!(said.err.contains("round 88") && !said.unwrapped().contains("did not begin"), "{context}");
        }
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn drawn_faults_wait_too_and_shrinking_keeps_what_they_wait_for() {
    let pause = json!({ "every": "50ms", "lasts": "20ms", "who": 1 });
    let kill = json!({ "every": "300ms", "down": "0s", "who": 1, "after": { "fact": "call rename /var/lib/new" } });
    let lab = scenario(SWAP, &json!({ "pause": pause, "kill": kill }));
    assert_eq!(lab.run(&["run", "s.json", "--seed", "1", "--out", "r.json"]).code, 1);
    assert!(lab.run(&["replay", "r.json"]).out.contains("Replayed exactly"));
    let said = lab.run(&["shrink", "r.json", "--budget", "60", "--out", "small.json"]);
    assert!(said.unwrapped().contains(r#"of server at "call rename /var/lib/new") is needed"#), "{}", said.out);
    assert_eq!(lab.run(&["gate", "small.json", "--seeds", "2", "--no-shrink", "--recheck-every", "1"]).code, 1);
}

#[test]
fn an_anchor_that_is_not_reached_or_not_valid_is_reported() {
    let said = run(SWAP, entry("kill", "call rename /var/lib/elsewhere", 1));
    assert!(
        said.unwrapped().contains(r#"aimed did not begin: its target did not reach "call rename /var/lib/elsewhere""#),
        "{}",
        said.out
    );
    let said = run(SWAP, entry("kill", "call renameat", 1));
    assert!(said.code == 2 && said.err.contains("faults.timeline[0].after.fact: a fault cannot wait"), "{}", said.err);
    let lab = Sandbox::new();
    let faults = json!({ "timeline": [entry("kill", "new line", 1)] });
    lab.write(
        "s.json",
        &json!({ "seedstorm": 1, "protocol": "raft", "nodes": 3, "run_for": "1s", "faults": faults }).to_string(),
    );
    assert!(lab.run(&["run", "s.json"]).err.contains("only in unmodified binaries and tokio services"));
}

#[test]
fn a_pause_between_two_stops_is_no_busy_loop() {
    let mut pause = entry("pause", "call open /var/lib/b", 1);
    pause["lasts"] = json!("5s");
    let mut full = entry("disk_full", "call open /var/lib/a", 1);
    (full["id"], full["lasts"]) = (json!("full"), json!("2ns"));
    let lab = scenario("cd /var/lib; : >a; : >c; : >b; : >d; sleep 99", &json!({ "timeline": [full, pause] }));
    let text = std::fs::read_to_string(lab.path("s.json")).unwrap();
    lab.write("s.json", &text.replace(r#""run_for":"1s""#, r#""run_for":"9s""#));
    let said = lab.run(&["run", "s.json"]);
    assert!(said.code == 0 && said.out.contains("pause 1"), "{}{}", said.out, said.err);
}
