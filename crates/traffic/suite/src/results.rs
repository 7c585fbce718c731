//! Collects the results that one source has reported.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::shorten::clipped;

use crate::reason::Reason;
use crate::text::{add_line, plain};

/// How many tests are kept by name. Beyond that, only failed ones are, up to the second number.
const MOST_TESTS: usize = 100_000;
pub(crate) const MOST_WITH_FAILED: usize = 110_000;
/// How many tests are known to run at once.
pub(crate) const MOST_RUNNING: usize = 1_000;
pub(crate) const LONGEST_NAME: usize = 400;

/// The result of a test. If a test has several, the last in this order counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// The runner has not run it.
    Skipped,
    /// It has passed, or has failed as expected.
    Passed,
    /// It was still running when the command ended.
    Unfinished,
    /// It has failed, or its setup or teardown has.
    Failed,
}

/// What has happened to one test. Its times are those that the [`Reader`](crate::Reader) was given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestResult {
    /// Its name, which no other test of the command has.
    pub name: String,
    /// Its result.
    pub status: Status,
    /// Why it has failed, or was skipped.
    pub reason: Reason,
    /// When it began, if its runner says that.
    pub began: Option<u64>,
    /// When its result was reported.
    pub ended: u64,
}

/// What a source has just reported about a test.
#[derive(Clone)]
pub(crate) enum Change {
    Start(String),
    Stop(String),
    End(TestResult),
}

#[derive(Clone, Default)]
pub(crate) struct Results {
    /// The changes since the reader last took them, which it does after each line.
    pub(crate) changes: Vec<Change>,
    pub(crate) now: u64,
    pub(crate) tests: Vec<TestResult>,
    indices: BTreeMap<String, usize>,
    running: BTreeMap<String, u64>,
    /// How many tests have ended while no other one was known to run.
    pub(crate) boundaries: u64,
    /// The failed tests whose report is being printed, and that report.
    described: Vec<String>,
    report: String,
    /// Whether a runner has given any result or summary.
    pub(crate) is_recognised: bool,
    /// Whether it has announced any test before running it.
    pub(crate) has_started: bool,
    /// Whether any test has run, and whether any was skipped. Such tests may have no name.
    pub(crate) has_run: bool,
    pub(crate) has_skipped: bool,
    pub(crate) skip_reason: Reason,
    /// Whether the runner has said that it has found no tests, which makes it exit with an error code.
    pub(crate) has_found_none: bool,
    /// Whether a failure has stopped the runner while it had tests left, as with `pytest -x`.
    pub(crate) has_stopped_early: bool,
    /// An error that the runner has reported for no test.
    pub(crate) late_error: Option<Reason>,
    /// The codes other than 1 with which the runner may exit because of its failed tests.
    pub(crate) exit_codes: BTreeSet<i32>,
    /// The number of failures, if the runner may use that as its exit code, as Mocha and Test::More do.
    pub(crate) counted_failures: i32,
    /// How many runners have begun and not ended.
    pub(crate) sessions: u32,
    /// Whether the current line of output is a result or a summary.
    pub(crate) has_read_line: bool,
}

/// A name on one line. A long one ends with a hash (FNV-1a) instead of its rest.
pub(crate) fn short_name(name: &str) -> String {
    let line = plain(name).replace(['\n', '\t'], " ");
    let start = clipped(&line, LONGEST_NAME);
    let hash = || name.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    if start == line { line } else { format!("{start}{:08x}", hash()) }
}

impl Results {
    /// Notes a change, with a prefix before the name of its test.
    pub(crate) fn note(&mut self, mut change: Change, prefix: &str) {
        let (Change::Start(name) | Change::Stop(name) | Change::End(TestResult { name, .. })) = &mut change;
        name.insert_str(0, prefix);
        if self.changes.len() < 2 * MOST_RUNNING {
            self.changes.push(change);
        }
    }

    pub(crate) fn running(&self) -> Vec<String> {
        self.running.keys().cloned().collect()
    }

    pub(crate) fn start(&mut self, name: &str) {
        self.has_started = true;
        self.note(Change::Start(short_name(name)), "");
        if self.running.len() < MOST_RUNNING {
            self.running.insert(short_name(name), self.now);
        }
    }

    /// A test stops running without a result of its own.
    pub(crate) fn stop(&mut self, name: &str) {
        self.running.remove(&short_name(name));
        self.note(Change::Stop(short_name(name)), "");
    }

    /// The runner tries a test again, so that its failure does not count.
    pub(crate) fn retry(&mut self, name: &str) {
        if let Some(&index) = self.indices.get(&short_name(name)) {
            self.tests[index].status = Status::Skipped;
        }
    }

