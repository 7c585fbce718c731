//! Judges the history of a queue, a lock or a counter, by the rules for recorded histories.

mod evidence;
#[cfg(test)]
mod tests;

use seedstorm_base::time::Time;
use seedstorm_history::checker::{
    self, DUPLICATE, FailMeaning, Initial, Operation, REORDERED, UNEXPECTED, WRONG_POSITION, Workload,
};
use seedstorm_history::operations::{FIRST_PROBE, History};
use seedstorm_history::{ReadError, Value};
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_model::property::Evaluation;
use seedstorm_model::protocol::ParamError;

use crate::call::{Call, history_op};
use crate::judge::excerpt;
use crate::object::{ACQUIRE, ADD, DEQUEUE, DRAIN, ENQUEUE};
use crate::params::{Object, Params, Promise};

/// A run without a violation counts as a pass only with this many deliveries, grants or additions.
const ENOUGH: usize = 5;

/// An object with what it promises.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ObjectPromise {
    pub(crate) object: Object,
    promises: checker::Promises,
    is_fenced: bool,
}

impl ObjectPromise {
    /// Checks the settings that concern objects, and returns the one that they state.
    pub(crate) fn of(params: &Params) -> Result<Option<Self>, ParamError> {
        let (object, promise) = (params.kind.object(), &params.promise);
        let has_model = params.model.is_some() && !params.operations.is_empty();
        if params.lease.is_some_and(|lease| lease.0 == 0) {
            return Err(ParamError::new("lease", "the time must be longer than zero"));
        }
        if params.lease.is_some() && object != Some(Object::Lock) && !has_model {
            return Err(ParamError::new("lease", r#"only a lock has a lease; write "kind": "lock", or remove this"#));
        }
        if !has_model || promise.check(Some(Object::Queue)).is_err() {
            promise.check(object).map_err(|why| ParamError::new("promise", why))?;
        }
        let Some(object) = object else { return Ok(None) };
        let others = [
            ("operations", !params.operations.is_empty()),
            ("transactions", params.transactions.is_some()),
            ("model", params.model.is_some()),
        ];
        if let Some((field, _)) = others.into_iter().find(|(_, is_set)| *is_set) {
            let message = format!("the kind {:?} has operations and rules of its own; remove this", object.name());
            return Err(ParamError::new(field, message));
        }
        let (exactly_once, ordered) = (promise.has(Promise::ExactlyOnce), promise.has(Promise::Ordered));
        let promises = checker::Promises { exactly_once, ordered, lease: params.lease };
        Ok(Some(Self { object, promises, is_fenced: promise.has(Promise::Fenced) }))
    }
}

/// The history of a run, also as the checkers have it.
struct Record<'a> {
    history: &'a History<Op, Reply>,
    operations: Vec<Operation>,
}

/// The clients have checked the form of each result, so only a script can get here.
fn refuse(error: &ReadError) -> ! {
    give_up(ScenarioError::new("workload", format!("the history cannot be checked: {}", excerpt(&error.message))))
}

impl<'a> Record<'a> {
    /// Returns `None` if the history has only probes, as that of a trial run.
    fn of(history: &'a History<Op, Reply>, failed: FailMeaning) -> Option<Self> {
        history.operations.iter().find(|operation| operation.id.client.0 < FIRST_PROBE)?;
        let operations = checker::pair(history.events(&history_op).into_iter().map(Ok), failed);
        Some(Self { history, operations: operations.unwrap_or_else(|error| refuse(&error)) })
    }

