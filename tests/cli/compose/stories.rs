//! The story of a failure: what a crash has lost, requests, and backtraces.

use std::process::Command;

use super::{assert_has, expect, expect_with, project};
use crate::lab::Sandbox;
use crate::programs::compile;
use crate::require::require;

/// A line that would do harm in a terminal or in a page.
pub(crate) const HOSTILE: &str = "</script><img src=x onerror=alert(1)>";

fn first_screen(output: &str) -> String {
    output.lines().take(25).collect::<Vec<_>>().join("\n")
}

/// A kill interrupts the second of three orders. The test then says that it is lost.
pub(crate) fn shop() -> Option<Sandbox> {
    let compose = "x-seedstorm:
  faults: {timeline: [{id: cut, after: {fact: line storing, nth: 2}, lasts: 100ms, who: shop, kind: {kill: {}}}]}
services:
  shop: {command: sh shop.sh}
  test: {command: sh test.sh, depends_on: [shop]}";
    let server = "exec busybox nc -ll -p 80 -e sh answer.sh";
    let answer = format!(
        r#"read -r method path version; while read -r line && [ ${{#line}} -gt 1 ]; do :; done
printf 'storing %s {HOSTILE}\033[2J\302\233\n' $path >&2; sleep 0.01
printf 'HTTP/1.1 201 Created\r\nContent-Length: 0\r\n\r\n'"#
    );
    let test = r#"for n in 71 72 73; do sleep 0.3; curl -sf -X POST shop/$n || lost=$n; done
[ -z "$lost" ] || { echo "order $lost is lost"; exit 1; }"#;
    (require("/usr/bin/curl") && require("/bin/busybox"))
        .then(|| project(compose, &[("shop.sh", server), ("answer.sh", &answer), ("test.sh", test)]))
}

/// A program with two threads. It is paused in round 12, and has a segmentation fault in round 17.
pub(crate) fn counter() -> Option<Sandbox> {
    let compose = "x-seedstorm:
  faults: {timeline: [{id: nap, after: {fact: line round, nth: 12}, lasts: 20ms, who: app, kind: {pause: {}}}]}
services:
  app: {command: ./counter 17}";
    let lab = project(compose, &[]);
    compile(&lab, "counter", include_str!("counter.c"), &["-g", "-pthread"]).then_some(lab)
}

/// A service that has the file `/var/lib/data`, runs this command, and then has a power failure. After that, it fails.
pub(super) fn store(command: &str) -> Sandbox {
    let compose = "x-seedstorm:
  faults: {timeline: [{id: off, after: {fact: line saved}, lasts: 10ms, who: db, kind: {crash: {}}}]}
services:
  db: {command: sh db.sh}";
    let script = format!(
        "cd /var/lib; [ ! -e data ] || exit 1; echo first > data; sync; sleep 1.5; {command}; echo saved; sleep 999"
    );
    project(compose, &[("db.sh", &script)])
}

#[test]
fn a_file_that_was_not_synced_and_a_directory_that_was_not_synced_have_different_stories() {
    let stories = |command: &str| {
        let lab = store(command);
        (0..6).map(|seed| expect(&lab, 1, &format!("run compose.yaml --seed {seed}")).unwrapped()).collect::<String>()
    };
    let (file, directory) = (stories("echo second > new; sync ."), stories("echo second > new; sync new; mv new data"));
    assert_has(&file, &["lost write of 7 bytes"]);
    assert_has(&directory, &["lost rename /var/lib/new to /var/lib/data", "kept rename /var/lib/new to /var/lib/data"]);
    assert!(!file.contains("would have saved") && !directory.contains("lost write"), "{file}\n{directory}");
    assert_has(&stories("chmod 600 data"), &["lost set the mode of /var/lib/data to 600"]);
    assert_has(&expect(&store("echo second > new; sync"), 1, "run compose.yaml").out, &["lost nothing"]);
}

