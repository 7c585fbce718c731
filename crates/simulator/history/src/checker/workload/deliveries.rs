//! What a queue can promise about its deliveries: each message comes once, in order, and from a position of its own.

use std::collections::BTreeMap;

use super::anomaly;
use super::queue::{ByElement, message_in};
use crate::Value;
use crate::checker::{Anomaly, Operation};

/// The name of the anomaly of a message that was delivered twice. It has the places of two deliveries.
pub const DUPLICATE: &str = "duplicate";
/// The same for messages out of order. It has the two enqueues, and then the two deliveries, each in their order.
pub const REORDERED: &str = "reordered";
/// The same for two operations that disagree about a position.
pub const WRONG_POSITION: &str = "wrong-position";

/// No message comes out more often than it was put in.
pub(super) fn duplicate(first: &[Value], put_in: &ByElement<'_>, came_out: &ByElement<'_>) -> Option<Anomaly> {
    let mut copies: BTreeMap<&Value, usize> = put_in.iter().map(|(&message, places)| (message, places.len())).collect();
    for message in first {
        *copies.entry(message).or_default() += 1;
    }
    let surplus = came_out.iter().filter_map(|(message, places)| {
        let again = *places.get(*copies.get(message)?)?;
        Some((again, places[0], message, places.len()))
    });
    let (again, earlier, message, count) = surplus.min()?;
    let sentence = format!("{message} came out {count} times");
    Some(anomaly(DUPLICATE, "a message was delivered twice", sentence, vec![earlier, again]))
}

/// A position has only one message. If each message is delivered once, it also has only one position.
pub(super) fn wrong_position(operations: &[Operation], exactly_once: bool) -> Option<Anomaly> {
    let (mut messages, mut positions) = (BTreeMap::new(), BTreeMap::new());
    for (place, operation) in operations.iter().enumerate() {
        let (message, Some(position)) = message_in(&operation.output) else { continue };
        let (other, earlier) = *messages.entry(position).or_insert((message, place));
        if other != message {
            let sentence = format!("the position {position} had the message {other}, and also {message}");
            return Some(anomaly(WRONG_POSITION, "one position has two messages", sentence, vec![earlier, place]));
        }
        let (other, earlier) = *positions.entry(message).or_insert((position, place));
        if exactly_once && other != position {
            let sentence = format!("the message {message} had the position {other}, and also {position}");
            return Some(anomaly(WRONG_POSITION, "one message has two positions", sentence, vec![earlier, place]));
        }
    }
    None
}

/// A message that was enqueued once, and delivered.
#[derive(Clone, Copy)]
struct Journey<'a> {
    message: &'a Value,
    enqueue: usize,
    /// The places of its deliveries that began first, and that ended first.
    first_begun: usize,
    first_ended: usize,
}

/// A message is *overtaken* if one that was enqueued after its acknowledgement is delivered before any delivery of its
/// own has begun. An earlier dequeue without a result explains one such message: it may have taken that, and the queue
/// has then delivered it again.
pub(super) fn reordered(operations: &[Operation], put_in: &ByElement<'_>, came_out: &ByElement<'_>) -> Option<Anomaly> {
    let (began, ended) = (|place: usize| operations[place].invoked, |place: usize| operations[place].returned);
    let mut journeys = Vec::new();
    for (&message, places) in came_out {
        let Some(&[enqueue]) = put_in.get(message).map(Vec::as_slice) else { continue };
        let first_begun = places.iter().copied().min_by_key(|&place| began(place))?;
        let first_ended = places.iter().copied().min_by_key(|&place| ended(place))?;
        journeys.push(Journey { message, enqueue, first_begun, first_ended });
    }
    journeys.sort_by_key(|journey| began(journey.enqueue));

    // For each index: the message that was delivered first among those from there on.
    let mut fastest = journeys.clone();
    for index in (1..fastest.len()).rev() {
        if ended(fastest[index].first_ended) < ended(fastest[index - 1].first_ended) {
            fastest[index - 1] = fastest[index];
        }
    }
    let mut overtakings = Vec::new();
    for slow in &journeys {
        let Some(acknowledged) = ended(slow.enqueue) else { continue };
        let later = journeys.partition_point(|journey| began(journey.enqueue) < acknowledged);
        if let Some(fast) = fastest.get(later)
            && let Some(delivered) = ended(fast.first_ended)
            && delivered < began(slow.first_begun)
        {
            overtakings.push((delivered, slow, fast));
        }
    }
    overtakings.sort_by_key(|(delivered, ..)| *delivered);

    let mut excuses = operations.iter().filter(|it| &*it.f != "enqueue" && it.returned.is_none());
    let (_, slow, fast) =
        overtakings.into_iter().find(|(delivered, ..)| excuses.next().is_none_or(|it| it.invoked > *delivered))?;
    let (first, second) = (slow.message, fast.message);
    let sentence = format!("{first} was acknowledged before {second} was enqueued, but {second} came out first");
    let who = vec![slow.enqueue, fast.enqueue, fast.first_ended, slow.first_begun];
    Some(anomaly(REORDERED, "messages were delivered out of order", sentence, who))
}
