//! Decompresses the start of an HTTP body. Its first bytes tell the format, except that brotli has no signature.

use std::io::Read;

use brotli_decompressor::Decompressor;
use flate2::bufread::{GzDecoder, ZlibDecoder};
use ruzstd::decoding::StreamingDecoder;

use crate::value::{MAX_BODY_BYTES, lossy};

/// The largest window that HTTP allows for zstd. The decoder allocates as much as a frame asks for.
const MAX_ZSTD_WINDOW: u64 = 8 << 20;

/// Up to this many bytes of a stream. It may be cut off, which is an error only after its start has been read.
fn start_of(stream: impl Read, most: usize) -> Vec<u8> {
    let mut plain = Vec::new();
    _ = stream.take(most as u64).read_to_end(&mut plain);
    plain
}

/// The start of a body as text, without gzip's compression.
pub(crate) fn without_gzip(body: &[u8], most: usize) -> String {
    if body.starts_with(b"\x1f\x8b") { lossy(&start_of(GzDecoder::new(body), most)) } else { lossy(body) }
}

/// The start of a body as text, without any usual compression.
pub fn decompressed(body: &[u8]) -> String {
    let is_binary = |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace();
    let plain = match body {
        [0x1f, 0x8b, ..] => Vec::new(),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => StreamingDecoder::new_with_max_window_size(body, MAX_ZSTD_WINDOW)
            .map(|stream| start_of(stream, MAX_BODY_BYTES))
            .unwrap_or_default(),
        [0x78, 0x01 | 0x5e | 0x9c | 0xda, ..] => start_of(ZlibDecoder::new(body), MAX_BODY_BYTES),
        _ if body.iter().any(is_binary) => start_of(Decompressor::new(body, 4096), MAX_BODY_BYTES),
        _ => Vec::new(),
    };
    if plain.is_empty() { without_gzip(body, MAX_BODY_BYTES) } else { lossy(&plain) }
}
