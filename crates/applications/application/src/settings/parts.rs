//! Reads commands and files that a scenario gives as one text or as a list of parts.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer};

/// A string, or a list of strings. The strings of a command are joined with spaces, and those of a file are its lines.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum Parts {
    /// The whole command or file as one string.
    Whole(String),
    /// The parts of the command, or the lines of the file.
    Parts(Vec<String>),
}

/// The content of a file: a string, a list of lines, or `{"from": PATH}`.
#[cfg(feature = "schema")]
#[derive(schemars::JsonSchema)]
#[serde(untagged, deny_unknown_fields)]
#[expect(dead_code, reason = "it only describes the schema: a scenario's loader replaces `from` by the text")]
pub(super) enum FileText {
    /// The content itself, as a string or a list of lines.
    Stated(Parts),
    /// The content of a file on the host.
    Included {
        /// The path of a text file, relative to the scenario file.
        from: String,
    },
}

/// Reads a command, which is a text or a list of its parts.
///
/// # Errors
/// It is neither.
pub fn joined<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(match Parts::deserialize(deserializer)? {
        Parts::Whole(text) => text,
        Parts::Parts(parts) => parts.join(" "),
    })
}

/// Reads files by their paths, each of which is a text or a list of lines.
///
/// # Errors
/// One is neither.
pub fn texts<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, String>, D::Error> {
    let files = BTreeMap::<String, Parts>::deserialize(deserializer)?;
    let text = |parts: Parts| match parts {
        Parts::Whole(text) => text,
        Parts::Parts(lines) => lines.iter().map(|line| format!("{line}\n")).collect(),
    };
    Ok(files.into_iter().map(|(path, parts)| (path, text(parts))).collect())
}
