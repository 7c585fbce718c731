//! Finite work finishes, and an endless loop after a fault is a finding.

use super::{assert_has, expect, log, project};
use crate::lab::Sandbox;
use crate::require::require;

const SERVER: &str = r#"import socket
listener, peers = socket.create_server(("", 7000)), []
while True: peers.append(listener.accept())
"#;

/// It runs `LOOP` in a background thread if the server closes the connection.
const CLIENT: &str = r#"import os, socket, threading, time
link = socket.create_connection(("server", 7000))
def watch():
    link.recv(1)
    end = time.time() + 5
    LOOP
threading.Thread(target=watch, daemon=True).start()
time.sleep(SECONDS)
"#;

/// An application whose server is killed. The client is its test, or else a service beside a test that passes.
fn after_kill(code: &str, is_test: bool, settings: &str) -> Sandbox {
    let (name, seconds, other) =
        if is_test { ("test", "60", "") } else { ("worker", "9999", "test: {command: sleep 1}") };
    let compose = format!(
        "services:
  server: {{command: /usr/bin/python3 -S server.py}}
  {name}: {{command: sh -c 'sleep 0.5; exec /usr/bin/python3 -S client.py', depends_on: [server]}}
  {other}
x-seedstorm:
  run_for: 2s
  faults: {{timeline: [{{id: f, at: 1s, kind: {{kill: {{}}}}, who: server, lasts: 100ms}}]}}
  {settings}"
    );
    project(
        &compose,
        &[("server.py", SERVER), ("client.py", &CLIENT.replace("LOOP", code).replace("SECONDS", seconds))],
    )
}

#[test]
fn the_first_write_to_a_killed_server_succeeds_as_on_linux() {
    if !require("/usr/bin/python3") {
        return;
    }
    let code = "time.sleep(0.5); print('got', link.send(b'x'), link.recv(1), flush=True); os._exit(0)";
    let lab = after_kill(code, true, "");
    // The acknowledgement of the FIN finds the server down, or else running again.
    for lasts in ["100ms", "1us"] {
        lab.write("compose.yaml", &lab.read("compose.yaml").replace("100ms", lasts));
        assert_has(&log(&lab, "").join("\n"), &["got 1 b''"]);
    }
}

fn assert_loop_is_a_finding_that_replays(code: &str, settings: &str, symptom: &str) {
    if !require("/usr/bin/python3") {
        return;
    }
    let lab = after_kill(code, true, settings);
    let gate = expect(&lab, 3, "gate compose.yaml --seeds 2 --jobs 1 --no-shrink --no-reports");
    assert_has(&gate.out, &["progress", "2 of 2 seeds", "python3 on test", symptom, "_PyEval_EvalFrameDefault"]);
    assert_has(&gate.out, &["last faults f at 2s"]);
    let reproducer = &lab.files_in("failures")[0];
    assert_has(&expect(&lab, 3, &format!("replay failures/{reproducer}")).out, &["Replayed exactly"]);
}

