//! Compares what an experiment has shown with what its step does without faults. The rules ask their questions here.

use std::sync::Arc;

use seedstorm_proxy::Origin;
use seedstorm_wire::{Answer, CallKind, WriteKind};

use crate::experiment::{Course, Experiment, Pair, Procedure, Usual, UsualWrite};
use crate::record::{Played, Record, SeenError, Step, StepCall, TestRun, is_part_of};
use crate::results::Injection;
use crate::script::{Expected, Script};
use crate::success::Said;

/// An experiment whose fault has struck, with its record.
#[derive(Clone, Copy)]
pub struct Comparison<'a> {
    pub(crate) experiment: &'a Experiment,
    pub(crate) usual: &'a Usual,
    pub(crate) record: &'a Record,
    /// The step in which it has struck.
    pub(crate) step: &'a Step,
}

impl<'a> Comparison<'a> {
    /// Returns `None` if the fault has not struck.
    #[must_use]
    pub fn new(experiment: &'a Experiment, record: &'a Record) -> Option<Self> {
        let step = record.steps.first().filter(|_| record.strikes.count > 0)?;
        Some(Self { experiment, usual: &experiment.usual, record, step })
    }

    pub(crate) fn answer(self) -> Answer {
        self.step.answer.unwrap_or_default()
    }

    /// Whether the step has got the same answer as without the fault.
    #[must_use]
    pub fn has_usual_answer(self) -> bool {
        self.step.said().is_like(&self.usual.said())
    }

    /// Whether the step has told the test that its change was made.
    #[must_use]
    pub fn claims_success(self) -> bool {
        self.step.is_mutating() && self.step.has_succeeded() && self.has_usual_answer()
    }

    /// Whether the step lacks a write, and has answered with its usual status and `null` instead of its object. A
    /// handler in Go does that if it ignores an error.
    pub(crate) fn has_emptied_answer(self) -> bool {
        let has_usual_status = self.step.has_succeeded() && self.answer() == self.usual.answer;
        let is_emptied = self.step.content.is_null && !self.has_usual_answer();
        self.step.is_mutating() && has_usual_status && is_emptied && !self.missing_writes().is_empty()
    }

