//! What objects held before the first operation.
//!
//! It is given, or it is what a read shows that no write can explain. A write explains a read if it has the value and
//! began before the read ended, even if it failed: then the read is the mistake. Without such a read, nothing was
//! there.

mod candidates;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use super::touch::{Touch, touches};
use super::{HistoryModel, ObjectModel, Operation, check_objects};
use crate::linearizability::{Limits, Verdict};
use crate::{ReadError, Value};
use candidates::Candidates;

/// Maximum number of steps to refute a first value, plus a number for each operation.
const MAX_TRIAL_STEPS: [u64; 2] = [10_000, 20];

/// Maximum number of combinations of first values that are tried for registers that change together.
const MAX_COMBINATIONS: usize = 64;

/// The flag that ends searches.
type Stop<'a> = Option<&'a AtomicBool>;

/// What objects held at first. By default it is nothing: nil, an empty text or collection, 0, or a free lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Initial {
    all: Value,
    by_key: BTreeMap<Value, Value>,
}

impl Default for Initial {
    fn default() -> Self {
        Self::all(Value::Nil)
    }
}

impl Initial {
    /// All objects held this.
    #[must_use]
    pub const fn all(value: Value) -> Self {
        Self { all: value, by_key: BTreeMap::new() }
    }

    /// Sets what the object with this key held; without a key, what all others held.
    pub fn set(&mut self, key: Option<Value>, value: Value) {
        match key {
            Some(key) => drop(self.by_key.insert(key, value)),
            None => self.all = value,
        }
    }

    /// What the object with this key held.
    #[must_use]
    pub fn of(&self, key: Option<&Value>) -> &Value {
        key.and_then(|key| self.by_key.get(key)).unwrap_or(&self.all)
    }

    /// The keys that have a value of their own.
    #[must_use]
    pub const fn by_key(&self) -> &BTreeMap<Value, Value> {
        &self.by_key
    }

