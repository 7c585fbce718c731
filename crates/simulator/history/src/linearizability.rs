//! Checks whether a history is linearizable.
//!
//! A history is linearizable (Herlihy and Wing, 1990) if each operation can be given one instant between its invocation
//! and its return at which it took effect, so that all results are those of a sequential object, the [`Model`].
//! Deciding this is NP-complete. This module uses a depth-first search after Wing and Gong (1993), with these
//! improvements:
//!
//! - **Memoised configurations** (Lowe, 2017, "Testing for linearizability"): a configuration is the set of operations
//!   that have taken effect, with the state that they left. None is tried twice. Only a window of the operations is
//!   stored, because all operations before it have taken effect.
//! - **Partitions** (Horn and Kroening, 2015, "Faster linearizability checking via P-compositionality"): independent
//!   keys are checked separately. The caller of [`check`] splits the history.
//! - **Reads first.** If an operation never changes the state and its result fits the current state, it can take effect
//!   at once, because everything that can follow now can also follow after it. So reads create no branches. (This does
//!   not hold for a write of the current value: it may be needed later, when the value has changed.)
//! - **Just in time**: of the operations that change the state, the one that returns next is tried first.
//! - **Growing states**: while a state can only grow, it must be able to grow into the results of all reads to come
//!   ([`Model::may_become`]). The next one is checked, and the last one that this state can lead to.
//! - **Equal operations**: of equal operations with an unknown outcome, only the one that was invoked first is tried.
//!   The others could only take its place.
//! - **No superfluous operations**: if a configuration leads to no order, it leads to none either after more operations
//!   with an unknown outcome have taken effect. So the search stores which of these have taken effect in a
//!   configuration, and skips supersets.
//! - States and operations are numbered. Each transition of the model is computed once, when it is first tried.
//!
//! Every call with an unknown outcome, such as a write that timed out, can double the number of configurations. If the
//! model implements [`Model::unobserved`], the search is pruned further:
//!
//! - **Unobserved calls** are left out, such as a write of a value that no read returned and no `cas` expected.
//! - **On demand**: the other calls with an unknown outcome are tried only directly before a call that needs them
//!   ([`Model::may_prepare`]).
//! - If that gives no verdict quickly, three searches take turns with equal effort. The first looks ahead, to save
//!   these calls for the results that nothing else explains. The second is not pruned, because pruning also changes
//!   the order of the search, which is sometimes worse. In the third, each of these calls may take effect any number of
//!   times. So it need not track which are left, and if even it finds no order, there is none. It is left out if
//!   repeated calls would build ever larger states ([`Model::grows_state`]).
//!
//! There are three verdicts. Reaching a limit is never reported as one of the other two.

mod entry_list;
mod intern;
pub mod models;
mod search;

use std::hash::Hash;
use std::sync::atomic::{AtomicBool, Ordering};

pub(crate) use intern::Interner;
use search::{Search, Strategy};

/// A sequential object.
pub trait Model {
    /// An operation with its result, as far as the client knows it.
    type Op: Clone + Eq + Hash;
    /// The state of the object.
    type State: Clone + Eq + Hash;

    /// The initial state.
    fn initial(&self) -> Self::State;

    /// The state after this operation. Returns `None` if the operation would have had another result.
    fn step(&self, state: &Self::State, op: &Self::Op) -> Option<Self::State>;

    /// Whether this operation never changes the state.
    fn is_read(&self, _op: &Self::Op) -> bool {
        false
    }

    /// Whether an operation that [never changes the state](Model::is_read) has its recorded result in this state.
    fn accepts_read(&self, state: &Self::State, read: &Self::Op) -> bool {
        self.step(state, read).is_some()
    }

    /// Whether a read may have its recorded result in this state or a later one, if no operation that [may lose
    /// state](Model::may_lose_state) comes between.
    fn may_become(&self, _state: &Self::State, _read: &Self::Op) -> bool {
        true
    }

    /// Whether the object may lose a part of its state by this operation. If so, [`may_become`](Model::may_become) says
    /// nothing about the states after it.
    fn may_lose_state(&self, _op: &Self::Op) -> bool {
        true
    }

