//! `no_recovery`: a repeatable test keeps failing after the fault, and passes once the calling services are restarted.

use std::sync::Arc;

use seedstorm_base::digits::plural;
use seedstorm_wire::Answer;

use super::Objection;
use crate::comparison::Comparison;
use crate::experiment::Procedure;
use crate::record::{Step, TestRun};
use crate::results::Rule;
use seedstorm_model::label::Label;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let (record, test) = (run.record, run.record.cured_test.as_ref()?);
    // The repetitions may have used up a quota, which the restart has refilled.
    if run.new_errors().any(|error| matches!(error.answer, Answer::Http(429) | Answer::Grpc(8))) {
        return None;
    }
    let failure = record.tests.iter().rev().filter(|it| it.name == *test).find_map(|it| it.failure.as_ref())?;
    let mut restarted: Vec<&str> = record.restarted.iter().map(|&node| &**record.names.of(node)).collect();
    restarted.dedup();
    let (times, restarted) = (plural(record.course.repetitions.into(), "more time"), restarted.join(", "));
    let mut objection = Objection::new(Rule::NoRecovery, run, "a failed call breaks a service until it is restarted")
        .waited(run)
        .line(Label::Test.name(), test.to_string())
        .line(Label::FailsWith.name(), failure.message.clone())
        .line("repeated", format!("it fails {times}, and passes after a restart of {restarted}"));
    if let Some(step) = record.steps.iter().rfind(|step| step.round > 0 && step.answer == Some(Answer::Missing)) {
        objection = objection.line("no answer", format!("to {}; seedstorm resets a request that hangs", step.route()));
    }
    if let Some(route) = bystander(run) {
        let finding = &mut objection.finding;
        finding.other_routes.push(std::mem::replace(&mut finding.route, route.to_string()));
        finding.family = None;
    }
    Some(Objection { test: Some(test.clone()), ..objection })
}

/// The route that keeps failing, if it has only lost an idle connection to the outages of another route. A service that
/// never reopens one dedicated connection would otherwise get a finding for each route that uses the same database.
fn bystander(run: Comparison<'_>) -> Option<&Arc<str>> {
    let repeated = run.record.steps.iter().find(|step| step.round > run.course().rounds)?;
    let errors = run.new_errors().filter(|error| error.at >= repeated.began);
    let routes: Vec<&Arc<str>> = errors.filter_map(|error| Some(&error.step.as_ref()?.0)).collect();
    let has_recovered = !routes.contains(&&run.experiment.route);
    routes.first().copied().filter(|_| has_recovered && run.record.strikes.idle_resets > 0)
}

/// Whether the command is worth repeating after a screening run, because the application may not have recovered.
#[must_use]
pub fn is_suspect(run: Comparison<'_>) -> bool {
    if run.usual.is_local || !matches!(run.experiment.procedure, Procedure::Screen { .. }) {
        return false;
    }
    let uses_link = |step: &Step| step.activity.calls.iter().any(|call| run.shows_working_link(call));
    let is_error = |step: &Step| step.answer.is_none_or(Answer::is_server_error);
    let last_copy = run.copies().last();
    // A copy may be refused because the request before it has taken effect.
    let has_written = run.has_written() || run.copies().any(Step::has_succeeded) || run.claims_success();
    let is_stuck = last_copy
        .filter(|copy| copy.answer != Some(run.usual.answer))
        .is_some_and(|copy| !has_written || copy.answer == Some(Answer::Missing) || is_error(copy) && !uses_link(copy));
    let has_error = |test: &TestRun| {
        run.record.steps[1..].iter().any(|step| (test.began..=test.ended).contains(&step.began) && is_error(step))
    };
    // In a long suite, a later test has more probably failed because it depends on the one that got the fault.
    let may_be_dependent = !run.experiment.may_rerun() && last_copy.is_some_and(uses_link);
    let may_lack_worker = run.claims_success() && !run.record.steps[1..].iter().any(uses_link);
    let last_round = run.record.tests.last().map(|test| test.round);
    run.new_failures().into_iter().any(|test| {
        let is_later = test.began > run.step.began;
        let shows_damage = if is_later { has_error(test) || !may_be_dependent } else { is_stuck || may_lack_worker };
        shows_damage && Some(test.round) == last_round && !run.usual.unrepeatable_tests.contains(&test.name)
    })
}

#[cfg(test)]
mod tests;
