//! A small key-value store: the service that clients use in protocols that replicate a log of commands.
//!
//! Keys are numbers, values are short texts. There are four operations: `get` reads, `put` overwrites, `append`
//! extends, `cas` (compare-and-set) overwrites only an expected value. [`Op::step`] defines the complete sequential
//! meaning of an operation. Each operation concerns one key, so a history can be checked key by key.
//!
//! **Unique values.** Every value that the workload writes contains its client and its number, so no two writes are the
//! same. A lost write is then missing by name, and a repeated one appears twice.

pub mod check;
mod machine;
mod workload;

use std::cmp::Ordering;
use std::fmt;
use std::rc::Rc;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::replicated;

pub use machine::Store;
#[doc(hidden)]
pub use workload::value_bytes;
pub use workload::{Kind, Kv, KvParams};

/// A key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct Key(pub u32);

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "k{}", self.0)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "k{}", self.0)
    }
}

impl FromStr for Key {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = text.strip_prefix('k').unwrap_or(text);
        number.parse().map(Self).map_err(|_| format!("{text:?} is not a key; keys are k0, k1, k2 and so on"))
    }
}

/// A value. Clones share its text.
#[derive(Clone, Eq, Hash, Serialize, Deserialize)]
#[expect(clippy::derived_hash_with_manual_eq, reason = "both go by the text")]
#[serde(from = "String", into = "String")]
pub struct Value(Rc<str>);

impl Value {
    /// Its text.
    #[must_use]
    #[inline]
    pub fn text(&self) -> &str {
        &self.0
    }

    /// Returns this text followed by that of `more`.
    fn extended(&self, more: &Self) -> Self {
        Self([self.text(), more.text()].concat().into())
    }
}

impl PartialEq for Value {
    /// Equal values are mostly clones.
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0) || self.0 == other.0
    }
}

impl Ord for Value {
    /// The order of the texts. Most differ in their first byte, which is seen without a call.
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let [own, theirs] = [self.0.as_bytes(), other.0.as_bytes()];
        own.first().cmp(&theirs.first()).then_with(|| own.cmp(theirs))
    }
}

impl PartialOrd for Value {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self(text.into())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self(text.into())
    }
}

impl From<Value> for String {
    fn from(value: Value) -> Self {
        value.text().to_owned()
    }
}

impl fmt::Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.text(), f)
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.text())
    }
}

/// An operation on the store.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Reads a key.
    Get(Key),
    /// Sets the value of a key.
    Put(Key, Value),
    /// Appends this text to the value of a key, or sets it if the key has none.
    Append(Key, Value),
    /// Sets the value of a key to `new` if it is `old`.
    Cas {
        /// The key.
        key: Key,
        /// The expected value.
        old: Value,
        /// The new value.
        new: Value,
    },
}

/// No workload of the store draws this key.
const CARRIER: Key = Key(u32::MAX);

impl Op {
    /// Carries an operation that the store does not have, as text. It is no variant, since clients match on all of
    /// them.
    #[doc(hidden)]
    #[must_use]
    pub fn carrying(text: String) -> Self {
        Self::Put(CARRIER, text.into())
    }

    /// The operation that it carries.
    #[doc(hidden)]
    #[must_use]
    pub fn carried(&self) -> Option<&str> {
        if let Self::Put(CARRIER, text) = self { Some(text.text()) } else { None }
    }

    /// The key that it concerns.
    #[must_use]
    pub const fn key(&self) -> Key {
        match *self {
            Self::Get(key) | Self::Put(key, _) | Self::Append(key, _) | Self::Cas { key, .. } => key,
        }
    }

    /// The name of its kind.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Get(_) => "get",
            Self::Put(..) => "put",
            Self::Append(..) => "append",
            Self::Cas { .. } => "cas",
        }
    }

    /// Whether it has no effect on the store.
    #[must_use]
    pub const fn is_read(&self) -> bool {
        matches!(self, Self::Get(_))
    }

    /// Applies the operation to the value of its key and returns the answer. The properties have a model of their own.
    #[inline(always)]
    pub fn step(&self, held: &mut Option<Value>) -> Answer {
        match self {
            Self::Get(_) => Answer::Value(held.clone()),
            Self::Put(_, value) => {
                *held = Some(value.clone());
                Answer::Done
            }
            Self::Append(_, more) => {
                let whole = held.as_ref().map_or_else(|| more.clone(), |value| value.extended(more));
                let length = whole.text().len() as u64;
                *held = Some(whole);
                Answer::Length(length)
            }
            Self::Cas { old, .. } if held.as_ref() != Some(old) => Answer::Differs(held.clone()),
            Self::Cas { new, .. } => {
                *held = Some(new.clone());
                Answer::Swapped
            }
        }
    }
}

impl fmt::Debug for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Put(CARRIER, text) => f.write_str(text.text()),
            Self::Get(key) => f.debug_tuple("Get").field(key).finish(),
            Self::Put(key, value) => f.debug_tuple("Put").field(key).field(value).finish(),
            Self::Append(key, value) => f.debug_tuple("Append").field(key).field(value).finish(),
            Self::Cas { key, old, new } => {
                f.debug_struct("Cas").field("key", key).field("old", old).field("new", new).finish()
            }
        }
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Get(key) => write!(f, "get {key}"),
            Self::Put(key, value) => write!(f, "put {key} {value}"),
            Self::Append(key, value) => write!(f, "append {key} {value}"),
            Self::Cas { key, old, new } => write!(f, "cas {key} {old} {new}"),
        }
    }
}

/// The result of an operation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Answer {
    /// `get`: the value of the key.
    Value(Option<Value>),
    /// `put`: done.
    #[default]
    Done,
    /// `append`: the new length of the value, in bytes.
    Length(u64),
    /// `cas`: the key had the expected value and was changed.
    Swapped,
    /// `cas`: the key had this value instead and was not changed.
    Differs(Option<Value>),
    /// `cas`: the key did not have the expected value and was not changed. The store does not say which value it had.
    Mismatch,
}

/// The store and the sessions of its clients.
pub type ReplicatedStore = replicated::Replicated<Store>;

/// The reply to a client.
pub type Reply = replicated::Reply<Answer>;
