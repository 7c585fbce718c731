//! Makes one attempt: a cheap screening run, and further runs that confirm or dismiss what it has shown.

use std::sync::atomic::Ordering;

use seedstorm_base::time::Span;
use seedstorm_kernel::sim::{Failure, FailureKind};
use seedstorm_model::fault::FaultEntry;
use seedstorm_oracle::attempts::Attempt;
use seedstorm_oracle::comparison::Comparison;
use seedstorm_oracle::experiment::{Course, Experiment, Procedure};
use seedstorm_oracle::results::{AttemptEnd, CallFinding, Gap, Injection, Rule};
use seedstorm_oracle::rules::{Objection, is_suspect, judge};

use super::Enumeration;
use super::trunk::{Finished, Halt, Trunk};

/// The freezes that are tried if a test does not survive the full one, even without a fault.
const SHORTER_FREEZES: [Span; 2] = [Span::secs(50), Span::secs(8)];
/// How many pairs of runs with and without the fault must agree that it makes a test fail. Each pair has a slightly
/// longer freeze, and with it other random numbers, so that a flaky test is not taken for a false success.
const AGREEING_PAIRS: u64 = 4;

pub(super) struct Investigation<'a> {
    shared: &'a Enumeration<'a>,
    trunk: &'a Trunk<'a>,
    rank: u32,
    first: Experiment,
    fault: FaultEntry,
    /// The violations that only lack their run without shortcuts.
    pending: Vec<(Experiment, Objection)>,
}

fn objections(run: &Finished) -> Vec<Objection> {
    let Some(comparison) = run.comparison() else { return Vec::new() };
    let mut all = if run.finished_at.is_some() { judge(comparison) } else { Vec::new() };
    // The test does not know of the copies of its request, so assertions about its data may fail because of them.
    let has_copies = matches!(run.experiment.fault, Injection::Duplicate | Injection::RepeatedOutage);
    let is_judged = run.experiment.procedure != Procedure::InProcess && (!has_copies || run.finished_at.is_none());
    all.extend(run.outcome.violation.iter().filter(|_| is_judged).map(|it| Objection::of_program(comparison, it)));
    all
}

fn objection(run: &Finished, rule: Rule) -> Option<Objection> {
    objections(run).into_iter().find(|it| it.finding.rule == rule)
}

impl<'a> Investigation<'a> {
    pub(super) fn new(shared: &'a Enumeration<'a>, trunk: &'a Trunk<'a>, rank: u32, attempt: &Attempt) -> Self {
        let (first, fault) = (attempt.experiment(&shared.reference), attempt.entry(&shared.reference));
        Self { shared, trunk, rank, first, fault, pending: Vec::new() }
    }

    /// Reports the findings. Returns the result, and how many tests have failed with an excuse. The result is
    /// [`AttemptEnd::NotTried`] if the attempt is postponed.
    pub(super) fn run(mut self, may_postpone: bool) -> Result<(AttemptEnd, u32), Halt> {
        if self.first.procedure == Procedure::SendTwice {
            let in_sequence = self.control(&self.first, Course::default())?.comparison().and_then(Comparison::pair);
            let why = || Halt::Failed(format!("{} is too slow or too large to be sent twice", self.first.route));
            self.first.usual.in_sequence = Some(in_sequence.ok_or_else(why)?);
        }
        let screen = self.branch(&self.first)?;
        let Some(comparison) = screen.comparison() else {
            return Err(Halt::Failed(format!("a fault in {} has not met its call", self.first.route)));
        };
        let mut ends = Vec::new();
        for suspected in &objections(&screen) {
            let CallFinding { rule, variant, .. } = &suspected.finding;
            let is_usual = *rule == Rule::ProgramFailure && self.shared.runs.failed_assertion.as_ref() == Some(variant);
            if rule.is_warning() {
                self.report(&screen, suspected)?;
                ends.push(AttemptEnd::Warned);
            } else if !is_usual {
                ends.extend(self.confirm(suspected)?);
            }
        }
        ends.extend(self.report_pending()?);
        if is_suspect(comparison) {
            if may_postpone && !ends.contains(&AttemptEnd::Violated) && !self.is_urgent(comparison) {
                return Ok((AttemptEnd::NotTried, 0));
            }
            ends.extend(self.check_recovery(comparison)?);
        }
        let failed = comparison.failed_tests();
        let has_recovered = failed == 0 && comparison.has_usual_answer();
        let otherwise = if has_recovered { AttemptEnd::Recovered } else { AttemptEnd::FailedCleanly };
        let end = ends.into_iter().max().unwrap_or(otherwise);
        Ok((end, if end == AttemptEnd::Violated { 0 } else { failed }))
    }

    fn branch(&self, experiment: &Experiment) -> Result<Finished, Halt> {
        self.trunk.branch(experiment.clone(), &self.fault)
    }

    fn control(&self, experiment: &Experiment, course: Course) -> Result<Finished, Halt> {
        self.trunk.branch(Experiment { control: Some(course), ..experiment.clone() }, &self.fault)
    }

    fn finding(&self, objection: &Objection) -> CallFinding {
        CallFinding { rank: self.rank, ..objection.finding.clone() }
    }

    fn is_known(&self, objection: &Objection) -> bool {
        !self.shared.results().would_keep(&self.finding(objection))
    }

    fn unconfirmed(&self) -> Option<AttemptEnd> {
        self.shared.results().add_gap(Gap::FailingControl(self.first.route.to_string()));
        Some(AttemptEnd::Inconclusive)
    }

