//! Explains why a history is not linearizable.
//!
//! If a prefix of a history is not linearizable, no longer prefix is. So there is a first return up to which the
//! history is not linearizable. The operation that returns there, the [culprit](Explanation::culprit), cannot be
//! placed; all operations that returned before can. The history *up to* an event contains all operations that were
//! invoked before the event. Those that returned later may take effect at any time or never, with the result that they
//! are known to have had.
//!
//! The states that the culprit could have found are searched one at a time: the culprit is replaced by a read of any
//! state that is not known yet, until no order exists for such a read. So each state comes with an order that leads to
//! it, and the last search proves that there are no other states.
//!
//! Delta debugging finds a small set of operations that is not linearizable by itself; see `minimal`.

mod describe;
mod minimal;
mod order;
mod possible;
#[cfg(test)]
mod tests;

use serde::Serialize;

use super::ReadError;
use super::checker::{Begin, CheckResult, FromHistory, Initial, ObjectModel, Operation, with_model};
use super::linearizability::{Call, Limits, Verdict, find_order};
pub use describe::{Describe, label};
pub use order::{KeyOrder, orders};
pub use possible::{Possible, Step};

/// Why a history is not linearizable. Operations are given by their indices in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Explanation {
    /// The operation that cannot be placed.
    pub culprit: usize,
    /// The line in which it returns. Up to this line, the history is not linearizable.
    pub line: u64,
    /// Whether the history up to the line before is known to be linearizable.
    pub is_first: bool,
    /// The operations on the same key that were invoked before the culprit returned, in order of invocation.
    pub calls: Vec<usize>,
    /// The states that the culprit could have found at an instant at which it may have taken effect, with all other
    /// operations placed.
    pub possible: Vec<Possible>,
    /// Whether these are all such states.
    pub is_all: bool,
    /// Some of the operations, including the culprit, that are not linearizable by themselves.
    pub smallest: Vec<usize>,
    /// Whether none of them can be removed.
    pub is_smallest: bool,
}

/// The remaining search budget.
struct SearchBudget<'a> {
    limits: Limits<'a>,
    /// Remaining steps of all searches together.
    steps: u64,
}

impl<'a> SearchBudget<'a> {
    fn limits(&self) -> Limits<'a> {
        Limits { steps: self.steps, ..self.limits }
    }

    fn spend(&mut self, steps: u64) {
        self.steps = self.steps.saturating_sub(steps);
    }

    /// Lets `search` use at most half of the remaining steps.
    fn with_half<T>(&mut self, search: impl FnOnce(&mut Self) -> T) -> T {
        let reserved = self.steps / 2;
        self.steps -= reserved;
        let found = search(self);
        self.steps += reserved;
        found
    }

    fn check<M: FromHistory>(&mut self, model: &M, calls: &[Call<M::Op>]) -> Verdict {
        let (verdict, _, cost) = find_order(model, calls, self.limits());
        // Setting up a search takes time, too.
        self.spend(cost.steps + calls.len() as u64);
        verdict
    }
}

/// Explains why a history is not linearizable, given what each object held at first and the result of the check.
/// Returns `None` unless this result is a violation. `limits.steps` bounds all searches together; the explanation
/// states what they could not determine.
///
/// # Errors
/// If the model does not have one of the operations.
pub fn explain_from(
    initial: &Initial,
    kind: ObjectModel,
    operations: &[Operation],
    result: &CheckResult,
    limits: Limits<'_>,
) -> Result<Option<Explanation>, ReadError> {
    if !matches!(result.verdict, Verdict::Illegal(_)) {
        return Ok(None);
    }
    let budget = SearchBudget { limits, steps: limits.steps };
    let key = result.key.as_ref();
    with_model!(kind, M => explain_with_model(&M::begin(initial, key)?, operations, result, budget)).map(Some)
}

/// Calls, each with the index of its operation.
type IndexedCalls<O> = Vec<(usize, Call<O>)>;

fn explain_with_model<M: Describe>(
    model: &M,
    operations: &[Operation],
    result: &CheckResult,
    mut budget: SearchBudget<'_>,
) -> Result<Explanation, ReadError> {
    let mut all: IndexedCalls<M::Op> = Vec::new();
    for &place in &result.calls {
        let Operation { invoked, returned, .. } = operations[place];
        all.extend(model.interpret(&operations[place])?.map(|op| (place, Call { op, invoked, returned })));
    }
    let suspect = match &result.verdict {
        Verdict::Illegal(found) => all.get(found.call).and_then(|(_, call)| call.returned),
        _ => None,
    };
    let (until, is_first) = first_illegal_return(model, &all, suspect, &mut budget);
    let beginning = history_up_to(&all, until);
    let of_culprit = |(_, call): &(usize, Call<M::Op>)| call.returned == Some(until);
    let culprit = beginning.iter().position(of_culprit).unwrap_or(0);
    let place = beginning[culprit].0;
    // The possible states come first because they take few searches. Minimisation takes many and gets the remaining
    // budget.
    let (possible, is_all) = possible::possible_states(model, &beginning, culprit, &mut budget);
    let (smallest, is_smallest) = minimal::minimal_subset(model, operations, &beginning, culprit, &mut budget);
    Ok(Explanation {
        culprit: place,
        line: operations[place].end.unwrap_or(operations[place].line),
        is_first,
        calls: beginning.iter().map(|&(place, _)| place).collect(),
        possible,
        is_all,
        smallest,
        is_smallest,
    })
}

/// The history up to an event.
fn history_up_to<O: Clone>(all: &[(usize, Call<O>)], until: u64) -> IndexedCalls<O> {
    let begun = all.iter().filter(|(_, call)| call.invoked < until);
    let cut = |(place, call): &(usize, Call<O>)| {
        let returned = call.returned.filter(|&at| at <= until);
        (*place, Call { returned, ..call.clone() })
    };
    begun.map(cut).collect()
}

/// Finds the first return up to which these calls, which are not linearizable, are not. Also returns whether it is
/// known to be the first. It is usually `suspect`, the return that the check could not get past.
fn first_illegal_return<M: Describe>(
    model: &M,
    all: &[(usize, Call<M::Op>)],
    suspect: Option<u64>,
    budget: &mut SearchBudget<'_>,
) -> (u64, bool) {
    let mut returns: Vec<u64> = all.iter().filter_map(|(_, call)| call.returned).collect();
    returns.sort_unstable();
    // The calls are linearizable up to the first `good` returns, and not linearizable up to the first `bad` returns.
    let (mut good, mut bad) = (0, returns.len());
    let before = returns.partition_point(|&at| Some(at) < suspect);
    let mut guesses = [before + 1, before].into_iter();
    while good + 1 < bad {
        let middle = guesses.find(|guess| (good + 1..bad).contains(guess)).unwrap_or(good.midpoint(bad));
        let calls: Vec<Call<M::Op>> = without_indices(&history_up_to(all, returns[middle - 1]));
        match budget.check(model, &calls) {
            Verdict::Linearizable => good = middle,
            Verdict::Illegal(_) => bad = middle,
            Verdict::Unknown => return (returns[bad - 1], false),
        }
    }
    (returns[bad - 1], true)
}

fn without_indices<O: Clone>(calls: &[(usize, Call<O>)]) -> Vec<Call<O>> {
    calls.iter().map(|(_, call)| call.clone()).collect()
}
