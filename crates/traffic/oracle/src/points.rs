//! Reduces the calls of the reference run to distinct points, each with the occurrences that are best to break.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_proxy::CallId;
use seedstorm_wire::{Answer, CallKind};

use crate::record::{Step, StepCall, is_mutating};
use crate::reference::{Reference, is_sql};
use crate::results::PointResult;

/// Under how many routes a call is broken that does none of their own work, such as the query for the session.
const ROUTES_OF_INCIDENTAL_CALL: usize = 2;
/// How many bursts of a step on one undecoded link are separate points.
const MOST_BURSTS: usize = 100;
/// How many occurrences of a point are kept.
const MOST_OCCURRENCES: usize = 3;

/// A call, whichever route makes it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct CallKey {
    pub(crate) caller: Arc<str>,
    pub(crate) callee: Arc<str>,
    shape: Arc<str>,
    is_empty: bool,
    /// How often the step has made it before. The second of two equal writes can fail differently from the first.
    ordinal: usize,
}

/// One call in the reference run.
#[derive(Clone, Copy)]
pub(crate) struct Occurrence<'a> {
    /// The position of its step.
    pub(crate) index: usize,
    pub(crate) step: &'a Step,
    pub(crate) call: &'a StepCall,
    /// After how many steps a test reads the effect back.
    pub(crate) read_after: Option<usize>,
    is_in_failing_test: bool,
}

impl Occurrence<'_> {
    pub(crate) fn earlier_calls(&self) -> impl DoubleEndedIterator<Item = &StepCall> {
        let calls = &self.step.activity.calls;
        calls[..calls.iter().position(|call| call.seen.id == self.call.seen.id).unwrap_or_default()].iter()
    }

    /// Whether a part of the request's work has taken effect before it, so that its failure leaves that behind.
    pub(crate) fn follows_commit(&self, reference: &Reference) -> bool {
        let is_lasting = |call: &StepCall| call.has_committed || !is_sql(call) && !call.is_empty;
        self.earlier_calls().any(|call| is_lasting(call) && does_work(reference, self.step, call))
    }

    /// What identifies its SQL transaction: the step, and the call that has begun it.
    pub(crate) fn transaction(&self) -> Option<(usize, CallId)> {
        let link = |call: &StepCall| (call.seen.caller, call.seen.callee);
        let on_link = self.earlier_calls().rev().filter(|call| link(call) == link(self.call));
        let first = on_link.take_while(|call| call.is_in_transaction).last();
        let first = first.or(Some(self.call).filter(|call| call.is_in_transaction))?;
        is_sql(first).then_some((self.index, first.seen.id))
    }
}

/// The calls that one route makes in the same way.
pub(crate) struct Point<'a> {
    pub(crate) route: &'a Arc<str>,
    pub(crate) key: CallKey,
    /// Whether the call is a part of the change that its route makes.
    pub(crate) does_work: bool,
    /// The best one is first.
    pub(crate) occurrences: Vec<Occurrence<'a>>,
}

impl Point<'_> {
    /// Its row in the results, without attempts.
    pub(crate) fn result(&self) -> PointResult {
        let (CallKey { caller, callee, shape, is_empty, ordinal }, step) = (&self.key, self.occurrences[0].step);
        PointResult {
            route: self.route.to_string(),
            status: step.answer.unwrap_or_default().to_string(),
            caller: caller.to_string(),
            callee: callee.to_string(),
            call: if *ordinal == 0 { shape.to_string() } else { format!("{shape} (call {})", ordinal + 1) },
            is_empty: *is_empty,
            is_write: step.is_mutating(),
            attempts: Vec::new(),
        }
    }
}

fn does_work(reference: &Reference, step: &Step, call: &StepCall) -> bool {
    let what = &call.seen.call;
    let is_common = !call.is_background && reference.common_calls.contains(&what.shape);
    // All bursts have the same shape.
    let is_incidental = what.kind != CallKind::Opaque && (is_common || reference.is_periodic(call));
    let is_own = call.is_background || is_mutating(what.kind) || what.kind == CallKind::Opaque;
    step.is_mutating() && step.has_succeeded() && is_own && !is_incidental
}

