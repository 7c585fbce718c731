//! The format of ICMP echo messages.

use super::{Bytes, Segment, Way};

/// The place of the checksum in the header.
const CHECKSUM: std::ops::Range<usize> = 2..4;

/// The ICMP types of a request and of a reply.
pub(crate) fn types(way: Way) -> [u8; 2] {
    if way.is_of_version_6() { [128, 129] } else { [8, 0] }
}

/// The checksum of RFC 1071.
pub(crate) fn checksum(bytes: &[u8]) -> [u8; 2] {
    let word = |pair: &[u8]| u32::from(u16::from_be_bytes([pair[0], pair.get(1).copied().unwrap_or(0)]));
    let mut sum: u32 = bytes.chunks(2).map(word).sum();
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    (!(sum as u16)).to_be_bytes()
}

pub(crate) fn with_checksum(way: Way, mut message: Vec<u8>) -> Segment {
    message[CHECKSUM].fill(0);
    let sum = checksum(&message);
    message[CHECKSUM].copy_from_slice(&sum);
    Segment::Echo { way, bytes: Bytes(message.into()) }
}

/// The reply to a message, if that is a request.
pub(crate) fn reply(way: Way, message: &[u8]) -> Option<Segment> {
    let [request, reply] = types(way);
    (message[0] == request).then(|| with_checksum(way, [&[reply], &message[1..]].concat()))
}
