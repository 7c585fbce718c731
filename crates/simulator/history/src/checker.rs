//! Checks recorded histories: pairs events into operations, interprets these as operations of a
//! [model](super::linearizability), and checks each key by itself.

mod anomaly;
mod begun;
mod consistency;
mod initial;
mod interpret;
mod level;
mod list_append;
mod list_order;
mod lost_commit;
mod lost_update;
mod ordering;
mod own_writes;
mod pairing;
mod registers;
mod shape;
mod table;
mod touch;
mod view;
mod workload;
mod write_cycle;

use std::fmt;
use std::str::FromStr;
use std::sync::atomic::Ordering;

use super::linearizability::{Call, Interner, Limits, SearchStats, Verdict, check, check_unpruned};
use super::{ReadError, Value};
pub use anomaly::Anomaly;
pub(crate) use begun::{Begin, Begun, with_model};
pub use consistency::{Consistency, check_consistency_from};
pub use initial::Initial;
pub use interpret::FromHistory;
pub(crate) use level::Precedence;
pub use level::{Level, TransactionCheck, Transactions};
pub use list_append::{ListAppendResult, LocalAnomaly, list_append, list_append_at};
pub use lost_commit::{LOST_COMMIT, lost_commit};
pub use pairing::{FailMeaning, Operation, pair};
use seedstorm_base::suggest::unknown_name;
pub use shape::{Shape, normalise, with_plain_values};
pub use table::Table;
pub(crate) use touch::failed_source;
pub use view::{AnomalyView, Arrow, Party};
pub(crate) use workload::FINAL_READ;
pub use workload::{
    Caveat, DUPLICATE, Loss, Promises, REORDERED, REPLACED, UNEXPECTED, WRONG_POSITION, Workload, lost_messages,
    message_in, stability_times,
};

/// The name of a value in a table of all values with their names.
fn name_in<T: Copy + PartialEq>(all: &[(&'static str, T)], value: T) -> &'static str {
    all.iter().find(|(_, known)| *known == value).map_or("", |(name, _)| name)
}

/// The kind of object that the clients used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObjectModel {
    /// One register, or one for each key: `read`, `write`, `cas`.
    Register,
    /// Strings by key: `get`, `put`, `append`, `cas`.
    Text,
    /// Several registers at once: `txn` with reads and writes.
    Registers,
    /// `acquire`, `release`.
    Mutex,
    /// `add`, `remove`, and `read` of all elements.
    Set,
    /// `enqueue`, `dequeue`.
    Queue,
    /// `add`, and `read` of the sum.
    Counter,
}

impl ObjectModel {
    /// All kinds, by name.
    pub const ALL: [(&'static str, Self); 7] = [
        ("register", Self::Register),
        ("kv", Self::Text),
        ("multi-register", Self::Registers),
        ("mutex", Self::Mutex),
        ("set", Self::Set),
        ("queue", Self::Queue),
        ("counter", Self::Counter),
    ];

    /// The names of its operations.
    #[must_use]
    pub const fn functions(self) -> &'static [&'static str] {
        match self {
            Self::Register => &["read", "write", "cas"],
            Self::Text => &["get", "put", "append", "cas"],
            Self::Registers => &["txn"],
            Self::Mutex => &["acquire", "release"],
            Self::Set => &["add", "remove", "read"],
            Self::Queue => &["enqueue", "dequeue"],
            Self::Counter => &["add", "read"],
        }
    }

    /// Detects the kind from the names of the operations. [`HistoryModel::of`] also detects lists. The names of a set
    /// and a counter may be the same; it is a counter if a read returned a number.
    #[must_use]
    pub fn of(operations: &[Operation]) -> Option<Self> {
        let is_sum = |operation: &Operation| &*operation.f == "read" && matches!(operation.output, Value::Int(_));
        let is_of = |kind: Self| {
            let names = kind.functions();
            operations.iter().all(|operation| names.contains(&&*operation.f))
                && (kind != Self::Counter || operations.iter().any(is_sum))
        };
        [Self::Register, Self::Text, Self::Registers, Self::Mutex, Self::Queue, Self::Counter, Self::Set]
            .into_iter()
            .find(|&kind| is_of(kind))
    }
}

impl fmt::Display for ObjectModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(name_in(&Self::ALL, *self))
    }
}

