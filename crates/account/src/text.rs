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
