//! Finds the step and the call of a stored experiment in the reference run of code that may have changed since.

use std::fmt;
use std::sync::Arc;

use seedstorm_base::credentials::HIDDEN;
use seedstorm_model::fault::request::RequestFault;
use seedstorm_wire::{CallKind, Pattern};

use crate::experiment::{Experiment, Procedure};
use crate::record::{Step, StepCall, is_mutating};
use crate::reference::{Reference, is_sql};
use crate::script::Request;

/// Why a stored experiment cannot be made any more.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Gone {
    /// This test does not run.
    Test(String),
    /// The test sends no request to this route.
    Route(String),
    /// The route does not make the call.
    Call {
        /// The route.
        route: String,
        /// The call.
        call: String,
    },
    /// The run without faults has no result, for this reason.
    Reference(String),
    /// The call is missing, perhaps only because a test or the command fails without faults.
    Blocked {
        /// The test or the command.
        test: String,
        /// The first line of its message.
        message: String,
    },
}

impl Gone {
    /// Whether the call may still exist, so that the bug may too.
    #[must_use]
    pub fn is_error(&self) -> bool {
        matches!(self, Self::Blocked { .. } | Self::Reference(_))
    }
}

impl fmt::Display for Gone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Test(name) => write!(f, "the test {name} no longer runs"),
            Self::Route(route) => write!(f, "the test no longer sends `{route}`"),
            Self::Call { route, call } => write!(f, "`{route}` no longer makes the call `{call}`"),
            Self::Reference(why) => write!(f, "there is no run without faults to compare with: {why}"),
            Self::Blocked { test, message } => {
                write!(f, "the stored call is not reached, and {test} fails without any fault: {message}")
            }
        }
    }
}

/// The fault for the call of this step that corresponds to the stored one. If `is_loose`, that may be another write
/// with the same verb and table, or the commit of a transaction with other statements.
fn fault_in(reference: &Reference, step: &Step, stored: &RequestFault, is_loose: bool) -> Option<RequestFault> {
    let is_named =
        |name: &Option<String>, node| name.as_deref().is_none_or(|it| *it == **reference.record.names.of(node));
    let is_counted = |it: &&StepCall| {
        let is_in_reach = stored.action.strikes_reply() || it.seen.id > step.request.id;
        is_in_reach && is_named(&stored.caller, it.seen.caller) && is_named(&stored.callee, it.seen.callee)
    };
    let calls = || step.activity.calls.iter().filter(is_counted);
    let is_similar = |it: &&StepCall| {
        let words = if it.seen.call.kind == CallKind::Commit { 1 } else { 3 };
        let [old, new] = [&*stored.call, &*it.seen.call.shape].map(|text| text.split([' ', '(']).take(words));
        is_sql(it) && is_mutating(it.seen.call.kind) && old.eq(new)
    };
    let call = if is_loose { calls().find(is_similar)?.seen.call.shape.to_string() } else { stored.call.clone() };
    let pattern = Pattern::new(&call);
    let count = calls().filter(|it| pattern.matches(&it.seen.call)).count() as u32;
    (count > 0).then(|| RequestFault { call, nth: stored.nth.min(count), ..stored.clone() })
}

/// A stored experiment and its fault, with the numbers and the usual results of this reference run.
///
/// # Errors
/// The run lacks the test, the request or the call.
pub fn aim(
    reference: &Reference,
    stored: &Experiment,
    fault: &RequestFault,
) -> Result<(Experiment, RequestFault), Gone> {
    find(reference, &with_new_routes(reference, stored), fault).map_err(|gone| {
        let first_round = || reference.record.tests.iter().filter(|test| test.round == 0);
        let own = first_round().find(|test| stored.test.as_ref().is_some_and(|it| it.name == test.name));
        let newly_failed =
            first_round().find(|it| it.failure.is_some() && !stored.usual.failing_tests.contains(&it.name));
        let failed = own.or(newly_failed).and_then(|test| Some((&test.name, test.failure.as_ref()?)));
        failed.map_or(gone, |(test, failure)| Gone::Blocked {
            test: test.to_string(),
            message: failure.message.lines().next().unwrap_or_default().to_owned(),
        })
    })
}

/// Replaces each route that no test sends any more with the most similar one that makes the same calls.
fn with_new_routes(reference: &Reference, stored: &Experiment) -> Experiment {
    let follow = |route: &mut Arc<str>, calls: Option<u32>| {
        let same = reference.record.steps.iter().filter(|step| Some(step.hash_of_calls()) == calls).map(Step::route);
        let new_words = |it: &&Arc<str>| it.split([' ', '/']).filter(|word| !route.contains(word)).count();
        if let Some(new) = same.min_by_key(new_words).filter(|_| !reference.has_route(route)) {
            *route = new.clone();
        }
    };
    let mut experiment = stored.clone();
    follow(&mut experiment.route, stored.usual.calls);
    let mut renamed = Vec::new();
    for request in experiment.other_requests() {
        let old = format!("{} ", request.route);
        follow(&mut request.route, request.calls);
        renamed.push((old, format!("{} ", request.route)));
    }
    // The compared values of an answer are named after its route.
    let script = if let Procedure::Script(script) = &mut experiment.procedure { Some(script) } else { None };
    for cell in script.and_then(|it| it.expected.as_mut()).into_iter().flat_map(|it| &mut it.cells) {
        let name = format!("{} ", cell.table);
        if let Some((old, new)) = renamed.iter().find(|(old, _)| name.starts_with(old)) {
            cell.table = name.replacen(old, new, 1).trim_end().into();
        }
    }
    experiment
}

