//! Triggers that tie a fault to what an application does: the start of a test, a request, a reply or an anchor.
//!
//! A trigger is written in `after.fact`, as in `test 'test_pay': app -> db: reply INSERT INTO orders`. The test and the
//! machines are optional. Unlike a time, a trigger keeps its meaning if the tests start later or others run first.

use std::fmt;
use std::sync::Arc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;
use serde::{Deserialize, Serialize};

use super::{AfterFact, Fault, FaultEntry};
use crate::process::anchor::Anchor;

/// The text of the trigger that is reached when the test commands start.
const TEST_COMMAND: &str = "test command";

/// What a fault of an application waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trigger {
    /// The test during which events are counted. Without one, they are counted from when faults may begin.
    pub test: Option<Arc<str>>,
    /// The service or machine that sends the request, or that reaches the anchor.
    pub machine: Option<Arc<str>>,
    /// The service or machine that gets the request.
    pub callee: Option<Arc<str>>,
    /// The event.
    pub event: TriggerEvent,
}

/// The event of a [`Trigger`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TriggerEvent {
    /// The test starts, or the test commands do.
    Start,
    /// A request that matches this pattern has arrived.
    Request(Arc<str>),
    /// The reply to such a request has arrived.
    Reply(Arc<str>),
    /// A program reaches a system call or a log line.
    Anchor(Anchor),
}

/// Splits a name at its closing quote. As in SQL, two quotes stand for one.
fn split_quoted(mut text: &str) -> Option<(String, &str)> {
    let mut name = String::new();
    loop {
        let (part, rest) = text.split_once('\'')?;
        name.push_str(part);
        let Some(rest) = rest.strip_prefix('\'') else { return Some((name, rest)) };
        name.push('\'');
        text = rest;
    }
}

fn parse_event(text: &str) -> Result<Option<TriggerEvent>, String> {
    Ok(match text.split_once(' ').map(|(word, rest)| (word, rest.trim())) {
        Some((word @ ("request" | "reply"), "")) => {
            return Err(format!("the call is missing; name one, as in \"{word} POST /orders\""));
        }
        Some(("request", call)) => Some(TriggerEvent::Request(call.into())),
        Some(("reply", call)) => Some(TriggerEvent::Reply(call.into())),
        _ => Anchor::parse(text)?.map(TriggerEvent::Anchor),
    })
}

/// Splits `app: EVENT` or `app -> db: EVENT`. The name `*` stands for any machine.
fn split_machines(text: &str) -> Option<([Option<Arc<str>>; 2], &str)> {
    let (machines, event) = text.split_once(": ")?;
    let (caller, callee) = machines.split_once("->").unwrap_or((machines, "*"));
    let names = [caller.trim(), callee.trim()];
    let are_names = names.iter().all(|name| !name.is_empty() && !name.contains(' '));
    are_names.then(|| (names.map(|name| (name != "*").then(|| name.into())), event.trim_start()))
}

impl Trigger {
    /// The start of this test, or else of the test commands.
    #[must_use]
    pub const fn start_of(test: Option<Arc<str>>) -> Self {
        Self { test, machine: None, callee: None, event: TriggerEvent::Start }
    }

    /// Reads the text of `after.fact`. Returns `None` for a fact, and for an anchor without a test or a machine.
    ///
    /// # Errors
    /// The text begins like a trigger, but is not one.
    pub fn parse(text: &str) -> Result<Option<Self>, String> {
        if text == TEST_COMMAND {
            return Ok(Some(Self::start_of(None)));
        }
        if text == AfterFact::TEST_PROGRESS || Anchor::is_one(text) {
            return Ok(None);
        }
        let (mut test, mut rest) = (None, text);
        if let Some(quoted) = text.strip_prefix("test ").filter(|rest| !rest.starts_with("->")) {
            let split = quoted.strip_prefix('\'').and_then(split_quoted).filter(|(name, _)| !name.is_empty());
            let (name, after) =
                split.ok_or("expected the name of a test in single quotes, as in \"test 'test_pay'\"")?;
            test = Some(name.into());
            if after.is_empty() {
                return Ok(Some(Self::start_of(test)));
            }
            let advice = "expected a colon after the name of the test; write a quote within the name twice";
            rest = after.strip_prefix(':').ok_or(advice)?.trim_start();
        }
        let ([machine, callee], rest) = split_machines(rest).unwrap_or(([None, None], rest));
        match parse_event(rest)? {
            None if rest == text => Ok(None),
            None => Err(format!(
                "a fault cannot wait for {rest:?}; expected \"request CALL\", \"reply CALL\", or an anchor such as \
                 \"call fsync\" or \"line TEXT\""
            )),
            Some(TriggerEvent::Anchor(_)) if callee.is_some() => {
                Err("a system call or a log line has no callee; name one service, as in \"db: call fsync\"".to_owned())
            }
            Some(event) => Ok(Some(Self { test, machine, callee, event })),
        }
    }
}

