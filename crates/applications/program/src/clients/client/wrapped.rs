//! Finds the value in the answer to a read. Many stores wrap it, as in `{"value": "c0#1"}` or `value: c0#1`.
//!
//! A damaged value must still reach the checker. So the field `value` counts whatever it holds, and a text without any
//! written value counts as a whole.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD, Engine};
use regex_lite::Regex;
use serde_json::Value as Json;

/// The answer neither has one value, nor says that the key has none.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Unclear;

/// How stores say with the status 200 that a key has no value, in lower case and without separators.
const MISSING: [&str; 5] = ["notfound", "nosuchkey", "notexist", "nokey", "notset"];
/// The same as a whole answer, in lower case.
const NOTHING: [&str; 6] = ["", "nil", "(nil)", "<nil>", "none", "undefined"];

/// Matches a wrapper without a value, in lower case: `value:`, `{'value': none}` or `<value></value>`.
static EMPTY_WRAPPER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"[:=]\s*(?:none|null|nil|undefined|''|"")?[\s})]*$|^(?:<[^<>]*>\s*)+$"#).expect("it is valid")
});

/// What clients know about the values that they write.
pub(super) struct Values {
    /// Those of a script. All others are recognised by their form.
    scripted: Vec<String>,
    /// Whether an answer has been a bare value. Text around a value is then damage, and no wrapper.
    are_bare: Cell<bool>,
}

impl Values {
    pub(super) fn new(mut scripted: Vec<String>) -> Self {
        scripted.retain(|value| !value.is_empty());
        scripted.sort_by_key(|value| std::cmp::Reverse(value.len()));
        Self { scripted, are_bare: Cell::new(false) }
    }

    /// The value of this key according to an answer; `None` if it has none.
    pub(super) fn read(&self, answer: &str, key: &str) -> Result<Option<String>, Unclear> {
        if self.is_written(answer) {
            self.are_bare.set(true);
            return Ok(Some(answer.to_owned()));
        }
        match serde_json::from_str(answer) {
            Ok(json @ (Json::Object(_) | Json::Array(_) | Json::String(_) | Json::Null)) => self.in_json(&json, key),
            _ => Ok(self.in_text(answer)),
        }
    }

    /// Whether a text consists of what clients have put and appended, such as `c0#3+c1#4`.
    fn is_written(&self, text: &str) -> bool {
        let mut rest = text;
        while let Some(after) =
            after_generated(rest).or_else(|| self.scripted.iter().find_map(|value| rest.strip_prefix(value.as_str())))
        {
            rest = after;
        }
        rest.is_empty() && !text.is_empty()
    }

    fn in_text(&self, text: &str) -> Option<String> {
        let words = text.split(|char: char| !char.is_alphanumeric() && !"#+._-".contains(char));
        let written: Vec<&str> = words.filter(|word| self.is_written(word)).collect();
        let is_printable = text.chars().all(|char| char.is_ascii_graphic() || char.is_ascii_whitespace());
        let lower = text.trim().to_lowercase();
        match written[..] {
            [value] if is_printable && !self.are_bare.get() => Some(value.to_owned()),
            [] if NOTHING.contains(&lower.as_str()) || says_missing(text) => None,
            [] if is_printable && EMPTY_WRAPPER.is_match(&lower) && self.decoded(text).is_none() => None,
            _ => Some(self.decoded(text).unwrap_or_else(|| text.to_owned())),
        }
    }

    fn in_json(&self, json: &Json, key: &str) -> Result<Option<String>, Unclear> {
        let parts = parts(json);
        let texts = || parts.iter().filter_map(|(_, part)| part.as_str());
        let is_missing = texts().any(says_missing);
        if has_error(&parts) && !is_missing {
            return Err(Unclear);
        }
        // The outermost one is the present value, also if an earlier one follows, as in etcd's `prevNode`.
        let named = parts.iter().find(|(name, _)| ["value", "val"].iter().any(|it| name.eq_ignore_ascii_case(it)));
        match named.map(|&(_, value)| value).or(Some(json).filter(|json| json.is_string())) {
            Some(Json::String(text)) => return self.in_string(text, key),
            Some(Json::Number(number)) => return Ok(Some(number.to_string())),
            Some(inner) => return self.in_json(inner, key),
            None => {}
        }
        let written: BTreeSet<String> = texts().filter_map(|text| self.decoded(text)).collect();
        let is_silent = |(_, part): &(&str, &Json)| match part {
            Json::String(text) => ["", key, "ok", "success"].iter().any(|it| text.eq_ignore_ascii_case(it)),
            // Other numbers may be the code of an error, or the bytes of a value.
            Json::Number(number) => ["0", "200", key].contains(&number.to_string().as_str()),
            _ => true,
        };
        match written.len() {
            1 => Ok(written.into_iter().next()),
            0 if is_missing || parts.iter().all(is_silent) => Ok(None),
            _ => Err(Unclear),
        }
    }

    /// The value in the string that holds it. A store may return the whole JSON body of the write there.
    fn in_string(&self, text: &str, key: &str) -> Result<Option<String>, Unclear> {
        match (self.decoded(text), serde_json::from_str(text)) {
            (Some(value), _) => Ok(Some(value)),
            (None, Ok(json @ (Json::Object(_) | Json::String(_)))) => self.in_json(&json, key),
            (None, _) => Ok(Some(text.to_owned()).filter(|text| !text.is_empty() && !says_missing(text))),
        }
    }

