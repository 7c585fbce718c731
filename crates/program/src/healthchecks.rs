//! Merges the health check of an image with the one that a scenario states.

use seedstorm_application::settings::Healthcheck;
use seedstorm_application::spec::Service;
use seedstorm_application::stored;
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_machine::image::{Image, ImageHealthcheck};

/// The health check of an image. Docker takes zero to mean the default.
fn healthcheck(check: &ImageHealthcheck) -> Healthcheck {
    let or_default = |span: Span| if span == Span::ZERO { Span::secs(30) } else { span };
    let retries = if check.retries == 0 { 3 } else { check.retries };
    let command = shlex::try_join(check.command.iter().map(String::as_str)).unwrap_or_default();
    Healthcheck::of_docker(command, or_default(check.interval), or_default(check.timeout), retries, check.start_period)
}

pub(crate) fn inherit(scenario: &mut Scenario, service: &Service, image: &Image) -> Result<(), ScenarioError> {
    let Some(check) = &image.config.healthcheck else { return Ok(()) };
    if stored::states_healthcheck(scenario, &service.group) {
        return Ok(());
    }
    stored::edit_group(scenario, &service.group, |settings| settings.healthcheck = Some(healthcheck(check)))
}
