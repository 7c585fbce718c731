//! The values of a history: keys, arguments, results and errors.

use std::fmt::{self, Write};
use std::sync::Arc;

/// A recorded value. Two values are equal if they were written alike: no integer equals a string.
///
/// It is displayed as EDN.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Value {
    /// No value: EDN's `nil`, JSON's `null`.
    Nil,
    /// A Boolean.
    Bool(bool),
    /// A whole number.
    Int(i64),
    /// A string. Symbols and characters are strings, too, as are numbers that are not whole or do not fit into 64 bits.
    Text(Arc<str>),
    /// A keyword, without its colon.
    Keyword(Arc<str>),
    /// A vector or a list. A set is a sorted list, because it has no order of its own.
    List(Vec<Self>),
    /// A map, sorted by key: see [`Value::map`].
    Map(Vec<(Self, Self)>),
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.into())
    }
}

impl From<&serde_json::Value> for Value {
    fn from(json: &serde_json::Value) -> Self {
        use serde_json::Value as Json;
        match json {
            Json::Null => Self::Nil,
            Json::Bool(value) => Self::Bool(*value),
            Json::Number(number) => number.as_i64().map_or_else(|| number.to_string().as_str().into(), Self::Int),
            Json::String(text) => text.as_str().into(),
            Json::Array(items) => Self::List(items.iter().map(Self::from).collect()),
            Json::Object(fields) => {
                let mut entries: Vec<(Self, Self)> =
                    fields.iter().map(|(name, value)| (name.as_str().into(), value.into())).collect();
                entries.sort_by(|(one, _), (other, _)| one.cmp(other));
                Self::Map(entries)
            }
        }
    }
}

impl Value {
    /// Makes a map from its entries. They are sorted, so that maps with the same entries are equal.
    ///
    /// # Errors
    ///
    /// Returns the key that occurs twice.
    pub fn map(mut entries: Vec<(Self, Self)>) -> Result<Self, Self> {
        if !entries.is_sorted_by(|(a, _), (b, _)| a < b) {
            entries.sort_by(|(a, _), (b, _)| a.cmp(b));
            if let Some(twice) = entries.windows(2).position(|pair| pair[0].0 == pair[1].0) {
                return Err(entries.swap_remove(twice).0);
            }
        }
        Ok(Self::Map(entries))
    }

    /// The number, if this is one.
    #[must_use]
    pub const fn number(&self) -> Option<i64> {
        if let Self::Int(number) = self { Some(*number) } else { None }
    }

    /// The field of a map that has this name, as a keyword or as a string.
    pub(crate) fn field(&self, name: &str) -> Option<&Self> {
        let Self::Map(entries) = self else { return None };
        let is_called = |key: &Self| matches!(key, Self::Keyword(text) | Self::Text(text) if **text == *name);
        entries.iter().find(|(key, _)| is_called(key)).map(|(_, value)| value)
    }

    /// Whether this is the process of a client. Jepsen's faults have the process `:nemesis`.
    #[must_use]
    pub fn is_client(&self) -> bool {
        match self {
            Self::Int(_) => true,
            Self::Keyword(name) | Self::Text(name) => &**name != "nemesis",
            _ => false,
        }
    }

    /// The function, the key and the value, if this is a step of a transaction.
    pub(crate) fn step(&self) -> Option<(&str, &Self, &Self)> {
        let Self::List(parts) = self else { return None };
        let [Self::Keyword(f) | Self::Text(f), key, value] = parts.as_slice() else { return None };
        Some((f, key, value))
    }

    /// Whether this is a list of steps such as `[:r 1 nil]` or `[:append 1 2]`.
    pub(super) fn is_transaction(&self) -> bool {
        let names = ["r", "read", "w", "write", "append", "add", "take"];
        let is_step = |step: &Self| step.step().is_some_and(|(f, ..)| names.contains(&f));
        matches!(self, Self::List(steps) if !steps.is_empty() && steps.iter().all(is_step))
    }

    /// Approximate size on the heap, in bytes. Short strings are mostly shared.
    pub(crate) fn heap_bytes(&self) -> usize {
        match self {
            Self::Text(text) => text.len() + 8,
            Self::List(items) => {
                16 + items.capacity() * size_of::<Self>() + items.iter().map(Self::heap_bytes).sum::<usize>()
            }
            Self::Map(entries) => {
                let inner = entries.iter().map(|(key, value)| key.heap_bytes() + value.heap_bytes());
                16 + entries.capacity() * size_of::<[Self; 2]>() + inner.sum::<usize>()
            }
            _ => 0,
        }
    }

    /// How deeply lists and maps are nested.
    pub(super) fn depth(&self) -> usize {
        match self {
            Self::List(items) => 1 + items.iter().map(Self::depth).max().unwrap_or(0),
            Self::Map(entries) => {
                1 + entries.iter().map(|(key, value)| key.depth().max(value.depth())).max().unwrap_or(0)
            }
            _ => 0,
        }
    }

    /// A short description for messages.
    pub(super) fn description(&self) -> String {
        match self {
            Self::Nil | Self::Bool(_) | Self::Int(_) | Self::Keyword(_) => self.to_string(),
            Self::Text(text) if text.chars().count() <= 40 => self.to_string(),
            Self::Text(_) => "a long string".to_owned(),
            Self::List(_) => "a list".to_owned(),
            Self::Map(_) => "a map".to_owned(),
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nil => f.write_str("nil"),
            Self::Bool(value) => write!(f, "{value}"),
            Self::Int(value) => write!(f, "{value}"),
            Self::Text(text) => quote(f, text),
            Self::Keyword(name) => write!(f, ":{name}"),
            Self::List(items) => {
                f.write_char('[')?;
                for (n, item) in items.iter().enumerate() {
                    let gap = if n == 0 { "" } else { " " };
                    write!(f, "{gap}{item}")?;
                }
                f.write_char(']')
            }
            Self::Map(entries) => {
                f.write_char('{')?;
                for (n, (key, value)) in entries.iter().enumerate() {
                    let gap = if n == 0 { "" } else { ", " };
                    write!(f, "{gap}{key} {value}")?;
                }
                f.write_char('}')
            }
        }
    }
}

/// Writes a text as an EDN string on one line.
pub(super) fn quote(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    f.write_char('"')?;
    for c in text.chars() {
        match c {
            '"' => f.write_str("\\\"")?,
            '\\' => f.write_str("\\\\")?,
            '\n' => f.write_str("\\n")?,
            '\r' => f.write_str("\\r")?,
            '\t' => f.write_str("\\t")?,
            control if control < ' ' => write!(f, "\\u{:04x}", u32::from(control))?,
            other => f.write_char(other)?,
        }
    }
    f.write_char('"')
}

/// Whether the text is a valid name of an EDN keyword or symbol.
pub(super) fn is_name(text: &str) -> bool {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b".*+!-_?$%&=<>#/':".contains(&byte);
    let foreign = |c: char| !c.is_ascii() && !c.is_whitespace();
    !text.is_empty()
        && !text.starts_with([':', '#', '\''])
        && (text.bytes().all(plain) || text.chars().all(|c| foreign(c) || c.is_ascii() && plain(c as u8)))
}
