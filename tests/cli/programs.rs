//! Programs as they are installed. What needs a program that is not there is skipped, and says so.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use seedstorm::cli::{Exit, run_captured};
use seedstorm::runner::BUILT_IN;
use serde_json::json;

use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

/// An included scenario, if its program is installed.
fn included(name: &str, program: &str) -> Option<PathBuf> {
    if !require(program) {
        return None;
    }
    Some(Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/program").join(name).with_extension("json"))
}

fn gate(lab: &Sandbox, scenario: &Path, args: &str) -> ProgramOutput {
    let scenario = scenario.display().to_string();
    lab.run(&["gate", &scenario].into_iter().chain(args.split_whitespace()).collect::<Vec<_>>())
}

/// A scenario with one server that runs this command.
pub(crate) fn scenario(command: &str) -> String {
    format!(
        r#"{{ "seedstorm": 1, "protocol": "program", "nodes": {{ "client": 1, "server": 1 }},
              "params": {{ "command": {command:?}, "port": 80 }}, "run_for": "2s", "settle": "1s" }}"#
    )
}

#[test]
fn redis_loses_acknowledged_writes_unless_it_syncs_them() {
    let Some(scenario) = included("redis", "redis-server") else { return };
    let lab = Sandbox::new();
    let said = gate(&lab, &scenario, "--bug default-sync --seeds 10 --recheck-every 1 --shrink-time 1h");
    assert_eq!(said.code, 1, "{}{}", said.out, said.err);
    assert!(said.out.contains("10 seeds re-run in another process: identical"), "{}", said.out);
    assert!(said.out.contains("1 fault (power-"), "it is shrunk to one power failure: {}", said.out);
    let replayed = lab.run(&["replay", said.row("reproducer")]);
    assert!(replayed.out.contains("Replayed exactly"), "{}{}", replayed.out, replayed.err);
    let said = gate(&lab, &scenario, "--seeds 5");
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
}

#[test]
fn three_members_of_etcd_survive_crashes_and_partitions() {
    let Some(scenario) = included("etcd", "etcd") else { return };
    let said = gate(&Sandbox::new(), &scenario, &format!("--seeds {}", crate::scale::scaled(12)));
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
}

#[test]
fn logs_are_printed_whole_and_once_and_leave_the_run_as_it_is() {
    let lab = Sandbox::new();
    lab.write("a.json", &scenario(r#"sh -c 'seq 9000; sleep 1; printf "a\033"; printf b >&2; exit 0'"#));
    let quiet = lab.run(&["run", "a.json", "--seed", "1", "--out", "found.json"]);
    assert_eq!(quiet.code, 1, "{}{}", quiet.out, quiet.err);
    assert!(!quiet.err.contains(" server "), "{}", quiet.err);
    let replayed = lab.run(&["replay", "found.json", "--logs"]);
    assert!(replayed.out.contains("Replayed exactly"), "{}", replayed.out);
    let (times, lines): (Vec<&str>, Vec<&str>) =
        replayed.err.lines().filter_map(|line| line.split_once(" server ")).unzip();
    let numbers = (1..=9000).map(|number| number.to_string());
    assert_eq!(lines, numbers.chain([r"a\u{1b}b".to_owned()]).collect::<Vec<_>>());
    assert!(times[0].ends_with("us") && times[9000].starts_with('1'), "{} {}", times[0], times[9000]);
}

/// Compiles a file of the sandbox. Returns `false`, and says so, if there is no compiler.
pub(crate) fn compile(lab: &Sandbox, name: &str, source: &str, options: &[&str]) -> bool {
    if !require("cc") {
        return false;
    }
    lab.write("source.c", source);
    let compiled = Command::new("cc").args(["source.c", "-o", name]).args(options).current_dir(lab.path("")).status();
    assert!(compiled.unwrap().success());
    true
}

#[test]
fn a_missing_library_is_named() {
    let lab = Sandbox::new();
    if !compile(&lab, "libgone.so", "int gone(void) { return 0; }", &["-shared"])
        || !compile(&lab, "needs", "int gone(void);\nint main(void) { return gone(); }", &["-L.", "-lgone"])
    {
        return;
    }
    lab.write("scenario.json", &scenario(lab.path("needs").to_str().unwrap()));
    let said = lab.run(&["run", "scenario.json"]);
    assert!(
        said.code == 2 && said.err.contains("needs the library libgone.so; install it"),
        "{}{}",
        said.out,
        said.err
    );
}

/// Runs its other arguments, and refuses them the system call with the number of the first, as containers do.
const FORBIDS: &str = r"
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

int main(int count, char **arguments) {
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0), BPF_JUMP(BPF_JMP | BPF_JEQ, atoi(arguments[1]), 0, 1),
        BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | EPERM), BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW)};
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){4, filter});
    return execv(arguments[2], arguments + 2);
}";

