//! `seedstorm test` under the level `timing`: which tests it breaks, which it must not, and what it reports.

use serde_json::Value;

use super::{assert_has, expect};
use crate::lab::Sandbox;
use crate::require::require;

const PYTHON: &str = "/usr/bin/python3";

const SUITE: &str = r#"
import os, threading, time, unittest

def race(margin):
    done = []
    thread = threading.Thread(target=lambda: (time.sleep(0.01), done.append(1)))
    thread.start()
    time.sleep(0.01 + margin)
    is_done = bool(done)
    thread.join()
    assert is_done, "the thread was late"

class T(unittest.TestCase):
    def test_a_wide(self): race(0.0195)
    def test_b_narrow(self): race(0.0035)
    def test_c_generous(self): race(1)
    def test_d_broken(self): os.environ["DATABASE_URL"]
"#;

fn with_file(name: &str, text: &str) -> Sandbox {
    let lab = Sandbox::new();
    lab.write(name, text);
    lab
}

fn findings(results: &Value) -> &[Value] {
    results["scenarios"][0]["findings"].as_array().unwrap()
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn each_test_gets_its_least_delay_and_its_own_reproducer() {
    if !require(PYTHON) {
        return;
    }
    let lab = with_file("test_race.py", SUITE);
    let options = "--seeds 30 --no-reports --results r.json --junit r.xml";
    let said = expect(&lab, 1, &format!("test {options} -- {PYTHON} -m unittest"));
    assert_has(&said.out, &["FAILS: 1 always failing test and 2 flaky tests", "-e DATABASE_URL=VALUE"]);
    assert_eq!(said.out.matches("VIOLATED: ").count(), 3);
    assert_eq!(lab.read("r.xml").matches("<failure").count(), 3);
    assert_eq!(lab.files_in("failures").len(), 5, "three reproducers, and a shrunk scenario for each flaky test");
    let results = lab.json("r.json");
    let expected = [("test_d_broken", "without faults"), ("test_b_narrow", " 4 ms"), ("test_a_wide", "0 ms")];
    for (finding, (name, why)) in findings(&results).iter().zip(expected) {
        assert_has(finding["property"].as_str().unwrap(), &[name]);
        assert_has(finding["kept"]["why"].as_str().unwrap(), &[why]);
        let replayed = expect(&lab, 1, &format!("replay {}", finding["kept"]["reproducer"].as_str().unwrap()));
        assert_has(&replayed.out, &[&format!("VIOLATED: {}", finding["property"].as_str().unwrap())]);
    }
}

#[test]
fn shards_merge_into_the_whole_and_a_seed_fails_again() {
    let lab = with_file("race.sh", "(sleep 0.01; : >/tmp/done) & sleep 0.015; test -e /tmp/done");
    let command = |options: &str| format!("test {options} --no-shrink --no-reports --json -- sh race.sh");
    let whole = expect(&lab, 1, &command("--seeds 20 --jobs 1")).json();
    for shard in 1..=2 {
        lab.run(&Vec::from_iter(command(&format!("--seeds 20 --shard {shard}/2 --results {shard}.json")).split(' ')));
    }
    let merged = expect(&lab, 1, "merge 1.json 2.json --json").json();
    assert_eq!(findings(&merged)[0]["failing_seeds"], findings(&whole)[0]["failing_seeds"]);
    let first = &findings(&whole)[0]["first"];
    let again = expect(&lab, 1, &command(&format!("--seed {}", first["seed"].as_str().unwrap()))).json();
    assert_eq!(&findings(&again)[0]["first"], first);
    expect(&lab, 0, &command("--seeds 5 --faults none"));
}

#[test]
fn the_corpus_finds_a_race_in_changed_code_and_passes_the_fix() {
    let race = "(sleep 0.01; : >/tmp/done) & sleep 0.015; test -e /tmp/done";
    let lab = with_file("race.sh", race);
    expect(&lab, 1, "test --seeds 20 --no-reports -- sh race.sh");
    let with_corpus = "test --corpus failures --seeds 1 --faults none -- sh race.sh";
    lab.write("race.sh", &format!("/bin/true; /bin/true; /bin/true; {race}"));
    expect(&lab, 1, with_corpus);
    lab.write("race.sh", &race.replace("sleep 0.015", "wait"));
    expect(&lab, 0, with_corpus);
}

#[test]
fn a_gate_delays_a_test_between_two_clock_readings() {
    if !require(PYTHON) {
        return;
    }
    let lab = with_file("t.py", "from time import time\nassert -time() + time() < 0.0005, 'too slow'");
    lab.write("compose.yaml", &format!("services: {{test: {{command: {PYTHON} -S t.py}}}}"));
    let said = expect(&lab, 1, "gate compose.yaml --faults timing --seeds 40 --fail-fast --no-shrink");
    assert_has(&said.out, &["VIOLATED: test: python3 -S t.py", "too slow"]);
}

/// The repeated runs have no syscall buffer, and must meet the same delays.
#[test]
fn many_wake_ups_stay_within_an_ordinary_timeout() {
    if !require(PYTHON) {
        return;
    }
    let chatty = r#"
import _socket, _thread, time
server, client = _socket.socket(), _socket.socket()
server.listen()
client.connect(server.getsockname())
peer = _socket.socket(fileno=server._accept()[0])
def echo():
    while peer.send(peer.recv(1)): pass
_thread.start_new_thread(echo, ())
start = time.monotonic()
for _ in range(200):
    client.send(b"x")
    client.recv(1)
assert time.monotonic() - start < 0.5
"#;
    let said = expect(&with_file("t.py", chatty), 0, &format!("test --seeds 10 --recheck-every 1 -- {PYTHON} -S t.py"));
    assert_has(&said.out, &["10 seeds re-run in another process: identical"]);
}

#[test]
fn the_name_of_a_test_stays_text() {
    let name = "../&lt;b&gt;x&lt;/b&gt; $(id)";
    let xml = format!(r#"<testsuite><testcase name="{name}"><failure message="no"/></testcase></testsuite>"#);
    let lab = with_file("run.sh", &format!("echo '{xml}' >junit.xml; exit 1"));
    let said = expect(&lab, 1, "test --seeds 1 --report r.html --junit r.xml -- sh run.sh");
    assert_has(&said.out, &["VIOLATED: ../<b>x</b> $(id), in 1 of 1 seed"]);
    assert!(lab.read("r.html").contains(name) && lab.read("r.xml").contains(name));
    assert_eq!(
        lab.files_in("failures"),
        ["test-program-b-x-b-id.report.html", "test-program-b-x-b-id.reproducer.json"]
    );
}

#[test]
fn a_corpus_case_whose_test_is_gone_is_stale() {
    let lab = with_file("run.sh", "echo 1..1; echo not ok 1 - old; exit 1");
    let said = expect(&lab, 1, "test --seeds 1 --faults default -- sh run.sh");
    assert_has(&said.err, &["can inject faults into, so the level is timing"]);
    lab.write("run.sh", "echo 1..1; echo ok 1 - new");
    assert_has(&expect(&lab, 0, "test --corpus failures").out, &["stale", "the test old did not run"]);
}
