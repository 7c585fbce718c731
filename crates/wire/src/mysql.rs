//! The client/server protocol of MySQL and MariaDB, version 4.1.

use std::collections::{BTreeMap, VecDeque};

use super::{Decoder, Message, Opaque, Side, Status, TCP, TLS, frame};
use crate::text::{append, readable};

/// Capabilities of a client.
const COMPRESS: u64 = 0x20;
const SSL: u64 = 0x800;
const DEPRECATE_EOF: u64 = 1 << 24;
const QUERY_ATTRIBUTES: u64 = 1 << 27;

/// The first bytes of packets of the server.
const OK: u8 = 0;
const END: u8 = 0xfe;
const ERROR: u8 = 0xff;

/// How many rows of a result are shown, and how many prepared statements are remembered.
const SHOWN_ROWS: u64 = 10;
const MOST_STATEMENTS: usize = 10_000;

/// What a response will be like.
#[derive(Clone)]
enum Expected {
    Login,
    Prepared(String),
    /// A status or rows, which may be in the binary format.
    Result(bool),
}

/// A result set that has begun.
#[derive(Default)]
struct Rows {
    has_columns: bool,
    count: u64,
    text: String,
}

#[derive(Default)]
pub(super) struct Mysql {
    /// `None` before the login.
    capabilities: Option<u64>,
    statements: BTreeMap<u64, String>,
    asked: u64,
    pending: VecDeque<(u64, Expected)>,
    rows: Option<Rows>,
}

fn little_endian(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |number, &byte| number << 8 | u64::from(byte))
}

/// Takes an integer of variable length.
fn integer(input: &mut &[u8]) -> Option<u64> {
    let length = match *input.split_off_first()? {
        0xfc => 2,
        0xfd => 3,
        0xfe => 8,
        small => return Some(small.into()),
    };
    input.split_off(..length).map(little_endian)
}

fn text_row(mut row: &[u8]) -> String {
    let value = || match row {
        [0xfb, ..] => row.split_off_first().map(|_| "NULL".to_owned()),
        _ => integer(&mut row).and_then(|length| row.split_off(..(length as usize).min(row.len()))).map(readable),
    };
    std::iter::from_fn(value).take(100).collect::<Vec<_>>().join(", ")
}

impl Mysql {
    fn ask(&mut self, text: String, expected: Expected, found: &mut Vec<Message>) {
        found.push(Message::Request(self.asked, text));
        self.pending.push_back((self.asked, expected));
        self.asked += 1;
    }

    fn read_login(&mut self, packet: &[u8], found: &mut Vec<Message>) -> Result<(), Opaque> {
        let capabilities = little_endian(packet.get(..4).ok_or(TCP)?);
        if capabilities & (SSL | COMPRESS) != 0 {
            return Err(if capabilities & SSL == 0 { TCP } else { TLS });
        }
        let user = packet.get(32..).and_then(|rest| rest.split(|&byte| byte == 0).next()).unwrap_or_default();
        self.capabilities = Some(capabilities);
        self.ask(format!("connect as {}", readable(user)), Expected::Login, found);
        Ok(())
    }

    fn read_command(&mut self, packet: &[u8], found: &mut Vec<Message>) {
        let Some((&command, rest)) = packet.split_first() else { return };
        let has_attributes = self.capabilities.is_some_and(|all| all & QUERY_ATTRIBUTES != 0);
        let (text, expected) = match command {
            // These get no response: quit, long data, and closing a statement.
            0x01 | 0x18 | 0x19 => return,
            0x02 => (format!("USE {}", readable(rest)), Expected::Result(false)),
            0x03 if has_attributes => (readable(rest.strip_prefix(&[0, 1]).unwrap_or(rest)), Expected::Result(false)),
            0x03 => (readable(rest), Expected::Result(false)),
            0x0e => ("ping".to_owned(), Expected::Result(false)),
            0x16 => (format!("prepare {}", readable(rest)), Expected::Prepared(readable(rest))),
            0x17 => {
                let statement = rest.get(..4).and_then(|id| self.statements.get(&little_endian(id)));
                let mut text = statement.map_or("a prepared statement", String::as_str).to_owned();
                append(&mut text, " with ", &readable(rest));
                (text, Expected::Result(true))
            }
            other => (format!("command {other:#04x}"), Expected::Result(false)),
        };
        self.ask(text, expected, found);
    }

    /// Returns the text of the result set once it is complete.
    fn read_row(&mut self, packet: &[u8], is_binary: bool) -> Option<String> {
        let (has_separator, rows) = (self.capabilities? & DEPRECATE_EOF == 0, self.rows.as_mut()?);
        let is_end = packet.first() == Some(&END) && packet.len() < super::LOOKED_AT - 4;
        match () {
            () if is_end && (rows.has_columns || !has_separator) => {
                let mut text = format!("{} row{}", rows.count, if rows.count == 1 { "" } else { "s" });
                append(&mut text, ": ", &rows.text);
                return Some(text);
            }
            () if is_end => rows.has_columns = true,
            () if !rows.has_columns && packet.starts_with(b"\x03def") => {}
            () => {
                (rows.has_columns, rows.count) = (true, rows.count + 1);
                let row =
                    (rows.count <= SHOWN_ROWS).then(|| if is_binary { readable(packet) } else { text_row(packet) });
                row.into_iter().for_each(|row| append(&mut rows.text, " ", &format!("({row})")));
            }
        }
        None
    }

    /// Returns the response once it is complete. `is_first` says whether the packet can begin one.
    fn read_response(&mut self, packet: &[u8], is_first: bool) -> Option<(Status, String)> {
        let text = match (&self.pending.front()?.1, packet) {
            (_, [ERROR, low, high, rest @ ..]) => {
                let message = if rest.starts_with(b"#") { rest.get(6..)? } else { rest };
                return Some((
                    Status::Error,
                    format!("ERROR {}: {}", u16::from_le_bytes([*low, *high]), readable(message)),
                ));
            }
            (Expected::Login, [OK, ..]) => "OK".to_owned(),
            (&Expected::Result(is_binary), _) if self.rows.is_some() => self.read_row(packet, is_binary)?,
            (Expected::Login, _) => return None,
            _ if !is_first => return None,
            (Expected::Prepared(statement), _) => {
                let (id, statement) = (little_endian(packet.get(1..5)?), statement.clone());
                (self.statements.len() == MOST_STATEMENTS).then(|| self.statements.pop_first());
                self.statements.insert(id, statement);
                "OK".to_owned()
            }
            (Expected::Result(_), [OK, rest @ ..]) => format!("OK, {} affected", integer(&mut &*rest)?),
            (Expected::Result(_), _) => {
                self.rows = Some(Rows::default());
                return None;
            }
        };
        Some((Status::Success, text))
    }
}

impl Decoder for Mysql {
    fn decode(&mut self, side: Side, input: &[u8], found: &mut Vec<Message>) -> Result<usize, Opaque> {
        let Some(&[low, middle, high, sequence]) = input.first_chunk() else { return Ok(0) };
        let length = 4 + little_endian(&[low, middle, high]) as usize;
        let Some(packet) = frame(input, length).map(|whole| &whole[4..]) else { return Ok(0) };
        match side {
            Side::Client if self.capabilities.is_none() => self.read_login(packet, found)?,
            Side::Client if sequence == 0 => self.read_command(packet, found),
            Side::Client => {}
            Side::Server => {
                if let Some((status, text)) = self.read_response(packet, sequence == 1) {
                    found.extend(self.pending.pop_front().map(|(id, _)| Message::Response(id, status, text)));
                    self.rows = None;
                }
            }
        }
        Ok(length)
    }
}
