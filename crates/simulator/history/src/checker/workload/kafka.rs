//! Logs with offsets, judged as Maelstrom does. A send is `[[:send KEY MESSAGE]]` and returns `[[:send KEY [OFFSET
//! MESSAGE]]]`; a poll returns `[[:poll {KEY [[OFFSET MESSAGE] …]}]]`.
//!
//! Offsets may have gaps, polls may be late, and the sends of different clients may interleave in any way. A client may
//! begin anywhere in a log that is newly assigned to it, and at any time if logs are subscribed to. A confirmed message
//! that no poll has is wrong only if a later one was polled, or if its log was assigned and polled after all sends.

use std::collections::{BTreeMap, BTreeSet};

use super::{anomaly, refuse};
use crate::checker::{Anomaly, Operation};
use crate::{ReadError, Value};

/// A message that was sent or polled.
#[derive(Clone, Copy)]
struct Message<'a> {
    place: usize,
    key: &'a Value,
    offset: Option<i64>,
    value: &'a Value,
}

#[derive(Default)]
struct Log<'a> {
    /// The first message that was seen at each offset.
    by_offset: BTreeMap<i64, Message<'a>>,
    offsets: BTreeMap<&'a Value, Message<'a>>,
    polled: BTreeSet<&'a Value>,
    last_polled: Option<(i64, usize)>,
}

struct Checker<'a> {
    operations: &'a [Operation],
    sends: Vec<Message<'a>>,
    polls: Vec<Message<'a>>,
    logs: BTreeMap<&'a Value, Log<'a>>,
    found: BTreeMap<&'static str, Anomaly>,
}

pub(super) fn kafka(operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    let (sends, polls, logs, found) = Default::default();
    let mut checker = Checker { operations, sends, polls, logs, found };
    for (place, operation) in operations.iter().enumerate() {
        let expected = "[[:send KEY [OFFSET MESSAGE]]] or [[:poll {KEY [[OFFSET MESSAGE] …]}]]";
        if ["send", "poll", "txn"].contains(&&*operation.f) && checker.read(place).is_none() {
            return Err(refuse(operation, expected));
        }
    }
    checker.check_offsets();
    checker.check_sends();
    for is_poll in [false, true] {
        checker.check_progress(is_poll);
    }
    Ok(checker.found.into_values().collect())
}

fn list(value: &Value) -> Option<&[Value]> {
    if let Value::List(items) = value { Some(items) } else { None }
}

