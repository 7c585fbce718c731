//! The run without faults that one thread walks, and from whose snapshots it branches.

use std::any::Any;
use std::cell::Cell;
use std::collections::BTreeMap;

use seedstorm_application::lifecycle::Lifecycle;
use seedstorm_kernel::runner::live::{LiveRun, RunSnapshot};
use seedstorm_model::fault::FaultEntry;
use seedstorm_oracle::experiment::Experiment;

use super::runs::{Finished, Halt, Runs, lifecycle};
use super::tuning::MOST_SNAPSHOTS;

pub(super) struct Trunk<'a> {
    pub(super) runs: Runs<'a>,
    /// The run, and the step that it has just begun.
    run: Option<(Box<dyn LiveRun>, usize)>,
    /// The snapshots, by the steps at whose beginning they were taken.
    snapshots: BTreeMap<usize, Box<dyn RunSnapshot>>,
    /// Why a snapshot could not be taken or restored.
    pub(super) refusal: Cell<Option<String>>,
}

pub(super) fn has_begun(driver: &dyn Any, step: usize) -> bool {
    driver.downcast_ref().and_then(Lifecycle::stepper).is_some_and(|stepper| stepper.steps_begun() > step)
}

/// The snapshot whose removal leaves the smallest gap. The first one and the current one stay.
fn least_useful(steps: &[usize], current: usize) -> Option<usize> {
    let with_gap = |n: usize| (steps.get(n + 1).unwrap_or(&steps[n]) - steps[n - 1], steps[n]);
    (1..steps.len()).map(with_gap).filter(|&(_, step)| step != current).min().map(|(_, step)| step)
}

impl<'a> Trunk<'a> {
    pub(super) fn new(runs: Runs<'a>) -> Self {
        Self { runs, run: None, snapshots: BTreeMap::new(), refusal: Cell::new(None) }
    }

    pub(super) fn keep(&mut self, step: usize, run: &mut dyn LiveRun) {
        let Some(snapshot) = self.unless_refused(run.snapshot()) else { return };
        self.snapshots.insert(step, snapshot);
        if self.snapshots.len() > MOST_SNAPSHOTS {
            let steps = Vec::from_iter(self.snapshots.keys().copied());
            least_useful(&steps, step).and_then(|step| self.snapshots.remove(&step));
        }
    }

    /// Makes sure that there is a snapshot at the beginning of a step, if one can be taken.
    pub(super) fn go_to(&mut self, step: usize) -> Result<(), Halt> {
        let nearest = self.snapshots.range(..=step).next_back().map(|(&at, _)| at);
        if nearest == Some(step) || self.run.as_ref().is_some_and(|(_, at)| *at == step) {
            return Ok(());
        }
        let usable = self.run.take().filter(|(_, at)| *at < step && Some(*at) >= nearest);
        let mut run = usable.map_or_else(|| self.resume(step), |(run, _)| Ok(run))?;
        for step in (nearest.is_none() && step > 0).then_some(0).into_iter().chain([step]) {
            if !self.runs.run_until(&mut *run, &|driver| has_begun(driver, step))? {
                let why = "two runs without faults differ; check that no file changes while the tests run";
                return Err(Halt::Failed(why.to_owned()));
            }
            // A run that has passed the first step could not take a snapshot there.
            if !has_begun(run.driver(), step + 1) {
                self.keep(step, &mut *run);
            }
        }
        self.run = Some((run, step));
        Ok(())
    }

    fn unless_refused<T>(&self, result: Result<T, String>) -> Option<T> {
        result.map_err(|why| self.refusal.set(Some(why))).ok()
    }

    /// A run that has got as near to a step as a snapshot allows.
    fn resume(&self, step: usize) -> Result<Box<dyn LiveRun>, Halt> {
        let resumed = self.snapshots.range(..=step).rev().find_map(|(_, it)| self.unless_refused(it.resume()));
        let mut run = resumed.map_or_else(|| self.runs.start(), Ok)?;
        lifecycle(&mut *run).stop_recording();
        Ok(run)
    }

    /// Runs an experiment at a step. A control run leaves the fault out.
    pub(super) fn branch(&self, step: usize, experiment: Experiment, fault: &FaultEntry) -> Result<Finished, Halt> {
        let mut run = self.resume(step)?;
        if experiment.control.is_none() {
            run.add_fault(fault.clone());
        }
        lifecycle(&mut *run).set_experiment(experiment.clone());
        self.runs.finish(run, experiment)
    }
}

#[cfg(test)]
mod tests {
    use super::least_useful;

    #[test]
    fn the_snapshots_that_stay_are_spread_over_the_suite() {
        assert_eq!(least_useful(&[0, 10, 11, 12, 30], 30), Some(11));
        assert_eq!(least_useful(&[0, 10, 11, 12, 30], 11), Some(10));
        assert_eq!(least_useful(&[0, 1], 1), None);
    }
}