    /// The written value that a text is, perhaps in base64, as Consul and Go's `[]byte` have it.
    fn decoded(&self, text: &str) -> Option<String> {
        if self.is_written(text) {
            return Some(text.to_owned());
        }
        String::from_utf8(BASE64_STANDARD.decode(text).ok()?).ok().filter(|text| self.is_written(text))
    }
}

/// What follows a value of the workload at the start of a text. Such a value is `c2#17`, perhaps with the `+` of an
/// append and with dots as padding.
fn after_generated(text: &str) -> Option<&str> {
    fn after_number(text: &str) -> Option<&str> {
        Some(text.trim_start_matches(|char: char| char.is_ascii_digit())).filter(|rest| rest.len() < text.len())
    }
    let rest = after_number(text.strip_prefix('+').unwrap_or(text).strip_prefix('c')?)?;
    Some(after_number(rest.strip_prefix('#')?)?.trim_start_matches('.'))
}

/// Whether a text such as `Key not found` or `NOT_FOUND` is about the key, and not about the leader.
fn says_missing(text: &str) -> bool {
    let letters: String = text.chars().filter(char::is_ascii_alphabetic).map(|it| it.to_ascii_lowercase()).collect();
    MISSING.iter().any(|words| letters.contains(words)) && !letters.contains("leader")
}

/// A document and everything in it, outermost first, each with the name of its field.
fn parts(json: &Json) -> Vec<(&str, &Json)> {
    let (mut parts, mut next) = (vec![("", json)], 0);
    while let Some(&(_, part)) = parts.get(next) {
        match part {
            Json::Object(fields) => parts.extend(fields.iter().map(|(name, value)| (name.as_str(), value))),
            Json::Array(items) => parts.extend(items.iter().map(|item| ("", item))),
            _ => {}
        }
        next += 1;
    }
    parts
}

fn has_error(parts: &[(&str, &Json)]) -> bool {
    parts.iter().any(|&(name, value)| match (name.to_ascii_lowercase().as_str(), value) {
        // MIT's labs answer `"Err": "OK"`.
        ("error" | "err", Json::String(text)) => !text.is_empty() && !text.eq_ignore_ascii_case("ok"),
        ("error" | "err", Json::Object(fields)) => !fields.is_empty(),
        ("error" | "err", Json::Bool(is_error)) => *is_error,
        ("ok" | "success", Json::Bool(is_ok)) => !is_ok,
        ("status", Json::String(text)) => ["err", "fail"].iter().any(|it| text.to_ascii_lowercase().starts_with(it)),
        _ => false,
    })
}

/// Whether an answer reports an error although its status does not, as `{"error": "not the leader"}` does.
pub(super) fn reports_error(answer: &str) -> bool {
    serde_json::from_str(answer).is_ok_and(|json| has_error(&parts(&json)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(answer: &str) -> Result<Option<String>, Unclear> {
        Values::new(vec!["milk".to_owned()]).read(answer, "3")
    }

    #[test]
    fn a_value_is_found_in_its_wrapper() {
        for answer in [
            "c0#1",
            r#""c0#1""#,
            r#"{"key": "3", "value": "c0#1", "previous": "c0#0", "error": null}"#,
            r#"{"3": "c0#1"}"#,
            r#"{"data": {"items": ["c0\u00231"]}, "index": 7}"#,
            r#"[{"Key": "3", "Value": "YzAjMQ=="}]"#,
            r#"{"value": "{\"value\": \"c0#1\"}"}"#,
            "value: c0#1\r",
            "<value>c0#1</value>",
            "YzAjMQ==",
        ] {
            assert_eq!(read(answer), Ok(Some("c0#1".to_owned())), "{answer}");
        }
        assert_eq!(read(r#"{"result": "milk+c2#17.."}"#), Ok(Some("milk+c2#17..".to_owned())));
    }

    #[test]
    fn a_missing_key_has_no_value() {
        for answer in [
            "",
            "null",
            "(nil)",
            "Key not found",
            "value: ",
            "value: null",
            "{'value': None}",
            "<value></value>",
            r#"{"value": null, "node": "db1"}"#,
            r#"{"3": ""}"#,
            r#"{"key": "3", "found": false}"#,
            r#"{"error": "KEY_NOT_FOUND"}"#,
        ] {
            assert_eq!(read(answer), Ok(None), "{answer}");
        }
    }

    #[test]
    fn an_error_or_several_values_are_no_result() {
        for answer in [
            r#"{"value": "", "error": "leader not found"}"#,
            r#"{"success": false}"#,
            r#"{"message": "electing"}"#,
            r#"{"code": 503}"#,
            r#"["c0#1", "c0#2"]"#,
            r#"{"value": [99, 48, 35, 49]}"#,
        ] {
            assert_eq!(read(answer), Err(Unclear), "{answer}");
        }
        assert!(reports_error(r#"{"Err": {"ForwardToLeader": 1}}"#) && !reports_error(r#"{"Err": "OK"}"#));
    }

    #[test]
    fn damage_reaches_the_checker() {
        for answer in ["c0#1\0\0", "c0#1\nc0#2", "c0#", "xc0#1"] {
            assert_eq!(read(answer), Ok(Some(answer.to_owned())));
        }
        assert_eq!(read(r#"{"value": "c0#1 x"}"#), Ok(Some("c0#1 x".to_owned())));
        let values = Values::new(Vec::new());
        for answer in ["c0#1", "c0#1 x"] {
            assert_eq!(values.read(answer, "3"), Ok(Some(answer.to_owned())));
        }
    }
}
