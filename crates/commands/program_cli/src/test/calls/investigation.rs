//! Makes one attempt: a cheap screening run, and further runs that confirm or dismiss what it has shown.
//!
//! A later check of an attempt takes the same steps as the first, and finds the runs of that one in its memo.

mod confirmation;
mod memo;
mod scripts;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::Reproducer;
use seedstorm_kernel::sim::{Failure, FailureKind};
use seedstorm_model::fault::FaultEntry;
use seedstorm_oracle::attempts::{Attempt, Look};
use seedstorm_oracle::comparison::Comparison;
use seedstorm_oracle::experiment::{Course, Experiment, FULL_FREEZE, Procedure, SHORT_FREEZE};
use seedstorm_oracle::results::{AttemptEnd, CallFinding, Gap, Injection, Rule};
use seedstorm_oracle::rules::{Objection, is_suspect, is_worth_retrying, judge};

use super::catalog::Recording;
use super::enumeration::Observer;
use super::runs::{Finished, Halt, Runs};
use super::trunk::Trunk;
use super::work::{Assignment, Certainty, Check, Checked, Conclusion, Dismissal, Observation};
use memo::Memo;

pub(super) use memo::Memos;

/// The freezes that are tried if a test does not survive the full one, even without a fault.
const SHORTER_FREEZES: [Span; 2] = [Span::secs(50), Span::secs(8)];
/// How many pairs of runs with and without the fault must agree that it makes a test fail. Each further pair has
/// another short freeze, and with it other random numbers, so that a flaky test is not taken for a false success.
const AGREEING_PAIRS: u64 = 4;

/// The settings and the fault of a run.
type Setup<'a> = (&'a Runs<'a>, &'a FaultEntry);

pub(super) struct Investigation<'a, 'r> {
    attempt: &'a Attempt,
    recording: &'a Recording<'r>,
    trunk: &'a mut Trunk<'r>,
    observer: &'a dyn Observer,
    /// It also gets the findings of this check.
    work: Assignment,
    memo: Memo,
    checked: Checked,
    /// What it has concluded so far.
    conclusion: Conclusion,
    /// Its experiment without shortcuts, and the one with shortcuts if this check begins with that.
    first: Experiment,
    brief: Option<Experiment>,
    fault: FaultEntry,
    /// The violations that only lack their run without shortcuts.
    pending: Vec<(Experiment, Objection)>,
    /// For a pair: whether its last run has shown a lost update.
    has_lost_update: bool,
    /// Whether a GET shows the damage of that run.
    is_visible: bool,
}

fn objections(run: &Finished) -> Vec<Objection> {
    let Some(comparison) = run.comparison() else { return Vec::new() };
    let mut all = if run.finished_at.is_some() { judge(comparison) } else { Vec::new() };
    // The test does not know of the copies of its request, so assertions about its data may fail because of them.
    let has_copies = matches!(run.experiment.fault, Injection::Duplicate | Injection::RepeatedOutage)
        || run.experiment.script().is_some();
    let is_judged = run.experiment.procedure != Procedure::InProcess && (!has_copies || run.finished_at.is_none());
    all.extend(run.outcome.violation.iter().filter(|_| is_judged).map(|it| Objection::of_program(comparison, it)));
    all
}

fn objection(run: &Finished, rule: Rule) -> Option<Objection> {
    objections(run).into_iter().find(|it| it.finding.rule == rule)
}

/// How much of its work a step has left undone.
fn undone(run: &Finished) -> Option<(usize, bool)> {
    run.comparison().map(|it| (it.missing_writes().len(), !it.has_repeated_call()))
}

impl<'a, 'r> Investigation<'a, 'r> {
    /// Makes one check of an attempt.
    pub(super) fn check(
        attempt: &Attempt,
        recording: &Recording<'r>,
        work: Assignment,
        trunk: &mut Trunk<'r>,
        memos: &Memos,
        observer: &dyn Observer,
    ) -> Checked {
        let reference = &recording.recorded.reference;
        let first = attempt.experiment(reference);
        let brief = attempt.brief(&first).filter(|_| !matches!(work.check, Check::Thorough { .. }));
        let next = brief.is_some().then_some(Check::Thorough { is_repetition: true });
        let investigation = Investigation {
            attempt,
            recording,
            trunk,
            observer,
            memo: memos.take(work.id),
            work,
            checked: Checked::default(),
            conclusion: Conclusion { next, ..Conclusion::default() },
            first,
            brief,
            fault: attempt.entry(reference),
            pending: Vec::new(),
            has_lost_update: false,
            is_visible: false,
        };
        investigation.conclude(memos)
    }