/// What the clients used, and therefore what their history is checked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HistoryModel {
    /// Objects: the history is checked for linearizability.
    Objects(ObjectModel),
    /// Lists that transactions (`txn`) append to and read: the transactions are checked for serializability. See
    /// [`list_append()`].
    Lists,
    /// Registers that transactions (`txn`) read and write: as [`Lists`](Self::Lists), but without a known order of
    /// versions. See [`Transactions`].
    Registers,
    /// A workload whose history is judged as a whole.
    Workload(Workload),
}

impl HistoryModel {
    /// The name of [`HistoryModel::Lists`].
    const LISTS: &'static str = "list-append";
    /// The name of [`HistoryModel::Registers`].
    const REGISTERS: &'static str = "rw-register";

    /// All models by name, each with the names of its operations.
    pub fn all() -> impl Iterator<Item = (&'static str, &'static [&'static str])> {
        let objects = ObjectModel::ALL.iter().map(|&(name, kind)| (name, kind.functions()));
        let workloads = Workload::ALL.iter().map(|&(name, workload)| (name, workload.functions()));
        objects.chain([(Self::LISTS, &["txn"] as &[_]), (Self::REGISTERS, &["txn"])]).chain(workloads)
    }

    /// Detects the model from the names of the operations and, for transactions, from their steps.
    #[must_use]
    pub fn of(operations: &[Operation]) -> Option<Self> {
        if list_append::is_list_append(operations) {
            Some(Self::Lists)
        } else {
            let object = ObjectModel::of(operations).map(Self::Objects);
            object.or_else(|| Workload::of(operations).map(Self::Workload))
        }
    }
}

impl fmt::Display for HistoryModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Objects(kind) => kind.fmt(f),
            Self::Lists => f.write_str(Self::LISTS),
            Self::Registers => f.write_str(Self::REGISTERS),
            Self::Workload(workload) => f.write_str(name_in(&Workload::ALL, *workload)),
        }
    }
}

impl FromStr for HistoryModel {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some(found) = [Self::Lists, Self::Registers].into_iter().find(|model| model.to_string() == text) {
            return Ok(found);
        }
        // Knossos calls a register with compare-and-set so.
        let text = if text == "cas-register" { "register" } else { text };
        let kind = ObjectModel::ALL.iter().find(|(name, _)| *name == text).map(|&(_, kind)| Self::Objects(kind));
        let workload = Workload::ALL.iter().find(|(name, _)| *name == text).map(|&(_, known)| Self::Workload(known));
        let names = || Self::all().map(|(name, _)| name);
        kind.or(workload).ok_or_else(|| unknown_name(&format!("there is no model {text:?}"), text, names()))
    }
}

/// The result of a check.
#[derive(Clone, Debug)]
pub struct CheckResult {
    /// The verdict on all keys together: not linearizable if one key is not, otherwise unknown if one key is.
    pub verdict: Verdict,
    /// The key that is not linearizable, or else the first key with an unknown verdict. `None` if there is no such key,
    /// or if the object has no keys.
    pub key: Option<Value>,
    /// The operations on that key, as indices into the history. The calls in `verdict` are positions in this list.
    pub calls: Vec<usize>,
    /// Number of keys.
    pub keys: usize,
    /// The effort of the search.
    pub cost: SearchStats,
}

/// Checks operations against a model. Registers hold nil at first, but for several that change together, reads show
/// what they held.
///
/// # Errors
/// If the model does not have one of the operations.
pub fn check_history(
    kind: ObjectModel,
    operations: &[Operation],
    limits: Limits<'_>,
) -> Result<CheckResult, ReadError> {
    let initial = match kind {
        ObjectModel::Registers => Initial::shown(HistoryModel::Objects(kind), operations, true),
        _ => Initial::default(),
    };
    check_objects(&initial, kind, operations, limits)
}

