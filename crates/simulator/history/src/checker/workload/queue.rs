//! The total queue: what was put in comes out.

use std::collections::BTreeMap;

use super::{anomaly, answered, refuse};
use crate::checker::{Anomaly, Operation};
use crate::{ReadError, Value};

/// The operations by element.
type ByElement<'a> = BTreeMap<&'a Value, Vec<usize>>;

fn put_in(operations: &[Operation]) -> ByElement<'_> {
    let mut all = ByElement::new();
    for (place, enqueue) in operations.iter().enumerate().filter(|(_, operation)| &*operation.f == "enqueue") {
        all.entry(&enqueue.input).or_default().push(place);
    }
    all
}

fn came_out(operations: &[Operation]) -> Result<ByElement<'_>, ReadError> {
    let mut all = ByElement::new();
    for (place, dequeue) in answered(operations, "dequeue").filter(|(_, dequeue)| dequeue.output != Value::Nil) {
        all.entry(&dequeue.output).or_default().push(place);
    }
    for (place, drain) in answered(operations, "drain") {
        let Value::List(rest) = &drain.output else { return Err(refuse(drain, "the elements that were left")) };
        rest.iter().for_each(|element| all.entry(element).or_default().push(place));
    }
    Ok(all)
}

/// The last drain and when it began, if the queue was empty afterwards for certain: a dequeue without an answer may
/// have taken an element.
fn drained(operations: &[Operation]) -> Option<(usize, u64)> {
    let is_open = |operation: &Operation| &*operation.f != "enqueue" && operation.returned.is_none();
    let last = answered(operations, "drain").last().map(|(place, drain)| (place, drain.invoked));
    last.filter(|_| !operations.iter().any(is_open))
}

pub(super) fn promise(operations: &[Operation]) -> &'static str {
    let wanted = put_in(operations);
    let is_double = |(element, places): (&&Value, &Vec<usize>)| wanted.get(element).map_or(0, Vec::len) < places.len();
    let is_any_double = came_out(operations).is_ok_and(|all| all.iter().any(is_double));
    match (drained(operations), is_any_double) {
        (None, _) => {
            "nothing came out that was not put in; only a drain at the end can show whether something was lost"
        }
        (Some(_), false) => "nothing was lost, and nothing came out twice",
        (Some(_), true) => "nothing was lost, though something came out twice, which at-least-once delivery allows",
    }
}

/// What comes out was put in, and after a drain, nothing that was put in is missing.
pub(super) fn total_queue(first: &[Value], operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    let (mut wanted, found) = (put_in(operations), came_out(operations)?);
    first.iter().for_each(|element| _ = wanted.entry(element).or_default());
    let mut anomalies = Vec::new();
    if let Some((element, places)) = found.iter().find(|(element, _)| !wanted.contains_key(*element)) {
        let sentence = format!("{element} came out of the queue, but was never put in");
        anomalies.push(anomaly("unexpected", "an element came from nowhere", sentence, vec![places[0]]));
    }
    let Some((drain, since)) = drained(operations) else { return Ok(anomalies) };
    let lost = wanted.iter().find_map(|(element, places)| {
        let is_confirmed = |place: &&usize| operations[**place].returned.is_some_and(|returned| returned < since);
        let confirmed: Vec<usize> = places.iter().filter(is_confirmed).copied().collect();
        (confirmed.len() > found.get(element).map_or(0, Vec::len)).then(|| (element, confirmed[0]))
    });
    let old = first.iter().find(|element| !found.contains_key(element)).map(|element| (element, drain));
    if let Some((element, place)) = lost.map(|(&element, place)| (element, place)).or(old) {
        let sentence = format!("{element} was put in, and the drained queue did not have it");
        anomalies.push(anomaly(
            "lost",
            "a confirmed element never came out",
            sentence,
            [place, drain][usize::from(place == drain)..].to_vec(),
        ));
    }
    Ok(anomalies)
}
