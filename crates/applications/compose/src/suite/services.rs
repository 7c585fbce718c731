//! Decides what the services of a project do while a suite runs.

use std::collections::BTreeSet;

use seedstorm_application::roles::may_name_server;
use seedstorm_application::settings::RestartPolicy;
use seedstorm_base::suggest::unknown_name;
use serde_json::{Value, json};

use super::plan::{Command, Plan, Stated};
use crate::model::Project;
use crate::selection::{self, is_stated_test};
use crate::settings::{AllOverrides, Key, Setting};
use crate::suite_proposal::test_command;
use seedstorm_yaml::place::Error;

/// The settings of a project that describe its own tests, which a command replaces.
const OF_OWN_TESTS: [&str; 6] = ["checks", "client", "servers", "sometimes", "test", "workload"];

/// Changes a project for a suite, and returns the services that are tests without stating it.
pub(super) fn prepare(
    plan: &Plan,
    project: &mut Project,
    settings: &mut AllOverrides,
) -> Result<BTreeSet<String>, Error> {
    let tests = selection::tests(project, settings);
    if plan.command.is_none() && plan.service.is_none() && plan.exec.is_none() {
        use_own_tests(plan, &tests, project, settings)?;
        return Ok(tests);
    }
    if plan.service.is_none() {
        leave_out_tests(plan, &tests, project, settings);
    }
    settings.project.retain(|name, _| !OF_OWN_TESTS.contains(&name.as_str()));
    for own in settings.services.values_mut() {
        own.retain(|name, _| !["templates", "test", "tests"].contains(&name.as_str()));
    }
    if let Some(service) = &plan.service {
        run_in_service(plan, service, project, settings);
    }
    if let Some(service) = &plan.exec {
        exec_in_service(plan, service, project, settings)?;
    }
    Ok(BTreeSet::new())
}

fn use_own_tests(
    plan: &Plan,
    tests: &BTreeSet<String>,
    project: &mut Project,
    settings: &mut AllOverrides,
) -> Result<(), Error> {
    let mut hosts = Vec::new();
    for (name, service) in project.services.iter_mut().filter(|(name, _)| !project.left_out.contains(*name)) {
        let own = &settings.services[name];
        let has_tests = service.is_active && (own.contains_key("tests") || own.contains_key("templates"));
        if tests.contains(name) || is_stated_test(own) || has_tests {
            service.environment.extend(plan.variables.clone());
            hosts.push(name.clone());
        }
    }
    if let Some(name) = hosts.iter().find(|name| !may_name_server(name)).or(hosts.first()) {
        add_setup(plan, name, settings);
    } else if settings.errors.is_empty() {
        let example = test_command(".".as_ref()).unwrap_or("pytest");
        let other = if project.services.is_empty() { "" } else { ", or name the test service with --service" };
        let message = format!("there is no test to run; give a command, as in `seedstorm test -- {example}`{other}");
        return Err(project.places.error("", message));
    }
    Ok(())
}

/// Deactivates the test services, and those that wait for them. A service whose name is only a hint stays if it may be
/// a server.
fn leave_out_tests(plan: &Plan, tests: &BTreeSet<String>, project: &mut Project, settings: &AllOverrides) {
    let mut open = Vec::new();
    for (name, service) in &project.services {
        let may_serve = !service.ports.is_empty() || may_name_server(name) || plan.only.contains(name);
        if plan.exec.as_ref().is_some_and(|exec| exec.text == *name) {
            continue;
        }
        let is_test = tests.contains(name) && (settings.project.contains_key("test") || !may_serve);
        if is_test || is_stated_test(&settings.services[name]) {
            open.push(name.clone());
        }
    }
    while let Some(name) = open.pop() {
        let Some(service) = project.services.get_mut(&name).filter(|service| service.is_active) else { continue };
        service.is_active = false;
        let message = "this service does not run, because the command replaces the tests of the file";
        project.warnings.push(project.places.error(&format!("services.{name}"), message));
        for (other, service) in &project.services {
            if service.depends_on.get(&name).is_some_and(|dependency| dependency.is_required) {
                open.push(other.clone());
            }
        }
    }
}

/// Makes the command a one-off container of a service, as `docker compose run` does. The service itself runs beside it
/// only if `only` asks for that.
fn run_in_service(plan: &Plan, stated: &Stated, project: &mut Project, settings: &mut AllOverrides) {
    let mut name = stated.text.clone();
    let (mut service, mut own) = (project.services[&name].clone(), settings.services[&name].clone());
    let is_awaited = project.services.values().any(|other| other.is_active && other.depends_on.contains_key(&name));
    if is_awaited || plan.only.contains(&name) {
        while project.services.contains_key(&name) {
            name += "-run";
        }
        service.hostname = None;
        service.networks.values_mut().for_each(|it| (it.aliases, it.ipv4_address) = Default::default());
    }
    if let Some(command) = &plan.command {
        match own.get_mut("command") {
            Some(installed) => *installed = Setting { value: command.words.clone().into(), key: command.key.clone() },
            None => service.command = Some(command.words.clone()),
        }
    }
    service.environment.extend(plan.variables.clone());
    service.ports.clear();
    (service.replicas, service.restart) = (1, RestartPolicy::Never);
    (service.container_name, service.healthcheck) = (None, None);
    own.retain(|name, _| !["driver", "job", "status", "wait_for_ports"].contains(&name.as_str()));
    own.insert("test".to_owned(), Setting { value: true.into(), key: stated.key.clone() });
    project.services.insert(name.clone(), service);
    settings.services.insert(name.clone(), own);
    add_setup(plan, &name, settings);
}

/// Lets the commands run beside the program of a service, as `docker compose exec` does.
fn exec_in_service(plan: &Plan, stated: &Stated, project: &Project, settings: &mut AllOverrides) -> Result<(), Error> {
    let (name, fail) = (&stated.text, |message: String| stated.key.error(&project.places, message));
    let Some((service, own)) = project.services.get(name).zip(settings.services.get_mut(name)) else {
        let known = project.services.keys().map(String::as_str);
        return Err(fail(unknown_name(&format!("there is no service {name:?}"), name, known)));
    };
    if !service.is_active || service.replicas == 0 {
        return Err(fail(format!("{name} does not run; give it a replica, or select it with --only")));
    }
    let Some(command) = &plan.command else {
        return Err(fail(format!("there is no test to run in {name}; give a command after `--`")));
    };
    let test = |command: &Command, when: &str| {
        let line = crate::words::join(&command.words);
        json!({ "command": line, "when": when, "env": plan.variables })
    };
    let setup = plan.setup.iter().map(|command| test(command, "first"));
    let value = setup.chain([test(command, "once")]).collect();
    own.insert("tests".to_owned(), Setting { value, key: stated.key.clone() });
    Ok(())
}

/// Lets the setup commands run in the container of a service.
fn add_setup(plan: &Plan, service: &str, settings: &mut AllOverrides) {
    let (Some(first), Some(own)) = (plan.setup.first(), settings.services.get_mut(service)) else { return };
    let key = Key { path: first.key.path.trim_end_matches("[0]").to_owned(), ..first.key };
    let tests = own.entry("tests".to_owned()).or_insert(Setting { value: json!([]), key });
    if let Value::Array(tests) = &mut tests.value {
        for command in &plan.setup {
            tests.push(json!({ "command": crate::words::join(&command.words), "when": "first" }));
        }
    }
}
