//! Shows how far the reference run has got.

use std::sync::Arc;

use seedstorm_proxy::Proxy;

use super::procedure::Stage;
use super::{Phase, Stepper};
use crate::record::{Record, Step, TestRun, is_mutating};

impl Stepper {
    /// Whether this is the reference run, and the command has not begun again.
    #[must_use]
    pub fn is_recording_tests(&self) -> bool {
        self.stage == Stage::Reference && self.suite.round == 0
    }

    /// The record of the reference run without the step in progress. The idle period before the first step stands in
    /// for the one after the last.
    #[must_use]
    pub fn record_so_far(&self, proxy: &Proxy) -> Record {
        let mut record = Record { idle: self.start_up.clone(), routes: proxy.routes().clone(), ..self.record.clone() };
        record.steps.truncate(self.ended_steps().len());
        record
    }

    /// How many tests have ended.
    #[must_use]
    pub fn ended_tests(&self) -> usize {
        self.record.tests.len()
    }

    /// The tests that have failed, without counting this many tests at the beginning.
    pub fn failures_after(&self, tests: usize) -> impl Iterator<Item = &Arc<str>> {
        self.record.tests.iter().skip(tests).filter(|test| test.failure.is_some()).map(|test| &test.name)
    }

    pub(crate) fn ended_steps(&self) -> &[Step] {
        let steps = &self.record.steps;
        if self.phase == Phase::Open { steps } else { &steps[..steps.len().saturating_sub(1)] }
    }

    /// The route of the request that is just beginning, if it may change something.
    pub(crate) fn beginning_write(&self) -> Option<&Arc<str>> {
        let request = if self.is_about_to_admit { self.waiting.front()? } else { &self.step()?.request };
        is_mutating(request.call.kind).then_some(&request.call.shape)
    }

    pub(crate) fn has_command_ended(&self) -> bool {
        let last_request = self.step().map(|step| step.began);
        let is_end = |test: &TestRun| test.is_command && Some(test.ended) >= last_request;
        self.suite.has_ended || self.record.tests.last().is_some_and(is_end)
    }

    /// Whether the tests that may have sent this step have ended. Some runners report no beginnings.
    pub(crate) fn has_test_ended(&self, step: &Step) -> bool {
        let tests = &self.record.tests;
        tests.last().is_some_and(|test| test.ended >= step.began) && !self.suite.runs_since(step.began, tests)
    }
}