    /// Returns `None` if the violation is now pending, or if it was due to the shortcuts of the screening run.
    fn confirm(&mut self, suspected: &Objection) -> Result<Option<AttemptEnd>, Halt> {
        if self.is_known(suspected) {
            return Ok(Some(AttemptEnd::Violated));
        }
        let (rule, mut experiment) = (suspected.finding.rule, self.first.clone());
        if let Procedure::Screen { .. } = experiment.procedure {
            experiment.procedure = if rule == Rule::ProgramFailure {
                Procedure::RunToEnd
            } else {
                Procedure::Confirm(suspected.test.clone())
            };
        }
        let mut shorter =
            SHORTER_FREEZES.into_iter().filter(|_| matches!(rule, Rule::FalseSuccess | Rule::ProgramFailure));
        let mut after_full_freeze = None;
        let found = loop {
            let run = self.branch(&experiment)?;
            let Some(found) = objection(&run, rule) else { return Ok(None) };
            // A shorter freeze may end before a retry that the full one has shown.
            let undone = run.comparison().map(|it| (it.missing_writes().len(), !it.has_repeated_call()));
            if undone > *after_full_freeze.get_or_insert(undone) {
                return Ok(None);
            }
            if !self.fails_without_fault(&run, &found)? {
                break found;
            }
            let Some(freeze) = shorter.next() else { return Ok(self.unconfirmed()) };
            experiment.freeze = freeze;
        };
        for pair in (1..AGREEING_PAIRS).filter(|_| rule == Rule::FalseSuccess && !self.is_known(&found)) {
            let varied =
                self.branch(&Experiment { freeze: experiment.freeze + Span::ms(pair), ..experiment.clone() })?;
            if objection(&varied, rule).is_none() || self.fails_without_fault(&varied, &found)? {
                return Ok(self.unconfirmed());
            }
        }
        self.pending.push((experiment, found));
        Ok(None)
    }

    /// Makes the control run for what a run has found.
    fn fails_without_fault(&self, run: &Finished, found: &Objection) -> Result<bool, Halt> {
        let control = self.control(&run.experiment, run.comparison().map(Comparison::course).unwrap_or_default())?;
        let has_failed = |control: Comparison<'_>| found.test.as_ref().is_some_and(|test| control.has_failed(test));
        Ok(control.comparison().is_none_or(has_failed) || objection(&control, found.finding.rule).is_some())
    }

    /// The check of recovery runs the suite five times or more. If tests depend on each other, most faults would call
    /// for it, and leave no time for other calls. So a long suite gets it at once only for its first dead link.
    fn is_urgent(&self, screen: Comparison<'_>) -> bool {
        self.first.usual.may_rerun
            || screen.has_dead_link() && !self.shared.has_checked_dead_link.swap(true, Ordering::Relaxed)
    }

    fn check_recovery(&mut self, screen: Comparison<'_>) -> Result<Option<AttemptEnd>, Halt> {
        // This check runs the whole suite many times, so it is not repeated for a route that has failed it.
        if self.is_known(&Objection::new(Rule::NoRecovery, screen, "")) {
            return Ok(Some(AttemptEnd::Violated));
        }
        let experiment = Experiment { procedure: Procedure::Recover, ..self.first.clone() };
        let run = self.branch(&experiment)?;
        if run.comparison().is_some_and(Comparison::has_lasting_errors) {
            self.shared.results().add_gap(Gap::LastingErrors(self.first.route.to_string()));
            return Ok(Some(AttemptEnd::Inconclusive));
        }
        let Some(found) = objection(&run, Rule::NoRecovery) else { return Ok(None) };
        if self.fails_without_fault(&run, &found)? {
            return Ok(self.unconfirmed());
        }
        self.pending.push((experiment, found));
        self.report_pending()
    }

    /// Repeats the pending experiments without shortcuts, and reports what they show. One run may confirm several
    /// rules.
    fn report_pending(&mut self) -> Result<Option<AttemptEnd>, Halt> {
        let (mut end, mut last) = (None, None);
        for (experiment, found) in std::mem::take(&mut self.pending) {
            let same = |run: &Finished| {
                objections(run).into_iter().find(|it| it.finding.identity() == found.finding.identity())
            };
            let plain = match last.take().filter(|earlier| same(earlier).is_some()) {
                Some(earlier) => earlier,
                None if self.is_known(&found) => {
                    end = Some(AttemptEnd::Violated);
                    continue;
                }
                None => self.shared.runs.plain(experiment, &self.fault)?,
            };
            if let Some(confirmed) = same(&plain) {
                self.report(&plain, &confirmed)?;
                end = Some(AttemptEnd::Violated);
            } else {
                end = end.max(self.unconfirmed());
            }
            last = Some(plain);
        }
        Ok(end)
    }

    fn report(&self, run: &Finished, found: &Objection) -> Result<(), Halt> {
        if self.is_known(found) {
            return Ok(());
        }
        let rule = Some(found.finding.rule).filter(|&rule| rule != Rule::ProgramFailure);
        let of_rule = rule.zip(run.finished_at).map(|(rule, at)| Failure {
            property: rule.name().to_owned(),
            kind: FailureKind::Safety,
            at,
            evidence: found.evidence(),
        });
        let (experiment, verdict) = (Experiment { rule, ..run.experiment.clone() }, of_rule.or(run.outcome.failure()));
        let reproducer = self.shared.runs.reproducer((&experiment, &self.fault), &run.outcome, verdict)?;
        self.shared.report(self.finding(found), &reproducer);
        Ok(())
    }
}
