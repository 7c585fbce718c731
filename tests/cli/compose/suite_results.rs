//! The results of single tests, injected errors, vacuous suites, and the start of a runner during the boot.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::Value;

use super::{assert_has, expect, project};
use crate::lab::Sandbox;
use crate::require::require;

const PYTHON: &str = "/usr/bin/python3";

pub(super) fn with_test(command: &str, files: &[(&str, &str)]) -> Sandbox {
    project(&format!("services:\n  test:\n    command: {command}\n"), files)
}

/// Runs the suite, which must fail, and returns its reproducers.
pub(super) fn reproducers(lab: &Sandbox) -> Vec<Value> {
    let _ = fs::remove_dir_all(lab.path("failures"));
    let said = expect(lab, 1, "test --seeds 1 --no-shrink --no-reports --recheck-every 0 --faults none");
    assert!(!(said.out + &said.err).contains("from scratch"));
    saved(lab)
}

pub(super) fn saved(lab: &Sandbox) -> Vec<Value> {
    let mut paths: Vec<_> = fs::read_dir(lab.path("failures")).unwrap().map(|it| it.unwrap().path()).collect();
    paths.retain(|path| path.to_string_lossy().ends_with(".reproducer.json"));
    paths.sort();
    paths.iter().map(|path| serde_json::from_slice(&fs::read(path).unwrap()).unwrap()).collect()
}

/// The name and the reason of each failed test.
pub(super) fn failures(reproducers: &[Value]) -> Vec<String> {
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let failed = reproducers.iter().map(|it| &it["verdict"]);
    failed.map(|it| format!("{} | {}", text(&it["property"]), text(&it["evidence"]["values"][0][1]))).collect()
}

pub(super) fn starts_in_boot(reproducers: &[Value]) -> bool {
    reproducers[0]["scenario"]["params"]["suite_starts_at"].is_string()
}

const ORDERS: &str = r#"import os, time, unittest
time.sleep(8)
LOADED = time.monotonic()
class Orders(unittest.TestCase):
    def test_a(self):
        print("\nbegins", flush=True)
        self.assertLess(time.monotonic() - LOADED, 0.1)
        self.assertNotIn("PYTHONPATH", os.environ)
    def test_b(self):
        self.assertEqual(1, 2)
    def test_c(self):
        time.sleep(20)
        raise KeyError("order")
"#;

#[test]
fn each_test_has_its_result_and_waits_for_the_faults() {
    if !require(PYTHON) {
        return;
    }
    let lab = with_test(&format!("{PYTHON} -m unittest"), &[("test_orders.py", ORDERS)]);
    let all = reproducers(&lab);
    let second = "test_orders.Orders.test_b | AssertionError: 1 != 2 (test_orders.py:10)";
    let third = "test_orders.Orders.test_c | KeyError: 'order' (test_orders.py:13)";
    assert_eq!(failures(&all), [second, third]);
    assert!(starts_in_boot(&all));
    let seconds = |time: &Value| time.as_str().unwrap().split(['.', 's']).next().unwrap().to_owned();
    // The boot has a margin of an eighth of the runner's start-up.
    assert_eq!([seconds(&all[0]["verdict"]["at"]), seconds(&all[1]["verdict"]["at"])], ["9", "29"]);

    assert!(all[0]["digest"] == all[1]["digest"] && all[0]["digest"].is_string());

    let gate = expect(&lab, 1, "gate compose.yaml --seeds 1 --no-shrink --faults none --recheck-every 0");
    assert_has(&gate.out, &["test: python3 -m unittest", &second.replace(" |", ":"), &third.replace(" |", ":")]);
}

