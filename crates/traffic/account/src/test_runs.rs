//! Collects when each test ran, and finds the one that a violation is about.

use std::collections::BTreeMap;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::Time;
use seedstorm_model::failure::FailureCause;
use seedstorm_model::process::capture::TestSpan;
use seedstorm_model::property::Violation;

use crate::entry::{Account, Kind, TestRun};

/// The latest report about each test, by its command and its name.
#[derive(Default)]
pub(crate) struct TestRuns(BTreeMap<(u32, Option<String>), (NodeId, TestSpan)>);

impl TestRuns {
    pub(crate) fn add(&mut self, node: NodeId, span: TestSpan) {
        self.0.insert((span.command, span.name.clone()), (node, span));
    }

    pub(crate) fn nodes(&self) -> NodeSet {
        self.0.values().map(|&(node, _)| node).collect()
    }

    /// A test that was not announced has begun after the start of its command.
    pub(crate) fn finish(self) -> Vec<TestRun> {
        let (mut all, mut command_began) = (Vec::new(), Time::ZERO);
        for (node, TestSpan { name, began, ended, has_failed, place, .. }) in self.0.into_values() {
            command_began = began.filter(|_| name.is_none()).unwrap_or(command_began);
            let (is_exact, began) = (began.is_some(), began.unwrap_or(command_began));
            all.push(TestRun { name, node, began, ended, is_exact, has_failed, place });
        }
        all.sort_by_cached_key(|test| test.began.0 as usize);
        all
    }
}

impl Account {
    /// The test whose failure a violation reports, or else its command. Among the failed tests of one command, it is
    /// the first that does not fail in `passing` too.
    #[must_use]
    pub fn failed_test(&self, violation: &Violation, passing: Option<&Self>) -> Option<&TestRun> {
        let failed = self.tests.iter().filter(|test| test.has_failed && test.began <= violation.at);
        let is_unusual = |test: &&TestRun| test.name.is_some() && passing.is_none_or(|it| !it.has_failed(test));
        let named = failed.clone().filter(is_unusual);
        let command = failed.clone().rfind(|test| test.name.is_none());
        let since = match FailureCause::of(&violation.evidence) {
            FailureCause::SuiteTest { .. } => {
                return failed.clone().find(|test| test.name.as_ref() == Some(&violation.property)).or(command);
            }
            FailureCause::Test { .. } => command?.began,
            // The rules for broken calls name no test.
            FailureCause::Other { .. } => self.entries.iter().find(|entry| entry.kind == Kind::Fault)?.at,
            _ => return None,
        };
        let is_later = |test: &&TestRun| test.ended >= Some(since);
        named.filter(is_later).min_by_key(|test| test.ended).or(command.filter(is_later))
    }

    /// Whether a test of another run has failed in this one.
    #[must_use]
    pub fn has_failed(&self, test: &TestRun) -> bool {
        self.tests.iter().any(|own| own.has_failed && own.name == test.name)
    }
}