/// Checks operations against a model, given what each object held at first.
///
/// # Errors
/// If the model does not have one of the operations, or cannot hold a first value.
pub fn check_objects(
    initial: &Initial,
    kind: ObjectModel,
    operations: &[Operation],
    limits: Limits<'_>,
) -> Result<CheckResult, ReadError> {
    with_model!(kind, M => check_by_key::<M>(initial, operations, limits, check))
}

/// As [`check_objects`], but the search tries every operation with an unknown outcome at every point.
pub(crate) fn check_objects_unpruned(
    initial: &Initial,
    kind: ObjectModel,
    operations: &[Operation],
    limits: Limits<'_>,
) -> Result<CheckResult, ReadError> {
    with_model!(kind, M => check_by_key::<M>(initial, operations, limits, check_unpruned))
}

/// A search over the calls on one key.
type KeyCheck<M, O> = fn(&Begun<M>, &[Call<O>], Limits<'_>) -> (Verdict, SearchStats);

/// Maximum number of steps per key in the first pass over all keys.
const FIRST_PASS_STEPS: u64 = 1 << 16;

/// The calls on one key, with the indices of their operations.
pub(crate) struct Partition<'a, O> {
    pub(crate) key: &'a Option<Value>,
    pub(crate) places: Vec<usize>,
    pub(crate) calls: Vec<Call<O>>,
}

/// Groups the operations by key, interpreted by the model. Keys are in order of first use.
pub(crate) fn partition_by_key<M: Begin>(operations: &[Operation]) -> Result<Vec<Partition<'_, M::Op>>, ReadError> {
    let model = M::begin(&Initial::default(), None)?;
    let mut parts: Vec<Partition<'_, M::Op>> = Vec::new();
    let mut keys = Interner::with_capacity(0);
    for (place, operation) in operations.iter().enumerate() {
        let Some(op) = model.interpret(operation)? else { continue };
        let key = keys.intern(&operation.key) as usize;
        if key == parts.len() {
            parts.push(Partition { key: &operation.key, places: Vec::new(), calls: Vec::new() });
        }
        parts[key].places.push(place);
        parts[key].calls.push(Call { op, invoked: operation.invoked, returned: operation.returned });
    }
    Ok(parts)
}

fn check_by_key<M: Begin>(
    initial: &Initial,
    operations: &[Operation],
    limits: Limits<'_>,
    check: KeyCheck<M, M::Op>,
) -> Result<CheckResult, ReadError> {
    let mut left = partition_by_key::<M>(operations)?;
    let mut result = CheckResult {
        verdict: Verdict::Linearizable,
        key: None,
        calls: Vec::new(),
        keys: left.len(),
        cost: SearchStats::default(),
    };
    // A first pass with few steps finds simple violations before a hard key uses up the limits.
    for steps in [limits.steps.min(FIRST_PASS_STEPS), limits.steps] {
        let mut hard = Vec::new();
        for part in left {
            if limits.stop.is_some_and(|stop| stop.load(Ordering::Relaxed)) {
                hard.push(part);
                continue;
            }
            let model = M::begin(initial, part.key.as_ref())?;
            let (verdict, cost) = check(&model, &part.calls, Limits { steps, ..limits });
            result.cost.steps += cost.steps;
            result.cost.configurations += cost.configurations;
            result.cost.bytes = result.cost.bytes.max(cost.bytes);
            match verdict {
                Verdict::Linearizable => {}
                Verdict::Illegal(_) => {
                    return Ok(CheckResult { verdict, key: part.key.clone(), calls: part.places, ..result });
                }
                Verdict::Unknown => hard.push(part),
            }
        }
        left = hard;
    }
    if let Some(part) = left.into_iter().next() {
        result = CheckResult { verdict: Verdict::Unknown, key: part.key.clone(), calls: part.places, ..result };
    }
    Ok(result)
}

#[cfg(test)]
mod tests;
