//! Finds a minimal set of operations that is not linearizable.
//!
//! This uses delta debugging, with rules that make the result a proof: if the whole history were linearizable, the
//! remaining operations would be linearizable, too. Given a linearization of the whole history, the following can be
//! removed from it:
//!
//! - operations that only read;
//! - an operation that writes a value, if no remaining operation observed that value and returned after the write was
//!   invoked: **every read is kept with all writes that could explain it** (for a sum, with all additions);
//! - operations that undo each other, if they are removed together (an element's add and remove, a value's enqueue and
//!   dequeue, a client's acquire and release): see [`Describe::inseparable_from`].
//!
//! The result is minimal: no further operation can be removed, even together with those that observed its values.

use std::collections::{BTreeMap, BTreeSet};

use super::{Describe, IndexedCalls, SearchBudget, without_indices};
use crate::Value;
use crate::checker::Operation;
use crate::linearizability::{Call, Verdict};
use seedstorm_base::ddmin::ddmin;

/// Lengths of the suffixes of a long history that are tried before the whole.
const WINDOWS: [usize; 4] = [16, 64, 256, 1024];

/// Maximum number of operations to minimise. More would take too long.
const MAX_CALLS: usize = 4_096;

/// Which calls write which values, and which calls can only be removed together.
struct Dependencies<'a, M: Describe> {
    model: &'a M,
    calls: &'a [(usize, Call<M::Op>)],
    /// For each value, the calls that write it.
    writers: BTreeMap<Value, Vec<usize>>,
    /// For each call, its group.
    group: Vec<usize>,
    /// Calls that can only be removed together.
    groups: Vec<Vec<usize>>,
}

impl<'a, M: Describe> Dependencies<'a, M> {
    fn new(model: &'a M, operations: &[Operation], calls: &'a [(usize, Call<M::Op>)]) -> Self {
        let mut writers: BTreeMap<Value, Vec<usize>> = BTreeMap::new();
        let mut groups_by_value: BTreeMap<Value, usize> = BTreeMap::new();
        let (mut group, mut groups): (Vec<usize>, Vec<Vec<usize>>) = (Vec::new(), Vec::new());
        for (n, (place, call)) in calls.iter().enumerate() {
            model.values_written(&call.op).into_iter().for_each(|value| writers.entry(value).or_default().push(n));
            let value = model.inseparable_from(&operations[*place], &call.op);
            let mine = value.map_or(groups.len(), |value| *groups_by_value.entry(value).or_insert(groups.len()));
            if mine == groups.len() {
                groups.push(Vec::new());
            }
            groups[mine].push(n);
            group.push(mine);
        }
        Self { model, calls, writers, group, groups }
    }

    /// The calls that may have written what this one observed.
    fn needs(&self, call: usize) -> Vec<usize> {
        let Call { op, returned, .. } = &self.calls[call].1;
        let observed = self.writers.iter().filter(|(value, _)| self.model.values_read(op, value));
        let may = |&other: &usize| returned.is_none_or(|returned| self.calls[other].1.invoked < returned);
        observed.flat_map(|(_, writers)| writers).copied().filter(may).collect()
    }

    /// These calls with all that they depend on, in order. Returns `None` if those are too many.
    fn with_dependencies(&self, mut left: Vec<usize>) -> Option<Vec<usize>> {
        let mut all: BTreeSet<usize> = BTreeSet::new();
        while let Some(call) = left.pop() {
            if all.len() > MAX_CALLS {
                return None;
            }
            if all.insert(call) {
                left.extend(self.needs(call));
                left.extend(&self.groups[self.group[call]]);
            }
        }
        Some(all.into_iter().collect())
    }
}

/// The calls that are minimised, in groups that can be removed.
struct Rest {
    /// For each call, those that may have written what it observed.
    needs: Vec<Vec<usize>>,
    /// Calls that can only be removed together, without `fixed`.
    groups: Vec<Vec<usize>>,
    /// The culprit and the calls in its group, which are always kept.
    fixed: Vec<usize>,
}

