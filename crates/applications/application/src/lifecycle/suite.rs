//! Judges the single tests that test commands report.
//!
//! In a suite, each is a property of its own, and a failure does not end the run. Otherwise the command is the
//! property, and its evidence names the failed tests.

use std::collections::BTreeMap;

use seedstorm_base::time::Time;
use seedstorm_model::failure::{Exit, FAILED_TEST, FailedSuiteTest, INJECTED_ERROR};
use seedstorm_model::orchestrator::{Assertion, AssertionKind, Assertions, Conclusion, ReportedTest, Untested};
use seedstorm_model::property::{Evidence, Violation};
use seedstorm_suite::{Status, TestResult};

use super::outages::Outages;
use super::selection::PlannedTest;
use crate::event::CommandEnd;
use crate::settings::Settings;

/// How many failed tests the evidence of a command names.
const MOST_NAMED: usize = 20;
/// Once this many tests are listed, those of further commands are not.
const MOST_REPORTED: usize = 100_000;

#[derive(Clone, Default)]
pub(super) struct Suite {
    pub(super) outages: Outages,
    tests: Assertions,
    pub(super) reported: Vec<ReportedTest>,
    failed: BTreeMap<String, (usize, Violation)>,
    /// The commands that have tested nothing.
    untested: BTreeMap<String, Untested>,
    /// Whether any other command has ended, and whether that of a suite has.
    has_tested: bool,
    has_suite_tested: bool,
}

fn with_status(end: &CommandEnd, status: Status) -> Vec<&TestResult> {
    end.tests.tests.iter().filter(|test| test.status == status).collect()
}

/// When a test ran, in a command that has started at `since`.
fn times(test: &TestResult, since: Time) -> [Time; 2] {
    [test.began.map_or(since, Time), Time(test.ended)]
}

/// When the test began that a command was stuck in, if that is known.
pub(super) fn stuck_since(end: &CommandEnd) -> Option<Time> {
    end.tests.tests.iter().filter_map(|test| test.began).max().map(Time)
}

impl Suite {
    /// Lists the tests of a command that has started at `since`.
    pub(super) fn list(&mut self, end: &CommandEnd, mut since: Time) {
        if self.reported.len() >= MOST_REPORTED {
            return;
        }
        for test in end.tests.tests.iter().filter(|test| test.status != Status::Skipped) {
            let [began, ended] = times(test, since);
            let failure = (test.status != Status::Passed).then(|| test.reason.to_string());
            self.reported.push(ReportedTest { name: test.name.clone(), began: began.min(ended), ended, failure });
            since = ended;
        }
    }

    /// Notes whether a command has tested anything. Returns whether its exit counts as a success.
    pub(super) fn note_end(&mut self, command: &PlannedTest, end: &CommandEnd) -> bool {
        let report = &end.tests;
        let is_excused = command.is_suite && report.is_vacuous && report.has_found_none;
        let has_succeeded =
            matches!(end.exit, Some(Exit::Code(code)) if code == 0 || is_excused) && !report.has_crashed;
        let has_failed = !has_succeeded || !with_status(end, Status::Failed).is_empty();
        if command.is_suite && has_failed && (report.is_vacuous || report.has_stopped_early) {
            self.untested.insert(command.name.clone(), Untested::Aborted);
        } else if has_succeeded && report.is_vacuous {
            let why = report.skipped.as_ref().map_or(Untested::NoTests, |why| Untested::AllSkipped(why.to_string()));
            self.untested.insert(command.name.clone(), why);
        } else {
            self.has_tested = true;
            self.has_suite_tested |= command.is_suite;
        }
        has_succeeded
    }

    /// Adds the failed tests to the evidence of a command that is not a suite, and that ran between these times.
    pub(super) fn describe(&self, mut evidence: Evidence, end: &CommandEnd, ran: [Time; 2]) -> Evidence {
        let failed = with_status(end, Status::Failed);
        for test in failed.iter().take(MOST_NAMED) {
            let separator = if test.reason.is_empty() { "" } else { ": " };
            evidence = evidence.text(FAILED_TEST, format!("{}{separator}{}", test.name, test.reason));
        }
        if failed.len() > MOST_NAMED {
            evidence = evidence.text(FAILED_TEST, format!("and {} more", failed.len() - MOST_NAMED));
        }
        let injected =
            if failed.is_empty() { self.outages.explain(&end.error, ran) } else { self.explain_all(&failed, ran[0]) };
        match injected {
            Some(error) => evidence.text(INJECTED_ERROR, error),
            None => evidence,
        }
    }

