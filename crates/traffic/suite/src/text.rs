//! Cleans and shortens the text that runners print.

/// How many bytes are kept at the start, and at the end, of the report of a failure.
const KEPT: usize = 8 << 10;

/// Removes the escape sequences of terminals, and all control characters except tabs and line feeds.
pub(crate) fn plain(text: &str) -> String {
    let (mut chars, mut plain) = (text.chars(), String::with_capacity(text.len()));
    while let Some(char) = chars.next() {
        match char {
            '\x1b' if chars.as_str().starts_with('[') => _ = chars.by_ref().skip(1).find(|it| ('@'..='~').contains(it)),
            '\t' | '\n' => plain.push(char),
            _ if char.is_control() => {}
            _ => plain.push(char),
        }
    }
    plain
}

pub(crate) fn starts_with_any(text: &str, starts: &[&str]) -> bool {
    starts.iter().any(|start| text.starts_with(start))
}

pub(crate) fn contains_any(text: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| text.contains(part))
}

/// The text before a separator, and after it. The second is empty if there is no separator.
pub(crate) fn cut<'a>(text: &'a str, separator: &str) -> (&'a str, &'a str) {
    text.split_once(separator).unwrap_or((text, ""))
}

/// Removes a last part in parentheses that begins with a digit, such as ` (0.31s)`.
pub(crate) fn without_duration(text: &str) -> &str {
    text.rsplit_once(" (").filter(|(_, rest)| number_at(rest).is_some()).map_or(text, |(start, _)| start)
}

/// The number with which a text begins.
pub(crate) fn number_at(text: &str) -> Option<u32> {
    text[..text.bytes().take_while(u8::is_ascii_digit).count()].parse().ok()
}

/// The number before a word in a summary such as `1 failed, 2 passed`, or 0.
pub(crate) fn count_of(summary: &str, word: &str) -> u32 {
    let before = summary.split_once(&format!(" {word}")).map_or("", |(before, _)| before);
    before.rsplit(' ').next().and_then(number_at).unwrap_or(0)
}

/// Adds a line to a report. A long report loses its middle.
pub(crate) fn add_line(report: &mut String, line: &str) {
    report.push_str(line);
    report.push('\n');
    if report.len() > 4 * KEPT {
        let boundary = |from: usize| (from..).find(|&at| report.is_char_boundary(at)).unwrap_or(from);
        report.replace_range(boundary(KEPT)..boundary(report.len() - KEPT), "…\n");
    }
}
