//! The last run of a violation, which takes no snapshot of the tests and becomes its reproducer.

use seedstorm_model::fault::FaultEntry;
use seedstorm_oracle::experiment::{Experiment, Procedure};
use seedstorm_oracle::results::{AttemptEnd, CallFinding};
use seedstorm_oracle::rules::Objection;

use super::{Investigation, objections};
use crate::test::calls::reaim::{Reaimed, renew};
use crate::test::calls::runs::{Finished, Halt, Runs};
use crate::test::calls::trunk::Trunk;
use crate::test::calls::tuning::FEWEST_STEPS_TO_SKIP;
use crate::test::calls::work::Dismissal;

/// A run with its settings and its fault.
struct Confirmation<'r> {
    runs: Runs<'r>,
    fault: FaultEntry,
    run: Finished,
}

impl Confirmation<'_> {
    /// The same objection in this run. A recording of fewer tests may give its route another name.
    fn shows(&self, found: &Objection) -> Option<Objection> {
        let is_same = |it: &Objection| {
            let (one, other) = (&it.finding, &found.finding);
            one.has_same_damage(other) || (one.rule, &one.variant) == (other.rule, &other.variant)
        };
        let mut same = objections(&self.run).into_iter().find(is_same)?;
        same.finding = CallFinding { details: same.finding.details, view: same.finding.view, ..found.finding.clone() };
        Some(same)
    }
}

impl<'r> Investigation<'_, 'r> {
    /// Makes an experiment with only its own tests. Returns `None` if that saves no time, or if they need the others.
    fn run_alone(&self, experiment: &Experiment) -> Result<Option<Confirmation<'r>>, Halt> {
        let is_far = self.recording.recorded.reference.steps_before_test(self.attempt.step) >= FEWEST_STEPS_TO_SKIP;
        let Some(own) = experiment.test.as_ref().filter(|_| is_far) else { return Ok(None) };
        let mut names = vec![own.name.to_string()];
        match &experiment.procedure {
            Procedure::Recover | Procedure::RunToEnd => return Ok(None),
            Procedure::Confirm(Some(judged)) if *judged != own.name => names.push(judged.to_string()),
            _ => {}
        }
        let (runs, mut experiment, mut fault) =
            (self.recording.runs.with_tests(&names), experiment.clone(), self.fault.clone());
        match renew(&mut Trunk::new(runs.clone()), &mut experiment, &mut fault) {
            Ok(_) => {}
            Err(Reaimed::Stopped) => return Err(Halt::Stopped),
            Err(_) => return Ok(None),
        }
        match runs.whole(experiment, &fault) {
            Ok(run) => Ok(Some(Confirmation { runs, fault, run })),
            Err(Halt::Stopped) => Err(Halt::Stopped),
            Err(Halt::Failed(_)) => Ok(None),
        }
    }

    fn confirmation(&self, experiment: Experiment, found: &Objection) -> Result<Confirmation<'r>, Halt> {
        if let Some(alone) = self.run_alone(&experiment)?.filter(|alone| alone.shows(found).is_some()) {
            return Ok(alone);
        }
        let (runs, fault) = (self.recording.runs.clone(), self.fault.clone());
        Ok(Confirmation { run: runs.whole(experiment, &fault)?, runs, fault })
    }

    /// Repeats the pending experiments, and reports what they show. One run may confirm several rules.
    pub(super) fn report_pending(&mut self) -> Result<Option<AttemptEnd>, Halt> {
        let (mut end, mut last) = (None, None::<Confirmation<'r>>);
        for (experiment, found) in std::mem::take(&mut self.pending) {
            let confirmation = match last.take().filter(|earlier| earlier.shows(&found).is_some()) {
                Some(earlier) => earlier,
                None if self.is_known(&found) => {
                    end = Some(AttemptEnd::Violated);
                    continue;
                }
                None => self.confirmation(experiment, &found)?,
            };
            if let Some(confirmed) = confirmation.shows(&found) {
                self.report_of((&confirmation.runs, &confirmation.fault), &confirmation.run, &confirmed)?;
                end = Some(AttemptEnd::Violated);
            } else {
                end = end.max(self.unconfirmed(Dismissal::Confirmation));
            }
            last = Some(confirmation);
        }
        Ok(end)
    }
}
