//! Depth-first search over which operation takes effect next.

mod look_ahead;
mod open_calls;

use std::collections::BTreeMap;
use std::hash::Hash;

use super::entry_list::{CallSet, EntryList, NONE, RETURN};
use super::intern::{Interner, REJECTED, TransitionCache, VisitedSet};
use super::{Call, Counterexample, Limits, Model, SearchStats, Unobserved, Verdict};
use open_calls::{Offer, OpenCalls};

/// No state yet: the transition is computed when it is tried.
const UNTRIED: u32 = u32::MAX - 1;

/// Maximum number of longest orders to return.
const MAX_ORDERS: usize = 4;

/// Number of comparisons with stored configurations that take as long as one step.
const COMPARISONS_PER_STEP: u64 = 4;

/// Number of bytes of memory that count as much effort as one step.
const BYTES_PER_STEP: usize = 32;

/// Number of steps in one turn, if several searches take turns.
const TURN_STEPS: u64 = 1_024;

/// Number of steps between two checks of the limits.
const LIMIT_CHECK_INTERVAL: u64 = 4_096;

/// How a search uses calls without a return.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Strategy {
    /// It tries them wherever the calls that returned lead nowhere.
    Direct,
    /// As `Direct`, but it first follows the order that gets furthest without them.
    LookAhead,
    /// Each may take effect any number of times. An order that it finds proves nothing.
    Relaxed,
}

pub(super) struct Search<'a, M: Model> {
    model: &'a M,
    calls: &'a [Call<M::Op>],
    strategy: Strategy,
    states: Interner<M::State>,
    /// Heap size of all states, in bytes.
    heap: usize,
    steps: TransitionCache,
    /// For each call, whether it never changes the state.
    is_read: Vec<bool>,
    /// Calls that returned and never change the state, in the order of their returns.
    reads: Vec<u32>,
    /// Calls that may lose a part of the state, in the order of their invocations.
    forgetful: Vec<u32>,
    /// Reads with a result that only the state after this call can grow into; after `NONE`, only the initial state.
    pub(super) reads_after: BTreeMap<u32, Vec<u32>>,
    /// For each call that may change the state, the number of its operation.
    ops: Vec<u32>,
    /// For each operation, a call of it.
    example: Vec<u32>,
    /// Invocations and returns, in order, of the calls that returned and have not taken effect.
    line: EntryList,
    open: OpenCalls,
    /// The calls that have taken effect: first the bits of those that returned, then those of the others, each in
    /// order.
    done: CallSet,
    /// For each call, its bit in `done`.
    bit: Vec<u32>,
    /// Number of calls that returned.
    returned: u32,
    visited: VisitedSet,
    cost: SearchStats,
    /// Time that was spent on comparisons and does not count towards [`Limits::steps`].
    uncounted_steps: u64,
    /// The number of steps at which the limits are checked next.
    next_limit_check: u64,
    /// The position of the last return that the search has looked ahead to.
    horizon: u64,
    /// The candidates of all levels, one level after the other: each a call, and the state after it.
    candidates: Vec<(u32, u32)>,
    levels: Vec<Level>,
    key: Vec<u64>,
    best: Best,
    /// How many leading entries of `reads` and of `forgetful` have all taken effect.
    passed: [u32; 2],
}

/// A level of the search tree: a call took effect last, and one of the candidates may be next.
#[derive(Clone, Copy)]
struct Level {
    state: u32,
    /// Reads whose results the state must be able to grow into.
    goals: [u32; 2],
    /// The call after which the state has only grown; `NONE` for the initial state, and [`UNTRIED`] if it is unknown.
    renewed_by: u32,
    /// The call that returns first.
    returning: u32,
    /// Whether one of the candidates could take effect.
    is_passable: bool,
    /// Whether calls without a return are still to be added to the candidates, once the others have been tried.
    awaits_open: bool,
    /// The indices of its first candidate, and of the next one to try.
    start: usize,
    next: usize,
    /// The call that is being tried. It is undone before another one is tried.
    taken: u32,
    base: u32,
    top: u32,
    /// The values of `Search::passed` at this level.
    read: u32,
    forgot: u32,
}

/// The furthest point that the search reached.
struct Best {
    /// The position of the return that could not be reached.
    reach: u64,
    call: u32,
    orders: Vec<Vec<usize>>,
}