/// The step that makes the call of the fault. A pair may hold its other request, which comes later in the tests.
fn held_step<'a>(reference: &'a Reference, stored: &Experiment, index: usize) -> Option<&'a Step> {
    let mut steps = reference.record.steps[index..].iter();
    match stored.script().and_then(|script| script.sends.first()?.other.as_ref()) {
        Some(other) => steps.find(|step| *step.route() == other.route && step.has_succeeded()),
        None => steps.next(),
    }
}

fn find(reference: &Reference, stored: &Experiment, fault: &RequestFault) -> Result<(Experiment, RequestFault), Gone> {
    let (record, test) = (&reference.record, stored.test.as_ref());
    let judged = if let Procedure::Confirm(name) = &stored.procedure { name.as_ref() } else { None };
    let is_gone = |name: &&Arc<str>| record.tests.iter().all(|test| test.name != **name);
    // A runner that reports no starts may name only the tests that fail.
    if let Some(name) = test.and_then(|test| [&test.name].into_iter().chain(judged).find(is_gone)) {
        return Err(Gone::Test(name.to_string()));
    }
    let is_meant = |step: &Step| *step.route() == stored.route && test.is_none_or(|it| step.tests.contains(&it.name));
    let steps = || record.steps.iter().enumerate().filter(|(_, step)| is_meant(step));
    let distance = |step: &Step| {
        let in_test = test.zip(step.in_test.as_ref()).map(|(old, new)| old.nth.abs_diff(new.nth));
        (step.answer != Some(stored.usual.answer), in_test.unwrap_or(stored.nth.abs_diff(step.nth)))
    };
    let nearest = |is_loose: bool| {
        let aimed = steps().filter_map(|(index, _)| match stored.procedure {
            Procedure::InProcess => Some((index, fault.clone())),
            _ => Some((index, fault_in(reference, held_step(reference, stored, index)?, fault, is_loose)?)),
        });
        aimed.min_by_key(|(index, _)| distance(&record.steps[*index]))
    };
    let Some((index, fault)) = nearest(false).or_else(|| nearest(true)) else {
        let (route, call) = (stored.route.to_string(), fault.call.clone());
        return Err(if steps().next().is_some() { Gone::Call { route, call } } else { Gone::Route(route) });
    };
    let (step, usual) = (&record.steps[index], reference.usual(index));
    let mut experiment = Experiment { nth: step.nth, test: step.in_test.clone(), usual, ..stored.clone() };
    experiment.other_requests().for_each(|request| renew(reference, index, request));
    Ok((experiment, fault))
}

/// Replaces a stored request with the nearest one to its route, because the tests may use other identifiers now.
fn renew(reference: &Reference, index: usize, stored: &mut Request) {
    let has_same_body =
        |text: &Request| text.body == stored.body || reference.record.credentials.hide(&text.body) == stored.body;
    // The test may expect the other request of a pair to be refused.
    let is_usable = |step: &Step| step.has_succeeded() || step.text.as_deref().is_some_and(has_same_body);
    let steps = reference.record.steps.iter().enumerate().filter(|(other, step)| *other != index && is_usable(step));
    let texts =
        steps.filter_map(|(other, step)| Some((other, step.text.as_deref().filter(|it| it.route == stored.route)?)));
    // A request with a wrong password looks like the stored one too.
    let is_lookalike = |other: usize| stored.body.contains(HIDDEN) && !reference.record.steps[other].has_succeeded();
    // A script may read several resources of one route.
    let is_other_read = |text: &Request| text.line.starts_with("GET ") && text.line != stored.line;
    let nearest = texts.min_by_key(|(other, text)| {
        (!has_same_body(text), is_lookalike(*other), is_other_read(text), *other < index, other.abs_diff(index))
    });
    if let Some((_, text)) = nearest {
        let own = reference.record.steps[index].text.as_deref();
        // Two requests that have concerned different records must go on doing so.
        let moved = own.filter(|_| text.path() != stored.path()).and_then(|own| text.moved_to(own));
        let renewed = moved.unwrap_or_else(|| text.clone());
        *stored = own.into_iter().fold(renewed, Request::with_preconditions_of);
    }
}

#[cfg(test)]
mod tests;