    pub(crate) fn end(&mut self, name: &str, status: Status, reason: Reason) {
        let name = short_name(name);
        let began = self.running.remove(&name);
        self.boundaries += u64::from(self.running.is_empty() && status != Status::Skipped);
        let test = TestResult { began, ended: self.now, name, status, reason };
        self.note(Change::End(test.clone()), "");
        self.add(test);
    }

    /// Adds a failure that does not show that any test has run, such as that of a file which cannot be loaded.
    pub(crate) fn fail_without_running(&mut self, name: &str, reason: Reason) {
        let has_run = self.has_run;
        self.end(name, Status::Failed, reason);
        self.has_run = has_run;
    }

    pub(crate) fn count_failure(&mut self) {
        self.counted_failures = self.counted_failures.saturating_add(1);
    }

    pub(crate) fn add(&mut self, test: TestResult) {
        self.summarise(test.status != Status::Skipped, test.status == Status::Skipped);
        self.keep(test);
    }

    fn keep(&mut self, test: TestResult) {
        if test.status == Status::Skipped && self.skip_reason.is_empty() {
            self.skip_reason = test.reason.clone();
        }
        if let Some(&index) = self.indices.get(&test.name) {
            let known = &mut self.tests[index];
            if test.status > known.status {
                *known = test;
            } else if test.status == known.status && known.reason.is_empty() {
                known.reason = test.reason;
            } else if test.status == known.status
                && known.reason.outage_error().is_some()
                && test.reason.is_wrong_result()
            {
                *known = test;
            }
        } else if self.tests.len() < if test.status > Status::Passed { MOST_WITH_FAILED } else { MOST_TESTS } {
            self.indices.insert(test.name.clone(), self.tests.len());
            self.tests.push(test);
        }
    }

    pub(crate) fn summarise(&mut self, has_run: bool, has_skipped: bool) {
        (self.is_recognised, self.has_read_line) = (true, true);
        self.has_run |= has_run;
        self.has_skipped |= has_skipped;
    }

    /// The report of a failed test begins. Tests that are named one after another share a report.
    pub(crate) fn begin_report(&mut self, name: &str) {
        if !self.report.is_empty() || self.described.len() >= MOST_RUNNING {
            self.end_report();
        }
        self.described.push(name.to_owned());
    }

    pub(crate) fn add_to_report(&mut self, line: &str) {
        if !self.described.is_empty() {
            add_line(&mut self.report, line);
        }
    }

    /// A report may be about a file or a class, so only the runner's totals show whether tests have run.
    pub(crate) fn end_report(&mut self) {
        let reason = Reason::of_report(&std::mem::take(&mut self.report));
        for name in std::mem::take(&mut self.described) {
            self.fail_without_running(&name, reason.clone());
        }
    }

    pub(crate) fn has_running(&self) -> bool {
        !self.running.is_empty()
    }

    pub(crate) fn is_running(&self, name: &str) -> bool {
        self.running.contains_key(&short_name(name))
    }

    /// The running tests, without those that only wait for their subtests.
    pub(crate) fn innermost_running(&self) -> Vec<String> {
        let is_below = |other: &str, name: &str| {
            other.strip_prefix(name).is_some_and(|rest| rest.starts_with('/') || rest.starts_with(" > "))
        };
        self.running.keys().filter(|name| !self.running.keys().any(|other| is_below(other, name))).cloned().collect()
    }

    /// Takes the results of a runner that has ended, and puts a prefix before their names.
    pub(crate) fn absorb(&mut self, mut other: Self, prefix: &str) {
        other.end_report();
        for name in other.innermost_running() {
            let began = other.running.remove(&name);
            other.add(TestResult {
                name,
                status: Status::Unfinished,
                reason: Reason::default(),
                began,
                ended: self.now,
            });
        }
        if other.is_recognised || other.has_found_none {
            self.summarise(other.has_run, other.has_skipped);
        }
        self.has_started |= other.has_started;
        self.boundaries += other.boundaries;
        self.has_found_none |= other.has_found_none;
        self.has_stopped_early |= other.has_stopped_early;
        self.late_error = self.late_error.take().or(other.late_error);
        self.exit_codes.extend(other.exit_codes);
        self.counted_failures = self.counted_failures.saturating_add(other.counted_failures);
        if self.skip_reason.is_empty() {
            self.skip_reason = other.skip_reason;
        }
        for mut test in other.tests {
            test.name.insert_str(0, prefix);
            self.keep(test);
        }
    }

    /// Whether a hang or a panic of Go has ended the runner before any test has passed.
    pub(crate) fn has_died_at_once(&self) -> bool {
        let is_fatal =
            |test: &TestResult| test.status == Status::Unfinished || test.reason.message.starts_with("panic: ");
        self.has_started && self.tests.iter().any(is_fatal) && self.tests.iter().all(|it| it.status != Status::Passed)
    }

    pub(crate) fn has_failure(&self) -> bool {
        self.tests.iter().any(|test| test.status == Status::Failed)
    }
}
