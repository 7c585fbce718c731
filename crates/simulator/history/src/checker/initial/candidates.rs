//! The first values that the reads of one key may show.

use std::collections::{BTreeMap, BTreeSet};

use crate::Value;
use crate::checker::interpret::text;
use crate::checker::touch::{Effect, Touch};
use crate::checker::{HistoryModel, ObjectModel, Workload};

/// Maximum number of reads that are looked at where each takes long, and of values that are tried.
const MAX_TRIED: usize = 16;

/// Maximum number of sums of additions that may have taken effect.
const MAX_SUMS: usize = 256;

#[derive(Clone, Debug, Default)]
pub(super) struct Candidates {
    /// The most likely first.
    pub(super) values: Vec<Value>,
    /// Whether the read that shows them began before any change was confirmed.
    pub(super) is_early: bool,
}

/// Whether the key holds a sum.
pub(super) fn is_sum(model: HistoryModel, touches: &[Touch<'_>]) -> bool {
    let has_sums = matches!(model, HistoryModel::Objects(ObjectModel::Counter | ObjectModel::Registers));
    has_sums && touches.iter().any(|touch| touch.change().is_some())
        || matches!(
            model,
            HistoryModel::Objects(ObjectModel::Counter)
                | HistoryModel::Workload(Workload::FinalCounter | Workload::BoundedCounter)
        )
}

/// When the first of these changes was confirmed.
fn first_confirmed(touches: &[Touch<'_>], is_change: impl Fn(Effect<'_>) -> bool) -> u64 {
    let changes = touches.iter().filter(|touch| is_change(touch.effect) && !touch.by.is_refused);
    changes.filter_map(|touch| touch.by.returned).min().unwrap_or(u64::MAX)
}

const fn replaces(effect: Effect<'_>) -> bool {
    matches!(effect, Effect::Wrote(_) | Effect::Swapped(..))
}

const fn changes(effect: Effect<'_>) -> bool {
    !matches!(effect, Effect::Saw(_))
}

/// For each value, when the first operation began that gave it.
fn first_given<'a>(touches: &[Touch<'a>]) -> BTreeMap<&'a Value, u64> {
    touches.iter().rev().filter_map(|touch| Some((touch.given()?, touch.by.invoked))).collect()
}

