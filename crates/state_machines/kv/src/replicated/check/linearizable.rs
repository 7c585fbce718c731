//! **Linearizable**: the clients' results are possible with a single machine that executes one operation at a time,
//! each at an instant between its invocation and its return (Herlihy and Wing, 1990).
//!
//! It is checked once, at the end of a run, and uses only invocations and returns, not the state of nodes. Operations
//! that definitely did not happen are left out. An operation with an unknown outcome may take effect at any later time,
//! or never. The parts of the state, such as keys, are
//! independent and checked separately.
//!
//! The search is limited in steps instead of time, so that the result is the same on every machine. If it reaches the
//! limit for a part, it begins again with more steps, without the operations with an unknown outcome that nothing
//! shows, and with one state for all that no answer tells apart. If that is not enough, and no other part violates the
//! property, the result is unknown.

use std::collections::BTreeMap;
use std::marker::PhantomData;

use super::model::{Blur, Model, ModelAnswer, ModelOp};
use crate::replicated::{Reply, ServiceRequest, StateMachine};
use seedstorm_history::linearizability::{self, Call, Counterexample, Limits, Model as _};
use seedstorm_history::operations::{Answer as Ended, History, Moment};
use seedstorm_model::property::{ClusterLayout, Evaluation, Evidence, Process, Property, Time};

/// See the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct Linearizable<S>(PhantomData<S>);

impl<S> Default for Linearizable<S> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

/// Number of search steps for each part of the state, plus a number for each of its operations.
const BASE_STEPS: u64 = 20_000;
const STEPS_PER_CALL: u64 = 20;

/// How many times as many steps the second search has.
const SECOND_EFFORT: u64 = 20;

/// Maximum number of possible states shown as evidence.
const MAX_POSSIBLE_VALUES: usize = 4;

/// An operation, and its result if it is known.
type Observed<'a, S> = (&'a ModelOp<S>, Option<&'a ModelAnswer<S>>);

/// One part of the state.
struct PartModel<'a, S: Model>(Option<&'a dyn Blur<S>>);

impl<'a, S: Model> linearizability::Model for PartModel<'a, S> {
    type Op = Observed<'a, S>;
    type State = S::State;

    fn initial(&self) -> S::State {
        S::State::default()
    }

    fn step(&self, held: &S::State, &(op, seen): &Observed<'a, S>) -> Option<S::State> {
        let mut after = held.clone();
        let answer = S::execute(&mut after, op);
        seen.is_none_or(|seen| S::fits(seen, &answer)).then(|| match self.0 {
            Some(blur) => blur.state(after),
            None => after,
        })
    }

    fn is_read(&self, &(op, seen): &Observed<'a, S>) -> bool {
        S::is_read(op, seen)
    }

    fn may_become(&self, held: &S::State, &(_, seen): &Observed<'a, S>) -> bool {
        seen.is_none_or(|seen| S::may_become(held, seen))
    }

    fn may_lose_state(&self, &(op, seen): &Observed<'a, S>) -> bool {
        S::may_lose_state(op, seen)
    }

    fn heap_bytes(&self, held: &S::State) -> usize {
        S::heap_bytes(held)
    }
}

/// The calls that concern one part of the state, with their positions in the history.
struct PartCalls<'a, S: Model> {
    places: Vec<usize>,
    calls: Vec<Call<Observed<'a, S>>>,
}

impl<S: Model> PartCalls<'_, S> {
    /// Searches for an order. A counterexample refers to the calls that are left afterwards.
    fn judge(&mut self) -> linearizability::Verdict {
        let steps = BASE_STEPS + self.calls.len() as u64 * STEPS_PER_CALL;
        let verdict = search(&PartModel::<S>(None), &self.calls, steps);
        if verdict != linearizability::Verdict::Unknown {
            return verdict;
        }
        self.drop_unseen();
        let steps = steps * SECOND_EFFORT;
        let Some(blur) = S::blur(&self.calls.iter().map(|call| call.op).collect::<Vec<_>>()) else {
            return search(&PartModel::<S>(None), &self.calls, steps);
        };
        let ops: Vec<ModelOp<S>> = self.calls.iter().map(|call| blur.op(call.op.0)).collect();
        let calls = self.calls.iter().zip(&ops).map(|(call, op)| Call { op: (op, call.op.1), ..*call });
        search(&PartModel(Some(&*blur)), &calls.collect::<Vec<_>>(), steps)
    }

    /// Leaves out the calls with an unknown outcome that no other may show. Each of them multiplies the orders to try.
    fn drop_unseen(&mut self) {
        let is_shown = |call: &Call<Observed<'_, S>>| {
            let mut later = self.calls.iter().filter(|other| other.returned.is_none_or(|at| at > call.invoked));
            later.any(|other| S::may_show(call.op.0, other.op.0, other.op.1))
        };
        let kept = self.places.iter().zip(&self.calls).filter(|(_, call)| call.returned.is_some() || is_shown(call));
        (self.places, self.calls) = kept.map(|(&place, call)| (place, call.clone())).unzip();
    }
}

fn search<'a, S: Model>(
    model: &PartModel<'a, S>,
    calls: &[Call<Observed<'a, S>>],
    steps: u64,
) -> linearizability::Verdict {
    linearizability::check(model, calls, Limits { steps, ..Limits::default() }).0
}