/// These calls in the order of their returns. It has no type parameter, so the sort is compiled once for all models.
fn sorted_by_return(calls: &[u32], returns: &[Option<u64>]) -> Vec<u32> {
    let mut sorted = calls.to_vec();
    sorted.sort_unstable_by_key(|&call| returns[call as usize]);
    sorted
}

/// Returns for each call that may change the state the number of its operation, and for each operation a call of it.
fn number_operations<O: Eq + Hash>(calls: &[Call<O>], changing: impl Iterator<Item = u32>) -> (Vec<u32>, Vec<u32>) {
    let mut names = Interner::with_capacity(calls.len());
    let (mut ops, mut example) = (vec![NONE; calls.len()], Vec::with_capacity(calls.len()));
    for call in changing {
        let op = names.intern(&calls[call as usize].op);
        if op as usize == example.len() {
            example.push(call);
        }
        ops[call as usize] = op;
    }
    (ops, example)
}

/// The invocations and returns of calls, in the order in which they happened.
fn in_order<O>(calls: &[Call<O>], invoked: &[u32], returned: &[u32]) -> impl Iterator<Item = u32> {
    let (mut invoked, mut returned) = (invoked.iter().peekable(), returned.iter().peekable());
    std::iter::from_fn(move || {
        let end = returned.peek().map(|&&call| calls[call as usize].returned.unwrap_or(u64::MAX));
        let first = invoked.next_if(|&&call| end.is_some_and(|end| calls[call as usize].invoked < end));
        first.copied().or_else(|| returned.next().map(|&call| call | RETURN))
    })
}

/// Maximum number of pairs of a read and a call that may lose the state.
const MAX_PAIRS: usize = 10_000_000;

/// Groups reads by the call after which the state can grow into their result, if there is only one.
fn reads_after<M: Model>(
    model: &M,
    calls: &[Call<M::Op>],
    reads: &[u32],
    forgetful: &[u32],
) -> BTreeMap<u32, Vec<u32>> {
    let mut groups: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
    if reads.len().saturating_mul(forgetful.len()) > MAX_PAIRS {
        return groups;
    }
    for &read in reads {
        let Call { op, returned, .. } = &calls[read as usize];
        let is_possible = |&&call: &&u32| {
            let Call { op: earlier, invoked, .. } = &calls[call as usize];
            returned.is_some_and(|returned| *invoked < returned) && model.may_lead_to(earlier, op)
        };
        let mut possible = forgetful.iter().filter(is_possible);
        if let (only, None) = (possible.next(), possible.next()) {
            groups.entry(only.copied().unwrap_or(NONE)).or_default().push(read);
        }
    }
    groups
}

impl<'a, M: Model> Search<'a, M> {
    /// A search that is pruned if `unobserved` is given.
    pub(super) fn new(
        model: &'a M,
        calls: &'a [Call<M::Op>],
        unobserved: Option<&Unobserved>,
        strategy: Strategy,
    ) -> Self {
        let is_read: Vec<bool> = calls.iter().map(|call| model.is_read(&call.op)).collect();
        let is_open = |&call: &u32| calls[call as usize].returned.is_none();
        let kept = open_calls::kept_calls(calls.len(), unobserved);
        let all = || kept.iter().copied();
        let (ops, example) = number_operations(calls, all().filter(|&call| !is_read[call as usize]));
        let invoked: Vec<u32> = all().filter(|call| !is_open(call)).collect();
        let returned = sorted_by_return(&invoked, &calls.iter().map(|call| call.returned).collect::<Vec<_>>());
        let reads: Vec<u32> = returned.iter().copied().filter(|&call| is_read[call as usize]).collect();
        let forgetful: Vec<u32> = all().filter(|&call| model.may_lose_state(&calls[call as usize].op)).collect();
        let mut bit = vec![0; calls.len()];
        invoked.iter().zip(0..).for_each(|(&call, n)| bit[call as usize] = n);
        // The bits of calls that never returned begin at a new word.
        let first_open = invoked.len().div_ceil(64);
        let open_words = (kept.len() - invoked.len()).div_ceil(64);
        all().filter(is_open).zip(first_open as u32 * 64..).for_each(|(call, n)| bit[call as usize] = n);
        let may_happen = all().filter(|call| is_open(call) && !is_read[*call as usize]).collect();
        let mut states = Interner::with_capacity(example.len());
        states.intern(model.initial());
        let is_relaxed = strategy == Strategy::Relaxed;
        Self {
            model,
            calls,
            strategy,
            states,
            heap: 0,
            steps: TransitionCache::with_capacity(example.len()),
            // These groups rely on each call taking effect only once.
            reads_after: if is_relaxed { BTreeMap::new() } else { reads_after(model, calls, &reads, &forgetful) },
            reads,
            forgetful,
            open: OpenCalls::new(may_happen, &ops, unobserved, strategy),
            ops,
            example,
            line: EntryList::new(in_order(calls, &invoked, &returned), calls.len()),
            done: CallSet { words: vec![0; first_open + open_words], base: 0, top: 0 },
            bit,
            returned: invoked.len() as u32,
            is_read,
            visited: VisitedSet::new(if is_relaxed { 0 } else { open_words }),
            cost: SearchStats::default(),
            uncounted_steps: 0,
            next_limit_check: 0,
            horizon: 0,
            candidates: Vec::new(),
            levels: Vec::with_capacity(calls.len()),
            key: Vec::new(),
            best: Best { reach: 0, call: NONE, orders: Vec::new() },
            passed: [0; 2],
        }
    }

