//! `no_recovery`: a repeatable test keeps failing after the fault, and passes once the calling services are restarted.

use std::sync::Arc;

use seedstorm_wire::Answer;

use super::Objection;
use crate::comparison::Comparison;
use crate::experiment::Procedure;
use crate::record::{Step, TestRun};
use crate::results::Rule;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let Procedure::Recover(test) = &run.experiment.procedure else { return None };
    let record = Some(run.record).filter(|record| record.has_passed_after_restart)?;
    let failure = record.tests.iter().rev().filter(|it| it.name == *test).find_map(|it| it.failure.as_ref())?;
    let mut restarted: Vec<&str> = record.restarted.iter().map(|&node| &**record.names.of(node)).collect();
    restarted.dedup();
    let (times, restarted) = (record.failed_repetitions, restarted.join(", "));
    let objection = Objection::new(Rule::NoRecovery, run, "a failed call breaks a service until it is restarted")
        .waited(run)
        .line("test", test.to_string())
        .line("fails with", failure.message.clone())
        .line("repeated", format!("it fails {times} more times, and passes after a restart of {restarted}"));
    Some(Objection { test: Some(test.clone()), ..objection })
}

/// The test that is worth repeating after a screening run, because the application may not have recovered.
#[must_use]
pub fn suspect(run: Comparison<'_>) -> Option<Arc<str>> {
    let Procedure::Screen { .. } = run.experiment.procedure else { return None };
    let uses_link = |step: &Step| step.activity.calls.iter().any(|call| run.shows_working_link(call));
    let last_copy = run.copies().last();
    let is_stuck = last_copy.is_some_and(|copy| copy.answer.is_none_or(Answer::is_server_error) && !uses_link(copy));
    let has_error = |test: &TestRun| {
        let mut later = run.record.steps[1..].iter().filter(|step| (test.began..=test.ended).contains(&step.began));
        later.any(|step| step.answer.is_none_or(Answer::is_server_error))
    };
    let last_round = run.record.tests.last()?.round;
    let is_suspect = |test: &&TestRun| {
        let is_later = test.began > run.step.began;
        // In a long suite, a later test has more probably failed because it depends on the one that got the fault.
        let may_be_dependent = !run.usual.may_rerun && last_copy.is_some_and(uses_link);
        let shows_damage =
            if is_later { has_error(test) || !may_be_dependent } else { is_stuck || run.claims_success() };
        shows_damage && test.round == last_round && !run.usual.unrepeatable_tests.contains(&test.name)
    };
    run.new_failures().into_iter().rfind(is_suspect).map(|test| test.name.clone())
}
