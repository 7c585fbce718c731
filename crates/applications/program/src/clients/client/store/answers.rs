//! Recognises the answers of a store without a description of them.
//!
//! Each written value is a unique word, so the value of a read is whichever of these its answer contains. Other answers
//! are compared with examples whose meaning is known. An answer that is like none of them means nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};
use regex_lite::{Captures, Regex};
use seedstorm_base::ids::NodeId;
use seedstorm_kv::kv::{Key, Value};
use seedstorm_supervisor::Exit;
use serde_json::Value as Json;

use crate::clients::client::wrapped;

/// Matches a word that clients write, and its padding.
static WORD: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"(v\d+n\d{5})x*").expect("it is valid"));
/// Matches what may be a key or a value in base64, as Consul and Go's `[]byte` have them.
static BASE64: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"[A-Za-z0-9+]{6,}").expect("it is valid"));
/// Matches a word, or a number with its sign.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\B-\d+\b|[^\x00-/:-@\[-`{-\x7f]+").expect("it is valid"));
static KEY: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"^(?:k\d+|try\d)$").expect("it is valid"));

/// A number after one of these words tells success from failure, as in `{"code": 0}`.
const BEFORE_CODES: [&str; 8] = ["code", "err", "errno", "error", "integer", "ok", "status", "success"];
/// A text with one of these does not acknowledge a write, even if the write takes effect.
const TROUBLE: [&str; 4] = ["error", "fail", "timeout", "timed out"];

/// Whether a text in an answer has such a word, as in `{"code": "fail"}`. The name of a member does not count.
fn names_trouble(answer: &Json) -> bool {
    match answer {
        Json::String(text) => TROUBLE.iter().any(|word| text.to_lowercase().contains(word)),
        Json::Array(items) => items.iter().any(names_trouble),
        Json::Object(members) => members.values().any(names_trouble),
        _ => false,
    }
}

/// How a request has ended, in the terms of its protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Http(u16),
    Redis { is_error: bool },
    Command(Exit),
}

/// What a server has answered. That may be another server than the one that was asked.
#[derive(Clone, Debug)]
pub(super) struct Response {
    pub(super) server: NodeId,
    pub(super) status: Status,
    pub(super) body: String,
}

impl Response {
    fn has_succeeded(&self) -> bool {
        matches!(
            self.status,
            Status::Http(200..400) | Status::Redis { is_error: false } | Status::Command(Exit::Code(0))
        )
    }

    /// Whether it could acknowledge a write.
    pub(super) fn may_acknowledge(&self) -> bool {
        let json = serde_json::from_str(&self.body).unwrap_or_else(|_| Json::from(self.body.as_str()));
        self.has_succeeded() && !wrapped::reports_error(&self.body) && !names_trouble(&json)
    }

    /// Whether it is more than a plain error, which a server could also give because it has no leader.
    pub(super) fn is_specific(&self) -> bool {
        self.may_acknowledge()
            || matches!(self.status, Status::Http(404 | 409 | 412))
            || wrapped::says_missing(&self.body)
    }

    /// The body, in which keys and values are no longer in base64.
    fn decoded(&self) -> String {
        let decode = |found: &Captures<'_>| {
            let text = BASE64_STANDARD_NO_PAD.decode(&found[0]).ok().and_then(|bytes| String::from_utf8(bytes).ok());
            text.filter(|text| WORD.is_match(text) || KEY.is_match(text)).unwrap_or_else(|| found[0].to_owned())
        };
        BASE64.replace_all(&self.body, decode).into_owned()
    }

    /// The word that it contains, with its padding, unless it contains none or several.
    pub(super) fn word(&self) -> Option<String> {
        let body = self.decoded();
        let mut words: BTreeSet<&str> = WORD.find_iter(&body).map(|found| found.as_str()).collect();
        words.pop_first().filter(|_| words.is_empty()).map(str::to_owned)
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let body = abridged(&self.body);
        match self.status {
            Status::Http(status) => write!(f, "{}", format!("HTTP {status} {body}").trim_end()),
            Status::Redis { is_error } => write!(f, "{}{body}", if is_error { "the error " } else { "" }),
            Status::Command(exit) if body.is_empty() => write!(f, "it {exit}, and printed nothing"),
            Status::Command(Exit::Code(0)) => f.write_str(&body),
            Status::Command(exit) => write!(f, "it {exit}: {body}"),
        }
    }
}