    pub(super) fn cost(&self) -> SearchStats {
        SearchStats { configurations: self.visited.len(), bytes: self.bytes(), ..self.cost }
    }

    /// The time and the memory that the search has used, in steps.
    pub(super) fn effort(&self) -> u64 {
        self.cost.steps + self.uncounted_steps + (self.bytes() / BYTES_PER_STEP) as u64
    }

    pub(super) fn is_relaxed(&self) -> bool {
        self.strategy == Strategy::Relaxed
    }

    /// Whether a call without a return that the search does not leave out [grows the state](Model::grows_state).
    pub(super) fn has_growing_open_call(&self) -> bool {
        let mut calls = self.calls.iter().zip(&self.ops);
        calls.any(|(call, &op)| op != NONE && call.returned.is_none() && self.model.grows_state(&call.op))
    }

    /// Approximate memory in bytes.
    pub(super) fn bytes(&self) -> usize {
        let per_call = size_of::<[u32; 12]>();
        let of_states = self.states.bytes() + self.heap + self.steps.bytes();
        let of_levels =
            self.candidates.capacity() * size_of::<(u32, u32)>() + self.levels.capacity() * size_of::<Level>();
        self.visited.bytes() + of_states + of_levels + self.calls.len() * per_call
    }

    /// The calls that have taken effect so far, in order.
    pub(super) fn order(&self) -> Vec<usize> {
        self.levels.iter().filter(|level| level.taken != NONE).map(|level| level.taken as usize).collect()
    }

    /// The longest orders that have been found, even if the search has not met a dead end yet.
    pub(super) fn longest_orders(&self) -> Vec<Vec<usize>> {
        if self.best.orders.is_empty() { vec![self.order()] } else { self.best.orders.clone() }
    }

    /// Searches until there is a verdict. After [`Verdict::Unknown`], it can be called again with other limits.
    pub(super) fn run(&mut self, limits: Limits<'_>) -> Verdict {
        if self.levels.is_empty() && self.cost.steps == 0 && self.push_level(0, NONE) {
            return Verdict::Linearizable;
        }
        loop {
            if self.cost.steps >= self.next_limit_check {
                self.next_limit_check = self.cost.steps + LIMIT_CHECK_INTERVAL;
                if self.is_limit_reached(limits) {
                    return Verdict::Unknown;
                }
            }
            if self.levels.is_empty() {
                return self.illegal();
            }
            if self.strategy == Strategy::LookAhead && self.look_ahead() || self.advance() {
                return Verdict::Linearizable;
            }
        }
    }

    /// Searches for [`TURN_STEPS`] more steps, and adds the steps and configurations to `total`.
    pub(super) fn take_turn(&mut self, total: &mut SearchStats) -> Verdict {
        let before = self.cost();
        self.next_limit_check = before.steps + TURN_STEPS;
        let verdict = self.run(Limits { steps: self.next_limit_check, bytes: usize::MAX, stop: None });
        let after = self.cost();
        total.steps += after.steps - before.steps;
        total.configurations += after.configurations - before.configurations;
        verdict
    }

    /// Tries the next candidate of the last level, or leaves that level. Returns true if the order is complete.
    fn advance(&mut self) -> bool {
        self.take_back();
        let Some((call, state)) = self.next_candidate() else {
            self.pop_level();
            return false;
        };
        self.apply_call(call);
        // With only one candidate, this configuration was tried before only if the previous one was, so it need not be
        // looked up. In a relaxed search, the lookup also ends cycles.
        if (self.is_choice() || self.is_relaxed()) && !self.is_new(state) {
            return false;
        }
        let renewed_by = self.renewed_by(call, state);
        self.push_level(state, renewed_by)
    }

