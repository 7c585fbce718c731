//! The total queue: what was put in comes out.
//!
//! A drain returns what is left. So a message is *missing* if its enqueue was acknowledged before a successful drain
//! began, and it never came out. A dequeue with an unknown outcome may have taken one such message, and a drain with an
//! unknown outcome all of them. Any further missing message is lost.

use std::collections::BTreeMap;

use seedstorm_base::digits::plural;

use super::{Promises, anomaly, answered, by_key, deliveries, refuse};
use crate::checker::{Anomaly, Initial, Operation};
use crate::{ReadError, Value};

/// The name of the anomaly of a message that was never enqueued.
pub const UNEXPECTED: &str = "unexpected";
/// How many missing messages an anomaly names.
const SHOWN: usize = 5;

/// Why a history without an anomaly may hide a loss, or that it has no drain.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Caveat {
    /// What has happened, a colon, and the details.
    pub text: String,
    /// Whether acknowledged messages never came out.
    pub may_hide_loss: bool,
    /// Whether the loss of all messages would have been no anomaly either, so that the history has no verdict.
    pub is_vacuous: bool,
}

/// The operations by element.
pub(super) type ByElement<'a> = BTreeMap<&'a Value, Vec<usize>>;

/// The message in the result of an operation, and its position in the queue if the result has that too.
#[must_use]
pub fn message_in(result: &Value) -> (&Value, Option<&Value>) {
    match (result, result.field("message"), result.field("position")) {
        (Value::Map(fields), Some(message), Some(position)) if fields.len() == 2 => (message, Some(position)),
        _ => (result, None),
    }
}

/// The acknowledged messages that a drained queue has not delivered.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Loss {
    /// The places of their enqueues, in the order of the acknowledgements.
    pub enqueues: Vec<usize>,
    /// The number of dequeues with an unknown outcome, each of which may have taken one.
    pub excuses: usize,
    /// The place of the drain.
    pub drain: usize,
}

/// The loss that the history of one queue proves, if that was empty at first.
///
/// # Errors
/// A drain has not returned a list.
pub fn lost_messages(operations: &[Operation]) -> Result<Option<Loss>, ReadError> {
    let balance = Balance::of(&[], operations, &came_out(operations)?);
    Ok(balance.proof().map(|drain| {
        let enqueues = balance.undelivered[..drain.missing].iter().filter_map(|it| Some(it.enqueue?.1)).collect();
        Loss { enqueues, excuses: balance.excuses, drain: drain.place }
    }))
}

fn put_in(operations: &[Operation]) -> ByElement<'_> {
    let mut all = ByElement::new();
    for (place, enqueue) in operations.iter().enumerate().filter(|(_, it)| &*it.f == "enqueue" && !it.has_failed) {
        all.entry(&enqueue.input).or_default().push(place);
    }
    all
}

fn came_out(operations: &[Operation]) -> Result<ByElement<'_>, ReadError> {
    let mut all = ByElement::new();
    for (place, dequeue) in answered(operations, "dequeue").filter(|(_, dequeue)| dequeue.output != Value::Nil) {
        all.entry(message_in(&dequeue.output).0).or_default().push(place);
    }
    for (place, drain) in answered(operations, "drain") {
        let Value::List(rest) = &drain.output else { return Err(refuse(drain, "the elements that were left")) };
        rest.iter().for_each(|element| all.entry(element).or_default().push(place));
    }
    Ok(all)
}

/// A message that was certainly in the queue.
#[derive(Clone, Copy)]
struct Message<'a> {
    element: &'a Value,
    /// The index of the event that acknowledged it, and the place of its enqueue. `None` if it was there at first.
    enqueue: Option<(u64, usize)>,
}

