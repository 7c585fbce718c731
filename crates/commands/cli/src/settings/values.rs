//! The values of settings, as they are written on the command line.

use serde_json::Value;

/// Parses a number, a word such as `5ms`, or a list or an object in JSON. Words in these need no quotes.
///
/// # Errors
/// The text is empty, or its brackets do not hold JSON.
pub(crate) fn parse_value(text: &str) -> Result<Value, String> {
    let text = text.trim();
    if text.is_empty() {
        return Err("an empty value; write \"\" for an empty text".to_owned());
    }
    if !text.starts_with(['[', '{', '"']) {
        return Ok(word(text));
    }
    let parsed = serde_json::from_str(text).or_else(|error| serde_json::from_str(&quoted(text)).or(Err(error)));
    parsed.map_err(|error| format!("{text}: this is not JSON: {error}"))
}

fn word(text: &str) -> Value {
    serde_json::from_str(text).ok().filter(|value: &Value| !value.is_string()).unwrap_or_else(|| text.into())
}

/// Puts the words of a text without quotes into quotes. A shell removes those of `["1ms","5ms"]`.
fn quoted(text: &str) -> String {
    const MARKS: [char; 6] = ['[', ']', '{', '}', ',', ':'];
    if text.contains('"') {
        return text.to_owned();
    }
    let quote = |piece: &str| {
        let (bare, mark) = piece.split_at(piece.trim_end_matches(MARKS).len());
        if bare.trim().is_empty() { piece.to_owned() } else { format!("{}{mark}", word(bare.trim())) }
    };
    text.split_inclusive(MARKS).map(quote).collect()
}
