//! Pairs invocations with their completions.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::{Event, Kind, ReadError, Value};

/// One operation, with its invocation and its completion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The line of its invocation.
    pub line: u64,
    /// The line of its completion, if there is one.
    pub end: Option<u64>,
    /// The process that invoked it.
    pub process: Value,
    /// The name of its function.
    pub f: Arc<str>,
    /// The key that it works on, if the object has keys.
    pub key: Option<Value>,
    /// Its argument.
    pub input: Value,
    /// Its result; nil if there was no reply.
    pub output: Value,
    /// Whether it is known to have found another state than it expected: a `cas` that set nothing.
    pub is_refused: bool,
    /// Whether it certainly did not happen. This is set only if failed operations are [kept](FailMeaning::Marked).
    pub has_failed: bool,
    /// The index of its invocation among all events.
    pub invoked: u64,
    /// When it was invoked and completed, in nanoseconds on the recorder's clock.
    pub times: [Option<i64>; 2],
    /// The index of its return, if it is known that it took effect or was refused.
    pub returned: Option<u64>,
}

/// How to interpret a failed operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailMeaning {
    /// It certainly did not happen, and is left out.
    NotHappened,
    /// It certainly did not happen, but is kept and marked, because another operation may have observed its effect.
    Marked,
    /// A failed `cas` found another value than it expected, unless the event shows that there was no reply. The outcome
    /// of other failed operations is unknown.
    Observed,
    /// It may have happened, as one without a reply.
    Unknown,
}

/// Pairs the events of a history into operations, in the order of their invocations. Events of processes that are not
/// clients, such as Jepsen's nemesis, are left out.
///
/// # Errors
/// The first event that does not fit the events before it, or the first error of the events themselves.
pub fn pair(
    events: impl IntoIterator<Item = Result<Event, ReadError>>,
    failed: FailMeaning,
) -> Result<Vec<Operation>, ReadError> {
    let mut operations: Vec<Option<Operation>> = Vec::new();
    let mut open: BTreeMap<Value, usize> = BTreeMap::new();
    // Elle's short histories have only completions. What comes before what is then not known.
    let mut alone: Option<ReadError> = None;
    for (place, event) in events.into_iter().enumerate() {
        let event = event?;
        if !event.process.is_client() {
            continue;
        }
        let process = event.process.clone();
        let refuse = |message: String| ReadError { line: event.line, column: None, message };
        if event.kind == Kind::Invoke {
            if let Some(error) = alone {
                return Err(error);
            }
            if let Some(busy) = open.insert(process.clone(), operations.len()) {
                let line = operations[busy].as_ref().map_or(0, |operation| operation.line);
                return Err(refuse(format!("process {process} has not completed its operation of line {line}")));
            }
            operations.push(Some(invoked(event, place as u64)));
            continue;
        }
        let Some(known) = open.remove(&process) else {
            let error = refuse(format!("process {process} completes an operation that it did not invoke"));
            let is_first = operations.is_empty() || alone.is_some();
            if !is_first || !event.value.is_transaction() {
                return Err(error);
            }
            alone.get_or_insert(error);
            let mut operation = invoked(event.clone(), 0);
            let is_kept = apply_completion(&mut operation, event, place as u64 + 1, failed);
            operations.push(is_kept.then_some(operation));
            continue;
        };
        let is_kept = match &mut operations[known] {
            Some(operation) if operation.f != event.f => {
                let invoked = &operation.f;
                return Err(refuse(format!("process {process} invoked {invoked}, but completes {}", event.f)));
            }
            Some(operation) => apply_completion(operation, event, place as u64, failed),
            None => false,
        };
        if !is_kept {
            operations[known] = None;
        }
    }
    Ok(operations.into_iter().flatten().collect())
}

fn invoked(event: Event, place: u64) -> Operation {
    let Event { line, process, f, key, value, time, .. } = event;
    let output = Value::Nil;
    Operation {
        line,
        end: None,
        process,
        f,
        key,
        input: value,
        output,
        is_refused: false,
        has_failed: false,
        invoked: place,
        times: [time, None],
        returned: None,
    }
}

/// Adds the completion. Returns whether the operation is kept.
fn apply_completion(operation: &mut Operation, event: Event, place: u64, failed: FailMeaning) -> bool {
    operation.end = Some(event.line);
    operation.times[1] = event.time;
    match (event.kind, failed) {
        (Kind::Ok, _) => {
            operation.output = event.value;
            operation.returned = Some(place);
            true
        }
        (Kind::Fail, FailMeaning::NotHappened) => false,
        (Kind::Fail, FailMeaning::Marked) => {
            operation.has_failed = true;
            true
        }
        (Kind::Fail, FailMeaning::Observed) => {
            let is_answered = matches!(event.value, Value::List(_));
            if &*operation.f == "cas" && is_answered {
                operation.is_refused = true;
                operation.returned = Some(place);
            }
            true
        }
        (Kind::Invoke | Kind::Info, _) | (Kind::Fail, FailMeaning::Unknown) => true,
    }
}
