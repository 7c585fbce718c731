//! Transactions on lists as the search for an order sees them, and lists that were not empty at first.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::anomaly::{Anomaly, name};
use super::level::{TransactionCheck, Transactions};
use super::list_append::{MicroOp, list_append_at, micros};
use super::ordering::find_order;
use super::{Initial, Level, Operation};
use crate::serial_order::Footprint;
use crate::{ReadError, Value};

pub(super) fn check_lists(all: &mut Transactions<'_>, level: Level) -> Result<TransactionCheck, ReadError> {
    let Transactions { initial, operations, wants_order, .. } = *all;
    let (operations, lost) = without_first_elements(initial, operations)?;
    let mut check = TransactionCheck::from(list_append_at(&operations, level)?);
    check.result.anomalies.extend(lost);
    // Elements that no read contains have no known order, but their writers must not have overlapped.
    let has_snapshots = level.base() == Level::SnapshotIsolation;
    let is_open = has_snapshots || wants_order && level.base() > Level::ReadCommitted;
    if check.result.anomalies.is_empty() && is_open {
        let (footprints, keys) = footprints(&operations)?;
        check.result.is_whole &= !has_snapshots;
        check.add(find_order(&operations, footprints, level, &mut all.limits), &keys, level);
    }
    Ok(check)
}

/// Takes what lists held at first out of all reads. Also returns the first read that does not begin with it.
fn without_first_elements<'a>(
    initial: &Initial,
    operations: &'a [Operation],
) -> Result<(Cow<'a, [Operation]>, Option<Anomaly>), ReadError> {
    if initial.is_empty() {
        return Ok((Cow::Borrowed(operations), None));
    }
    let (mut operations, mut lost) = (operations.to_vec(), None);
    for (place, operation) in operations.iter_mut().enumerate() {
        let Value::List(steps) = &mut operation.output else { continue };
        for step in steps {
            let Value::List(parts) = step else { continue };
            let [Value::Keyword(f) | Value::Text(f), key, list] = parts.as_mut_slice() else { continue };
            let first = initial.elements(Some(key))?;
            match list {
                _ if &**f == "append" || first.is_empty() => {}
                Value::List(list) if list.starts_with(first) => drop(list.drain(..first.len())),
                _ => {
                    let sentences = vec![format!("{} read {key} without {}", name(place), initial.of(Some(key)))];
                    let about = "a read does not begin with what the list held at first";
                    let (name, edges, who) = ("lost-elements", Vec::new(), vec![place]);
                    lost.get_or_insert(Anomaly { name, about, sentences, edges, who });
                }
            }
        }
    }
    Ok((Cow::Owned(operations), lost))
}

/// The footprints of transactions without anomalies, and the keys by their numbers. Who appended an element that was
/// read counts as a reader of the element before it.
fn footprints(operations: &[Operation]) -> Result<(Vec<Footprint>, Vec<&Value>), ReadError> {
    let all: Vec<Vec<MicroOp<'_>>> = operations.iter().map(micros).collect::<Result<_, _>>()?;
    let mut writers: BTreeMap<(&Value, &Value), u32> = BTreeMap::new();
    let mut longest: BTreeMap<&Value, &[Value]> = BTreeMap::new();
    for (place, micro) in (0..).zip(&all).flat_map(|(place, micros)| micros.iter().map(move |micro| (place, micro))) {
        let (MicroOp::Append(key, _) | MicroOp::Read(key, _)) = *micro;
        let known = longest.entry(key).or_default();
        match *micro {
            MicroOp::Append(_, element) => drop(writers.insert((key, element), place)),
            MicroOp::Read(_, Some(list)) if list.len() > known.len() => *known = list,
            MicroOp::Read(..) => {}
        }
    }
    let keys: Vec<&Value> = longest.keys().copied().collect();
    let number = |key: &Value| keys.partition_point(|other| *other < key) as u32;
    let writer = |key, element| writers.get(&(key, element)).copied();
    let mut footprints = vec![Footprint::default(); all.len()];
    for ((place, micros), footprint) in (0..).zip(&all).zip(&mut footprints) {
        for micro in micros {
            match *micro {
                MicroOp::Append(key, _) => footprint.writes.push(number(key)),
                MicroOp::Read(key, Some(list)) => {
                    let other = list.iter().rev().filter_map(|element| writer(key, element)).find(|&by| by != place);
                    footprint.reads.push((number(key), other));
                }
                MicroOp::Read(_, None) => {}
            }
        }
    }
    for (&key, list) in &longest {
        let mut before = None;
        for by in list.iter().filter_map(|element| writer(key, element)) {
            footprints[by as usize].reads.extend((before != Some(by)).then(|| (number(key), before)));
            before = Some(by);
        }
    }
    Ok((footprints, keys))
}