    /// Undoes the call that the last level is trying, if there is one.
    fn take_back(&mut self) {
        let Some(level) = self.levels.last_mut().filter(|level| level.taken != NONE) else { return };
        let Level { taken, base, top, read, forgot, .. } = *level;
        level.taken = NONE;
        self.passed = [read, forgot];
        self.undo_call(taken, base, top);
    }

    /// The next candidate that can take effect, and the state after it.
    fn next_candidate(&mut self) -> Option<(u32, u32)> {
        loop {
            let level = self.levels.last_mut()?;
            if level.next == self.candidates.len() && std::mem::take(&mut level.awaits_open) {
                self.add_needed_candidates();
                continue;
            }
            let &(call, known) = self.candidates.get(level.next)?;
            level.next += 1;
            self.cost.steps += 1;
            let Level { state, goals, .. } = *level;
            let to = if known == UNTRIED { self.step(state, call) } else { known };
            // A call with an unknown outcome need not take effect if it changes nothing.
            let is_idle = to == state && self.bit[call as usize] >= self.returned;
            if to == REJECTED || is_idle || !goals.iter().all(|&goal| self.can_reach(to, goal)) {
                continue;
            }
            let level = self.levels.last_mut()?;
            level.is_passable = true;
            level.taken = call;
            return Some((call, to));
        }
    }

    /// The call after which the state has only grown, once this one has led to `state`.
    fn renewed_by(&self, call: u32, state: u32) -> u32 {
        let Some(before) = self.levels.last() else { return NONE };
        match self.model.may_lose_state(&self.calls[call as usize].op) {
            false => before.renewed_by,
            true if before.state == state => UNTRIED,
            true => call,
        }
    }

    fn is_choice(&self) -> bool {
        self.levels.last().is_some_and(|level| level.awaits_open || self.candidates.len() - level.start > 1)
    }

    fn pop_level(&mut self) {
        let Some(level) = self.levels.pop() else { return };
        self.candidates.truncate(level.start);
        // Even if a candidate could take effect, it may have led only to configurations that were tried before.
        if level.returning != NONE && (!level.is_passable || self.reach(level.returning) > self.best.reach) {
            self.record_dead_end(level.returning);
        }
    }

    pub(super) fn is_limit_reached(&self, limits: Limits<'_>) -> bool {
        self.cost.steps >= limits.steps || self.bytes() > limits.bytes || limits.is_stopped()
    }

    fn illegal(&mut self) -> Verdict {
        let orders = std::mem::take(&mut self.best.orders);
        Verdict::Illegal(Counterexample { call: self.best.call as usize, orders })
    }

    fn step(&mut self, state: u32, call: u32) -> u32 {
        let op = self.ops[call as usize];
        if let Some(to) = self.steps.get(state, op) {
            return to;
        }
        let example = &self.calls[self.example[op as usize] as usize].op;
        let to = match self.model.step(self.states.get(state), example) {
            Some(after) => self.name(after),
            None => REJECTED,
        };
        self.steps.set(state, op, to);
        to
    }

    fn name(&mut self, state: M::State) -> u32 {
        let known = self.states.len();
        let number = self.states.intern(state);
        if number as usize == known {
            self.heap += self.model.heap_bytes(self.states.get(number));
        }
        number
    }

    /// Collects the calls that may take effect next. Returns true if all calls that returned have taken effect.
    fn push_level(&mut self, state: u32, renewed_by: u32) -> bool {
        let start = self.candidates.len();
        let mut event = self.line.first();
        if event == NONE {
            return true;
        }
        let mut level = Level { renewed_by, ..self.level(state, start) };
        // The candidates are the calls that were invoked before the first return.
        level.returning = loop {
            let what = self.line.what(event);
            if what & RETURN != 0 {
                break what & !RETURN;
            }
            if !self.is_read[what as usize] {
                self.candidates.push((what, UNTRIED));
            } else if self.model.accepts_read(self.states.get(state), &self.calls[what as usize].op) {
                self.candidates.truncate(start);
                self.candidates.push((what, state));
                self.levels.push(Level { goals: [NONE; 2], ..level });
                return false;
            }
            event = self.line.next(event);
        };
        level.goals = self.goals(renewed_by);
        if let Some(place) = self.candidates[start..].iter().position(|&(call, _)| call == level.returning) {
            self.candidates[start..=start + place].rotate_right(1);
        }
        self.offer_open_calls(&mut level);
        self.levels.push(level);
        false
    }