/// How many of these messages, which are in the order of their acknowledgements, were in the queue before an event.
fn count_before(messages: &[Message<'_>], event: u64) -> usize {
    messages.partition_point(|message| message.enqueue.is_none_or(|(acknowledged, _)| acknowledged < event))
}

/// What a successful drain shows.
struct Drain {
    place: usize,
    /// The number of messages that were acknowledged before it began, and of those that never came out.
    acknowledged: usize,
    missing: usize,
}

/// What went into one queue, and what did not come out.
struct Balance<'a> {
    acknowledged: usize,
    /// The acknowledged messages that never came out, in the order of their acknowledgements.
    undelivered: Vec<Message<'a>>,
    drains: Vec<Drain>,
    /// The number of dequeues with an unknown outcome.
    excuses: usize,
    has_unknown_drain: bool,
}

impl<'a> Balance<'a> {
    fn of(first: &'a [Value], operations: &'a [Operation], found: &ByElement<'_>) -> Self {
        let mut messages: Vec<Message<'a>> = first.iter().map(|element| Message { element, enqueue: None }).collect();
        for (place, enqueue) in answered(operations, "enqueue") {
            messages.push(Message { element: &enqueue.input, enqueue: enqueue.returned.map(|at| (at, place)) });
        }
        messages.sort_by_key(|message| message.enqueue);

        // Of equal messages, the earliest count as delivered.
        let mut deliveries: BTreeMap<&Value, usize> = found.iter().map(|(&it, places)| (it, places.len())).collect();
        let mut undelivered = Vec::new();
        for message in &messages {
            match deliveries.get_mut(message.element) {
                Some(left) if *left > 0 => *left -= 1,
                _ => undelivered.push(*message),
            }
        }

        let count_unknown =
            |f: &str| operations.iter().filter(|it| &*it.f == f && it.returned.is_none() && !it.has_failed).count();
        let mut drains = Vec::new();
        for (place, drain) in answered(operations, "drain") {
            let [acknowledged, missing] = [&messages, &undelivered].map(|all| count_before(all, drain.invoked));
            drains.push(Drain { place, acknowledged, missing });
        }
        let (excuses, has_unknown_drain) = (count_unknown("dequeue"), count_unknown("drain") > 0);
        Self { acknowledged: messages.len(), undelivered, drains, excuses, has_unknown_drain }
    }

    /// Whether the absence of this many messages proves a loss.
    const fn proves_loss_of(&self, messages: usize) -> bool {
        !self.has_unknown_drain && messages > self.excuses
    }

    /// The last drain that proves a loss.
    fn proof(&self) -> Option<&Drain> {
        self.drains.iter().rfind(|drain| self.proves_loss_of(drain.missing))
    }

    fn loss(&self) -> Option<Anomaly> {
        let drain = self.proof()?;
        let mut missing = self.undelivered[..drain.missing].to_vec();
        missing.sort_by_key(|message| message.element);
        // With excuses, no single message is lost for certain.
        missing.truncate(if self.excuses == 0 { 1 } else { SHOWN });
        let names = missing.iter().map(|message| message.element.to_string()).collect::<Vec<_>>().join(", ");
        let sentence = if self.excuses == 0 {
            format!("{names} was put in, and the drained queue did not have it")
        } else {
            format!(
                "{} acknowledged messages never came out ({names}{}), and {} with an unknown outcome can have taken \
                 only {}, so the queue has lost at least {}",
                drain.missing,
                if drain.missing > SHOWN { ", …" } else { "" },
                plural(self.excuses as u64, "dequeue"),
                self.excuses,
                drain.missing - self.excuses,
            )
        };
        let enqueues = missing.iter().filter_map(|message| message.enqueue).map(|(_, place)| place);
        Some(anomaly("lost", "a confirmed element never came out", sentence, enqueues.chain([drain.place]).collect()))
    }

    /// Whether all messages came out, or a drain could have proved a loss.
    fn is_judged(&self) -> bool {
        let has_delivered_all = self.acknowledged > 0 && self.undelivered.is_empty();
        has_delivered_all || self.drains.iter().any(|drain| self.proves_loss_of(drain.acknowledged))
    }