    fn conclude(mut self, memos: &Memos) -> Checked {
        let result = self.run();
        self.checked.gaps.extend(self.trunk.refusal.take().map(Gap::NoSnapshot));
        let is_aborted = result.is_err();
        let (end, excused) = match result {
            Ok(result) => result,
            Err(Halt::Stopped) => return self.checked,
            Err(Halt::Failed(why)) => {
                self.checked.gaps.push(Gap::FailedRun(why));
                self.conclusion.next = self.conclusion.next.filter(|&next| next == Check::Confirm);
                (self.memo.end.unwrap_or(AttemptEnd::Inconclusive), 0)
            }
        };
        memos.keep(self.work.id, self.memo, self.conclusion.next);
        Checked { conclusion: Some(Conclusion { end, excused, is_aborted, ..self.conclusion }), ..self.checked }
    }

    /// Returns the result so far, and how many tests have failed with an excuse.
    fn run(&mut self) -> Result<(AttemptEnd, u32), Halt> {
        if self.first.script().is_some() {
            return self.race().map(|end| (end, 0));
        }
        if self.first.procedure == Procedure::SendTwice {
            self.prepare_duplicate()?;
        }
        let screen = self.branch(self.brief.as_ref().unwrap_or(&self.first).clone())?;
        let Some(comparison) = screen.comparison() else {
            return Err(Halt::Failed(format!("a fault in {} has not met its call", self.first.route)));
        };
        if self.work.check != Check::Recover {
            let mut suspected = objections(&screen);
            let is_partial = |it: &Objection| it.finding.rule == Rule::PartialWrite;
            self.memo.end = None;
            if comparison.claims_success()
                && suspected.iter().any(is_partial)
                && let Some(end) = self.retry(Look::Answers)?
            {
                suspected.retain(|it| !is_partial(it));
                self.memo.end = end;
            }
            self.memo.end = self.follow(&screen, &suspected)?.max(self.memo.end);
            let has_retried = self.work.check == Check::Thorough { is_repetition: true };
            if is_worth_retrying(comparison) && !has_retried {
                self.memo.end = self.retry(Look::NeededRows)?.flatten().max(self.memo.end);
            }
        }
        if is_suspect(comparison) {
            let is_searching =
                self.work.check == Check::Screen && self.conclusion.next.is_none_or(|it| it > Check::Recover);
            self.memo.is_urgent |= is_searching && self.is_urgent(comparison);
            if self.memo.is_urgent || self.work.check >= Check::Recover {
                self.memo.end = self.check_recovery(comparison)?.max(self.memo.end);
            } else {
                self.postpone(Check::Recover);
            }
        }
        let failed = comparison.failed_tests();
        let has_recovered = failed == 0 && comparison.has_usual_answer();
        let otherwise = if has_recovered { AttemptEnd::Recovered } else { AttemptEnd::FailedCleanly };
        let end = self.memo.end.unwrap_or(otherwise);
        Ok((end, if end == AttemptEnd::Violated { 0 } else { failed }))
    }

    /// Returns the worst result of what the rules object to in the screening run.
    fn follow(&mut self, screen: &Finished, objections: &[Objection]) -> Result<Option<AttemptEnd>, Halt> {
        let mut end = None;
        for suspected in objections {
            let CallFinding { rule, variant, .. } = &suspected.finding;
            let is_usual =
                *rule == Rule::ProgramFailure && self.recording.recorded.failed_assertion.as_ref() == Some(variant);
            if rule.is_warning() {
                end = end.max(self.warn(screen, suspected)?.then_some(AttemptEnd::Warned));
            } else if self.is_known(suspected) {
                end = Some(AttemptEnd::Violated);
            } else if !is_usual && !self.is_left_to_another(suspected) {
                end = end.max(self.confirm(suspected)?);
            }
        }
        Ok(end.max(self.report_pending()?))
    }

    /// Reports a new warning, unless the full freeze makes it go away. Returns whether it stays.
    fn warn(&mut self, screen: &Finished, suspected: &Objection) -> Result<bool, Halt> {
        if self.is_known(suspected) {
            return Ok(true);
        }
        if !screen.comparison().is_some_and(Comparison::is_cut_short) {
            return self.report(screen, suspected).map(|()| true);
        }
        let run = self.branch(Experiment { freeze: FULL_FREEZE, ..screen.experiment.clone() })?;
        objection(&run, suspected.finding.rule).map_or(Ok(false), |found| self.report(&run, &found).map(|()| true))
    }

    fn postpone(&mut self, check: Check) {
        self.conclusion.next = Some(self.conclusion.next.map_or(check, |known| known.min(check)));
    }

