//! What programs can tell about their machine and the network: clocks, random numbers, users and the usual tools.

use super::{assert_has, expect, log, project};
use crate::require::require;

/// It does `WORK` for each request, and answers with its time.
const CLOCK_SERVER: &str = r#"import os, socket, threading, time
zeros, listener = os.open("/dev/zero", os.O_RDONLY), socket.create_server(("", 7000))
def serve(peer):
    while peer.recv(1):
        WORK
        peer.send(b"%d" % time.time_ns())
while True: threading.Thread(target=serve, args=listener.accept()[:1]).start()
"#;

const PAIR: &str = "services:
  server: {command: /usr/bin/python3 -S server.py}
  test: {command: /usr/bin/python3 -S client.py}
";

#[test]
fn a_busy_server_answers_slowly_and_never_from_the_future() {
    if !require("/usr/bin/python3") {
        return;
    }
    let client = r#"import socket, time
links, start = [socket.create_connection(("server", 7000)) for _ in range(8)], time.time()
for link in links: link.send(b"?")
for link in links: assert int(link.recv(99)) < time.time_ns()
assert time.time() - start > 8 * 0.016
"#;
    let server = CLOCK_SERVER.replace("WORK", "for _ in range(16): os.read(zeros, 1 << 20)");
    let compose = format!("{PAIR}x-seedstorm: {{network: {{latency: 10us}}}}");
    expect(&project(&compose, &[("server.py", &server), ("client.py", client)]), 0, "run compose.yaml --faults none");
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_file_in_a_shared_volume_is_never_from_the_future() {
    let compose = "services:
  writer: {command: ./write.sh, volumes: ['v:/v']}
  test: {command: ./read.sh, volumes: ['v:/v']}
volumes: {v: {}}";
    let write = "#!/bin/bash\nsleep 1.99\nfor n in {1..500}; do echo ${EPOCHREALTIME/./} >/v/time; done\nsleep 999";
    let read = "#!/bin/bash\nuntil test -e /v/time; do sleep 0.001; done\n\
                for n in {1..500}; do read t </v/time; ((t <= ${EPOCHREALTIME/./})) || exit 1; done";
    expect(&project(compose, &[("write.sh", write), ("read.sh", read)]), 0, "run compose.yaml --faults none");
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_pause_changes_neither_later_latencies_nor_random_bytes() {
    if !require("/usr/bin/python3") {
        return;
    }
    let client = r#"import os, socket, time
for _ in range(80):
    start = time.time()
    with socket.create_connection(("server", 7000)) as link: link.send(b"?"), link.recv(99)
    print(time.time() - start, os.urandom(8).hex())
    time.sleep(0.02)
"#;
    let requests = |timeline: &str| {
        let compose =
            format!("{PAIR}x-seedstorm: {{network: {{latency: [1ms, 10ms]}}, faults: {{timeline: [{timeline}]}}}}");
        let lab = project(&compose, &[("server.py", &CLOCK_SERVER.replace("WORK", "")), ("client.py", client)]);
        let request = |line: &String| {
            let words: Vec<&str> = line.split(' ').collect();
            (words[1].parse::<f64>().unwrap(), words[2].to_owned())
        };
        log(&lab, "--seed 1").iter().map(request).collect::<Vec<_>>()
    };
    let [late, early] = ["9s", "1ms"]
        .map(|at| requests(&format!("{{id: f, at: {at}, kind: {{pause: {{}}}}, who: server, lasts: 50ms}}")));
    assert!(early[0].0 > late[0].0 + 0.02, "the pause delays the first request");
    // The server's threads take a few microseconds more or less. Latencies vary by milliseconds.
    let kept = late.iter().zip(&early).filter(|(a, b)| (a.0 - b.0).abs() < 0.000_05 && a.1 == b.1);
    assert_eq!(kept.count(), 79, "{late:?}\n{early:?}");
}

#[test]
fn the_boot_id_changes_with_a_power_failure_but_not_with_a_kill() {
    let compose = "services:
  db: {command: sh -c 'cat /proc/sys/kernel/random/boot_id; sleep 999'}
  test: {command: sleep 5}
x-seedstorm:
  faults: {timeline: [{id: f, at: 1s, kind: {kill: {}}, who: db, lasts: 1ms}, {id: g, at: 2s, kind: {crash: {}}, who: db, lasts: 1ms}]}";
    let ids = log(&project(compose, &[]), "");
    assert!(ids[0].len() == 39 && ids[0] == ids[1] && ids[1] != ids[2], "{ids:?}");
}

#[test]
fn ping_gets_answers_unless_the_machine_is_down() {
    if !require("ping") || !require("busybox") {
        return;
    }
    let compose = "services:
  db: {command: sleep 999}
  test: {command: ./test.sh, user: root}
x-seedstorm:
  strict: true
  faults: {timeline: [{id: f, at: 5s, kind: {crash: {}}, who: db, lasts: 10s}]}";
    let script = "#!/bin/sh -e\nping -c 2 db; busybox ping -c 1 db; ping -c 1 ::1\n\
                  setpriv --reuid 1000 ping -c 3 -i 0.2 db; sleep 5; ping -c 1 -W 1 10.0.0.1 || true";
    let lines = log(&project(compose, &[("test.sh", script)]), "").join("\n");
    assert_has(&lines, &["2 received", "1 packets received", "1 received", "3 received", "0 received", "ttl=64"]);
}

#[test]
fn setcap_gives_a_program_its_capabilities() {
    if !require("/usr/sbin/setcap") {
        return;
    }
    let script = "#!/bin/sh -e\ncd /tmp; cp /bin/cat .; echo secret >file; chmod 600 file
        as_user='setpriv --reuid 70'
        $as_user ./cat file || $as_user /usr/sbin/setcap cap_dac_override=ep cat 2>/dev/null || echo refused
        /usr/sbin/setcap cap_dac_override=ep cat; /usr/sbin/getcap cat; $as_user ./cat file";
    let lab = project("services: {test: {command: ./test.sh, user: root}}", &[("test.sh", script)]);
    let expected =
        ["test ./cat: file: Permission denied", "test refused", "test cat cap_dac_override=ep", "test secret"];
    assert_eq!(log(&lab, "--faults none"), expected);
}

#[test]
fn only_a_run_that_looks_for_a_system_user_depends_on_the_host() {
    for (user, id) in [("root", 0), ("daemon", 1)] {
        let lab = project(&format!("services: {{test: {{command: id -u {user}}}}}"), &[]);
        assert_eq!(log(&lab, "--faults none --keep --out run.json"), [format!("test {id}")]);
        assert_eq!(lab.json("run.json")["environment"]["files"].get("/etc/passwd").is_some(), id != 0);
    }
}

#[test]
fn a_missing_feature_is_named_first_but_a_probe_is_not_named() {
    let server = "sh -c 'test -e /proc/sys/fs/binfmt_misc/WSLInterop; cat /proc/interrupts && sleep 999'";
    let lab = project(&format!("services: {{server: {{command: {server}}}, test: {{command: 'true'}}}}"), &[]);
    let said = expect(&lab, 2, "run compose.yaml");
    assert_has(&said.err, &["does not support: the file /proc/interrupts (cat); then server exited with code 1"]);
}

#[test]
#[ignore = "it starts a browser three times"]
fn playwright_drives_chromium_and_the_run_repeats() {
    let modules = std::env::var("SEEDSTORM_TEST_SERVERS").unwrap_or_default() + "/playwright/node_modules";
    if !require("/usr/bin/chromium") || !require("node") || !require(&modules) {
        return;
    }
    let compose = format!(
        "services:
  web: {{command: node server.js}}
  test: {{command: node test.js, volumes: ['{modules}:/node_modules:ro']}}
x-seedstorm:
  strict: true
  faults: {{timeline: [{{id: f, at: 1ms, kind: {{pause: {{}}}}, who: web, lasts: 1s}}]}}"
    );
    let files = [("server.js", include_str!("playwright/server.js")), ("test.js", include_str!("playwright/test.js"))];
    let gate = expect(&project(&compose, &files), 0, "gate compose.yaml --seeds 1");
    assert_has(&gate.out, &["1 seed re-run in another process: identical"]);
}

#[test]
fn colours_on_a_terminal_do_not_reach_the_log() {
    let script = "#!/bin/sh\ntest -t 1 && printf '\\033[36mterm\\033[0m=3\\n'; sleep 99";
    let lab = project("services: {db: {command: ./db.sh, tty: true}, test: {command: 'true'}}", &[("db.sh", script)]);
    assert_eq!(log(&lab, "--faults none"), ["db term=3"]);
}

#[test]
fn a_timer_that_expires_in_a_pause_is_reported_before_a_later_connection() {
    if !require("/usr/bin/python3") {
        return;
    }
    let server = r#"import ctypes, select, socket, struct, time
libc, epoll, listener = ctypes.CDLL(None), select.epoll(), socket.create_server(("", 7000))
timer = libc.timerfd_create(1, 0)
libc.timerfd_settime(timer, 0, struct.pack("4q", 0, 0, 3, 0), None)
epoll.register(listener, select.EPOLLIN), epoll.register(timer, select.EPOLLIN)
print([fd == timer for fd, _ in epoll.poll()], flush=True)
time.sleep(99)
"#;
    let client = "import socket, time\ntime.sleep(3); link = socket.create_connection(('server', 7000)); time.sleep(3)";
    let compose = format!(
        "{PAIR}x-seedstorm: {{faults: {{timeline: [{{id: f, at: 1s, kind: {{pause: {{}}}}, who: server, lasts: 4s}}]}}}}"
    );
    assert_eq!(log(&project(&compose, &[("server.py", server), ("client.py", client)]), ""), ["server [True, False]"]);
}