#[test]
fn a_system_that_forbids_tracing_is_told_what_to_allow() {
    let lab = Sandbox::new();
    if !compile(&lab, "forbids", FORBIDS, &[]) {
        return;
    }
    lab.write("scenario.json", &scenario("sleep 100"));
    // `ptrace` and `seccomp`.
    for call in ["101", "317"] {
        let args = [call, env!("CARGO_BIN_EXE_seedstorm"), "run", "scenario.json"];
        let said = Command::new(lab.path("forbids")).args(args).current_dir(lab.path("")).output().unwrap();
        let error = String::from_utf8_lossy(&said.stderr);
        assert!(said.status.code() == Some(2) && error.contains("seccomp=unconfined"), "{call}: {error}");
    }
}

#[test]
fn a_replay_says_that_another_version_is_installed() {
    let lab = Sandbox::new();
    let install = |version: u32| {
        lab.write("server", &format!("#!/bin/sh\necho server {version}\n"));
        Command::new("chmod").arg("+x").arg(lab.path("server")).status().unwrap();
    };
    install(1);
    lab.write("scenario.json", &scenario(lab.path("server").to_str().unwrap()));
    let said = lab.run(&["run", "scenario.json"]);
    install(2);
    let replayed = lab.run(&["replay", said.row("reproducer")]);
    let all = replayed.out + &replayed.err;
    assert!(all.contains("server 1 (") && all.contains("server 2 ("), "{all}");
}

/// What a program draws from the processor itself, the seed cannot decide.
#[test]
fn the_first_system_call_that_differs_is_named() {
    let lab = Sandbox::new();
    let source = "#include <immintrin.h>\n#include <stdio.h>\n#include <unistd.h>\nint main(void) {\n  unsigned long long drawn = 0;\n  \
                  _rdrand64_step(&drawn);\n  printf(\"%llx\\n\", drawn);\n  fflush(stdout);\n  for (;;) pause();\n}\n";
    if !compile(&lab, "draws", source, &["-mrdrnd"]) {
        return;
    }
    lab.write("scenario.json", &scenario(lab.path("draws").to_str().unwrap()));
    let said = lab.run(&["gate", "scenario.json", "--seeds", "1", "--no-shrink", "--no-reports"]);
    assert_eq!(said.code, 4, "{}{}", said.out, said.err);
    assert!(said.out.contains("first run: server thread 101 writes"), "{}", said.out);
}

#[test]
fn programs_that_cannot_run_are_refused_with_a_hint() {
    let lab = Sandbox::new();
    lab.write("text", "no program");
    Command::new("chmod").arg("+x").arg(lab.path("text")).status().unwrap();
    let text = lab.path("text").display().to_string();
    for (command, hint) in [
        ("", "name the program that each server runs"),
        ("no-such-program --now", "no-such-program is not installed"),
        ("/no/such/program", "there is no program /no/such/program"),
        (text.as_str(), "is not a program for 64-bit x86 Linux"),
        ("echo 'half", "a quotation mark is not closed"),
        ("echo {each x", "is not closed"),
    ] {
        lab.write("scenario.json", &scenario(command));
        for args in [&["run", "scenario.json"][..], &["gate", "scenario.json", "--seeds", "3"]] {
            let said = lab.run(args);
            assert_eq!(said.code, 2, "{command}: {}{}", said.out, said.err);
            assert!(said.err.contains(hint), "{command}: {}", said.err);
        }
    }
}

