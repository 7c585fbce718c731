//! The protocol of MariaDB and MySQL, with rows of text.

use super::Failed;
use super::line::Line;
use super::sql::{Database, Dialect, locked_out, misspelt};

/// The first bytes of packets.
const OK: u8 = 0;
const QUERY: u8 = 3;
const END: u8 = 0xfe;
const ERROR: u8 = 0xff;

/// The protocol of version 4.1, with its passwords.
const ABILITIES: u32 = 0x8201;
/// The collation `utf8mb4_bin`.
const BINARY_UTF8: u8 = 46;
const TRUST: &str = "start it with --skip-grant-tables, or name a user without a password";

/// The number and the message of an error.
fn error(packet: &[u8]) -> Option<(u16, String)> {
    let (number, rest) = packet.strip_prefix(&[ERROR])?.split_first_chunk()?;
    let message = rest.strip_prefix(b"#").and_then(|rest| rest.get(5..)).unwrap_or(rest);
    Some((u16::from_le_bytes(*number), String::from_utf8_lossy(message).into_owned()))
}

/// The first column of a row.
fn first_column(row: &[u8]) -> Option<String> {
    let text = match *row {
        [length @ 0..=0xfa, ref rest @ ..] => rest.get(..length.into()),
        [0xfc, a, b, ref rest @ ..] => rest.get(..u16::from_le_bytes([a, b]).into()),
        [0xfd, a, b, c, ref rest @ ..] => rest.get(..u32::from_le_bytes([a, b, c, 0]) as usize),
        _ => None,
    };
    Some(String::from_utf8_lossy(text?).into_owned())
}

pub(super) struct Session<'a>(pub(super) &'a mut Line);

impl Session<'_> {
    /// Sends the packet with this number in its exchange.
    async fn send(&mut self, number: u8, content: &[u8]) -> Result<(), Failed> {
        self.0.send(&[&(content.len() as u32).to_le_bytes()[..3], &[number], content].concat()).await
    }

    async fn receive(&mut self) -> Result<Vec<u8>, Failed> {
        let length = |[a, b, c, _]: [u8; 4]| 4 + u32::from_le_bytes([a, b, c, 0]) as usize;
        let packet = self.0.receive_sized(length).await?.split_off(4);
        error(&packet).into_iter().for_each(|(number, message)| self.0.note_error(&format!("{number} {message}")));
        Ok(packet)
    }

    async fn receive_greeting(&mut self) -> Result<Vec<u8>, Failed> {
        let packet = self.receive().await?;
        match error(&packet) {
            // The user or the host is not allowed.
            Some((1045 | 1130 | 1251 | 1698, message)) => Err(locked_out(&message, TRUST)),
            Some(_) => Err(Failed::Busy),
            None => Ok(packet),
        }
    }
}

impl Database for Session<'_> {
    const DIALECT: Dialect = Dialect {
        user: "root",
        setup: &[
            "CREATE DATABASE IF NOT EXISTS seedstorm",
            "CREATE TABLE IF NOT EXISTS seedstorm.kv (k bigint PRIMARY KEY, v mediumblob, was mediumblob)",
        ],
        statements: [
            "SELECT v FROM seedstorm.kv WHERE k = {key}",
            "INSERT INTO seedstorm.kv (k, v) VALUES ({key}, {value}) ON DUPLICATE KEY UPDATE v = {value}",
            "INSERT INTO seedstorm.kv (k, v) VALUES ({key}, {value}) \
             ON DUPLICATE KEY UPDATE v = concat_ws('', v, {value}) RETURNING length(v)",
            "INSERT INTO seedstorm.kv (k) VALUES ({key}) \
             ON DUPLICATE KEY UPDATE was = v, v = if(v = {old}, {new}, v) RETURNING was",
        ],
    };

    fn quote(text: &str) -> String {
        format!("'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
    }

    async fn log_in(&mut self, user: &str) -> Result<bool, Failed> {
        if !self.0.is_new {
            return Ok(false);
        }
        self.receive_greeting().await?;
        // The longest packet, bytes that are reserved, and behind the user an empty password.
        let fixed = [ABILITIES, 1 << 24].map(u32::to_le_bytes).concat();
        self.send(1, &[&fixed, &[BINARY_UTF8][..], &[0; 23], user.as_bytes(), &[0, 0]].concat()).await?;
        match self.receive_greeting().await?[..] {
            [OK, ..] => Ok(true),
            _ => Err(locked_out("it asks for a password", TRUST)),
        }
    }

    async fn query(&mut self, statement: &str) -> Result<Option<String>, Failed> {
        self.send(0, &[&[QUERY], statement.as_bytes()].concat()).await?;
        // The columns have an end, and so have the rows.
        let (mut first, mut ends, mut has_columns) = (None, 0, false);
        while ends < 2 {
            let packet = self.receive().await?;
            match error(&packet) {
                // Its syntax, or a column.
                Some((1054 | 1064, message)) => return Err(misspelt(statement, &message)),
                // There is no such database or table, or it is there already; a key is taken; locks; it only reads.
                Some((1007 | 1049 | 1050 | 1146 | 1062 | 1205 | 1213 | 1290, _)) => return Err(Failed::Busy),
                Some(_) => return Err(Failed::Unclear),
                None => {}
            }
            match packet.first() {
                Some(&OK) if !has_columns => break,
                Some(&END) if packet.len() < 9 => ends += 1,
                _ if ends == 1 => _ = first.get_or_insert(packet),
                _ => has_columns = true,
            }
        }
        Ok(first.and_then(|row| first_column(&row)))
    }
}
