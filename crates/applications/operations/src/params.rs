//! What a scenario says about the operations of its clients.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use seedstorm_base::time::Span;
use seedstorm_kv::kv::{self, KvParams};
use seedstorm_model::workload::NoParams;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::template::Template;

/// The settings under `workload`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Params {
    /// The built-in workload. "kv" is a key-value store, and is not used if `operations` is set. "queue", "lock" and
    /// "counter" need a client program and the test of a store, as `cluster --workload` writes them.
    pub kind: Kind,
    /// The number of keys that clients use.
    pub keys: u32,
    /// The relative frequency of `get` operations.
    pub reads: u32,
    /// The relative frequency of `put` operations.
    pub writes: u32,
    /// The relative frequency of `append` operations.
    pub appends: u32,
    /// With a `promise`: whether appends get as many keys of their own, so that no write hides them. Default: false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub separate_appends: bool,
    /// The relative frequency of `cas` (compare-and-set) operations.
    pub cas: u32,
    /// The minimum size of written values in bytes, up to 1 MiB. Shorter values are padded.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "kv::value_bytes")]
    pub value_bytes: Option<u32>,
    /// What a replicated store promises: "linearizable", or "durable", which allows stale reads. With either, some
    /// keys are written only once, and clients read them after the faults. With "durable", all keys are. A
    /// counter has the same promises. A queue can promise "exactly-once", "ordered" or a list of both, and a lock
    /// "fenced".
    #[serde(skip_serializing_if = "Promises::is_empty")]
    pub promise: Promises,
    /// For how long after asking for a lock a client may rely on it. It also applies to the models "lock" and "mutex".
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease: Option<Span>,
    /// Transactions that read lists and append to them, in place of `get`, `put`, `append` and `cas`. They need the
    /// client `transactions` or a client program, and use `keys` lists at a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transactions: Option<TransactionParams>,
    /// Settings for operator requests. This protocol has no such requests, so leave it empty.
    pub operator: NoParams,
    /// Your own operations, by name, which replace `get`, `put`, `append` and `cas`. An example is
    /// `{"add": {"key": "$0..4", "value": "$1..5"}, "read": {"key": "$0..4"}}`. Each operation can have `key`, `value`,
    /// `weight`, `final` and `does`. They need a client of your own, and a `model`, a `checker` or `does` to check the
    /// results.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub operations: BTreeMap<String, Definition>,
    /// The model that the history of `operations` is checked against, as with `history --model`: "register", "kv",
    /// "multi-register", "mutex", "set", "queue", "counter", "list-append", "rw-register", "bank", "total-queue",
    /// "unique-ids", "set-full", "monotonic", "long-fork", "lock", "fenced-lock", "broadcast", "pn-counter",
    /// "g-counter", "bounded-counter", "kafka", "consensus", "eventual" or "revisions". Without `operations`,
    /// "register" and "eventual" check `get` and `put` in place of the invariant `linearizable`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub model: Option<String>,
    /// The consistency level that the history must satisfy, as with `history --level`. Objects take "linearizable", and
    /// registers also "sequential" or "causal". Transactions take "read-uncommitted", "read-committed",
    /// "snapshot-isolation", "repeatable-read", "serializable", "strict-serializable", or a strong level of Elle.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<String>,
    /// The initial value of every key in the `model`, as with `history --initial`. By default, keys have no value.
    #[serde(skip_serializing_if = "Value::is_null")]
    pub initial: Value,
    /// The command line of your own program that checks the history after each run. It reads the history as JSON lines
    /// from standard input, and prints `{"valid": true}` or `{"valid": false, "property": "…", "why": "…"}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checker: Option<String>,
    /// Whether the `checker` runs in a simulated machine, where it cannot change your files or reach the network.
    /// `replay`, `shrink` and `gate --corpus` always run it that way.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub confine_checker: bool,
    /// The setting that all protocols have.
    #[serde(skip_serializing)]
    #[cfg_attr(feature = "schema", schemars(skip))]
    pub clients: u32,
}

impl Default for Params {
    fn default() -> Self {
        let KvParams { keys, reads, writes, appends, cas, value_bytes, operator, .. } = KvParams::default();
        let (operations, model, level, initial, checker, confine_checker, clients) = Default::default();
        Self {
            kind: Kind::Kv,
            keys,
            reads,
            writes,
            appends,
            separate_appends: false,
            cas,
            value_bytes,
            promise: Promises::default(),
            lease: None,
            transactions: None,
            operator,
            operations,
            model,
            level,
            initial,
            checker,
            confine_checker,
            clients,
        }
    }
}

impl Params {
    pub(crate) fn of_store(&self) -> KvParams {
        let Self { keys, reads, writes, appends, cas, value_bytes, operator, .. } = *self;
        KvParams { kind: kv::Kind::Kv, keys, reads, writes, appends, cas, value_bytes, operator }
    }
}

/// A built-in workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "WorkloadKind"))]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// The key-value store.
    Kv,
    /// One queue: `enqueue` and `dequeue`.
    Queue,
    /// One lock: `acquire` and `release`.
    Lock,
    /// One counter: `add` and `read`.
    Counter,
}

impl Kind {
    /// The object that all clients share, unless they use keys.
    #[must_use]
    pub const fn object(self) -> Option<Object> {
        match self {
            Self::Kv => None,
            Self::Queue => Some(Object::Queue),
            Self::Lock => Some(Object::Lock),
            Self::Counter => Some(Object::Counter),
        }
    }
}

