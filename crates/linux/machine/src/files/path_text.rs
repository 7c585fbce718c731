//! Paths are bytes on Linux, and strings here.

use std::borrow::Cow;

/// The last 256 code points, which are for private use, stand for single bytes of a path.
const ESCAPES: u32 = 0x10_ff00;

/// Turns the bytes of a path into a string without losing any, also if they are not UTF-8.
#[must_use]
pub fn decode_path(bytes: &[u8]) -> String {
    // Each escape begins with this byte.
    if let Some(plain) = str::from_utf8(bytes).ok().filter(|_| !bytes.contains(&0xf4)) {
        return plain.to_owned();
    }
    let escape = |byte: u8| char::from_u32(ESCAPES + u32::from(byte)).unwrap_or_default();
    let mut path = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for char in chunk.valid().chars() {
            if u32::from(char) < ESCAPES { path.push(char) } else { path.extend(char.to_string().bytes().map(escape)) }
        }
        path.extend(chunk.invalid().iter().copied().map(escape));
    }
    path
}

/// The inverse of [`decode_path`].
#[must_use]
pub fn encode_path(path: &str) -> Cow<'_, [u8]> {
    if path.is_ascii() {
        return path.as_bytes().into();
    }
    let bytes = |char: char| match u32::from(char).checked_sub(ESCAPES) {
        Some(byte) => vec![byte as u8],
        None => char.to_string().into_bytes(),
    };
    path.chars().flat_map(bytes).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_path_survives_decoding() {
        for path in [&b"/plain"[..], "/gr\u{fc}n".as_bytes(), b"n\xfe\xff", "\u{10ff41}".as_bytes(), b"\xf4\x8f"] {
            assert_eq!(encode_path(&decode_path(path)), path);
        }
    }
}