#[test]
fn a_loop_of_system_calls_is_a_finding_that_replays() {
    let symptom = "the work of 10000 system calls";
    assert_loop_is_a_finding_that_replays("while True: os.getppid()", "work_limit: 10000", symptom);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn each_other_kind_of_loop_is_a_finding_that_replays() {
    for (code, settings, symptom) in [
        ("while True: link.recv(1)", "", "has read from a closed connection for 30s"),
        ("while True: end += 1", "compute_limit: 500ms", "by a second run"),
        ("while True: sum(range(9999)), time.time()", "compute_limit: 500ms", "by a second run"),
    ] {
        assert_loop_is_a_finding_that_replays(code, settings, symptom);
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_run_waits_to_see_whether_the_loop_of_a_service_ends() {
    if !require("/usr/bin/python3") {
        return;
    }
    let endless = after_kill("while True: link.recv(1)", false, "");
    assert_has(&expect(&endless, 3, "run compose.yaml").out, &["python3 on worker is busy-looping"]);
    expect(&after_kill("while time.time() < end: link.recv(1)", false, ""), 0, "run compose.yaml");
}

#[test]
fn a_loop_that_repeats_one_state_is_a_finding_unless_the_trial_run_has_one_or_an_alarm_is_pending() {
    for (before_kill, alarm, code) in [("sleep 999", 0, 3), ("./spin", 0, 0), ("sleep 999", 999, 0)] {
        let compose = format!(
            "services:
  db: {{command: sh -c 'test -e /tmp/old && exec ./spin; touch /tmp/old; {before_kill}'}}
  test: {{command: sleep 2}}
x-seedstorm: {{faults: {{timeline: [{{id: f, at: 1s, kind: {{kill: {{}}}}, who: db, lasts: 1ms}}]}}}}"
        );
        let lab = project(&compose, &[]);
        let source = format!("#include <unistd.h>\nint main(void) {{ alarm({alarm}); for (;;) {{}} }}");
        if !crate::programs::compile(&lab, "spin", &source, &[]) {
            return;
        }
        let said = expect(&lab, code, "run compose.yaml");
        assert_eq!(said.out.contains("main in spin"), code == 3, "{}", said.out);
    }
}

#[test]
fn a_loop_without_a_fault_is_an_error_that_names_the_limit() {
    let compose =
        "services: {test: {command: sh -c 'while true; do test -e /x; done'}}\nx-seedstorm: {work_limit: 9999}";
    let said = expect(&project(compose, &[]), 2, "run compose.yaml");
    assert_has(&said.err, &["without any fault, sh on test is busy-looping", "raise \"work_limit\""]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn finite_work_finishes_and_raises_the_limit_of_other_runs() {
    let lab = project("services: {test: {command: dd if=/dev/zero of=/dev/null bs=1M count=600}}", &[]);
    expect(&lab, 0, "run compose.yaml --faults none --keep --out run.json");
    let limit = lab.json("run.json")["scenario"]["params"]["work_limit"].as_u64().unwrap();
    assert!((3_000_000..3_200_000).contains(&limit), "{limit}");
}

#[test]
fn a_thread_may_yield_while_another_sleeps() {
    if !require("/usr/bin/python3") {
        return;
    }
    let script = "import ctypes, threading, time\nsleeper = threading.Thread(target=time.sleep, args=[3])\n\
                  libc = ctypes.CDLL(None)\nsleeper.start()\nwhile sleeper.is_alive(): libc.sched_yield()\nprint('done')";
    let lab = project("services: {test: {command: /usr/bin/python3 -S wait.py}}", &[("wait.py", script)]);
    assert_eq!(log(&lab, "--faults none"), ["test done"]);
}

#[test]
fn a_yield_lets_the_waiting_thread_run() {
    let lab = project("services: {test: {command: ./handover}}", &[]);
    if crate::programs::compile(&lab, "handover", include_str!("handover.c"), &["-pthread"]) {
        expect(&lab, 0, "run compose.yaml --faults none");
    }
}

/// Without the time limit, the first seed that draws an odd number would compute for an hour.
#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_time_limit_cancels_a_run_that_does_not_end() {
    if !require("/usr/bin/python3") {
        return;
    }
    let lab = after_kill("if os.urandom(1)[0] % 2: os._exit(1)", true, "compute_limit: 1h");
    let fails = |seed: u64| lab.run(&["run", "compose.yaml", "--seed", &seed.to_string()]).code != 0;
    let first = (0..99).find(|&seed| !fails(seed) && fails(seed + 1)).unwrap();
    lab.write("client.py", &lab.read("client.py").replace("os._exit(1)", "sum(range(1 << 60))"));
    let gate = expect(&lab, 0, &format!("gate compose.yaml --from {first} --for 4s --jobs 1 --no-guided-search"));
    assert_has(&gate.err, &["stopped after 1 seed"]);
}
