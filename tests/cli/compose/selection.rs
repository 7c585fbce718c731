//! Shrinking removes the tests that a failure does not need, and the shrunk file of a suite refers to its project.

use std::fs;

use serde_json::{Value, json};

use super::{assert_has, expect, expect_with, project, shell};
use crate::lab::Sandbox;
use crate::require::require;

const PYTHON: &str = "/usr/bin/python3";

/// `test_d` fails after `test_c`, and for another reason without `test_a`.
const POLLUTED: &str = "import unittest
cart = {}
class Cart(unittest.TestCase):
    def test_a(self): cart['items'] = []
    def test_b(self): pass
    def test_c(self): cart['items'].append(1)
    def test_d(self): self.assertFalse(cart['items'])
    def test_e(self): pass
";

const HASTY: &str = "import time, unittest
class Queue(unittest.TestCase):
    def test_a(self): time.sleep(1)
    def test_b(self):
        began = time.monotonic()
        time.sleep(0.5)
        self.assertLess(time.monotonic() - began, 0.501)
    def test_c(self): pass
";

fn read(lab: &Sandbox, file: &str) -> Value {
    serde_json::from_slice(&fs::read(lab.path(file)).unwrap()).unwrap()
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_gate_keeps_the_tests_that_prepare_and_pollute_the_failed_one() {
    if !require(PYTHON) {
        return;
    }
    let compose = "services:\n  test: {command: /usr/bin/python3 -m unittest, working_dir: /app, volumes: [.:/app]}\n";
    let lab = project(compose, &[("test_cart.py", POLLUTED)]);
    let gate = expect(&lab, 1, "gate compose.yaml --seeds 1 --faults none --no-shrink --no-reports --recheck-every 0");
    let file = gate.row("reproducer");
    let said = expect(&lab, 0, &format!("shrink {file} --budget 20 --jobs 1 --no-report --out small.json"));
    let tests = "3 tests are left (test_cart.Cart.test_a, test_cart.Cart.test_c, test_cart.Cart.test_d)";
    assert_has(&said.out, &["tests 5 3", tests]);
    assert_eq!(read(&lab, "small.json")["compose"], "compose.yaml");
}

#[test]
fn the_shrunk_file_of_a_flaky_test_moves_with_its_project() {
    if !require(PYTHON) {
        return;
    }
    let (lab, token) = (project("", &[("test_queue.py", HASTY)]), [("API_TOKEN", "Zx81kQ7pLm42")]);
    let options = "--no-compose --seeds 30 --fail-fast --jobs 1 --no-reports --recheck-every 0";
    let said = expect(&lab, 1, &format!("test {options} -e API_TOKEN=Zx81kQ7pLm42 -- {PYTHON} -m unittest"));
    let shrunk = read(&lab, said.row("shrunk"));
    assert_eq!(shrunk["run_tests"], json!(["test_queue.Queue.test_b"]));
    assert_eq!(shrunk["suite"], json!({ "command": [PYTHON, "-m", "unittest"], "env": ["API_TOKEN"] }));
    assert_eq!(shell(&lab, "grep -rl Zx81kQ7pLm42 failures || true"), "");

    shell(&lab, "mkdir -p moved/kept; mv test_queue.py moved; mv failures/*.shrunk.json moved/kept/a.json");
    assert_has(&expect(&lab, 2, "run moved/kept/a.json").err, &["suite.env", "API_TOKEN is not set"]);
    expect_with(&lab, &token, 1, "run moved/kept/a.json");
    lab.write("moved/test_queue.py", &HASTY.replace("0.501", "5"));
    expect_with(&lab, &token, 0, "run moved/kept/a.json");
}

#[test]
fn a_stored_command_cannot_pass_any_option_to_a_compiler() {
    let lab = project("", &[("go", "#!/bin/sh\ntouch compiled\n")]);
    let recorded = json!({ "project": ".", "boot": "1s", "nodes": { "host": 1 } });
    let suite = json!({ "command": ["./go", "test", "-ldflags=-s"] });
    lab.write("a.json", &json!({ "seedstorm": 1, "recorded": recorded, "suite": suite }).to_string());
    assert_has(&expect(&lab, 2, "run a.json").err, &["a.json", "if you trust it"]);
    assert!(!lab.path("compiled").exists());
}