    /// Whether the search leaves a suspicion to the attempt that has had it first.
    fn is_left_to_another(&mut self, suspected: &Objection) -> bool {
        let is_left = self.work.check == Check::Screen && self.work.known.has_equal(&suspected.finding);
        if is_left {
            self.postpone(Check::Repeat);
        }
        is_left
    }

    /// Announces a violation that has passed its first control run. Returns whether its confirmation is postponed.
    fn announce(&mut self, run: &Finished, found: &Objection) -> Result<bool, Halt> {
        let is_first = !self.work.known.has_equal(&found.finding);
        if is_first {
            let (recording, fault) = (self.recording, self.fault.clone());
            let finding = self.observe((&recording.runs, &fault), run, found, Certainty::Suspected)?;
            self.work.known.unconfirmed.push(finding);
        }
        let is_searching = self.work.check == Check::Screen;
        if is_searching {
            self.postpone(if is_first { Check::Confirm } else { Check::Repeat });
        }
        Ok(is_searching)
    }

    fn branch(&mut self, experiment: Experiment) -> Result<Arc<Finished>, Halt> {
        if let Some((_, known)) =
            self.memo.runs.iter().find(|(fault, run)| *fault == self.fault && run.experiment == experiment)
        {
            return Ok(Arc::clone(known));
        }
        let run = self.new_branch(experiment, &self.fault.clone())?;
        self.memo.runs.push((self.fault.clone(), Arc::clone(&run)));
        Ok(run)
    }

    fn new_branch(&mut self, experiment: Experiment, fault: &FaultEntry) -> Result<Arc<Finished>, Halt> {
        self.trunk.go_to(self.attempt.step)?;
        self.trunk.branch(self.attempt.step, experiment, fault).map(Arc::new)
    }

    fn control(&mut self, experiment: Experiment, course: Course) -> Result<Arc<Finished>, Halt> {
        self.branch(Experiment { control: Some(course), ..experiment })
    }

    fn finding(&self, objection: &Objection) -> CallFinding {
        let mut finding = CallFinding { rank: self.work.rank, ..objection.finding.clone() };
        finding.race.iter_mut().for_each(|race| race.is_visible = self.is_visible);
        finding
    }

    fn is_known(&self, objection: &Objection) -> bool {
        !self.work.known.would_keep(&self.finding(objection))
    }

    fn unconfirmed(&mut self, why: Dismissal) -> Option<AttemptEnd> {
        self.conclusion.objection = Some(why);
        self.checked.gaps.push(Gap::FailingControl(self.first.route.to_string()));
        Some(AttemptEnd::Inconclusive)
    }

    /// Returns `None` if the violation is now pending or postponed, or was due to the shortcuts of the screening run.
    fn confirm(&mut self, suspected: &Objection) -> Result<Option<AttemptEnd>, Halt> {
        let (rule, mut experiment) = (suspected.finding.rule, self.first.clone());
        if let Procedure::Screen { .. } = experiment.procedure {
            experiment.procedure = if rule == Rule::ProgramFailure {
                Procedure::RunToEnd
            } else {
                Procedure::Confirm(suspected.test.clone())
            };
        }
        let may_be_shorter = matches!(rule, Rule::FalseSuccess | Rule::ProgramFailure) && !experiment.usual.is_local;
        let mut shorter = SHORTER_FREEZES.into_iter().filter(|_| may_be_shorter);
        let mut after_full_freeze = None;
        let (run, found) = loop {
            let run = self.branch(experiment.clone())?;
            let Some(found) = objection(&run, rule) else { return Ok(None) };
            // A shorter freeze may end before a retry that the full one has shown.
            if undone(&run) > *after_full_freeze.get_or_insert(undone(&run)) {
                return Ok(None);
            }
            if !self.fails_without_fault(&run, &found)? {
                break (run, found);
            }
            let Some(freeze) = shorter.next() else { return Ok(self.unconfirmed(Dismissal::Control)) };
            experiment.freeze = freeze;
        };
        // Ten routes may overwrite the same rows. Only the one that reports show gets a run for its reproducer.
        let precedence = self.finding(&found).precedence();
        let is_shown = |it: &CallFinding| it.reproducer.is_some() && it.precedence() < precedence;
        if self.work.known.findings.iter().any(|it| is_shown(it) && it.has_same_damage(&found.finding)) {
            return self.report(&run, &found).map(|()| Some(AttemptEnd::Violated));
        }
        if self.announce(&run, &found)? {
            return Ok(None);
        }
        let pairs = if found.test.is_some() && !self.is_known(&found) { AGREEING_PAIRS } else { 1 };
        for pair in 1..pairs {
            let with = |freeze: Span| Experiment { freeze: freeze + Span::ms(pair), ..experiment.clone() };
            let mut varied = self.branch(with(experiment.freeze.min(SHORT_FREEZE)))?;
            // The short freeze may end before a retry, or before the damage shows.
            if undone(&varied) != undone(&run) || objection(&varied, rule).is_none() {
                varied = self.branch(with(experiment.freeze))?;
            }
            if objection(&varied, rule).is_none() {
                return Ok(self.unconfirmed(Dismissal::Confirmation));
            }
            if self.fails_without_fault(&varied, &found)? {
                return Ok(self.unconfirmed(Dismissal::Control));
            }
        }
        self.pending.push((experiment, found));
        Ok(None)
    }

