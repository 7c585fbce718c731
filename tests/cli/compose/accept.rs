//! The reports of `seedstorm test` about broken calls: known findings, shards and coverage.

use super::{assert_has, expect, project};
use crate::require::require;

const PYTHON: &str = "/usr/bin/python3";

/// `api` answers a PUT with 200 even if `store` is unreachable.
const SERVICES: &str = r#"
import _socket, sys
def call(host, line):
    peer = _socket.socket()
    if host == b"store": peer.settimeout(5)
    peer.connect((host, 80))
    peer.send(line + b" HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n")
    return int(peer.recv(999)[9:12])
if sys.argv[1] == "test":
    assert call(b"api", b"PUT /flag") == 200
    assert call(b"api", b"GET /flag") == 200
    sys.exit()
server, status = _socket.socket(), 404
server.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
server.bind(("", 80))
server.listen()
while True:
    peer = _socket.socket(fileno=server._accept()[0])
    try:
        line = peer.recv(999)[:9]
        if line.startswith(b"PUT"): status = 200
        elif sys.argv[1] == "api": status = 503
        try:
            if line and sys.argv[1] == "api": status = call(b"store", line)
        finally:
            peer.send(b"HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n" % status)
    except (OSError, ValueError): pass
    peer.close()
"#;

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn shards_give_the_findings_of_one_run_which_can_then_be_accepted() {
    if !require(PYTHON) {
        return;
    }
    let services = ["store", "api", "test"].map(|name| format!("  {name}: {{command: {PYTHON} -S s.py {name}}}\n"));
    let lab = project(&format!("services:\n{}", services.concat()), &[("s.py", SERVICES)]);
    let said = expect(&lab, 1, "test --recheck-every 0 --results all.json --report r.html --junit r.xml");
    assert_has(
        &said.out,
        &["seeds 4 (0 to 3)", "VIOLATED: false_success in PUT /flag", "2 of 2 injection points tried"],
    );
    assert_has(&lab.read("r.html"), &["✗ violated", "failed cleanly", "api → store"]);
    assert_eq!(lab.read("r.xml").matches("<failure").count(), 1);
    assert_eq!(lab.files_in("failures").len(), 3, "a reproducer, a report and a shrunk scenario");
    let first_screen = said.out.lines().take(25).collect::<Vec<_>>().join("\n");
    assert_has(&first_screen, &["fails with", "cause", "api -> store: PUT /flag", "passing run: 200", "replay it"]);
    assert_has(&lab.read(said.row("report")), &["The runs part here"]);
    for (shard, file) in [("1/2", "1.json"), ("2/2", "2.json")] {
        lab.run(&[
            "test",
            "--faults=calls",
            "--recheck-every=0",
            "--no-shrink",
            "--no-reports",
            "--shard",
            shard,
            "--results",
            file,
        ]);
    }
    let merged = expect(&lab, 1, "merge 2.json 1.json --json").json();
    assert_eq!(merged["scenarios"][0]["calls"], lab.json("all.json")["scenarios"][0]["calls"]);
    lab.write("other.json", &lab.read("2.json").replace("GET /flag", "GET /other"));
    assert_has(&expect(&lab, 2, "merge 1.json other.json").err, &["makes other calls"]);

    lab.write(".seedstorm-accept", "# ours\nlost_work PUT /flag\n");
    assert_has(&expect(&lab, 1, "merge 1.json 2.json").out, &[".seedstorm-accept:2", "no longer occurs"]);
    expect(&lab, 0, "merge 1.json 2.json --accept-all");
    let written = "# ours\n# Each entry below accepts only the rule that it names.\nfalse_success PUT /flag\n";
    assert_eq!(lab.read(".seedstorm-accept"), written);
    assert_has(&expect(&lab, 5, "merge 1.json").out, &["a shard's results are missing"]);
    let said = expect(&lab, 0, "test --faults calls --recheck-every 0 --fail-fast");
    assert_has(&said.out, &["1 accepted finding", "2 of 2 injection points tried"]);
}

#[test]
fn only_new_failures_of_tests_count() {
    let suite = |a, b| format!("echo 1..2; echo {a} 1 - a; echo {b} 2 - b; exit 1");
    let lab = project("", &[("t.sh", &suite("not ok", "ok"))]);
    let test = |code, options| expect(&lab, code, &format!("test --no-compose --seeds 2 {options} -- sh t.sh")).out;
    test(1, "--faults calls");
    test(0, "--accept-all");
    assert!(lab.read(".seedstorm-accept").ends_with("\nfailing_test a\n"));
    assert_has(&test(0, "--fail-fast"), &["no new failure in 2 seeds; 1 accepted finding", "only timing was tested"]);
    assert_has(&test(5, "--faults calls"), &["there is no call to break"]);
    lab.write("t.sh", &suite("ok", "not ok"));
    lab.write("known", "failing_test a\nflaky_test b\n");
    assert_has(&test(1, "--accept-file known"), &["VIOLATED: b", "\"failing_test a\" no longer occurs"]);
}

#[test]
fn a_malformed_entry_is_refused_with_its_line() {
    for (entry, why) in [("lost_wrok PUT /a", "did you mean"), ("lost_work PUBLISH #", "quotes"), ("a: b", "quotes")] {
        let settings = format!("x-seedstorm:\n  accept:\n    - lost_work PUT /a/#\n    - {entry}\n");
        let lab = project(&(settings + "services: {test: {command: 'true'}}"), &[]);
        assert_has(&expect(&lab, 2, "test").err, &["compose.yaml:4:", "x-seedstorm.accept[1]", why]);
        expect(&lab, 0, "gate compose.yaml --seeds 1 --faults none --recheck-every 0");
    }
}

const ONCE: &str = "test --no-compose --seeds 1 --faults none --recheck-every 0 --no-shrink --no-reports";

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn an_accepted_failure_that_stops_the_suite_makes_it_vacuous() {
    if !require("/usr/bin/pytest-3") {
        return;
    }
    let lab = project("", &[("test_a.py", "import missing"), ("test_b.py", "def test_b(): assert 0")]);
    let said = expect(&lab, 5, &format!("{ONCE} --accept-all -- /usr/bin/pytest-3"));
    assert_has(&said.out, &["a failure has kept tests from running"]);
}

#[test]
fn an_accepted_test_does_not_hide_a_late_error() {
    if !require("node") {
        return;
    }
    let tests = "const test = require('node:test');\ntest('known', () => { throw new Error('known'); });\n\
                 test('new', () => { setTimeout(() => { throw new Error('late'); }, 50); });";
    let lab = project("", &[("a.test.js", tests), (".seedstorm-accept", "failing_test a.test.js > known")]);
    assert_has(&expect(&lab, 1, &format!("{ONCE} -- node --test")).out, &["VIOLATED: a.test.js,", "Error: late"]);
}

#[test]
fn an_accepted_test_does_not_hide_the_exit_code_of_a_later_step() {
    let script = "echo 1..1; echo not ok 1 - a; echo rows are left; exit $1";
    let lab = project("", &[("t.sh", script), (".seedstorm-accept", "failing_test a")]);
    expect(&lab, 0, &format!("{ONCE} -- sh t.sh 1"));
    assert_has(&expect(&lab, 1, &format!("{ONCE} -- sh t.sh 3")).out, &["it exited with code 3: rows are left"]);
}
