//! The order of events in a reference run, and in an experiment from its step on.

use seedstorm_base::time::{Span, Time};
use seedstorm_proxy::{Proxy, SeenCall};
use seedstorm_wire::Answer;

use super::{Command, Phase, Stepper};
use crate::comparison::Comparison;
use crate::experiment::{Course, Experiment, FULL_FREEZE, LARGE_SUITE, Procedure, REPEATED_OUTAGES};
use crate::record::{QUIET, Step, TestRun};
use crate::reference::is_sql;
use crate::results::Injection;

/// How long an outage lasts at most while its step has no answer.
pub(super) const LONGEST_OUTAGE: Span = Span::secs(30);
/// How long the replicas get to catch up after a request has met them late.
const CATCH_UP: Span = Span::secs(3);
/// How often a test must fail again, besides once for each dead connection that a pool may hand out.
const FAILED_REPETITIONS: u32 = 3;
/// How often a screening run looks whether its freeze can end.
const LOOK_EVERY: Span = Span::secs(20);
/// How many later tests a screening run of the last pass waits for at most, unless it runs to the end.
const LATER_TESTS: usize = 20;
/// How many later requests of one long test a screening run waits for, if the application has not hidden the fault.
const LATER_STEPS: usize = 100;

/// How far a run has got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Stage {
    /// The reference run records the tests.
    Reference,
    /// It records what the services do without them.
    Idle,
    /// The step of the experiment has not begun.
    #[default]
    Before,
    /// It has begun, and the fault has not struck.
    Armed,
    /// The fault has struck. For repeated outages, this many copies of the request have followed.
    Struck(u32),
    /// The command runs to its end, and then again for the next outage.
    BetweenOutages,
    /// The application may recover until this time.
    Recovering(Time),
    /// This many copies of the request have been sent without a fault.
    Resending(u32),
    /// The script of the experiment is being played.
    Playing,
    /// The tests go on.
    Watching,
    /// The command is repeated.
    Repeating,
    /// The calling services are starting again.
    Restarting,
    Done,
}

impl Stage {
    pub(super) fn freezes_tests(self) -> bool {
        matches!(self, Self::Struck(_) | Self::Recovering(_) | Self::Resending(_) | Self::Playing)
    }
}

/// Whether a screening run repeats the command. It need not if a copy of the request has shown the recovery.
fn needs_rerun(run: Comparison<'_>) -> bool {
    let has_recovered = run.copies().last().is_some_and(|copy| copy.answer == Some(run.usual.answer));
    let is_conclusive = !run.usual.has_background_work && run.experiment.fault != Injection::RepeatedOutage;
    run.experiment.may_rerun() && !(has_recovered && is_conclusive)
}

/// Whether a request has failed without leaving any work for the background.
fn has_left_nothing(run: Comparison<'_>) -> bool {
    !run.step.has_succeeded() && run.step.activity.commits.is_empty()
}

impl Stepper {
    /// Whether the run waits for the step of its experiment, and this is that step.
    pub(super) fn is_aimed_at(&self, step: &Step) -> bool {
        let Some(experiment) = self.experiment.as_ref().filter(|_| self.stage == Stage::Before) else { return false };
        // Parallel tests may overlap in another way when the command is repeated.
        let goes_by_test = experiment.test.is_some() && (step.round == 0 || step.in_test.is_some());
        let is_meant = if goes_by_test { step.in_test == experiment.test } else { step.nth == experiment.nth };
        *step.route() == experiment.route && is_meant
    }

    /// Arms the fault if the current step is that of the experiment.
    pub(super) fn aim(&mut self, proxy: &mut Proxy) {
        let has_script = self.experiment.as_ref().is_some_and(|experiment| experiment.script().is_some());
        if !has_script && !self.is_about_to_admit && self.step().is_some_and(|step| self.is_aimed_at(step)) {
            self.stage = Stage::Armed;
            proxy.set_armed(true);
        }
    }

    /// The next request of a test begins. Nothing is kept of the steps before an experiment.
    pub(super) fn leave_step(&mut self, proxy: &mut Proxy) {
        if let Some(step) = self.record.steps.last().filter(|step| self.record.strikes.count == 0 && !step.is_shortened)
            && let late @ [_, ..] = &step.late_work()[..]
        {
            self.slow_routes.entry(step.route().clone()).or_default().learn(step, late);
        }
        // The second run of the command only shows which tests can be repeated.
        self.record.steps.pop_if(|step| self.stage == Stage::Reference && step.round > 0);
        if self.stage == Stage::Armed {
            self.stage = Stage::Before;
            proxy.set_armed(false);
        }
        if self.stage == Stage::Before && self.record.strikes.count == 0 {
            let record = &mut self.record;
            (record.steps, record.tests, record.errors, record.exits) = Default::default();
        }
    }

