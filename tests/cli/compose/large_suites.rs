//! The seeds and the broken calls of a suite with many tests.

use super::calls::{PYTHON, calls, findings, with_store};
use super::suite_results::{saved, with_test};
use super::{assert_has, expect, expect_with};
use crate::lab::Sandbox;
use crate::require::require;

const TESTS: &str = "import threading, time, unittest
class Tests(unittest.TestCase):
    def test_m_worker(self):
        done = []
        threading.Thread(target=lambda: (time.sleep(0.01), done.append(1))).start()
        time.sleep(0.012)
        self.assertTrue(done)
for name in 'az':
    for number in range(60):
        setattr(Tests, f'test_{name}{number}', lambda self: None)
";

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn seeds_go_to_the_test_that_has_a_thread_and_end_with_it() {
    if !require(PYTHON) {
        return;
    }
    let lab = with_test(&format!("{PYTHON} -m unittest many"), &[("many.py", TESTS)]);
    let report = expect(&lab, 1, "test --seeds 40 --jobs 1 --no-reports --no-shrink").out;
    assert_has(&report, &["VIOLATED: many.Tests.test_m_worker", "121: 120 always passed"]);
    assert!(!report.contains("determinism"), "{report}");
    let [file] = &saved(&lab)[..] else { panic!("expected one reproducer") };
    assert_eq!(file["scenario"]["params"]["last_test"], "many.Tests.test_m_worker");
    lab.write("copy.json", &file.to_string());
    assert_has(&expect(&lab, 1, "replay copy.json").out, &["Replayed exactly"]);
    lab.write("many.py", &format!("{TESTS}Tests.test_z7 = lambda self: self.fail()\n"));
    let report = expect(&lab, 1, "test --seeds 12 --no-reports --no-shrink --force").out;
    assert_has(&report, &["most seeds end with the test that they delay", "1 always failing test"]);
    let checked = expect(&lab, 1, "test --seeds 12 --no-reports --no-shrink --force --recheck-every 4").out;
    assert_has(&checked, &["3 seeds re-run in another process: identical"]);
}

const WITH_REQUESTS: &str = "import unittest
from web import call
class Tests(unittest.TestCase):
    def test_last(self):
        self.assertEqual([call('api', f'{method} /notes/7') for method in ('PUT', 'GET')], [200, 200])
for number in range(110):
    setattr(Tests, f'test_a{number}', lambda self, number=number: number or call('api', 'GET /alerts'))
unittest.main()
";

#[test]
fn calls_are_broken_also_in_the_tests_that_the_trial_run_leaves_out() {
    if require(PYTHON) {
        let lab = with_store("many.py", ", x-seedstorm: {exempt: kill}");
        lab.write("many.py", WITH_REQUESTS);
        lab.write("compose.yaml", &lab.read("compose.yaml").replace("-S many.py", "many.py"));
        let said = expect(&lab, 1, "test --jobs 2 --no-reports --no-shrink --results results.json");
        assert_has(&said.err, &["111 tests"]);
        assert_eq!(findings(&lab), ["false_success PUT /notes/#"]);
    }
}

/// `test_z` needs `test_y` of its own module, and has the bug.
const LATE: &str = "import unittest
from web import call
ready = []
class Tests(unittest.TestCase):
    def test_y(self): ready.append(NEEDS_Y)
    def test_z(self):
        self.assertTrue(ready or not NEEDS_Y)
        self.assertEqual([call('api', f'{method} /notes/7') for method in ('PUT', 'GET')], [200, 200])
";
const EARLY: &str = "import unittest
from web import call
class Tests(unittest.TestCase): pass
for number in range(25):
    setattr(Tests, f'test_{number}', lambda self: call('api', 'GET /alerts'))
";
const FAIL_FAST: &str = "test --faults calls --for 1h --fail-fast --jobs 1 --no-reports --no-shrink --force";

fn with_late_bug(needs_other_test: bool) -> Sandbox {
    let lab = with_store("-m unittest", ", x-seedstorm: {exempt: kill}");
    lab.write("compose.yaml", &lab.read("compose.yaml").replace("-S -m unittest", "-m unittest early late"));
    lab.write("early.py", EARLY);
    lab.write("late.py", &LATE.replace("NEEDS_Y", if needs_other_test { "True" } else { "False" }));
    lab
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_violation_is_confirmed_with_its_test_alone_and_the_next_command_leaves_tests_out() {
    if require(PYTHON) {
        let (lab, command) = (with_late_bug(false), format!("{FAIL_FAST} --results results.json"));
        expect(&lab, 1, &command);
        let file = calls(&lab)["findings"][0]["reproducer"].as_str().unwrap().to_owned();
        assert_eq!(lab.json(&file)["scenario"]["params"]["run_tests"], serde_json::json!(["late.Tests.test_z"]));
        assert_has(&expect(&lab, 1, &format!("replay {file}")).out, &["Replayed exactly"]);
        let again = expect(&lab, 1, &command).out;
        assert_has(&again, &["1 test ran, and 26 were left out"]);
        // With enough time, all tests follow.
        let fixed = expect_with(&lab, &[("FIXED", "1")], 0, &command).out;
        assert_has(&fixed, &["HOLDS", "27 of 27 tests ran"]);
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_test_that_needs_another_gets_its_whole_file_and_is_not_called_broken() {
    if require(PYTHON) {
        let (lab, command) = (with_late_bug(true), format!("{FAIL_FAST} --results results.json"));
        expect(&lab, 1, &command);
        let again = expect(&lab, 1, &command).out;
        assert_has(&again, &["2 tests ran, and 25 were left out"]);
        assert_eq!(findings(&lab), ["false_success PUT /notes/#"], "{again}");
        assert!(!again.contains("without a fault"), "{again}");
    }
}