    /// Makes the control run for what a run has found.
    fn fails_without_fault(&mut self, run: &Finished, found: &Objection) -> Result<bool, Halt> {
        let course = run.comparison().map(Comparison::course).unwrap_or_default();
        let control = self.control(run.experiment.clone(), course)?;
        let has_failed = |control: Comparison<'_>| found.test.as_ref().is_some_and(|test| control.has_failed(test));
        Ok(control.comparison().is_none_or(has_failed) || objection(&control, found.finding.rule).is_some())
    }

    /// The check of recovery runs the suite five times or more. If tests depend on each other, most faults would call
    /// for it, and leave no time for other calls. So it is made at once only for a dead link, and in a long suite only
    /// for the first.
    fn is_urgent(&self, screen: Comparison<'_>) -> bool {
        let is_first = || !self.recording.has_checked_dead_link.swap(true, Ordering::Relaxed);
        self.recording.recorded.is_whole && screen.has_dead_link() && (self.first.usual.may_rerun || is_first())
    }

    fn check_recovery(&mut self, screen: Comparison<'_>) -> Result<Option<AttemptEnd>, Halt> {
        // This check runs the whole suite many times, so it is not repeated for a route that has failed it.
        let suspected = Objection::new(Rule::NoRecovery, screen, "");
        if self.is_known(&suspected) {
            return Ok(Some(AttemptEnd::Violated));
        }
        if self.is_left_to_another(&suspected) {
            return Ok(None);
        }
        let experiment = Experiment { procedure: Procedure::Recover, ..self.first.clone() };
        let run = self.branch(experiment.clone())?;
        if run.comparison().is_some_and(Comparison::has_lasting_errors) {
            self.checked.gaps.push(Gap::LastingErrors(self.first.route.to_string()));
            return Ok(Some(AttemptEnd::Inconclusive));
        }
        let Some(found) = objection(&run, Rule::NoRecovery) else { return Ok(None) };
        if self.fails_without_fault(&run, &found)? {
            return Ok(self.unconfirmed(Dismissal::Control));
        }
        if !self.announce(&run, &found)? {
            self.pending.push((experiment, found));
        }
        self.report_pending()
    }

    fn report(&mut self, run: &Finished, found: &Objection) -> Result<(), Halt> {
        let (recording, fault) = (self.recording, self.fault.clone());
        self.report_of((&recording.runs, &fault), run, found)
    }

    fn report_of(&mut self, setup: Setup<'_>, run: &Finished, found: &Objection) -> Result<(), Halt> {
        if !self.is_known(found) {
            let finding = self.observe(setup, run, found, Certainty::Established)?;
            self.work.known.add_finding(finding);
        }
        Ok(())
    }

    /// Has the reproducer of a finding saved, and adds the finding to the result of this check.
    fn observe(
        &mut self,
        setup: Setup<'_>,
        run: &Finished,
        found: &Objection,
        certainty: Certainty,
    ) -> Result<CallFinding, Halt> {
        let mut finding = self.finding(found);
        let is_accepted = self.observer.is_accepted(&finding);
        if !is_accepted {
            self.observer.save(&mut finding, &reproducer(setup, run, found)?, certainty);
        }
        self.checked.observations.push(Observation { finding: finding.clone(), certainty, is_accepted });
        Ok(finding)
    }
}

fn reproducer((runs, fault): Setup<'_>, run: &Finished, found: &Objection) -> Result<Reproducer, Halt> {
    let rule = Some(found.finding.rule).filter(|&rule| rule != Rule::ProgramFailure);
    let of_rule = rule.zip(run.finished_at).map(|(rule, at)| Failure {
        property: rule.name().to_owned(),
        kind: FailureKind::Safety,
        at,
        evidence: found.evidence(),
    });
    let experiment = run.comparison().map_or_else(|| run.experiment.clone(), Comparison::with_outcome);
    let (mut experiment, verdict) = (Experiment { rule, ..experiment }, of_rule.or(run.outcome.failure()));
    experiment.withhold_credentials(&run.record);
    runs.reproducer((&experiment, fault), &run.outcome, verdict)
}
