//! Turns `image_volumes_from` into shared volumes. The paths of these are known only once the images are there.

use std::path::Path;

use seedstorm_application::settings::{Settings, SharedVolume, VolumesFrom};
use seedstorm_application::spec::{Application, Service};
use seedstorm_application::stored;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};

use crate::launch::image;

/// Adds the shared volumes to a scenario whose images are pinned, and to its model.
pub(crate) fn share_image_volumes(scenario: &mut Scenario, application: &mut Application) -> Result<(), ScenarioError> {
    if application.services.iter().all(|service| service.settings.image_volumes_from.is_empty()) {
        return Ok(());
    }
    for service in application.services.iter().filter(|service| service.index == 0) {
        for entry in &service.settings.image_volumes_from {
            share(scenario, application, service, entry)?;
        }
    }
    stored::edit_all(scenario, |settings| settings.image_volumes_from.clear())?;
    *application = Application::of(scenario)?;
    Ok(())
}

fn share(
    scenario: &mut Scenario,
    application: &Application,
    service: &Service,
    VolumesFrom { group, read_only }: &VolumesFrom,
) -> Result<(), ScenarioError> {
    let error =
        |message: String| ScenarioError::new(format!("params_of.{}.image_volumes_from", service.group), message);
    let source = application.services.iter().rfind(|other| other.group == *group);
    let source = source.ok_or_else(|| error(format!("there is no group {group:?}")))?;
    let Some(found) = image::get(&source.settings).map_err(|why| error(why.message))? else { return Ok(()) };
    for target in found.image.config.volumes.iter().filter(|target| target.starts_with('/')) {
        if has_mount(&source.settings, target) || has_mount(&service.settings, target) {
            continue;
        }
        if source.index > 0 {
            return Err(error(format!("each replica of {group} has its own {target}; use a named volume")));
        }
        let name = format!("{group}:{target}");
        let own = SharedVolume { name, target: target.clone(), read_only: false, nocopy: false };
        if add(scenario, &service.group, SharedVolume { read_only: *read_only, nocopy: true, ..own.clone() })? {
            add(scenario, group, own)?;
        }
    }
    Ok(())
}

/// Mounts a volume in a group, unless that has a mount at the same path. Returns whether it has done so.
fn add(scenario: &mut Scenario, group: &str, volume: SharedVolume) -> Result<bool, ScenarioError> {
    let mut is_new = false;
    stored::edit_group(scenario, group, |settings| {
        is_new = !has_mount(settings, &volume.target);
        if is_new {
            settings.shared_volumes.push(volume);
        }
    })?;
    Ok(is_new)
}

fn has_mount(settings: &Settings, target: &str) -> bool {
    let binds = settings.mounts.iter().map(|mount| &mount.target);
    let shared = settings.shared_volumes.iter().map(|volume| &volume.target);
    let mut all = binds.chain(shared).chain(&settings.directories).chain(&settings.tmpfs);
    all.any(|path| Path::new(path) == Path::new(target))
}
