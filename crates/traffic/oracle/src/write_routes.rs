//! Lists the routes that are meant to change data, with what the recording says against judging each.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_wire::{Answer, CallKind};

use crate::pairs::may_race;
use crate::record::{Step, StepCall, is_http, is_mutating};
use crate::reference::{Reference, is_sql};
use crate::results::{Unjudged, WriteRoute};
use crate::tables::{changed_in, foreground, key_of, may_be_written_by, saves_row};

/// The calls with which a step changes something outside of SQL.
fn other_writes<'a>(reference: &'a Reference, step: &'a Step) -> impl Iterator<Item = &'a StepCall> {
    step.activity.calls.iter().filter(|call| {
        let is_own = !reference.common_calls.contains(&call.seen.call.shape) && !reference.is_periodic(call);
        !is_sql(call) && is_mutating(call.seen.call.kind) && call.answer.is_success() && is_own
    })
}

/// A redirect without a write has no effect, because it usually leads to the login.
fn has_effect(reference: &Reference, step: &Step) -> bool {
    let is_redirect = matches!(step.answer, Some(Answer::Http(300..)));
    let may_have_written =
        |call: &StepCall| call.may_have_written || call.seen.call.kind == CallKind::Opaque || saves_row(call);
    let is_unseen = step.sqlite_writer.is_some() || step.activity.calls.iter().any(may_have_written);
    step.has_succeeded() && (!is_redirect || is_unseen)
        || step.activity.writes(&reference.of_suite.bookkeeping).next().is_some()
        || other_writes(reference, step).next().is_some()
}

fn obstacle(reference: &Reference, index: usize) -> Option<Unjudged> {
    let step = &reference.record.steps[index];
    let calls = || step.activity.calls.iter().filter(|call| !reference.is_periodic(call));
    let has_sql_write =
        calls().any(|call| may_be_written_by(call).next().is_some()) || !reference.writes_of(step).is_empty();
    let is_opaque = calls().any(|call| call.is_opaque || call.seen.call.kind == CallKind::Opaque);
    let is_seen = has_sql_write
        || other_writes(reference, step).any(StepCall::is_counted)
        || (is_opaque || other_writes(reference, step).next().is_some()) && reference.read_back_after(index).is_some();
    Some(if !step.has_succeeded() || !has_effect(reference, step) {
        Unjudged::Refused
    } else if step.sqlite_writer.is_some() && changed_in(step).next().is_none() {
        Unjudged::Sqlite
    } else if step.tests.iter().any(|test| reference.of_suite.failing_tests.contains(test)) {
        Unjudged::FailingTest
    } else if step.is_overlapped || step.is_skipped() {
        Unjudged::Overlapping
    } else if may_race(reference, step) {
        return (!step.is_http1()).then_some(Unjudged::NotHttp1);
    } else if is_seen {
        return None;
    } else if is_opaque {
        Unjudged::Opaque
    } else if other_writes(reference, step).next().is_some() {
        Unjudged::Unread
    } else {
        Unjudged::NoWrite
    })
}

/// Whether a statement that writes also reads a table that its step changes, as `INSERT … WHERE NOT EXISTS` does.
/// So may a function that makes all its writes.
fn checks_in_write(step: &Step) -> bool {
    let changed: BTreeSet<String> = changed_in(step).map(|it| key_of(&it.table)).collect();
    let mut writes = foreground(step).filter(|call| may_be_written_by(call).next().is_some()).peekable();
    if writes.peek().is_none() {
        return foreground(step).any(|call| call.is_opaque);
    }
    writes.any(|call| {
        let reads_changed = call.tables.iter().any(|it| it.write.is_none() && changed.contains(&key_of(&it.table)));
        reads_changed || call.seen.call.shape.starts_with("MERGE ")
    })
}

pub(crate) fn write_routes(reference: &Reference) -> Vec<WriteRoute> {
    let steps = &reference.record.steps;
    let mut by_route: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, step) in steps.iter().enumerate().filter(|(_, step)| step.is_mutating() && is_http(&step.request)) {
        by_route.entry(reference.routes.of(step.route())).or_default().push(index);
    }
    let route = |(route, indices): (&str, Vec<usize>)| {
        let statuses: BTreeSet<Answer> = indices.iter().map(|&it| steps[it].answer.unwrap_or_default()).collect();
        let partly = indices.iter().any(|&index| checks_in_write(&steps[index])).then_some(Unjudged::OneStatement);
        WriteRoute {
            route: route.to_owned(),
            statuses: statuses.iter().map(ToString::to_string).collect(),
            has_effect: indices.iter().any(|&index| has_effect(reference, &steps[index])),
            obstacle: indices.iter().map(|&index| obstacle(reference, index)).min().flatten().or(partly),
            ..WriteRoute::default()
        }
    };
    by_route.into_iter().map(route).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::reference;

    #[test]
    fn a_request_has_an_effect_if_it_gets_2xx_or_writes() {
        for (run, expected) in [
            ("POST /a -> 401; api>db SELECT FROM tokens", false),
            ("POST /a -> 302; api>db SELECT FROM tokens", false),
            ("POST /a -> 302; api>db UPDATE a", true),
            ("POST /a -> 500; api>redis INCR a", true),
            ("POST /a -> 401; POST /a -> 204", true),
            ("POST /a -> 403; api>db UPDATE visits; GET /a -> 200; api>db UPDATE visits", false),
        ] {
            assert_eq!(write_routes(&reference(run))[0].has_effect, expected, "{run}");
        }
    }

    #[test]
    fn the_best_request_of_a_route_decides_what_keeps_it_from_being_judged() {
        for (run, expected) in [
            ("POST /a -> 401", Some(Unjudged::Refused)),
            ("POST /a -> 401; POST /a -> 200; api>db SELECT FROM a", Some(Unjudged::NoWrite)),
            ("POST /a -> 401; POST /a -> 200; api>db UPDATE a", None),
            ("POST /a -> 200 [overlapped]; api>db UPDATE a", Some(Unjudged::Overlapping)),
            ("POST /a -> 200 [http2]; api>db SELECT FROM a; api>db UPDATE a", Some(Unjudged::NotHttp1)),
            ("POST /a -> 200 [http2]; api>db UPDATE a", None),
            ("POST /a -> 200; api>db INSERT INTO a [reads a]", Some(Unjudged::OneStatement)),
            ("POST /a -> 200; api>db INSERT INTO a [reads b]", None),
            ("POST /a -> 200; api>db SELECT join [opaque]; GET /a -> 200", Some(Unjudged::OneStatement)),
            ("POST /a -> 200; api>redis INCR a", Some(Unjudged::Unread)),
            ("POST /a -> 200; api>redis INCR a; GET /a -> 200", None),
            ("POST /a -> 200; api>queue data to port 5672", Some(Unjudged::Opaque)),
            ("test a; POST /a -> 200; api>db UPDATE a; fail a", Some(Unjudged::FailingTest)),
        ] {
            assert_eq!(write_routes(&reference(run))[0].obstacle, expected, "{run}");
        }
    }
}
