//! What properties tell the reader of one run, besides their verdicts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Number;

/// What the report of a run shows in any case. Unlike measures, it is not added up over runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// Numbers by their names, in named groups.
    pub figures: BTreeMap<String, BTreeMap<String, Number>>,
    /// Warnings.
    pub notes: Vec<String>,
}

impl Report {
    /// Adds numbers to a group.
    pub fn add<'a, N: Into<Number>>(&mut self, group: &str, numbers: impl IntoIterator<Item = (&'a str, N)>) {
        for (name, number) in numbers {
            self.figures.entry(group.to_owned()).or_default().insert(name.to_owned(), number.into());
        }
    }

    /// Whether it says nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.figures.is_empty() && self.notes.is_empty()
    }
}
