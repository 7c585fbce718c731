//! Chooses the faults for each point. `order` decides when each is tried.

mod order;
mod scripts;
mod timing;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Span;
use seedstorm_model::fault::request::{RequestAction, RequestFault};
use seedstorm_model::fault::{Fault, FaultEntry, FaultKind, Target};
use seedstorm_proxy::SeenCall;
use seedstorm_wire::{Answer, CallKind, Pattern, Protocol, WriteKind};

use crate::experiment::{Experiment, FULL_FREEZE, Procedure, REPEATED_OUTAGES, SHORT_FREEZE};
use crate::points::{Occurrence, Point, points};
use crate::record::{Step, StepCall, is_http, is_mutating};
use crate::reference::{Reference, is_sql};
use crate::results::{AttemptResult, CallResults, Injection, PointResult, Unjudged};
use crate::write_routes::write_routes;
use order::Pass;
pub use scripts::{Hold, Look, Plan};
use scripts::{Race, later_reads};

/// At one in this many points, all later tests run in the last pass if the application hides the fault.
const TO_END_EVERY: usize = 8;

/// What the choice of faults must know about the services.
pub trait Services {
    /// Whether a kind of fault may strike a service.
    fn is_exposed(&self, node: NodeId, kind: FaultKind) -> bool;
    /// Whether the caller finds the callee through Docker's name server.
    fn finds_by_name(&self, caller: NodeId, callee: NodeId) -> bool;
    /// The time that a service gets to exit after its stop signal, if it states one.
    fn grace_period(&self, node: NodeId) -> Option<Span>;
}

/// One fault at one call of the reference run.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// The position of its point in the results, and its own among the attempts of that point.
    pub place: (usize, usize),
    /// The position of its step in the run.
    pub step: usize,
    pub(crate) fault: Injection,
    pub(crate) call: SeenCall,
    /// Which of the step's matching calls it is, counted from 1.
    nth: u32,
    pass: Pass,
    /// Whether its screening run takes no shortcuts, even before the last pass.
    is_thorough: bool,
    /// A hash of its route, its point and its fault, which stays the same when other routes change.
    pub(crate) key: u64,
    /// A number that stays the same too, and that spreads the attempts evenly.
    shard_key: u64,
    race: Option<Arc<Race>>,
    /// For a deployment: how long after the reply the signal comes, and the grace period.
    signal: Option<(Span, Option<Span>)>,
}

#[derive(Default)]
struct Schedule {
    attempts: Vec<Attempt>,
    points: Vec<PointResult>,
}

impl Schedule {
    fn add(
        &mut self,
        pass: Pass,
        point: usize,
        fault: Injection,
        (step, (call, nth)): (usize, (SeenCall, u32)),
    ) -> &mut Attempt {
        let PointResult { route, status, caller, callee, call: name, is_empty, attempts, .. } = &mut self.points[point];
        let earlier = attempts.iter().filter(|it| it.fault == fault).count();
        let key = content_hash(&([route, status, caller, callee, name], is_empty, fault.name(), earlier));
        let (place, (is_thorough, shard_key, race, signal)) = ((point, attempts.len()), Default::default());
        attempts.push(AttemptResult::new(fault));
        self.attempts.push(Attempt { place, step, fault, call, nth, pass, is_thorough, key, shard_key, race, signal });
        self.attempts.last_mut().expect("it has just been added")
    }

    fn add_at(
        &mut self,
        reference: &Reference,
        pass: Pass,
        point: usize,
        fault: Injection,
        at: Occurrence<'_>,
    ) -> Option<&mut Attempt> {
        let is_possible = fault.needs_no_freeze() || !at.step.is_local();
        is_possible.then(|| self.add(pass, point, fault, (at.index, locate(reference, at.step, &at.call.seen, fault))))
    }

