//! The parts of an attempt in which seedstorm sends the requests itself: a pair, and the retry of a failed request.

use std::sync::Arc;

use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultEntry;
use seedstorm_oracle::controls::NoControl;
use seedstorm_oracle::experiment::{Course, Experiment, FULL_FREEZE};
use seedstorm_oracle::record::Played;
use seedstorm_oracle::results::{AttemptEnd, Gap, Injection, Rule};
use seedstorm_oracle::script::{Order, Reading, Script};

use super::{Investigation, objection};
use crate::calls::runs::{Finished, Halt, locked};
use crate::calls::tuning::MOST_CONTROLS;

impl Investigation<'_, '_> {
    /// Makes a control run that several attempts at a step need, unless another one has made it.
    fn shared_control(&mut self, experiment: Experiment) -> Result<Arc<Finished>, Halt> {
        if let Some(run) = locked(&self.recording.controls).iter().find(|run| run.experiment == experiment) {
            return Ok(Arc::clone(run));
        }
        let run = self.new_branch(experiment, &self.fault.clone())?;
        let mut controls = locked(&self.recording.controls);
        controls.truncate(MOST_CONTROLS - 1);
        controls.push_front(Arc::clone(&run));
        Ok(run)
    }

    /// Plays a script to compare with. Other attempts at the same step share those that have no fault.
    fn play(&mut self, script: Script) -> Result<Option<Played>, Halt> {
        let is_held = script.order == Order::BesideHeld;
        let experiment =
            Experiment { fault: Injection::Overtake, freeze: Span::ZERO, ..self.first.with_script(script) };
        let run = if is_held {
            let hold = FaultEntry { lasts: Some(FULL_FREEZE), ..self.fault.clone() };
            self.new_branch(experiment, &hold)?
        } else {
            let control = Experiment { control: Some(Course::default()), ..experiment };
            self.shared_control(control)?
        };
        Ok(run.played().cloned())
    }

    /// A script with what it may leave.
    fn with_controls(&mut self, script: &Script) -> Result<Result<Script, NoControl>, Halt> {
        let mut unchecked = Vec::new();
        let expected = script.controls(&mut |control| {
            let played = self.play(control)?;
            unchecked.extend(played.iter().flat_map(|played| script.unchecked_tables(played)));
            Ok::<_, Halt>(played)
        })?;
        if expected.is_ok() {
            self.checked.gaps.extend(unchecked.into_iter().map(Gap::UncheckedTable));
        }
        Ok(expected.map(|expected| Script { expected: Some(expected), ..script.clone() }))
    }

    /// The first script of the pair that can read something.
    fn readable_script(&mut self) -> Result<Result<Script, NoControl>, Halt> {
        for script in self.attempt.scripts() {
            let result = self.with_controls(script)?;
            if result.is_ok() && matches!(script.reading, Reading::Answers(_)) {
                self.checked.gaps.push(Gap::ComparedAnswers);
            }
            if result != Err(NoControl::Unreadable) {
                return Ok(result);
            }
        }
        self.checked.gaps.push(Gap::UncheckedPairs(self.first.route.to_string()));
        Ok(Err(NoControl::Unreadable))
    }

    /// Holds the first request of a pair at each of its places, until one shows a lost update.
    pub(super) fn race(&mut self) -> Result<AttemptEnd, Halt> {
        let script = match self.readable_script()? {
            Ok(script) => script,
            Err(NoControl::Unrelated) => return Ok(AttemptEnd::Recovered),
            Err(NoControl::Unreadable) => return Ok(AttemptEnd::Inconclusive),
        };
        let mut end = None;
        for hold in self.attempt.holds(&self.recording.recorded.reference) {
            (self.fault, self.first) = (hold, self.first.with_script(script.clone()));
            let mut run = self.branch(self.first.clone())?;
            if objection(&run, Rule::LostUpdate).is_some() {
                let mut without_noise = script.clone();
                without_noise.remove_noise(&mut |control| self.play(control))?;
                self.first = self.first.with_script(without_noise);
                run = self.branch(self.first.clone())?;
            }
            end = end.max(self.follow_objections(&run)?);
            if objection(&run, Rule::LostUpdate).is_some() {
                break;
            }
        }
        Ok(end.unwrap_or(AttemptEnd::Recovered))
    }

    /// Sends a failed request again after a short freeze. If that shows damage, the application gets the full one,
    /// because a lock or a stored answer may expire.
    pub(super) fn retry(&mut self) -> Result<Option<AttemptEnd>, Halt> {
        let (screening, mut end) = (self.first.clone(), None);
        let times = self.attempt.retry_times();
        for &freeze in times {
            let Some(script) = self.attempt.retry(&self.recording.recorded.reference, freeze) else { break };
            let Ok(script) = self.with_controls(&script)? else { break };
            self.first = Experiment { freeze, ..self.first.with_script(script) };
            let run = self.branch(self.first.clone())?;
            if objection(&run, Rule::StuckRetry).is_none() {
                break;
            }
            if Some(&freeze) == times.last() {
                end = self.follow_objections(&run)?;
            }
        }
        self.first = screening;
        Ok(end)
    }
}
