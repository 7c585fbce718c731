//! Finds the values of secrets in what programs print and send, and replaces them with placeholders.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::Value;

use super::placeholder;
use super::recognise::{is_distinctive, sensitive_parts};

/// How many bytes at the start of a secret identify it if the text ends there.
const SHORTEST_START: usize = 12;
/// The same before the ellipsis with which seedstorm itself shortens a text.
const SHORTEST_CLIPPED: usize = 4;
/// The bytes with which an escaped character can begin.
const ESCAPE_STARTS: &[u8] = b"%\\+";
/// All characters but those that RFC 3986 calls unreserved.
const ESCAPED_IN_URL: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

#[derive(Clone, PartialEq, Eq)]
struct Mask {
    text: String,
    replacement: String,
    /// Whether it must not be the start or the end of a longer word.
    is_word: bool,
    /// Whether it is a secret wherever it occurs.
    is_distinctive: bool,
}

/// The texts to replace, by the bytes with which they can begin.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Masks(BTreeMap<u8, Vec<Mask>>);

/// A text as it is, and as it appears in JSON, in a trace and in a URL.
fn spellings(text: &str) -> BTreeSet<String> {
    let unquoted = |quoted: String| quoted[1..quoted.len() - 1].to_owned();
    let in_url = utf8_percent_encode(text, ESCAPED_IN_URL).to_string();
    let in_json = unquoted(Value::from(text).to_string());
    let in_traces = [text, &in_json].map(|text| unquoted(format!("{text:?}")));
    [text.to_owned(), in_json, in_url.replace("%20", "+"), in_url].into_iter().chain(in_traces).collect()
}

/// The length of the escape for a character at the start of some bytes, in a URL, in JSON or in a string literal.
fn escape_length(char: char, bytes: &[u8]) -> Option<usize> {
    if char.is_ascii_alphanumeric() || !ESCAPE_STARTS.contains(bytes.first()?) {
        return None;
    }
    let of_bytes = |prefix: &str| char.to_string().bytes().map(|byte| format!("{prefix}{byte:02x}")).collect();
    let in_json = char.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")).collect();
    let mut escapes: Vec<String> = vec![of_bytes("%"), of_bytes("\\x"), in_json, format!("\\{char}")];
    escapes.push(if char == ' ' { "+".to_owned() } else { char.escape_default().collect() });
    // A URL can be a parameter of another one, and JSON can be quoted in an error message.
    escapes.extend(escapes.clone().iter().map(|escape| escape.replace('\\', r"\\").replace('%', "%25")));
    let is_next =
        |escape: &&String| bytes.get(..escape.len()).is_some_and(|it| it.eq_ignore_ascii_case(escape.as_bytes()));
    escapes.iter().filter(is_next).map(String::len).max()
}

/// How many bytes of a text are at the start of `bytes` if any of its characters may be escaped, and how many they take
/// there. Encoders differ in what they escape: Python leaves `/` in a URL, PHP writes `\/` in JSON, and Go `\u003c`.
fn escaped_start(text: &str, bytes: &[u8]) -> (usize, usize) {
    let mut length = 0;
    for (at, char) in text.char_indices() {
        let (own, rest) = (&text.as_bytes()[at..at + char.len_utf8()], &bytes[length..]);
        match escape_length(char, rest).or(rest.starts_with(own).then_some(own.len())) {
            Some(taken) => length += taken,
            None => return (at, length),
        }
    }
    (text.len(), length)
}

/// Whether the last character of a text belongs to no word, as in the escape `\n`, the option `-p` or a colour code.
fn ends_with_marker(text: &[u8]) -> bool {
    match text {
        [.., b'\\' | b'-', _] => true,
        [start @ .., b'm'] => start.iter().rfind(|byte| !matches!(byte, b'0'..=b'9' | b';')) == Some(&b'['),
        _ => false,
    }
}

impl Mask {
    /// How many bytes of its text are at the start of `bytes`, and how many they take there.
    fn common_start(&self, bytes: &[u8]) -> (usize, usize) {
        let literal = self.text.bytes().zip(bytes).take_while(|(own, other)| own == *other).count();
        if self.is_distinctive { escaped_start(&self.text, bytes).max((literal, literal)) } else { (literal, literal) }
    }

    /// How many bytes it covers if it is at this position.
    fn length_at(&self, bytes: &[u8], at: usize) -> Option<usize> {
        let own = self.text.as_bytes();
        let (matched, length) = self.common_start(&bytes[at..]);
        let rest = &bytes[at + length..];
        if matched == own.len() {
            let is_in_word = |byte: Option<&u8>| byte.is_some_and(|&it| it.is_ascii_alphanumeric() || it == b'_');
            let joins_previous =
                is_in_word(own.first()) && is_in_word(bytes[..at].last()) && !ends_with_marker(&bytes[..at]);
            let joins_next = is_in_word(own.last()) && is_in_word(rest.first());
            return (!self.is_word || !(joins_previous || joins_next)).then_some(length);
        }
        let is_clipped = matched >= SHORTEST_CLIPPED && ["…", "\"…"].iter().any(|it| rest.starts_with(it.as_bytes()));
        let is_cut = matched >= SHORTEST_START && (rest.trim_ascii_start().is_empty() || rest.starts_with(b"..."));
        (!self.is_word && (is_clipped || is_cut)).then_some(length)
    }
}

