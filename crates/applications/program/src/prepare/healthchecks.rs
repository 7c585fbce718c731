//! Merges the health check of an image with the one that a Compose file states.

use seedstorm_application::settings::{Dependency, DockerHealthcheck, Healthcheck};
use seedstorm_application::spec::Service;
use seedstorm_application::stored;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_machine::image::{Image, ImageHealthcheck};

fn of_image(check: ImageHealthcheck) -> DockerHealthcheck {
    let ImageHealthcheck { command, interval, timeout, start_period, start_interval, retries } = check;
    DockerHealthcheck { command, interval, timeout, retries, start_period, start_interval }
}

/// Gives a group the health check of its image, as far as the scenario does not replace it.
pub(crate) fn inherit(scenario: &mut Scenario, service: &Service, image: &Image) -> Result<(), ScenarioError> {
    let own = service.settings.compose_healthcheck.clone();
    let inherited = image.config.healthcheck.clone().map(of_image);
    if own.is_none() && (inherited.is_none() || stored::states_healthcheck(scenario, &service.group)) {
        return Ok(());
    }
    let own = own.unwrap_or_default();
    let mut others = scenario.params_of.values().filter_map(|layer| stored::read(layer).ok());
    let is_awaited = others.any(|other| other.depends_on.get(&service.group) == Some(&Dependency::Healthy));
    // A worker often shares the image of a web server, whose check it cannot pass.
    let optional = own.command.is_empty() && !is_awaited;
    let merged = own.over(inherited.unwrap_or_default()).completed();
    stored::edit_group(scenario, &service.group, |settings| {
        settings.healthcheck = merged.map(|check| Healthcheck { optional, ..check });
        settings.compose_healthcheck = None;
    })
}
