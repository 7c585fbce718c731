//! Decides which services of a project run, and which of them are tests.

use std::collections::BTreeSet;

use seedstorm_application::roles::has_name_of_test;
use seedstorm_application::settings::Dependency as Condition;
use seedstorm_base::suggest::unknown_name;

use crate::model::{Healthcheck, Project, Service};
use crate::settings::{AllOverrides, Overrides};
use seedstorm_yaml::place::Error;

fn looks_like_test(name: &str, service: &Service, project: &Project) -> bool {
    let mut conditions = project.services.values().filter_map(|other| other.depends_on.get(name));
    let is_server = service.healthcheck.as_ref().is_some_and(Healthcheck::has_command)
        || conditions.any(|it| it.condition != Condition::Completed);
    has_name_of_test(name) && !is_server
}

/// Whether the settings of a service say that its command is a test.
pub(crate) fn is_stated_test(own: &Overrides) -> bool {
    own.get("test").is_some_and(|test| test.value != false)
}

/// The services whose commands are tests because the project's setting `test` names them, or else by their names.
pub(crate) fn tests(project: &Project, settings: &mut AllOverrides) -> BTreeSet<String> {
    if let Some(stated) = settings.project.get("test") {
        let names = stated.names().ok_or_else(|| "expected the name of a service, or a list of names".to_owned());
        let known = names.and_then(|names| match names.iter().find(|name| !project.services.contains_key(*name)) {
            Some(name) => {
                let known = project.services.keys().map(String::as_str);
                Err(unknown_name(&format!("there is no service {name:?}"), name, known))
            }
            None => Ok(names.into_iter().collect()),
        });
        return known.map_err(|why| settings.errors.push(stated.key.error(&project.places, why))).unwrap_or_default();
    }
    if settings.services.values().any(is_stated_test) {
        return BTreeSet::new();
    }
    let has_role = |name: &str| ["job", "test"].iter().any(|key| settings.services[name].contains_key(*key));
    let likely = || project.services.iter().filter(|(name, it)| looks_like_test(name, it, project) && !has_role(name));
    let has_active = likely().any(|(_, service)| service.is_active);
    likely().filter(|(_, service)| service.is_active == has_active).map(|(name, _)| name.clone()).collect()
}

/// The services that run: the active ones, the tests, and what the tests need, as with `docker compose run`.
pub(crate) fn running(project: &Project, tests: &BTreeSet<String>) -> Result<BTreeSet<String>, Error> {
    let is_wanted = |(name, service): &(&String, &Service)| {
        service.is_active || tests.contains(*name) && !project.left_out.contains(*name)
    };
    let mut open: Vec<&String> = project.services.iter().filter(is_wanted).map(|(name, _)| name).collect();
    let mut running = BTreeSet::new();
    while let Some(name) = open.pop() {
        let service = &project.services[name];
        if service.replicas > 0 && running.insert(name.clone()) {
            open.extend(service.depends_on.iter().filter(|(_, it)| it.is_required).map(|(name, _)| name));
        }
    }
    let message = "there is no service to run; add one, or activate a profile with `x-seedstorm: {profiles: [NAME]}`";
    if running.is_empty() { Err(project.places.error("services", message)) } else { Ok(running) }
}