    /// The verdict without an anomaly. Probes and final operations would make any run look busy, except for a drain.
    fn pass(&self, object: Object) -> Evaluation {
        let counts = |operation: &&Operation| {
            let Some(run) = self.history.in_line(operation.line) else { return false };
            let is_useful = match object {
                Object::Queue => &*operation.f == DEQUEUE && operation.output != Value::Nil,
                Object::Lock => &*operation.f == ACQUIRE && !Call::of(&run.op).is_final,
                Object::Counter => &*operation.f == ADD,
            };
            is_useful && operation.returned.is_some() && run.id.client.0 < FIRST_PROBE
        };
        if self.operations.iter().filter(counts).count() >= ENOUGH { Evaluation::Held } else { Evaluation::Skip }
    }
}

/// Checks that a drained queue has delivered each acknowledged message. `notes` gets what the verdict leaves open.
pub(crate) fn check_drain(now: Time, history: &History<Op, Reply>, notes: &mut Vec<String>) -> (Time, Evaluation) {
    let Some(mut record) = Record::of(history, FailMeaning::NotHappened) else { return (now, Evaluation::Skip) };
    let drain = record.operations.iter().rfind(|it| &*it.f == DRAIN && it.returned.is_some());
    let Some(drained) = drain.map(|drain| drain.invoked) else { return (now, Evaluation::Skip) };
    // Nobody waits for the messages of later probes.
    for enqueue in record.operations.iter_mut().filter(|it| &*it.f == ENQUEUE && it.returned > Some(drained)) {
        enqueue.returned = None;
    }
    if let Some(loss) = checker::lost_messages(&record.operations).unwrap_or_else(|error| refuse(&error)) {
        return record.loss(&loss);
    }
    let caveat = Workload::TotalQueue.caveat(&Initial::default(), &record.operations);
    let caveat = caveat.unwrap_or_else(|error| refuse(&error));
    let is_vacuous = caveat.as_ref().is_some_and(|caveat| caveat.is_vacuous);
    *notes = Vec::from_iter(caveat.map(|caveat| caveat.text));
    (now, if is_vacuous { Evaluation::Skip } else { record.pass(Object::Queue) })
}

/// What one property looks for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Rule {
    NoInventedMessages,
    ExactlyOnce,
    Ordered,
    Positions,
    Exclusive,
    Fenced,
    CounterBounds,
}

impl Rule {
    pub(crate) fn applies(self, ObjectPromise { object, promises, is_fenced }: ObjectPromise) -> bool {
        match self {
            Self::NoInventedMessages | Self::Positions => object == Object::Queue,
            Self::ExactlyOnce => promises.exactly_once,
            Self::Ordered => promises.ordered,
            Self::Exclusive => object == Object::Lock && (!is_fenced || promises.lease.is_some()),
            Self::Fenced => is_fenced,
            Self::CounterBounds => object == Object::Counter,
        }
    }

    /// The model that finds its violations, and the name of their anomaly unless any counts.
    const fn model(self) -> (Workload, Option<&'static str>) {
        match self {
            Self::NoInventedMessages => (Workload::TotalQueue, Some(UNEXPECTED)),
            Self::ExactlyOnce => (Workload::TotalQueue, Some(DUPLICATE)),
            Self::Ordered => (Workload::TotalQueue, Some(REORDERED)),
            Self::Positions => (Workload::TotalQueue, Some(WRONG_POSITION)),
            Self::Exclusive => (Workload::Lock, None),
            Self::Fenced => (Workload::FencedLock, None),
            Self::CounterBounds => (Workload::BoundedCounter, None),
        }
    }

    pub(crate) fn check(self, promise: ObjectPromise, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        let failed = if self == Self::CounterBounds { FailMeaning::NotHappened } else { FailMeaning::Marked };
        let Some(record) = Record::of(history, failed) else { return (now, Evaluation::Skip) };
        let (model, name) = self.model();
        let anomalies = model.check_with(promise.promises, &Initial::default(), &record.operations);
        let anomalies = anomalies.unwrap_or_else(|error| refuse(&error));
        if let Some(anomaly) = anomalies.iter().find(|anomaly| name.is_none_or(|name| name == anomaly.name)) {
            return record.violation(self, anomaly, promise.promises.lease);
        }
        let has_positions = || record.operations.iter().any(|it| checker::message_in(&it.output).1.is_some());
        (now, if self == Self::Positions && !has_positions() { Evaluation::Skip } else { record.pass(promise.object) })
    }
}
