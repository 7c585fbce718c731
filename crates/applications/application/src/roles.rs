//! Infers the role of a service for which the scenario states none.
//!
//! The names `test` and `tests` state a role. Any other name is only a hint: the trial run can overrule it, and a note
//! tells the user what was assumed.

use seedstorm_kernel::scenario::Scenario;
use serde_json::Value;

use crate::settings::Driver;
use crate::spec::{Application, PROTOCOL, Role, Service};
use crate::stored::{self, StatedRole};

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

/// Whether a name that [suggests a test](has_name_of_test) is only a hint.
#[must_use]
pub fn is_ambiguous(name: &str) -> bool {
    !matches!(name, "test" | "tests")
}

/// Whether such a name is also given to the servers that tests use, as `db-test` and `postgres_e2e` are.
#[must_use]
pub fn may_name_server(name: &str) -> bool {
    ["-test", "_test", "-e2e", "_e2e"].iter().any(|ending| name.ends_with(ending))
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

/// Says which roles and settings were inferred. `stated` is the scenario as its file has it.
#[must_use]
pub fn notes(stated: &Value, completed: &Scenario) -> Vec<String> {
    let Some(Ok(application)) = (completed.protocol == PROTOCOL).then(|| Application::of(completed)) else {
        return Vec::new();
    };
    let stated_role = |service: &Service| stored::stated_role(stated, completed, &service.group);
    let is_found_test = |service: &Service| service.role == Role::Test && stated_role(service) == StatedRole::Missing;
    let has_stated_tests = application.services.iter().any(|it| !it.tests.is_empty() && !is_found_test(it));
    let mut notes = Vec::new();
    if let Some(date) = stored::inferred_date(stated, completed) {
        notes.push(format!(
            "the clock starts at {date}, when all certificates are valid; `start_date` sets another date"
        ));
    }
    for service in application.first_of_groups() {
        if stored::has_dropped_healthcheck(stated, completed, &service.group) {
            notes.push(format!(
                "{} does not pass the health check of its image, and no service waits for it, so the check is left out",
                service.group
            ));
        }
        let note = match (stated_role(service), service.role) {
            _ if service.settings.driver == Some(Driver::Endless) => {
                "is the driver of a test template, and runs do not wait for its exit; `driver: finite` makes them wait"
            }
            (StatedRole::TestByName, Role::Test) => {
                "is treated as a test because of its name; if it is none, give it the setting `test: false`"
            }
            (StatedRole::TestByName, _) => {
                "has the name of a test, but it listens on a port and does not exit, so it is treated as a service; \
                 if it is a test, give it the setting `test: once`"
            }
            (StatedRole::Missing, Role::Test) => {
                "exits with 0, so it is treated as a test; set `job: false` to prevent that"
            }
            (StatedRole::Missing, Role::Job)
                if has_name_of_job(&service.group) && !has_stated_tests && !is_awaited(service, &application) =>
            {
                "exits with 0 and has the name of a job, so it is treated as a job; if it is the test, give it the \
                 setting `test: once`"
            }
            (StatedRole::Missing, Role::Job) => {
                "exits with 0, so it is treated as a job; set `job: false` to prevent that"
            }
            _ => continue,
        };
        notes.push(format!("{} {note}", service.group));
    }
    notes
}