impl Candidates {
    pub(super) fn of(model: HistoryModel, touches: &[Touch<'_>], has_real_time: bool) -> Self {
        match model {
            HistoryModel::Workload(_) => Self::default(),
            _ if is_sum(model, touches) => Self::of_sum(touches, model != HistoryModel::Objects(ObjectModel::Counter)),
            HistoryModel::Registers | HistoryModel::Objects(ObjectModel::Registers) => {
                Self::of_register(touches, has_real_time)
            }
            HistoryModel::Objects(ObjectModel::Register) => Self::of_register(touches, true),
            HistoryModel::Objects(ObjectModel::Text) => Self::of_text(touches),
            HistoryModel::Objects(ObjectModel::Set) => Self::of_set(touches),
            HistoryModel::Objects(ObjectModel::Queue) => Self::of_queue(touches),
            HistoryModel::Lists => Self::of_list(touches),
            _ => Self::default(),
        }
    }

    fn of_register(touches: &[Touch<'_>], has_real_time: bool) -> Self {
        let since = possible_since(touches);
        let changed = first_confirmed(touches, replaces);
        let mut shown: Vec<(bool, &Value)> = Vec::new();
        for (place, touch) in touches.iter().enumerate() {
            let Some((value, at)) = touch.seen() else { continue };
            // A version that is overwritten cannot come from a transaction that began after that.
            let own = || touches[place..].iter().take_while(|next| std::ptr::eq(next.by, touch.by));
            let is_timed = || has_real_time || *value == Value::Int(0) || own().any(|next| replaces(next.effect));
            let is_explained = since.get(value).is_some_and(|&since| since < at || !is_timed());
            if !is_explained && shown.len() < MAX_TRIED && shown.iter().all(|(_, other)| *other != value) {
                shown.push((touch.by.invoked < changed, value));
            }
        }
        // Without real time, a write of a value may always explain its reads if another value is needed as the first.
        if shown.iter().any(|(_, value)| !since.contains_key(value)) {
            shown.retain(|(_, value)| has_real_time || !since.contains_key(value));
        }
        let is_early = shown.first().is_some_and(|(is_early, _)| *is_early);
        // If nothing was there, the other values came from nowhere.
        if shown.iter().any(|&(was_early, value)| *value == Value::Nil && (was_early || !is_early || !has_real_time)) {
            return Self::default();
        }
        Self { values: shown.into_iter().map(|(_, value)| value.clone()).collect(), is_early }
    }

    /// Any sum is wrong by some amount, so only a read before all confirmed changes shows a first one.
    fn of_sum(touches: &[Touch<'_>], is_register: bool) -> Self {
        let changed = first_confirmed(touches, changes);
        let early = touches.iter().filter(|touch| touch.by.invoked < changed && touch.seen().is_some());
        let of_read = |read: &Touch<'_>| {
            let (_, at) = read.seen()?;
            let before = touches.iter().take_while(|touch| touch.by.invoked < at);
            let written = before.filter(|touch| replaces(touch.effect)).filter_map(Touch::given);
            let possible = bases(touches, read, true);
            let is_explained = written.chain([&Value::Int(0)]).any(|value| possible.contains(value));
            Some(bases(touches, read, false)).filter(|values| !is_explained && !values.is_empty())
        };
        // In a register, 0 is not the same as nothing.
        let zero = || {
            touches
                .iter()
                .filter_map(Touch::seen)
                .map(|(seen, _)| seen)
                .find(|seen| is_register && **seen == Value::Int(0))
        };
        let values = early.take(MAX_TRIED).find_map(of_read).unwrap_or_else(|| zero().into_iter().cloned().collect());
        Self { values, is_early: true }
    }

    /// What the first read agrees with, whenever it came.
    pub(super) fn of_first_sum(touches: &[Touch<'_>]) -> Self {
        let Some(read) = touches.iter().find(|touch| touch.seen().is_some()) else { return Self::default() };
        Self { values: bases(touches, read, false), is_early: read.by.invoked < first_confirmed(touches, changes) }
    }

    /// A text shows what is left of it without the pieces that were appended.
    fn of_text(touches: &[Touch<'_>]) -> Self {
        let replaced = first_confirmed(touches, replaces);
        let reads =
            touches.iter().take_while(|touch| touch.by.invoked < replaced).filter(|touch| touch.seen().is_some());
        let of_read = |read: &Touch<'_>| {
            let (seen, at) = read.seen().and_then(|(seen, at)| Some((text(seen)?, at)))?;
            let before = || touches.iter().take_while(move |touch| touch.by.invoked < at);
            let given = |is_whole: bool| {
                let of_kind = before().filter(|touch| replaces(touch.effect) == is_whole);
                of_kind.filter_map(|touch| text(touch.given()?)).collect::<BTreeSet<_>>()
            };
            let (wholes, pieces) = (given(true), given(false));
            let lengths: BTreeSet<usize> =
                pieces.iter().map(|piece| piece.len()).filter(|&length| length > 0).collect();
            let (mut left, mut cuts) = (BTreeSet::from([seen.len()]), Vec::new());
            while let Some(end) = left.pop_last() {
                if end == 0 || wholes.contains(&seen[..end]) {
                    return None;
                }
                let starts = lengths.iter().filter_map(|&length| end.checked_sub(length));
                left.extend(starts.filter(|&start| seen.get(start..end).is_some_and(|piece| pieces.contains(piece))));
                cuts.push(end);
            }
            let values = cuts.iter().rev().take(MAX_TRIED).map(|&end| seen[..end].into()).collect();
            Some(Self { values, is_early: read.by.invoked < first_confirmed(touches, changes) })
        };
        reads.take(MAX_TRIED).find_map(of_read).unwrap_or_default()
    }

    fn of_set(touches: &[Touch<'_>]) -> Self {
        let added = first_given(touches);
        let first = touches.iter().filter_map(Touch::seen).map(|(_, at)| at).min().unwrap_or(0);
        let mut shown: BTreeSet<&Value> = BTreeSet::new();
        for (seen, at) in touches.iter().take_while(|touch| touch.by.invoked < first).filter_map(Touch::seen) {
            let Value::List(elements) = seen else { continue };
            shown.extend(elements.iter().filter(|element| added.get(element).is_none_or(|&since| at < since)));
        }
        Self::of_lists([shown.into_iter().collect()], false)
    }

    fn of_queue(touches: &[Touch<'_>]) -> Self {
        let added = first_given(touches);
        let is_old =
            |&(value, at): &(&Value, u64)| *value != Value::Nil && added.get(value).is_none_or(|&since| at < since);
        let mut shown: Vec<(&Value, u64)> = touches.iter().filter_map(Touch::seen).filter(is_old).collect();
        let as_asked = shown.iter().map(|(value, _)| *value).collect();
        shown.sort_by_key(|&(_, at)| at);
        Self::of_lists([as_asked, shown.iter().map(|(value, _)| *value).collect()], false)
    }

    /// The elements that all reads begin with, and that no transaction has appended.
    fn of_list(touches: &[Touch<'_>]) -> Self {
        let mut reads = touches.iter().filter_map(Touch::seen).map(|(seen, _)| match seen {
            Value::List(elements) => elements.as_slice(),
            _ => &[],
        });
        let Some(first) = reads.next().filter(|first| !first.is_empty()) else { return Self::default() };
        let appended = first_given(touches);
        let old = &first[..first.iter().take_while(|element| !appended.contains_key(element)).count()];
        Self::of_lists(reads.all(|read| read.starts_with(old)).then(|| old.iter().collect()), true)
    }

    fn of_lists<'a>(lists: impl IntoIterator<Item = Vec<&'a Value>>, is_early: bool) -> Self {
        let filled = lists.into_iter().filter(|list| !list.is_empty());
        let mut values: Vec<Value> = filled.map(|list| Value::List(list.into_iter().cloned().collect())).collect();
        values.dedup();
        Self { values, is_early }
    }
}

/// For each value, from when on a register may hold it if it was empty. A `cas` needs the value that it expects.
fn possible_since<'a>(touches: &[Touch<'a>]) -> BTreeMap<&'a Value, u64> {
    let mut since: BTreeMap<&Value, u64> = BTreeMap::new();
    let mut waiting: BTreeMap<&Value, Vec<&Touch<'a>>> = BTreeMap::new();
    for touch in touches {
        let now = touch.by.invoked;
        let mut left = match touch.effect {
            _ if touch.by.is_refused => continue,
            Effect::Swapped(from, _) if *from != Value::Nil && !since.contains_key(from) => {
                waiting.entry(from).or_default().extend(Some(touch).filter(|_| !touch.by.has_failed));
                continue;
            }
            _ => Vec::from_iter(touch.given()),
        };
        while let Some(value) = left.pop() {
            since.entry(value).or_insert(now);
            let open =
                waiting.remove(value).into_iter().flatten().filter(|cas| cas.by.returned.is_none_or(|at| now < at));
            left.extend(open.filter_map(Touch::given));
        }
    }
    since
}

/// The numbers from which changes may have led to what this read found, those with the fewest changes first.
fn bases(touches: &[Touch<'_>], read: &Touch<'_>, with_failed: bool) -> Vec<Value> {
    let Some((&Value::Int(seen), at)) = read.seen() else { return Vec::new() };
    let mut bases = vec![seen];
    let before = touches.iter().take_while(|touch| touch.by.invoked < at);
    for touch in before.filter(|touch| with_failed || !touch.by.has_failed) {
        let Some(change) = touch.change() else { continue };
        let without: Vec<i64> = bases.iter().filter_map(|base| base.checked_sub(change)).collect();
        if touch.by.returned.is_some_and(|returned| returned < read.by.invoked) {
            bases = without;
        } else if bases.len() < MAX_SUMS {
            let new: Vec<i64> = without.into_iter().filter(|base| !bases.contains(base)).collect();
            bases.extend(new);
        }
    }
    bases.into_iter().map(Value::Int).collect()
}
