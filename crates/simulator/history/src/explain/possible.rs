//! The states that an operation which cannot be placed could have found, each with an order that leads to it.

use serde::Serialize;

use super::{Describe, IndexedCalls, SearchBudget, without_indices};
use crate::linearizability::{Call, Model, Unobserved, Verdict, find_order};

/// Maximum number of states to search for. More would not help a reader.
const MAX_STATES: usize = 8;

/// A state that the culprit could have found at an instant at which it may have taken effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Possible {
    /// The state as text.
    pub state: String,
    /// An order of all operations that returned before the culprit did. The culprit is at the position where it would
    /// find this state.
    pub order: Vec<Step>,
}

/// One operation that takes effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Step {
    /// Its index in the history.
    pub place: usize,
    /// The state after it, as text.
    pub state: String,
}

/// An operation, or a probe of the state.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Probed<O, S> {
    Op(O),
    /// A read that finds none of these states.
    Other(Vec<S>),
}

/// A model whose state can be probed.
struct Probe<'a, M>(&'a M);

impl<M: Model> Model for Probe<'_, M> {
    type Op = Probed<M::Op, M::State>;
    type State = M::State;

    fn initial(&self) -> M::State {
        self.0.initial()
    }

    fn step(&self, state: &M::State, op: &Self::Op) -> Option<M::State> {
        match op {
            Probed::Op(op) => self.0.step(state, op),
            Probed::Other(known) => (!known.contains(state)).then(|| state.clone()),
        }
    }

    fn is_read(&self, op: &Self::Op) -> bool {
        match op {
            Probed::Op(op) => self.0.is_read(op),
            Probed::Other(_) => true,
        }
    }

    fn accepts_read(&self, state: &M::State, read: &Self::Op) -> bool {
        match read {
            Probed::Op(read) => self.0.accepts_read(state, read),
            Probed::Other(known) => !known.contains(state),
        }
    }

    fn may_become(&self, state: &M::State, read: &Self::Op) -> bool {
        match read {
            Probed::Op(read) => self.0.may_become(state, read),
            Probed::Other(_) => true,
        }
    }

    fn may_lose_state(&self, op: &Self::Op) -> bool {
        match op {
            Probed::Op(op) => self.0.may_lose_state(op),
            Probed::Other(_) => false,
        }
    }

    /// The probe may observe any call.
    fn unobserved(&self, _calls: &[Call<Self::Op>]) -> Option<Unobserved> {
        Some(Unobserved::default())
    }

    fn may_prepare(&self, state: &M::State, unknown: &Self::Op, next: &Self::Op) -> bool {
        match (unknown, next) {
            (Probed::Op(unknown), Probed::Op(next)) => self.0.may_prepare(state, unknown, next),
            _ => true,
        }
    }

    fn grows_state(&self, op: &Self::Op) -> bool {
        matches!(op, Probed::Op(op) if self.0.grows_state(op))
    }

    fn heap_bytes(&self, state: &M::State) -> usize {
        self.0.heap_bytes(state)
    }
}

/// Returns the states that the culprit could have found, and whether they are all. It leaves a part of the budget.
pub(super) fn possible_states<M: Describe>(
    model: &M,
    calls: &IndexedCalls<M::Op>,
    culprit: usize,
    budget: &mut SearchBudget<'_>,
) -> (Vec<Possible>, bool) {
    let (possible, is_all) = budget.with_half(|budget| probe_states(model, calls, culprit, budget));
    if is_all || !possible.is_empty() {
        return (possible, is_all);
    }
    // Without the calls that nothing observed, the search is easier, but it misses the states that they lead to.
    let Some(unobserved) = model.unobserved(&without_indices(calls)).filter(|found| !found.calls.is_empty()) else {
        return (possible, false);
    };
    let kept = (0..calls.len()).filter(|call| !unobserved.calls.contains(call));
    let observed: IndexedCalls<M::Op> = kept.map(|call| calls[call].clone()).collect();
    let culprit = culprit - unobserved.calls.iter().filter(|&&call| call < culprit).count();
    (budget.with_half(|budget| probe_states(model, &observed, culprit, budget)).0, false)
}

fn probe_states<M: Describe>(
    model: &M,
    calls: &IndexedCalls<M::Op>,
    culprit: usize,
    budget: &mut SearchBudget<'_>,
) -> (Vec<Possible>, bool) {
    let probe = Probe(model);
    let probed = |(_, call): &(usize, Call<M::Op>)| {
        let Call { op, invoked, returned } = call;
        Call { op: Probed::Op(op.clone()), invoked: *invoked, returned: *returned }
    };
    let mut probed: Vec<Call<Probed<M::Op, M::State>>> = calls.iter().map(probed).collect();
    let (mut known, mut possible): (Vec<M::State>, Vec<Possible>) = (Vec::new(), Vec::new());
    while known.len() < MAX_STATES {
        probed[culprit].op = Probed::Other(known.clone());
        let (verdict, found, cost) = find_order(&probe, &probed, budget.limits());
        budget.spend(cost.steps + calls.len() as u64);
        match verdict {
            Verdict::Linearizable => {}
            Verdict::Illegal(_) => return (possible, true),
            Verdict::Unknown => return (possible, false),
        }
        let mut state = model.initial();
        let mut steps = Vec::with_capacity(found.len());
        for (n, &call) in found.iter().enumerate() {
            if found.get(n + 1).is_some_and(|&next| is_overwritten(&probe, &state, &probed[call], &probed[next].op)) {
                continue;
            }
            state = probe.step(&state, &probed[call].op).unwrap_or(state);
            if call == culprit {
                known.push(state.clone());
            }
            steps.push((calls[call].0, state.clone()));
        }
        let beside = |state: &M::State| model.state_beside(&calls[culprit].1.op, state);
        let Some(at) = known.last().map(beside) else { return (possible, false) };
        // States may differ only in what the culprit is not about.
        if possible.iter().all(|other| other.state != at) {
            let step = |(place, state): (usize, M::State)| Step { place, state: beside(&state) };
            possible.push(Possible { state: at, order: steps.into_iter().map(step).collect() });
        }
    }
    (possible, false)
}

/// Whether a call has no return, and the next operation leads to the same state without it. The search passes through
/// states that are known already, and a reader need not see the calls that led to those.
fn is_overwritten<M: Model>(model: &M, state: &M::State, call: &Call<M::Op>, next: &M::Op) -> bool {
    call.returned.is_none()
        && model.step(state, &call.op).and_then(|after| model.step(&after, next)) == model.step(state, next)
}
