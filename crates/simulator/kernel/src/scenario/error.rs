//! Errors in scenarios: the place, the problem, and a valid value.

use std::fmt;

use serde_json::Value;

use super::{explain, open_settings};
use seedstorm_base::json;
use seedstorm_base::suggest::unknown_name;
use seedstorm_model::fault::draw::PlanError;

/// An error in a scenario or a reproducer. It is printed after "error: ".
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioError {
    /// The file, if it came from one.
    pub file: Option<String>,
    /// Line and column, counted from 1.
    pub place: Option<(usize, usize)>,
    /// The path within the JSON value, such as `network.loss`; empty for the whole value.
    pub path: String,
    /// The problem, and a valid value.
    pub message: String,
}

impl ScenarioError {
    /// An error at `path`. [`Document`](super::Document) adds file, line and column.
    pub fn new(path: impl Into<String>, message: impl Into<String>) -> Self {
        Self { file: None, place: None, path: path.into(), message: message.into() }
    }

    /// The same error, with `section` prepended to its path.
    #[must_use]
    pub fn under(mut self, section: &str) -> Self {
        self.path = join(section, &self.path);
        self
    }

    /// The error of a text that is not JSON. Converts the column, which serde_json counts in bytes, to characters.
    pub(super) fn not_json(text: &str, error: &serde_json::Error) -> Self {
        let problem = error.to_string();
        let problem = problem.rsplit_once(" at line ").map_or(problem.as_str(), |(message, _)| message);
        let message = match problem.strip_prefix("duplicate field ") {
            Some(name) => format!("{name} is given twice in one object"),
            None => format!("this is not JSON: {problem}"),
        };
        let start: usize = text.split_inclusive('\n').take(error.line().saturating_sub(1)).map(str::len).sum();
        let mut offset = (start + error.column().saturating_sub(1)).min(text.len());
        while !text.is_char_boundary(offset) {
            offset -= 1;
        }
        Self { place: Some(json::line_and_column(text, offset)), ..Self::new("", message) }
    }

    /// Whether the error is about an unknown field.
    pub(super) fn is_unknown_field(&self) -> bool {
        self.message.starts_with(UNKNOWN_FIELD)
    }

    /// Rewrites serde's error about `value` for users. `path` is the place of the value.
    pub(super) fn of_serde(error: &json::Error, value: &Value, path: &str) -> Self {
        let json::Error { path: inner, message: text } = error;
        let at = value_at(value, inner);
        if let Some(message) = at.and_then(open_setting_message) {
            return Self::new(join(path, inner), message);
        }
        if let Some((deeper, message)) = at.and_then(|at| explain::explain(text, at)) {
            return Self::new(join(path, &format!("{inner}{deeper}")), message);
        }
        if text.starts_with("invalid type: unit variant") {
            let (outer, word) = inner.rsplit_once('.').unwrap_or(("", inner));
            return Self::new(join(path, outer), format!("{word:?} needs settings; write {{{word:?}: …}}"));
        }
        Self::new(join(path, inner), rewrite_serde_error(text, at))
    }
}

impl From<PlanError> for ScenarioError {
    fn from(error: PlanError) -> Self {
        Self::new(error.path, error.message)
    }
}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(file) = &self.file {
            write!(f, "{file}:")?;
            if let Some((line, column)) = self.place {
                write!(f, "{line}:{column}:")?;
            }
            f.write_str(" ")?;
        } else if let Some((line, column)) = self.place {
            write!(f, "line {line}, column {column}: ")?;
        }
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        f.write_str(&self.message)
    }
}

impl std::error::Error for ScenarioError {}

/// Appends one path to another.
pub(super) fn join(outer: &str, inner: &str) -> String {
    match (outer, inner) {
        ("", path) | (path, "") => path.to_owned(),
        (outer, inner) if inner.starts_with('[') => format!("{outer}{inner}"),
        (outer, inner) => format!("{outer}.{inner}"),
    }
}

/// The value at a path in serde's notation.
fn value_at<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    let steps = path.split(['.', '[']).map(|step| step.trim_end_matches(']')).filter(|step| !step.is_empty());
    let mut at = value;
    for step in steps {
        at = match at {
            Value::Array(items) => items.get(step.parse::<usize>().ok()?)?,
            Value::Object(fields) => fields.get(step)?,
            _ => return None,
        };
    }
    Some(at)
}

const UNKNOWN_FIELD: &str = "unknown field";

/// Fields that still accept their old names.
const OLD_NAMES: [(&str, &str); 2] = [("most_seeds", "max_seeds"), ("until", "precision")];

/// Rewrites an error text of serde for users. Texts of seedstorm's own types are returned unchanged.
fn rewrite_serde_error(text: &str, at: Option<&Value>) -> String {
    if let Some(rest) = text.strip_prefix("unknown field `") {
        let (word, mut known) = split_expected(rest);
        // Serde lists the old name of a renamed field, too.
        let all = known.clone();
        let is_old = |name: &str| OLD_NAMES.iter().any(|&(old, new)| name == old && all.contains(&new));
        known.retain(|name| !is_old(name));
        return unknown_name(UNKNOWN_FIELD, word, known);
    }
    if let Some(rest) = text.strip_prefix("unknown variant `") {
        let (word, known) = split_expected(rest);
        if word == "point" && known.contains(&"sync_fail") {
            return r#"fault points have their odds under "faults": "points": { "flush early": "10%" }"#.to_owned();
        }
        return unknown_name(&format!("unknown value {word:?}"), word, known);
    }
    if let Some(name) = text.strip_prefix("missing field `").and_then(|rest| rest.strip_suffix('`')) {
        return format!("{name:?} is missing");
    }
    if let Some(name) = text.strip_prefix("duplicate field `").and_then(|rest| rest.strip_suffix('`')) {
        return format!("{name:?} is given twice");
    }
    let mismatch =
        ["invalid type: ", "invalid value: ", "invalid length "].iter().find_map(|start| text.strip_prefix(start));
    match mismatch.and_then(|rest| rest.split_once(", expected ")) {
        Some((found, expected)) => explain::mismatch(found, expected, at),
        None if text.starts_with("expected ") => {
            at.map_or(text.to_owned(), |at| format!("{text}, found {}", explain::show(at)))
        }
        None => text.to_owned(),
    }
}

/// The message for an open setting in a place where settings cannot be open.
fn open_setting_message(value: &Value) -> Option<String> {
    let name = value.as_object()?.keys().find(|name| open_settings::is_open_keyword(name))?;
    let sections = open_settings::OPEN_SECTIONS.join(", ");
    Some(format!("{name:?} is allowed only under {sections}; state one value here"))
}

/// The unknown word and the known ones of "a`, expected one of `b`, `c`".
fn split_expected(rest: &str) -> (&str, Vec<&str>) {
    let (word, expected) = rest.split_once('`').unwrap_or((rest, ""));
    (word, expected.split('`').skip(1).step_by(2).collect())
}

/// Begins a further line in the message of an error. A newline there is text of the user's, and is shown escaped.
pub const LINE_BREAK: &str = "\u{2028}";
