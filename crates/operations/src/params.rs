//! What a scenario says about the operations of its clients.

use std::collections::BTreeMap;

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
    /// The kind of workload, unless there are `operations`.
    pub kind: Kind,
    /// Number of keys.
    pub keys: u32,
    /// Relative frequency of `get`.
    pub reads: u32,
    /// Relative frequency of `put`.
    pub writes: u32,
    /// Relative frequency of `append`.
    pub appends: u32,
    /// Relative frequency of `cas`.
    pub cas: u32,
    /// Minimum size of written values in bytes. Shorter ones are padded. At most 1 MiB.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "kv::value_bytes")]
    pub value_bytes: Option<u32>,
    /// Settings of the operator's requests, of which there are none.
    pub operator: NoParams,
    /// Operations of your own, by their names, in place of those of the store.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub operations: BTreeMap<String, Definition>,
    /// The model that judges their history, as for `history --model`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub model: Option<String>,
    /// What the history must be, as for `history --level`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<String>,
    /// What is there at first, as for `history --initial`. Default: nothing.
    #[serde(skip_serializing_if = "Value::is_null")]
    pub initial: Value,
    /// The command of a program that judges the history. It reads JSON lines, and prints `{"valid": true}` or
    /// `{"valid": false, "property": "…", "why": "…"}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checker: Option<String>,
    /// Whether the checker runs in a simulated machine, where it cannot change files or reach the network. `replay`,
    /// `shrink` and `gate --corpus` set this.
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
            cas,
            value_bytes,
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

/// An operation of the user's own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Definition {
    /// Its relative frequency.
    pub weight: u32,
    /// The key that it works on, such as `"$0..4"`. Each key is judged by itself.
    #[cfg_attr(feature = "schema", schemars(with = "Value"))]
    pub key: Template,
    /// Its argument, such as `"$unique"` or `{"to": "$a|b", "amount": "$1..5"}`.
    #[cfg_attr(feature = "schema", schemars(with = "Value"))]
    pub value: Template,
    /// Whether each client also requests it ten seconds after the faults have stopped. Clients repeat their final
    /// operations until one has succeeded.
    #[serde(rename = "final")]
    pub is_final: bool,
    /// What it does to registers, in place of a model, as for `history --operations`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub does: Option<String>,
}

impl Default for Definition {
    fn default() -> Self {
        Self { weight: 1, key: Template::default(), value: Template::default(), is_final: false, does: None }
    }
}
