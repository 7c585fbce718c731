//! HTTP/1.0 and HTTP/1.1 (RFC 9112).

use std::collections::VecDeque;
use std::mem::take;

use httparse::Status::Complete;
use httparse::{EMPTY_HEADER, Header};

use crate::digest::Digest;
use crate::frame::Undecoded::{self, Malformed, TooLarge, Unsupported};
use crate::frame::{Input, MAX_PENDING, Result, Side};
use crate::message::{Message, Operation, Outcome, Request, Response, Status, Verb};
use crate::value::{MAX_BODY_BYTES, MAX_VALUE_BYTES, lossy, prefix};

const MAX_HEADERS: usize = 128;
const LINE_END: usize = b"\r\n".len();

/// What comes next in a stream.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Part {
    #[default]
    Head,
    /// The bytes that are left of a body. Without any, the next part is a head.
    Body(usize),
    ChunkSize,
    /// The bytes that are left of a chunk, with its line end.
    Chunk(usize),
    Trailer,
    BodyUntilClose,
}

/// The methods that change how a response is framed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Method {
    Head,
    Connect,
    Other,
}

#[derive(Clone, Default)]
pub(crate) struct Http1 {
    next: [Part; 2],
    request: Request,
    response: Response,
    /// The ids and the methods of the unanswered requests.
    pending: VecDeque<(u64, Method)>,
}

impl Part {
    /// The first part of the body that follows these headers.
    fn after(headers: &[Header<'_>], otherwise: Self) -> Result<Self> {
        let value = |name| headers.iter().find(|it| it.name.eq_ignore_ascii_case(name)).map(|it| lossy(it.value));
        if value("transfer-encoding").is_some_and(|codings| codings.to_ascii_lowercase().contains("chunked")) {
            return Ok(Self::ChunkSize);
        }
        value("content-length").map_or(Ok(otherwise), |length| length.parse().map(Self::Body).or(Err(Malformed)))
    }

    /// Reads a piece of a body and returns its length.
    fn read_body(&mut self, input: &[u8], body: &mut Vec<u8>, most: usize) -> Result<usize> {
        let mut keep = |length: usize| body.extend(input.iter().take(length.min(most - body.len())));
        let mut length = input.len();
        match *self {
            Self::Head | Self::BodyUntilClose => keep(length),
            Self::Body(left) => {
                length = length.min(left);
                keep(length);
                *self = Self::Body(left - length);
            }
            Self::Chunk(left) => {
                length = length.min(left);
                keep(left.saturating_sub(LINE_END));
                *self = if length == left { Self::ChunkSize } else { Self::Chunk(left - length) };
            }
            Self::ChunkSize => {
                let Complete((line, size)) = httparse::parse_chunk_size(input).or(Err(Malformed))? else {
                    return Ok(0);
                };
                length = line;
                *self = if size == 0 { Self::Trailer } else { Self::Chunk((size as usize).saturating_add(LINE_END)) };
            }
            Self::Trailer => {
                length = input.iter().position(|&byte| byte == b'\n').map_or(0, |end| end + 1);
                if (1..=LINE_END).contains(&length) {
                    *self = Self::Body(0);
                }
            }
        }
        Ok(length)
    }
}

fn reason(error: httparse::Error) -> Undecoded {
    if error == httparse::Error::TooManyHeaders { TooLarge } else { Malformed }
}

impl Http1 {
    pub(crate) fn decode(&mut self, input: Input<'_>, found: &mut Vec<Message>) -> Result<usize> {
        let side = input.side as usize;
        let (length, has_news) = match (self.next[side], input.side) {
            (Part::Head, Side::Client) => (self.read_request_head(input.bytes)?, true),
            (Part::Head, Side::Server) => (self.read_response_head(input, found)?, true),
            _ => self.read_body(input)?,
        };
        if length == 0 {
            return Ok(0);
        }
        let range = if input.side == Side::Client { &mut self.request.range } else { &mut self.response.range };
        input.extend(range, length);
        if self.next[side] == Part::Body(0) {
            found.push(self.finish(input.side));
        } else if has_news && self.next[side] != Part::Head {
            found.push(match input.side {
                Side::Client => Message::Request(self.request.clone()),
                Side::Server => Message::Response(self.response.clone()),
            });
        }
        Ok(length)
    }