    /// Turns a copy of the reference run, which has just reached a step, into a run that can take an experiment.
    pub fn stop_recording(&mut self) {
        if self.stage == Stage::Reference {
            let record = &mut self.record;
            record.steps.drain(..record.steps.len().saturating_sub(1));
            (record.tests, record.errors, record.exits) = Default::default();
            self.stage = Stage::Before;
        }
    }

    pub(super) fn on_strike(&mut self, seen: SeenCall, idle_resets: u32, proxy: &mut Proxy) {
        let strikes = &mut self.record.strikes;
        strikes.first.get_or_insert(seen);
        strikes.idle_resets = strikes.idle_resets.max(idle_resets);
        self.count_strike();
        if self.phase == Phase::Serving {
            if self.experiment.as_ref().is_none_or(|it| it.fault != Injection::Reset) {
                proxy.prolong_outages(self.now + LONGEST_OUTAGE);
            }
            // The read arrives while the commit is held.
            let experiment = self.experiment.clone().filter(|it| it.fault == Injection::Delay);
            if experiment.is_some_and(|it| self.send_read(&it, proxy)) {
                self.stage = Stage::Struck(1);
            }
        } else if let Some(until) = self.settle_after_fault(proxy) {
            self.phase = Phase::Settling(until);
        }
    }

    fn count_strike(&mut self) {
        self.record.strikes.count += 1;
        self.is_struck = true;
        if self.stage == Stage::Armed {
            let is_in_process = self.experiment.as_ref().is_some_and(|it| it.procedure == Procedure::InProcess);
            self.stage = if is_in_process { Stage::Watching } else { Stage::Struck(0) };
        }
    }

    /// Until when an answered step settles, if it has got the fault or is a copy of one that has.
    pub(super) fn settle_after_fault(&mut self, proxy: &Proxy) -> Option<Time> {
        let experiment = self.experiment.clone()?;
        if experiment.control.is_some() && matches!(self.stage, Stage::Armed | Stage::Struck(_)) {
            self.count_strike();
        }
        let is_next_due = experiment.fault == Injection::RepeatedOutage && self.is_struck;
        let is_over = is_next_due || experiment.is_brief() && self.comparison().is_some_and(has_left_nothing);
        let awaits_work = experiment.usual.has_background_work && !is_over && !experiment.usual.is_local;
        let settle = match self.stage {
            Stage::Struck(0) if experiment.followed_by.is_some() => QUIET,
            Stage::Struck(_) if experiment.followed_by.is_some() => CATCH_UP,
            _ if awaits_work => self.settle,
            _ => QUIET,
        };
        self.stage.freezes_tests().then(|| proxy.outage_ends(self.now).unwrap_or(self.now) + settle)
    }

    pub(super) fn on_settled(&mut self, proxy: &mut Proxy) {
        self.phase = Phase::Open;
        match (self.stage, self.experiment.clone()) {
            (Stage::Idle, _) if self.record.tests.len() >= LARGE_SUITE => self.finish(),
            (Stage::Idle, _) => self.rerun(Stage::Reference),
            (Stage::Restarting, _) => self.rerun(Stage::Repeating),
            (Stage::Struck(copies), Some(experiment)) if experiment.followed_by.is_some() => {
                self.follow_with_request(copies, &experiment, proxy);
            }
            (Stage::Struck(copies), Some(experiment)) => self.after_fault(copies, &experiment, proxy),
            (Stage::Recovering(until), Some(experiment)) => self.await_recovery(until, &experiment, proxy),
            (Stage::Resending(copies), Some(experiment)) => self.after_recovery(copies, &experiment, proxy),
            _ => self.release(proxy),
        }
    }

    fn answer(&self) -> Answer {
        self.step().and_then(|step| step.answer).unwrap_or_default()
    }

    fn resend(&self, proxy: &mut Proxy) -> bool {
        self.held.and_then(|id| proxy.resend(id, self.now)).is_some()
    }

    /// Sends the read that accompanies the fault, if there is one. Returns whether it has.
    fn send_read(&self, experiment: &Experiment, proxy: &mut Proxy) -> bool {
        let Some((held, request)) = self.held.zip(experiment.followed_by.as_ref()) else { return false };
        let bytes = proxy.bytes_of(held).map(|own| request.with_credentials_of(&own));
        bytes.and_then(|bytes| proxy.send(held, &bytes, self.now)).is_some()
    }

    /// Lets a read meet the late replicas. The test sends its own later, and so sees only the damage that lasts.
    fn follow_with_request(&mut self, copies: u32, experiment: &Experiment, proxy: &mut Proxy) {
        if copies == 0 && self.send_read(experiment, proxy) {
            self.stage = Stage::Struck(1);
        } else {
            self.begin_recovery(experiment, proxy);
        }
    }

