//! PostgreSQL's frontend/backend protocol, version 3. A request is all that one `ReadyForQuery` answers.

use std::collections::BTreeMap;

use super::{Decoder, Message, Opaque, Side, Status, TCP, TLS, big_endian, frame};
use crate::text::{append, readable};

/// The codes with which a client asks for TLS or for GSS encryption.
const ENCRYPTION: [usize; 2] = [80_877_103, 80_877_104];
/// How many rows of a result are shown, and how many prepared statements are remembered.
const SHOWN_ROWS: usize = 10;
const MOST_STATEMENTS: usize = 10_000;

#[derive(Default)]
pub(super) struct Postgres {
    has_started: bool,
    /// Whether the server's next byte answers a request for encryption.
    is_negotiating: bool,
    /// The text of each prepared statement, by its name.
    statements: BTreeMap<Vec<u8>, String>,
    /// How many requests are complete, and how many responses.
    asked: u64,
    answered: u64,
    /// The statements of the current request, and the one that it has only prepared.
    request: String,
    prepared: String,
    /// The current response: its tags or its error, and its first rows.
    response: String,
    rows: (usize, String),
    is_error: bool,
}

/// Takes a string up to its zero byte.
fn string<'a>(input: &mut &'a [u8]) -> &'a [u8] {
    let length = input.iter().position(|&byte| byte == 0).unwrap_or(input.len());
    let text = &input[..length];
    *input = input.get(length + 1..).unwrap_or_default();
    text
}

/// A value in the text format or in the binary one. Short values that are no text are taken for integers.
fn value(bytes: &[u8]) -> String {
    let is_text = str::from_utf8(bytes).is_ok_and(|text| !text.contains(|it: char| it.is_control() && it != '\n'));
    match (bytes.len(), bytes.first()) {
        (1 | 2 | 4, _) | (8, Some(0 | 0xff)) if !is_text || bytes == b"\n" => {
            let unused = 64 - 8 * bytes.len();
            ((big_endian(bytes) as i64) << unused >> unused).to_string()
        }
        (..=16, _) if !is_text => bytes.iter().fold("\\x".to_owned(), |text, byte| text + &format!("{byte:02x}")),
        _ => readable(bytes),
    }
}

/// A counted list of values, as far as it is there.
fn values(mut input: &[u8]) -> Vec<String> {
    let count = input.split_off(..2).map_or(0, big_endian);
    let next = |_| match input.split_off(..4)? {
        [0xff, ..] => Some("NULL".to_owned()),
        length => input.split_off(..big_endian(length).min(input.len())).map(value),
    };
    (0..count.min(100)).map_while(next).collect()
}

impl Postgres {
    fn read_startup(&mut self, mut body: &[u8], found: &mut Vec<Message>) {
        let code = body.split_off(..4).map_or(0, big_endian);
        self.is_negotiating = ENCRYPTION.contains(&code);
        if code >> 16 == 3 {
            let mut text = "connect".to_owned();
            while let (name @ [_, ..], value) = (string(&mut body), string(&mut body)) {
                let word = [(&b"user"[..], " as "), (b"database", " to ")].into_iter().find(|(it, _)| *it == name);
                word.into_iter().for_each(|(_, word)| append(&mut text, word, &readable(value)));
            }
            found.push(Message::Request(0, text));
            (self.has_started, self.asked) = (true, 1);
        }
    }

    fn read_bind(&mut self, mut body: &[u8]) {
        let (_portal, name) = (string(&mut body), string(&mut body));
        let count = body.split_off(..2).map_or(0, big_endian);
        let values = values(body.get(2 * count..).unwrap_or_default());
        append(&mut self.request, "; ", self.statements.get(name).map_or("a prepared statement", String::as_str));
        append(&mut self.request, " with ", &values.join(", "));
    }

    fn read_client(&mut self, kind: u8, mut body: &[u8], found: &mut Vec<Message>) {
        match kind {
            b'Q' => append(&mut self.request, "; ", &readable(string(&mut body))),
            b'P' => {
                let (name, text) = (string(&mut body).to_vec(), readable(string(&mut body)));
                self.prepared = format!("prepare {text}");
                (self.statements.len() == MOST_STATEMENTS).then(|| self.statements.pop_first());
                self.statements.insert(name, text);
            }
            b'B' => self.read_bind(body),
            _ => {}
        }
        if matches!(kind, b'Q' | b'E' | b'S' | b'F') {
            let text = [&self.request, &self.prepared].into_iter().find(|text| !text.is_empty());
            found.push(Message::Request(self.asked, text.map_or("sync", String::as_str).to_owned()));
        }
        if matches!(kind, b'Q' | b'S' | b'F') {
            (self.asked, self.request, self.prepared) = (self.asked + 1, String::new(), String::new());
        }
    }

    /// Returns whether the error ends the connection.
    fn read_error(&mut self, mut body: &[u8]) -> bool {
        let fields: Vec<&[u8]> = std::iter::from_fn(|| Some(string(&mut body)).filter(|it| !it.is_empty())).collect();
        let field = |code: u8| fields.iter().find(|it| it[0] == code).map(|it| readable(&it[1..])).unwrap_or_default();
        append(&mut self.response, "; ", &format!("{} {}: {}", field(b'S'), field(b'C'), field(b'M')));
        self.is_error = true;
        ["FATAL", "PANIC"].contains(&field(b'V').as_str())
    }

    fn read_server(&mut self, kind: u8, mut body: &[u8], found: &mut Vec<Message>) {
        match kind {
            b'D' if self.rows.0 < SHOWN_ROWS => {
                append(&mut self.rows.1, " ", &format!("({})", values(body).join(", ")));
                self.rows.0 += 1;
            }
            b'C' => {
                append(&mut self.response, "; ", &readable(string(&mut body)));
                append(&mut self.response, ": ", &std::mem::take(&mut self.rows).1);
            }
            b'A' => found.push(Message::Push(format!("NOTIFY {}", readable(body.get(4..).unwrap_or_default())))),
            b'G' | b'H' | b'W' => found.push(Message::Response(self.answered, Status::Partial, "COPY".to_owned())),
            _ => {}
        }
        if kind == b'Z' || kind == b'E' && self.read_error(body) {
            let status = if std::mem::take(&mut self.is_error) { Status::Error } else { Status::Success };
            let text =
                Some(std::mem::take(&mut self.response)).filter(|text| !text.is_empty()).unwrap_or("ready".into());
            found.push(if self.answered < self.asked {
                Message::Response(self.answered, status, text)
            } else {
                Message::Push(text)
            });
            (self.answered, self.rows) = (self.asked.min(self.answered + 1), Default::default());
        }
    }
}

impl Decoder for Postgres {
    fn decode(&mut self, side: Side, input: &[u8], found: &mut Vec<Message>) -> Result<usize, Opaque> {
        if side == Side::Server && std::mem::take(&mut self.is_negotiating) {
            return if input[0] == b'N' { Ok(1) } else { Err(TLS) };
        }
        let start = usize::from(side == Side::Server || self.has_started);
        let Some(length) = input.get(start..start + 4).map(big_endian) else { return Ok(0) };
        if !(4..=1 << 30).contains(&length) || start == 1 && !input[0].is_ascii_alphanumeric() {
            return Err(TCP);
        }
        let Some(body) = frame(input, start + length).map(|whole| &whole[start + 4..]) else { return Ok(0) };
        match side {
            Side::Client if start == 0 => self.read_startup(body, found),
            Side::Client => self.read_client(input[0], body, found),
            Side::Server => self.read_server(input[0], body, found),
        }
        Ok(start + length)
    }
}
