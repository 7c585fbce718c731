//! A YAML document as a tree whose nodes remember their position, and its conversion to JSON.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::{Number, Value};

use crate::place::{Error, Place, Places, child_key};

/// What a node costs in memory besides its text.
pub const NODE_BYTES: usize = 128;

/// Environment variables by name.
pub type Variables = BTreeMap<String, String>;

/// The file that a node comes from. Nodes keep it through merges, so that paths and variables resolve correctly.
#[derive(Default)]
pub struct Origin {
    pub file: String,
    /// The directory that paths in the file start from, relative to the project's directory.
    pub base: String,
    pub variables: Rc<Variables>,
}

/// How a scalar was written, which decides whether it can be anything but a string.
#[derive(Clone, Copy, PartialEq)]
pub enum Style {
    Plain,
    Quoted,
    /// It was plain, and variables have been substituted in it.
    Substituted,
    /// Substitution failed and reported an error, so further errors about this value are left out.
    Failed,
}

/// Compose's tags for merging.
#[derive(Clone, Copy, PartialEq)]
pub enum Tag {
    None,
    Reset,
    Override,
}

#[derive(Clone)]
pub enum Kind {
    Scalar(String, Style),
    List(Vec<Node>),
    Map(BTreeMap<String, Node>),
}

/// A value. In a mapping, its position is that of its key.
#[derive(Clone)]
pub struct Node {
    pub kind: Kind,
    pub tag: Tag,
    pub origin: Rc<Origin>,
    pub line: usize,
    pub column: usize,
}

impl Node {
    /// Returns another node at the same position.
    pub fn with(&self, kind: Kind) -> Self {
        Self { kind, tag: Tag::None, origin: self.origin.clone(), line: self.line, column: self.column }
    }

    pub fn with_text(&self, text: &str) -> Self {
        self.with(Kind::Scalar(text.to_owned(), Style::Quoted))
    }

    pub fn with_null(&self) -> Self {
        self.with(Kind::Scalar(String::new(), Style::Plain))
    }

    pub fn place(&self) -> Place {
        Place { file: self.origin.file.clone(), line: self.line, column: self.column }
    }

    pub fn error(&self, key: &str, message: String) -> Error {
        Error { place: self.place(), key: key.to_owned(), message }
    }

    pub fn is_null(&self) -> bool {
        matches!(&self.kind, Kind::Scalar(text, Style::Plain) if is_null(text))
    }

    /// Returns the text of a scalar that is not null.
    pub fn text(&self) -> Option<&str> {
        match &self.kind {
            Kind::Scalar(text, _) if !self.is_null() => Some(text),
            _ => None,
        }
    }

    pub fn get(&self, name: &str) -> Option<&Self> {
        if let Kind::Map(entries) = &self.kind { entries.get(name) } else { None }
    }

    pub fn entries_mut(&mut self) -> Option<&mut BTreeMap<String, Self>> {
        if let Kind::Map(entries) = &mut self.kind { Some(entries) } else { None }
    }

    /// Returns the bytes of a copy under a key path of `key_bytes`, with its keys in [`Places`], and its depth.
    pub fn measure(&self, key_bytes: usize) -> (usize, usize) {
        let (mut bytes, mut depth) = (NODE_BYTES + key_bytes, 0);
        let mut add = |child: &Self, name_bytes: usize| {
            let (child_bytes, child_depth) = child.measure(key_bytes + name_bytes + 1);
            bytes = bytes.saturating_add(child_bytes);
            depth = depth.max(child_depth + 1);
        };
        match &self.kind {
            Kind::Scalar(text, _) => bytes += text.len(),
            Kind::List(items) => items.iter().for_each(|item| add(item, 2)),
            Kind::Map(entries) => entries.iter().for_each(|(name, value)| add(value, name.len())),
        }
        (bytes, depth)
    }

    /// Records the position of this node and of all nodes below it.
    pub fn record(&self, key: String, places: &mut Places) {
        match &self.kind {
            Kind::Scalar(..) => {}
            Kind::List(items) => {
                for (index, item) in items.iter().enumerate() {
                    item.record(format!("{key}[{index}]"), places);
                }
            }
            Kind::Map(entries) => entries.iter().for_each(|(name, value)| value.record(child_key(&key, name), places)),
        }
        let place = if key.is_empty() { Place { line: 0, column: 0, ..self.place() } } else { self.place() };
        places.insert(key, place);
    }

    /// Converts the node, and gives plain scalars their types by the core schema of YAML 1.2.
    pub fn to_json(&self, key: &str) -> Result<Value, Error> {
        if self.tag != Tag::None {
            return Err(self.error(key, "!reset and !override work only in Compose files; remove the tag".to_owned()));
        }
        Ok(match &self.kind {
            Kind::Scalar(text, Style::Quoted) => Value::String(text.clone()),
            Kind::Scalar(text, _) => typed(text).ok_or_else(|| {
                self.error(key, "expected a finite number that fits in 64 bits; quote it if it is a string".to_owned())
            })?,
            Kind::List(items) => {
                let mut list = Vec::new();
                for (index, item) in items.iter().enumerate() {
                    list.push(item.to_json(&format!("{key}[{index}]"))?);
                }
                Value::Array(list)
            }
            Kind::Map(entries) => {
                let mut map = serde_json::Map::new();
                for (name, value) in entries {
                    map.insert(name.clone(), value.to_json(&child_key(key, name))?);
                }
                Value::Object(map)
            }
        })
    }
}

fn is_null(text: &str) -> bool {
    matches!(text, "" | "~" | "null" | "Null" | "NULL")
}

/// Returns the value of a plain scalar, or nothing for a number that JSON cannot hold.
pub fn typed(text: &str) -> Option<Value> {
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    match text {
        _ if is_null(text) => return Some(Value::Null),
        "true" | "True" | "TRUE" => return Some(Value::Bool(true)),
        "false" | "False" | "FALSE" => return Some(Value::Bool(false)),
        ".nan" | ".NaN" | ".NAN" => return None,
        _ if matches!(unsigned, ".inf" | ".Inf" | ".INF") => return None,
        _ => {}
    }
    for (digits, radix) in [(text.strip_prefix("0x"), 16), (text.strip_prefix("0o"), 8), (Some(unsigned), 10)] {
        if let Some(digits) = digits.filter(|digits| !digits.is_empty() && digits.chars().all(|c| c.is_digit(radix))) {
            return match text.starts_with('-') {
                true => text.parse::<i64>().ok().map(Value::from),
                false => u64::from_str_radix(digits, radix).ok().map(Value::from),
            };
        }
    }
    // Rust also reads `inf` and `nan`, which are strings in YAML.
    match text.parse() {
        Ok(number) if !unsigned.starts_with(char::is_alphabetic) => Number::from_f64(number).map(Value::Number),
        _ => Some(Value::String(text.to_owned())),
    }
}
