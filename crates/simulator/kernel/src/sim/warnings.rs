//! Reasons why a run shows less than it seems to.

use super::{Ending, Liveness, Outcome};
use seedstorm_model::fault::FaultKind;

/// How the warning about a run without progress begins.
pub const EMPTY_RUN: &str = "the run was empty";

/// The warning about a run in which no core could be healed.
pub const NO_QUORUM: &str = "liveness was not checked: too few healthy nodes left for a quorum";

impl Outcome {
    /// Warnings about the run, such as reasons why a pass is weak evidence.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        [self.report.notes.clone(), self.shortfalls()].concat()
    }

    /// The warnings about what the run has left untested by chance, such as a fault that took no effect. Other seeds
    /// usually make up for that.
    #[must_use]
    pub fn shortfalls(&self) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.empty.iter().map(|why| format!("{EMPTY_RUN}: {why}")));
        if self.liveness == Liveness::Excused {
            warnings.push(NO_QUORUM.to_owned());
        }
        // A run that ended early had no time for the rest of its plan. Jitter leaves some runs alone on purpose.
        let has_jitter = self.ledger.used().any(|line| line.kind == FaultKind::Jitter);
        if self.ending == Ending::Completed {
            let idle = self.ledger.used().filter(|line| line.planned > 0 && line.took_effect == 0);
            let idle = idle.filter(|line| !has_jitter || !matches!(line.kind, FaultKind::Jitter | FaultKind::Delay));
            // The orchestrator says why a fault at a request has not struck.
            let idle = idle.filter(|line| line.kind != FaultKind::Request);
            warnings.extend(idle.map(|line| format!("{} was planned but never took effect", line.kind)));
        }
        let unused = [
            (self.unmatched.len(), "message override", "no message"),
            (self.undrawn.len(), "fixed random choice", "nothing in this run"),
            (self.unasked.len(), "omitted operation", "nothing in this run"),
        ];
        for (count, what, matched) in unused.into_iter().filter(|(count, ..)| *count > 0) {
            warnings.push(format!("{count} {what}{} in the plan matched {matched}", if count == 1 { "" } else { "s" }));
        }
        warnings
    }

    /// Whether any fault took effect, any fault point was hit, or the network lost or duplicated a message.
    #[must_use]
    pub fn has_faults(&self) -> bool {
        self.ledger.used().any(|line| line.took_effect > 0)
            || self.points.values().any(|point| point.hit > 0)
            || self.counters.lost + self.counters.doubled > 0
    }
}