    /// One stopped container for each pair of services that finds its peer by name. A blocking pop that was sent before
    /// its step is the last choice, because the fault then strikes the next one.
    fn add_stops(&mut self, reference: &Reference, points: &[Point<'_>], services: &dyn Services) {
        let mut best = BTreeMap::new();
        for (place, point) in points.iter().enumerate() {
            let Occurrence { step, call: StepCall { seen, .. }, .. } = point.occurrences[0];
            if services.finds_by_name(seen.caller, seen.callee) {
                let order = (seen.id < step.request.id, !point.does_work, place);
                let known = best.entry((&point.key.caller, &point.key.callee)).or_insert(order);
                *known = order.min(*known);
            }
        }
        for (.., place) in best.into_values() {
            self.add_at(reference, Pass::CheapFaults, place, Injection::Stop, points[place].occurrences[0]);
        }
    }

    /// The pushes of tests that call the application in-process.
    fn add_own_pushes(&mut self, reference: &Reference) {
        let (names, mut known) = (&reference.record.names, BTreeSet::new());
        for (index, step) in reference.record.steps.iter().enumerate() {
            let is_new =
                step.request.call.kind == CallKind::Push && step.has_succeeded() && !known.contains(step.route());
            if is_new && !reference.usual(index).repeats_push {
                known.insert(step.route());
                self.points.push(PointResult {
                    route: step.route().to_string(),
                    status: Answer::Ok.to_string(),
                    caller: names.of(step.request.caller).to_string(),
                    callee: names.of(step.request.callee).to_string(),
                    call: step.route().to_string(),
                    is_empty: false,
                    is_write: true,
                    attempts: Vec::new(),
                });
                self.add(
                    Pass::CheapFaults,
                    self.points.len() - 1,
                    Injection::LostReply,
                    (index, (step.request.clone(), 1)),
                );
            }
        }
    }
}

/// A call of a step, with its number among the calls that the fault counts.
fn locate(reference: &Reference, step: &Step, seen: &SeenCall, fault: Injection) -> (SeenCall, u32) {
    let (pattern, names) = (Pattern::new(&seen.call.shape), &reference.record.names);
    let link = |call: &SeenCall| (names.of(call.caller), names.of(call.callee));
    let same = step.activity.calls.iter().filter(|it| link(&it.seen) == link(seen) && pattern.matches(&it.seen.call));
    let earlier = if action_of(fault).strikes_reply() {
        same.take_while(|it| it.seen.id != seen.id).filter(|it| it.answer != Answer::Missing).count()
    } else {
        same.filter(|it| (step.request.id..seen.id).contains(&it.seen.id)).count()
    };
    (seen.clone(), earlier as u32 + 1)
}

const fn action_of(fault: Injection) -> RequestAction {
    match fault {
        Injection::Outage | Injection::Reset | Injection::RepeatedOutage | Injection::Stop => RequestAction::Outage,
        Injection::LostReply => RequestAction::LostReply,
        Injection::Duplicate => RequestAction::Duplicate,
        Injection::Silence => RequestAction::Silence,
        Injection::Kill => RequestAction::Kill,
        Injection::Overtake | Injection::Delay => RequestAction::Delay,
        Injection::LateReplica => RequestAction::LateReplicas,
        Injection::Terminate => RequestAction::Terminate,
    }
}

/// Whether the callee has done something that stays done if its reply is lost.
fn takes_effect(step: &Step, call: &StepCall) -> bool {
    match call.seen.call.kind {
        // The wire does not show whether `SELECT charge(?)` or `CALL` has written.
        _ if is_sql(call) => call.has_committed || call.may_have_written && step.is_mutating(),
        CallKind::Pop => !call.is_empty,
        kind => is_mutating(kind) || is_http(&call.seen),
    }
}

/// Whether a request writes on the same link after the transaction of this read. An outage would fail that write too,
/// and so hide that the request has swallowed the error of the read.
fn precedes_write(step: &Step, read: &StepCall) -> bool {
    let on_link = |call: &&StepCall| (call.seen.caller, call.seen.callee) == (read.seen.caller, read.seen.callee);
    let calls = step.activity.calls.iter().filter(on_link).skip_while(|call| call.seen.id != read.seen.id);
    let mut later = calls.skip_while(|call| call.is_in_transaction).skip(1);
    let is_of_change = step.is_mutating() && step.has_succeeded() && read.seen.call.kind == CallKind::Read;
    is_of_change && later.any(|call| is_mutating(call.seen.call.kind) && !call.is_background)
}

/// Whether the same work goes on to use the link of this write. An outage would fail that call too, and so hide that
/// the error of the write was swallowed.
fn precedes_call(reference: &Reference, step: &Step, write: &StepCall) -> bool {
    let work_of = |call: &StepCall| (call.seen.caller, call.seen.callee, call.is_background);
    let is_work = |call: &StepCall| call.seen.call.kind != CallKind::Setup && !reference.is_periodic(call);
    let mut later = step.activity.calls.iter().skip_while(|call| call.seen.id != write.seen.id).skip(1);
    is_mutating(write.seen.call.kind) && later.any(|call| work_of(call) == work_of(write) && is_work(call))
}

/// The faults for the best occurrence of a point.
fn faults_at(reference: &Reference, point: &Point<'_>) -> Vec<(Pass, Injection)> {
    let Occurrence { step, call, .. } = point.occurrences[0];
    let is_sent_in_step = call.seen.id > step.request.id;
    let is_awaited_write = point.does_work && is_mutating(call.seen.call.kind) && !call.is_background;
    let inserts = reference.writes_of(step).iter().any(|write| write.kind == WriteKind::Insert);
    // A kill costs a boot. Without background work, it rarely shows more than a lost reply.
    let pass_of_kill = if reference.has_background_work(step) { Pass::Rest } else { Pass::Last };
    let is_lasting_work = takes_effect(step, call) && point.does_work;
    let all = [
        (is_sent_in_step, if point.does_work { Pass::OutagesOfWrites } else { Pass::CheapFaults }, Injection::Outage),
        (takes_effect(step, call) || precedes_write(step, call), Pass::CheapFaults, Injection::LostReply),
        (is_lasting_work && precedes_call(reference, step, call), Pass::CheapFaults, Injection::Reset),
        (is_awaited_write && inserts && step.is_http1(), Pass::CheapFaults, Injection::Duplicate),
        // All calls of HTTP/2 share a connection, which correct clients keep until TCP gives up.
        (call.seen.call.protocol == Some(Protocol::Http1), Pass::Rest, Injection::Silence),
        (is_lasting_work, pass_of_kill, Injection::Kill),
    ];
    all.into_iter().filter(|(applies, ..)| *applies).map(|(_, pass, fault)| (pass, fault)).collect()
}

/// All attempts in their order, and the results in which none has been made.
#[must_use]
pub fn attempts(reference: &Reference, services: &dyn Services) -> (Vec<Attempt>, CallResults) {
    let mut points = points(reference);
    points.retain(|point| {
        let SeenCall { caller, callee, .. } = point.occurrences[0].call.seen;
        services.is_exposed(caller, FaultKind::Request) && services.is_exposed(callee, FaultKind::Request)
    });
    let mut schedule = Schedule { points: points.iter().map(Point::result).collect(), ..Schedule::default() };
    // For each route and link, the point that is likeliest to hold a resource when it fails.
    let mut leaks = BTreeMap::new();
    // The same for the last call of each route and of its background work, which may have taken a further resource.
    let mut last_calls = BTreeMap::new();
    for (place, point) in points.iter().enumerate() {
        let is_sent_in_step = |at: &Occurrence<'_>| at.call.seen.id > at.step.request.id;
        let best = point.occurrences[0];
        for (pass, fault) in faults_at(reference, point) {
            if fault != Injection::Kill || services.is_exposed(best.call.seen.caller, FaultKind::Kill) {
                schedule.add_at(reference, pass, place, fault, best);
            }
        }
        // Another test may check what the first does not.
        for &other in point.occurrences[1..].iter().filter(|it| it.read_after.is_some() && is_sent_in_step(it)) {
            if point.does_work {
                schedule.add_at(reference, Pass::Last, place, Injection::Outage, other);
            }
        }
        if is_sent_in_step(&best) && best.step.has_succeeded() {
            let order = (!point.does_work, !best.call.is_background, place);
            let known = leaks.entry((point.route, &point.key.caller, &point.key.callee)).or_insert(order);
            *known = order.min(*known);
            if !best.call.is_background || point.does_work {
                last_calls.insert((point.route, best.call.is_background), place);
            }
        }
    }
    let firsts: Vec<usize> = leaks.into_values().map(|(.., place)| place).collect();
    for place in firsts.iter().copied().chain(last_calls.into_values().filter(|place| !firsts.contains(place))) {
        schedule.add_at(reference, Pass::Rest, place, Injection::RepeatedOutage, points[place].occurrences[0]);
    }
    schedule.add_stops(reference, &points, services);
    schedule.add_delays(reference, &points);
    schedule.add_deployments(reference, &points, services);
    schedule.add_pairs(reference, &points);
    if reference.is_in_process() {
        schedule.add_own_pushes(reference);
    }
    order::arrange(&mut schedule, reference, &points);
    let Schedule { attempts, points } = schedule;
    let unread_routes = reference.unread_routes();
    let tests = reference.tests() as u64;
    let write_routes = write_routes(reference);
    let mut results =
        CallResults { has_reference: true, tests, points, unread_routes, write_routes, ..CallResults::default() };
    reference.gaps(!attempts.is_empty()).into_iter().for_each(|gap| results.add_gap(gap));
    (attempts, results)
}

/// Removes all attempts but the pairs and the duplicates, and the points that have none of these.
pub fn keep_races(attempts: &mut Vec<Attempt>, results: &mut CallResults) {
    attempts.retain(|attempt| matches!(attempt.fault, Injection::Overtake | Injection::Duplicate));
    let (all, mut places) = (std::mem::take(&mut results.points), BTreeMap::new());
    for attempt in attempts {
        let old = &all[attempt.place.0];
        let place = *places.entry(attempt.place.0).or_insert_with(|| {
            results.points.push(PointResult { attempts: Vec::new(), ..old.clone() });
            results.points.len() - 1
        });
        results.points[place].attempts.push(old.attempts[attempt.place.1]);
        attempt.place = (place, results.points[place].attempts.len() - 1);
    }
    let racing: BTreeSet<&String> = results.points.iter().map(|point| &point.route).collect();
    for route in results.write_routes.iter_mut().filter(|it| !racing.contains(&it.route)) {
        route.obstacle = route.obstacle.filter(|it| !it.is_partial()).or(Some(Unjudged::NoRace));
    }
}

impl Attempt {
    /// What identifies it in a longer part of the same recording, even if its route has got another name there.
    #[must_use]
    pub fn id(&self) -> u64 {
        let partner = self.race.as_ref().map(|race| race.partner);
        content_hash(&(self.step, self.call.id.0, self.fault.name(), partner))
    }

