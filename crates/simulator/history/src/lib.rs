//! Recorded client histories: the operations invoked on a system, their results, and their order.
//!
//! The readers know no models and check nothing. They turn text into [`Event`]s, one at a time, and report malformed
//! text with its position and what was expected. Only the current event is in memory, never the whole text.
//!
//! These formats are read ([`Format`]): the EDN histories and the logs of
//! [Jepsen](https://github.com/jepsen-io/jepsen), one EDN map per line as in the fixtures of Porcupine, and JSON lines
//! and CSV for hand-written recorders. What a file does not say, such as what was there at first, is decided in
//! [`recording`].
//!
//! The module `edn` contains our own EDN reader. Of the existing crates, `edn-rs` is deprecated, and `clojure-reader`
//! takes about twice as long and rejects values that histories may contain: `##NaN`, and `\u0041` in a string.

pub mod checker;
pub mod explain;
pub mod linearizability;
pub mod operations;
mod read;
pub mod recording;
mod serial_order;
pub mod serializability;
mod value;
mod write;

#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;

pub use read::{Events, Format, ReadError, events, value};
pub use value::Value;
pub use write::{write_edn, write_jsonl};

/// What an event says about its operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// The process invoked the operation.
    Invoke,
    /// The operation took effect, and the process received the result.
    Ok,
    /// The operation failed. For most recorders this means that it certainly did not happen.
    Fail,
    /// The outcome is unknown: the operation may have taken effect, may still do so, or may never.
    Info,
}

impl Kind {
    /// All kinds.
    pub const ALL: [Self; 4] = [Self::Invoke, Self::Ok, Self::Fail, Self::Info];

    /// Its name, which is the same in every format.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Invoke => "invoke",
            Self::Ok => "ok",
            Self::Fail => "fail",
            Self::Info => "info",
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// One event of a history: an invocation or a completion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The line on which it begins, from 1.
    pub line: u64,
    /// The process that invoked the operation: a number or a name. Jepsen's faults have the process `:nemesis`.
    pub process: Value,
    /// What it says about the operation.
    pub kind: Kind,
    /// The function that is invoked, such as `read`.
    pub f: Arc<str>,
    /// The key of the object, if the recorder stores it apart from the value. A nil is read as `None`.
    pub key: Option<Value>,
    /// The argument or the result. In logs, a completion may have its error here, as in `:info :cas :timed-out`.
    pub value: Value,
    /// Why the operation failed, if recorded. A nil is read as `None`.
    pub error: Option<Value>,
    /// When it happened, in nanoseconds on the recorder's clock.
    pub time: Option<i64>,
}

/// An operation as an exported history shows it: with its argument when it is invoked, with its result when it returns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryOp {
    /// The name of its function.
    pub f: &'static str,
    /// The key that it works on, if the object has keys.
    pub key: Option<Value>,
    /// Its argument; after a reply, the result.
    pub value: Value,
    /// Why it changed nothing although it was answered: a `cas`, for example, found another value than it expected.
    pub refused: Option<Value>,
    /// Whether an operator invoked it, not a client.
    pub is_operator: bool,
}

impl HistoryOp {
    /// An operation of a client.
    #[must_use]
    pub fn new(f: &'static str, value: Value) -> Self {
        Self { f, key: None, value, refused: None, is_operator: false }
    }

    /// Sets its key.
    #[must_use]
    pub fn with_key(self, key: Value) -> Self {
        Self { key: Some(key), ..self }
    }
}