    /// Says why the undelivered messages are not called lost, or that no drain succeeded.
    fn caveat(&self) -> Option<String> {
        let (undelivered, all) = (self.undelivered.len(), plural(self.acknowledged as u64, "acknowledged message"));
        let counts = format!("{undelivered} of {all} never came out");
        let Some(drain) = self.drains.last() else {
            return Some(format!("no drain succeeded: {counts}"));
        };
        if undelivered == 0 {
            return None;
        }
        Some(if drain.missing == 0 {
            format!("no drain followed the last enqueues: {counts}, and may still be in the queue")
        } else if self.has_unknown_drain {
            format!("a drain with an unknown outcome may hide a loss: {counts}, and it may have taken any number")
        } else {
            let dequeues = plural(self.excuses as u64, "such dequeue");
            format!(
                "dequeues with an unknown outcome may hide a loss: {counts}, and {dequeues} may have taken one each"
            )
        })
    }
}

/// The caveat of a history without anomalies. Of several queues, it describes one, preferably with missing messages.
pub(super) fn caveat(initial: &Initial, operations: &[Operation]) -> Result<Option<Caveat>, ReadError> {
    let (mut caveats, mut is_any_judged) = (Vec::new(), false);
    for (_, of_key) in by_key(operations) {
        let key = of_key.first().and_then(|operation| operation.key.as_ref());
        let balance = Balance::of(initial.elements(key)?, &of_key, &came_out(&of_key)?);
        is_any_judged |= balance.is_judged();
        if let Some(text) = balance.caveat() {
            let text = key.map_or_else(|| text.clone(), |key| format!("{text} (key {key})"));
            caveats.push((text, !balance.undelivered.is_empty()));
        }
    }
    if !is_any_judged && caveats.is_empty() {
        caveats.push(("no enqueue was acknowledged: nothing could be lost".to_owned(), false));
    }
    let worst = caveats.into_iter().min_by_key(|(_, may_hide_loss)| !may_hide_loss);
    Ok(worst.map(|(text, may_hide_loss)| Caveat { text, may_hide_loss, is_vacuous: !is_any_judged }))
}

/// What a history shows that has no anomaly, and in which all acknowledged messages came out.
pub(super) fn promise(operations: &[Operation]) -> &'static str {
    let wanted = put_in(operations);
    let is_double = |(element, places): (&&Value, &Vec<usize>)| wanted.get(element).map_or(0, Vec::len) < places.len();
    if came_out(operations).is_ok_and(|all| all.iter().any(is_double)) {
        "nothing was lost, though something came out twice, which at-least-once delivery allows"
    } else {
        "nothing was lost, and nothing came out twice"
    }
}

