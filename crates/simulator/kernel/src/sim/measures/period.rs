//! Totals of the period that a sweep measures: from the first election, if there is one, until the faults stop.

use serde::{Deserialize, Serialize};

use seedstorm_model::property::measure::Measure;

/// What a run has done between its start-up and its liveness phase.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PeriodTotals {
    /// Messages that were sent.
    pub messages: u64,
    /// Records whose sync a node waited for.
    pub forced_writes: u64,
    /// Operations that were answered.
    pub operations: u64,
    /// What the properties had measured when the liveness phase began. Empty if the run has not reached that phase.
    pub measures: Vec<Measure>,
}

/// The totals of a run at both ends of the period.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct MeasuredPeriod {
    pub(in crate::sim) at_start: PeriodTotals,
    pub(in crate::sim) at_end: Option<PeriodTotals>,
}

impl MeasuredPeriod {
    /// Returns the totals of the period. `so_far` are those of the whole run, in case the period has not ended.
    pub(in crate::sim) fn totals(&self, so_far: PeriodTotals) -> PeriodTotals {
        let end = self.at_end.clone().unwrap_or(so_far);
        PeriodTotals {
            messages: end.messages - self.at_start.messages,
            forced_writes: end.forced_writes - self.at_start.forced_writes,
            ..end
        }
    }
}