    /// Whether the state right after this operation, which may lose a part of the state before it, can grow into the
    /// result of this read.
    fn may_lead_to(&self, _lossy: &Self::Op, _read: &Self::Op) -> bool {
        true
    }

    /// Finds the calls without a return whose effect no other call can have observed. With `None`, the search tries
    /// every such call at every point, and does not use [`may_prepare`](Model::may_prepare).
    fn unobserved(&self, _calls: &[Call<Self::Op>]) -> Option<Unobserved> {
        None
    }

    /// Whether `next` may need `unknown`, a call without a return, to take effect before it. `state` is the state
    /// before the calls without a return that directly precede `next`.
    ///
    /// The search tries such a call only if it may prepare a call that returned and can be next, directly or through
    /// other such calls. So it must be possible to leave out the rest, or to postpone them.
    fn may_prepare(&self, _state: &Self::State, _unknown: &Self::Op, _next: &Self::Op) -> bool {
        true
    }

    /// Whether each repetition of this operation makes the state take more memory, as an append does.
    fn grows_state(&self, _op: &Self::Op) -> bool {
        false
    }

    /// Approximate heap size of a state in bytes, which counts towards [`Limits::bytes`].
    fn heap_bytes(&self, _state: &Self::State) -> usize {
        0
    }
}

/// One operation of a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call<O> {
    /// The operation with its result.
    pub op: O,
    /// The position of its invocation in the history.
    pub invoked: u64,
    /// The position of its return. If `None`, it may take effect at any time after its invocation, or never.
    pub returned: Option<u64>,
}

/// Calls without a return whose effect no other call can have observed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unobserved {
    /// Their indices.
    pub calls: Vec<usize>,
    /// Whether another call may have noticed that one of them took effect, as a failed `cas` does. Then any of them
    /// must be able to take the place of any other. Otherwise they are left out.
    pub may_be_noticed: bool,
}

/// The limits of a search.
#[derive(Clone, Copy, Debug)]
pub struct Limits<'a> {
    /// Maximum number of steps.
    pub steps: u64,
    /// Maximum memory in bytes.
    pub bytes: usize,
    /// The search ends once this is set.
    pub stop: Option<&'a AtomicBool>,
}

impl Limits<'_> {
    fn is_stopped(&self) -> bool {
        self.stop.is_some_and(|stop| stop.load(Ordering::Relaxed))
    }
}

impl Default for Limits<'_> {
    fn default() -> Self {
        Self { steps: u64::MAX, bytes: 4 << 30, stop: None }
    }
}

/// Whether a history is linearizable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It is.
    Linearizable,
    /// It is not, for this reason.
    Illegal(Counterexample),
    /// A limit was reached first.
    Unknown,
}

/// The point that no order of the calls gets past.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counterexample {
    /// The index of the call that cannot be placed before it returns.
    pub call: usize,
    /// The longest orders that were found, as indices of calls. No other call can follow them.
    pub orders: Vec<Vec<usize>>,
}

/// The effort of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SearchStats {
    /// Number of steps that were tried.
    pub steps: u64,
    /// Number of configurations that were stored.
    pub configurations: u64,
    /// Peak memory in bytes.
    pub bytes: usize,
}

/// Maximum number of steps to find out which call cannot be placed, once it is known that there is one.
const MAX_BLAME_STEPS: u64 = 10_000;

/// Number of steps after which a pruned search changes its strategy, plus a number for each call.
const DIRECT_STEPS: [u64; 2] = [4_096, 4];

/// Checks calls, which must be in the order of their invocations.
pub fn check<M: Model>(model: &M, calls: &[Call<M::Op>], limits: Limits<'_>) -> (Verdict, SearchStats) {
    check_with(model, calls, find_unobserved(model, calls).as_ref(), limits)
}

/// Checks calls as [`check`] does, but tries every call without a return at every point.
pub(crate) fn check_unpruned<M: Model>(model: &M, calls: &[Call<M::Op>], limits: Limits<'_>) -> (Verdict, SearchStats) {
    check_with(model, calls, None, limits)
}

