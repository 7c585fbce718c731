//! What is known about a violation.

use std::fmt;

use seedstorm_base::ids::NodeId;
use serde::{Deserialize, Serialize};

/// The name of the value that holds the [cause](crate::failure::FailureCause) of a failure. Reports do not show it.
pub(crate) const CAUSE: &str = "seedstorm.cause";

/// The evidence of a violation. Findings are grouped by the kind and the names of the values; the values distinguish
/// the violations of one group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evidence {
    /// The kind of violation, in a phrase without details: "two leaders in one term".
    pub kind: String,
    /// The nodes concerned.
    pub nodes: Vec<NodeId>,
    /// The details, by name.
    pub values: Vec<(String, String)>,
}

impl Evidence {
    /// Evidence of this kind, without nodes and values.
    #[must_use]
    #[cold]
    pub fn new(kind: &str) -> Self {
        Self { kind: kind.to_owned(), nodes: Vec::new(), values: Vec::new() }
    }

    /// Adds a node concerned.
    #[must_use]
    pub fn node(mut self, node: NodeId) -> Self {
        if !self.nodes.contains(&node) {
            self.nodes.push(node);
        }
        self
    }

    /// Adds a detail.
    #[must_use]
    #[cold]
    pub fn value(self, name: &str, value: impl fmt::Debug) -> Self {
        self.text(name, format!("{value:?}"))
    }

    /// Adds a detail in words.
    #[must_use]
    pub fn text(mut self, name: &str, text: String) -> Self {
        self.values.push((name.to_owned(), text));
        self
    }

    /// The values that are meant for readers. The others only serve to compare failures.
    pub fn details(&self) -> impl Iterator<Item = &(String, String)> {
        self.values.iter().filter(|(name, _)| name != CAUSE)
    }

    /// The value with this name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.values.iter().find(|(known, _)| known == name).map(|(_, text)| text.as_str())
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.kind)?;
        for (place, (name, value)) in self.details().enumerate() {
            write!(f, "{} {name} {value}", if place == 0 { ":" } else { "," })?;
        }
        Ok(())
    }
}
