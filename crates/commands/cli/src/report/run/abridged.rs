//! Removes what takes room on the first screen and says little: long directories, padding and the dates of log lines.

/// A longer path loses its first directories.
const LONGEST_PATH: usize = 36;
/// A character that is repeated more often is padding.
const MOST_REPEATS: usize = 12;

/// Shortens the long absolute paths in a text, as in `…/streams/orders/meta.sum`.
pub fn with_short_paths(text: &str) -> String {
    let shorten = |word: &str| {
        let slashes = || word.match_indices('/').map(|(at, _)| at).filter(|_| word.starts_with('/'));
        match slashes().find(|at| word.len() - at <= LONGEST_PATH).or(slashes().next_back()) {
            Some(at @ 1..) => format!("…{}", &word[at..]),
            _ => word.to_owned(),
        }
    };
    text.split(' ').map(shorten).collect::<Vec<_>>().join(" ")
}

/// The padding at the start of a text: the unit that is repeated, and the text after its last repetition.
fn padding(text: &str) -> Option<(&str, &str)> {
    let character = text.get(..text.chars().next()?.len_utf8()).filter(|it| *it != " ");
    let in_base64 = text.get(..4).filter(|it| it.bytes().all(|byte| byte.is_ascii_alphanumeric()));
    let units = character.into_iter().chain(in_base64).filter(|it| !it.bytes().all(|byte| byte.is_ascii_digit()));
    let is_long = |(unit, after): &(&str, &str)| text.len() - after.len() > MOST_REPEATS * unit.len();
    units.map(|unit| (unit, text.trim_start_matches(unit))).find(is_long)
}

/// Shortens long runs of one character, other than a digit or a space, also if they are in base64.
pub fn without_padding(text: &str) -> String {
    let (mut short, mut rest) = (String::new(), text);
    while let Some(first) = rest.chars().next() {
        if let Some((unit, after)) = padding(rest) {
            short += &unit.repeat(3);
            short.extend((!after.starts_with('…')).then_some('…'));
            rest = after;
        } else {
            short.push(first);
            rest = &rest[first.len_utf8()..];
        }
    }
    short
}

/// A log line without the date, the time and the process id at its start.
pub fn without_timestamp(line: &str) -> &str {
    const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let mut rest = line;
    while let Some((word, after)) = rest.split_once(' ') {
        let is_numeric = word.bytes().filter(u8::is_ascii_alphabetic).count() <= 2 && word.contains(char::is_numeric);
        if !is_numeric && !MONTHS.contains(&word) {
            break;
        }
        rest = after.trim_start();
        if word.split(':').skip(1).filter(|part| part.starts_with(char::is_numeric)).count() >= 2 {
            return rest.trim_start_matches("UTC ");
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_says_little_is_removed() {
        let call = "rename /var/lib/nats/jetstream/$G/streams/log/meta.sum.tmp to /var/lib/meta.sum";
        assert_eq!(with_short_paths(call), "rename …/$G/streams/log/meta.sum.tmp to /var/lib/meta.sum");
        assert_eq!(without_padding("c0#1-------------------- 100000000000000000"), "c0#1---… 100000000000000000");
        assert_eq!(without_padding(&format!("djFu{}eA==", "eHh4".repeat(20))), "djFueHh4eHh4eHh4…eA==");
        assert_eq!(without_timestamp("101:M 01 Jan 2026 00:00:01.392 # Bad file"), "# Bad file");
        assert_eq!(without_timestamp("2026-01-01T00:00:02Z  7 orders are lost"), "7 orders are lost");
        for line in ["ERROR 00:00:01 lost", "7 jobs were due at 10:00:00 today", "10.0.0.1:80: refused"] {
            assert_eq!(without_timestamp(line), line);
        }
    }
}
