//! Refuses faults and settings that cannot reach the nodes of a protocol.

use crate::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::{Fault, FaultKind};
use seedstorm_model::process::Damage;

/// `has` says whether the nodes of the protocol have a page cache, sockets, and supervised system calls.
pub(super) fn check(scenario: &Scenario, protocol: &str, has: [bool; 3]) -> Result<(), ScenarioError> {
    let [has_page_cache, has_sockets, has_supervisor] = has;
    if !has_supervisor {
        check_without_supervisor(scenario)?;
    }
    if !has_sockets && let Some(path) = scenario.faults.loopback_setting() {
        let message = format!("the nodes of {protocol} have no sockets; choose another shape than \"loopback\"");
        return Err(ScenarioError::new(format!("faults.{path}"), message));
    }
    let reaches = |kind: FaultKind| {
        (has_page_cache || !kind.needs_page_cache())
            && (has_sockets || !kind.needs_sockets())
            && (has_supervisor || !kind.needs_supervisor())
    };
    let refuse = |path: &str, what: &str| {
        let choices: Vec<&str> = FaultKind::ALL
            .iter()
            .filter(|&&kind| reaches(kind) && !kind.is_orchestrated())
            .map(|kind| kind.name())
            .collect();
        let message = format!(
            "{what} applies only to unmodified binaries and tokio services, not to the nodes of {protocol}; their \
             faults are {}",
            choices.join(", ")
        );
        Err(ScenarioError::new(path, message))
    };
    if scenario.disk.model.is_some() && !has_page_cache {
        let message = format!("the nodes of {protocol} write records and have no file system; remove this");
        return Err(ScenarioError::new("disk.model", message));
    }
    let also = scenario.faults.also.iter().enumerate().map(|(n, more)| (format!("faults.also[{n}]"), more));
    for (path, faults) in also.chain([("faults".to_owned(), &scenario.faults)]) {
        if let Some(kind) = faults.kinds().find(|&kind| !reaches(kind)) {
            return refuse(&format!("{path}.{kind}"), kind.name());
        }
        if !has_sockets && faults.upgrade.as_ref().is_some_and(|spec| spec.grace.is_some()) {
            return refuse(&format!("{path}.upgrade.grace"), "SIGTERM");
        }
        if !has_page_cache && faults.damage.as_ref().is_some_and(|spec| spec.what.contains(&Damage::Truncated)) {
            return refuse(&format!("{path}.damage.what"), "a truncated file");
        }
    }
    for (n, entry) in scenario.faults.timeline.iter().enumerate() {
        let what = match &entry.kind {
            Fault::GracefulUpgrade { .. } if !has_sockets => "SIGTERM",
            Fault::Damage { what: Damage::Truncated, .. } if !has_page_cache => "a truncated file",
            fault if !reaches(fault.kind()) => fault.kind().name(),
            _ => continue,
        };
        return refuse(&format!("faults.timeline[{n}].kind"), what);
    }
    Ok(())
}

pub(super) fn refuse_request_faults(scenario: &Scenario, protocol: &str) -> Result<(), ScenarioError> {
    let of_jitter = scenario.faults.timeline.iter().position(|entry| entry.test().is_some());
    let path = scenario.faults.triggers().first().map(|(path, _)| format!("faults.{path}.after.fact"));
    if let Some(path) = path.or(of_jitter.map(|n| format!("faults.timeline[{n}].kind.jitter.test"))) {
        let message = format!("a fault of {protocol} cannot wait for a test, a request or a service; use a fact");
        return Err(ScenarioError::new(path, message));
    }
    let mut kinds = scenario.faults.timeline.iter().map(|entry| entry.kind.kind()).enumerate();
    let Some((n, kind)) = kinds.find(|(_, kind)| kind.is_orchestrated()) else { return Ok(()) };
    let message = format!("{kind} applies only to unmodified binaries, not to the nodes of {protocol}; remove it");
    Err(ScenarioError::new(format!("faults.timeline[{n}].kind"), message))
}

fn check_without_supervisor(Scenario { faults, .. }: &Scenario) -> Result<(), ScenarioError> {
    if let Some((path, _)) = faults.anchors().first() {
        let message = "a fault can wait for a system call or a log line only in unmodified binaries and tokio \
                       services; wait for an event that the protocol reports instead";
        return Err(ScenarioError::new(format!("faults.{path}.after.fact"), message));
    }
    if faults.anchored.is_some() {
        return Err(ScenarioError::new(
            "faults.anchored",
            "faults begin at system calls and log lines only in unmodified binaries and tokio services; remove this",
        ));
    }
    match FaultKind::ALL.iter().find(|&&kind| kind.needs_supervisor() && faults.includes(kind)) {
        Some(kind) => Err(ScenarioError::new(
            "faults",
            format!("{kind} applies only to unmodified binaries and tokio services; remove it"),
        )),
        None => Ok(()),
    }
}