/// The calls of a step that can be broken, without repetitions.
fn calls_of<'a>(reference: &Reference, step: &'a Step) -> Vec<(CallKey, &'a StepCall)> {
    let (mut counts, mut calls, mut transactions) = (BTreeMap::new(), Vec::new(), 0);
    for call in &step.activity.calls {
        let seen = &call.seen;
        let most = match seen.call.kind {
            // Tests that are not frozen would leave no time for a retry.
            _ if step.is_local() && call.is_background => 0,
            CallKind::Opaque if reference.is_periodic(call) && (step.is_late(call) || !step.is_mutating()) => 0,
            CallKind::Opaque => MOST_BURSTS,
            _ if call.answer == Answer::Missing => 0,
            CallKind::Setup => 0,
            kind if is_mutating(kind) && does_work(reference, step, call) => 2,
            // A request may swallow only the error of the read that it repeats after a commit.
            CallKind::Read if step.is_mutating() && !call.is_background => 2,
            _ => 1,
        };
        let [caller, callee] = [seen.caller, seen.callee].map(|node| reference.record.names.of(node).clone());
        let key = CallKey { caller, callee, shape: seen.call.shape.clone(), is_empty: call.is_empty, ordinal: 0 };
        let (count, transaction) = counts.entry(key.clone()).or_insert((0, None));
        let is_same_read = seen.call.kind == CallKind::Read && *transaction == Some(transactions);
        // Of a call that was sent before the step, only the reply can be lost.
        let is_reachable = seen.id > step.request.id || seen.call.kind == CallKind::Pop && !call.is_empty;
        if *count < most && is_reachable && !is_same_read {
            calls.push((CallKey { ordinal: *count, ..key }, call));
            (*count, *transaction) = (*count + 1, Some(transactions));
        }
        transactions += usize::from(!call.is_in_transaction);
    }
    calls
}

/// The points, in the order in which the run first passes them.
pub(crate) fn points(reference: &Reference) -> Vec<Point<'_>> {
    let (mut points, mut places) = (Vec::<Point<'_>>::new(), BTreeMap::new());
    let steps = reference.record.steps.iter().enumerate();
    for (index, step) in
        steps.filter(|(_, step)| !step.is_skipped() && step.answer.is_some_and(|answer| answer != Answer::Missing))
    {
        let (route, read_after) = (reference.routes.of(step.route()), reference.read_back_after(index));
        let is_in_failing_test = step.tests.iter().any(|test| reference.of_suite.failing_tests.contains(test));
        for (key, call) in calls_of(reference, step) {
            let place = *places.entry((route, step.answer, key.clone())).or_insert_with(|| {
                points.push(Point { route, key, does_work: does_work(reference, step, call), occurrences: Vec::new() });
                points.len() - 1
            });
            let order = |it: &Occurrence<'_>| {
                (it.is_in_failing_test, it.step.is_overlapped, it.read_after.unwrap_or(usize::MAX))
            };
            let (new, known) =
                (Occurrence { index, step, call, read_after, is_in_failing_test }, &mut points[place].occurrences);
            known.insert(known.partition_point(|it| order(it) <= order(&new)), new);
            known.truncate(MOST_OCCURRENCES);
        }
    }
    limit_incidental_calls(points)
}

/// Keeps such a call under few routes. Those that change something and succeed come first.
fn limit_incidental_calls(points: Vec<Point<'_>>) -> Vec<Point<'_>> {
    let mut by_call: BTreeMap<&CallKey, BTreeSet<_>> = BTreeMap::new();
    for (place, point) in points.iter().enumerate().filter(|(_, point)| !point.does_work) {
        let Occurrence { step, read_after, .. } = point.occurrences[0];
        let order = (!step.has_succeeded(), !step.is_mutating(), read_after.is_none());
        by_call.entry(&point.key).or_default().insert((order, place));
    }
    let surplus = by_call.into_values().flat_map(|places| places.into_iter().skip(ROUTES_OF_INCIDENTAL_CALL));
    let surplus: BTreeSet<usize> = surplus.map(|(_, place)| place).collect();
    points.into_iter().enumerate().filter(|(place, _)| !surplus.contains(place)).map(|(_, point)| point).collect()
}

#[cfg(test)]
mod tests;