    /// Whether it can be made before the recording has ended. Only the whole suite shows that no test uses a socket.
    /// Within a test that goes on, the best partner of a request may still come.
    pub(crate) fn suits_a_part(&self, reference: &Reference, has_test_ended: bool) -> bool {
        if !has_test_ended && self.is_pair() && self.pass == Pass::First {
            return false;
        }
        let is_in_process = self.call.id == reference.record.steps[self.step].request.id;
        self.pass != Pass::Last && !self.is_thorough && !is_in_process
    }

    /// Whether it belongs to the first round of a route that changes data.
    #[must_use]
    pub fn is_first_of_route(&self) -> bool {
        self.pass <= Pass::First
    }

    /// Whether an enumeration is complete without it, because it is a pair or waits for the last pass.
    #[must_use]
    pub fn is_optional(&self) -> bool {
        self.pass == Pass::Last || self.is_pair()
    }

    /// Whether it lets two requests race.
    #[must_use]
    pub fn is_pair(&self) -> bool {
        self.race.is_some()
    }

    /// The index of its shard.
    #[must_use]
    pub fn shard(&self, shards: u64) -> u64 {
        self.shard_key % shards
    }

    /// The experiment with shortcuts that precedes [the thorough one](Self::experiment), if it has one.
    #[must_use]
    pub fn brief(&self, thorough: &Experiment) -> Option<Experiment> {
        let Procedure::Screen { .. } = thorough.procedure else { return None };
        let procedure = Procedure::Screen { runs_to_end: false, is_brief: true };
        (!self.is_thorough).then(|| Experiment {
            procedure,
            freeze: SHORT_FREEZE.min(thorough.freeze),
            ..thorough.clone()
        })
    }

