//! Turns the bytes of programs into short texts.

/// How many characters of a request or a response are kept.
pub const LONGEST: usize = 240;

/// Cuts a text to this many characters.
pub fn clipped(mut text: String, most: usize) -> String {
    if let Some((end, _)) = text.char_indices().nth(most) {
        text.truncate(end);
        text.push('…');
    }
    text
}

/// The start of some bytes on one line. Binary data is reduced to the ASCII words in it.
pub(crate) fn readable(bytes: &[u8]) -> String {
    let start = &bytes[..bytes.len().min(4 * LONGEST)];
    let text = String::from_utf8_lossy(start);
    let is_binary = |char: char| char == '\u{fffd}' || char.is_control() && !char.is_whitespace();
    // The last character may be cut in two.
    let words: Vec<&str> = if text.trim_end_matches('\u{fffd}').contains(is_binary) {
        text.split(|char: char| !char.is_ascii() || char.is_control()).filter(|word| word.trim().len() >= 3).collect()
    } else {
        text.split_whitespace().collect()
    };
    clipped(words.join(" "), LONGEST)
}

/// Adds a part after a separator, unless the text is long enough.
pub(crate) fn append(text: &mut String, separator: &str, part: &str) {
    if text.len() <= 4 * LONGEST && !part.is_empty() {
        text.push_str(if text.is_empty() { "" } else { separator });
        text.push_str(part);
    }
}