/// A request or an answer in one line, without the padding of a large value.
pub(super) fn abridged(text: &str) -> String {
    const LONGEST_WORD: usize = 16;
    let shorten =
        |it: &Captures<'_>| if it[0].len() > LONGEST_WORD { format!("{}x…", &it[1]) } else { it[0].to_owned() };
    WORD.replace_all(text, shorten).split_whitespace().collect::<Vec<_>>().join(" ")
}

/// An answer without its keys, values, ids and times.
#[derive(Debug, PartialEq, Eq)]
struct Form {
    status: Status,
    /// They are sorted, because some servers write the fields of JSON in a random order.
    words: BTreeSet<String>,
    /// The numbers that may be codes. It is `None` if they vary between examples, as the index of a log entry does.
    codes: Option<BTreeSet<String>>,
}

impl Form {
    fn of(response: &Response) -> Self {
        let body = response.decoded().to_lowercase();
        let tokens: Vec<&str> = TOKEN.find_iter(&body).map(|found| found.as_str()).collect();
        let is_code = |&(place, token): &(usize, &&str)| {
            let is_named = place.checked_sub(1).is_some_and(|before| BEFORE_CODES.contains(&tokens[before]));
            token.parse::<u64>().is_ok() && (is_named || tokens.len() == 1)
        };
        // Raft's `Start` returns the index -1 on a follower.
        let words = tokens.iter().filter(|it| it.starts_with('-') || !it.contains(|char: char| char.is_ascii_digit()));
        Self {
            status: response.status,
            words: words.map(|&word| word.to_owned()).collect(),
            codes: Some(tokens.iter().enumerate().filter(is_code).map(|(_, &code)| code.to_owned()).collect()),
        }
    }

    fn is_like(&self, other: &Self) -> bool {
        self.status == other.status && self.words == other.words
    }
}

/// The known answers that have one meaning.
#[derive(Debug, Default)]
pub(super) struct Examples(Vec<Form>);

