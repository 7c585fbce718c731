//! Infers the role of a service for which the scenario states none.

use seedstorm_kernel::scenario::Scenario;
use serde_json::Value;

use crate::spec::{Application, PROTOCOL, Role, Service};

/// A service is taken for a test if it has one of these names, or if its name ends with one.
const TEST_NAMES: [&str; 7] = ["test", "tests", "sut", "e2e", "pytest", "tester", "test-runner"];
/// Parts of the names of services that prepare something and exit.
const JOB_NAMES: [&str; 7] = ["migrat", "init", "setup", "seed", "bootstrap", "create", "provision"];

/// Whether the name of a service suggests that its command is a test.
#[must_use]
pub fn has_name_of_test(name: &str) -> bool {
    let name = name.replace('_', "-");
    TEST_NAMES.iter().filter_map(|test| name.strip_suffix(test)).any(|start| start.is_empty() || start.ends_with('-'))
}

fn has_name_of_job(name: &str) -> bool {
    JOB_NAMES.iter().any(|part| name.contains(part))
}

fn is_awaited(service: &Service, application: &Application) -> bool {
    application.services.iter().any(|other| other.waits_for(service.node))
}

/// The role of a service that has exited with 0 in a trial run. It is the test if the application has none.
pub(crate) fn role_after_success(service: &Service, application: &Application) -> Role {
    let is_job = is_awaited(service, application) || application.has_tests() || has_name_of_job(&service.group);
    if is_job && service.tests.is_empty() { Role::Job } else { Role::Test }
}

/// Says which roles were inferred. `stated` is the scenario as its file has it, before the trial run completed it.
#[must_use]
pub fn notes(stated: &Value, completed: &Scenario) -> Vec<String> {
    let mut notes = Vec::new();
    for (name, layer) in completed.params_of.iter().filter(|_| completed.protocol == PROTOCOL) {
        for role in ["job", "test"] {
            if layer.contains_key(role) && stated["params_of"][name].get(role).is_none() {
                notes.push(format!(
                    "{name} exits with 0, so it is treated as a {role}; set `job: false` to prevent that"
                ));
            }
        }
    }
    notes
}
