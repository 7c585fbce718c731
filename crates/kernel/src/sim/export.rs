//! Exports the clients' operations as the events of a history.

use std::collections::BTreeSet;

use super::Sim;
use seedstorm_base::time::Time;
use seedstorm_history::operations::{Answer, Moment};
use seedstorm_history::{Event, HistoryOp, Kind, Value};
use seedstorm_model::process::Process;
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

/// No client has such a number.
const FIRST_EXTRA_PROCESS: u64 = 1 << 48;

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Returns the events of all clients so far. Operations of an operator appear as nemesis events, as in Jepsen,
    /// because they do not come from a client.
    #[must_use]
    pub fn history_events(&self) -> Vec<Event> {
        let history = &self.clients.history;
        // A node can be a client with several operations at once. A process of a history has only one.
        let (mut open, mut apart) = (BTreeSet::new(), BTreeSet::new());
        let event = |(line, moment): (u64, &Moment)| {
            let (Moment::Invoked(place) | Moment::Returned(place)) = *moment;
            let operation = &history.operations[place];
            let (at, kind, exported) = match (moment, operation.returned) {
                (Moment::Returned(_), Some((at, answer))) => {
                    let exported = W::to_history_op(&operation.op, operation.reply.as_ref());
                    (at, kind(answer, &exported), exported)
                }
                _ => (operation.invoked, Kind::Invoke, W::to_history_op(&operation.op, None)),
            };
            if kind == Kind::Invoke && !open.insert(operation.process) {
                apart.insert(place);
            } else if kind != Kind::Invoke && !apart.contains(&place) {
                open.remove(&operation.process);
            }
            let process = if apart.contains(&place) { FIRST_EXTRA_PROCESS + place as u64 } else { operation.process };
            let process = i64::try_from(process).unwrap_or(i64::MAX);
            let is_operator = exported.is_operator;
            let process = if is_operator { Value::Keyword("nemesis".into()) } else { Value::Int(process) };
            let kind = if is_operator { Kind::Info } else { kind };
            let HistoryOp { f, key, value, refused, .. } = exported;
            let time = i64::try_from(at.since(Time::ZERO).0).ok();
            Event { line, process, kind, f: f.into(), key, value, error: refused, time }
        };
        (1..).zip(&history.moments).map(event).collect()
    }
}

/// An operation that was answered with a refusal counts as failed.
fn kind(answer: Answer, exported: &HistoryOp) -> Kind {
    match answer {
        Answer::Ok if exported.refused.is_none() => Kind::Ok,
        Answer::Ok | Answer::Fail => Kind::Fail,
        Answer::Info => Kind::Info,
    }
}
