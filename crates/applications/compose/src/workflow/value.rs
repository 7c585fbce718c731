//! GitHub's rules for the values of expressions: conversions between types, comparisons, and access to properties.

use std::cmp::Ordering;

use serde_json::{Map, Value};

use seedstorm_yaml::tree::NODE_BYTES;

/// Only `false`, `null`, zero and the empty string are false. The string `'false'` is true.
pub(super) fn is_true(value: &Value) -> bool {
    match value {
        Value::String(text) => !text.is_empty(),
        Value::Array(_) | Value::Object(_) => true,
        _ => number(value) != Some(0.0),
    }
}

/// Converts a value to a string.
pub(super) fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Bool(flag) => flag.to_string(),
        Value::Number(number) => number_text(number.as_f64().unwrap_or_default()),
        Value::String(text) => text.clone(),
        Value::Array(_) => "Array".to_owned(),
        Value::Object(_) => "Object".to_owned(),
    }
}

/// Prints a number with at most 15 significant digits, so that the version `3.10` becomes `3.1` as it does on GitHub.
fn number_text(number: f64) -> String {
    let scientific = format!("{number:.14e}");
    let (mantissa, exponent) = scientific.split_once('e').unwrap_or_default();
    match exponent.parse::<i32>().unwrap_or_default() {
        -4..15 => scientific.parse().unwrap_or(number).to_string(),
        exponent => format!("{}E{exponent:+03}", mantissa.trim_end_matches('0').trim_end_matches('.')),
    }
}

/// Parses a decimal, hexadecimal or octal number.
pub(super) fn parse_number(text: &str) -> Option<f64> {
    for (prefix, radix) in [("0x", 16), ("0o", 8)] {
        if let Some(digits) = text.strip_prefix(prefix) {
            return u32::from_str_radix(digits, radix).ok().map(f64::from);
        }
    }
    text.parse().ok().filter(|number: &f64| number.is_finite())
}

/// Converts a value to a number. `None` stands for NaN.
fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Null => Some(0.0),
        Value::Bool(flag) => Some(u8::from(*flag).into()),
        Value::Number(number) => number.as_f64(),
        Value::String(text) if text.trim().is_empty() => Some(0.0),
        Value::String(text) => parse_number(text.trim()),
        Value::Array(_) | Value::Object(_) => None,
    }
}

/// Compares two strings without regard to case, and any other two values as numbers.
pub(super) fn compare(left: &Value, right: &Value) -> Option<Ordering> {
    match (left, right) {
        (Value::String(left), Value::String(right)) => Some(left.to_uppercase().cmp(&right.to_uppercase())),
        _ => number(left)?.partial_cmp(&number(right)?),
    }
}

/// The property of an object, whose case does not matter, or the item of an array.
pub(super) fn child<'a>(value: &'a Value, key: &str) -> Option<&'a Value> {
    match value {
        Value::Object(fields) => fields.iter().find(|(name, _)| name.eq_ignore_ascii_case(key)).map(|(_, it)| it),
        Value::Array(items) => items.get(key.parse::<usize>().ok()?),
        _ => None,
    }
}

/// The items of an array, or the values of an object.
pub(super) fn children(value: &Value) -> Vec<&Value> {
    match value {
        Value::Object(fields) => fields.values().collect(),
        Value::Array(items) => items.iter().collect(),
        _ => Vec::new(),
    }
}

/// The property at a path such as `matrix.db.image`. It is created if it is missing.
pub(super) fn property_mut<'a>(mut value: &'a mut Value, path: &str) -> &'a mut Value {
    const MOST_LEVELS: usize = 16;
    for name in path.splitn(MOST_LEVELS, '.') {
        if !value.is_object() {
            *value = Map::new().into();
        }
        let known = value.as_object().and_then(|it| it.keys().find(|key| key.eq_ignore_ascii_case(name)).cloned());
        value = &mut value[known.as_deref().unwrap_or(name)];
    }
    value
}

/// Estimates how many bytes a copy of a value takes.
pub(super) fn size(value: &Value) -> usize {
    let own = match value {
        Value::String(text) => text.len(),
        Value::Object(fields) => fields.keys().map(String::len).sum(),
        _ => 0,
    };
    NODE_BYTES + own + children(value).into_iter().map(size).sum::<usize>()
}
