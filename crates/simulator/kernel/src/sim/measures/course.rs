//! What happened when in the safety phase: answers, leaders and faults over virtual time.

use serde::{Deserialize, Serialize};

use super::period::PeriodTotals;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::FaultEntry;
use seedstorm_model::property::series::Series;

/// The course of a safety phase.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Course {
    /// When it ended.
    pub ended: Time,
    /// When each answered operation was due, and the time from then until its answer.
    pub answers: Vec<(Time, Span)>,
    /// When the operations without an answer were due.
    pub unanswered: Vec<Time>,
    /// The periods with a leader that could commit.
    pub led: Vec<[Time; 2]>,
    /// The periods of the faults.
    pub faults: Vec<[Time; 2]>,
    /// What the properties measured.
    pub series: Vec<Series>,
    /// Its totals, without the start-up.
    #[serde(default)]
    pub totals: PeriodTotals,
}

/// Returns when the faults of a plan were active until `end`.
pub(in crate::sim) fn periods(timeline: &[FaultEntry], end: Time) -> Vec<[Time; 2]> {
    let period = |entry: &FaultEntry| {
        let begins = entry.at.filter(|&at| at < end)?;
        Some([begins, entry.lasts.map_or(end, |lasts| end.min(begins + lasts))])
    };
    timeline.iter().filter_map(period).collect()
}