#[test]
fn a_test_passes_despite_its_output_and_a_skipped_subtest() {
    if !require(PYTHON) {
        return;
    }
    let tests = "import os, unittest\nassert 'SEEDSTORM_SUITE' not in os.environ\n\
                 class T(unittest.TestCase):\n def test_a(self):\n  \
                 with self.subTest(): print('--- FAIL: TestX (0.00s)')\n  with self.subTest(): self.skipTest('no')\n";
    let lab = with_test(&format!("{PYTHON} -m unittest"), &[("test_a.py", tests)]);
    expect(&lab, 0, "test --seeds 1 --recheck-every 0 --faults none");
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn pytest_does_not_report_the_runners_that_its_tests_start() {
    if !require("/usr/bin/pytest-3") {
        return;
    }
    let tests = "import pytest, time\ndef test_nested(): assert pytest.main(['inner.py']) == 1\n\
                 @pytest.fixture\ndef db(): raise OSError('down')\ndef test_db(db): pass\n\
                 def test_hangs(): time.sleep(9999)\n";
    let lab = with_test("/usr/bin/pytest-3 -s", &[("test_a.py", tests), ("inner.py", "def test_inner(): assert 0")]);
    let expected =
        ["test_a.py::test_db | OSError: down (test_a.py:4)", "test_a.py::test_hangs | it did not end within 5min"];
    let all = reproducers(&lab);
    assert!(starts_in_boot(&all));
    assert_eq!(failures(&all), expected);
}

#[test]
fn node_names_tests_by_their_file_and_their_parents() {
    if !require("node") {
        return;
    }
    let tests = "require('node:test')('orders', async (t) => {\n await t.test('adds', () => {});\n\
                 await t.test('adds', () => { throw new Error('no'); });\n});";
    let lab = with_test("node --test", &[("a.test.js", tests)]);
    let all = reproducers(&lab);
    assert!(starts_in_boot(&all));
    assert_eq!(failures(&all), ["a.test.js > orders > adds (2) | Error: no (a.test.js:3)"]);
}

#[test]
fn only_new_xml_counts_and_otherwise_the_exit_code() {
    let xml = "<testsuite><testcase classname='Shop' name='old'><failure message='no'/></testcase></testsuite>";
    let script = "sed s/old/new/ stale.xml >/tmp/report.xml; mv stale.xml moved.xml; exit 1";
    let lab = with_test("sh test.sh", &[("test.sh", script), ("stale.xml", xml)]);
    assert_eq!(failures(&reproducers(&lab)), ["Shop.new | no"]);
    lab.write("test.sh", "echo no order; exit 3");
    assert_eq!(failures(&reproducers(&lab)), ["test: sh test.sh | it exited with code 3: no order"]);
}

#[test]
fn a_gate_adds_nothing_to_the_machine() {
    let lab = with_test("sh test.sh", &[("test.sh", "! { env; ls /run/antithesis; } | grep seedstorm.cjs")]);
    expect(&lab, 0, "run compose.yaml");
    assert_eq!(reproducers(&lab).len(), 1);
}

#[test]
fn a_suite_that_tests_nothing_is_vacuous() {
    let skips = "printf '=== RUN   TestA\\n    a_test.go:3: no database\\n--- SKIP: TestA (0.00s)\\nPASS\\n'";
    let lab = with_test("sh test.sh", &[("test.sh", skips)]);
    let gate = "gate compose.yaml --seeds 1 --faults none";
    expect(&lab, 0, gate);
    let lab = with_test("./shop.test", &[("shop.test", &format!("#!/bin/sh\n{skips}"))]);
    fs::set_permissions(lab.path("shop.test"), fs::Permissions::from_mode(0o755)).unwrap();
    assert_has(&expect(&lab, 5, gate).out, &["every test was skipped: no database"]);
    let assertion = r#"{"seedstorm": {"always": "a", "condition": true}}"#;
    lab.write("shop.test", &format!("#!/bin/sh\n{skips}; echo '{assertion}'"));
    expect(&lab, 0, gate);
    lab.write("test.sh", "echo no tests ran in 0.01s; exit 5");
    assert_has(
        &expect(&lab, 5, "test --no-compose --setup true -- sh test.sh").out,
        &["in 5 seeds", "no test was run"],
    );
}

#[test]
fn an_error_after_a_kill_is_marked_as_injected() {
    let compose = "services:\n  db:\n    command: sleep 999\n  test:\n    command: sh test.sh\n\
                   x-seedstorm:\n  faults:\n    \
                   timeline: [{id: k, at: 1s, kind: {kill: {strike: between}}, who: db, lasts: 1s}]\n";
    for (message, is_injected) in [("dial tcp: connection refused", true), ("an order was lost", false)] {
        let lab = project(compose, &[("test.sh", &format!("sleep 2; echo {message}; exit 1"))]);
        expect(&lab, 1, "gate compose.yaml --seeds 1 --no-shrink --recheck-every 0");
        let mut scenario = saved(&lab)[0]["scenario"].take();
        scenario["params"]["suite"] = true.into();
        lab.write("failures/suite.json", &scenario.to_string());
        for command in ["run compose.yaml", "run failures/suite.json"] {
            let said = expect(&lab, 1, command);
            assert_eq!(said.out.contains("injected error"), is_injected, "{}", said.out);
        }
    }
}
