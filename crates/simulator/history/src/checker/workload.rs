//! Workloads of Jepsen whose histories are judged as a whole, by sums and by what is missing.

mod counter;
mod deliveries;
mod eventual;
mod kafka;
mod lock;
mod queue;
mod revisions;
mod set_full;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::time::Span;

use super::Anomaly;
use super::interpret::parse_steps;
use super::{HistoryModel, Initial, ObjectModel, Operation};
use crate::linearizability::models::Micro;
use crate::{ReadError, Value};
pub(crate) use counter::FINAL_READ;
pub use deliveries::{DUPLICATE, REORDERED, WRONG_POSITION};
pub use lock::REPLACED;
pub use queue::{Caveat, Loss, UNEXPECTED, lost_messages, message_in};
pub use set_full::stability_times;

/// What a queue or a lock promises, beyond what its model always checks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Promises {
    /// A queue delivers no message twice.
    pub exactly_once: bool,
    /// A queue delivers its messages in the order of their enqueues.
    pub ordered: bool,
    /// A client may rely on a lock only for this long after it has asked for it.
    pub lease: Option<Span>,
}

impl Promises {
    /// The model that checks these promises for the operations of another.
    ///
    /// # Errors
    /// They do not fit that model.
    pub fn model_for(self, model: HistoryModel) -> Result<HistoryModel, String> {
        use HistoryModel::{Objects, Workload as Whole};
        match (model, self.exactly_once || self.ordered, self.lease.is_some()) {
            (_, false, false) => Ok(model),
            (Objects(ObjectModel::Queue) | Whole(Workload::TotalQueue), _, false) => Ok(Whole(Workload::TotalQueue)),
            (Objects(ObjectModel::Mutex) | Whole(Workload::Lock), false, _) => Ok(Whole(Workload::Lock)),
            _ => Err(format!(
                "the promises do not fit the model {model}: exactly-once and ordered are for total-queue, and a lease \
                 is for lock"
            )),
        }
    }
}

/// A workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Workload {
    /// `transfer` between accounts, and `read` of all balances.
    Bank,
    /// `enqueue`, `dequeue`, and `drain`, which returns what is left.
    TotalQueue,
    /// `generate`, which returns an identifier.
    UniqueIds,
    /// `add`, and `read` of all elements, which may see an element late but must not lose it.
    SetFull,
    /// `inc` and `read` of a number that only grows.
    Monotonic,
    /// `txn`: some write one register each, others read several at once. No two reads may see two writes in opposite
    /// orders.
    LongFork,
    /// `acquire`, which returns a fencing token, and `release`.
    FencedLock,
    /// `broadcast` of messages, and `read` of all that a node has; judged as [`SetFull`](Self::SetFull).
    Broadcast,
    /// `add`, and `read` of a sum that need not be right until the end, when it is a `final-read`.
    FinalCounter,
    /// `send` to logs and `poll` from them, as in Maelstrom.
    Kafka,
    /// `propose`, which returns the value that was chosen.
    Consensus,
    /// Registers and counters whose reads may be late: `read`, `write`, `add`.
    Eventual,
    /// `transact` on a store that numbers its changes, as etcd does.
    Revisions,
    /// `add`, and `read` of a sum that lies between the acknowledged and the attempted additions.
    BoundedCounter,
    /// `acquire` and `release` of a lock that no two clients hold at once.
    Lock,
}

