//! Reduces the message with which a program has ended to the words that are the same each time it is printed.

use regex_lite::Captures;

use super::hidden::reduced;
use super::test_case::{group, regex};

/// Matches a failed `assert` of glibc. The numbers in its expression are source code, and not values.
const C_ASSERTION: &str = r": (?<function>.*): Assertion `(?<expression>.*)' failed";

/// Precedes the source code of a failed `assert` of Python that has no message.
const PYTHON_ASSERTION: &str = "AssertionError assert";

/// Matches the errors that quote names from the source code, as in `'Peer' object has no attribute 'send'`.
const QUOTES_NAMES: &str = r"\b(?:Attribute|Import|Name|Type)Error\b";

/// Matches a quoted text, with its key if a structured log calls it the message, or a byte string of Python.
const QUOTED: &str = concat!(
    r#"(?<key>"?\b(?:error|err|event|message|msg|reason)"?[=:] ?)?"(?<text>(?:[^"\\]|\\.)*)"|"#,
    r"\bb'[^']*'|\B'(?<value>[^']*)'",
);

/// Matches the kind of an I/O error of Rust, as in `Os { code: 2, kind: NotFound }`.
const ERROR_KIND: &str = r"\bkind: [A-Z]\w+";

/// Matches what may be an id in base64.
const BASE64: &str = r"[A-Za-z\d+/]{12,}";

/// Matches what may differ between two occurrences of one message, or a phrase in brackets, which does not.
const VALUES: &str = concat!(
    r"\[(?<phrase>[A-Za-z]{2,}(?: [A-Za-z]{2,})+)\]|\[[^\]]*\]|\{.*\}|", // collections
    r"/tmp/\S*|\btmp\w{6,}|",                                            // temporary files
    r"\b(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? \w{3}\b|\b[AP]M\b|",           // dates
    r"\b[\da-f]{1,4}(?::+[\da-f]{1,4}){2,}\b|",                          // IPv6 addresses
    r"(?<number>[\w.-]*\d[\w.-]*)",                                      // numbers and ids
    r"(?: (?:[nuµm]?s|sec(?:ond)?s?|min(?:ute)?s?|h|hours?|[kKMG]i?B|bytes?)\b)?|", // their unit
    r"\b\w+-[a-z]\b|",                                                   // names such as `node-a`
    r"\b(?:[a-f]{4,}|[A-F]{4,}|[a-f]{2})\b",                             // hexadecimal ids and bytes without a digit
);

/// Matches a setting such as `user=ann`, unless its key says that it is the message.
const SETTING: &str = r"\b(?:error|err|event|message|msg|reason)=(?<text>\S*)|\w+=\S*";

/// The words of a message without its times, ids, other numbers and quoted values. `None` if none are left.
pub(super) fn constant_words(message: &str) -> Option<String> {
    Some(reduced(message, words_of)).filter(|words| !words.is_empty())
}

