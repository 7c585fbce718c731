//! Tells when tests begin and end while their runner is still going. Runners repeat results, which is left out here.

use std::collections::{BTreeMap, BTreeSet};

use crate::reason::Reason;
use crate::results::{Change, MOST_RUNNING, MOST_WITH_FAILED, Status, TestResult};

/// A test has begun or ended. The final [`Report`](crate::Report) may know more, such as a reason that is printed last.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TestProgress {
    /// The test with this name has begun, goes on after a pause, or is tried again. Not all runners say that.
    Began(String),
    /// A test has ended. If it is paused or has no result of its own, its status is [`Status::Skipped`].
    Ended(TestResult),
}

#[derive(Clone, Default)]
pub(crate) struct Progress {
    is_wanted: bool,
    running: BTreeSet<String>,
    /// The worst status of each test since it last began.
    ended: BTreeMap<String, Status>,
    events: Vec<TestProgress>,
    /// The indices of the failures among the events that have no reason yet.
    unexplained: BTreeMap<String, usize>,
}

impl Progress {
    pub(crate) fn enable(&mut self) {
        if !std::mem::replace(&mut self.is_wanted, true) {
            self.events.extend(self.running.iter().cloned().map(TestProgress::Began));
        }
    }

    pub(crate) fn add(&mut self, change: Change, now: u64) {
        match change {
            Change::Start(name) => {
                self.ended.remove(&name);
                if self.running.len() < MOST_RUNNING && self.running.insert(name.clone()) && self.is_wanted {
                    self.events.push(TestProgress::Began(name));
                }
            }
            Change::Stop(name) if self.running.contains(&name) => {
                self.end(TestResult {
                    name,
                    status: Status::Skipped,
                    reason: Reason::default(),
                    began: None,
                    ended: now,
                });
            }
            Change::Stop(_) => {}
            Change::End(test) => self.end(test),
        }
    }

    fn end(&mut self, test: TestResult) {
        self.running.remove(&test.name);
        if !self.is_wanted {
            return;
        }
        let has_failed = test.status == Status::Failed;
        if self.ended.get(&test.name).is_none_or(|&known| test.status > known) {
            if self.ended.len() < MOST_WITH_FAILED {
                self.ended.insert(test.name.clone(), test.status);
            }
            if has_failed && test.reason.is_empty() {
                self.unexplained.insert(test.name.clone(), self.events.len());
            }
            self.events.push(TestProgress::Ended(test));
        } else if has_failed
            && !test.reason.is_empty()
            && let Some(index) = self.unexplained.remove(&test.name)
            && let TestProgress::Ended(known) = &mut self.events[index]
        {
            known.reason = test.reason;
        }
    }

    /// Whether a subtest of this Go test has failed.
    pub(crate) fn has_failed_subtest(&self, name: &str) -> bool {
        let prefix = format!("{name}/");
        let mut subtests = self.ended.range(prefix.clone()..).take_while(|(other, _)| other.starts_with(&prefix));
        subtests.any(|(_, &status)| status == Status::Failed)
    }

    pub(crate) fn take(&mut self) -> Vec<TestProgress> {
        self.unexplained.clear();
        std::mem::take(&mut self.events)
    }
}
