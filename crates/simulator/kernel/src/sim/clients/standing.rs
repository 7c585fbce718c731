//! What a client that is not answered has asked, and what it heard last.

use super::{Attempt, Clients, Stage};
use seedstorm_base::digits::one_or_many;
use seedstorm_history::operations::Answer;
use seedstorm_model::process::Process;
use seedstorm_model::workload::Workload;

impl<P: Process, W: Workload<P>> Clients<P, W> {
    /// Describes what keeps the clients from getting their answers, if anything does.
    pub(in crate::sim) fn obstacle(&self) -> Option<String> {
        let open = self.list.iter().filter_map(|client| match &client.stage {
            Stage::Waiting(attempt) | Stage::BackingOff(attempt) => Some(attempt),
            Stage::Idle | Stage::Done => None,
        });
        match open.min_by_key(|attempt| attempt.place) {
            // If each operation is refused at once, the open one has only just been sent.
            Some(attempt) if attempt.requests == 1 && !self.workload.has_finale() => {
                self.last_failure(Answer::Fail, "was refused").or_else(|| Some(Self::describe(attempt)))
            }
            Some(attempt) => Some(Self::describe(attempt)),
            None => self
                .unfinished_finale()
                .or_else(|| self.last_failure(Answer::Fail, "was refused"))
                .or_else(|| self.last_failure(Answer::Info, "has an unknown outcome")),
        }
    }

    /// Describes the latest operation that has ended, if it has this answer and clients still need a better one.
    fn last_failure(&self, wanted: Answer, how: &str) -> Option<String> {
        let (operation, (_, answer)) = self.history.operations.iter().rev().find_map(|it| Some((it, it.returned?)))?;
        (answer == wanted && self.clients_awaiting_core() > 0).then(|| {
            format!("clients still get no result: the latest operation, {} {:?}, {how}", operation.id, operation.op)
        })
    }

    fn describe(attempt: &Attempt<P>) -> String {
        let (asked, unanswered) = (attempt.requests, attempt.unsettled.min(attempt.requests));
        let (refused, times) = (asked - unanswered, one_or_many(asked.into(), "time", "times"));
        format!(
            "{} {:?} was sent {asked} {times}, last to {}: {unanswered} without an answer, {refused} turned away",
            attempt.id, attempt.op, attempt.to
        )
    }

    /// Says so if clients still wait for a final operation to succeed.
    pub(in crate::sim) fn unfinished_finale(&self) -> Option<String> {
        let is_unfinished = self.workload.has_finale() && self.clients_awaiting_core() > 0;
        is_unfinished.then(|| "clients still wait for a final operation to succeed".to_owned())
    }
}