    pub(crate) fn close(&mut self) -> Option<Message> {
        (self.next[Side::Server as usize] == Part::BodyUntilClose).then(|| self.finish(Side::Server))
    }

    fn finish(&mut self, side: Side) -> Message {
        self.next[side as usize] = Part::Head;
        if side == Side::Server {
            return Message::Response(Response { is_complete: true, ..take(&mut self.response) });
        }
        let request = take(&mut self.request);
        self.request.id = request.id + 1;
        Message::Request(Request { is_complete: true, ..request })
    }

    /// Returns the length of the piece, and whether the kept start of the body has grown.
    fn read_body(&mut self, input: Input<'_>) -> Result<(usize, bool)> {
        let part = &mut self.next[input.side as usize];
        if input.side == Side::Client {
            let body = &mut self.request.operations[0].body;
            let known = body.len();
            return Ok((part.read_body(input.bytes, body, MAX_VALUE_BYTES)?, body.len() > known));
        }
        let Outcome { body, long_body, .. } = &mut self.response.outcomes[0];
        let (known, length) = (body.len(), part.read_body(input.bytes, long_body, MAX_BODY_BYTES)?);
        body.extend(long_body.iter().take(MAX_VALUE_BYTES).skip(known));
        Ok((length, body.len() > known))
    }

    fn read_request_head(&mut self, input: &[u8]) -> Result<usize> {
        let mut headers = [EMPTY_HEADER; MAX_HEADERS];
        let mut head = httparse::Request::new(&mut headers);
        let Complete(length) = head.parse(input).map_err(reason)? else { return Ok(0) };
        let name = head.method.unwrap_or_default();
        let method = match name {
            "HEAD" => Method::Head,
            "CONNECT" => Method::Connect,
            _ => Method::Other,
        };
        self.pending.push_back((self.request.id, method));
        let key = head.headers.iter().find(|header| header.name.to_ascii_lowercase().contains("idempoten"));
        let idempotency_key = key.map(|header| Digest::default().with(header.value).0);
        let operation = Operation::new(Verb::Http(name.to_owned()), head.path.unwrap_or_default());
        self.request.operations = vec![Operation { idempotency_key, ..operation }];
        self.next[Side::Client as usize] = Part::after(head.headers, Part::Body(0))?;
        if self.pending.len() > MAX_PENDING { Err(TooLarge) } else { Ok(length) }
    }

    fn read_response_head(&mut self, input: Input<'_>, found: &mut Vec<Message>) -> Result<usize> {
        let mut headers = [EMPTY_HEADER; MAX_HEADERS];
        let mut head = httparse::Response::new(&mut headers);
        let Complete(length) = head.parse(input.bytes).map_err(reason)? else { return Ok(0) };
        let code = head.code.unwrap_or_default();
        // The final response follows an interim one, such as `100 Continue`.
        if code < 200 && code != 101 {
            return Ok(length);
        }
        let (request, method) = self.pending.pop_front().unzip();
        self.response.request = request;
        let location = head.headers.iter().find(|header| header.name.eq_ignore_ascii_case("location"));
        let location = location.map(|header| lossy(&prefix(header.value))).unwrap_or_default();
        self.response.add(Outcome { location, ..Outcome::new(Status::Http(code), head.reason.unwrap_or_default()) });
        if code == 101 || method == Some(Method::Connect) && code < 300 {
            input.extend(&mut self.response.range, length);
            found.push(self.finish(Side::Server));
            return Err(Unsupported);
        }
        let has_body = method != Some(Method::Head) && code != 204 && code != 304;
        self.next[Side::Server as usize] =
            if has_body { Part::after(head.headers, Part::BodyUntilClose)? } else { Part::Body(0) };
        Ok(length)
    }
}
