//! Finds the commands of the test templates in the mounts or the image of a service, by the rules of Antithesis.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt;

use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_machine::files::is_in;
use seedstorm_supervisor::Container;
use serde_json::Value;

use crate::cluster::settings_of_nodes;
use crate::local::entries;
use crate::service::{Test, When};

const TEMPLATES: &str = "/opt/antithesis/test/v1";

const PREFIXES: [(&str, When); 7] = [
    ("first_", When::First),
    ("parallel_driver_", When::Parallel),
    ("serial_driver_", When::Serial),
    ("singleton_driver_", When::Once),
    ("anytime_", When::Repeat),
    ("eventually_", When::Eventually),
    ("finally_", When::Finally),
];

/// The names in a directory, except for hidden ones and helpers.
fn mounted_names(container: &Container, directory: &str) -> BTreeSet<String> {
    let is_mounted =
        container.mounts.iter().any(|mount| format!("{directory}/").starts_with(&format!("{}/", mount.target)));
    let inside = if is_mounted { entries(&container.on_host(directory)) } else { Vec::new() };
    let inside = inside.into_iter().filter_map(|path| Some(path.file_name()?.to_str()?.to_owned()));
    let of_image = container
        .image
        .iter()
        .filter(|_| !is_mounted)
        .flat_map(|image| image.list(&image.resolve(directory).unwrap_or_default()));
    let inside = inside.chain(of_image.map(|(name, _)| name.to_owned()).filter(|name| !name.starts_with('.')));
    let below = container.mounts.iter().filter_map(|mount| mount.target.strip_prefix(directory)?.strip_prefix('/'));
    let all = inside.chain(below.filter_map(|rest| rest.split('/').next().map(str::to_owned)));
    all.filter(|name| !name.starts_with("helper_") && name != "__pycache__").collect()
}

/// The permissions of a regular file in a mount or in the image.
fn mode_of_file(container: &Container, path: &str) -> Option<u32> {
    let is_mounted = container.mounts.iter().any(|mount| is_in(path, &mount.target));
    let Some(image) = container.image.as_ref().filter(|_| !is_mounted) else {
        return container.on_host(path).metadata().ok().filter(|it| it.is_file()).map(|it| it.permissions().mode());
    };
    let path = image.resolve(path).filter(|path| image.content(path).is_some())?;
    image.entries.get(&path).map(|entry| entry.mode)
}

fn commands(container: &Container) -> Result<Vec<Test>, String> {
    let mut tests = Vec::new();
    for template in mounted_names(container, TEMPLATES) {
        let directory = format!("{TEMPLATES}/{template}");
        for name in mounted_names(container, &directory) {
            let path = format!("{directory}/{name}");
            let Some(mode) = mode_of_file(container, &path) else { continue };
            let is_executable = mode & 0o111 != 0;
            let when = match PREFIXES.iter().find(|(prefix, _)| name.starts_with(prefix)) {
                Some(&(_, when)) if is_executable => when,
                Some(_) => {
                    return Err(format!("the test command {template}/{name} is not executable; run chmod +x on it"));
                }
                None if is_executable => {
                    let prefixes = PREFIXES.map(|(prefix, _)| prefix).join(", ");
                    return Err(format!(
                        "the name of the test command {template}/{name} must begin with {prefixes} or helper_"
                    ));
                }
                None => continue,
            };
            let command = shlex::try_quote(&path).map_err(|error| error.to_string())?.into_owned();
            tests.push(Test { command, when, template: Some(template.clone()) });
        }
    }
    Ok(tests)
}

/// Adds them to the tests of their groups, unless the scenario lists commands of templates itself. Returns whether it
/// has added any.
pub(crate) fn add_templates(scenario: &mut Scenario) -> Result<bool, ScenarioError> {
    let (layout, all) = settings_of_nodes(scenario)?;
    if all.iter().flat_map(|settings| &settings.tests).any(|test| test.template.is_some()) {
        return Ok(false);
    }
    // For each template: where it was found first, and whether it has a command for the time with faults.
    let mut found: BTreeMap<String, (String, bool)> = BTreeMap::new();
    for group in layout.groups().iter().filter(|group| !group.members.is_empty()) {
        let (settings, path) = (&all[group.members.start as usize], format!("params_of.{}.mounts", group.name));
        let image = settings.image().ok().flatten().map(|(image, _)| image);
        let Some(container) = settings.container(false, image.as_ref()).ok() else { continue };
        let tests = commands(&container).map_err(|why| ScenarioError::new(&path, why))?;
        for test in &tests {
            let (_, has_driver) =
                found.entry(test.template.clone().unwrap_or_default()).or_insert((path.clone(), false));
            *has_driver |= ![When::First, When::Eventually, When::Finally].contains(&test.when);
        }
        if !tests.is_empty() {
            let tests: Value = seedstorm_base::json::to_value(&[settings.tests.clone(), tests].concat());
            scenario.params_of.entry(group.name.clone()).or_default().insert("tests".to_owned(), tests);
        }
    }
    match found.iter().find(|(_, (_, has_driver))| !has_driver) {
        Some((name, (path, _))) => {
            Err(ScenarioError::new(path, format!("the test template {name} needs a driver or an anytime_ command")))
        }
        None => Ok(!found.is_empty()),
    }
}
