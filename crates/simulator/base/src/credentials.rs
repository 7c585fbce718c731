//! Finds the credentials in requests, answers and logs, by the names under which they stand.

mod known;

use std::ops::Range;

use crate::secret_names::{is_distinctive, is_flag, is_plain_key, is_secret_name};
pub use known::Known;

/// What stands for a credential.
pub const HIDDEN: &str = "<hidden>";

/// Whether a value is a date, as in the column `password_changed_at`.
fn is_date(value: &str) -> bool {
    value.bytes().take(10).map(|byte| if byte.is_ascii_digit() { b'0' } else { byte }).eq(*b"0000-00-00")
}

/// Whether a number under the name of a secret is one. `tokens` and `token_expires_at` count something, and a short
/// `token` usually orders the holders of a lock.
fn is_secret_number(name: &str, number: &str) -> bool {
    const LONGEST_COUNTER: usize = 5;
    let name = name.to_ascii_lowercase();
    let last = name.rsplit(|char: char| !char.is_ascii_alphabetic()).find(|word| !word.is_empty()).unwrap_or_default();
    let is_plural = last.ends_with('s') && !last.ends_with("pass");
    is_secret_name(last)
        && !is_plural
        && (number.len() > LONGEST_COUNTER || last.contains("pass") || last.contains("pw"))
}

/// Whether a parameter, a member, a header or a column with this name has a credential as its value.
#[must_use]
pub fn is_credential(name: &str, value: &str) -> bool {
    // Stores call their keys so, but Django's REST framework also does its tokens.
    const SHORTEST_RANDOM_KEY: usize = 16;
    let is_empty = is_flag(value) || ["null", "None", "NULL"].contains(&value) || value.starts_with("<hidden");
    if is_empty || is_date(value) || !is_secret_name(name) || name.to_ascii_lowercase().contains("idempoten") {
        return false;
    }
    if is_plain_key(name.trim_end_matches(|char: char| char.is_ascii_digit() || char == 's')) {
        let looks_random =
            value.len() >= SHORTEST_RANDOM_KEY || is_distinctive(value) && value.contains(char::is_uppercase);
        return looks_random && !value.contains([':', '/']);
    }
    !value.bytes().all(|byte| byte.is_ascii_digit() || b"-.".contains(&byte)) || is_secret_number(name, value)
}

fn is_in_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"_-[]%".contains(&byte)
}

/// The position of the first byte from `start` on that fails the test.
fn skip(text: &str, start: usize, test: impl Fn(u8) -> bool) -> usize {
    (start..text.len()).find(|&at| !test(text.as_bytes()[at])).unwrap_or(text.len())
}

/// The length of the quote at a position. It has backslashes if JSON stands within a string.
fn quote_at(text: &str, at: usize) -> Option<usize> {
    let escapes = text.as_bytes()[at..].iter().take(3).take_while(|&&byte| byte == b'\\').count();
    matches!(text.as_bytes().get(at + escapes), Some(b'"' | b'\'')).then_some(escapes + 1)
}

/// The content of the string that begins with a quote of this length. It may be cut off.
fn quoted(text: &str, at: usize, quote: usize) -> Range<usize> {
    let (start, mut backslashes) = (at + quote, 0);
    for (end, &byte) in text.as_bytes().iter().enumerate().skip(start) {
        if byte == text.as_bytes()[start - 1] && backslashes % (2 * quote) == quote - 1 {
            return start..end + 1 - quote;
        }
        backslashes = if byte == b'\\' { backslashes + 1 } else { 0 };
    }
    start..text.len()
}

/// Adds the strings in a list or an object of JSON, without the names of members. Returns where it ends.
fn add_nested(text: &str, mut at: usize, values: &mut Vec<Range<usize>>) -> usize {
    let mut depth = 0;
    while let Some(byte) = text.as_bytes().get(at) {
        if let Some(quote) = quote_at(text, at) {
            let string = quoted(text, at, quote);
            at = (string.end + quote).min(text.len());
            values.extend((!text[at..].trim_start().starts_with(':')).then_some(string));
            continue;
        }
        depth += i32::from(b"[{".contains(byte)) - i32::from(b"]}".contains(byte));
        at += 1;
        if depth == 0 {
            break;
        }
    }
    at
}

/// Adds the values that follow a name. Returns where they end.
fn add_values(text: &str, name: &Range<usize>, values: &mut Vec<Range<usize>>) -> usize {
    let closing = quote_at(text, name.end);
    let sign = skip(text, name.end + closing.unwrap_or(0), |byte| byte.is_ascii_whitespace());
    let Some(separator) = ["=>", "=", ":"].into_iter().find(|it| text[sign..].starts_with(it)) else {
        // In a form of several parts, the value reaches to the next boundary.
        let is_part = closing.is_some() && text[..name.start].ends_with(" name=\"") && sign > name.end + 1;
        let mut dashes = text[sign..].match_indices("--").map(|(at, _)| sign + at).filter(|_| is_part);
        let end =
            if is_part { dashes.find(|&at| text[..at].ends_with([' ', '\n'])).unwrap_or(text.len()) } else { sign };
        values.push(sign..sign + text[sign..end].trim_end().len());
        return end;
    };
    let start = skip(text, sign + separator.len(), |byte| byte.is_ascii_whitespace());
    let value = match quote_at(text, start) {
        Some(quote)
            if closing.is_some()
                || start > name.end + 1
                || text[start + quote..].starts_with(char::is_alphanumeric) =>
        {
            quoted(text, start, quote)
        }
        _ if closing.is_some() && text[start..].starts_with(['[', '{']) => return add_nested(text, start, values),
        _ if closing.is_some() => start..skip(text, start, |byte| byte.is_ascii_digit()),
        // Logs have sentences such as `token: expired`.
        _ if separator != "=" || start > name.end + 1 => start..start,
        _ => start..skip(text, start, |byte| !byte.is_ascii_whitespace() && !b"&;\"'\\".contains(&byte)),
    };
    values.push(value.clone());
    value.end
}

