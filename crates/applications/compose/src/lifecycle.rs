//! Reads how a service starts and restarts: its command, dependencies, health check, restart policy and replicas.

use std::collections::BTreeMap;

use seedstorm_application::settings::{Dependency as Condition, DockerHealthcheck, RestartPolicy};

use crate::field::Field;
use crate::model::{Dependency, Healthcheck};
use crate::words;

/// Reads `command` or `entrypoint`.
pub(crate) fn command(service: &Field, name: &str) -> Option<Vec<String>> {
    let field = service.get(name)?;
    if field.is_list() {
        return Some(field.texts());
    }
    let (words, operator) = words::split(field.text()?).map_err(|message| field.fail(message)).ok()?;
    if let Some(operator) = operator {
        let message =
            format!("no shell runs this, so `{operator}` and everything after it is dropped; use `sh -c '…'`");
        field.report.warn(field.error(&message));
    }
    Some(words)
}

/// Returns the services that keys other than `depends_on` refer to, each with the key that does so.
pub(crate) fn implied_dependencies<'a>(service: &Field<'a>) -> Vec<(&'a str, Field<'a>)> {
    let mut found = Vec::new();
    for item in [service.items_of("links"), service.items_of("volumes_from")].concat() {
        let text = item.text().filter(|text| !text.starts_with("container:"));
        found.extend(text.and_then(|text| text.split(':').next()).map(|name| (name, item)));
    }
    for field in ["network_mode", "ipc", "pid"].iter().filter_map(|name| service.get(name)) {
        found.extend(field.text().and_then(|text| text.strip_prefix("service:")).map(|name| (name, field)));
    }
    found
}

/// Returns all dependencies, each with the key that declares it.
pub(crate) fn dependencies<'a>(service: &Field<'a>) -> BTreeMap<&'a str, (Dependency, Field<'a>)> {
    let mut all = BTreeMap::new();
    for (name, field) in implied_dependencies(service) {
        all.insert(name, (Dependency { condition: Condition::Started, is_required: true }, field));
    }
    for (name, field) in names(service, "depends_on") {
        field.check_keys(&["condition", "required", "restart"]);
        let known = ["service_started", "service_healthy", "service_completed_successfully"];
        let condition = match field.get("condition").and_then(|condition| condition.choice(&known)) {
            Some("service_healthy") => Condition::Healthy,
            Some("service_completed_successfully") => Condition::Completed,
            _ => Condition::Started,
        };
        field.flag_of("restart");
        all.insert(name, (Dependency { condition, is_required: field.flag_of("required").unwrap_or(true) }, field));
    }
    all
}

/// Returns the entries of a key that can also be a list of names. A valid list has already become a mapping.
pub(crate) fn names<'a>(service: &Field<'a>, key: &str) -> Vec<(&'a str, Field<'a>)> {
    match service.get(key) {
        Some(field) if field.is_map() => return field.entries(),
        Some(field) => {
            let is_name = |item: &Field| item.node.text().is_some_and(|text| text.len() <= 1024);
            field.items().iter().filter(|item| !is_name(item)).for_each(|item| item.expected("a name"));
        }
        None => {}
    }
    Vec::new()
}

pub(crate) fn healthcheck(service: &Field) -> Option<Healthcheck> {
    let field = service.get("healthcheck")?;
    field.check_keys(&["test", "interval", "timeout", "retries", "start_period", "start_interval", "disable"]);
    let span = |name| field.duration_of(name).unwrap_or_default();
    let check = DockerHealthcheck {
        command: Vec::new(),
        interval: span("interval"),
        timeout: span("timeout"),
        retries: field.count_of("retries").unwrap_or_default().into(),
        start_period: span("start_period"),
        start_interval: span("start_interval"),
    };
    let is_disabled = field.flag_of("disable") == Some(true);
    let stated = field.get("test").filter(|test| !test.is_list() || !test.items().is_empty());
    match stated.map_or(Some(Vec::new()), |stated| test(&stated)) {
        Some(command) if !is_disabled => Some(Healthcheck::Stated(DockerHealthcheck { command, ..check })),
        _ => Some(Healthcheck::Disabled),
    }
}

/// Returns `None` if the test turns the health check off, or is invalid.
fn test(field: &Field) -> Option<Vec<String>> {
    let mut command = vec!["/bin/sh".to_owned(), "-c".to_owned()];
    if !field.is_list() {
        command.push(field.text()?.to_owned());
        return Some(command);
    }
    match field.items().first()?.choice(&["CMD", "CMD-SHELL", "NONE"])? {
        "NONE" => return None,
        "CMD" => command.clear(),
        _ => {}
    }
    let words = field.texts();
    if words.len() < 2 {
        field.fail("expected a command after CMD or CMD-SHELL");
    }
    command.extend(words.into_iter().skip(1));
    Some(command)
}

/// Reads the restart policy. `deploy.restart_policy` takes precedence over `restart`.
pub(crate) fn restart(service: &Field) -> RestartPolicy {
    let restart = match service.text_of("restart").as_deref() {
        None | Some("none") => Ok(RestartPolicy::Never),
        Some("any") => Ok(RestartPolicy::Always),
        Some(text) => RestartPolicy::try_from(text.to_owned()),
    };
    if let (Err(_), Some(field)) = (&restart, service.get("restart")) {
        field.expected("one of no, always, unless-stopped, on-failure, on-failure:N");
    }
    let Some(policy) = service.get("deploy").and_then(|deploy| deploy.get("restart_policy")) else {
        return restart.unwrap_or_default();
    };
    policy.check_keys(&["condition", "delay", "max_attempts", "window"]);
    let known = ["none", "no", "on-failure", "any", "always", "unless-stopped"];
    let condition = policy.get("condition").and_then(|condition| condition.choice(&known));
    let limit = policy.count_of("max_attempts").filter(|&count| count > 0);
    match condition {
        Some("on-failure") => RestartPolicy::OnFailure(limit),
        Some("any" | "always" | "unless-stopped") => RestartPolicy::Always,
        _ => RestartPolicy::Never,
    }
}

pub(crate) fn replicas(service: &Field) -> u32 {
    let (scale, replicas) = (service.count_of("scale"), service.get("deploy").and_then(|it| it.count_of("replicas")));
    if let Some(field) = service.get("scale").filter(|_| scale.is_some() && replicas.is_some() && scale != replicas) {
        field.fail("`scale` and `deploy.replicas` differ; remove one of them");
    }
    let count = scale.or(replicas).unwrap_or(1);
    if let Some(field) = service.get("container_name").filter(|_| count > 1) {
        field.fail("several replicas cannot have the same container name; remove the key");
    }
    count
}