    /// Repeats an outage with copies of the request for as long as these reach the call, and then with the command.
    fn after_fault(&mut self, copies: u32, experiment: &Experiment, proxy: &mut Proxy) {
        // A service that has exited has lost what it had leaked.
        let needs_more = experiment.fault == Injection::RepeatedOutage
            && self.record.strikes.count < REPEATED_OUTAGES
            && self.record.exits.is_empty();
        let unstruck = copies.saturating_sub(self.record.strikes.count);
        let may_be_dead_connection = self.answer().is_server_error() && unstruck < self.record.strikes.idle_resets;
        let (needs_copy, needs_round) = match experiment.control {
            Some(course) => (self.suite.round == 0 && copies < course.copies, self.suite.round < course.rounds),
            None => (needs_more && (self.is_struck || may_be_dead_connection), needs_more && experiment.may_rerun()),
        };
        if needs_copy && self.resend(proxy) {
            self.stage = Stage::Struck(copies + 1);
        } else if needs_round {
            self.stage = Stage::BetweenOutages;
            proxy.set_armed(false);
            self.release(proxy);
        } else {
            self.begin_recovery(experiment, proxy);
        }
    }

    fn begin_recovery(&mut self, experiment: &Experiment, proxy: &mut Proxy) {
        let is_screen = matches!(experiment.procedure, Procedure::Screen { .. });
        let freeze =
            if is_screen && experiment.fault == Injection::RepeatedOutage { self.settle } else { experiment.freeze };
        let began = self.record.steps.first().map_or(self.now, |step| step.began);
        // The step may have waited for its background work for as long as a short freeze takes.
        let from = if experiment.is_brief() && experiment.freeze < FULL_FREEZE { began } else { self.now };
        let until = (from + freeze).max(began + experiment.control.unwrap_or_default().pause).max(self.now);
        let may_end_early = is_screen && experiment.fault != Injection::RepeatedOutage;
        proxy.set_armed(false);
        (self.stage, self.phase) =
            (Stage::Recovering(until), Phase::Settling(if may_end_early { self.now } else { until }));
    }

    fn await_recovery(&mut self, until: Time, experiment: &Experiment, proxy: &mut Proxy) {
        if self.now < until && self.comparison().is_some_and(Comparison::may_change) {
            self.phase = Phase::Settling(until.min(self.now + LOOK_EVERY));
        } else {
            self.after_recovery(0, experiment, proxy);
        }
    }

    fn after_recovery(&mut self, copies: u32, experiment: &Experiment, proxy: &mut Proxy) {
        let needs_copy = match experiment.procedure {
            Procedure::Screen { .. } if experiment.followed_by.is_none() => {
                self.answer() != experiment.usual.answer && copies <= self.record.strikes.idle_resets
            }
            Procedure::SendTwice => experiment.control.is_some() && copies == 0,
            _ => false,
        };
        if needs_copy && self.resend(proxy) {
            self.stage = Stage::Resending(copies + 1);
        } else if experiment.procedure == Procedure::SendTwice || copies > 0 && self.has_shown_recovery(experiment) {
            self.finish();
        } else {
            if let Some(run) = self.comparison() {
                let copies = run.copies().filter(|copy| copy.has_succeeded()).count() as u32;
                self.record.course =
                    Course { pause: self.now.since(run.step.began), copies, rounds: self.suite.round, repetitions: 0 };
            }
            self.stage = Stage::Watching;
            self.release(proxy);
        }
    }

    /// Whether the last copy of a failed request ends a brief run. Its test would fail with an excuse.
    fn has_shown_recovery(&self, experiment: &Experiment) -> bool {
        let has_failed = self.comparison().is_some_and(|run| !run.has_usual_answer());
        experiment.is_brief() && has_failed && self.answer() == experiment.usual.answer
    }

    /// Reacts to the results of the tests, between two steps. Returns whether anything has changed.
    pub(super) fn follow_tests(&mut self, proxy: &mut Proxy) -> bool {
        if self.stage == Stage::Watching && self.comparison().is_some_and(|run| self.has_seen_enough(run)) {
            self.finish();
            return true;
        }
        if !self.suite.has_ended {
            return false;
        }
        let has_calls = self.record.steps.iter().any(|step| !step.is_local() && !step.activity.calls.is_empty());
        match self.experiment.clone().filter(|_| self.record.strikes.count > 0) {
            Some(experiment) => self.after_command(&experiment, proxy),
            None if self.stage == Stage::Reference && self.suite.round == 0 => {
                self.record.routes = proxy.routes().clone();
                (self.stage, self.phase) = (Stage::Idle, Phase::Settling(self.now + FULL_FREEZE));
                if !has_calls {
                    self.finish();
                }
            }
            None => self.finish(),
        }
        true
    }