impl Masks {
    /// Adds a secret. A value such as `postgres` is masked only where it is evidently a password.
    pub(super) fn add(&mut self, name: &str, value: &str, is_common: bool) {
        const LONGEST_WORD: usize = 15;
        let placeholder = placeholder(name);
        // Masking a text again changes nothing, even if the name of a secret contains a value.
        self.insert(Mask {
            text: placeholder.clone(),
            replacement: placeholder.clone(),
            is_word: true,
            is_distinctive: false,
        });
        for part in sensitive_parts(name, value) {
            if is_common || !is_distinctive(part) {
                for (before, after) in [(":", "@"), ("password=", ""), (&format!("{name}="), "")] {
                    let replacement = format!("{before}{placeholder}{after}");
                    self.insert(Mask {
                        text: format!("{before}{part}{after}"),
                        replacement,
                        is_word: true,
                        is_distinctive: false,
                    });
                }
                continue;
            }
            let is_word =
                part.len() <= LONGEST_WORD && part.chars().all(|char| char.is_ascii_lowercase() || char == '_');
            // A client decodes escapes such as `%40` in the password of a URL before it sends that.
            let decoded = percent_decode_str(part).decode_utf8().ok().filter(|it| it != part && is_distinctive(it));
            for text in spellings(part).into_iter().chain(decoded.map(Cow::into_owned)) {
                self.insert(Mask { text, replacement: placeholder.clone(), is_word, is_distinctive: true });
            }
        }
    }

    fn insert(&mut self, mask: Mask) {
        let Some(first) = mask.text.bytes().next() else { return };
        let may_be_escaped = mask.is_distinctive && !first.is_ascii_alphanumeric();
        for &start in ESCAPE_STARTS.iter().filter(|&&start| may_be_escaped && start != first) {
            self.0.entry(start).or_default().push(mask.clone());
        }
        self.0.entry(first).or_default().push(mask);
    }

    pub(super) fn has_distinctive(&self, bytes: &[u8]) -> bool {
        bytes.iter().enumerate().any(|(at, byte)| {
            let mut candidates = self.0.get(byte).into_iter().flatten();
            let is_whole = |mask: &Mask| mask.common_start(&bytes[at..]).0 == mask.text.len();
            candidates.any(|mask| mask.is_distinctive && is_whole(mask) && mask.length_at(bytes, at).is_some())
        })
    }

    /// Where several secrets begin at one position, the longest counts.
    pub(super) fn apply<'a>(&self, bytes: &'a [u8]) -> Cow<'a, [u8]> {
        let mut output = Vec::new();
        let (mut copied, mut at) = (0, 0);
        while at < bytes.len() {
            let candidates = self.0.get(&bytes[at]).into_iter().flatten();
            let matches = candidates.filter_map(|mask| Some((mask.length_at(bytes, at)?, mask)));
            let Some((length, mask)) = matches.max_by_key(|(length, _)| *length) else {
                at += 1;
                continue;
            };
            output.extend(&bytes[copied..at]);
            output.extend(mask.replacement.bytes());
            at += length;
            copied = at;
        }
        if copied == 0 {
            return Cow::Borrowed(bytes);
        }
        output.extend(&bytes[copied..]);
        Cow::Owned(output)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(value: &str, text: &str) -> String {
        let mut masks = Masks::default();
        masks.add("X", value, false);
        String::from_utf8_lossy(&masks.apply(text.as_bytes())).replace("[secret:X]", "*")
    }

    #[test]
    fn a_secret_is_masked_when_it_is_escaped_or_cut() {
        assert_eq!(masked("a\"b/c+1", r#"a"b/c+1 a\"b/c+1 a%22b%2Fc%2B1"#), "* * *");
        assert_eq!(masked("0123456789abcdef", "01234… 01234 0123456789ab"), "*… 01234 *");
        assert_eq!(masked("pg://u:p%40ss-1@db", "pg://u:p%40ss-1@db AUTH p@ss-1"), "pg://u:*@db AUTH *");
        assert_eq!(masked("-----BEGIN KEY-----\n0123456789abcdef\n", "a 0123456789abcdef b"), "a * b");
    }

    #[test]
    fn any_character_of_a_secret_may_be_escaped() {
        assert_eq!(masked("a/b+c d1", r"a/b%2Bc%20d1 a%2fb%2bc+d1 a\/b\u002Bc d1 a%252Fb%252Bc%2520d1"), "* * * *");
        assert_eq!(masked("é<😀-12", r"\u00e9<\ud83d\ude00-12 é\u003c😀-12 \\u00e9<😀-12 \xc3\xa9<😀-12"), "* * * *");
        assert_eq!(masked("a%25b-1", "a%25b-1 a%2525b-1 a%26b-1"), "* * a%26b-1");
    }

    #[test]
    fn a_word_stays_in_names() {
        assert_eq!(masked("postgres", "postgres://postgres:postgres@postgres"), "postgres://postgres:*@postgres");
        assert_eq!(masked("inventory", r"test_inventory inventory\ninventory"), r"test_inventory *\n*");
        assert_eq!(masked("test_db", "test_db_insert test_db"), "test_db_insert *");
        assert_eq!(masked("my_word", "-pmy_word \x1b[1;31mmy_word dummy_word"), "-p* \x1b[1;31m* dummy_word");
    }
}