/// The credentials in a query string, a form or JSON, and in a text that quotes such things. They are in order.
#[must_use]
pub fn find(text: &str) -> Vec<Range<usize>> {
    let (mut found, mut at) = (Vec::new(), 0);
    while at < text.len() {
        let start = skip(text, at, |byte| !is_in_name(byte));
        at = skip(text, start, is_in_name);
        let (name, mut values) = (&text[start..at], Vec::new());
        if text[at..].trim_start_matches(' ').starts_with(['=', ':', '"', '\'', '\\']) && is_secret_name(name) {
            at = add_values(text, &(start..at), &mut values);
        }
        found.extend(values.into_iter().filter(|value| is_credential(name, &text[value.clone()])));
    }
    found
}

/// Replaces each credential in a text.
pub fn replace(text: &str, mut replacement: impl FnMut(&str) -> String) -> String {
    let (mut replaced, mut at) = (String::new(), 0);
    for range in find(text) {
        replaced += &text[at..range.start];
        at = range.end;
        replaced += &replacement(&text[range]);
    }
    replaced + &text[at..]
}

/// A text without its credentials.
#[must_use]
pub fn hide(text: &str) -> String {
    replace(text, |_| HIDDEN.to_owned())
}

/// The value in the line of an HTTP header, if it is a credential.
#[must_use]
pub fn in_header(line: &str) -> Option<&str> {
    let (name, value) = line.split_once(':').filter(|(name, _)| name.bytes().all(is_in_name))?;
    Some(value.trim()).filter(|value| is_credential(name, value))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng::{RngKey, Seed};

    #[test]
    fn values_are_hidden_by_their_names() {
        for (text, expected) in [
            ("GET /a?access_token=a%2Fb&q=x HTTP/1.1", "GET /a?access_token=#&q=x HTTP/1.1"),
            ("user%5Bpassword%5D=x+y&user[pw]=z&name=a", "user%5Bpassword%5D=#&user[pw]=#&name=a"),
            (
                r#"{"password" : "a\"b\\", "name": "c", "token": 123456}"#,
                r##"{"password" : "#", "name": "c", "token": #}"##,
            ),
            (r#"{"auth": {"a": "x", "b": ["y"]}, "c": "z"}"#, r##"{"auth": {"a": "#", "b": ["#"]}, "c": "z"}"##),
            (r#""{\"apiKey\":\"a\\\"b\",\"c\":\"d\"}""#, r##""{\"apiKey\":\"#\",\"c\":\"d\"}""##),
            ("{'secret': 'é'} User(password='x', id=1)", "{'secret': '#'} User(password='#', id=1)"),
            (r#"{"token": "cut of"#, r##"{"token": "#"##),
            ("form-data; name=\"password\"\r\n\r\na--b\r\n--B", "form-data; name=\"password\"\r\n\r\n#\r\n--B"),
            (r#""GET /a?token=" 200"#, r#""GET /a?token=" 200"#),
        ] {
            assert_eq!(replace(text, |_| "#".to_owned()), expected);
        }
    }

    #[test]
    fn flags_amounts_keys_and_sentences_stay() {
        let json =
            r#"{"key": "user:42:profile:main", "tokens": 5000000, "token_used_at": "2026-01-01", "token": null}"#;
        for text in [json, "--- PASS: TestLogin", "token: expired", "GET /kv?key=k1", "password_file=/a", "a == key"] {
            assert_eq!(hide(text), text);
        }
        assert!(is_credential("key", "9944b09199c62bcf9418ad846dd0e4bb") && is_credential("password", "1234"));
        assert!(!is_credential("Idempotency-Key", "Ab12cd34") && !is_credential("token_expires_at", "1767225665"));
        assert_eq!(["X-Jwt: a.b", "Host: a", "GET /token: a"].map(in_header), [Some("a.b"), None, None]);
    }

    #[test]
    fn any_text_is_accepted() {
        let parts = ["token", "=", ":", "\"", "'", "\\", " ", "é", "{", "]", " name=\"", "--", "\r\n", "x"];
        for seed in 0..20_000 {
            let part = |place: u64| parts[RngKey::new(Seed(seed * 16 + place)).bits() as usize % parts.len()];
            let text: String = (0..12).map(part).collect();
            assert_eq!(replace(&text, str::to_owned), text);
        }
    }
}
