//! Gives the requests of a reproducer the credentials that it does not store.

use std::any::Any;
use std::borrow::Cow;
use std::sync::atomic::AtomicBool;

use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::FaultPlan;

use crate::lifecycle::Lifecycle;
use crate::stored;

/// The scenario as it has to run. If its requests lack credentials, the tests first run without faults until they have
/// sent these. If they no longer do, the placeholders stay.
///
/// # Errors
/// The settings are invalid, or that run cannot be made.
pub fn with_credentials<'a>(
    runner: &dyn Runner,
    (scenario, plan): (&'a Scenario, &FaultPlan),
    stop: Option<&AtomicBool>,
) -> Result<Cow<'a, Scenario>, ScenarioError> {
    let stepping = if stored::is_stepped(scenario) { stored::read(&scenario.params)?.stepping } else { None };
    let Some(mut stepping) = stepping else { return Ok(Cow::Borrowed(scenario)) };
    let Some(mut experiment) = stepping.experiment.take().filter(|it| !it.withheld().is_empty()) else {
        return Ok(Cow::Borrowed(scenario));
    };
    let (mut scenario, withheld) = (scenario.clone(), experiment.withheld());
    stored::edit(&mut scenario.params, |settings| settings.stepping = Some(stepping.clone()))?;
    let mut run = runner.start(&scenario, FaultPlan { timeline: Vec::new(), ..plan.clone() }, false)?;
    run.driver().downcast_mut().map(Lifecycle::record_reference);
    let is_there = |driver: &dyn Any| {
        let stepper = driver.downcast_ref().and_then(Lifecycle::stepper);
        stepper.is_some_and(|it| withheld.iter().all(|request| request.original(it.record()).is_some()))
    };
    run.run_until(&is_there, stop.unwrap_or(&AtomicBool::new(false)))?;
    if let Some(stepper) = run.driver().downcast_ref().and_then(Lifecycle::stepper) {
        experiment.restore_credentials(stepper.record());
    }
    stepping.experiment = Some(experiment);
    stored::edit(&mut scenario.params, |settings| settings.stepping = Some(stepping))?;
    Ok(Cow::Owned(scenario))
}