/// An upgrade restarts servers with another command, and single nodes may have their own.
#[test]
fn servers_can_run_different_commands() {
    let Some(scenario) = included("redis", "redis-server") else { return };
    let lab = Sandbox::new();
    let run = |section: &str, settings: serde_json::Value| {
        let text = std::fs::read_to_string(&scenario).unwrap();
        let mut scenario: serde_json::Value = serde_json::from_str(&text).unwrap();
        scenario["faults"] = json!({});
        scenario[section] = settings;
        lab.write("scenario.json", &scenario.to_string());
        lab.run(&["gate", "scenario.json", "--seeds", "5", "--no-shrink"])
    };
    let upgrade = |params| json!({ "upgrade": { "every": "5s", "down": "100ms", "params": params } });
    let kept = run("faults", upgrade(json!({ "env": { "LANG": "C.UTF-8" } })));
    assert_eq!(kept.code, 0, "{}{}", kept.out, kept.err);
    // Without its file, Redis forgets everything when it ends.
    let forgets = "redis-server --port 6379 --protected-mode no --save ''";
    let lost = run("faults", upgrade(json!({ "command": forgets })));
    assert!(lost.code == 1 && lost.out.contains("impossible with a single store"), "{}{}", lost.out, lost.err);
    let own = run("params_of", json!({ "server": { "command": "no-such-program" } }));
    assert!(own.code == 2 && own.err.contains("no-such-program is not installed"), "{}{}", own.out, own.err);
}

/// The server is a replica, which gets its data from a group of the scenario's own, at another port.
#[test]
fn each_group_has_its_own_command() {
    let Some(file) = included("redis", "redis-server") else { return };
    let lab = Sandbox::new();
    let mut scenario: serde_json::Value = serde_json::from_str(&std::fs::read_to_string(file).unwrap()).unwrap();
    let redis = "redis-server --protected-mode no --repl-diskless-sync-delay 0";
    scenario["nodes"]["primary"] = 1.into();
    scenario["params_of"] = json!({ "primary": { "command": format!("{redis} --port 700{{index}}") } });
    scenario["params"]["command"] = format!(
        "sh -c '{redis} --replicaof {{each primary: {{address}}}} 7000 >log & sleep 3; grep -o Finished.* log; exit 9'"
    )
    .into();
    scenario["faults"] = json!({});
    lab.write("scenario.json", &scenario.to_string());
    let said = lab.run(&["run", "scenario.json"]);
    assert!(said.out.contains("exited with code 9"), "{}{}", said.out, said.err);
    assert_eq!(said.row("last output"), "Finished with success");
}

#[test]
fn an_upgrade_brings_other_files() {
    let lab = Sandbox::new();
    let mut scenario: serde_json::Value = serde_json::from_str(&scenario("sh /root/start")).unwrap();
    scenario["params"]["files"] = json!({ "/root/start": "sleep 1000" });
    let params = json!({ "files": { "/root/start": "exit 7" } });
    scenario["faults"]["upgrade"] = json!({ "every": "100ms", "down": "10ms", "params": params });
    lab.write("scenario.json", &scenario.to_string());
    let said = lab.run(&["run", "scenario.json"]);
    assert!(said.out.contains("server0 exited with code 7"), "{}{}", said.out, said.err);
}

#[test]
fn machines_know_each_other_by_name() {
    let lab = Sandbox::new();
    let scenario = scenario("sh -c 'getent hosts server0 client0 localhost unknown; uname -n; cat /etc/hostname'");
    lab.write("scenario.json", &scenario);
    let said = lab.run(&["run", "scenario.json"]);
    let words: Vec<&str> = said.out.split_whitespace().collect();
    let printed = "10.0.0.1 client0 127.0.0.1 localhost server0 server0";
    assert!(words.join(" ").contains(printed), "{}{}", said.out, said.err);
}

#[test]
fn a_folder_is_green_where_a_program_is_not_installed() {
    let lab = Sandbox::calm();
    lab.write("missing.json", &scenario("no-such-program"));
    let said = lab.run(&["gate", ".", "--seeds", "3"]);
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
    assert!(said.err.contains("skipped: ./missing.json: no-such-program is not installed"), "{}", said.err);
}

