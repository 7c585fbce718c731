//! `service_exit`: a service exits because a call has failed.

use super::Objection;
use crate::comparison::Comparison;
use crate::results::Rule;

/// A worker may rely on its restart policy, as long as nothing is lost.
pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let has_loss = run.claims_success() && (!run.missing_writes().is_empty() || run.failed_tests() > 0);
    let mut exits = run.record.exits.iter().map(|exit| (exit, run.record.names.of(exit.node)));
    let (exit, service) = exits.find(|(exit, service)| {
        (has_loss || !exit.is_restarted_worker) && !run.usual.exiting_services.contains(service)
    })?;
    let summary = format!("{service} {} when {}", exit.how, run.cause());
    let output = if exit.last_output.is_empty() { "none" } else { &exit.last_output };
    Some(Objection::new(Rule::ServiceExit, run, summary).variant(service.to_string()).line("output", output.to_owned()))
}