impl Examples {
    pub(super) fn add(&mut self, response: &Response) {
        let form = Form::of(response);
        match self.0.iter_mut().find(|known| known.is_like(&form)) {
            Some(known) if known.codes != form.codes => known.codes = None,
            Some(_) => {}
            None => self.0.push(form),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn include(&self, response: &Response) -> bool {
        let form = Form::of(response);
        self.0.iter().any(|known| known.is_like(&form) && (known.codes.is_none() || known.codes == form.codes))
    }

    /// Whether an example has the status of this response.
    pub(super) fn have_status_of(&self, response: &Response) -> bool {
        self.0.iter().any(|known| known.status == response.status)
    }
}

/// A key as requests have it. Its length is a multiple of four, like that of a word, so that both are valid base64 for
/// servers that expect it, such as etcd's gateway.
pub(super) fn key_word(Key(number): Key) -> String {
    let digits = (number.to_string().len() + 1).next_multiple_of(4) - 1;
    format!("k{number:0digits$}")
}

/// The words that stand for the values of operations. They have only letters and digits, so they need no quoting.
#[derive(Default)]
pub(super) struct Words(BTreeMap<String, Value>);

impl Words {
    /// The word for a value, with at least this length.
    pub(super) fn of(&mut self, value: &Value, length: usize) -> String {
        let text = value.text();
        let own = WORD.captures(text).filter(|found| &found[1] == text).map(|_| text.to_owned());
        let known = || self.0.iter().find(|(_, known)| *known == value).map(|(word, _)| word.clone());
        // A script may write any text.
        let mut word = own.or_else(known).unwrap_or_else(|| format!("v000n{:05}", self.0.len()));
        word += &"x".repeat(length.max(word.len()).next_multiple_of(4) - word.len());
        self.0.insert(word.clone(), value.clone());
        word
    }

    /// The value of a word. One that was never written, as when a part of it is lost, stands for itself.
    pub(super) fn value(&self, word: &str) -> Value {
        self.0.get(word).cloned().unwrap_or_else(|| format!("{} ({} bytes)", abridged(word), word.len()).into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn http(status: u16, body: &str) -> Response {
        Response { server: NodeId(1), status: Status::Http(status), body: body.to_owned() }
    }

    fn examples(bodies: &[&str]) -> Examples {
        let mut examples = Examples::default();
        bodies.iter().for_each(|body| examples.add(&http(200, body)));
        examples
    }

    #[test]
    fn a_read_has_the_one_word_in_its_answer() {
        for body in ["v1n00007", r#"{"k": "k000", "v": "v1n00007"}"#, "value:\\nv1n00007.", r#"["djFuMDAwMDc="]"#] {
            assert_eq!(http(200, body).word().as_deref(), Some("v1n00007"), "{body}");
        }
        for body in ["", "not found", "v1n00007 v1n00008"] {
            assert_eq!(http(200, body).word(), None, "{body}");
        }
    }

    #[test]
    fn keys_values_and_numbers_do_not_change_the_meaning_of_an_answer() {
        let known = examples(&[r#"{"key": "dHJ5MQ==", "took": "1.2ms", "node": "db1", "code": 0}"#]);
        assert!(known.include(&http(200, r#"{"code": 0, "key": "azAwMA==", "node": "db2", "took": "900µs"}"#)));
        assert!(!known.include(&http(200, r#"{"key": "azAwMA==", "took": "1ms", "node": "db1", "code": 7}"#)));
        assert!(!known.include(&http(500, r#"{"key": "azAwMA==", "took": "1ms", "node": "db1", "code": 0}"#)));
        assert!(!examples(&["key not found"]).include(&http(200, "leader not found")));
    }

    #[test]
    fn a_bare_number_is_a_code_unless_it_varies() {
        assert!(!examples(&["1", "1"]).include(&http(200, "0")));
        assert!(examples(&["17", "18"]).include(&http(200, "93")));
    }

    #[test]
    fn a_negative_number_is_another_answer() {
        let known = examples(&[r#"{"index": 17, "at": "2024-01-02"}"#, r#"{"index": 18, "at": "2024-01-02"}"#]);
        assert!(known.include(&http(200, r#"{"index": 19, "at": "2024-01-03"}"#)));
        assert!(!known.include(&http(200, r#"{"index": -1, "at": "2024-01-03"}"#)));
        assert!(!examples(&["1"]).include(&http(200, "-1")));
    }

    #[test]
    fn an_error_acknowledges_nothing() {
        for (status, body) in
            [(500, ""), (200, "Error: timeout"), (200, r#"{"error": "not the leader"}"#), (200, r#"{"code": "fail"}"#)]
        {
            assert!(!http(status, body).may_acknowledge() && !http(status, body).is_specific(), "{body}");
        }
        assert!(http(201, r#"{"error": null}"#).may_acknowledge() && http(400, "no such key").is_specific());
    }

    #[test]
    fn words_are_letters_and_digits_and_damage_stays_visible() {
        let (mut words, values) = (Words::default(), ["v1n00007", "v12n00007", "a'; b", "{key}"].map(Value::from));
        for value in &values {
            let word = words.of(value, 1_000);
            assert!(word.len() == 1_000 && word.chars().all(|char| char.is_ascii_alphanumeric()));
            assert_eq!((words.value(&word), words.of(value, 1_000)), (value.clone(), word.clone()));
            assert!(!values.contains(&words.value(&word[..512])));
        }
        assert_eq!([0, 117, 1_000].map(|number| key_word(Key(number))), ["k000", "k117", "k0001000"]);
    }
}