/// Groups the calls by part, without those that definitely did not happen.
fn calls_by_part<S: Model, O: ServiceRequest<ModelOp<S>>>(
    history: &History<O, Reply<ModelAnswer<S>>>,
) -> BTreeMap<S::Part, PartCalls<'_, S>> {
    let mut ends = vec![[0, 0]; history.operations.len()];
    for (at, moment) in (0..).zip(&history.moments) {
        match *moment {
            Moment::Invoked(place) => ends[place][0] = at,
            Moment::Returned(place) => ends[place][1] = at,
        }
    }
    let mut calls_by_part: BTreeMap<S::Part, PartCalls<'_, S>> = BTreeMap::new();
    for (place, operation) in history.operations.iter().enumerate() {
        let Some(op) = operation.op.operation() else { continue };
        let [invoked, returned] = ends[place];
        let (seen, returned) = match (operation.returned, &operation.reply) {
            (Some((_, Ended::Ok)), Some(Reply::Answer(answer))) => (Some(answer), Some(returned)),
            (Some((_, Ended::Fail)), _) => continue,
            _ if S::is_read(op, None) => continue,
            _ => (None, None),
        };
        let part_calls = calls_by_part.entry(S::part(op));
        let part_calls = part_calls.or_insert_with(|| PartCalls { places: Vec::new(), calls: Vec::new() });
        part_calls.places.push(place);
        part_calls.calls.push(Call { op: (op, seen), invoked, returned });
    }
    calls_by_part
}

/// An operation that fits no order.
#[doc(hidden)]
#[derive(Debug)]
pub struct Rejected<S: Model> {
    /// Its position in the history.
    pub place: usize,
    /// When it returned.
    pub at: Time,
    /// Some of the states that it could have found.
    pub possible: Vec<S::State>,
    /// The evidence of the violation.
    pub evidence: Evidence,
}

fn rejected<S: Model, O, R>(
    part: &S::Part,
    part_calls: &PartCalls<'_, S>,
    counterexample: &Counterexample,
    history: &History<O, R>,
) -> Rejected<S> {
    let (op, answer) = part_calls.calls[counterexample.call].op;
    let place = part_calls.places[counterexample.call];
    let operation = &history.operations[place];
    let mut possible: Vec<S::State> = Vec::new();
    for order in &counterexample.orders {
        let model = PartModel::<S>(None);
        let step = |held: S::State, &call: &usize| model.step(&held, &part_calls.calls[call].op);
        let held = order.iter().try_fold(S::State::default(), step).unwrap_or_default();
        if !possible.contains(&held) {
            possible.push(held);
        }
    }
    possible.truncate(MAX_POSSIBLE_VALUES);
    let evidence = Evidence::new("the results that clients saw are impossible with a single store")
        .value("key", part)
        .value("operation", operation.id)
        .value("asked", op)
        .value("answered", answer)
        .value("possible values", &possible);
    Rejected { place, at: operation.returned.map_or(Time::MAX, |(at, _)| at), possible, evidence }
}

impl<S: Model> Linearizable<S> {
    /// Checks a history.
    ///
    /// # Errors
    /// It is not linearizable. Of the operations that fit no order, the error has the one that returned first.
    #[doc(hidden)]
    pub fn check<O: ServiceRequest<ModelOp<S>>>(
        history: &History<O, Reply<ModelAnswer<S>>>,
    ) -> Result<Evaluation, Rejected<S>> {
        let mut evaluation = Evaluation::Skip;
        let mut broken: Option<Rejected<S>> = None;
        for (part, mut part_calls) in calls_by_part::<S, _>(history) {
            match part_calls.judge() {
                linearizability::Verdict::Linearizable if matches!(evaluation, Evaluation::Skip) => {
                    evaluation = Evaluation::Held;
                }
                linearizability::Verdict::Linearizable => {}
                linearizability::Verdict::Unknown => evaluation = Evaluation::Unknown,
                linearizability::Verdict::Illegal(counterexample) => {
                    let found = rejected(&part, &part_calls, &counterexample, history);
                    broken = broken.into_iter().chain([found]).min_by_key(|it| it.at);
                }
            }
        }
        broken.map_or(Ok(evaluation), Err)
    }
}

impl<S, P> Property<P> for Linearizable<S>
where
    S: Model,
    P: Process<Op: ServiceRequest<ModelOp<S>>, Reply = Reply<ModelAnswer<S>>>,
{
    const NAME: &'static str = "linearizable";
    const ABOUT: &'static str =
        "the results that clients saw are possible with a single store that executes one operation at a time";

    /// Machines whose state changes with the time are checked by `LogOrder`.
    fn applies(_config: &P::Config) -> bool {
        !S::Machine::IS_TIMED
    }

    fn new(_config: &P::Config, _layout: &ClusterLayout) -> Self {
        Self::default()
    }

    fn on_history(&mut self, now: Time, history: &History<P::Op, P::Reply>) -> (Time, Evaluation) {
        match Self::check(history) {
            Ok(evaluation) => (now, evaluation),
            Err(Rejected { at, evidence, .. }) => (at, evidence.into()),
        }
    }
}
