//! Positions in files, and errors that name them.

use std::collections::BTreeMap;
use std::fmt;

/// A position in a file.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The path of the file, or an empty string if it is unknown.
    pub file: String,
    /// The line, from 1, or 0 if it is unknown.
    pub line: usize,
    /// The column, from 1, or 0 if it is unknown.
    pub column: usize,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.file)?;
        let colon = if self.file.is_empty() { "" } else { ":" };
        match (self.line, self.column) {
            (0, _) => Ok(()),
            (line, 0) => write!(f, "{colon}{line}"),
            (line, column) => write!(f, "{colon}{line}:{column}"),
        }
    }
}

/// An error or a warning. It prints as `file:line:column: key: message`, without the parts that are empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// Where the problem is.
    pub place: Place,
    /// The key path, such as `services.db.volumes[1]`.
    pub key: String,
    /// What was expected, or what to do.
    pub message: String,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut separator = "";
        for part in [&self.place.to_string(), &self.key, &self.message] {
            if !part.is_empty() {
                write!(f, "{separator}{part}")?;
                separator = ": ";
            }
        }
        Ok(())
    }
}

impl std::error::Error for Error {}

/// The position of each key path, such as `faults.timeline[0].at`. The empty path stands for the whole file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Places(BTreeMap<String, Place>);

impl Places {
    /// Returns the position of `key`, or else that of its longest known prefix.
    pub fn of(&self, mut key: &str) -> Option<&Place> {
        loop {
            let place = self.0.get(key);
            if place.is_some() || key.is_empty() {
                return place;
            }
            key = &key[..key.rfind(['.', '[']).unwrap_or(0)];
        }
    }

    /// Returns an error at the position of `key`.
    pub fn error(&self, key: &str, message: impl Into<String>) -> Error {
        Error { place: self.of(key).cloned().unwrap_or_default(), key: key.to_owned(), message: message.into() }
    }

    /// Sets the position of `key`.
    pub fn insert(&mut self, key: String, place: Place) {
        self.0.insert(key, place);
    }
}

/// Returns the key path of the entry `name` in the mapping at `parent`.
pub fn child_key(parent: &str, name: &str) -> String {
    if parent.is_empty() { name.to_owned() } else { format!("{parent}.{name}") }
}