#[test]
fn a_finished_sweep_is_drawn_again_without_its_program() {
    let lab = Sandbox::new();
    std::fs::copy("/bin/sleep", lab.path("server")).unwrap();
    lab.write("a.json", &scenario(&format!("{} 100", lab.path("server").display())));
    let sweep =
        ["sweep", "a.json", "--vary", "run_for=1s,2s", "--seeds", "1", "--metric", "violations", "--out", "kept"];
    let first = lab.run(&sweep);
    assert_eq!(first.code, 0, "{}", first.err);
    ["server", "kept/index.html"].into_iter().for_each(|name| std::fs::remove_file(lab.path(name)).unwrap());
    let said = lab.run(&sweep);
    assert!(said.code == 0 && said.err.contains("its runs cannot be repeated here"), "{}", said.err);
    assert!(lab.path("kept/index.html").exists());
}

/// As on other systems, and in programs with protocols of their own.
#[test]
fn a_folder_is_green_without_the_engine() {
    let lab = Sandbox::calm();
    lab.write("program.json", &scenario("redis-server"));
    let gate = |path: &Path| {
        let args = ["gate", path.to_str().unwrap(), "--seeds", "3", "--recheck-every", "0"].map(str::to_owned);
        run_captured(BUILT_IN, &args, Duration::from_secs(60))
    };
    let (exit, said) = gate(&lab.path(""));
    assert!(exit == Exit::Holds && said.contains("skipped: ") && said.contains("need 64-bit x86 Linux"), "{said}");
    assert_eq!(gate(&lab.path("program.json")).0, Exit::Input);
    for command in ["run", "gate"] {
        let args = [command.to_owned(), lab.path("program.json").display().to_string()];
        let (exit, said) = run_captured(BUILT_IN, &args, Duration::from_secs(60));
        let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(exit == Exit::Input && !said.contains("there is no protocol"), "{said}");
        assert!(said.contains("need 64-bit x86 Linux") && said.contains("a tokio service instead"), "{said}");
    }
}

/// The processes that a process has started, with all that these have started.
fn descendants(process: u32) -> Vec<u32> {
    let listed = Command::new("ps").args(["-eo", "pid=,ppid="]).output().unwrap();
    let text = String::from_utf8(listed.stdout).unwrap();
    let pairs: Vec<[u32; 2]> = text
        .lines()
        .map(|line| {
            let mut numbers = line.split_whitespace().map(|number| number.parse().unwrap());
            [(); 2].map(|()| numbers.next().unwrap())
        })
        .collect();
    let mut found = vec![process];
    let mut next = 0;
    while let Some(&parent) = found.get(next) {
        found.extend(pairs.iter().filter(|[_, its]| *its == parent).map(|[child, _]| child));
        next += 1;
    }
    found.split_off(1)
}

#[test]
fn nothing_is_left_of_a_killed_campaign() {
    let lab = Sandbox::new();
    // It computes for seconds, and has a child that waits.
    lab.write("scenario.json", &scenario("sh -c 'sleep 1000000 & sleep 1; while :; do :; done'"));
    let mut campaign = lab.command(&["gate", "scenario.json", "--seeds", "1", "--no-shrink"]).spawn().unwrap();
    let deadline = Instant::now() + Duration::from_secs(60);
    let command = |process: &u32| std::fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default();
    let started = loop {
        let started = descendants(campaign.id());
        if started.iter().map(command).any(|command| command == b"sleep\x001000000\0") {
            break started;
        }
        assert!(Instant::now() < deadline, "a program was started");
    };
    campaign.kill().unwrap();
    campaign.wait().unwrap();
    while started.iter().any(|process| !command(process).is_empty()) {
        assert!(Instant::now() < deadline, "the programs end with the campaign");
        thread::sleep(Duration::from_millis(10));
    }
    assert_eq!(lab.files(), ["scenario.json"]);
}

/// A store in Python, which answers `GET` and `PUT`.
const STORE: &str = r#"
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

store = {}