#[test]
fn an_fsync_is_advised_only_for_the_file_whose_loss_causes_the_failure() {
    let compose = "x-seedstorm:
  faults: {timeline: [{id: off, after: {fact: line saved}, lasts: 10ms, who: db, kind: {crash: {unsynced: none}}}]}
services:
  db: {command: sh db.sh}";
    for (save, advice) in [
        ("echo second >> data", "fsync of /var/lib/data would have saved it"),
        ("echo second > new; sync new; mv new data", "fsync of the directory /var/lib would have saved it"),
    ] {
        let script = format!(
            "cd /var/lib; if [ -e data ]; then grep -q second data && exec sleep 999; exit 1; fi
            touch data log; sync; sleep 1.5; {save}; echo text >> log; echo saved; sleep 999"
        );
        let said = expect(&project(compose, &[("db.sh", &script)]), 1, "run compose.yaml").unwrapped();
        assert_has(&said, &[advice, "to /var/lib/log"]);
        assert_eq!(said.matches("would have saved").count(), 1, "{said}");
    }
}

#[test]
fn a_test_that_fails_without_faults_is_shown_with_the_errors_of_the_services() {
    let compose = "services:
  api: {command: sh -c 'echo ERROR at the start; sleep 2; echo ERROR no such table; sleep 999'}
  db: {command: sh -c 'sleep 2.1; echo level=error disk quota; sleep 999'}
  test: {command: sh -c 'sleep 3; exit 1', x-seedstorm: {test: once}}";
    let screen = first_screen(&expect(&project(compose, &[]), 1, "run compose.yaml --faults none").out);
    assert_has(&screen, &["api: ERROR no such table", "db: level=error disk quota"]);
    assert!(!screen.contains("api: ERROR at the start"), "{screen}");
}

#[test]
fn log_lines_have_the_time_of_the_simulation_under_drift() {
    let compose = "x-seedstorm:
  faults: {timeline: [{id: fast, at: 0s, lasts: 9s, who: api, kind: {drift: {ppm: 1000000}}}]}
services:
  api: {command: sh -c 'sleep 8; echo tick; sleep 999'}
  test: {command: sh -c 'sleep 4; echo tock', x-seedstorm: {test: once}}";
    let said = expect(&project(compose, &[]), 0, "run compose.yaml --logs");
    let all = format!("{}{}", said.out, said.err);
    let line = all.lines().find(|line| line.ends_with("tick")).unwrap();
    assert!(line.trim_start().starts_with("4."), "{line}");
}

#[test]
fn the_first_screen_of_each_command_has_the_answer() {
    let Some(lab) = shop() else { return };
    let answer = [
        "VIOLATED: test: sh test.sh",
        "order 72 is lost",
        "cause SIGKILL to shop",
        "interrupted test -> shop: POST /72",
        "test -> shop: POST /72 => no answer",
        "[passing run: 201 Created]",
        "replay it:",
    ];
    for (code, command) in [
        (1, "run compose.yaml --out r.json"),
        (1, "gate compose.yaml --seeds 1 --no-shrink --recheck-every 0 --results all.json --junit all.xml"),
        (1, "merge all.json"),
        (6, "shrink r.json --budget 1 --chances 0"),
    ] {
        let said = expect_with(&lab, &[("GITHUB_STEP_SUMMARY", "summary.md")], code, command).out;
        assert_has(&first_screen(&said), &answer);
        assert!(said.lines().count() < 50 && !said.contains("suppressed"), "{said}");
    }
    for file in ["all.xml", "summary.md"] {
        assert_has(&lab.read(file), &["cause: SIGKILL to shop"]);
    }
    assert_eq!(lab.json("all.json")["scenarios"][0]["findings"][0]["kept"]["diagnosis"]["faults"][0], "cut");
    assert_has(&expect(&lab, 1, "merge all.json --verbose").out, &["suppressed", "What happened, in full"]);
    let said = expect(&lab, 1, "replay r.json --verbose").out;
    assert_has(&first_screen(&said), &answer);
    assert_has(&said, &["test -> shop: POST /71 => 201 Created", "shop: logs: storing /72", "shop: starts again"]);
    assert!(said.contains(r"\u{9b}") && !said.contains("[2J") && !said.contains(['\x1b', '\u{9b}']), "{said}");
}