/// The text that [`Trigger::parse`] reads.
impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::from_iter(self.test.as_ref().map(|name| format!("test '{}'", name.replace('\'', "''"))));
        parts.extend(match (self.machine.as_deref(), &self.callee) {
            (caller, Some(callee)) => Some(format!("{} -> {callee}", caller.unwrap_or("*"))),
            (machine, None) => machine.map(str::to_owned),
        });
        parts.extend(match &self.event {
            TriggerEvent::Start => self.test.is_none().then(|| TEST_COMMAND.to_owned()),
            TriggerEvent::Request(call) => Some(format!("request {call}")),
            TriggerEvent::Reply(call) => Some(format!("reply {call}")),
            TriggerEvent::Anchor(anchor) => Some(anchor.to_string()),
        });
        f.write_str(&parts.join(": "))
    }
}

impl FaultEntry {
    /// What it waits for in an application, unless that is a time, a fact or a plain anchor.
    #[must_use]
    pub fn trigger(&self) -> Option<Trigger> {
        Trigger::parse(&self.after.as_ref()?.fact).ok().flatten()
    }

    /// The name of the test that it is tied to.
    #[must_use]
    pub fn test(&self) -> Option<String> {
        let of_jitter = if let Fault::Jitter(jitter) = &self.kind { jitter.test.clone() } else { None };
        of_jitter.or_else(|| self.trigger()?.test).map(|name| name.to_string())
    }

    /// Whether it never begins, and only makes a run record what it waits for.
    #[must_use]
    pub fn only_records(&self) -> bool {
        self.after.as_ref().is_some_and(|after| after.nth == u64::MAX)
    }
}

/// A fault that has waited in vain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unreached {
    /// The name of its entry.
    pub id: String,
    /// What has not happened, or not often enough.
    pub missing: Missing,
}

/// What a fault has waited for in vain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Missing {
    /// The start of the test with this name.
    Test(String),
    /// A request that matches this pattern, or its reply.
    Request(String),
    /// This system call or log line, or the start of the test command.
    Anchor(String),
}

impl fmt::Display for Unreached {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = &self.id;
        match &self.missing {
            Missing::Test(name) => write!(f, "{id} waits for the test {name}, which did not start"),
            Missing::Request(call) => write!(f, "{id} waits for a request `{call}` that did not come"),
            Missing::Anchor(text) => write!(f, "{id} waits for `{text}`, which was not reached"),
        }
    }
}

/// The start of a test, a request or a reply in a recorded run.
#[derive(Clone, Debug)]
pub struct Occurrence {
    /// When it has happened.
    pub at: Time,
    /// The trigger that waits for it.
    pub trigger: Trigger,
    /// How often that trigger was reached, including this time.
    pub nth: u64,
    /// The caller and the callee of a request.
    pub nodes: Option<[NodeId; 2]>,
    /// Whether a test or a client has caused it. Health checks and polling follow the clock instead.
    pub follows_tests: bool,
}

/// What faults could have waited for in a run. It is recorded if an entry with a trigger
/// [only records](FaultEntry::only_records).
#[derive(Clone, Debug, Default)]
pub struct Occurrences {
    /// The events, in order.
    pub all: Vec<Occurrence>,
    /// For each fault at a request that has struck in a test: its name, that test, and its `nth` within that test.
    pub strikes: Vec<(String, Arc<str>, u32)>,
    /// When the faults have stopped.
    pub faults_end: Option<Time>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trigger_is_written_as_it_is_read() {
        for text in [
            "test command",
            "test 'a.py::b[it''s: request x]'",
            "test 'a': test -> db: reply SELECT a -> b: c",
            "test -> db: request data to port 80",
            "* -> db: request DEL a",
            "test: call connect :80",
            "test 'a': line error: none",
            "request GET /a: b",
        ] {
            assert_eq!(Trigger::parse(text).unwrap().unwrap().to_string(), text);
        }
        for text in ["test progress", "any repair", "request", "line db: request x", "call fsync"] {
            assert_eq!(Trigger::parse(text), Ok(None));
        }
        for text in ["test a", "test 'a", "test ''", "test 'a's'", "test 'a':", "db: x", "reply ", "a -> b: new line"] {
            assert!(Trigger::parse(text).is_err(), "{text}");
        }
    }
}
