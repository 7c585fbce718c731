//! What properties measured over time, for charts of a run.

use serde::{Deserialize, Serialize};

use seedstorm_base::time::{Span, Time};

/// A quantity over time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Series {
    /// Its name, such as `"goodput"`.
    pub name: String,
    /// What it is, in a phrase.
    pub about: String,
    /// What the values are.
    pub unit: SeriesUnit,
    /// The length of a slot.
    pub slot: Span,
    /// The value in each slot, from the beginning of the run on; `None` if there was nothing to measure.
    pub values: Vec<Option<u64>>,
}

impl Series {
    /// Number of slots that a run is divided into.
    pub const SLOTS: u64 = 100;

    /// The length of a slot if the run ends at this time.
    #[must_use]
    pub fn slot(until: Time) -> Span {
        Span(until.0.div_ceil(Self::SLOTS).max(1))
    }
}

/// What the values of a series are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SeriesUnit {
    /// The number of events in the slot. Charts show the rate.
    Rate,
    /// A number.
    Number,
    /// A duration in nanoseconds.
    Time,
    /// Whether something was the case: 0 or 1. Charts show these periods as a background.
    Period,
}