impl Rest {
    fn new<M: Describe>(dependencies: Dependencies<'_, M>, culprit: usize) -> Self {
        let needs = (0..dependencies.calls.len()).map(|call| dependencies.needs(call)).collect();
        let (fixed, groups): (Vec<Vec<usize>>, _) =
            dependencies.groups.into_iter().partition(|group| group.contains(&culprit));
        Self { needs, groups, fixed: fixed.into_iter().flatten().collect() }
    }

    fn size(&self) -> u64 {
        self.needs.iter().map(|needs| 1 + needs.len() as u64).sum()
    }

    /// The calls of these groups and the fixed ones, in order, without the groups that observed a value whose writer is
    /// missing. Returns `None` if a fixed call is among those.
    fn remaining_calls(&self, groups: &[usize]) -> Option<Vec<usize>> {
        let mut is_in = vec![false; self.needs.len()];
        let mut groups: Vec<&Vec<usize>> = groups.iter().map(|&group| &self.groups[group]).collect();
        groups.iter().copied().chain([&self.fixed]).flatten().for_each(|&call| is_in[call] = true);
        loop {
            let has_needs = |group: &[usize], is_in: &[bool]| {
                group.iter().all(|&call| self.needs[call].iter().all(|&other| is_in[other]))
            };
            if !has_needs(&self.fixed, &is_in) {
                return None;
            }
            let before = groups.len();
            groups.retain(|group| {
                let stays = has_needs(group, &is_in);
                group.iter().for_each(|&call| is_in[call] = stays);
                stays
            });
            if groups.len() == before {
                return Some((0..is_in.len()).filter(|&call| is_in[call]).collect());
            }
        }
    }
}

/// Returns the indices of operations, including the culprit, that are not linearizable, and whether none of them can be
/// removed.
pub(super) fn minimal_subset<M: Describe>(
    model: &M,
    operations: &[Operation],
    calls: &IndexedCalls<M::Op>,
    culprit: usize,
    budget: &mut SearchBudget<'_>,
) -> (Vec<usize>, bool) {
    let place = calls[culprit].0;
    let whole = || (calls.iter().map(|&(place, _)| place).collect(), false);
    let dependencies = Dependencies::new(model, operations, calls);
    let last = WINDOWS.into_iter().filter(|&size| size < calls.len());
    let last = last.map(|size| (calls.len() - size..calls.len()).chain([culprit]).collect());
    let all = (calls.len() <= MAX_CALLS).then(|| (0..calls.len()).collect());
    let mut some =
        last.chain(all).filter_map(|some| dependencies.with_dependencies(some)).map(|some| select_calls(calls, &some));
    let Some(base) = some.find(|some| is_illegal(model, some, budget)) else { return whole() };
    let culprit = base.iter().position(|&(other, _)| other == place).unwrap_or(0);
    let rest = Rest::new(Dependencies::new(model, operations, &base), culprit);
    let size = rest.size();
    let mut groups: Vec<usize> = (0..rest.groups.len()).collect();
    ddmin(&mut groups, |groups| {
        // Selecting calls takes time, too.
        budget.spend(size / 64);
        rest.remaining_calls(groups).is_some_and(|left| is_illegal(model, &select_calls(&base, &left), budget))
    });
    let left = rest.remaining_calls(&groups).unwrap_or_default();
    (left.into_iter().map(|call| base[call].0).collect(), budget.steps > 0)
}

fn select_calls<O: Clone>(calls: &[(usize, Call<O>)], some: &[usize]) -> IndexedCalls<O> {
    some.iter().map(|&call| calls[call].clone()).collect()
}

fn is_illegal<M: Describe>(model: &M, some: &IndexedCalls<M::Op>, budget: &mut SearchBudget<'_>) -> bool {
    budget.steps > 0 && matches!(budget.check(model, &without_indices(some)), Verdict::Illegal(_))
}
