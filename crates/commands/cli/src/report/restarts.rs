//! The words of the warning about exits that a restart policy has followed with a restart.

use super::terminal::plural;
use seedstorm_campaign::campaign::RESTART_ADVICE;
use seedstorm_model::failure::{ExitReason, ServiceRestarts};

/// The first sentence. `runs` says in which runs the service has exited, and begins with a space unless it is empty.
pub(super) fn summary(service: &str, exits: u64, runs: &str) -> String {
    format!(
        "{service} exited {}{runs}, and its restart policy started it again; {RESTART_ADVICE}",
        plural(exits, "time")
    )
}

/// One reason with its message. `run` names the run of the first exit, like `runs` in [`summary`].
pub(super) fn reason(ExitReason { status, crash, message, at, exits }: &ExitReason, run: &str) -> String {
    let message = if message.is_empty() { "no message" } else { message };
    let status = status.with_crash(crash.as_ref());
    format!("{status}, {}, first at {at}{run}: {message}", plural(*exits, "time"))
}

/// Counts the exits that none of these reasons stands for, if there are any.
pub(super) fn others<'a>(exits: u64, reasons: impl Iterator<Item = &'a ExitReason>) -> Option<String> {
    let others = reasons.fold(exits, |rest, reason| rest.saturating_sub(reason.exits));
    (others > 0).then(|| format!("{} with other messages", plural(others, "more exit")))
}

/// The whole warning about a service in a single run.
pub fn of_run(ServiceRestarts { service, exits, reasons }: &ServiceRestarts) -> String {
    let listed = reasons.iter().map(|it| reason(it, "")).chain(others(*exits, reasons.iter()));
    format!("{}. It {}", summary(service, *exits, ""), listed.collect::<Vec<_>>().join("; "))
}

/// What a verdict ends with, if these services have exited so often.
pub(super) fn after_verdict<'a>(all: impl Iterator<Item = (&'a String, u64)>) -> String {
    let (mut services, exits): (Vec<&str>, Vec<u64>) = all.map(|(service, exits)| (service.as_str(), exits)).unzip();
    services.sort_unstable();
    services.dedup();
    let who = match services[..] {
        [] => return String::new(),
        [service] => service.to_owned(),
        _ => plural(services.len() as u64, "service"),
    };
    format!("; {who} exited and restarted {}", plural(exits.into_iter().fold(0, u64::saturating_add), "time"))
}
