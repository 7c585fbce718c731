//! Remembers the credentials that have stood under their names, so that they can be hidden where they stand alone.

use std::collections::{BTreeMap, BTreeSet};

use super::{HIDDEN, find, hide, in_header};
use crate::secret_names::is_distinctive;

/// How many values are remembered, and how many bytes of each.
const MOST_VALUES: usize = 200_000;
const LONGEST_VALUE: usize = 1_024;
/// No distinctive value has fewer bytes.
const START: usize = 6;
/// The marks that stand for the omitted part of a text.
const OMISSIONS: [&str; 3] = ["…", "\"…", "..."];
/// Other marks after which a text may go on in the middle of a value.
const ENDS_OF_CUTS: [&str; 2] = [" chars]", "…; "];

/// Credentials that are unlikely to occur by chance.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Known {
    /// They are listed by their first bytes.
    values: BTreeMap<[u8; START], BTreeSet<Vec<u8>>>,
    /// The ends of the same values, with their bytes in reverse order.
    reversed: BTreeSet<Vec<u8>>,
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

fn common_length(one: &[u8], other: &[u8]) -> usize {
    one.iter().zip(other).take_while(|(one, other)| one == other).count()
}

/// Whether a text begins with `[12 chars]`, which is how Python's unittest shortens a string.
fn is_count(text: &[u8]) -> bool {
    let Some(rest) = text.strip_prefix(b"[") else { return false };
    rest[rest.iter().take_while(|byte| byte.is_ascii_digit()).count()..].starts_with(b" chars]")
}

/// Whether a value such as `test_password` is only a part of a name, as in `test_password_reset`.
fn is_in_identifier(before: &str, value: &str, after: &str) -> bool {
    const LONGEST_WORD: usize = 15;
    let is_in_word = |char: char| char.is_ascii_lowercase() || char == '_';
    value.len() <= LONGEST_WORD
        && value.chars().all(is_in_word)
        && (before.ends_with(is_in_word) || after.starts_with(is_in_word))
}

/// Whether a character ends a value that is quoted in a text.
fn ends_value(char: char) -> bool {
    char.is_ascii_whitespace() || "'\",;)]}".contains(char)
}

impl Known {
    fn is_full(&self) -> bool {
        self.reversed.len() >= MOST_VALUES
    }

    fn insert(&mut self, mut value: Vec<u8>) {
        if let Some(&start) = value.first_chunk().filter(|_| !self.is_full()) {
            self.reversed.insert(value.iter().rev().take(LONGEST_VALUE).copied().collect());
            value.truncate(LONGEST_VALUE);
            self.values.entry(start).or_default().insert(value);
        }
    }

    /// Remembers a credential.
    pub fn add(&mut self, value: &str) {
        if is_distinctive(value) {
            for spelling in [value.as_bytes().to_vec(), form_decoded(value), unescaped(value)] {
                self.insert(spelling);
            }
        }
    }

    /// Remembers the credentials in a text.
    pub fn add_from(&mut self, text: &str) {
        find(text).into_iter().for_each(|range| self.add(&text[range]));
    }

