//! The client operations of a simulated run, with their invocations and returns.

use std::collections::BTreeSet;

use serde::Serialize;

use seedstorm_base::ids::OpId;
use seedstorm_base::time::Time;

use crate::{Event, HistoryOp, Kind, Value};

/// The operations with which seedstorm probes a store are those of the clients from this number on.
pub const FIRST_PROBE: u32 = 1_000_000;

/// No client has such a number.
const FIRST_EXTRA_PROCESS: u64 = 1 << 48;

/// The outcome of an operation, as its client knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// It took effect, and the client received the reply.
    Ok,
    /// It did not take effect and never will: every attempt was refused.
    Fail,
    /// The outcome is unknown: some attempt was never answered, and may take effect at any later time.
    Info,
}

/// One operation of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation<O, R> {
    /// Its identifier.
    pub id: OpId,
    /// The logical process that invoked it. After an operation with an unknown outcome, the client continues as another
    /// process.
    pub process: u64,
    /// What the client requested.
    pub op: O,
    /// When the first attempt was sent.
    pub invoked: Time,
    /// When it ended and how; `None` while it is open.
    pub returned: Option<(Time, Answer)>,
    /// The reply, if it ended with [`Answer::Ok`], or with an error that the workload keeps.
    pub reply: Option<R>,
}

/// All operations of a run, in the order of their invocations.
#[derive(Clone, Debug)]
pub struct History<O, R> {
    /// The operations.
    pub operations: Vec<Operation<O, R>>,
    /// Their invocations and returns, in the order in which they happened. Several may happen at one instant.
    pub moments: Vec<Moment>,
}

/// The invocation or the return of an operation, given by its index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// It was invoked.
    Invoked(usize),
    /// It ended.
    Returned(usize),
}

impl<O, R> Default for History<O, R> {
    fn default() -> Self {
        Self { operations: Vec::new(), moments: Vec::new() }
    }
}

impl<O, R> History<O, R> {
    /// Adds an operation that begins, and returns its index.
    pub fn invoke(&mut self, operation: Operation<O, R>) -> usize {
        let place = self.operations.len();
        self.moments.push(Moment::Invoked(place));
        self.operations.push(operation);
        place
    }

    /// Records that the operation with this index ended.
    pub fn close(&mut self, place: usize, now: Time, answer: Answer, reply: Option<R>) {
        self.moments.push(Moment::Returned(place));
        let operation = &mut self.operations[place];
        operation.returned = Some((now, answer));
        operation.reply = reply;
    }

    /// The operation that the event in this line of [`events`](Self::events) belongs to.
    #[must_use]
    pub fn in_line(&self, line: u64) -> Option<&Operation<O, R>> {
        let (Moment::Invoked(place) | Moment::Returned(place)) = *self.moments.get(line.checked_sub(1)? as usize)?;
        self.operations.get(place)
    }

    /// An event for each moment. `export` translates an operation, with its reply once it has ended.
    pub fn events(&self, export: &dyn Fn(&O, Option<&R>) -> HistoryOp) -> Vec<Event> {
        // A node can be a client with several operations at once. A process of a history has only one.
        let (mut open, mut apart) = (BTreeSet::new(), BTreeSet::new());
        let event = |(line, moment): (u64, &Moment)| {
            let (Moment::Invoked(place) | Moment::Returned(place)) = *moment;
            let operation = &self.operations[place];
            let (at, kind, exported) = match (moment, operation.returned) {
                (Moment::Returned(_), Some((at, answer))) => {
                    let exported = export(&operation.op, operation.reply.as_ref());
                    (at, kind(answer, &exported), exported)
                }
                _ => (operation.invoked, Kind::Invoke, export(&operation.op, None)),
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
        (1..).zip(&self.moments).map(event).collect()
    }

    /// Number of operations with this outcome; open ones count as [`Answer::Info`].
    #[must_use]
    pub fn count(&self, answer: Answer) -> usize {
        let of = |operation: &Operation<O, R>| operation.returned.map_or(Answer::Info, |(_, answer)| answer);
        self.operations.iter().filter(|operation| of(operation) == answer).count()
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
