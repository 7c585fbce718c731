//! The section `explore`: how much may happen in one run of a small model.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// How much may happen in one run. Within that, every order is tried.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Explore {
    /// How many timers may fire: in all, or by kind, such as `{"election": 2}`. Other kinds then never fire.
    pub timers: TimerBudget,
    /// How many crashes may happen, between turns or inside one. Each node restarts.
    pub crashes: u8,
    /// How many messages may be lost. Where messages may be late without limit, that covers losses anyway.
    pub losses: u8,
    /// How many messages and requests may arrive twice.
    pub duplicates: u8,
    /// How often clients may stop waiting, and then ask again or give up.
    pub retries: u8,
    /// How time passes.
    pub time: Timing,
    /// Whether to check as well that the nodes recover from every state, once nothing fails any more.
    pub liveness: bool,
    /// The search stops after this many states.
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

/// How many timers may fire.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a number from 0 to 255, or one for each kind such as {\"election\": 2}")]
pub enum TimerBudget {
    /// Of all kinds together.
    InAll(u8),
    /// Of each kind: the leading identifier of the timer's `Debug`, in snake case.
    ByKind(BTreeMap<String, u8>),
}

/// How time passes in a small model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Timing {
    /// Messages and timers may be late without limit, so any of them may come next. Clocks always show zero.
    Late,
    /// The same, but a timer that fires moves all clocks to its deadline.
    Seen,
    /// Messages arrive before any timer fires, and timers fire at their deadlines.
    InTime,
}
