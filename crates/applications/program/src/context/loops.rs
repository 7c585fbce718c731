//! What a run knows about endless loops, and the confirmation of those that only real time has shown.
//!
//! Real time decides when a thread that only computes is stopped, so the last events of such a run vary. The run
//! therefore gets its digest and the time of its violation from the start of the computation. Real time also decides
//! when memory is measured, so a run with a leak gets its digest from the start of the leaking process.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use seedstorm_application::trial::LoopLimits;
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Digest;
use seedstorm_base::time::Time;
use seedstorm_model::failure::PROGRESS;
use seedstorm_model::property::Violation;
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
    /// Whether it has exceeded the limit of memory instead.
    pub(crate) is_leak: bool,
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
    pub(crate) fn settle(self, digest: &mut Digest, violation: Option<&mut Violation>) {
        *digest = Digest::default();
        digest.record([self.node.0.into(), self.at.0, self.fingerprint, 0]);
        if let Some(violation) = violation.filter(|violation| violation.property == PROGRESS) {
            let how = if self.is_leak {
                "by a second run, because memory is measured at intervals of real time"
            } else {
                violation.at = self.at;
                "by a second run, because only real processor time shows this loop"
            };
            violation.evidence.values.push(("confirmed".to_owned(), how.to_owned()));
        }
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_model::property::Evidence;

    use super::*;

    fn computation(fingerprint: u64) -> Computation {
        Computation { node: NodeId(1), at: Time(5), fingerprint, is_leak: false }
    }

    #[test]
    fn a_computation_is_confirmed_once_a_second_run_has_the_same_one() {
        let first = computation(1);
        assert!(!first.is_confirmed(|| None));
        assert!(!first.is_confirmed(|| Some(computation(2))));
        assert!(first.is_confirmed(|| Some(first)));
        assert!(first.is_confirmed(|| panic!("a third run is not needed")));
        assert!(!computation(2).is_confirmed(|| None));
    }

    #[test]
    fn the_verdict_does_not_depend_on_when_real_time_has_stopped_the_loop() {
        let settled = |fingerprint, property: &str, stopped_at| {
            let mut digest = Digest::default();
            digest.record([stopped_at; 4]);
            let mut violation =
                Violation { property: property.to_owned(), at: Time(stopped_at), evidence: Evidence::new("") };
            computation(fingerprint).settle(&mut digest, Some(&mut violation));
            (digest, violation)
        };
        let (digest, violation) = settled(1, PROGRESS, 70);
        assert_eq!(violation.at, Time(5));
        assert!(violation.evidence.get("confirmed").unwrap().starts_with("by a second run"));
        assert_eq!(settled(1, PROGRESS, 80), (digest, violation));
        assert_ne!(settled(2, PROGRESS, 70).0, digest);
        let (_, other) = settled(1, "linearizable", 70);
        assert_eq!((other.at, other.evidence.get("confirmed")), (Time(70), None));
    }

    #[test]
    fn other_runs_may_do_ten_times_the_work_of_the_trial_but_no_less_than_the_default() {
        let mut loops = Loops::default();
        let mut limits_after = |calls, readings, has_spun| {
            loops.add_work(Work { calls, readings, has_spun });
            let LoopLimits { work, readings, may_spin } = loops.limits();
            (work, readings, may_spin)
        };
        assert_eq!(limits_after(WORK_LIMIT / 10, 0, false), (None, None, false));
        assert_eq!(limits_after(WORK_LIMIT, 7, true), (Some(WORK_LIMIT * 10), Some(70), true));
        assert_eq!(limits_after(1, 1, false), (Some(WORK_LIMIT * 10), Some(70), true));
    }
}