fn words_of(message: &str) -> String {
    if let Some(assertion) = regex(C_ASSERTION).captures(message) {
        let function = group(&assertion, "function").rsplit(": ").next().unwrap_or_default();
        return format!("{function}: {}", group(&assertion, "expression"));
    }
    if message.starts_with(PYTHON_ASSERTION) {
        return message.to_owned();
    }
    let quotes_names = regex(QUOTES_NAMES).is_match(message);
    // A line of JSON is no collection of values.
    let text =
        regex(QUOTED).replace_all(message.trim_start_matches('{'), |it: &Captures<'_>| unquoted(it, quotes_names));
    // What a key calls the message also counts within brackets, as in Rust's `Custom { error: "the log is empty" }`.
    let quoted = regex(QUOTED);
    let keyed = quoted.captures_iter(message).filter(|it| it.name("key").is_some());
    let text = keyed.fold(text.into_owned(), |all, it| format!("{all} {}", group(&it, "text")));
    let text = regex(ERROR_KIND).find_iter(message).fold(text, |all, kind| format!("{all} {}", kind.as_str()));
    let text = regex(BASE64).replace_all(&text, unless_random);
    let text = regex(SETTING).replace_all(&text, " $text ");
    let text = regex(VALUES).replace_all(&text, constant_part);
    let words: Vec<&str> = text.split(|char: char| !char.is_alphabetic()).filter(|word| !word.is_empty()).collect();
    words.join(" ")
}

/// Replaces an id in base64 with a number. Unlike most words and paths, it has digits and letters in both cases.
fn unless_random(found: &Captures<'_>) -> String {
    let text = &found[0];
    let is_mixed = [char::is_numeric, char::is_lowercase, char::is_uppercase].iter().all(|kind| text.contains(*kind));
    if is_mixed && !text.starts_with('/') { "0" } else { text }.to_owned()
}

/// What remains of a match of [`VALUES`]: a phrase, or the words of a name with a digit, as in `crc32_mismatch`.
fn constant_part(value: &Captures<'_>) -> String {
    let is_word = |part: &&str| part.len() > 4 && part.chars().all(|char| char.is_ascii_lowercase());
    let words: Vec<&str> = group(value, "number").trim_end_matches('.').split('_').filter(is_word).collect();
    format!(" {} {} ", group(value, "phrase"), words.join(" "))
}

/// A quoted text is a value, unless it is a path, a name, or a phrase as in Rust's `Error: "the log is empty"`. One
/// with a key is added later.
fn unquoted(quoted: &Captures<'_>, is_name: bool) -> String {
    let text = quoted.name("text").or(quoted.name("value")).map_or("", |text| text.as_str());
    let is_kept = is_name || text.contains(' ') || text.starts_with('/');
    format!(" {} ", if is_kept && quoted.name("key").is_none() { text } else { "" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_ids_and_other_numbers_do_not_count() {
        for [one, other] in [
            ["2027/01/04 12:00:01 [71] no entry 7 after 900 ms", "2027/01/05 09:10:11 [9] no entry -12 after 1.5 s"],
            ["Mon Jan  4 12:00:01 UTC 2027 lost 0x7f3a", "Tue Feb  2 01:00:00 UTC 2027 lost 0xffff"],
            ["job 3fa85f64-abcd-4562-b3fc-2c963f66afa6 is lost", "job deadbeef is lost"],
            ["lease 5vpTo7Ab/koxbwoF is lost", "lease 6NLC4MFM0cu/XSX+ is lost"],
            ["cannot rename /var/tmpxkqzabcx", "cannot rename /var/tmp8a_qwert"],
            ["checksum ab is not 3f", "checksum 12 is not ff"],
            ["peer fe80::abc:1 is lost", "peer fe80::1c:de is lost"],
            ["11:59:59 AM lost after 3 min", "12:00:01 PM lost after 3 s"],
            ["node-a disagrees", "node-b disagrees"],
            ["bad record b'xy z'", "bad record b'zz'"],
            ["KeyError: 'ann'", "KeyError: 'bob'"],
            ["cannot read /tmp/tmpxkqz/wal-1.log", "cannot read /tmp/tmp8abq/wal-22.log"],
            [r#"level=fatal user=ann msg="no log""#, r#"level=fatal user=bob msg="no log""#],
            [r#"{"ts":1.5,"user":"ann","msg":"no log"}"#, r#"{"ts":22,"user":"bob","msg":"no log"}"#],
            ["db: a.c:6: load: Assertion `n > 0' failed.", "db: a.c:9: load: Assertion `n > 0' failed."],
        ] {
            assert!(constant_words(one).is_some() && constant_words(one) == constant_words(other), "{one}");
        }
        assert_eq!(constant_words("12:00:01 7"), None);
    }

    #[test]
    fn other_words_count() {
        for message in [
            "fatal: the WORD is empty",
            "cannot open /var/lib/WORD",
            "FileNotFoundError: [Errno 2] No such file or directory: '/var/lib/WORD'",
            r#"Error: "the WORD is empty""#,
            r#"time="12:00:01" level=fatal msg="no WORD""#,
            "level=fatal reason=WORD",
            "level=fatal event=WORD_empty",
            "AssertionError assert d['WORD']",
            "AttributeError: 'Peer' object has no attribute 'WORD'",
            "RuntimeError: cannot start: 'the WORD is empty'",
            "fatal [WORD is empty]",
            "thread 'main' panicked at src/WORD.rs:5:5: assertion `left == right` failed",
            r#"Error: Custom { kind: Other, error: "the WORD is empty" }"#,
            r#"12:00:01 FATAL cannot start {"error": "no WORD"}"#,
            r#"{"level":"fatal","msg":"cannot start","error":"WORD"}"#,
            "db: a.c:6: load_WORD: Assertion `n > 0' failed.",
        ] {
            let words = |word| constant_words(&message.replace("WORD", word));
            assert_ne!(words("log"), words("snapshot"), "{message}");
        }
        for [one, other] in [
            ["AssertionError assert term > last", "AssertionError assert term == last"],
            ["value: Os { code: 2, kind: NotFound }", "value: Os { code: 28, kind: StorageFull }"],
            ["fatal: crc32_mismatch", "fatal: utf8_invalid"],
        ] {
            assert_ne!(constant_words(one), constant_words(other));
        }
        let of_limit = |limit: u32| constant_words(&format!("db: a.c:6: load: Assertion `n > {limit}' failed."));
        assert_ne!(of_limit(0), of_limit(1));
    }
}
