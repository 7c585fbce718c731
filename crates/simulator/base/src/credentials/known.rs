//! Remembers the credentials that have stood under their names, so that they can be hidden where they stand alone.

use std::collections::{BTreeMap, BTreeSet};

use super::{HIDDEN, find, hide, in_header};
use crate::secret_names::is_distinctive;

/// How many values are remembered, and how many bytes of each.
const MOST_VALUES: usize = 200_000;
const LONGEST_VALUE: usize = 1_024;
/// No distinctive value has fewer bytes.
const START: usize = 6;

/// Credentials that are unlikely to occur by chance.
#[derive(Clone, Debug, Default)]
pub struct Known {
    /// They are listed by their first bytes.
    values: BTreeMap<[u8; START], BTreeSet<Vec<u8>>>,
    count: usize,
}

/// A value without the escapes of a form.
fn form_decoded(value: &str) -> Vec<u8> {
    let spaced = value.replace('+', " ");
    let mut parts = spaced.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        match part.split_at_checked(2).and_then(|(digits, rest)| Some((u8::from_str_radix(digits, 16).ok()?, rest))) {
            Some((byte, rest)) => bytes.extend([byte].into_iter().chain(rest.bytes())),
            None => bytes.extend([b'%'].into_iter().chain(part.bytes())),
        }
    }
    bytes
}

/// A value without the escapes of JSON or SQL.
fn unescaped(value: &str) -> Vec<u8> {
    let of_sql = || Vec::from_iter(value.replace("''", "'").split("\\\\").map(|it| it.replace('\\', ""))).join("\\");
    serde_json::from_str(&format!("\"{value}\"")).unwrap_or_else(|_| of_sql()).into_bytes()
}

impl Known {
    /// Remembers a credential.
    pub fn add(&mut self, value: &str) {
        if !is_distinctive(value) || self.count >= MOST_VALUES {
            return;
        }
        for mut spelling in [value.as_bytes().to_vec(), form_decoded(value), unescaped(value)] {
            spelling.truncate(LONGEST_VALUE);
            if let Some(&start) = spelling.first_chunk() {
                self.count += usize::from(self.values.entry(start).or_default().insert(spelling));
            }
        }
    }

    /// Remembers the credentials in a text.
    pub fn add_from(&mut self, text: &str) {
        find(text).into_iter().for_each(|range| self.add(&text[range]));
    }

    /// Remembers those in the headers with which some bytes of HTTP/1 may begin.
    pub fn add_from_head(&mut self, bytes: &[u8]) {
        let text = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        for line in text.lines().take_while(|line| !line.is_empty()) {
            // This leaves out `Bearer`, the names of cookies, and attributes such as `Path=/account`.
            let has_attributes = line.to_ascii_lowercase().starts_with("set-cookie");
            for part in in_header(line).unwrap_or_default().split(';').take(if has_attributes { 1 } else { usize::MAX })
            {
                let value = part.trim_end_matches('=').rsplit([' ', '=']).next().unwrap_or_default();
                self.add(value.trim_matches('"'));
            }
        }
    }

    /// How many bytes at the start of a text belong to a remembered value. The text may be cut off within that.
    fn length_at(&self, text: &[u8]) -> Option<usize> {
        let (values, text) = (self.values.get(text.first_chunk()?)?, &text[..text.len().min(LONGEST_VALUE)]);
        let whole = values.range(..=text.to_vec()).next_back().filter(|value| text.starts_with(value));
        let cut = text.strip_suffix("…".as_bytes()).unwrap_or(text);
        let is_cut = values.range(cut.to_vec()..).next().is_some_and(|value| value.starts_with(cut));
        if is_cut { Some(cut.len()) } else { whole.map(Vec::len) }
    }

    /// A text without the remembered values, and without the credentials that stand under their names.
    #[must_use]
    pub fn hide(&self, text: &str) -> String {
        let text = hide(text);
        if self.values.is_empty() {
            return text;
        }
        let (mut hidden, mut rest) = (String::new(), &*text);
        while let Some(first) = rest.chars().next() {
            if let Some(after) = self.length_at(rest.as_bytes()).and_then(|length| rest.get(length..)) {
                (hidden, rest) = (hidden + HIDDEN, after);
            } else {
                hidden.push(first);
                rest = &rest[first.len_utf8()..];
            }
        }
        hidden
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_distinctive_value_is_hidden_everywhere_even_if_it_is_cut_off() {
        let mut known = Known::default();
        known.add_from_head(b"GET / HTTP/1.1\r\nCookie: a=dark; sid=s3ss10n-id\r\nX-Jwt: Bearer ey.J0eXAi\r\n\r\n");
        let hidden = known.hide("GET session:s3ss10n-id in the dark with Bearer ey.J0eX…");
        assert_eq!(hidden, "GET session:<hidden> in the dark with Bearer <hidden>…");
    }

    #[test]
    fn a_value_is_also_known_without_its_escapes() {
        let mut known = Known::default();
        known.add_from(r#"pw=one+1%27x {"pw": "two\"2\u00e9"}"#);
        known.add(r"three\'3\\x");
        assert_eq!(known.hide(r#"one 1'x, two"2é, three'3\x"#), "<hidden>, <hidden>, <hidden>");
    }
}
