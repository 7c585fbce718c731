//! Reduces the message with which a program has ended to the words that are the same each time it is printed.

use regex_lite::Captures;

use super::test_case::{group, regex};

/// Matches a failed `assert` of glibc. The numbers in its expression are source code, and not values.
const C_ASSERTION: &str = r": (?<function>.*): Assertion `(?<expression>.*)' failed";

/// Matches a quoted text, with its key if a structured log calls it the message.
const QUOTED: &str =
    r#"(?<key>"?\b(?:error|err|message|msg|reason)"?[=:] ?)?"(?<text>(?:[^"\\]|\\.)*)"|\B'(?<value>[^']*)'"#;

/// Matches what may differ between two occurrences of one message.
const VALUES: &str = concat!(
    r"\[[^\]]*\]|\{.*\}|/tmp/\S*|\b(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? \w{3}\b|", // collections, temporary files, dates
    r"[\w.-]*\d[\w.-]*(?: (?:[nuµm]?s|seconds?|minutes?|[kKMG]i?B|bytes?)\b)?|", // numbers and ids, with their unit
    r"\b(?:[a-f]{4,}|[A-F]{4,})\b",                                             // hexadecimal ids without a digit
);

/// Matches a setting such as `user=ann`, unless its key says that it is the message.
const SETTING: &str = r"\b(?:error|err|message|msg|reason)=(?<text>\S*)|\w+=\S*";

/// The words of a message without its times, ids, other numbers and quoted values. `None` if none are left.
pub(super) fn constant_words(message: &str) -> Option<String> {
    if let Some(assertion) = regex(C_ASSERTION).captures(message) {
        let function = group(&assertion, "function").rsplit(": ").next().unwrap_or_default();
        return Some(format!("{function}: {}", group(&assertion, "expression")));
    }
    // A line of JSON is no collection of values.
    let text = regex(QUOTED).replace_all(message.trim_start_matches('{'), unquoted);
    // What a key calls the message also counts within brackets, as in Rust's `Custom { error: "the log is empty" }`.
    let quoted = regex(QUOTED);
    let keyed = quoted.captures_iter(message).filter(|it| it.name("key").is_some());
    let text = keyed.fold(text.into_owned(), |all, it| format!("{all} {}", group(&it, "text")));
    let text = regex(SETTING).replace_all(&text, " $text ");
    let text = regex(VALUES).replace_all(&text, " ");
    let words: Vec<&str> = text.split(|char: char| !char.is_alphabetic()).filter(|word| !word.is_empty()).collect();
    (!words.is_empty()).then(|| words.join(" "))
}

/// A quoted text is a value, unless it is a path, or a phrase as in Rust's `Error: "the log is empty"`. One with a
/// key is added later.
fn unquoted(quoted: &Captures<'_>) -> String {
    let text = quoted.name("text").or(quoted.name("value")).map_or("", |text| text.as_str());
    let is_kept = group(quoted, "text").contains(' ') || text.starts_with('/');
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
            r#"Error: Custom { kind: Other, error: "the WORD is empty" }"#,
            r#"12:00:01 FATAL cannot start {"error": "no WORD"}"#,
            r#"{"level":"fatal","msg":"cannot start","error":"WORD"}"#,
            "db: a.c:6: load_WORD: Assertion `n > 0' failed.",
        ] {
            let words = |word| constant_words(&message.replace("WORD", word));
            assert_ne!(words("log"), words("snapshot"), "{message}");
        }
        let of_limit = |limit: u32| constant_words(&format!("db: a.c:6: load: Assertion `n > {limit}' failed."));
        assert_ne!(of_limit(0), of_limit(1));
    }
}