impl Workload {
    /// All workloads, by name.
    pub const ALL: [(&'static str, Self); 16] = [
        ("bank", Self::Bank),
        ("total-queue", Self::TotalQueue),
        ("unique-ids", Self::UniqueIds),
        ("set-full", Self::SetFull),
        ("monotonic", Self::Monotonic),
        ("long-fork", Self::LongFork),
        ("fenced-lock", Self::FencedLock),
        ("broadcast", Self::Broadcast),
        ("pn-counter", Self::FinalCounter),
        ("g-counter", Self::FinalCounter),
        ("kafka", Self::Kafka),
        ("consensus", Self::Consensus),
        ("eventual", Self::Eventual),
        ("revisions", Self::Revisions),
        ("bounded-counter", Self::BoundedCounter),
        ("lock", Self::Lock),
    ];

    /// The names of its operations.
    #[must_use]
    pub const fn functions(self) -> &'static [&'static str] {
        match self {
            Self::Bank => &["transfer", "read"],
            Self::TotalQueue => &["enqueue", "dequeue", "drain"],
            Self::UniqueIds => &["generate"],
            Self::SetFull | Self::BoundedCounter => &["add", "read"],
            Self::Monotonic => &["inc", "read"],
            Self::LongFork => &["txn"],
            Self::FencedLock | Self::Lock => &["acquire", "release"],
            Self::Broadcast => &["broadcast", "read"],
            Self::FinalCounter => &["add", "read", FINAL_READ],
            Self::Kafka => &["send", "poll", "txn", "assign", "subscribe", "crash", "debug-topic-partitions"],
            Self::Consensus => &["propose"],
            Self::Eventual => &["read", "write", "add", "leave"],
            Self::Revisions => &["transact", "ask"],
        }
    }

