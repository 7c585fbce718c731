//! What a run knows about endless loops, and the confirmation of those that only real time has shown.
//!
//! Real time decides when a thread that only computes is stopped, so the last events of such a run vary. The run
//! therefore gets its digest and the time of its violation from the start of the computation.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use seedstorm_application::trial::LoopLimits;
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Digest;
use seedstorm_base::time::Time;
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::failure::PROGRESS;
use seedstorm_supervisor::{WORK_LIMIT, Work};

/// How many times the work of the trial run other runs may do at a stretch.
const HEADROOM: u64 = 10;

/// The computations that have exceeded their limit in two runs of this process.
static CONFIRMED: Mutex<BTreeSet<Computation>> = Mutex::new(BTreeSet::new());

#[derive(Clone, Default)]
pub(crate) struct Loops {
    /// Whether the run has a lifecycle, which turns a loop into a finding. Otherwise a loop is an error.
    pub(crate) are_reported: bool,
    /// The nodes with a loop that may yet turn out to be endless. The run waits for them.
    pub(crate) suspects: BTreeSet<NodeId>,
    /// The first computation that has exceeded the `compute_limit`.
    pub(crate) too_long: Option<Computation>,
    most_work: Work,
}

impl Loops {
    pub(crate) fn add_work(&mut self, work: Work) {
        self.most_work.calls = self.most_work.calls.max(work.calls);
        self.most_work.readings = self.most_work.readings.max(work.readings);
        self.most_work.has_spun |= work.has_spun;
    }

    /// The limits for other runs, if this is the trial run.
    pub(crate) fn limits(&self) -> LoopLimits {
        let limit = |most: u64, default: u64| Some(most * HEADROOM).filter(|&limit| limit > default);
        let Work { calls, readings, has_spun } = self.most_work;
        LoopLimits { work: limit(calls, WORK_LIMIT), readings: limit(readings, 0), may_spin: has_spun }
    }
}

/// The start of a computation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Computation {
    pub(crate) node: NodeId,
    /// The time by the clock of that node.
    pub(crate) at: Time,
    /// The hash of all that its machine had done until then.
    pub(crate) fingerprint: u64,
}

impl Computation {
    /// Whether it exceeds the limit in another run too. `repeat` makes that run, unless an earlier one has shown it.
    pub(crate) fn is_confirmed(self, repeat: impl FnOnce() -> Option<Self>) -> bool {
        let confirmed = || CONFIRMED.lock().unwrap_or_else(PoisonError::into_inner);
        let is_known = confirmed().contains(&self);
        if !is_known && repeat() != Some(self) {
            return false;
        }
        confirmed().insert(self);
        true
    }

    /// Removes the influence of real time from the verdict of its run.
    pub(crate) fn settle(self, outcome: &mut Outcome) {
        outcome.digest = Digest::default();
        outcome.digest.record([self.node.0.into(), self.at.0, self.fingerprint, 0]);
        if let Some(violation) = outcome.violation.as_mut().filter(|violation| violation.property == PROGRESS) {
            violation.at = self.at;
            let how = "by a second run, because only real processor time shows this loop";
            violation.evidence.values.push(("confirmed".to_owned(), how.to_owned()));
        }
    }
}
