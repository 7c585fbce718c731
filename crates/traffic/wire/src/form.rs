//! The form of a JSON body: which members it has at any depth, and what kind of value each has.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::body::json_string;
use crate::digest::Digest;
use crate::shape::{is_among, is_value};

/// The names of the numbers that serve as a second status code.
pub(crate) const CODES: &str = "code errcode errno errorCode error_code status statusCode status_code";
/// The values with which a member such as `status` reports a failure.
pub(crate) const FAILURES: &str = "error fail failed failure false";
/// The names of the members whose words are a second status.
const STATES: &str = "outcome result state status";
const MAX_MEMBERS: usize = 500;

/// The members of a body that are not empty, each as a hash of its path and of the kind of its value, with their
/// numbers. All items of a list have the same path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Form(Arc<BTreeMap<u32, u32>>);

impl From<BTreeMap<u32, u32>> for Form {
    fn from(members: BTreeMap<u32, u32>) -> Self {
        Self(Arc::new(members))
    }
}

/// What tells a literal from others. It is `None` for one that counts as empty.
fn kind_of<'a>(name: &str, literal: &'a str) -> Option<&'a str> {
    // A batch may count its failures, as in `"failed": 0`.
    let counts_failures = || ["err", "fail"].iter().any(|word| name.to_ascii_lowercase().contains(word));
    match literal {
        "null" => None,
        "0" if counts_failures() => None,
        "true" | "false" => Some(literal),
        // A long code may be generated, such as a PIN.
        _ if literal.len() <= 3 && is_among(name, CODES) => Some(literal),
        _ => Some("number"),
    }
}

impl Form {
    /// The form of a text that may be cut off, or `None` if it is neither an object nor a list.
    pub(crate) fn of(body: &str) -> Option<Self> {
        let mut chars = Some(body.trim_start()).filter(|body| body.starts_with(['{', '[']))?.chars();
        let (mut members, mut open, mut name) = (BTreeMap::new(), vec![Digest::default()], String::new());
        while members.len() < MAX_MEMBERS
            && let (rest, Some(char), Some(&parent)) = (chars.as_str(), chars.next(), open.last())
        {
            if !char.is_ascii_alphanumeric() && !"{}[]\"-".contains(char) {
                continue;
            }
            // An object may have ids as its names.
            let path = parent.with(if is_value(&name) { b"#" } else { name.as_bytes() }).with(&[0]);
            let word;
            let kind = match char {
                '{' | '[' => {
                    open.push(path.with(&[char as u8]));
                    None
                }
                '}' | ']' => open.pop().and(None),
                '"' => match json_string(&mut chars) {
                    text if chars.as_str().trim_start().starts_with(':') => {
                        name = text;
                        continue;
                    }
                    text if is_among(&text.to_ascii_lowercase(), FAILURES) => Some("failure"),
                    // The item of a batch may say `"status": "retry"` instead of `"stored"`.
                    text if is_among(&name, STATES) && !text.is_empty() && !is_value(&text) => {
                        word = text;
                        Some(word.as_str())
                    }
                    text => (!text.is_empty()).then_some("text"),
                },
                _ => {
                    let (literal, after) = rest.split_at(rest.find([',', '}', ']']).unwrap_or(rest.len()));
                    chars = after.chars();
                    // The last one may be cut off.
                    kind_of(&name, literal.trim_end()).filter(|_| !after.is_empty())
                }
            };
            kind.inspect(|kind| *members.entry(path.with(kind.as_bytes()).0 as u32).or_default() += 1);
            name.clear();
        }
        Some(members.into())
    }

    /// Whether it admits a failure that the usual answer does not: it has gained a member, has filled an empty one, has
    /// flipped a boolean, or has items of another shape. Other values of the same kind admit nothing.
    #[must_use]
    pub fn admits_more_than(&self, usual: &Self) -> bool {
        let has_more = |one: &Self, other: &Self| one.0.iter().any(|(member, count)| Some(count) > other.0.get(member));
        // A batch may have a failed item even without faults. Then a further one takes the place of a good one.
        let has_exchanged = has_more(self, usual) && has_more(usual, self);
        usual.0.len() < MAX_MEMBERS && (has_exchanged || self.0.keys().any(|member| !usual.0.contains_key(member)))
    }
}

#[cfg(test)]
mod tests {
    use super::Form;

    fn admits(usual: &str, now: &str) -> bool {
        Form::of(now).unwrap().admits_more_than(&Form::of(usual).unwrap())
    }

    #[test]
    fn a_body_admits_a_failure_by_its_form() {
        for (usual, now) in [
            (r#"{"id": 1}"#, r#"{"id": 1, "warning": "not cached"}"#),
            (r#"{"data": {"rename": {"errors": []}}}"#, r#"{"data": {"rename": {"errors": [{"message": "no"}]}}}"#),
            (r#"{"a": {"problem": null}}"#, r#"{"a": {"problem": "down"}}"#),
            (r#"{"a": {"problem": ""}}"#, r#"{"a": {"problem": "down"}}"#),
            (r#"{"a": [{"saved": true}]}"#, r#"{"a": [{"saved": true}, {"saved": false}]}"#),
            (r#"[{"stored": "tea"}]"#, r#"[{"stored": "tea"}, {"error": {"message": "down"}}]"#),
            (r#"[{"ok": true}, {"ok": false}]"#, r#"[{"ok": false}, {"ok": false}]"#),
            (r#"[7, 8]"#, r#"[7, "unavailable"]"#),
            (r#"[{"status": "ok"}]"#, r#"[{"status": "FAILED"}]"#),
            (r#"[{"status": "stored"}]"#, r#"[{"status": "retry"}]"#),
            (r#"[{"status": 201}]"#, r#"[{"status": 503}]"#),
            (r#"{"created": 2, "failed": 0}"#, r#"{"created": 1, "failed": 1}"#),
        ] {
            assert!(admits(usual, now), "{now}");
        }
    }

    #[test]
    fn wrong_values_in_the_same_form_admit_nothing() {
        for (usual, now) in [
            (r#"{"number": 7, "title": "printer"}"#, r#"{"number": 0, "title": ""}"#),
            (r#"[{"done": false}]"#, r#"[{"done": false}, {"done": false}]"#),
            (r#"{"stock": 0}"#, r#"{"stock": -1.5e3}"#),
            (r#"{"a": 1, "items": [{"b": "x"}]}"#, r#"{"items": [], "a": 1}"#),
            (r#"{"a": {"b": 1}}"#, r#"{"a": null, "c": {}}"#),
            (r#"{"4711": {"b": "{[\""}}"#, r#"{"4712": {"b": "y"}}"#),
            (r#"{"done": true}"#, r#"{"done": tr"#),
            (r#"{"a": 1}"#, "{}}}]] 5,"),
        ] {
            assert!(!admits(usual, now), "{now}");
        }
        assert_eq!(Form::of("<p>saved</p>"), None);
    }
}
