//! What a client that is not answered has asked, and what it heard last.

use super::{Clients, Stage};
use seedstorm_base::digits::one_or_many;
use seedstorm_model::process::Process;
use seedstorm_model::workload::Workload;

impl<P: Process, W: Workload<P>> Clients<P, W> {
    /// Describes the operation that has waited longest, if any waits.
    pub(in crate::sim) fn oldest_request(&self) -> Option<String> {
        let open = self.list.iter().filter_map(|client| match &client.stage {
            Stage::Waiting(attempt) | Stage::BackingOff(attempt) => Some(attempt),
            Stage::Idle | Stage::Done => None,
        });
        let attempt = open.min_by_key(|attempt| attempt.place)?;
        let (asked, unanswered) = (attempt.requests, attempt.unsettled.min(attempt.requests));
        let (refused, times) = (asked - unanswered, one_or_many(asked.into(), "time", "times"));
        Some(format!(
            "{} {:?} was sent {asked} {times}, last to {}: {unanswered} without an answer, {refused} turned away",
            attempt.id, attempt.op, attempt.to
        ))
    }

    /// Says so if clients still wait for a final operation to succeed.
    pub(in crate::sim) fn unfinished_finale(&self) -> Option<String> {
        let is_unfinished = self.workload.has_finale() && self.clients_awaiting_core() > 0;
        is_unfinished.then(|| "clients still wait for a final operation to succeed".to_owned())
    }
}
