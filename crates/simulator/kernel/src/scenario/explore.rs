//! The section `explore`: how much may happen in one run of a small model.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The bounds for model checking: how much may happen in one run. Within these bounds, every order of events is tried.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Explore {
    /// Maximum number of timers that fire in a run: a total, or a number per kind, such as `{"election": 2}`. Kinds
    /// that are not listed never fire.
    pub timers: TimerBudget,
    /// Maximum number of crashes in a run, between events or while a node handles one. Crashed nodes restart.
    pub crashes: u8,
    /// Maximum number of lost messages in a run. If messages can be delayed indefinitely, that already covers losses.
    pub losses: u8,
    /// Maximum number of messages and requests that arrive twice in a run.
    pub duplicates: u8,
    /// Maximum number of times in a run that clients time out, and then retry or give up.
    pub retries: u8,
    /// How time passes in the model: whether clocks advance, and whether messages can arrive after a timeout.
    pub time: Timing,
    /// Whether to also check that the nodes recover from every state once the faults stop.
    pub liveness: bool,
    /// Maximum number of states that the search visits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub states: Option<u64>,
}

impl Default for Explore {
    fn default() -> Self {
        Self {
            timers: TimerBudget::InAll(2),
            crashes: 0,
            losses: 0,
            duplicates: 0,
            retries: 0,
            time: Timing::Late,
            liveness: false,
            states: None,
        }
    }
}

/// Maximum number of timers that fire in a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a number from 0 to 255, or one for each kind such as {\"election\": 2}")]
pub enum TimerBudget {
    /// A limit for timers of all kinds together.
    InAll(u8),
    /// A limit for each kind of timer. The kind is the first identifier of the timer's `Debug` output, in snake case.
    ByKind(BTreeMap<String, u8>),
}

/// How time passes in a bounded model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Timing {
    /// Messages and timers can be delayed indefinitely, so any of them can come next. Clocks always read zero.
    Late,
    /// Messages and timers can be delayed indefinitely, and a timer that fires moves all clocks to its deadline.
    Seen,
    /// All messages arrive before any timer fires, and timers fire at their deadlines.
    InTime,
}