    /// Whether nothing was there.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.all == Value::Nil && self.by_key.values().all(|value| *value == Value::Nil)
    }

    pub(super) fn refuse(&self, key: Option<&Value>, expected: &str) -> ReadError {
        let message = format!("--initial: this history needs {expected}, not {}", self.of(key).description());
        ReadError { line: 1, column: None, message }
    }

    /// What a collection held.
    pub(super) fn elements(&self, key: Option<&Value>) -> Result<&[Value], ReadError> {
        match self.of(key) {
            Value::Nil => Ok(&[]),
            Value::List(elements) => Ok(elements),
            _ => Err(self.refuse(key, "a list such as [1 2]")),
        }
    }

    /// What a counter held.
    pub(super) fn number(&self, key: Option<&Value>) -> Result<i64, ReadError> {
        let value = self.of(key);
        value.number().or((*value == Value::Nil).then_some(0)).ok_or_else(|| self.refuse(key, "a number"))
    }

    /// What reads show. The operations include those that have failed.
    ///
    /// Unless `has_real_time` is set, a transaction may read from one that began later, so a value that was written at
    /// any time is not the first one. Exceptions are 0, with which many tests begin, and a value that its
    /// reader overwrites.
    #[must_use]
    pub fn shown(model: HistoryModel, operations: &[Operation], has_real_time: bool) -> Self {
        Self::default().or_shown(model, operations, has_real_time, None)
    }

    /// Adds what reads show of the keys that have no value of their own.
    #[must_use]
    pub(crate) fn or_shown(
        mut self,
        model: HistoryModel,
        operations: &[Operation],
        has_real_time: bool,
        stop: Stop<'_>,
    ) -> Self {
        let mut open: Vec<(Option<&Value>, Candidates)> = Vec::new();
        for (key, touches) in touches(model, operations) {
            if key.is_some_and(|key| self.by_key.contains_key(key)) {
                continue;
            }
            let candidates = Candidates::of(model, &touches, has_real_time);
            let is_searched = has_real_time && matches!(model, HistoryModel::Objects(_));
            match candidates.values.first() {
                None => {}
                Some(_) if is_searched && (candidates.values.len() > 1 || !candidates.is_early) => {
                    open.push((key, candidates));
                }
                Some(value) => self.set(key.cloned(), value.clone()),
            }
        }
        match model {
            HistoryModel::Objects(ObjectModel::Registers) => self.try_together(operations, &open, stop),
            HistoryModel::Objects(kind) => self.try_each(kind, operations, open, stop),
            _ => {}
        }
        self
    }

    /// Adds the first value of each register that no write explains, without a search: the promises that know no real
    /// time allow reads of it at any time.
    pub(crate) fn or_unexplained(mut self, operations: &[Operation]) -> Self {
        let model = HistoryModel::Objects(ObjectModel::Register);
        for (key, touches) in touches(model, operations) {
            let first = Candidates::of(model, &touches, true).values.into_iter().next();
            if let Some(value) = first.filter(|_| key.is_none_or(|key| !self.by_key.contains_key(key))) {
                self.set(key.cloned(), value);
            }
        }
        self
    }

    fn is_refuted(&self, kind: ObjectModel, operations: &[Operation], stop: Stop<'_>) -> bool {
        let limits = Limits {
            steps: MAX_TRIAL_STEPS[0] + MAX_TRIAL_STEPS[1] * operations.len() as u64,
            stop,
            ..Limits::default()
        };
        check_objects(self, kind, operations, limits)
            .map_or(true, |result| matches!(result.verdict, Verdict::Illegal(_)))
    }

    /// Takes for each key the first value that its history does not refute. If it refutes all, one that was read
    /// before any change explains best what went wrong later.
    fn try_each(
        &mut self,
        kind: ObjectModel,
        operations: &[Operation],
        open: Vec<(Option<&Value>, Candidates)>,
        stop: Stop<'_>,
    ) {
        let mut of_keys: BTreeMap<Option<&Value>, Vec<Operation>> =
            open.iter().map(|(key, _)| (*key, Vec::new())).collect();
        for operation in operations.iter().filter(|operation| !open.is_empty() && !operation.has_failed) {
            of_keys.get_mut(&operation.key.as_ref()).into_iter().for_each(|of_key| of_key.push(operation.clone()));
        }
        for (key, Candidates { values, is_early }) in open {
            let fitting = values.iter().find(|&value| !Self::all(value.clone()).is_refuted(kind, &of_keys[&key], stop));
            if let Some(value) = fitting.or(values.first().filter(|_| is_early)) {
                self.set(key.cloned(), value.clone());
            }
        }
    }

    fn try_together(&mut self, operations: &[Operation], open: &[(Option<&Value>, Candidates)], stop: Stop<'_>) {
        if open.is_empty() {
            return;
        }
        let operations: Vec<Operation> = operations.iter().filter(|operation| !operation.has_failed).cloned().collect();
        let count = open.iter().fold(1, |count: usize, (_, candidates)| count.saturating_mul(candidates.values.len()));
        for mut combination in 0..count.min(MAX_COMBINATIONS) {
            let mut trial = self.clone();
            for (key, Candidates { values, .. }) in open {
                trial.set(key.cloned(), values[combination % values.len()].clone());
                combination /= values.len();
            }
            if !trial.is_refuted(ObjectModel::Registers, &operations, stop) {
                *self = trial;
                return;
            }
        }
        for (key, candidates) in open.iter().filter(|(_, candidates)| candidates.is_early) {
            self.set(key.cloned(), candidates.values[0].clone());
        }
    }

    /// What accounts held that transfers changed: the balance that most first reads agree with. An account has another
    /// one if that was read before any transfer had changed it.
    pub(crate) fn or_common_balance(mut self, operations: &[Operation], stop: Stop<'_>) -> Self {
        let all = touches(HistoryModel::Objects(ObjectModel::Registers), operations);
        let balances: Vec<_> = all.iter().map(|(&key, touches)| (key, Candidates::of_first_sum(touches))).collect();
        let mut votes: BTreeMap<&Value, usize> = BTreeMap::new();
        balances.iter().flat_map(|(_, of_key)| &of_key.values).for_each(|value| *votes.entry(value).or_default() += 1);
        self.all = votes.into_iter().max_by_key(|&(_, votes)| votes).map_or(Value::Int(0), |(value, _)| value.clone());
        let is_own = |(key, of_key): &(Option<&Value>, Candidates)| {
            let is_given = key.is_some_and(|key| self.by_key.contains_key(key));
            !is_given && of_key.is_early && !of_key.values.is_empty() && !of_key.values.contains(&self.all)
        };
        let open: Vec<_> = balances.iter().filter(|of_key| is_own(of_key)).cloned().collect();
        self.try_together(operations, &open, stop);
        self
    }

    /// Other first values that the first read of each key would agree with, for a history that is wrong with these.
    pub(crate) fn suspects<'a>(
        &self,
        model: HistoryModel,
        operations: &'a [Operation],
    ) -> Vec<(Option<&'a Value>, Value)> {
        let suspect = |(key, touches): (Option<&'a Value>, Vec<Touch<'a>>)| {
            let value = if candidates::is_sum(model, &touches) {
                Candidates::of_first_sum(&touches).values.into_iter().find(|value| value.number() > Some(0))?
            } else {
                touches.iter().filter_map(Touch::seen).min_by_key(|&(_, at)| at)?.0.clone()
            };
            (value != *self.of(key) && value != Value::Nil).then_some((key, value))
        };
        touches(model, operations).into_iter().filter_map(suspect).collect()
    }
}