impl<'a> Checker<'a> {
    fn read(&mut self, place: usize) -> Option<()> {
        let operation = &self.operations[place];
        let is_answered = operation.returned.is_some();
        let message = |key, pair: &'a Value| match list(pair)? {
            [offset, value] => Some(Message { place, key, offset: offset.number(), value }),
            _ => None,
        };
        for step in list(if is_answered { &operation.output } else { &operation.input })? {
            let [Value::Keyword(f) | Value::Text(f), rest @ ..] = list(step)? else { return None };
            match (&**f, rest) {
                ("send", [key, pair]) if is_answered => self.sends.push(message(key, pair)?),
                ("send", [key, value]) => self.sends.push(Message { place, key, offset: None, value }),
                ("poll", [Value::Map(logs)]) if is_answered => {
                    for (key, pairs) in logs {
                        for pair in list(pairs)? {
                            self.polls.push(message(key, pair)?);
                        }
                    }
                }
                ("poll", [] | [Value::Nil | Value::Map(_)]) => {}
                _ => return None,
            }
        }
        Some(())
    }

    fn report(&mut self, name: &'static str, about: &'static str, sentence: String, who: &[usize]) {
        let mut who = who.to_vec();
        who.dedup();
        self.found.entry(name).or_insert_with(|| anomaly(name, about, sentence, who));
    }

    /// Each offset has one message, and each message one offset.
    fn check_offsets(&mut self) {
        for message in [self.sends.clone(), self.polls.clone()].concat() {
            let Message { place, key, offset: Some(offset), value } = message else { continue };
            let log = self.logs.entry(key).or_default();
            let (there, same) =
                (*log.by_offset.entry(offset).or_insert(message), *log.offsets.entry(value).or_insert(message));
            if there.value != value {
                let sentence = format!("offset {offset} of {key} has {} and {value}", there.value);
                self.report("inconsistent-offsets", "one offset has two messages", sentence, &[there.place, place]);
            }
            if let Some(other) = same.offset.filter(|&other| other != offset) {
                let sentence = format!("{value} is at the offsets {other} and {offset} of {key}");
                self.report("duplicate", "a message is in its log twice", sentence, &[same.place, place]);
            }
        }
        for message in &self.polls {
            let log = self.logs.entry(message.key).or_default();
            log.polled.insert(message.value);
            log.last_polled = log.last_polled.max(message.offset.map(|offset| (offset, message.place)));
        }
    }

    /// The logs that a client was assigned after all sends, and has polled since, each with that poll.
    fn read_at_the_end(&self) -> BTreeMap<&'a Value, usize> {
        let sends = self.sends.iter().map(|send| &self.operations[send.place]);
        let end = sends.map(|send| send.returned.unwrap_or(send.invoked)).max().unwrap_or(0);
        let (mut assigned, mut read) = (BTreeMap::new(), BTreeMap::new());
        for (place, operation) in self.operations.iter().enumerate() {
            match &*operation.f {
                _ if operation.invoked < end || operation.returned.is_none() => {}
                "assign" => _ = assigned.insert(&operation.process, list(&operation.input).unwrap_or_default()),
                "poll" => {
                    read.extend(assigned.remove(&operation.process).into_iter().flatten().map(|key| (key, place)));
                }
                _ => {}
            }
        }
        read
    }

    /// What has failed is not polled, and what was confirmed is.
    fn check_sends(&mut self) {
        let at_the_end = self.read_at_the_end();
        for Message { place, key, offset, value } in self.sends.clone() {
            let operation = &self.operations[place];
            let log = self.logs.entry(key).or_default();
            let (is_polled, last) = (log.polled.contains(value), log.last_polled);
            let later = last.filter(|&(last, _)| offset.is_some_and(|offset| offset <= last));
            if operation.has_failed && is_polled {
                let poll = log.offsets.get(value).map_or(place, |poll| poll.place);
                let sentence = format!("{value} was polled from {key}, and only a failed send had it");
                self.report(
                    "G1a",
                    "aborted read: a message was polled whose send had failed",
                    sentence,
                    &[place, poll],
                );
            }
            if operation.returned.is_none() || is_polled {
                continue;
            }
            if let Some((last, poll)) = later {
                let sentence = format!("no poll has {value} of {key}, though one reached offset {last}");
                self.report("lost-write", "a confirmed message is missing from its log", sentence, &[place, poll]);
            } else if let Some(&poll) = at_the_end.get(key) {
                let sentence = format!("no poll has {value} of {key}, not even those at the end");
                self.report("unseen", "a confirmed message was never delivered", sentence, &[place, poll]);
            }
        }
    }

    /// The sends of a client go forward in each log, and so do its polls, without a gap.
    fn check_progress(&mut self, is_poll: bool) {
        let messages = if is_poll { self.polls.clone() } else { self.sends.clone() };
        let mut messages = messages.into_iter().peekable();
        let is_subscribed = self.operations.iter().any(|operation| &*operation.f == "subscribe");
        let mut latest: BTreeMap<&Value, BTreeMap<&Value, Message<'a>>> = BTreeMap::new();
        for (place, operation) in self.operations.iter().enumerate() {
            let latest = latest.entry(&operation.process).or_default();
            if matches!(&*operation.f, "assign" | "subscribe") && !operation.has_failed {
                latest.retain(|key, _| list(&operation.input).is_some_and(|keys| keys.contains(key)));
            }
            while let Some(message) = messages.next_if(|message| message.place == place) {
                let before = message.offset.and_then(|_| latest.insert(message.key, message));
                if let Some(before) = before.filter(|before| !is_poll || !is_subscribed || before.place == place) {
                    self.check_step(is_poll, before, message);
                }
            }
        }
    }

    fn check_step(&mut self, is_poll: bool, before: Message<'a>, message: Message<'a>) {
        let (Some(from), Some(to), key) = (before.offset, message.offset, message.key) else { return };
        let (is_internal, who) = (usize::from(before.place == message.place), [before.place, message.place]);
        if to <= from {
            let names = if is_poll {
                ["nonmonotonic-poll", "int-nonmonotonic-poll"]
            } else {
                ["nonmonotonic-send", "int-nonmonotonic-send"]
            };
            let sentence = format!("in {key}, a client got offset {to} after {from}");
            self.report(names[is_internal], "the offsets of a client did not go forward", sentence, &who);
        } else if let Some((skipped, _)) = self.logs[key].by_offset.range(from + 1..to).next().filter(|_| is_poll) {
            let sentence = format!("in {key}, a client got offset {to} after {from}, without {skipped}");
            self.report(["poll-skip", "int-poll-skip"][is_internal], "a client missed a message", sentence, &who);
        }
    }
}
