//! Follows the test command and its single tests.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedstorm_base::time::{Span, Time};

use super::Stepper;
use crate::record::{TestFailure, TestRun, is_part_of};

/// The current run of the test command.
#[derive(Clone, Default)]
pub(super) struct Suite {
    timeout: Span,
    /// How often the command has run before.
    pub(super) round: u32,
    began: Option<Time>,
    pub(super) deadline: Option<Time>,
    pub(super) has_ended: bool,
    /// The running tests, and when each began.
    running: BTreeMap<Arc<str>, Time>,
}

impl Suite {
    pub(super) fn new(timeout: Span) -> Self {
        Self { timeout, ..Self::default() }
    }

    pub(super) fn begin(&mut self, now: Time) {
        self.round += u32::from(self.has_begun());
        (self.began, self.deadline, self.has_ended) = (Some(now), Some(now + self.timeout), false);
    }

    pub(super) fn has_begun(&self) -> bool {
        self.began.is_some()
    }

    /// The tests were frozen between these times.
    pub(super) fn postpone_deadline(&mut self, from: Time, to: Time) {
        let frozen = to.since(from.max(self.began.unwrap_or(from)));
        self.deadline = self.deadline.map(|deadline| deadline + frozen);
    }

    /// Whether a test is still running that was running at this time, and that is not only the parent of others.
    pub(super) fn runs_since(&self, time: Time, ended: &[TestRun]) -> bool {
        let names = || self.running.keys().chain(ended.iter().map(|test| &test.name));
        self.running.iter().any(|(test, began)| *began <= time && !names().any(|other| is_part_of(other, test)))
    }

    /// The running tests, without those that only wait for their subtests.
    pub(super) fn innermost_running(&self) -> Vec<Arc<str>> {
        let all = || self.running.keys();
        all().filter(|test| !all().any(|other| is_part_of(other, test))).cloned().collect()
    }
}

impl Stepper {
    /// A test has begun. If its runner tries it again, the failure before does not count.
    pub fn on_test_begin(&mut self, now: Time, name: &str) {
        self.record.tests.pop_if(|last| *last.name == *name && last.round == self.suite.round);
        self.suite.running.insert(name.into(), now);
    }

    /// A test was skipped, or waits for its turn.
    pub fn on_test_stop(&mut self, name: &str) {
        self.suite.running.remove(name);
    }

    /// A test has passed or failed. With `is_command`, this is the result of a whole command.
    pub fn on_test_end(&mut self, now: Time, name: &str, is_command: bool, failure: Option<TestFailure>) {
        let began = self.suite.running.remove(name).or(self.suite.began).unwrap_or(now);
        let round = self.suite.round;
        self.record.tests.push(TestRun { name: name.into(), is_command, round, began, ended: now, failure });
    }

    /// All test commands have ended.
    pub fn on_suite_end(&mut self) {
        (self.suite.has_ended, self.suite.deadline) = (true, None);
        self.suite.running.clear();
    }
}
