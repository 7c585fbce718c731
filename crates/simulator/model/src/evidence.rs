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

    /// Adds a detail, as `Debug` writes it. Of `Some(7)`, readers see only `7`.
    #[must_use]
    #[cold]
    pub fn value(self, name: &str, value: impl fmt::Debug) -> Self {
        self.text(name, without_some(&format!("{value:?}")))
    }

    /// Adds a detail in words.
    #[must_use]
    pub fn text(mut self, name: &str, text: String) -> Self {
        self.values.push((name.to_owned(), text));
        self
    }

    /// The values that are meant for readers. The others are JSON, and their names begin with `seedstorm.`.
    pub fn details(&self) -> impl Iterator<Item = &(String, String)> {
        self.values.iter().filter(|(name, _)| !name.starts_with("seedstorm."))
    }

    /// The value with this name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.values.iter().find(|(known, _)| known == name).map(|(_, text)| text.as_str())
    }
}

/// Replaces each `Some(…)` in the `Debug` text of a value with its content. Quoted strings stay as they are.
pub(crate) fn without_some(text: &str) -> String {
    const SOME: &str = "Some(";
    let (mut plain, mut rest) = (String::new(), text);
    // For each open parenthesis, whether it is kept.
    let mut open = Vec::new();
    let (mut is_quoted, mut is_escaped) = (false, false);
    while let Some(next) = rest.chars().next() {
        let is_in_word = plain.ends_with(|last: char| last.is_alphanumeric() || last == '_');
        if !is_quoted && !is_in_word && rest.starts_with(SOME) {
            open.push(false);
            rest = &rest[SOME.len()..];
            continue;
        }
        rest = &rest[next.len_utf8()..];
        match next {
            '"' if !is_escaped => is_quoted = !is_quoted,
            '(' if !is_quoted => open.push(true),
            _ => {}
        }
        is_escaped = next == '\\' && !is_escaped;
        if is_quoted || next != ')' || open.pop().unwrap_or(true) {
            plain.push(next);
        }
    }
    plain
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_shown_without_some_but_its_strings_are_kept() {
        let value = (Some(Ok::<_, ()>(Some(r#"a " Some(1) \"#))), [Some((1, 2)), None]);
        let evidence = Evidence::new("wrong").value("read", value);
        assert_eq!(evidence.get("read"), Some(r#"(Ok("a \" Some(1) \\"), [(1, 2), None])"#));
        assert_eq!(without_some("AweSome(1))"), "AweSome(1))");
    }
}
