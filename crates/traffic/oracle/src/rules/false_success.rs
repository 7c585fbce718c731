//! `false_success`: a mutating request gets its usual success status, and a test fails without having seen an error.
//! If a write is missing, it is enough that a later GET answers differently.

use seedstorm_proxy::Origin;
use seedstorm_wire::{Answer, CallKind};

use super::{Objection, describe_cell, describe_values};
use crate::comparison::Comparison;
use crate::experiment::Procedure;
use crate::record::{TestFailure, TestRun};
use crate::results::{Injection, Rule};
use crate::script::{Place, Reading, name_of_answer};
use seedstorm_model::label::Label;

/// How many failed tests are examined. The first may fail because of the freeze alone.
const MOST_TESTS: usize = 3;
const SUMMARY: &str = "a request reports success, but its effect is wrong";

pub(super) fn check(run: Comparison<'_>) -> Vec<Objection> {
    let claims_success = run.claims_success() || run.has_emptied_answer();
    let is_deceptive = claims_success && !is_rejected_at_once(run) && !may_have_lost_session(run);
    let mut tests = if is_deceptive { unexcused(run) } else { Vec::new() };
    // A retry calls a mock once more. An uncaught exception ends any test.
    let is_harmless = |it: &TestFailure| it.is_uncaught || it.counts_calls && run.has_repeated_call();
    tests.retain(|test| !(run.usual.is_local && test.failure.as_ref().is_some_and(is_harmless)));
    if let Procedure::Confirm(Some(name)) = &run.experiment.procedure {
        tests.retain(|test| test.name == *name);
    }
    tests.into_iter().take(MOST_TESTS).filter_map(|test| objection(run, test)).collect()
}

/// Judges a script that sends a request once, and then the GETs of its test.
pub(super) fn check_reads(run: Comparison<'_>) -> Option<Objection> {
    let ((played, values, expected), script) = (run.outcome()?, run.experiment.script()?);
    let (Reading::Answers(reads), [said], [once, _, late]) = (&script.reading, &played.said[..], &expected.allowed[..])
    else {
        return None;
    };
    let status = |index| played.state.status_of(&name_of_answer(reads, index))?.parse().ok().map(Answer::Http);
    let has_error = (0..reads.len()).any(|index| status(index).is_none_or(Answer::is_server_error));
    if !said.is_like(&run.usual.said()) || run.missing_writes().is_empty() || run.has_other_write() || has_error {
        return None;
    }
    // A value that differs after a later request depends on the time or on random numbers.
    let differs = |&index: &usize| once.values[index] == late.values[index] && values[index] != once.values[index];
    let index = (0..values.len()).filter(differs).min_by_key(|&index| expected.cells[index].place == Place::Count)?;
    let shown = describe_values(&expected.cells[index], &[&values[index], &once.values[index]]);
    let objection = Objection::new(Rule::FalseSuccess, run, SUMMARY)
        .line("answer", format!("{}, as without the fault", said.answer))
        .statements("missing", &run.missing_writes())
        .waited(run)
        .line(Label::Result.name(), format!("{} is {}", describe_cell(&expected.cells[index]), shown[0]))
        .line(Label::Allowed.name(), format!("{}, as without the fault", shown[1]));
    Some(objection)
}

/// A server that has finished its work and has restarted may have forgotten the test's login, which is no lost effect.
fn may_have_lost_session(run: Comparison<'_>) -> bool {
    let is_of_server = run.record.strikes.first.as_ref().is_some_and(|it| it.caller == run.step.request.callee);
    run.experiment.fault == Injection::Terminate && is_of_server && run.missing_writes().is_empty()
}

/// Whether the test has seen in the response itself that something went wrong, so that it was not deceived. That
/// applies to a page, which shows errors under the status 200, to an unusual `null`, and to a text whose writes are all
/// committed. Other JSON is compared with the usual answer instead, so an object with the number 0 is a false success.
fn is_rejected_at_once(run: Comparison<'_>) -> bool {
    let is_read = run.record.strikes.first.as_ref().is_some_and(|broken| broken.call.kind == CallKind::Read);
    let has_all_writes = !run.expected_writes().is_empty() && run.missing_writes().is_empty();
    let next = run.record.steps[1..].iter().find(|step| step.request.origin == Origin::Program);
    let has_failed_first = |test: &&TestRun| {
        run.step.tests.iter().all(|name| *name == test.name) && next.is_none_or(|step| test.ended <= step.began)
    };
    (run.step.content.is_markup || run.has_emptied_answer() || is_read && has_all_writes && run.usual.form.is_none())
        && !run.step.is_read_directly
        && run.step.activity.calls.iter().all(|call| call.seen.callee != run.step.request.caller)
        && run.new_failures().iter().any(has_failed_first)
}

fn objection(run: Comparison<'_>, test: &TestRun) -> Option<Objection> {
    let failure = test.failure.as_ref()?;
    let assertion = if failure.place.is_empty() { test.name.to_string() } else { failure.place.clone() };
    let objection = Objection::new(Rule::FalseSuccess, run, SUMMARY)
        // Each invented name has a test of its own.
        .variant(if run.usual.family.is_some() { String::new() } else { assertion })
        .answer(run)
        .statements("missing", &run.missing_writes())
        .waited(run)
        .line(Label::Test.name(), test.name.to_string())
        .line(Label::FailsWith.name(), failure.message.clone());
    Some(Objection { test: Some(test.name.clone()), ..objection })
}

/// The network does not show which of several running tests has sent a request. So an error excuses the tests that
/// name it. If none does, it excuses one other: the first that has failed after it.
fn unexcused(run: Comparison<'_>) -> Vec<&TestRun> {
    let failed: Vec<&TestRun> = run.new_failures().into_iter().filter(|test| test.round == 0).collect();
    let mut is_excused = vec![false; failed.len()];
    for error in run.new_errors() {
        let status = error.answer.to_string();
        let names_error = |test: &TestRun| {
            let has_status = |message: &str| message.split(|char: char| !char.is_alphanumeric()).any(|it| it == status);
            test.failure.as_ref().is_some_and(|failure| failure.names_outage || has_status(&failure.message))
        };
        let running = || (0..failed.len()).filter(|&it| failed[it].began <= error.at && error.at <= failed[it].ended);
        let mut excused: Vec<usize> = running().filter(|&it| names_error(failed[it])).collect();
        if excused.is_empty() {
            excused.extend(running().find(|&it| !is_excused[it]));
        }
        if !excused.is_empty() {
            // Later tests may depend on what the failed request should have done.
            excused.extend((0..failed.len()).filter(|&it| failed[it].began > error.at));
        }
        excused.into_iter().for_each(|it| is_excused[it] = true);
    }
    failed.into_iter().zip(is_excused).filter(|(_, is_excused)| !is_excused).map(|(test, _)| test).collect()
}

#[cfg(test)]
mod tests;
