//! Chooses where a call is merely slow, where a replica is late, and where a deployment stops the caller.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultKind;
use seedstorm_wire::{CallKind, Protocol};

use super::order::Pass;
use super::scripts::later_reads;
use super::{Schedule, Services};
use crate::points::{Occurrence, Point};
use crate::record::{Step, StepCall, is_mutating};
use crate::reference::{Reference, is_sql};
use crate::results::Injection;
use crate::tables::foreground;

/// Whether a call commits although its caller has told another service about the change already.
fn commits_late(reference: &Reference, at: Occurrence<'_>) -> bool {
    let tells = |call: &StepCall| {
        let kind = call.seen.call.kind;
        let is_common = reference.common_calls.contains(&call.seen.call.shape) && kind != CallKind::Opaque;
        !is_sql(call) && (is_mutating(kind) || kind == CallKind::Opaque) && !is_common
    };
    let own = at.earlier_calls().rev().filter(|call| call.seen.caller == at.call.seen.caller);
    is_sql(at.call) && at.call.has_committed && own.take_while(|call| !is_sql(call) || !call.has_committed).any(tells)
}

/// Whether a step sets or removes a value in Redis. Until its commit, a reader can put the old one back.
pub(super) fn writes_to_cache(reference: &Reference, step: &Step) -> bool {
    let is_cache =
        |call: &StepCall| call.seen.call.protocol == Some(Protocol::Redis) && call.seen.call.kind == CallKind::Write;
    step.is_http1() && foreground(step).any(|it| is_cache(it) && !reference.common_calls.contains(&it.seen.call.shape))
}

/// Whether a call belongs to a job. A worker may take its job before the request is answered.
fn is_of_job(step: &Step, call: &StepCall) -> bool {
    call.is_background || call.seen.call.kind == CallKind::Pop && call.seen.caller != step.request.callee
}

/// The time until the next call of the same job or request, if a later one of those changes something.
fn gap_after(reference: &Reference, Occurrence { step, call, .. }: Occurrence<'_>) -> Option<Span> {
    let later = step.activity.calls.iter().skip_while(|it| it.seen.id != call.seen.id).skip(1);
    let is_of_same_work = |it: &&StepCall| {
        it.seen.caller == call.seen.caller && is_of_job(step, it) == is_of_job(step, call) && !reference.is_periodic(it)
    };
    let mut later = later.filter(is_of_same_work).peekable();
    let gap = later.peek()?.ended.since(call.ended);
    later.any(|it| is_mutating(it.seen.call.kind) && !it.is_empty).then_some(gap)
}

impl Schedule {
    pub(super) fn add_delays(&mut self, reference: &Reference, points: &[Point<'_>]) {
        let mut routes = BTreeSet::new();
        for (place, point) in points.iter().enumerate().filter(|(_, point)| point.does_work) {
            let at @ Occurrence { call, index, .. } = point.occurrences[0];
            if commits_late(reference, at) {
                self.add_at(reference, Pass::CheapFaults, place, Injection::Delay, at);
                // The first request may create the record, so that there is no old value.
                let is_read = |it: &&Occurrence<'_>| writes_to_cache(reference, it.step) && it.read_after.is_some();
                for &other in point.occurrences[1..].iter().filter(is_read) {
                    self.add_at(reference, Pass::CheapFaults, place, Injection::Delay, other);
                }
            }
            let is_replicated = reference.record.replicas.iter().any(|&(_, primary)| primary == call.seen.callee);
            let is_read_back = || at.step.is_http1() && later_reads(reference, index).next().is_some();
            if is_replicated && !call.is_background && is_read_back() && routes.insert(point.route) {
                self.add_at(reference, Pass::CheapFaults, place, Injection::LateReplica, at);
            }
        }
    }

    /// One for each route and caller, in the middle of its longest pause. A server usually ends its open requests, so
    /// these wait for the last pass.
    pub(super) fn add_deployments(&mut self, reference: &Reference, points: &[Point<'_>], services: &dyn Services) {
        let mut best = BTreeMap::new();
        for (place, point) in points.iter().enumerate() {
            let at @ Occurrence { step, call, .. } = point.occurrences[0];
            let is_in_work = step.is_mutating() && step.has_succeeded() && !reference.is_periodic(call);
            let may_stop = is_in_work && services.is_exposed(call.seen.caller, FaultKind::Terminate);
            if let Some(gap) = gap_after(reference, at).filter(|_| may_stop) {
                let known = best.entry((point.route, &point.key.caller, is_of_job(step, call))).or_insert((gap, place));
                *known = (gap, place).max(*known);
            }
        }
        for ((.., is_background), (gap, place)) in best {
            let (at, pass) = (points[place].occurrences[0], if is_background { Pass::Rest } else { Pass::Last });
            let signal = (Span(gap.0 / 2), services.grace_period(at.call.seen.caller));
            if let Some(attempt) = self.add_at(reference, pass, place, Injection::Terminate, at) {
                attempt.signal = Some(signal);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_base::time::Span;

    use crate::attempts::attempts;
    use crate::attempts::tests::places;
    use crate::results::Injection::{Delay, LateReplica, Terminate};
    use crate::tests::{Plain, reference};

    #[test]
    fn a_commit_is_slow_only_if_another_service_has_heard_of_the_change() {
        let (insert, push) = ("api>db INSERT INTO a [uncommitted]", "api>redis LPUSH jobs");
        assert_eq!(
            places(&format!("POST /a -> 201; {insert}; {push}; api>db COMMIT; api>db UPDATE b"), Delay),
            ["0: COMMIT"]
        );
        assert_eq!(places(&format!("POST /a -> 201; {insert}; api>db COMMIT; {push}"), Delay), [""; 0]);
    }

    #[test]
    fn a_replica_is_late_once_for_a_route_that_is_read_back() {
        let change = "PUT /a -> 200; api>db UPDATE a; api>db UPDATE b";
        assert_eq!(places(&format!("replica copy>db; {change}; GET /a -> 200"), LateReplica), ["0: UPDATE a"]);
        assert_eq!(places(&format!("replica copy>db; {change}"), LateReplica), [""; 0]);
        assert_eq!(places(&format!("{change}; GET /a -> 200"), LateReplica), [""; 0]);
    }

    #[test]
    fn a_deployment_comes_in_the_longest_pause_of_a_job() {
        let job = "POST /a -> 202; worker>redis BRPOP jobs [background]; worker>db SELECT FROM a [background]
            wait 2s; worker>db UPDATE a [background]; wait 9s; worker>db SELECT 1 [background]";
        let all = attempts(&reference(job), &Plain).0;
        let stops = all.iter().filter(|it| it.fault == Terminate).map(|it| (&*it.call.call.shape, it.signal));
        assert_eq!(Vec::from_iter(stops), [("SELECT FROM a", Some((Span::secs(1), None)))]);
        let early = "POST /a -> 202; worker>redis BRPOP jobs [early]; wait 2s; worker>db UPDATE a [background]";
        assert_eq!(places(early, Terminate), ["0: BRPOP jobs"]);
    }
}
