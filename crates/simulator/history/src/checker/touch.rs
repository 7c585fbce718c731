//! What operations of any model did to each key, as far as it tells where a value comes from.

use std::collections::BTreeMap;

use super::{HistoryModel, ObjectModel, Operation};
use crate::Value;

#[derive(Clone, Copy, Debug)]
pub(super) enum Effect<'a> {
    /// It found this. Only an answered operation has this effect.
    Saw(&'a Value),
    /// It replaced what was there.
    Wrote(&'a Value),
    /// It replaced the first value with the second.
    Swapped(&'a Value, &'a Value),
    /// It added a number, a piece of text or an element.
    Added(&'a Value),
    /// It subtracted this.
    Took(i64),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Touch<'a> {
    pub(super) by: &'a Operation,
    pub(super) effect: Effect<'a>,
}

impl<'a> Touch<'a> {
    /// What it found, and when it returned.
    pub(super) fn seen(&self) -> Option<(&'a Value, u64)> {
        match self.effect {
            Effect::Saw(value) => Some((value, self.by.returned?)),
            Effect::Swapped(from, _) if !self.by.is_refused => Some((from, self.by.returned?)),
            _ => None,
        }
    }

    /// What it put there, or would have.
    pub(super) const fn given(&self) -> Option<&'a Value> {
        match self.effect {
            Effect::Wrote(value) | Effect::Swapped(_, value) | Effect::Added(value) => Some(value),
            Effect::Saw(_) | Effect::Took(_) => None,
        }
    }

    /// By how much it changed a number.
    pub(super) fn change(&self) -> Option<i64> {
        match self.effect {
            Effect::Added(more) => more.number(),
            Effect::Took(less) => less.checked_neg(),
            _ => None,
        }
    }
}

fn effect<'a>(f: &str, input: &'a Value, output: Option<&'a Value>) -> Option<Effect<'a>> {
    match (f, input) {
        ("read" | "r" | "get" | "dequeue" | "drain" | super::FINAL_READ, _) => output.map(Effect::Saw),
        ("write" | "w" | "put", _) => Some(Effect::Wrote(input)),
        ("cas", Value::List(pair)) if pair.len() == 2 => Some(Effect::Swapped(&pair[0], &pair[1])),
        ("add" | "append" | "enqueue" | "broadcast", _) => Some(Effect::Added(input)),
        ("take", _) => input.number().map(Effect::Took),
        _ => None,
    }
}

/// The touches of each key, in the order of the invocations. Malformed operations are left out.
pub(super) fn touches(model: HistoryModel, operations: &[Operation]) -> BTreeMap<Option<&Value>, Vec<Touch<'_>>> {
    let has_steps =
        matches!(model, HistoryModel::Lists | HistoryModel::Registers | HistoryModel::Objects(ObjectModel::Registers));
    let mut all: BTreeMap<Option<&Value>, Vec<Touch<'_>>> = BTreeMap::new();
    for by in operations {
        let mut add =
            |key, effect: Option<_>| all.entry(key).or_default().extend(effect.map(|effect| Touch { by, effect }));
        let answer = by.returned.map(|_| &by.output);
        if !has_steps {
            add(by.key.as_ref(), effect(&by.f, &by.input, answer));
        } else if let Value::List(steps) = answer.unwrap_or(&by.input) {
            for (f, key, value) in steps.iter().filter_map(Value::step) {
                add(Some(key), effect(f, value, answer.map(|_| value)));
            }
        }
    }
    all
}

/// A read of a value that only a failed operation wrote.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FailedSource<'a> {
    pub(crate) value: &'a Value,
    pub(crate) read: &'a Operation,
    pub(crate) write: &'a Operation,
}

/// Finds a read that only a failed operation can explain: of a value, or of an element or a piece of text.
pub(crate) fn failed_source<'a>(
    model: HistoryModel,
    initial: &super::Initial,
    operations: &'a [Operation],
) -> Option<FailedSource<'a>> {
    /// Maximum number of failed appends that are looked for in each text.
    const MAX_PIECES: usize = 16;
    operations.iter().find(|operation| operation.has_failed)?;
    let of_key = |(key, touches): (Option<&Value>, Vec<Touch<'a>>)| {
        // For each value, its first failed writer, and when the first other one began.
        let mut writers: BTreeMap<&Value, (Option<&Operation>, u64)> = BTreeMap::new();
        for (value, by) in touches.iter().filter_map(|touch| Some((touch.given()?, touch.by))) {
            let (failed, other) = writers.entry(value).or_insert((None, u64::MAX));
            if by.has_failed { *failed = failed.or(Some(by)) } else { *other = by.invoked.min(*other) }
        }
        writers.retain(|value, (failed, _)| failed.is_some() && *value != initial.of(key));
        let is_text = model == HistoryModel::Objects(ObjectModel::Text);
        let pieces = || writers.keys().copied().take(if is_text { MAX_PIECES } else { 0 });
        touches.iter().filter(|_| !writers.is_empty()).find_map(|touch| {
            let (seen, at) = touch.seen()?;
            let elements = if let Value::List(elements) = seen { elements.as_slice() } else { &[] };
            let is_part = |piece: &&Value| match (seen, piece) {
                (Value::Text(seen), Value::Text(piece)) => !piece.is_empty() && seen.contains(&**piece),
                _ => false,
            };
            [seen].into_iter().chain(elements).chain(pieces().filter(is_part)).find_map(|value| {
                let (&value, &(failed, other)) = writers.get_key_value(value)?;
                let write = failed.filter(|failed| failed.invoked < at && at < other)?;
                Some(FailedSource { value, read: touch.by, write })
            })
        })
    };
    touches(model, operations).into_iter().filter_map(of_key).min_by_key(|found| found.read.returned)
}