    /// The operations that show it if no object fits. Without any, the workload must be named.
    const fn own_functions(self) -> &'static [&'static str] {
        match self {
            Self::Bank => &["transfer"],
            Self::TotalQueue => &["drain"],
            Self::UniqueIds => &["generate"],
            Self::Monotonic => &["inc"],
            Self::Broadcast => &["broadcast"],
            Self::Kafka => &["send", "poll", "assign"],
            Self::Consensus => &["propose"],
            Self::Eventual => &["write", "leave"],
            Self::Revisions => &["transact"],
            Self::SetFull
            | Self::LongFork
            | Self::FencedLock
            | Self::FinalCounter
            | Self::BoundedCounter
            | Self::Lock => &[],
        }
    }

    /// Detects the workload from the names of the operations.
    #[must_use]
    pub fn of(operations: &[Operation]) -> Option<Self> {
        let is_of = |workload: &Self| {
            let names = workload.functions();
            operations.iter().all(|operation| names.contains(&&*operation.f))
                && operations.iter().any(|operation| workload.own_functions().contains(&&*operation.f))
                && (*workload != Self::Eventual || eventual::is_mixed(operations))
        };
        Self::ALL.into_iter().map(|(_, workload)| workload).find(is_of)
    }

    /// The operations whose answers can be wrong.
    #[must_use]
    pub const fn judged_by(self) -> &'static [&'static str] {
        match self {
            Self::Bank | Self::SetFull | Self::Broadcast | Self::Eventual | Self::BoundedCounter => &["read"],
            Self::FinalCounter => &[FINAL_READ],
            Self::Kafka => &["send", "poll", "txn"],
            Self::Revisions => &["transact"],
            Self::TotalQueue => &["dequeue", "drain"],
            _ => self.functions(),
        }
    }

    /// What a history without anomalies leaves open. If that may hide a loss, it limits the [promise](Self::promise).
    ///
    /// # Errors
    /// As those of [`check_from`](Self::check_from).
    pub fn caveat(self, initial: &Initial, operations: &[Operation]) -> Result<Option<Caveat>, ReadError> {
        if self == Self::TotalQueue { queue::caveat(initial, operations) } else { Ok(None) }
    }

    /// What a history shows in which nothing is wrong.
    #[must_use]
    pub fn promise(self, operations: &[Operation]) -> &'static str {
        match self {
            Self::Bank => "no read saw a wrong total or a negative balance",
            Self::TotalQueue => queue::promise(operations),
            Self::UniqueIds => "no identifier was given twice",
            Self::SetFull => "no acknowledged element was lost",
            Self::Monotonic => "no client saw the number go back",
            Self::LongFork => "all reads agree on the order of the writes",
            Self::FencedLock => "later holders have larger tokens",
            Self::Lock => "no two clients held the lock at once",
            Self::Broadcast => "no acknowledged message was lost",
            Self::FinalCounter => "each final read has the sum of all additions",
            Self::BoundedCounter => "each read lies between the acknowledged and the attempted additions",
            Self::Kafka => "no message was lost, skipped, duplicated or out of order",
            Self::Consensus => "all clients learned the same value",
            Self::Eventual => "reads show only what was written or added, though perhaps late",
            Self::Revisions => "revisions follow real time, and no read misses an acknowledged write",
        }
    }

    /// Returns what is wrong, one anomaly of each kind. Each key is judged by itself.
    ///
    /// # Errors
    /// If the workload does not have one of the operations.
    pub fn check(self, operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
        self.check_from(&Initial::default(), operations)
    }

    /// Whether it makes a difference what was there at first.
    #[must_use]
    pub const fn has_first_value(self) -> bool {
        matches!(
            self,
            Self::Bank
                | Self::TotalQueue
                | Self::SetFull
                | Self::Broadcast
                | Self::FinalCounter
                | Self::Eventual
                | Self::BoundedCounter
        )
    }

    /// Whether its history must include the failed operations.
    pub(crate) const fn needs_failed(self, promises: Promises) -> bool {
        matches!(self, Self::Kafka | Self::Lock) || promises.ordered
    }

    /// As [`check`](Self::check), given what was there at first. Only queues, locks and [`Kafka`](Self::Kafka) take
    /// failed operations.
    ///
    /// # Errors
    /// If the workload does not have one of the operations, or cannot hold a first value.
    pub fn check_from(self, initial: &Initial, operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
        self.check_with(Promises::default(), initial, operations)
    }

    /// As [`check_from`](Self::check_from), with further promises.
    ///
    /// # Errors
    /// The same, or a lease is promised and the operations have no times.
    pub fn check_with(
        self,
        promises: Promises,
        initial: &Initial,
        operations: &[Operation],
    ) -> Result<Vec<Anomaly>, ReadError> {
        if let Some(other) = operations.iter().find(|operation| !self.functions().contains(&&*operation.f)) {
            return Err(refuse(other, &self.functions().join(", ")));
        }
        let mut found: BTreeMap<&str, Anomaly> = BTreeMap::new();
        for (places, of_key) in by_key(operations) {
            for mut anomaly in self.check_key(promises, initial, &of_key)? {
                anomaly.who.iter_mut().for_each(|place| *place = places[*place]);
                if let Some(key) = of_key.first().and_then(|operation| operation.key.as_ref()) {
                    anomaly.sentences.iter_mut().for_each(|sentence| *sentence = format!("key {key}: {sentence}"));
                }
                found.entry(anomaly.name).or_insert(anomaly);
            }
        }
        Ok(found.into_values().collect())
    }

    fn check_key(
        self,
        promises: Promises,
        initial: &Initial,
        operations: &[Operation],
    ) -> Result<Vec<Anomaly>, ReadError> {
        let key = operations.first().and_then(|operation| operation.key.as_ref());
        match self {
            Self::Bank => bank(initial, operations),
            Self::TotalQueue => queue::total_queue(promises, initial.elements(key)?, operations),
            Self::UniqueIds => Ok(unique_ids(operations)),
            Self::SetFull | Self::Broadcast => {
                set_full::set_full(initial.elements(key)?, operations).map(|(anomalies, _)| anomalies)
            }
            Self::FinalCounter => counter::final_counter(initial.number(key)?, operations),
            Self::BoundedCounter => counter::bounded_counter(initial.number(key)?, operations),
            Self::Kafka => kafka::kafka(operations),
            Self::Consensus => Ok(consensus(operations)),
            Self::Eventual => Ok(eventual::eventual(initial.of(key), operations)),
            Self::Revisions => revisions::revisions(operations),
            Self::Monotonic => monotonic(operations),
            Self::LongFork => long_fork(operations),
            Self::FencedLock => lock::fenced(operations),
            Self::Lock => lock::exclusive(promises.lease, operations),
        }
    }
}

