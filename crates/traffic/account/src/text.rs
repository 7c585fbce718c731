//! Makes the texts of entries short and readable.

use seedstorm_base::shorten::clipped;

/// How many characters of a request or a response are kept.
pub(crate) const LONGEST: usize = 240;

/// Whether some bytes begin with ASCII text.
pub(crate) fn is_text(bytes: &[u8]) -> bool {
    bytes.iter().take(32).all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace())
}

/// The start of some bytes, such as `30 0c 00*4 "topic"`: text is in quotes, and the rest in hexadecimal.
pub(crate) fn dump(bytes: &[u8]) -> String {
    /// Fewer printable bytes are more likely numbers, and fewer equal bytes are not worth a count.
    const SHORTEST: usize = 3;
    let (mut rest, mut parts) = (&bytes[..bytes.len().min(LONGEST)], Vec::new());
    while let (Some(first), Some(chunk)) = (rest.first(), rest.utf8_chunks().next()) {
        let text =
            chunk.valid().split(|it: char| it.is_control() && it != '\r' && it != '\n').next().unwrap_or_default();
        let (part, length) = match rest.iter().take_while(|&it| it == first).count() {
            _ if text.len() >= SHORTEST.min(bytes.len()) => {
                (format!("\"{}\"", text.replace('\r', "\\r").replace('\n', "\\n")), text.len())
            }
            equal @ SHORTEST.. => (format!("{first:02x}*{equal}"), equal),
            _ => (format!("{first:02x}"), 1),
        };
        parts.push(part);
        rest = &rest[length..];
    }
    clipped(parts.join(" ") + if bytes.len() > LONGEST { "…" } else { "" }, LONGEST)
}
