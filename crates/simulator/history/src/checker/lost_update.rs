//! Lost updates: two transactions read the same state of a list, and both appended to it. Their order is unknown if no
//! read contains what they appended, so no cycle shows that snapshot isolation forbids this.

use std::collections::{BTreeMap, BTreeSet};

use super::Operation;
use super::anomaly::{Anomaly, name};
use super::list_append::{MicroOp, micros};
use crate::{ReadError, Value};

/// Maximum number of transactions per list that are compared with each other.
const MAX_COMPARED: usize = 100;

/// Finds two transactions that have committed and of which one lost the update of the other.
pub(super) fn lost_update(operations: &[Operation]) -> Result<Option<Anomaly>, ReadError> {
    Ok(same_state(operations)?.or(unseen(operations)?))
}

/// The elements that a transaction appended, with their lists, and what it read.
#[derive(Default)]
struct Seen<'a> {
    appended: Vec<(&'a Value, &'a Value)>,
    read: Vec<(&'a Value, &'a [Value])>,
}

/// Two transactions that appended to the same list, although neither saw what the other did. No read has both elements.
fn unseen(operations: &[Operation]) -> Result<Option<Anomaly>, ReadError> {
    let mut all: Vec<Seen<'_>> = Vec::new();
    let mut longest: BTreeMap<&Value, &[Value]> = BTreeMap::new();
    for operation in operations {
        let mut seen = Seen::default();
        for micro in micros(operation)?.into_iter().filter(|_| operation.returned.is_some()) {
            match micro {
                MicroOp::Append(key, element) => seen.appended.push((key, element)),
                MicroOp::Read(key, list) => {
                    let (list, known) = (list.unwrap_or_default(), longest.entry(key).or_default());
                    *known = if list.len() > known.len() { list } else { known };
                    seen.read.push((key, list));
                }
            }
        }
        all.push(seen);
    }
    let known: BTreeSet<(&Value, &Value)> =
        longest.iter().flat_map(|(key, list)| list.iter().map(|element| (*key, element))).collect();
    let mut writers: BTreeMap<&Value, BTreeSet<usize>> = BTreeMap::new();
    for (place, seen) in all.iter().enumerate() {
        for (key, _) in seen.appended.iter().filter(|append| !known.contains(append)) {
            writers.entry(*key).or_default().insert(place);
        }
    }
    let misses = |one: usize, other: usize| {
        let lacks = |(key, element): &(&Value, &Value)| {
            all[one].read.iter().any(|(read, list)| read == key && !list.contains(element))
        };
        all[other].appended.iter().any(lacks)
    };
    for (key, writers) in writers {
        let writers: Vec<usize> = writers.into_iter().take(MAX_COMPARED).collect();
        for (n, &one) in writers.iter().enumerate() {
            if let Some(&other) = writers[n + 1..].iter().find(|&&other| misses(one, other) && misses(other, one)) {
                let sentence =
                    format!("{} and {} appended to {key}, and neither saw the other", name(one), name(other));
                return Ok(Some(anomaly(sentence, vec![one, other])));
            }
        }
    }
    Ok(None)
}

fn anomaly(sentence: String, who: Vec<usize>) -> Anomaly {
    let about = "two transactions changed the same state of a list";
    Anomaly { name: "lost-update", about, sentences: vec![sentence], edges: Vec::new(), who }
}

/// Two transactions that read the same state of a list, and appended to it.
fn same_state(operations: &[Operation]) -> Result<Option<Anomaly>, ReadError> {
    let mut updated: BTreeMap<(&Value, &[Value]), usize> = BTreeMap::new();
    for (place, operation) in operations.iter().enumerate().filter(|(_, operation)| operation.returned.is_some()) {
        let mut read: BTreeMap<&Value, Option<&[Value]>> = BTreeMap::new();
        for micro in micros(operation)? {
            match micro {
                MicroOp::Read(key, list) => {
                    read.entry(key).or_insert(list);
                }
                MicroOp::Append(key, _) => {
                    // What it reads after its own append is no longer the state that it found.
                    let Some(before) = read.insert(key, None).flatten() else { continue };
                    if let Some(other) = updated.insert((key, before), place) {
                        let sentence = format!(
                            "{} and {} read {key} in the same state, and both appended to it",
                            name(other),
                            name(place)
                        );
                        return Ok(Some(anomaly(sentence, vec![other, place])));
                    }
                }
            }
        }
    }
    Ok(None)
}
