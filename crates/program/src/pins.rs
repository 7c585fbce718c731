//! Gets all images of a scenario, and records their digests in it, so that its reproducers name them exactly.

use std::collections::BTreeMap;

use seedstorm_application::settings::Settings;
use seedstorm_application::spec::{Application, Role};
use seedstorm_application::stored;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};

use crate::healthchecks;
use crate::image::{self, without_credentials};

/// Parts of the names of build arguments that are taken for secrets.
const SECRETS: [&str; 6] = ["TOKEN", "SECRET", "PASS", "KEY", "AUTH", "CREDENTIAL"];

/// A reproducer does not build, so it needs no secrets for that. A later build takes them from the environment.
fn remove_secrets(settings: &mut Settings) {
    for source in settings.image_sources.values_mut() {
        *source = without_credentials(source);
    }
    let Some(build) = &mut settings.build else { return };
    build.context = without_credentials(&build.context);
    for (name, value) in &mut build.args {
        let is_secret = SECRETS.iter().any(|part| name.to_uppercase().contains(part));
        value.take_if(|text| is_secret || without_credentials(text) != *text);
    }
}

/// Pins the images of an application, in its scenario and in its model. Each group also gets the health check of its
/// image, unless it has its own. Returns whether there are any images.
pub(crate) fn pin_images(scenario: &mut Scenario, application: &mut Application) -> Result<bool, Vec<ScenarioError>> {
    let mut pins = BTreeMap::new();
    let mut errors = Vec::new();
    let mut pin = |settings: &Settings, path: &str| match image::get(settings) {
        Ok(found) => {
            let found = found?;
            pins.insert(settings.image.clone()?, found.digests);
            Some(found.image)
        }
        Err(error) => {
            errors.push(ScenarioError::new(format!("{path}.{}", error.field), error.message));
            None
        }
    };
    for service in application.services.iter().filter(|service| service.role != Role::Clients) {
        if let Some(image) = pin(&service.settings, &stored::path_of_image(scenario, &service.group)) {
            healthchecks::inherit(scenario, service, &image).map_err(|error| vec![error])?;
        }
    }
    for name in stored::images_of_upgrades(scenario) {
        let upgraded =
            Settings { image: Some(name), build: None, ..Settings::clone(&application.services[0].settings) };
        pin(&upgraded, "faults.upgrade.params");
    }
    let has_images = !pins.is_empty();
    let mut store = || {
        stored::edit_all(scenario, remove_secrets)?;
        if has_images {
            stored::edit(&mut scenario.params, |settings| settings.image_digests = std::mem::take(&mut pins))?;
            *application = Application::of(scenario)?;
        }
        Ok(())
    };
    errors.extend(store().err());
    errors.dedup();
    if errors.is_empty() { Ok(has_images) } else { Err(errors) }
}