/// What the clients share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Object {
    /// A queue of numbers.
    Queue,
    /// A lock.
    Lock,
    /// A counter.
    Counter,
}

impl Object {
    /// The name of its workload.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Queue => "queue",
            Self::Lock => "lock",
            Self::Counter => "counter",
        }
    }

    /// What an object can promise, or else a key-value store.
    #[must_use]
    pub const fn promises_of(object: Option<Self>) -> &'static [Promise] {
        match object {
            None | Some(Self::Counter) => &[Promise::Linearizable, Promise::Durable],
            Some(Self::Queue) => &[Promise::ExactlyOnce, Promise::Ordered],
            Some(Self::Lock) => &[Promise::Fenced],
        }
    }

    /// The same in words.
    #[must_use]
    pub const fn describe_promises(object: Option<Self>) -> &'static str {
        match object {
            None => "a key-value store is `linearizable` or `durable`",
            Some(Self::Counter) => "a counter is `linearizable` or `durable`",
            Some(Self::Queue) => "a queue must always keep its messages, and can also be `exactly-once` or `ordered`",
            Some(Self::Lock) => "a lock is exclusive, unless it has a lease or is `fenced`",
        }
    }
}

/// What a replicated store promises its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Promise {
    /// The store behaves like a single copy of the data.
    Linearizable,
    /// Reads may be stale, but no acknowledged write is lost.
    Durable,
    /// A queue delivers no message twice.
    ExactlyOnce,
    /// A queue delivers its messages in the order of their enqueues.
    Ordered,
    /// A lock may have two holders, but the later one has a larger token.
    Fenced,
}

impl Promise {
    /// Its name in scenarios and options.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Durable => "durable",
            Self::ExactlyOnce => "exactly-once",
            Self::Ordered => "ordered",
            Self::Fenced => "fenced",
        }
    }
}

/// One promise, or a list of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(with = "PromiseForms"))]
#[serde(try_from = "Value", into = "Value")]
pub struct Promises(pub Vec<Promise>);

/// One promise, or a list of them.
#[cfg(feature = "schema")]
#[derive(schemars::JsonSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "it only describes the forms of the setting")]
enum PromiseForms {
    One(Option<Promise>),
    Several(Vec<Promise>),
}

impl Promises {
    /// Whether none is stated.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether this one is stated.
    #[must_use]
    pub fn has(&self, promise: Promise) -> bool {
        self.0.contains(&promise)
    }

    /// Checks that a key-value store, or else this object, can make all of them.
    ///
    /// # Errors
    /// What it can promise instead.
    pub fn check(&self, object: Option<Object>) -> Result<(), String> {
        if let Some(misfit) = self.0.iter().find(|promise| !Object::promises_of(object).contains(promise)) {
            return Err(format!("{} does not fit: {}", misfit.name(), Object::describe_promises(object)));
        }
        if self.has(Promise::Linearizable) && self.has(Promise::Durable) {
            return Err("linearizable includes durable; name only one of them".to_owned());
        }
        Ok(())
    }
}

impl TryFrom<Value> for Promises {
    type Error = serde_json::Error;

    fn try_from(value: Value) -> Result<Self, Self::Error> {
        if value.is_array() {
            return serde_json::from_value(value).map(Self);
        }
        serde_json::from_value::<Option<Promise>>(value).map(|one| Self(Vec::from_iter(one)))
    }
}

impl From<Promises> for Value {
    fn from(Promises(all): Promises) -> Self {
        match all[..] {
            [] => Self::Null,
            [one] => one.name().into(),
            _ => all.into_iter().map(Promise::name).collect(),
        }
    }
}

/// The transactions of a database's clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct TransactionParams {
    /// The isolation level that is checked, as with `history --level`. But "repeatable-read" is checked as snapshot
    /// isolation. At every level, committed transactions must survive.
    pub promise: String,
    /// About how many appends a list gets before a new one replaces it.
    pub appends_per_key: NonZeroU32,
}

impl Default for TransactionParams {
    fn default() -> Self {
        Self { promise: "serializable".to_owned(), appends_per_key: const { NonZeroU32::new(16).unwrap() } }
    }
}

/// An operation that the scenario defines for its clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Definition {
    /// The relative frequency of the operation.
    pub weight: u32,
    /// The key that the operation works on: any JSON value, or a generator such as `"$0..4"` for a random integer. The
    /// history of each key is checked separately.
    #[cfg_attr(feature = "schema", schemars(with = "Value"))]
    pub key: Template,
    /// The argument of the operation: any JSON value, which can contain generators. `"$1..5"` is a random integer,
    /// `"$a|b"` one of these strings, `"$unique"` a unique number, `"$client"` the client's number, and
    /// `["$some 1..4", A, B]` a list of one to four items that are each A or B.
    #[cfg_attr(feature = "schema", schemars(with = "Value"))]
    pub value: Template,
    /// Whether each client also performs this operation ten seconds after the faults have stopped, for example as a
    /// final read. Clients retry their final operations until one has succeeded.
    #[serde(rename = "final")]
    pub is_final: bool,
    /// The effect of the operation on a set of registers, as an alternative to `model`, such as "take $amount from
    /// $from, add $amount to $to". The steps are `read KEY`, `read all`, `write VALUE to KEY`, `add NUMBER to KEY` and
    /// `take NUMBER from KEY`, as with `history --operations`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub does: Option<String>,
}

impl Default for Definition {
    fn default() -> Self {
        Self { weight: 1, key: Template::default(), value: Template::default(), is_final: false, does: None }
    }
}