/// What comes out was put in, and after a drain, no more is missing than unknown outcomes explain.
pub(super) fn total_queue(
    promises: Promises,
    first: &[Value],
    operations: &[Operation],
) -> Result<Vec<Anomaly>, ReadError> {
    let (mut wanted, found) = (put_in(operations), came_out(operations)?);
    first.iter().for_each(|element| _ = wanted.entry(element).or_default());
    let mut anomalies = Vec::new();
    if let Some((element, places)) = found.iter().find(|(element, _)| !wanted.contains_key(*element)) {
        let sentence = format!("{element} came out of the queue, but was never put in");
        anomalies.push(anomaly(UNEXPECTED, "an element came from nowhere", sentence, vec![places[0]]));
    }
    anomalies.extend(Balance::of(first, operations, &found).loss());
    anomalies.extend(deliveries::wrong_position(operations, promises.exactly_once));
    if promises.exactly_once {
        anomalies.extend(deliveries::duplicate(first, &wanted, &found));
    }
    if promises.ordered {
        anomalies.extend(deliveries::reordered(operations, &wanted, &found));
    }
    Ok(anomalies)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::{FailMeaning, Workload, pair};
    use crate::events;

    /// Operations that follow each other. `+1` enqueues, `-1` dequeues, and `[1,2]` drains. `-?` and `[?` have an
    /// unknown outcome, and `-!` has failed. `a:` before an operation is its key.
    fn history(words: &str) -> Vec<Operation> {
        let mut text = String::new();
        for (process, word) in words.split(' ').enumerate() {
            let (key, word) =
                word.split_once(':').map_or((String::new(), word), |(it, rest)| (format!(":key {it}"), rest));
            let (f, input, output) = match word.split_at(1) {
                ("+", element) => ("enqueue", element, element),
                ("-", element) => ("dequeue", "nil", element),
                (_, "?") => ("drain", "nil", "?"),
                _ => ("drain", "nil", word),
            };
            let (end, output) = match output {
                "?" => ("info", "nil"),
                "!" => ("fail", "nil"),
                _ => ("ok", output),
            };
            for (kind, value) in [("invoke", input), (end, output)] {
                text += &format!("{{:process {process} :type :{kind} :f :{f} :value {value} {key}}}\n");
            }
        }
        pair(events(text.as_bytes(), None), FailMeaning::Marked).unwrap()
    }

    fn verdict(words: &str) -> String {
        let operations = history(words);
        if let Some(anomaly) = Workload::TotalQueue.check(&operations).unwrap().first() {
            return format!("{}: {}", anomaly.name, anomaly.sentences[0]);
        }
        match caveat(&Initial::default(), &operations).unwrap() {
            None => "holds".to_owned(),
            Some(it) => format!("{}: {}", if it.is_vacuous { "vacuous" } else { "holds" }, it.text),
        }
    }

    #[track_caller]
    fn assert_verdicts(cases: &[(&str, &str)]) {
        for (words, expected) in cases {
            assert!(verdict(words).starts_with(expected), "{words}: {}", verdict(words));
        }
    }

    #[test]
    fn a_dequeue_with_an_unknown_outcome_excuses_one_message() {
        assert_eq!(
            verdict("-? +1 +2 +3 +4 [4]"),
            "lost: 3 acknowledged messages never came out (1, 2, 3), and 1 dequeue with an unknown outcome can have \
             taken only 1, so the queue has lost at least 2"
        );
        assert_verdicts(&[
            ("+1 +2 +3 -? -? [3]", "holds: dequeues with an unknown outcome may hide a loss: 2 of 3"),
            ("+1 +2 +3 -? -! [3]", "lost"),
            ("+1 +1 +1 -? [1]", "lost"),
            ("+1 +2 [2]", "lost: 1 was put in"),
            ("+1 +2 [2] -?", "holds: dequeues with an unknown outcome"),
            ("+1 +2 -? -? []", "vacuous: dequeues with an unknown outcome"),
        ]);
        assert_eq!(verdict("+1 -? -? [1]"), "holds");
    }

    #[test]
    fn only_a_drain_shows_a_loss() {
        assert_verdicts(&[
            ("+1 +2 -1", "vacuous: no drain succeeded: 1 of 2"),
            ("+1 +2 -1 [?", "vacuous: no drain succeeded"),
            ("+1 +2 -1 -2", "holds: no drain succeeded: 0 of 2"),
            ("+1 +2 [? []", "vacuous: a drain with an unknown outcome"),
            ("+1 [] [?", "vacuous: a drain with an unknown outcome"),
            ("[]", "vacuous: no enqueue was acknowledged"),
            ("[] +1", "vacuous: no drain followed"),
            ("+1 [1] +2", "holds: no drain followed"),
        ]);
    }

    #[test]
    fn each_queue_has_its_own_excuses() {
        assert_verdicts(&[
            ("1:+1 2:-? 1:[] 2:[]", "lost: key 1"),
            ("1:+1 2:+2 1:[1]", "holds: no drain succeeded: 1 of 1 acknowledged message never came out (key 2)"),
            ("1:+1 2:[]", "vacuous"),
        ]);
    }
}