class Handler(BaseHTTPRequestHandler):
    def answer(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        self.answer(200, store[self.path]) if self.path in store else self.answer(404)

    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if "forget" not in sys.argv or b"7" not in body:
            store[self.path] = body
        self.answer(204)

HTTPServer(("", 80), Handler).serve_forever()
"#;

/// A scenario whose server is this script. Returns `None`, and says so, if there is no Python.
fn python_scenario(script: &str) -> Option<serde_json::Value> {
    if !require("/usr/bin/python3") {
        return None;
    }
    let mut scenario: serde_json::Value = serde_json::from_str(&scenario("/usr/bin/python3 /root/server.py")).unwrap();
    scenario["params"]["files"] = serde_json::json!({ "/root/server.py": script });
    Some(scenario)
}

#[test]
fn a_server_in_another_language_is_asked_by_http() {
    let Some(mut scenario) = python_scenario(STORE) else { return };
    let lab = Sandbox::new();
    scenario["params"]["client"] = serde_json::json!({ "http": { "get": "GET /{key}", "put": "PUT /{key} {value}" } });
    scenario["params"]["bugs"] = serde_json::json!({ "forgets": { "args": "forget" } });
    scenario["workload"] = serde_json::json!({ "clients": 2, "ops": 60, "keys": 1, "appends": 0, "cas": 0 });
    lab.write("scenario.json", &scenario.to_string());
    let said = lab.run(&["gate", "scenario.json", "--seeds", "2", "--recheck-every", "1"]);
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
    let said = lab.run(&["gate", "scenario.json", "--seeds", "6", "--bug", "forgets", "--no-shrink", "--no-reports"]);
    assert_eq!(said.code, 1, "{}{}", said.out, said.err);
    assert!(said.out.contains("VIOLATED: linearizable"), "{}", said.out);
    // Clients would wait in vain.
    scenario["params"]["port"] = 81.into();
    scenario["run_for"] = "45s".into();
    lab.write("scenario.json", &scenario.to_string());
    let said = lab.run(&["run", "scenario.json"]);
    assert_eq!(said.code, 2, "{}{}", said.out, said.err);
    assert!(said.err.contains("clients connect to port 81, but the program listens on 80"), "{}", said.err);
    scenario["params"]["files"]["/root/server.py"] = STORE.replace(r#"("", 80)"#, r#"("127.0.0.1", 81)"#).into();
    lab.write("scenario.json", &scenario.to_string());
    let said = lab.run(&["run", "scenario.json"]);
    assert!(said.code == 2 && said.err.contains("127.0.0.1:81, which clients cannot reach"), "{}", said.err);
}

/// A program that writes to a file without syncing it, and ends once the disk was full and has room again.
const DIARY: &str = r#"
import errno, os, time

diary = open("/root/diary", "ab", 0)
refused = 0
while True:
    time.sleep(0.02)
    try:
        diary.write(bytes(4096))
    except OSError as error:
        assert error.errno == errno.ENOSPC
        refused += 1
        continue
    if refused:
        os.fsync(diary)
        time.sleep(5.1)
        print("there is room again, after", "some" if refused > 5 else refused, flush=True)
        raise SystemExit(3)
"#;

/// What a run of this program prints, in one line, if its disk is full for a while.
fn with_a_full_disk(program: &str) -> Option<String> {
    let mut scenario = python_scenario(program)?;
    let lab = Sandbox::new();
    scenario["run_for"] = "7s".into();
    let full = serde_json::json!({ "disk_full": { "down": "0ms" } });
    scenario["faults"]["timeline"] =
        serde_json::json!([{ "id": "full", "at": "500ms", "lasts": "400ms", "kind": full, "who": [1] }]);
    lab.write("scenario.json", &scenario.to_string());
    let said = lab.run(&["run", "scenario.json"]);
    Some(said.out.split_whitespace().chain(said.err.split_whitespace()).collect::<Vec<_>>().join(" "))
}

#[test]
fn a_full_disk_refuses_writes_and_the_program_goes_on() {
    let Some(said) = with_a_full_disk(DIARY) else { return };
    for part in ["exited with code 3", "nodes server", "last output there is room again, after some"] {
        assert!(said.contains(part), "{said}");
    }
}

#[test]
fn a_program_may_sync_once_more_as_it_gives_up_on_a_full_disk() {
    let Some(said) = with_a_full_disk(&DIARY.replace("sleep(5.1)", "sleep(2)")) else { return };
    assert!(said.contains("HOLDS"), "{said}");
}
