//! Completes the scenario of an application: pins its images, finds its test templates, and makes its trial runs.

use seedstorm_application::lifecycle::Purpose;
use seedstorm_application::shrunk;
use seedstorm_application::spec::Application;
use seedstorm_application::stored;
use seedstorm_application::trial::{self, TrialRun, TrialRunner};
use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_kernel::runner::{RunOptions, Runner};
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::FaultPlan;
use serde_json::Value;

use crate::context::RunContext;
use crate::image_volumes::share_image_volumes;
use crate::pins::pin_images;
use crate::restarts::Schedule;
use crate::templates::add_templates;
use crate::{missing, run, start_date, unsupported};

/// `typed` is the runner of the protocol itself. Returns whether the scenario has changed.
pub(crate) fn complete(typed: &dyn Runner, scenario: &mut Scenario, stated: &Value) -> Result<bool, ScenarioError> {
    let mut application = Application::of(scenario)?;
    let has_images = pin_images(scenario, &mut application).map_err(|mut errors| errors.swap_remove(0))?;
    share_image_volumes(scenario, &mut application)?;
    add_templates(scenario, &mut application)?;
    if trial::is_needed(&application, scenario, stated) && application.shared_settings().start_date.is_none() {
        stored::edit(&mut scenario.params, |settings| {
            settings.start_date = start_date::for_certificates(&application);
        })?;
    }
    let is_completed =
        shrunk::complete(scenario, |scenario| trial::complete(&Trials(typed), application, scenario, stated))?;
    Schedule::complete(scenario)?;
    Ok(is_completed || has_images)
}

struct Trials<'a>(&'a dyn Runner);

impl TrialRunner for Trials<'_> {
    fn check_installed(&self, application: &Application) -> Result<(), ScenarioError> {
        let Some(mut first) = missing::of_services(application).into_iter().next() else { return Ok(()) };
        missing::add_install_command(&mut first, application);
        Err(first)
    }

    fn run_trial(&self, scenario: &Scenario, seed: Seed) -> TrialRun {
        let plan = FaultPlan::without_faults(Seeds::derive(seed));
        let context = RunContext { purpose: Purpose::Trial, ..RunContext::default() };
        let (mut result, context) = context.enter(|| self.0.run(scenario, plan, RunOptions::default()));
        let names = || Application::of(scenario).map(|application| application.names()).unwrap_or_default();
        run::add_findings(&context, &mut result, &names);
        TrialRun {
            outcome: result.map(|result| result.outcome),
            report: context.trial,
            loop_limits: context.loops.limits(),
            obstacles: unsupported::note(&context.unsupported).or(context.full_disks.first().map(ToString::to_string)),
        }
    }
}