/// The operations on each key, with their places in the history.
fn by_key(operations: &[Operation]) -> Vec<(Vec<usize>, Cow<'_, [Operation]>)> {
    let mut keys: BTreeMap<&Option<Value>, Vec<usize>> = BTreeMap::new();
    operations.iter().enumerate().for_each(|(place, operation)| keys.entry(&operation.key).or_default().push(place));
    let is_only = keys.len() == 1;
    let of_key = |places: Vec<usize>| {
        let all = || places.iter().map(|&place| operations[place].clone()).collect();
        let part = if is_only { Cow::Borrowed(operations) } else { Cow::Owned(all()) };
        (places, part)
    };
    keys.into_values().map(of_key).collect()
}

fn refuse(operation: &Operation, expected: &str) -> ReadError {
    let Operation { line, f, input, output, .. } = operation;
    ReadError { line: *line, column: None, message: format!("{f} {input}, answered {output}: expected {expected}") }
}

fn anomaly(name: &'static str, about: &'static str, sentence: String, who: Vec<usize>) -> Anomaly {
    Anomaly { name, about, sentences: vec![sentence], edges: Vec::new(), who }
}

fn answered<'a>(operations: &'a [Operation], f: &'a str) -> impl Iterator<Item = (usize, &'a Operation)> {
    let all = operations.iter().enumerate();
    all.filter(move |(_, operation)| &*operation.f == f && operation.returned.is_some())
}

/// All reads see the same total, which is that of the first balances if they are given, and no balance below zero.
fn bank(initial: &Initial, operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    let mut found: BTreeMap<&str, Anomaly> = BTreeMap::new();
    let mut first: Option<(usize, i64)> = None;
    for (place, read) in answered(operations, "read") {
        let expected = "the balance of each account, such as {0 5, 1 10}";
        let Value::Map(balances) = &read.output else { return Err(refuse(read, expected)) };
        let mut total = 0_i64;
        for (account, balance) in balances {
            let balance = match *balance {
                Value::Int(balance) => balance,
                Value::Nil => {
                    let sentence = format!("account {account} had no balance");
                    found.entry("nil").or_insert_with(|| {
                        anomaly("nil-balance", "a read did not find an account", sentence, vec![place])
                    });
                    continue;
                }
                _ => return Err(refuse(read, expected)),
            };
            total = total.saturating_add(balance);
            if balance < 0 {
                let about = "an account has less than nothing";
                let sentence = format!("account {account} had {balance}");
                found.entry("negative").or_insert_with(|| anomaly("negative-balance", about, sentence, vec![place]));
            }
        }
        let given = match initial.of(None) {
            _ if initial.is_empty() => None,
            Value::Map(all) => {
                Some(all.iter().filter_map(|(_, balance)| balance.number()).fold(0, i64::saturating_add))
            }
            _ => Some(
                balances
                    .iter()
                    .try_fold(0, |sum: i64, (key, _)| initial.number(Some(key)).map(|n| sum.saturating_add(n)))?,
            ),
        };
        let about = "money appeared or vanished: a read saw only a part of a transfer";
        if let Some(given) = given.filter(|&given| given != total) {
            let sentence = format!("all accounts together held {given} at first, and a read saw {total}");
            found.entry("total").or_insert_with(|| anomaly("wrong-total", about, sentence, vec![place]));
        }
        let (reference, expected) = *first.get_or_insert((place, total));
        if total != expected {
            let sentence = format!("one read saw {expected} in all accounts together, another {total}");
            found.entry("total").or_insert_with(|| anomaly("wrong-total", about, sentence, vec![reference, place]));
        }
    }
    Ok(found.into_values().collect())
}

