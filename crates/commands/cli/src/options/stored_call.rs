//! Lets `run` and `replay` judge a stored broken call by the code as it is now.

use seedstorm_campaign::corpus::{PROJECT_CHANGES, Renewed};
use seedstorm_campaign::runner::Runner;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::FaultPlan;

use crate::terminal::interrupt;

/// Renews the comparison of a broken call, if the scenario has one. Returns a note if a route is renamed, or if the
/// call is gone. The latter is an error if tests fail without faults, and for `git bisect`, which must skip such a
/// revision.
pub(crate) fn renew(
    runner: &dyn Runner,
    scenario: &mut Scenario,
    plan: &mut FaultPlan,
    is_bisecting: bool,
) -> Result<Option<String>, ScenarioError> {
    match PROJECT_CHANGES.get().renew(runner, scenario, plan, interrupt::stop_flag())? {
        Renewed::Aimed(run, notes) => {
            (*scenario, *plan) = *run;
            return Ok((!notes.is_empty()).then(|| notes.join("; ")));
        }
        Renewed::Gone { why, is_error } if is_bisecting || is_error => {
            return Err(ScenarioError::new("", format!("no call can be broken, because {why}")));
        }
        Renewed::Gone { why, .. } => {
            plan.timeline.clear();
            return Ok(Some(format!("no call is broken in this run, because {why}")));
        }
        // The run itself reports the interrupt.
        Renewed::Stopped => {}
    }
    Ok(None)
}
