//! HTTP/1.0 and HTTP/1.1 (RFC 9112).

use std::collections::VecDeque;

use httparse::{EMPTY_HEADER, Header, Status as Parsed};

use super::{Decoder, Message, Opaque, Side, Status, TCP};
use crate::text::{LONGEST, append, readable};

/// How many headers a message may have, and how many bytes its head or a line between its chunks.
const MOST_HEADERS: usize = 128;
const LONGEST_HEAD: usize = 64 << 10;

/// What comes next in a stream.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Part {
    #[default]
    Head,
    Body(usize),
    ChunkSize,
    /// The bytes that are left of a chunk, with its line end.
    Chunk(usize),
    Trailer,
    BodyUntilClose,
}

/// The current message of one side.
#[derive(Default)]
struct Reader {
    next: Part,
    /// How many messages were complete before it.
    number: u64,
    first_line: String,
    body: Vec<u8>,
    is_error: bool,
}

#[derive(Default)]
pub(super) struct Http1 {
    sides: [Reader; 2],
    /// For each request without a response: whether it is a `HEAD`, and whether it is a `CONNECT`.
    methods: VecDeque<[bool; 2]>,
}

fn body_by(headers: &[Header<'_>], otherwise: Part) -> Result<Part, Opaque> {
    let value = |name: &str| {
        headers.iter().find(|it| it.name.eq_ignore_ascii_case(name)).map(|it| String::from_utf8_lossy(it.value))
    };
    if value("transfer-encoding").is_some_and(|codings| codings.to_ascii_lowercase().contains("chunked")) {
        return Ok(Part::ChunkSize);
    }
    value("content-length").map_or(Ok(otherwise), |length| length.trim().parse().map(Part::Body).map_err(|_| TCP))
}

impl Reader {
    fn report(&self, side: Side, is_complete: bool) -> Message {
        let mut text = self.first_line.clone();
        append(&mut text, " ", &readable(&self.body));
        match (side, is_complete, self.is_error) {
            (Side::Client, ..) => Message::Request(self.number, text),
            (Side::Server, false, _) => Message::Response(self.number, Status::Partial, text),
            (Side::Server, true, false) => Message::Response(self.number, Status::Success, text),
            (Side::Server, true, true) => Message::Response(self.number, Status::Error, text),
        }
    }

    fn keep(&mut self, bytes: &[u8]) {
        self.body.extend(bytes.iter().take((4 * LONGEST).saturating_sub(self.body.len())));
    }

    fn read_body(&mut self, input: &[u8]) -> Result<usize, Opaque> {
        let line = || input.iter().position(|&byte| byte == b'\n').map(|end| end + 1);
        let (length, next) = match self.next {
            Part::Head | Part::BodyUntilClose => {
                self.keep(input);
                (input.len(), self.next)
            }
            Part::Body(left) => {
                let length = left.min(input.len());
                self.keep(&input[..length]);
                (length, Part::Body(left - length))
            }
            Part::Chunk(left) => {
                let length = left.min(input.len());
                self.keep(&input[..length.min(left.saturating_sub(2))]);
                (length, if length == left { Part::ChunkSize } else { Part::Chunk(left - length) })
            }
            Part::ChunkSize => match httparse::parse_chunk_size(input).map_err(|_| TCP)? {
                Parsed::Partial => (0, self.next),
                Parsed::Complete((length, 0)) => (length, Part::Trailer),
                Parsed::Complete((length, size)) => (length, Part::Chunk((size as usize).saturating_add(2))),
            },
            Part::Trailer => {
                line().map_or((0, self.next), |end| (end, if end <= 2 { Part::Body(0) } else { self.next }))
            }
        };
        self.next = next;
        Ok(length)
    }
}

impl Http1 {
    fn read_request_head(&mut self, input: &[u8]) -> Result<usize, Opaque> {
        let (mut headers, reader) = ([EMPTY_HEADER; MOST_HEADERS], &mut self.sides[0]);
        let mut request = httparse::Request::new(&mut headers);
        let Parsed::Complete(length) = request.parse(input).map_err(|_| TCP)? else { return Ok(0) };
        let method = request.method.unwrap_or_default();
        reader.first_line = format!("{method} {}", readable(request.path.unwrap_or_default().as_bytes()));
        reader.next = body_by(request.headers, Part::Body(0))?;
        self.methods.push_back([method == "HEAD", method == "CONNECT"]);
        Ok(length)
    }

    fn read_response_head(&mut self, input: &[u8], found: &mut Vec<Message>) -> Result<usize, Opaque> {
        let (mut headers, reader) = ([EMPTY_HEADER; MOST_HEADERS], &mut self.sides[1]);
        let mut response = httparse::Response::new(&mut headers);
        let Parsed::Complete(length) = response.parse(input).map_err(|_| TCP)? else { return Ok(0) };
        let code = response.code.unwrap_or_default();
        if code < 200 && code != 101 {
            return Ok(length);
        }
        let [is_head, is_connect] = self.methods.pop_front().unwrap_or_default();
        (reader.first_line, reader.is_error) = (code.to_string(), code >= 500);
        append(&mut reader.first_line, " ", &readable(response.reason.unwrap_or_default().as_bytes()));
        if code == 101 || is_connect && code < 300 {
            found.push(reader.report(Side::Server, true));
            return Err(TCP);
        }
        let has_body = !is_head && code != 204 && code != 304;
        reader.next = if has_body { body_by(response.headers, Part::BodyUntilClose)? } else { Part::Body(0) };
        Ok(length)
    }
}

impl Decoder for Http1 {
    fn decode(&mut self, side: Side, input: &[u8], found: &mut Vec<Message>) -> Result<usize, Opaque> {
        let (part, known) = (self.sides[side as usize].next, self.sides[side as usize].body.len());
        let length = match (part, side) {
            (Part::Head, Side::Client) => self.read_request_head(input)?,
            (Part::Head, Side::Server) => self.read_response_head(input, found)?,
            _ => self.sides[side as usize].read_body(input)?,
        };
        let reader = &mut self.sides[side as usize];
        if reader.next == Part::Body(0) {
            found.push(reader.report(side, true));
            *reader = Reader { number: reader.number + 1, ..Reader::default() };
        } else if reader.next != Part::Head && (part == Part::Head || reader.body.len() > known) {
            found.push(reader.report(side, false));
        }
        if length == 0 && input.len() > LONGEST_HEAD { Err(TCP) } else { Ok(length) }
    }

    fn close(&mut self, found: &mut Vec<Message>) {
        found.extend((self.sides[1].next == Part::BodyUntilClose).then(|| self.sides[1].report(Side::Server, true)));
    }
}
