//! Shortens the texts of entries.

/// How many characters of a request or a response are kept.
pub(crate) const LONGEST: usize = 240;

/// Cuts a text to this many characters.
pub(crate) fn clipped(mut text: String, most: usize) -> String {
    if let Some((end, _)) = text.char_indices().nth(most) {
        text.truncate(end);
        text.push('…');
    }
    text
}

/// Removes the escape sequences that set colours.
pub(crate) fn without_colours(text: String) -> String {
    let Some((start, rest)) = text.split_once("\x1b[") else { return text };
    let mut plain = start.to_owned();
    for part in rest.split("\x1b[") {
        match part.trim_start_matches(|char: char| char.is_ascii_digit() || char == ';').strip_prefix(['m', 'K']) {
            Some(after) => plain += after,
            None => plain.extend(["\x1b[", part]),
        }
    }
    plain
}
