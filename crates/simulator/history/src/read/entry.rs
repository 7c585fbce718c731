//! An event with all that its file says about its place among the others, and other names for its fields.

use super::moment::Moment;
use crate::{Event, Kind, Value};

/// An event as it was read.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) event: Event,
    /// Its number among the events of its file.
    pub(crate) place: u32,
    /// Jepsen's `:index`.
    pub(crate) index: Option<i64>,
    pub(crate) moment: Option<Moment>,
    /// Whether its time is not a whole number.
    pub(crate) has_fraction: bool,
    /// Whether it has no time, but a field that may be meant as one.
    pub(crate) has_odd_time: bool,
    /// Jepsen's `:final?`: it is a read after all faults have ended.
    pub(crate) is_final: bool,
    /// Whether it names no process.
    pub(crate) is_anonymous: bool,
    /// Whether its line has both the invocation and the completion.
    pub(crate) shares_line: bool,
}

impl Entry {
    pub(crate) const fn new(event: Event) -> Self {
        let (has_fraction, is_final, is_anonymous, shares_line) = (false, false, false, false);
        Self {
            event,
            place: 0,
            index: None,
            moment: None,
            has_fraction,
            has_odd_time: false,
            is_final,
            is_anonymous,
            shares_line,
        }
    }

    pub(super) fn set_time(&mut self, time: Option<(Moment, bool)>) {
        self.moment = time.map(|(moment, _)| moment);
        self.has_fraction = time.is_some_and(|(_, has_fraction)| has_fraction);
        self.event.time = self.moment.map(|moment| moment.nanoseconds(self.has_fraction));
    }
}

/// What a line has: an event and, if it may be a whole operation, the two events of that or why it is none.
#[derive(Debug)]
pub(super) struct Item {
    pub(super) entry: Entry,
    pub(super) whole: Option<Result<Box<[Entry; 2]>, String>>,
}

impl From<Event> for Item {
    fn from(event: Event) -> Self {
        Self { entry: Entry::new(event), whole: None }
    }
}

/// A field that only some recorders write. Those that stand for a usual field count only if that is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extra {
    Index,
    Final,
    Process,
    Type,
    F,
    Time,
    Start,
    End,
    Duration,
    Success,
    Input,
    Output,
}

impl Extra {
    /// Capitals, `_` and `-` make no difference.
    pub(super) fn named(name: &str) -> Option<Self> {
        let mut plain = [0; 12];
        let mut length = 0;
        for byte in name.bytes().filter(|byte| !b"_- ".contains(byte)) {
            *plain.get_mut(length)? = byte.to_ascii_lowercase();
            length += 1;
        }
        Some(match &plain[..length] {
            b"index" => Self::Index,
            b"final?" | b"final" => Self::Final,
            b"process" | b"client" | b"clientid" | b"thread" | b"threadid" | b"worker" | b"session" => Self::Process,
            b"type" | b"status" | b"outcome" => Self::Type,
            b"f" | b"op" | b"operation" | b"function" => Self::F,
            b"time" | b"timestamp" | b"ts" => Self::Time,
            b"start" | b"starttime" | b"begin" | b"call" | b"calltime" | b"invoked" | b"invoketime" => Self::Start,
            b"end" | b"endtime" | b"finish" | b"stop" | b"return" | b"returntime" | b"returned" | b"completed" => {
                Self::End
            }
            b"duration" | b"latency" | b"elapsed" => Self::Duration,
            b"ok" | b"success" => Self::Success,
            b"input" | b"argument" => Self::Input,
            b"output" | b"result" => Self::Output,
            _ => return None,
        })
    }
}

/// What a status says.
pub(super) fn kind_of_status(status: &Value) -> Option<Kind> {
    let (Value::Keyword(word) | Value::Text(word)) = status else { return None };
    Some(match &*word.to_ascii_lowercase() {
        "invoke" | "call" => Kind::Invoke,
        "ok" | "success" | "return" => Kind::Ok,
        "fail" | "failed" => Kind::Fail,
        "info" | "unknown" | "timeout" | "error" => Kind::Info,
        _ => return None,
    })
}