    fn level(&mut self, state: u32, start: usize) -> Level {
        self.pass_done();
        let CallSet { base, top, .. } = self.done;
        let [read, forgot] = self.passed;
        Level {
            state,
            goals: [NONE; 2],
            renewed_by: NONE,
            returning: NONE,
            is_passable: false,
            awaits_open: false,
            start,
            next: start,
            taken: NONE,
            base,
            top,
            read,
            forgot,
        }
    }

    /// Advances `passed` to the first read and the first forgetful call that have not taken effect.
    fn pass_done(&mut self) {
        for (list, passed) in [&self.reads, &self.forgetful].into_iter().zip(&mut self.passed) {
            while list.get(*passed as usize).is_some_and(|&call| self.done.has(self.bit[call as usize])) {
                *passed += 1;
            }
        }
    }

    /// Two reads into whose results the current state must be able to grow: the next one that returns, if no state can
    /// be lost before it, and the last one that only this state can grow into. That one usually has the longest result,
    /// and so determines the order of almost everything before it.
    fn goals(&self, renewed_by: u32) -> [u32; 2] {
        let [read, forgot] = self.passed.map(|passed| passed as usize);
        let until = self.forgetful.get(forgot).map_or(u64::MAX, |&call| self.calls[call as usize].invoked);
        let next = self.reads.get(read).copied().filter(|&next| self.reach(next) < until);
        let is_pending = |call: &&u32| !self.done.has(self.bit[**call as usize]);
        let last = self.reads_after.get(&renewed_by).and_then(|reads| reads.iter().rfind(is_pending));
        [next.unwrap_or(NONE), last.copied().unwrap_or(NONE)]
    }

    /// Whether a state may still grow into the result of a read.
    fn can_reach(&self, state: u32, goal: u32) -> bool {
        goal == NONE || self.model.may_become(self.states.get(state), &self.calls[goal as usize].op)
    }

    fn apply_call(&mut self, call: u32) {
        let bit = self.bit[call as usize];
        if bit >= self.returned && self.is_relaxed() {
            return;
        }
        self.done.flip(bit);
        if bit >= self.returned {
            self.open.left.lift(call);
            return;
        }
        self.line.lift(call);
        self.done.top = self.done.top.max(bit + 1);
        while self.done.base < self.returned && self.done.has(self.done.base) {
            self.done.base += 1;
        }
    }

    fn undo_call(&mut self, call: u32, base: u32, top: u32) {
        let bit = self.bit[call as usize];
        if bit >= self.returned && self.is_relaxed() {
            return;
        }
        self.done.flip(bit);
        (self.done.base, self.done.top) = (base, top);
        let line = if bit >= self.returned { &mut self.open.left } else { &mut self.line };
        line.unlift(call);
    }

    /// Stores this configuration: the state, and the calls that have taken effect. Returns whether it is new.
    fn is_new(&mut self, state: u32) -> bool {
        let CallSet { words, base, top } = &self.done;
        self.key.clear();
        self.key.push(u64::from(state) << 32 | u64::from(*base));
        if *top > *base {
            self.key.extend_from_slice(&words[*base as usize / 64..(*top as usize).div_ceil(64)]);
        }
        let is_new = self.visited.insert(&self.key, &words[self.first_open()..]);
        // A search that is stuck spends its time here, and must leave the others their turns.
        let steps = self.visited.compared / COMPARISONS_PER_STEP;
        if self.open.offer == Offer::OnDemand {
            self.cost.steps += steps;
        } else {
            self.uncounted_steps += steps;
        }
        is_new
    }

    /// The index of the word with the bit of the first call that never returned.
    fn first_open(&self) -> usize {
        (self.returned as usize).div_ceil(64)
    }

    /// The position of a call's return.
    fn reach(&self, call: u32) -> u64 {
        self.calls[call as usize].returned.unwrap_or(u64::MAX)
    }

    fn record_dead_end(&mut self, returning: u32) {
        let reach = self.reach(returning);
        if reach > self.best.reach {
            self.best = Best { reach, call: returning, orders: Vec::new() };
        }
        if reach == self.best.reach && self.best.orders.len() < MAX_ORDERS {
            let order = self.order();
            self.best.orders.push(order);
        }
    }
}
