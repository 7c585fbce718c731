//! The parts of an attempt in which seedstorm sends the requests itself: a pair, and the retry of a failed request.

use std::sync::Arc;

use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultEntry;
use seedstorm_oracle::attempts::{Hold, Look, Plan};
use seedstorm_oracle::comparison::Comparison;
use seedstorm_oracle::controls::NoControl;
use seedstorm_oracle::experiment::{Course, Experiment, FULL_FREEZE};
use seedstorm_oracle::record::Played;
use seedstorm_oracle::results::{AttemptEnd, Gap, Injection, Rule, Unjudged};
use seedstorm_oracle::script::{Order, Reading, Script};

use super::{Investigation, objection, objections};
use crate::test::calls::runs::{Finished, Halt, locked};
use crate::test::calls::tuning::MOST_CONTROLS;

/// What GETs show after a race.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sight {
    Damage,
    /// They show no damage, and the first is told that its resource does not exist.
    NoResource,
    Nothing,
}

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

    /// A script with what it may leave, and the reason if that does not show the effect of its first request.
    fn with_controls(&mut self, script: &Script) -> Result<Result<(Script, Option<Unjudged>), NoControl>, Halt> {
        let mut unchecked = Vec::new();
        let controls = script.controls(&mut |control| {
            let played = self.play(control)?;
            unchecked.extend(played.iter().flat_map(|played| script.unchecked_tables(played)));
            Ok::<_, Halt>(played)
        })?;
        if controls.is_ok() {
            self.checked.gaps.extend(unchecked.into_iter().map(Gap::UncheckedTable));
        }
        Ok(controls.map(|it| (Script { expected: Some(it.expected), ..script.clone() }, it.blind_spot)))
    }

    /// The script of a pair that reads rows, in the first way that shows them.
    fn script_with_rows(&mut self, plan: &Plan) -> Result<Result<(Script, Option<Unjudged>), NoControl>, Halt> {
        let mut best = Err(NoControl::Unreadable);
        for mut script in plan.rows.iter().chain(&plan.rows_in_request).cloned() {
            for probe in &plan.probes {
                script.probe(probe, &mut |control| self.play(control))?;
            }
            let result = self.with_controls(&script)?;
            if !matches!(result, Ok((_, Some(Unjudged::HiddenRows)))) {
                return Ok(result.or_else(|why| best.or(Err(why))));
            }
            best = best.or(result);
        }
        Ok(best)
    }

    /// Lets the pair race once for its rows, and once for its answers if the rows do not show everything.
    pub(super) fn race(&mut self) -> Result<AttemptEnd, Halt> {
        let plan = self.attempt.plan(&self.recording.recorded.reference);
        let (mut end, mut needs_answers) = (None, plan.needs_answers);
        match self.script_with_rows(&plan)? {
            Ok((script, blind_spot)) => {
                self.conclusion.blind_spot = blind_spot;
                end = Some(self.hold_at_each_place(script, &plan)?);
            }
            Err(NoControl::Unrelated) => {
                (self.conclusion.blind_spot, end) = (Some(Unjudged::Unrelated), Some(AttemptEnd::Recovered));
            }
            Err(NoControl::Unreadable) => needs_answers = true,
        }
        let is_blind =
            self.conclusion.blind_spot.is_some_and(|why| !matches!(why, Unjudged::Unrelated | Unjudged::Varying));
        if !needs_answers && !is_blind || self.has_lost_update {
            return Ok(end.unwrap_or(AttemptEnd::Recovered));
        }
        let answers = plan.answers.as_ref().map(|script| self.with_controls(script)).transpose()?;
        match answers.unwrap_or(Err(NoControl::Unreadable)) {
            Ok((script, blind_spot)) => {
                self.checked.gaps.extend(blind_spot.is_none().then_some(Gap::ComparedAnswers));
                self.conclusion.blind_spot =
                    blind_spot.map(|why| self.conclusion.blind_spot.filter(|_| is_blind).unwrap_or(why));
                end = end.max(Some(self.hold_at_each_place(script, &plan)?));
            }
            Err(NoControl::Unrelated) if end.is_none() => {
                (self.conclusion.blind_spot, end) = (Some(Unjudged::Unrelated), Some(AttemptEnd::Recovered));
            }
            Err(NoControl::Unrelated) => {}
            Err(NoControl::Unreadable) if plan.rows.is_some() && end.is_none() => {
                self.conclusion.blind_spot = Some(Unjudged::UnreadableTable);
            }
            Err(NoControl::Unreadable) => {
                self.conclusion.blind_spot = self.conclusion.blind_spot.or(Some(Unjudged::Unread));
            }
        }
        Ok(end.unwrap_or(AttemptEnd::Inconclusive))
    }

    fn run_script(&mut self, script: &Script) -> Result<Arc<Finished>, Halt> {
        self.first = self.first.with_script(script.clone());
        self.branch(self.first.clone())
    }

    /// Holds a request of the pair at each of its places, until one shows a lost update.
    fn hold_at_each_place(&mut self, script: Script, plan: &Plan) -> Result<AttemptEnd, Halt> {
        let (mut end, mut has_struck, mut has_met_lock) = (None, false, false);
        for Hold { fault, is_second, keeps_locks } in self.attempt.holds(&self.recording.recorded.reference) {
            // The other request would wait for the same lock, and get no further.
            if keeps_locks && has_met_lock {
                continue;
            }
            let ordered = |script: Script| if is_second { script.reversed() } else { script };
            let mut script = ordered(script.clone());
            self.fault = fault;
            let mut run = self.run_script(&script)?;
            if differs(&run) {
                script.remove_noise(&mut |control| self.play(control))?;
                run = self.run_script(&script)?;
                if !is_second && script.expected.as_ref().is_some_and(|it| !it.shows_change()) {
                    self.conclusion.blind_spot = self.conclusion.blind_spot.or(Some(Unjudged::Varying));
                }
            }
            self.is_visible = matches!(script.reading, Reading::Answers(_));
            if let Some(looks) = plan.looks.as_ref().filter(|_| !self.is_visible)
                && objection(&run, Rule::LostUpdate).is_some()
            {
                let sight = self.look(&ordered(looks.clone()))?;
                self.is_visible = sight == Sight::Damage;
                if plan.deletes && sight == Sight::NoResource {
                    script.expected.iter_mut().for_each(|expected| expected.is_invisible = true);
                }
                run = self.run_script(&script)?;
            }
            has_met_lock = run.comparison().is_some_and(Comparison::has_met_lock);
            has_struck |= run.comparison().is_some();
            self.first = run.experiment.clone();
            end = end.max(self.follow(&run, &objections(&run))?);
            self.has_lost_update = objection(&run, Rule::LostUpdate).is_some();
            if self.has_lost_update {
                break;
            }
        }
        self.conclusion.blind_spot = self.conclusion.blind_spot.or((!has_struck).then_some(Unjudged::Inconclusive));
        Ok(end.unwrap_or(AttemptEnd::Recovered))
    }

    /// Repeats the race with a script that sends GETs.
    fn look(&mut self, looks: &Script) -> Result<Sight, Halt> {
        let Ok((script, _)) = self.with_controls(looks)? else { return Ok(Sight::Nothing) };
        let run = self.run_script(&script)?;
        Ok(match run.played() {
            _ if objection(&run, Rule::LostUpdate).is_some() => Sight::Damage,
            Some(played) if script.finds_nothing(played) => Sight::NoResource,
            _ => Sight::Nothing,
        })
    }

    /// Plays the retry after this time. Returns `None` if the request does not work that late even without a fault.
    fn retry_after(&mut self, freeze: Span, look: Look) -> Result<Option<Arc<Finished>>, Halt> {
        let reference = &self.recording.recorded.reference;
        let Some(script) = self.attempt.retry(reference, freeze, look) else { return Ok(None) };
        let Ok((script, _)) = self.with_controls(&script)? else { return Ok(None) };
        let late = script.expected.as_ref().and_then(|expected| expected.allowed.last());
        if late.is_some_and(|late| late.answers.iter().any(|answer| answer.blames_client())) {
            return Ok(None);
        }
        self.first.freeze = freeze;
        self.run_script(&script).map(Some)
    }

    /// Sends the request again after a short freeze if it fails, and looks at the result. If that shows damage, the
    /// application gets a long freeze, because a lock or a stored answer may expire. Returns `None` if no damage lasts.
    #[expect(clippy::option_option, reason = "the confirmation of the damage may be postponed")]
    pub(super) fn retry(&mut self, look: Look) -> Result<Option<Option<AttemptEnd>>, Halt> {
        let (screening, mut end) = (self.first.clone(), None);
        let (short, long) = self.attempt.retry_times();
        let is_damaged = |run: &Finished| {
            if look == Look::Answers { objection(run, Rule::FalseSuccess).is_some() } else { differs(run) }
        };
        if self.retry_after(short, look)?.is_some_and(|run| is_damaged(&run)) {
            match long.iter().find_map(|&freeze| self.retry_after(freeze, look).transpose()).transpose()? {
                Some(run) if is_damaged(&run) => end = Some(self.follow(&run, &objections(&run))?),
                Some(_) => {}
                None => self.checked.gaps.push(Gap::FailingControl(screening.route.to_string())),
            }
        }
        self.first = screening;
        Ok(end)
    }

    /// Learns what two requests insert in turn.
    fn send_in_turn(&mut self) -> Result<(), Halt> {
        let in_sequence = self.control(self.first.clone(), Course::default())?.comparison().and_then(Comparison::pair);
        let why = || Halt::Failed(format!("{} is too slow or too large to be sent twice", self.first.route));
        self.first.usual.in_sequence = Some(in_sequence.ok_or_else(why)?);
        Ok(())
    }

    /// If two requests insert more together than in turn, their rows show which of these INSERTs only record them.
    pub(super) fn prepare_duplicate(&mut self) -> Result<(), Halt> {
        self.send_in_turn()?;
        let reference = &self.recording.recorded.reference;
        if objection(&*self.branch(self.first.clone())?, Rule::RequestRace).is_some()
            && let Some(script) = self.attempt.retry(reference, Span::ZERO, Look::AllRows)
            && let Ok(controls) = script.controls(&mut |control| self.play(control))?
            && !controls.expected.records.is_empty()
        {
            self.first.usual.logs = reference.logs_of(self.attempt.step, &controls.expected.records);
            self.send_in_turn()?;
        }
        Ok(())
    }
}

/// Whether a script has left something that its controls do not.
fn differs(run: &Finished) -> bool {
    [Rule::LostUpdate, Rule::StuckRetry, Rule::MinorDifference].into_iter().any(|rule| objection(run, rule).is_some())
}
