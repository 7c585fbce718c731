//! Breaks each call between the services of an application once, and judges what its ordinary tests then show.
//!
//! `planner` decides what runs next, and its first comment has the whole order. `ledger` holds what is known. `driver`
//! owns the threads and the clock. Each of its workers has a run without faults, its `trunk`, and branches from that
//! for the attempts that it takes.

mod catalog;
mod driver;
mod enumeration;
mod investigation;
mod ledger;
mod planner;
mod reaim;
mod runs;
mod selecting;
mod trunk;
mod tuning;
mod walk;
mod walker;
mod work;

use seedstorm_application::large_suite::LargeSuite;
use seedstorm_application::spec::Application;
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::FaultPlan;
use seedstorm_oracle::experiment::Stepping;
use seedstorm_oracle::results::{CallResults, Gap};

use runs::Runs;
use tuning::{IDLE, SETTLE};

pub(crate) use enumeration::{Enumerated, EnumerationOptions, Observer};
pub(crate) use reaim::{Reaimed, reaim};
pub(crate) use work::{Certainty, Dismissal, Event, Progress, SeedEnd, Workload};

/// Whether the calls of a completed scenario have to be recorded. A large suite is not run again in vain.
///
/// # Errors
/// The scenario is not a valid application.
pub(crate) fn may_have_calls(scenario: &Scenario) -> Result<bool, ScenarioError> {
    Ok(Application::of(scenario)?.services.len() > 1
        && LargeSuite::of_scenario(scenario).is_none_or(|it| it.has_requests))
}

/// Enumerates the calls of a completed scenario. Of the plan, it takes only the seeds.
///
/// # Errors
/// The scenario is not a valid application.
pub(crate) fn enumerate(
    runner: &dyn Runner,
    scenario: &Scenario,
    plan: &FaultPlan,
    options: &EnumerationOptions<'_>,
) -> Result<Enumerated, ScenarioError> {
    if !may_have_calls(scenario)? {
        let results = CallResults { has_reference: true, gaps: vec![Gap::InProcess], ..CallResults::default() };
        return Ok(Enumerated { results, ..Enumerated::default() });
    }
    let stepping = Stepping { idle: IDLE, settle: SETTLE, follows_loopback: true, ..Stepping::default() };
    let mut runs = Runs::new(runner, scenario, plan, stepping, options.stop)?;
    runs.has_only_races = options.has_only_races;
    Ok(driver::run(runs, options))
}