    /// Remembers those in some bytes of HTTP/1, which may begin with headers.
    pub fn add_from_http(&mut self, bytes: &[u8]) {
        let text = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        self.add_from(text);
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

    /// Whether merging another would change nothing.
    #[must_use]
    pub fn includes(&self, other: &Self) -> bool {
        self.is_full() || other.reversed.is_subset(&self.reversed)
    }

    /// Remembers the values of another.
    pub fn merge(&mut self, other: Self) {
        self.reversed.extend(other.reversed);
        for (start, values) in other.values {
            self.values.entry(start).or_default().extend(values);
        }
    }

    /// How many bytes at the start of a text belong to a remembered value. The text may be cut off within that.
    fn length_at(&self, text: &[u8]) -> Option<usize> {
        let values = self.values.get(text.first_chunk()?)?;
        let mut start = text[..text.len().min(LONGEST_VALUE)].to_vec();
        let neighbours = [values.range(..=start.clone()).next_back(), values.range(start.clone()..).next()];
        let longest = neighbours.into_iter().flatten().map(|value| common_length(value, text)).max()?;
        // A value can have dots itself, as a JWT does.
        let cut = text[..longest].iter().rposition(|&byte| byte != b'.')? + 1;
        // In a trace, the text of a fact stands in quotes and parentheses.
        let is_at_end = matches!(&text[longest..], b"" | b"\")");
        let is_cut = OMISSIONS.iter().any(|mark| text[cut..].starts_with(mark.as_bytes())) || is_count(&text[cut..]);
        let length = if is_at_end { longest } else { cut };
        if (is_at_end || is_cut) && str::from_utf8(&text[..length]).is_ok_and(is_distinctive) {
            return Some(length);
        }
        if longest == LONGEST_VALUE {
            return Some(longest + text[longest..].iter().take_while(|&&byte| !ends_value(byte.into())).count());
        }
        loop {
            let value = values.range(..=start.clone()).next_back()?;
            if start.starts_with(value) {
                return Some(value.len());
            }
            start.truncate(common_length(value, &start));
        }
    }

    /// The length of the first word of a text, if that is the end of a remembered value.
    fn length_of_end(&self, text: &str) -> Option<usize> {
        let word = text.split(ends_value).next()?;
        let reversed = Vec::from_iter(word.bytes().rev());
        let value = self.reversed.range(reversed.clone()..).next()?;
        (value.starts_with(&reversed) && is_distinctive(word)).then_some(word.len())
    }

    /// A text without the remembered values. It also loses what remains of one that was shortened, as in pytest's
    /// `'eyJhbGciOiJI...V_adQssw5c'`.
    #[must_use]
    pub fn hide_values(&self, text: &str) -> String {
        if self.values.is_empty() {
            return text.to_owned();
        }
        let (mut hidden, mut rest) = (String::new(), text);
        while let Some(first) = rest.chars().next() {
            let follows_cut = hidden.is_empty() || OMISSIONS.iter().chain(&ENDS_OF_CUTS).any(|it| hidden.ends_with(it));
            let length = self.length_at(rest.as_bytes()).or_else(|| follows_cut.then(|| self.length_of_end(rest))?);
            match length.and_then(|length| rest.split_at_checked(length)) {
                Some((value, after)) if !is_in_identifier(&hidden, value, after) => {
                    (hidden, rest) = (hidden + HIDDEN, after);
                }
                _ => {
                    hidden.push(first);
                    rest = &rest[first.len_utf8()..];
                }
            }
        }
        hidden
    }

    /// The same for a text that was reduced to its words, so that `open-sesame` has become `open sesame`.
    #[must_use]
    pub fn hide_words(&self, words: &str) -> String {
        let mut hidden = format!(" {words} ");
        for value in self.values.values().flatten().filter(|value| !value.iter().any(u8::is_ascii_digit)) {
            let value = String::from_utf8_lossy(value);
            let parts = value.split(|char: char| !char.is_alphabetic()).filter(|part| !part.is_empty());
            hidden = hidden.replace(&format!(" {} ", Vec::from_iter(parts).join(" ")), &format!(" {HIDDEN} "));
        }
        if words.is_empty() { String::new() } else { hidden.trim().to_owned() }
    }

    /// A text without the remembered values, and without the credentials that stand under their names.
    #[must_use]
    pub fn hide(&self, text: &str) -> String {
        self.hide_values(&hide(text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_distinctive_value_is_hidden_everywhere_even_if_it_is_cut_off() {
        let mut known = Known::default();
        known.add_from_http(b"GET / HTTP/1.1\r\nCookie: a=dark; sid=s3ss10n-id\r\nX-Jwt: Bearer ey.J0eXAi\r\n\r\n");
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

    fn knowing(values: &[&str]) -> Known {
        let mut known = Known::default();
        values.iter().for_each(|value| known.add(value));
        known
    }

    #[test]
    fn a_value_is_learned_from_any_part_of_an_http_message() {
        let mut known = Known::default();
        known.add_from_http(
            b"HTTP/1.1 303\r\nSet-Cookie: id=first-1; Path=/a/b/c\r\nLocation: /?token=second-2\r\n\r\n",
        );
        known.add_from_http(b"{\"jwt\": \"third-3\"}");
        assert_eq!(known.hide("first-1 second-2 third-3 /a/b/c"), "<hidden> <hidden> <hidden> /a/b/c");
    }

    #[test]
    fn the_remains_of_a_shortened_value_are_hidden() {
        let known = knowing(&["eyJhbGc1.eyJzdWI2.c2lnbmF0dXJl3", "eyJhbGc1.other"]);
        for (text, expected) in [
            ("assert 'eyJhbGc1.eyJ...nbmF0dXJl3' == 'x'", "assert '#...#' == 'x'"),
            ("'eyJhbGc1...0dXJl3' 'eyJhbGc1.e[9 chars]F0dXJl3'", "'#...#' '#[9 chars]#'"),
            ("WI2.c2lnbmF0dXJl3 is wrong; …; 0dXJl3", "# is wrong; …; #"),
            ("got eyJhbGc1.eyJz", "got #"),
            ("Data \"eyJhbGc1.e\"… Exited(\"eyJhbGc1.e\")", "Data \"#\"… Exited(\"#\")"),
        ] {
            assert_eq!(known.hide(text).replace(HIDDEN, "#"), expected);
        }
    }

    #[test]
    fn a_long_value_is_hidden_to_its_end() {
        let token = format!("{}-signature1", "claim2".repeat(300));
        let mut known = Known::default();
        known.merge(knowing(&[&token]));
        assert_eq!(known.hide(&format!("'{token}' 'claim2c...nature1'")), "'<hidden>' '<hidden>...<hidden>'");
    }

    #[test]
    fn a_value_is_hidden_even_if_another_begins_with_it() {
        assert_eq!(knowing(&["token-1", "token-10"]).hide("token-1a token-10"), "<hidden>a <hidden>");
    }

    #[test]
    fn ordinary_words_and_the_names_of_tests_stay() {
        let known = knowing(&["password123", "test_password"]);
        for text in ["wrong password", "password is wrong", "checking password...", "FAIL: test_password_reset"] {
            assert_eq!(known.hide(text), text);
        }
        assert_eq!(known.hide("sent test_password."), "sent <hidden>.");
        assert_eq!(known.hide_words("test password is no latest password"), "<hidden> is no latest password");
    }
}
