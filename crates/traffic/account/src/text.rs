//! Makes the texts of entries short and readable.

use std::borrow::Cow;
use std::io::Read;

use flate2::bufread::GzDecoder;
use seedstorm_wire::Response;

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

/// A response in which the start of a body in gzip is decompressed.
pub(crate) fn decompressed(response: &Response) -> Cow<'_, Response> {
    const GZIP: [u8; 3] = [0x1f, 0x8b, 8];
    let mut response = Cow::Borrowed(response);
    if let Some(outcome) = response.outcomes.first().filter(|it| it.body.starts_with(&GZIP)) {
        let mut plain = Vec::new();
        // Only the start of a body is kept, so the stream may end early.
        _ = GzDecoder::new(&outcome.body[..]).take(4 * LONGEST as u64).read_to_end(&mut plain);
        if !plain.is_empty() {
            response.to_mut().outcomes[0].body = plain;
        }
    }
    response
}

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
