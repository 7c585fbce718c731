//! Decodes the two byte streams of a connection into requests and responses. The first bytes decide the protocol, so
//! any port will do. Whatever a decoder does not understand ends the decoding, and the rest counts as bytes.

mod hpack;
mod http1;
mod http2;
mod mysql;
mod postgres;
mod redis;
#[cfg(test)]
mod tests;
mod text;

pub use text::{LONGEST, clipped};

/// How many bytes may wait for the rest of their message, and how many of a long message are looked at.
const MOST_BUFFERED: usize = 1 << 20;
const LOOKED_AT: usize = 16 << 10;

/// Who sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Client,
    Server,
}

/// What a decoder has found. A later message with the same number completes the earlier one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    Request(u64, String),
    Response(u64, Status, String),
    /// The server sends something that nobody has asked for.
    Push(String),
}

/// What a response says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// More of it is to come.
    Partial,
    Success,
    Error,
}

/// The stream is not of the decoder's protocol, or no longer. It is shown under this name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Opaque(&'static str);

const TCP: Opaque = Opaque("TCP");
const TLS: Opaque = Opaque("TLS");

/// Decodes one protocol.
trait Decoder {
    /// Decodes the next piece of a side's stream, and returns its length; 0 if it is not complete. The length may
    /// exceed the input, and the rest of the piece is then skipped.
    fn decode(&mut self, side: Side, input: &[u8], found: &mut Vec<Message>) -> Result<usize, Opaque>;

    /// The server has closed its side.
    fn close(&mut self, _found: &mut Vec<Message>) {}
}

/// The start of a frame that has this length in all, once it or enough of it is there.
fn frame(input: &[u8], length: usize) -> Option<&[u8]> {
    input.get(..length.min(LOOKED_AT))
}

/// A number whose most significant byte comes first.
fn big_endian(bytes: &[u8]) -> usize {
    bytes.iter().fold(0, |number, &byte| number << 8 | usize::from(byte))
}

type Detected = (&'static str, Box<dyn Decoder>);

/// The protocol that begins with these bytes; `None` if they are too few to tell.
fn detect(side: Side, start: &[u8]) -> Result<Option<Detected>, Opaque> {
    Ok(Some(match (side, start) {
        (Side::Client, [0x16, 3, ..]) => return Err(TLS),
        (Side::Client, [b'*', b'1'..=b'9', ..]) => ("Redis", Box::<redis::Redis>::default()),
        (Side::Client, [b'P', b'R', b'I', b' ', ..]) => ("HTTP/2", Box::<http2::Http2>::default()),
        (Side::Client, [0, 0, _, _, 0, 3, ..] | [0, 0, 0, _, 4, 0xd2, ..]) => {
            ("PostgreSQL", Box::<postgres::Postgres>::default())
        }
        (Side::Client, [b'A'..=b'Z', b'A'..=b'Z', b'A'..=b'Z', _, ..]) => ("HTTP", Box::<http1::Http1>::default()),
        // An HTTP/2 server may send its settings first.
        (Side::Server, [0, 0, _, 4, 0, 0, ..]) => ("HTTP/2", Box::<http2::Http2>::default()),
        (Side::Server, [_, 0, 0, 0, 10, b'0'..=b'9', ..]) => ("MySQL", Box::<mysql::Mysql>::default()),
        (_, [_, _, _, _, _, _, ..]) => return Err(TCP),
        _ => return Ok(None),
    }))
}

#[derive(Default)]
struct Stream {
    buffer: Vec<u8>,
    /// How many bytes of the current piece are still to come, and what has been found in it.
    skipped: usize,
    held: Vec<Message>,
}

/// Decodes one connection.
#[derive(Default)]
pub struct Conversation {
    decoder: Option<Detected>,
    opaque: Option<Opaque>,
    streams: [Stream; 2],
}

impl Conversation {
    /// The name of its protocol, as far as that is known.
    pub fn protocol(&self) -> &'static str {
        self.opaque.map(|opaque| opaque.0).or(self.decoder.as_ref().map(|(name, _)| *name)).unwrap_or(TCP.0)
    }

    /// Whether its bytes are no longer decoded.
    pub fn is_opaque(&self) -> bool {
        self.opaque.is_some()
    }

    /// Returns the messages that these bytes complete.
    pub fn push(&mut self, side: Side, bytes: &[u8]) -> Vec<Message> {
        let mut found = Vec::new();
        if !self.is_opaque()
            && let Err(opaque) = self.decode(side, bytes, &mut found)
        {
            *self = Self { opaque: Some(opaque), ..Self::default() };
        }
        found
    }

    /// Returns the messages that the end of the server's stream completes.
    pub fn close(&mut self) -> Vec<Message> {
        let mut found = Vec::new();
        self.decoder.iter_mut().for_each(|(_, decoder)| decoder.close(&mut found));
        found
    }

    fn decode(&mut self, side: Side, bytes: &[u8], found: &mut Vec<Message>) -> Result<(), Opaque> {
        let stream = &mut self.streams[side as usize];
        let skipped = stream.skipped.min(bytes.len());
        stream.skipped -= skipped;
        if stream.skipped > 0 {
            return Ok(());
        }
        found.append(&mut stream.held);
        stream.buffer.extend(&bytes[skipped..]);
        if self.decoder.is_none() {
            self.decoder = detect(side, &stream.buffer)?;
        }
        let (Some((_, decoder)), mut at) = (&mut self.decoder, 0) else { return Ok(()) };
        while at < stream.buffer.len() {
            let length = decoder
                .decode(side, &stream.buffer[at..], &mut stream.held)
                .inspect_err(|_| found.append(&mut stream.held))?;
            at = at.saturating_add(length);
            if at <= stream.buffer.len() {
                found.append(&mut stream.held);
            }
            if length == 0 {
                break;
            }
        }
        stream.skipped = at.saturating_sub(stream.buffer.len());
        stream.buffer = stream.buffer.split_off(at.min(stream.buffer.len()));
        if stream.buffer.len() > MOST_BUFFERED { Err(TCP) } else { Ok(()) }
    }
}