    /// The writes that the step should commit. There are none if they cannot be told from those of another request.
    pub(crate) fn expected_writes(self) -> &'a [UsualWrite] {
        if self.step.is_overlapped { &[] } else { &self.usual.writes }
    }

    /// How often a step has committed a write.
    pub(crate) fn count_in(self, step: &Step, usual: &UsualWrite) -> usize {
        let same = step.activity.commits.iter().filter(|it| it.write.shape == usual.statement);
        same.filter(|it| *self.record.names.of(it.writer) == usual.service).count()
    }

    /// The writes that the step has committed less often than usual.
    #[must_use]
    pub fn missing_writes(self) -> Vec<&'a UsualWrite> {
        self.expected_writes().iter().filter(|usual| self.count_in(self.step, usual) < usual.count).collect()
    }

    pub(crate) fn has_written(self) -> bool {
        self.step.activity.writes(&self.usual.bookkeeping).next().is_some()
    }

    /// The copies of the request that were sent after its answer.
    pub(crate) fn copies(self) -> impl Iterator<Item = &'a Step> {
        self.record.steps.iter().filter(|step| step.request.origin != Origin::Program)
    }

    /// The answers to the request and its copy, whether they were sent together or in sequence.
    pub(crate) fn said_twice(self) -> Option<[Said; 2]> {
        let duplicate = self.step.duplicate.as_ref().map(|(_, said)| said.clone().unwrap_or_default());
        Some([self.step.said(), duplicate.or_else(|| self.copies().next().map(Step::said))?])
    }

    /// The result of these two.
    #[must_use]
    pub fn pair(self) -> Option<Pair> {
        let [first, second] = self.said_twice()?.map(|said| said.answer);
        let writes = self.copies().chain([self.step]).flat_map(|step| step.activity.writes(&self.usual.bookkeeping));
        let inserts =
            writes.filter(|it| it.write.kind == WriteKind::Insert && !self.usual.logs.contains(&it.write.shape));
        Some(Pair { answers: [first.min(second), first.max(second)], inserts: inserts.count() })
    }

    /// Whether a call was made after the fault on the link that it has broken, and has succeeded.
    pub(crate) fn shows_working_link(self, call: &StepCall) -> bool {
        self.record.strikes.first.as_ref().is_some_and(|broken| {
            (call.seen.caller, call.seen.callee) == (broken.caller, broken.callee)
                && call.seen.id > broken.id
                && call.seen.call.kind != CallKind::Setup
                && call.answer.is_success()
        })
    }

    /// Whether no call on that link has succeeded since the fault.
    #[must_use]
    pub fn has_dead_link(self) -> bool {
        !self.record.steps.iter().flat_map(|step| &step.activity.calls).any(|call| self.shows_working_link(call))
    }

    /// Whether the broken call was made again in the step, and has succeeded. One that was only late counts too.
    #[must_use]
    pub fn has_repeated_call(self) -> bool {
        let broken = self.record.strikes.first.as_ref().map(|it| &it.call).filter(|it| it.kind != CallKind::Opaque);
        let is_idle_pop = |call: &StepCall| call.seen.call.kind == CallKind::Pop && call.is_empty;
        let mut later =
            self.step.activity.calls.iter().filter(|call| self.shows_working_link(call) && !is_idle_pop(call));
        self.experiment.fault.only_delays() || later.any(|call| Some(&call.seen.call) == broken)
    }

    /// Whether the step has committed a statement that it usually does not, to undo the others or to record the
    /// failure.
    pub(crate) fn has_other_write(self) -> bool {
        let mut writes = self.step.activity.writes(&self.usual.bookkeeping);
        writes.any(|it| self.usual.writes.iter().all(|usual| usual.statement != it.write.shape))
    }

    /// Whether the step claims success, although the broken call was not repeated or its writes differ.
    pub(crate) fn hides_fault(self) -> bool {
        let has_usual_writes = self.expected_writes().iter().all(|it| self.count_in(self.step, it) == it.count);
        self.claims_success() && !(has_usual_writes && self.has_repeated_call()) || self.has_emptied_answer()
    }

    /// Whether a longer freeze could change what a screening run shows.
    pub(crate) fn may_change(self) -> bool {
        let is_incomplete = !self.missing_writes().is_empty()
            && (self.claims_success() || self.has_emptied_answer() || self.has_written() && !self.has_other_write());
        let has_effects = self.usual.has_background_work || !self.usual.writes.is_empty();
        is_incomplete || self.claims_success() && has_effects && !self.has_repeated_call()
    }

    /// Whether a short freeze has ended while a write or the answer was outstanding.
    #[must_use]
    pub fn is_cut_short(self) -> bool {
        self.experiment.is_brief() && !self.usual.is_local && (self.may_change() || self.step.is_abandoned)
    }

    /// The tests that have failed, and do not without the fault. A test is left out if one of its subtests has failed.
    pub(crate) fn new_failures(self) -> Vec<&'a TestRun> {
        let failed: Vec<&TestRun> = self.record.tests.iter().filter(|test| test.failure.is_some()).collect();
        let is_new = |test: &&TestRun| {
            !self.usual.failing_tests.contains(&test.name)
                && (test.round == 0 || !self.usual.unrepeatable_tests.contains(&test.name))
                && !failed.iter().any(|other| other.round == test.round && is_part_of(&other.name, &test.name))
        };
        failed.iter().copied().filter(is_new).collect()
    }

    /// How many tests of the first run of the command have failed.
    #[must_use]
    pub fn failed_tests(self) -> u32 {
        self.new_failures().iter().filter(|test| test.round == 0).count() as u32
    }

    /// Whether this test has failed. If the experiment repeats the command, only the repetitions count.
    #[must_use]
    pub fn has_failed(self, test: &str) -> bool {
        let counts =
            |run: &&TestRun| self.experiment.procedure != Procedure::Recover || run.round > self.course().rounds;
        self.record.tests.iter().filter(counts).any(|run| *run.name == *test && run.failure.is_some())
    }

    /// What a control run has to do in order to differ only in the fault.
    #[must_use]
    pub fn course(self) -> Course {
        self.record.course
    }

    /// Whether the tests have still failed with server errors after the calling services were restarted.
    #[must_use]
    pub fn has_lasting_errors(self) -> bool {
        let Record { steps, restarted, cured_test, .. } = self.record;
        let last_round = steps.iter().rev().take_while(|step| Some(step.round) == steps.last().map(|last| last.round));
        let has_error = last_round.last().is_some_and(|first| self.new_errors().any(|error| error.at >= first.began));
        !restarted.is_empty() && cured_test.is_none() && has_error
    }

    /// The errors that the tests have seen, and do not expect.
    pub(crate) fn new_errors(self) -> impl Iterator<Item = &'a SeenError> {
        let is_expected = move |step: &(Arc<str>, u32)| self.usual.failing_steps.contains(step);
        self.record.errors.iter().filter(move |error| !error.step.as_ref().is_some_and(is_expected))
    }

    /// What its script has shown, the values of the compared cells, and what these may be.
    pub(crate) fn outcome(self) -> Option<(&'a Played, Vec<String>, &'a Expected)> {
        let (played, expected) = (self.record.played.as_ref()?, self.experiment.script()?.expected.as_ref()?);
        let values = played.state.values_of(expected)?;
        let is_whole =
            expected.allowed.iter().chain(&expected.alone).all(|control| control.values.len() == values.len());
        (is_whole && expected.observed.as_ref().is_none_or(|it| *it == values)).then_some((played, values, expected))
    }

    /// Its experiment as a reproducer stores it, with the values that its script has left.
    #[must_use]
    pub fn with_outcome(self) -> Experiment {
        let Some((script, (_, values, expected))) = self.experiment.script().zip(self.outcome()) else {
            return self.experiment.clone();
        };
        let expected = Some(Expected { observed: Some(values), ..expected.clone() });
        self.experiment.with_script(Script { expected, ..script.clone() })
    }

    /// Whether the second request of a race has only read, and has then waited in the database for the held call.
    #[must_use]
    pub fn has_met_lock(self) -> bool {
        let calls = || self.step.activity.calls.iter();
        let held = calls().find(|call| self.record.strikes.first.as_ref().is_some_and(|it| it.id == call.seen.id));
        let Some(held) = held else { return false };
        let is_of_second = |call: &&StepCall| self.record.senders.of_calls.get(&call.seen.id) == Some(&1);
        let is_read = |call: &StepCall| call.seen.call.kind <= CallKind::Read && !call.is_opaque;
        let first_later = calls().filter(|it| it.ended > held.ended).min_by_key(|it| it.seen.id);
        first_later.filter(is_of_second).is_some_and(|call| call.seen.callee == held.seen.callee)
            && calls().filter(is_of_second).filter(|it| it.ended <= held.ended).all(is_read)
    }

    /// The fault in a few words, such as `db is unreachable from api`.
    pub(crate) fn cause(self) -> String {
        let Some(broken) = &self.record.strikes.first else { return "no call is broken".to_owned() };
        let [caller, callee] = [broken.caller, broken.callee].map(|node| self.record.names.of(node));
        match self.experiment.fault {
            Injection::RepeatedOutage if self.record.strikes.count > 1 => {
                format!("{callee} is unreachable from {caller} {} times", self.record.strikes.count)
            }
            Injection::Outage | Injection::RepeatedOutage => format!("{callee} is unreachable from {caller}"),
            Injection::Reset => format!("a connection from {caller} to {callee} is reset"),
            Injection::Stop => format!("{callee} is stopped and its name does not resolve for {caller}"),
            Injection::LostReply => format!("a reply from {callee} to {caller} is lost"),
            Injection::Duplicate => format!("the same request arrives again while {caller} waits for {callee}"),
            Injection::Silence => format!("{callee} never answers {caller}"),
            Injection::Kill => format!("{caller} is killed before it reads a reply from {callee}"),
            Injection::Overtake => format!("another request runs while {caller} waits for {callee}"),
            Injection::Delay => format!("{callee} is slow to answer {caller}"),
            Injection::LateReplica => format!("the replicas of {callee} are late during the next request"),
            Injection::Terminate => format!("{caller} gets SIGTERM after a reply from {callee}"),
        }
    }
}

#[cfg(test)]
mod tests;