/// A client never sees a smaller number than before. A map has a number for each key.
fn monotonic(operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    let mut seen: BTreeMap<(&Value, &Value), (i64, usize)> = BTreeMap::new();
    for (place, operation) in operations.iter().enumerate().filter(|(_, operation)| operation.returned.is_some()) {
        let values: Vec<(&Value, &Value)> = match &operation.output {
            Value::Map(all) => all.iter().map(|(key, value)| (key, value)).collect(),
            one => vec![(&Value::Nil, one)],
        };
        for (key, value) in values.into_iter().filter(|(_, value)| **value != Value::Nil) {
            let Some(value) = value.number() else { return Err(refuse(operation, "a number")) };
            let before = seen.insert((&operation.process, key), (value, place));
            if let Some((before, earlier)) = before.filter(|&(before, _)| before > value) {
                let sentence = format!("client {} saw {before}, and then {value}", operation.process);
                let about = "a client saw an older state than before";
                return Ok(vec![anomaly("went-back", about, sentence, vec![earlier, place])]);
            }
        }
    }
    Ok(Vec::new())
}

/// Of two reads of the same registers, one must have seen everything that the other one saw.
fn long_fork(operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    let mut groups: BTreeMap<Vec<Value>, Vec<(BTreeSet<Value>, usize)>> = BTreeMap::new();
    for (place, operation) in answered(operations, "txn") {
        let steps = parse_steps(operation)?;
        let seen = steps.iter().filter_map(|step| match step {
            Micro::Read(key, value) => Some((key.clone(), *value != Value::Nil)),
            Micro::Write(..) | Micro::Add(..) | Micro::Take(..) => None,
        });
        let seen: BTreeMap<Value, bool> = seen.collect();
        let written = seen.iter().filter(|(_, is_written)| **is_written).map(|(key, _)| key.clone()).collect();
        groups.entry(seen.into_keys().collect()).or_default().push((written, place));
    }
    for reads in groups.values_mut() {
        reads.sort_by_key(|(seen, _)| seen.len());
        let disagree = |pair: &&[(BTreeSet<Value>, usize)]| !pair[0].0.is_subset(&pair[1].0);
        if let Some([(one, first), (other, second)]) = reads.windows(2).find(disagree) {
            let missing = |one: &BTreeSet<Value>, other: &BTreeSet<Value>| {
                one.difference(other).next().map_or_else(String::new, ToString::to_string)
            };
            let [seen, missed] = [missing(one, other), missing(other, one)];
            let sentence = format!("one read saw the write of {seen} without that of {missed}, another the opposite");
            return Ok(vec![anomaly(
                "long-fork",
                "two reads saw two writes in opposite orders",
                sentence,
                vec![*first, *second],
            )]);
        }
    }
    Ok(Vec::new())
}

fn unique_ids(operations: &[Operation]) -> Vec<Anomaly> {
    let mut given: BTreeMap<&Value, usize> = BTreeMap::new();
    for (place, generate) in answered(operations, "generate") {
        if let Some(before) = given.insert(&generate.output, place) {
            let sentence = format!("{} was given to two clients", generate.output);
            return vec![anomaly("duplicate-id", "an identifier was given twice", sentence, vec![before, place])];
        }
    }
    Vec::new()
}

fn consensus(operations: &[Operation]) -> Vec<Anomaly> {
    let mut answers = answered(operations, "propose");
    let Some((first, one)) = answers.next() else { return Vec::new() };
    let disagreement = |(place, other): (usize, &Operation)| {
        let sentence = format!("one client learned {}, another {}", one.output, other.output);
        anomaly("disagreement", "two values were chosen", sentence, vec![first, place])
    };
    answers.find(|(_, other)| other.output != one.output).map(disagreement).into_iter().collect()
}