#[test]
fn an_exit_names_its_service_and_its_error_without_colours() {
    let script = r"sleep 2; printf '\033[31mError: pool is closed\033[0m\n  a\n  b\n  c\n}\nNode.js v20\n'; exit 1";
    let lab = project("services: {app: {command: sh app}}", &[("app", script)]);
    let said = expect(&lab, 1, "run compose.yaml --faults none");
    assert_has(&first_screen(&said.out), &["VIOLATED: app exited with code 1", "reason Error: pool is closed;"]);
    assert!(!said.out.contains("clean_boot") && !said.out.contains("[31m"), "{}", said.out);
    let replayed = expect(&lab, 1, &format!("replay {} --json", said.row("reproducer"))).json();
    assert_eq!(replayed["property"], "clean_boot");
    assert_has(replayed["diagnosis"]["cause"].as_str().unwrap(), &["without any fault"]);
}

#[test]
fn recording_changes_no_digest_and_wireshark_reads_the_packets() {
    let Some(lab) = shop() else { return };
    let digest = |options: &str| {
        expect(&lab, 1, &format!("run compose.yaml --json{options}")).json()["outcome"]["digest"].clone()
    };
    let plain = digest("");
    assert!(plain.is_string() && plain == digest(" --pcap all.pcap --core core --report run.html"), "{plain}");
    if require("/usr/bin/tcpdump") {
        let read = Command::new("tcpdump").args(["-nvv", "-r"]).arg(lab.path("all.pcap")).output().unwrap();
        let text = String::from_utf8(read.stdout).unwrap();
        assert_has(&text, &["POST /71 HTTP/1.1", "HTTP/1.1 201 Created", "Flags [S.]", "(correct)"]);
        assert!(!text.contains("incorrect") && !text.contains("bad cksum"), "{text}");
    }
}

#[test]
fn a_crash_by_a_signal_has_a_backtrace_and_a_core() {
    let Some(lab) = counter() else { return };
    let said = expect(&lab, 1, "run compose.yaml --core core");
    assert_has(&said.out, &["crashed with SIGSEGV at address 0x0 #0 store at source.c:10 #1 count at source.c:18"]);
    if require("/usr/bin/gdb") {
        let mut gdb = Command::new("gdb");
        gdb.args(["-nx", "-batch", "-ex", "bt", "-ex", "print total", "counter", "core"]).current_dir(lab.path(""));
        let text = String::from_utf8(gdb.output().unwrap().stdout).unwrap();
        assert_has(&text, &["signal SIGSEGV", "store (place=0x0, value=17)", "$1 = 16"]);
    }
    assert!(Command::new("strip").arg(lab.path("counter")).status().unwrap().success());
    assert_has(&expect(&lab, 1, "run compose.yaml").out, &["#0 counter+0x"]);
}

#[test]
fn the_chance_of_failure_jumps_at_the_fault_that_is_needed() {
    let lab = store("echo second > new");
    let reproducer = expect(&lab, 1, "run compose.yaml").row("reproducer").to_owned();
    let shrunk = |jobs: u32| {
        expect(&lab, 0, &format!("shrink {reproducer} --chances 16 --jobs {jobs} --out s.json --force --json")).json()
    };
    let result = shrunk(1);
    let failed: Vec<u64> =
        result["chances"].as_array().unwrap().iter().map(|it| it["failed"].as_u64().unwrap()).collect();
    assert!(failed.is_sorted() && failed[0] == 0 && failed.last() == Some(&4), "{failed:?}");
    assert_eq!(result["chances"], shrunk(2)["chances"]);
    assert_has(&lab.read("s.report.html"), &["Chance of failure over time", "against 0 of 4 that begin just before"]);
}
