//! The hooks for Mocha, Jasmine, RSpec, Minitest, trial, Playwright Test, Bruno and PHPUnit.

use super::suite_results::{failures, reproducers, starts_in_boot, with_test};
use super::{expect, project};
use crate::lab::Sandbox;
use crate::require::require;

/// Checks the names and the reasons of the failed tests, which `expected` has in alphabetical order.
#[track_caller]
fn assert_failures(lab: &Sandbox, expected: &[&str]) {
    let all = reproducers(lab);
    let mut found = failures(&all);
    found.sort();
    assert_eq!(found, expected);
    assert!(starts_in_boot(&all));
}

#[test]
fn mocha_reports_failed_hooks_and_excuses_retries() {
    if !require("/usr/bin/mocha") {
        return;
    }
    // Only Debian's own build of Node.js searches this directory.
    let command = "env NODE_PATH=/usr/share/nodejs /usr/bin/mocha orders.test.js";
    let expected = [
        "orders.test.js > orders > adds (2) | AssertionError: wrong total (orders.test.js:5)",
        "orders.test.js > setup | Error: no database (orders.test.js:13)",
        "orders.test.js > teardown > passes | Error: rows are left (orders.test.js:17)",
    ];
    assert_failures(&with_test(command, &[("orders.test.js", include_str!("runners/orders.test.js"))]), &expected);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn jasmine_rspec_and_minitest_report_each_test() {
    let jasmine = "describe('sums', () => {\n  it('adds', () => {});\n  it('errs', () => expect(2).toBe(3));\n});";
    let rspec = "describe 'sums' do\n  it('adds') {}\n  it('errs') { raise 'no sum' }\nend";
    let minitest = "require 'minitest/autorun'\nclass Sums < Minitest::Test\n  def test_adds; end\n  \
                    def test_errs; flunk 'no sum'; end\nend";
    for (program, file, expected) in [
        ("/usr/bin/jasmine", ("a.js", jasmine), "sums > errs | Expected 2 to be 3. (a.js:3)"),
        ("/usr/bin/rspec", ("a.rb", rspec), "a.rb > sums errs | RuntimeError: no sum (a.rb:3)"),
        ("/usr/bin/ruby", ("a.rb", minitest), "Sums#test_errs | Minitest::Assertion: no sum (a.rb:4)"),
    ] {
        if require(program) {
            let lab = with_test(&format!("env NODE_PATH=/usr/share/nodejs {program} {}", file.0), &[file]);
            assert_eq!(failures(&reproducers(&lab)), [expected]);
        }
    }
}

#[test]
fn rspec_numbers_equal_names_and_reports_an_error_outside_of_examples() {
    if !require("/usr/bin/rspec") {
        return;
    }
    let spec = "describe 'sums' do\n  after(:context) { raise 'rows are left' }\n  it('adds') {}\n  \
                it('adds') { raise 'no sum' }\nend";
    let expected = [
        "a.rb > sums adds (2) | RuntimeError: no sum (a.rb:4)",
        "rspec > An error occurred in an `after(:context)` hook | RuntimeError: rows are left (a.rb:2)",
    ];
    assert_failures(&with_test("/usr/bin/rspec --order random a.rb", &[("a.rb", spec)]), &expected);
}

#[test]
#[ignore = "each worker of trial takes seconds to start"]
fn trial_reports_each_test_also_from_its_workers() {
    if !require("/usr/bin/trial3") {
        return;
    }
    let tests = "from twisted.trial import unittest\nclass Sums(unittest.TestCase):\n  def test_adds(self): pass\n  \
                 def test_errs(self): self.fail('no sum')\n";
    // With workers, Twisted 22.4 itself fails when it prints an unexpected success.
    let planned = "  def test_planned(self): pass\n  test_planned.todo = 'It passes, which trial allows.'";
    for (option, tests) in [("", format!("{tests}{planned}")), ("--jobs=2", tests.to_owned())] {
        let lab = with_test(&format!("/usr/bin/python3 -m twisted.trial {option} sums"), &[("sums.py", &tests)]);
        assert_failures(&lab, &["sums.Sums.test_errs | FailTest: no sum (sums.py:4)"]);
    }
}

#[test]
#[ignore = "Playwright Test takes seconds to start each worker"]
fn playwright_excuses_retries_and_expected_failures() {
    let modules = std::env::var("SEEDSTORM_TEST_SERVERS").unwrap_or_default() + "/playwright/node_modules";
    if !require("node") || !require(&modules) {
        return;
    }
    let compose = format!(
        "services:
  test:
    command: node /node_modules/playwright/cli.js test
    working_dir: /app
    volumes: ['./tests:/app', '{modules}:/node_modules:ro']"
    );
    let lab = project(&compose, &[("tests/orders.spec.js", include_str!("runners/orders.spec.js"))]);
    assert_failures(&lab, &["orders.spec.js > adds | Error: wrong total (orders.spec.js:8)"]);
}

#[test]
fn a_request_that_a_script_of_bruno_sends_is_no_test() {
    if !require("node") {
        return;
    }
    let path = "lib/@usebruno/cli/src/runner/run-single-request.js";
    let lab = with_test(&format!("node {path}"), &[(path, include_str!("runners/bruno.js"))]);
    assert_failures(&lab, &["total.bru | assertion failed: res.body eq 2: it is 1"]);
}

#[test]
fn phpunit_reports_each_data_set() {
    if !require("/usr/bin/phpunit") {
        return;
    }
    let files = [("OrdersTest.php", include_str!("runners/OrdersTest.php"))];
    let expected = [
        "OrdersTest::testError | RuntimeException: no database (OrdersTest.php:29)",
        "OrdersTest::testTotal[two] | Failed asserting that 2 is identical to 1. (OrdersTest.php:13)",
    ];
    assert_failures(&with_test("/usr/bin/phpunit OrdersTest.php", &files), &expected);
}

#[test]
fn php_keeps_the_prepended_file_of_the_user() {
    if !require("/usr/bin/php") {
        return;
    }
    let files = [
        ("php.ini", "auto_prepend_file = own.php\n"),
        ("own.php", "<?php const CODE = 0;"),
        ("check.php", "<?php exit(CODE);"),
    ];
    let lab = with_test("/usr/bin/php -c php.ini check.php", &files);
    expect(&lab, 0, "test --seeds 1 --recheck-every 0 --faults none");
}
