//! HTTP/2 without TLS (RFC 9113), and gRPC's methods and status codes.

use std::collections::BTreeMap;

use httlib_hpack::table::Table;

use super::hpack::{self, Field};
use super::{Decoder, MOST_BUFFERED, Message, Opaque, Side, Status, TCP, big_endian, frame};
use crate::text::{append, readable};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEADER: usize = 9;

/// Types of frames.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const PUSH_PROMISE: u8 = 5;
const CONTINUATION: u8 = 9;

/// Their flags.
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;
const PADDED: u8 = 8;
const PRIORITY: u8 = 0x20;

const WANTED: [&str; 6] = [":method", ":path", ":status", "content-type", "grpc-status", "grpc-message"];

#[rustfmt::skip]
const GRPC_CODES: [&str; 17] = [
    "OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
    "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
    "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
];

/// A request with its response so far.
#[derive(Default)]
struct Stream {
    /// For each side: what its headers say, and the text in its first data.
    heads: [String; 2],
    bodies: [Option<String>; 2],
    is_error: bool,
}

#[derive(Default)]
pub(super) struct Http2 {
    has_preface: bool,
    tables: [Table<'static>; 2],
    /// For each side: the header block that has begun, with the type and the flags of its first frame.
    blocks: [(Vec<u8>, u8, u8); 2],
    streams: BTreeMap<u64, Stream>,
}

impl Stream {
    fn read_headers(&mut self, side: Side, fields: &[Field]) {
        let field = |name: &str| fields.iter().find(|(it, _)| it == name.as_bytes()).map(|(_, value)| readable(value));
        let head = &mut self.heads[side as usize];
        if let Some(path) = field(":path") {
            let is_grpc = field("content-type").is_some_and(|kind| kind.starts_with("application/grpc"));
            *head =
                format!("{} {path}", if is_grpc { "gRPC".to_owned() } else { field(":method").unwrap_or_default() });
        } else if let Some(code) = field("grpc-status") {
            self.is_error = code != "0";
            *head =
                code.parse().ok().and_then(|code: usize| GRPC_CODES.get(code)).map_or(code, |&name| name.to_owned());
            append(head, ": ", &field("grpc-message").unwrap_or_default().replace("%20", " "));
        } else if let Some(status) = field(":status") {
            (self.is_error, *head) = (status.starts_with('5'), status);
        }
    }

    fn report(&self, id: u64, side: Side, has_ended: bool) -> Message {
        let mut text = self.heads[side as usize].clone();
        append(&mut text, " ", self.bodies[side as usize].as_deref().unwrap_or_default());
        match (side, has_ended, self.is_error) {
            (Side::Client, ..) => Message::Request(id, text),
            (Side::Server, false, _) => Message::Response(id, Status::Partial, text),
            (Side::Server, true, false) => Message::Response(id, Status::Success, text),
            (Side::Server, true, true) => Message::Response(id, Status::Error, text),
        }
    }
}

impl Http2 {
    /// Adds a frame to a header block. Returns the fields and the flags of the block once it is complete.
    fn read_block(
        &mut self,
        side: Side,
        (kind, flags): (u8, u8),
        payload: &[u8],
    ) -> Result<Option<(Vec<Field>, u8)>, Opaque> {
        let (block, mut fragment) = (&mut self.blocks[side as usize], payload);
        if kind != CONTINUATION {
            let padding = if flags & PADDED == 0 { 0 } else { usize::from(*fragment.split_off_first().ok_or(TCP)?) };
            let before = if kind == PUSH_PROMISE {
                4
            } else if flags & PRIORITY != 0 {
                5
            } else {
                0
            };
            fragment = fragment.get(before..fragment.len().checked_sub(padding).ok_or(TCP)?).ok_or(TCP)?;
            *block = (Vec::new(), kind, flags);
        }
        block.0.extend(fragment);
        if flags & END_HEADERS == 0 {
            return if block.0.len() > MOST_BUFFERED { Err(TCP) } else { Ok(None) };
        }
        let (bytes, first_kind, first_flags) = std::mem::take(block);
        let fields = hpack::decode(&mut self.tables[side as usize], &bytes, &WANTED).ok_or(TCP)?;
        Ok((first_kind == HEADERS).then_some((fields, first_flags)))
    }
}

impl Decoder for Http2 {
    fn decode(&mut self, side: Side, input: &[u8], found: &mut Vec<Message>) -> Result<usize, Opaque> {
        if side == Side::Client && !self.has_preface {
            self.has_preface = input.starts_with(PREFACE);
            return if self.has_preface {
                Ok(PREFACE.len())
            } else {
                PREFACE.starts_with(input).then_some(0).ok_or(TCP)
            };
        }
        let Some(header) = input.get(..HEADER) else { return Ok(0) };
        let (length, kind, mut flags) = (HEADER + big_endian(&header[..3]), header[3], header[4]);
        let id = (big_endian(&header[5..]) & 0x7fff_ffff) as u64;
        let is_block = [HEADERS, PUSH_PROMISE, CONTINUATION].contains(&kind);
        let Some(whole) = (if is_block { input.get(..length) } else { frame(input, length) }) else { return Ok(0) };
        match kind {
            _ if is_block => {
                let Some((fields, first)) = self.read_block(side, (kind, flags), &whole[HEADER..])? else {
                    return Ok(length);
                };
                if side == Side::Client && fields.iter().any(|(name, _)| name == b":path") {
                    self.streams.insert(id, Stream::default());
                }
                self.streams.entry(id).and_modify(|stream| stream.read_headers(side, &fields));
                flags = first;
            }
            DATA => {
                let Some(stream) = self.streams.get_mut(&id) else { return Ok(length) };
                let body = &mut stream.bodies[side as usize];
                if body.is_some() && flags & END_STREAM == 0 {
                    return Ok(length);
                }
                body.get_or_insert_with(|| readable(&whole[HEADER..]));
            }
            RST_STREAM if self.streams.remove(&id).is_some() && side == Side::Server => {
                found.push(Message::Response(
                    id,
                    Status::Error,
                    format!("RST_STREAM with code {}", big_endian(whole.get(HEADER..HEADER + 4).ok_or(TCP)?)),
                ));
            }
            _ => return Ok(length),
        }
        let has_ended = side == Side::Server && flags & END_STREAM != 0;
        found.extend(self.streams.get(&id).map(|stream| stream.report(id, side, has_ended)));
        has_ended.then(|| self.streams.remove(&id));
        Ok(length)
    }
}