    fn has_seen_enough(&self, run: Comparison<'_>) -> bool {
        let tests = &self.record.tests;
        // It is known whom an error excuses only when all tests have ended that may have seen it.
        let error_at = self.record.errors.last().filter(|_| run.claims_success()).map(|error| error.at);
        let have_ended = !tests.is_empty() && !self.suite.runs_since(error_at.unwrap_or(run.step.began), tests);
        match &run.experiment.procedure {
            Procedure::Confirm(Some(name)) => have_ended && tests.iter().any(|test| test.name == *name),
            Procedure::Recover | Procedure::RunToEnd => false,
            Procedure::Screen { runs_to_end, is_brief } => {
                let later = tests.len().saturating_sub(run.step.tests.len().max(1));
                let has_later_failure = || run.new_failures().iter().any(|test| test.began > run.step.began);
                let is_harmless = self.has_link_worked && !run.hides_fault();
                let is_at_limit = later >= LATER_TESTS && !(*runs_to_end && run.hides_fault());
                // Some runners report nothing before their end.
                let has_no_results = run.step.tests.is_empty() && tests.is_empty() && !run.claims_success();
                // A successful retry may have doubled an effect that only the end of the test checks.
                let is_outage = matches!(run.experiment.fault, Injection::Outage | Injection::Reset | Injection::Stop);
                let may_be_doubled = run.claims_success() && !(is_outage && run.step.activity.calls.iter().all(is_sql));
                let is_long_test = !runs_to_end
                    && !may_be_doubled
                    && self
                        .record
                        .steps
                        .get(LATER_STEPS)
                        .is_some_and(|it| it.tests.len() == 1 && it.tests == run.step.tests);
                !run.experiment.may_rerun()
                    && (have_ended && (*is_brief || is_harmless && later > 0 || is_at_limit || has_later_failure())
                        || has_no_results && is_harmless && self.record.steps.len() > LATER_TESTS
                        || is_long_test && is_harmless)
            }
            _ => have_ended,
        }
    }

    fn after_command(&mut self, experiment: &Experiment, proxy: &mut Proxy) {
        match (self.stage, &experiment.procedure) {
            (Stage::BetweenOutages, _) => self.rerun(Stage::Before),
            (Stage::Before | Stage::Armed, _) => self.begin_recovery(experiment, proxy),
            (Stage::Watching, Procedure::Screen { .. }) if self.comparison().is_some_and(needs_rerun) => {
                self.rerun(Stage::Repeating);
            }
            (Stage::Watching, Procedure::Recover) => self.rerun(Stage::Repeating),
            (Stage::Repeating, Procedure::Recover) => self.after_repetition(),
            _ => self.finish(),
        }
    }

    fn after_repetition(&mut self) {
        let is_current = |test: &&TestRun| test.round == self.suite.round;
        let failed = self.comparison().map(Comparison::new_failures).unwrap_or_default();
        let mut failed: Vec<_> = failed.into_iter().filter(is_current).map(|test| test.name.clone()).collect();
        let record = &mut self.record;
        if !record.restarted.is_empty() {
            // Some runners name only the tests that fail.
            let passed = || record.tests.iter().filter(is_current).filter(|test| test.failure.is_none());
            let mut others = record.still_failing.iter().filter(|name| !failed.contains(name));
            record.cured_test =
                others.find(|name| passed().any(|test| test.name == **name || test.is_command)).cloned();
            return self.finish();
        }
        if let Some(course) = self.experiment.as_ref().and_then(|experiment| experiment.control) {
            let is_over = self.suite.round >= course.rounds + course.repetitions;
            return if is_over { self.finish() } else { self.rerun(Stage::Repeating) };
        }
        failed.retain(|name| record.course.repetitions == 0 || record.still_failing.contains(name));
        if failed.is_empty() {
            return self.finish();
        }
        record.still_failing = failed;
        record.course.repetitions += 1;
        if record.course.repetitions < FAILED_REPETITIONS + record.strikes.idle_resets {
            return self.rerun(Stage::Repeating);
        }
        let calls = record.steps.iter().flat_map(|step| &step.activity.calls).map(|call| &call.seen);
        let has_called = |node| calls.clone().chain(&record.strikes.first).any(|call| call.caller == node);
        record.restarted = self.callers.iter().copied().filter(|&node| has_called(node)).collect();
        if record.restarted.is_empty() {
            return self.finish();
        }
        self.commands.extend(record.restarted.iter().map(|&node| Command::Restart(node)));
        (self.stage, self.phase) = (Stage::Restarting, Phase::Settling(self.now + self.settle.max(QUIET)));
    }

    fn rerun(&mut self, stage: Stage) {
        self.stage = stage;
        self.requests.clear();
        self.requests_of_tests.clear();
        self.suite.begin(self.now);
        self.commands.push(Command::Rerun);
    }

    pub(super) fn finish(&mut self) {
        self.stage = Stage::Done;
        self.commands.push(Command::Finish);
    }
}