    /// Its experiment without shortcuts.
    #[must_use]
    pub fn experiment(&self, reference: &Reference) -> Experiment {
        let runs_to_end = self.place.0.is_multiple_of(TO_END_EVERY);
        let step = &reference.record.steps[self.step];
        let (procedure, freeze) = match self.fault {
            Injection::Duplicate => (Procedure::SendTwice, Span::ZERO),
            Injection::Overtake => (Procedure::Script(Box::default()), Span::ZERO),
            _ if self.call.id == step.request.id => (Procedure::InProcess, Span::ZERO),
            _ => (
                Procedure::Screen { runs_to_end, is_brief: false },
                if step.is_local() { Span::ZERO } else { FULL_FREEZE },
            ),
        };
        let (route, usual) = (step.route().clone(), reference.usual(self.step));
        let (nth, test) = (step.nth, step.in_test.clone());
        let has_read = self.fault == Injection::LateReplica
            || self.fault == Injection::Delay && timing::writes_to_cache(reference, step);
        let followed_by = later_reads(reference, self.step).next().filter(|_| has_read);
        Experiment {
            route,
            nth,
            test,
            fault: self.fault,
            control: None,
            freeze,
            procedure,
            followed_by,
            rule: None,
            usual,
        }
    }

    /// Its fault. A single outage spares idle connections, because each dead one in a pool could fail a later request,
    /// and that error would excuse the test.
    #[must_use]
    pub fn entry(&self, reference: &Reference) -> FaultEntry {
        self.entry_at(reference, &(self.call.clone(), self.nth))
    }

    fn entry_at(&self, reference: &Reference, (call, nth): &(SeenCall, u32)) -> FaultEntry {
        let name = |node| Some(reference.record.names.of(node).to_string());
        let fault = RequestFault {
            action: action_of(self.fault),
            call: call.call.shape.to_string(),
            caller: name(call.caller),
            callee: name(call.callee),
            nth: *nth,
            times: (self.fault == Injection::RepeatedOutage).then_some(REPEATED_OUTAGES),
            share: None,
            status: None,
            retry_after: None,
            spares_idle: matches!(self.fault, Injection::Outage | Injection::Reset | Injection::Stop),
            as_stopped: self.fault == Injection::Stop,
            wait: self.signal.map(|(wait, _)| wait),
            grace: self.signal.and_then(|(_, grace)| grace),
        };
        let (id, kind) = ("request-1".to_owned(), Fault::Request(fault));
        // The stepper prolongs an outage until the response. After that, the tests need the database themselves.
        let is_instant = call.serves_request && self.fault == Injection::Outage || self.fault == Injection::Reset;
        let lasts = is_instant.then_some(Span::us(1));
        FaultEntry { id, at: None, after: None, lasts, kind, who: Target::default() }
    }
}

#[cfg(test)]
mod tests;
