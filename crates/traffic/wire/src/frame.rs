//! What all decoders share: their input, their errors, and functions that take fields from the front of a slice.

use std::ops::Range;

use crate::value::{Value, prefix};

/// How many bytes of a frame a decoder sees. The rest of a longer frame is skipped.
pub(crate) const MAX_FRAME_BYTES: usize = 64 << 10;
/// How many requests may wait for their responses, and how many prepared statements are remembered.
pub(crate) const MAX_PENDING: usize = 100_000;
pub(crate) const MAX_STATEMENTS: usize = 10_000;

/// The sender of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// The side that opened the connection.
    Client,
    /// The side that accepted it.
    Server,
}

/// Why the rest of a connection is not decoded. It says nothing about whether the programs are correct.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Undecoded {
    /// The first bytes match no supported protocol.
    UnknownProtocol,
    /// The connection is encrypted with TLS.
    Tls,
    /// It uses a feature such as compression, replication, a WebSocket or a tunnel.
    Unsupported,
    /// The bytes do not follow the protocol, as far as the decoder knows it.
    Malformed,
    /// A header is too long, or too many requests are unanswered.
    TooLarge,
}

pub(crate) type Result<T> = std::result::Result<T, Undecoded>;

/// Bytes of one stream that begin with a frame. There is at least one.
#[derive(Clone, Copy)]
pub(crate) struct Input<'a> {
    pub(crate) side: Side,
    /// The position of the first byte in the stream.
    pub(crate) offset: u64,
    pub(crate) bytes: &'a [u8],
}

impl<'a> Input<'a> {
    /// The frame of this length, once all of it or its first [`MAX_FRAME_BYTES`] are there.
    pub(crate) fn frame(self, length: usize) -> Option<&'a [u8]> {
        self.bytes.get(..length.min(MAX_FRAME_BYTES))
    }

    /// Extends the range of a message to the end of the frame of this length.
    pub(crate) fn extend(self, range: &mut Range<u64>, length: usize) {
        let start = if range.is_empty() { self.offset } else { range.start };
        *range = start..self.offset + length as u64;
    }
}

pub(crate) fn take<'a>(input: &mut &'a [u8], length: usize) -> Result<&'a [u8]> {
    input.split_off(..length).ok_or(Undecoded::Malformed)
}

pub(crate) fn big_endian(input: &mut &[u8], length: usize) -> Result<u64> {
    Ok(take(input, length)?.iter().fold(0, |number, &byte| number << 8 | u64::from(byte)))
}

pub(crate) fn little_endian(input: &mut &[u8], length: usize) -> Result<u64> {
    Ok(take(input, length)?.iter().rev().fold(0, |number, &byte| number << 8 | u64::from(byte)))
}

/// Interprets the lowest `length` bytes of a number as two's complement.
pub(crate) fn signed(number: u64, length: usize) -> i64 {
    let unused_bits = 64 - 8 * length;
    (number as i64) << unused_bits >> unused_bits
}

/// Takes a string up to its zero byte, or up to the end of the input.
pub(crate) fn c_string<'a>(input: &mut &'a [u8]) -> &'a [u8] {
    let text = input.split(|&byte| byte == 0).next().unwrap_or_default();
    *input = input.get(text.len() + 1..).unwrap_or_default();
    text
}

/// Takes a value of this length, which may reach beyond the visible part of its frame.
pub(crate) fn sized_value(input: &mut &[u8], length: u64, decode: impl FnOnce(&[u8]) -> Value) -> Value {
    match input.split_off(..length as usize) {
        Some(bytes) => decode(bytes),
        None => Value::Truncated(prefix(std::mem::take(input))),
    }
}