fn check_with<M: Model>(
    model: &M,
    calls: &[Call<M::Op>],
    unobserved: Option<&Unobserved>,
    limits: Limits<'_>,
) -> (Verdict, SearchStats) {
    let (verdict, _, cost) = decide(model, calls, unobserved, limits);
    if let Verdict::Illegal(_) = verdict {
        // The search ended long before the call that cannot be placed, because it saw that coming.
        let mut patient = Search::new(model, calls, unobserved, Strategy::Direct);
        patient.reads_after.clear();
        if let found @ Verdict::Illegal(_) = patient.run(Limits { steps: limits.steps.min(MAX_BLAME_STEPS), ..limits })
        {
            return (found, cost);
        }
    }
    (verdict, cost)
}

/// Checks calls as [`check`] does. If they are linearizable, also returns the order that was found, as indices of
/// calls. It contains calls that never returned only if others need them.
pub fn find_order<M: Model>(
    model: &M,
    calls: &[Call<M::Op>],
    limits: Limits<'_>,
) -> (Verdict, Vec<usize>, SearchStats) {
    decide(model, calls, find_unobserved(model, calls).as_ref(), limits)
}

/// Returns `None` if there is nothing to prune.
fn find_unobserved<M: Model>(model: &M, calls: &[Call<M::Op>]) -> Option<Unobserved> {
    if calls.iter().all(|call| call.returned.is_some()) { None } else { model.unobserved(calls) }
}

/// Returns the verdict, the order if there is one, and the effort. The search is pruned if `unobserved` is given.
fn decide<M: Model>(
    model: &M,
    calls: &[Call<M::Op>],
    unobserved: Option<&Unobserved>,
    limits: Limits<'_>,
) -> (Verdict, Vec<usize>, SearchStats) {
    let mut direct = Search::new(model, calls, unobserved, Strategy::Direct);
    let mut steps = limits.steps;
    if unobserved.is_some() {
        steps = steps.min(DIRECT_STEPS[0] + DIRECT_STEPS[1] * calls.len() as u64);
    }
    let verdict = direct.run(Limits { steps, ..limits });
    let cost = direct.cost();
    if verdict != Verdict::Unknown || unobserved.is_none() || direct.is_limit_reached(limits) {
        let order = if verdict == Verdict::Linearizable { direct.order() } else { Vec::new() };
        return (verdict, order, cost);
    }
    let may_grow = direct.has_growing_open_call();
    drop(direct);
    let mut searches = vec![
        Search::new(model, calls, unobserved, Strategy::LookAhead),
        Search::new(model, calls, None, Strategy::Direct),
    ];
    if !may_grow {
        searches.push(Search::new(model, calls, unobserved, Strategy::Relaxed));
    }
    take_turns(searches, limits, cost)
}

/// Always continues the search that has had the least effort, until one has a verdict. A relaxed search must be the
/// last in the list. `cost` is the effort so far.
fn take_turns<M: Model>(
    mut searches: Vec<Search<'_, M>>,
    limits: Limits<'_>,
    mut cost: SearchStats,
) -> (Verdict, Vec<usize>, SearchStats) {
    while searches.first().is_some_and(|search| !search.is_relaxed()) && cost.steps < limits.steps {
        let turn = (0..searches.len()).min_by_key(|&turn| searches[turn].effort()).unwrap_or(0);
        let verdict = searches[turn].take_turn(&mut cost);
        let bytes = searches.iter().map(Search::bytes).sum();
        cost.bytes = cost.bytes.max(bytes);
        match verdict {
            Verdict::Linearizable if searches[turn].is_relaxed() => drop(searches.remove(turn)),
            Verdict::Linearizable => return (verdict, searches[turn].order(), cost),
            Verdict::Illegal(mut found) => {
                if searches[turn].is_relaxed() {
                    found.orders = searches[0].longest_orders();
                }
                return (Verdict::Illegal(found), Vec::new(), cost);
            }
            Verdict::Unknown if limits.is_stopped() => break,
            Verdict::Unknown if bytes > limits.bytes => {
                let largest = (0..searches.len()).max_by_key(|&other| searches[other].bytes()).unwrap_or(0);
                searches.remove(largest);
            }
            Verdict::Unknown => {}
        }
    }
    (Verdict::Unknown, Vec::new(), cost)
}

#[cfg(test)]
mod tests;
