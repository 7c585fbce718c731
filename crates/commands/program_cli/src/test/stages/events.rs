//! The events that only the stages of a suite report.

use seedstorm_cli::terminal::events::{Activity, Listener};
use seedstorm_kernel::scenario::{Document, Scenario};
use seedstorm_oracle::results::CallResults;

use crate::test::calls;

pub(super) const TRIAL_RUN: Activity = Activity::InsteadOfRuns("making a trial run without faults");
pub(super) const RECORDING: Activity = Activity::InsteadOfRuns("recording the calls in a run without faults");
pub(super) const WITHOUT_FAULTS: Activity = Activity::AfterRuns("running the tests without faults");
pub(super) const OTHER_TIMINGS: Activity = Activity::AfterRuns("running the tests with other timings");

#[derive(Clone, Copy)]
pub(crate) enum SuiteEvent<'a> {
    TrialRunEnded {
        stated: &'a Document,
        completed: &'a Scenario,
    },
    /// This preset of faults has no effect on a suite.
    NoServiceToStrike {
        level: &'a str,
    },
    /// The planner has something to tell.
    Search(&'a calls::Event),
    NoTestPassed,
    NoCallToBreak(&'a CallResults),
    CallsBroken(calls::Progress),
    /// The results of earlier commands cannot be read or saved, for this reason.
    NoHistory(&'a str),
}

/// Receives these events, besides the general ones.
pub(crate) trait SuiteListener: Listener {
    fn on_suite(&self, event: SuiteEvent<'_>);
}
