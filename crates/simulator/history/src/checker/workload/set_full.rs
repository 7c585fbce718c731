//! A set whose elements may become visible late, but must stay.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::{anomaly, answered, by_key, refuse};
use crate::checker::{Anomaly, Operation};
use crate::{ReadError, Value};

/// A read of all elements.
struct Read<'a> {
    place: usize,
    operation: &'a Operation,
    elements: BTreeSet<&'a Value>,
}

/// An element counts once its addition was confirmed or a read had it. It may become visible late, but the last read
/// must have it. Also returns how long each took from its confirmation until all later reads had it, in nanoseconds, if
/// the history has times.
pub(super) fn set_full(first: &[Value], operations: &[Operation]) -> Result<(Vec<Anomaly>, Vec<i64>), ReadError> {
    let is_add = |(_, operation): &(usize, &Operation)| &*operation.f != "read";
    let first: BTreeSet<&Value> = first.iter().collect();
    let adds: BTreeMap<&Value, (usize, &Operation)> =
        operations.iter().enumerate().filter(is_add).map(|(place, add)| (&add.input, (place, add))).collect();
    let mut reads: Vec<Read<'_>> = Vec::new();
    let wrong = |name, about, sentence, who| Ok((vec![anomaly(name, about, sentence, who)], Vec::new()));
    for (place, operation) in answered(operations, "read").filter(|(_, read)| read.output != Value::Nil) {
        let Value::List(list) = &operation.output else { return Err(refuse(operation, "all elements")) };
        let mut elements = BTreeSet::new();
        if let Some(twice) = list.iter().find(|element| !elements.insert(*element)) {
            let sentence = format!("a read returned {twice} twice");
            return wrong("duplicate-elements", "a set has an element twice", sentence, vec![place]);
        }
        if let Some(other) = list.iter().find(|element| !adds.contains_key(element) && !first.contains(element)) {
            let sentence = format!("a read returned {other}, which was never added");
            return wrong("unexpected", "an element came from nowhere", sentence, vec![place]);
        }
        reads.push(Read { place, operation, elements });
    }
    if let Some(last) = reads.last()
        && let Some(old) = first.difference(&last.elements).next()
    {
        let sentence = format!("{old} was there at first, and the last read did not have it");
        return wrong("lost", "a confirmed element is missing at the end", sentence, vec![last.place]);
    }
    let mut stable_after = Vec::new();
    for (element, &(place, add)) in &adds {
        let seen = reads.iter().filter(|read| read.elements.contains(element));
        let seen = seen.filter_map(|read| Some((read.operation.returned?, read.place))).min();
        let Some(known) = seen.map(|(at, _)| at).into_iter().chain(add.returned).min() else { continue };
        let mut later = reads.iter().filter(|read| known < read.operation.invoked);
        let Some(missing) = later.rfind(|read| !read.elements.contains(element)) else {
            stable_after.extend(add.returned.map(|_| 0));
            continue;
        };
        if reads.iter().all(|read| read.operation.invoked <= missing.operation.invoked) {
            // If the addition was not confirmed in time, only a read shows that it has happened.
            let (shown, who) = match seen.filter(|_| add.returned.is_none_or(|at| at >= missing.operation.invoked)) {
                Some((_, read)) => ("was returned by a read", vec![place, read, missing.place]),
                None => ("was added", vec![place, missing.place]),
            };
            let sentence = format!("{element} {shown}, and the last read did not have it");
            return wrong("lost", "a confirmed element is missing at the end", sentence, who);
        }
        stable_after.extend(
            missing.operation.times[0].zip(add.times[1]).map(|(missed, added)| missed.saturating_sub(added).max(0)),
        );
    }
    Ok((Vec::new(), stable_after))
}

/// How long confirmed elements of a `set-full` took to become visible to all reads, in nanoseconds, in any order.
#[must_use]
pub fn stability_times(operations: &[Operation]) -> Vec<i64> {
    let times =
        |(_, of_key): (_, Cow<'_, [Operation]>)| set_full(&[], &of_key).map(|(_, times)| times).unwrap_or_default();
    by_key(operations).into_iter().flat_map(times).collect()
}