    /// Names an injected error, if each of these tests has failed with one.
    fn explain_all(&self, failed: &[&TestResult], since: Time) -> Option<String> {
        failed.iter().map(|test| self.outages.explain(&test.reason, times(test, since))).reduce(Option::and)?
    }

    fn fail(&mut self, command: &PlannedTest, (name, at): (&str, Time), reason: &str, injected: Option<String>) {
        let evidence = FailedSuiteTest { node: command.node, reason, injected_error: injected.as_deref() }.evidence();
        let entry = (self.failed.len(), Violation { property: name.to_owned(), at, evidence });
        self.failed.entry(name.to_owned()).or_insert(entry);
    }

    /// Takes the results of a suite that has exited or timed out. Returns whether all of it has passed.
    pub(super) fn add(&mut self, command: &PlannedTest, end: &CommandEnd, has_succeeded: bool, ran: [Time; 2]) -> bool {
        let [since, now] = ran;
        let hang = format!("it did not end within {}", command.timeout);
        for test in &end.tests.tests {
            let hangs = test.status == Status::Unfinished && end.exit.is_none();
            let known =
                self.tests.entry(test.name.clone()).or_insert(Assertion::new(AssertionKind::TestCase, String::new()));
            known.reached = 1;
            known.failed |= u64::from(test.status == Status::Failed || hangs);
            known.passed |= u64::from(test.status == Status::Passed);
            if test.status == Status::Skipped && !test.reason.is_empty() {
                known.skip_reason = Some(test.reason.message.clone());
            }
            if hangs {
                self.fail(command, (&test.name, now), &hang, None);
            } else if test.status == Status::Failed {
                let injected = self.outages.explain(&test.reason, times(test, since));
                self.fail(command, (&test.name, Time(test.ended)), &test.reason.to_string(), injected);
            }
        }
        let (failed, unfinished) = (with_status(end, Status::Failed), with_status(end, Status::Unfinished));
        let error =
            |separator: &str| if end.error.is_empty() { String::new() } else { format!("{separator}{}", end.error) };
        match end.exit {
            None if unfinished.is_empty() => {
                self.fail(command, (&command.name, now), &(hang + &error("; last output: ")), None);
            }
            Some(exit)
                if !has_succeeded
                    && (failed.is_empty() || !unfinished.is_empty() || !matches!(exit, Exit::Code(_))) =>
            {
                let during = unfinished.first().map(|test| format!(" during {}", test.name)).unwrap_or_default();
                let how = if exit == Exit::Code(0) { "its runner died".to_owned() } else { format!("it {exit}") };
                let reason = format!("{how}{during}{}", error(": "));
                self.fail(command, (&command.name, now), &reason, self.outages.explain(&end.error, ran));
            }
            Some(exit) if !has_succeeded => self.add_other_error(command, end, exit, ran),
            _ => {}
        }
        has_succeeded && failed.is_empty()
    }

    /// Fails a command with failed tests if it also has an error of its own, which accepting these tests must not hide.
    fn add_other_error(&mut self, command: &PlannedTest, end: &CommandEnd, exit: Exit, ran: [Time; 2]) {
        let Some(printed) = &end.tests.other_error else { return };
        let error = if printed.is_empty() { &end.error } else { printed };
        // If injected errors have failed the tests, a later step may miss what they should have written.
        let of_tests = self.explain_all(&with_status(end, Status::Failed), ran[0]);
        let injected = self.outages.explain(printed, ran).or(of_tests);
        let separator = if error.is_empty() { "" } else { ": " };
        self.fail(command, (&command.name, ran[1]), &format!("it {exit}{separator}{error}"), injected);
    }

    /// Adds its results to those of the commands and the assertions.
    pub(super) fn conclude(&self, settings: &Settings, conclusion: &mut Conclusion) {
        let has_assertion = conclusion.assertions.values().any(|it| it.kind != AssertionKind::Test && it.reached > 0);
        let has_checked = if settings.suite { self.has_suite_tested } else { self.has_tested || has_assertion };
        for (name, command) in conclusion.assertions.iter_mut().filter(|_| !has_checked) {
            command.untested = self.untested.get(name).cloned();
        }
        for (name, test) in &self.tests {
            conclusion.assertions.entry(name.clone()).or_insert_with(|| test.clone());
        }
        let mut in_order = BTreeMap::new();
        for (number, violation) in self.failed.values() {
            in_order.insert((violation.at, *number), violation);
        }
        conclusion.failed_tests = in_order.into_values().cloned().collect();
        let mut candidates = conclusion.failed_tests.iter().chain(&conclusion.violation);
        let only = settings.only_test.as_ref().filter(|_| settings.suite);
        conclusion.violation = candidates.find(|it| only.is_none_or(|name| *name == it.property)).cloned();
    }
}
