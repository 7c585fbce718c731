//! What a scenario says about the operations of its clients.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use seedstorm_kv::kv::{self, Kind, KvParams};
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
    /// The built-in workload. The only value is "kv", a key-value store. It is not used if `operations` is set.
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
    /// keys are written only once, and clients read them after the faults. With "durable", all keys are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub promise: Option<Promise>,
    /// Transactions that read lists and append to them, in place of `get`, `put`, `append` and `cas`. They need the
    /// client `transactions`, and use `keys` lists at a time.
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
    /// "unique-ids", "set-full", "monotonic", "long-fork", "fenced-lock", "broadcast", "pn-counter", "g-counter",
    /// "bounded-counter", "kafka", "consensus", "eventual" or "revisions". Without `operations`, "register" and
    /// "eventual" check `get` and `put` in place of the invariant `linearizable`.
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
        let KvParams { kind, keys, reads, writes, appends, cas, value_bytes, operator } = KvParams::default();
        let (operations, model, level, initial, checker, confine_checker, clients) = Default::default();
        Self {
            kind,
            keys,
            reads,
            writes,
            appends,
            separate_appends: false,
            cas,
            value_bytes,
            promise: None,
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
        let Self { kind, keys, reads, writes, appends, cas, value_bytes, operator, .. } = *self;
        KvParams { kind, keys, reads, writes, appends, cas, value_bytes, operator }
    }
}

/// What a replicated store promises its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Promise {
    /// The store behaves like a single copy of the data.
    Linearizable,
    /// Reads may be stale, but no acknowledged write is lost.
    Durable,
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
