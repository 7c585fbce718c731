//! PostgreSQL's protocol, in its simple form: a message with statements, and rows of text.

use super::Failed;
use super::line::Line;
use super::sql::{Database, Dialect, locked_out, misspelt};

/// Version 3.0.
const VERSION: [u8; 4] = [0, 3, 0, 0];
const TRUST: &str = "add \"host all all all trust\" to its pg_hba.conf, and name a user with a database of that name";

/// Bytes behind their length, which counts itself.
fn sized(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32 + 4).to_be_bytes(), bytes].concat()
}

/// A field of an error: `C` is its code, `M` its message.
fn field(error: &[u8], letter: u8) -> String {
    let found = error.split(|&byte| byte == 0).find_map(|field| field.strip_prefix(&[letter]));
    String::from_utf8_lossy(found.unwrap_or_default()).into_owned()
}

/// Whether an error with this SQLSTATE says that the statement was refused or rolled back (PostgreSQL's manual,
/// appendix A). A lost connection (class 08), a cancellation (57) and a failure of the system (58, XX) can also
/// interrupt a commit on another server, and 40003 says that the outcome is unknown.
fn is_rolled_back(code: &str) -> bool {
    const CLASSES: [&str; 17] =
        ["0A", "21", "22", "23", "25", "28", "2B", "2D", "3D", "3F", "40", "42", "44", "53", "54", "55", "P0"];
    code != "40003" && CLASSES.iter().any(|class| code.starts_with(class))
}

/// The first column of a row.
fn first_column(row: &[u8]) -> Option<String> {
    let (length, rest) = row.get(2..)?.split_first_chunk()?;
    let text = rest.get(..usize::try_from(i32::from_be_bytes(*length)).ok()?)?;
    Some(String::from_utf8_lossy(text).into_owned())
}

pub(super) struct Session<'a>(pub(super) &'a mut Line);

impl Session<'_> {
    /// The letter and the content of the next message.
    async fn receive(&mut self) -> Result<(u8, Vec<u8>), Failed> {
        let length = |[_, length @ ..]: [u8; 5]| 1 + u32::from_be_bytes(length) as usize;
        let mut message = self.0.receive_sized(length).await?;
        let (letter, content) = (message[0], message.split_off(5));
        if letter == b'E' {
            self.0.note_error(&format!("{} {}", field(&content, b'C'), field(&content, b'M')));
        }
        Ok((letter, content))
    }
}

impl Database for Session<'_> {
    const DIALECT: Dialect = Dialect {
        user: "postgres",
        setup: &["CREATE TABLE IF NOT EXISTS seedstorm (k bigint PRIMARY KEY, v text, was text)"],
        statements: [
            "SELECT v FROM seedstorm WHERE k = {key}",
            "INSERT INTO seedstorm VALUES ({key}, {value}) ON CONFLICT (k) DO UPDATE SET v = {value}",
            "INSERT INTO seedstorm AS t VALUES ({key}, {value}) ON CONFLICT (k) \
             DO UPDATE SET v = concat(t.v, {value}) RETURNING octet_length(v)",
            "INSERT INTO seedstorm AS t VALUES ({key}) ON CONFLICT (k) \
             DO UPDATE SET was = t.v, v = CASE t.v WHEN {old} THEN {new} ELSE t.v END RETURNING was",
        ],
    };

    fn quote(text: &str) -> String {
        format!("'{}'", text.replace('\'', "''"))
    }

    async fn log_in(&mut self, user: &str) -> Result<bool, Failed> {
        if !self.0.is_new {
            return Ok(false);
        }
        self.0.send(&sized(&[&VERSION, format!("user\0{user}\0\0").as_bytes()].concat())).await?;
        loop {
            match self.receive().await? {
                (b'R', method) if method != [0; 4] => return Err(locked_out("it asks for a password", TRUST)),
                // There is no such user or database, or no line for it.
                (b'E', error) if matches!(&*field(&error, b'C'), "28000" | "3D000") => {
                    return Err(locked_out(&field(&error, b'M'), TRUST));
                }
                (b'E', _) => return Err(Failed::Busy),
                (b'Z', _) => return Ok(true),
                _ => {}
            }
        }
    }

    async fn query(&mut self, statement: &str) -> Result<Option<String>, Failed> {
        self.0.send(&[b"Q", &sized(format!("{statement}\0").as_bytes())[..]].concat()).await?;
        let (mut first, mut error, mut has_committed) = (None, None, false);
        let is_idle = loop {
            match self.receive().await? {
                (b'D', row) => _ = first.get_or_insert(row),
                (b'E', fields) => error = Some(fields),
                // Behind an error that is worse, the server closes the connection instead.
                (b'Z', state) => break state == b"I",
                (b'C', tag) => has_committed |= tag.starts_with(b"COMMIT"),
                _ => {}
            }
        };
        match error.map(|error| (field(&error, b'C'), field(&error, b'M'))) {
            None if !is_idle => {
                Err(Failed::Statement("sql", format!("{statement:?} leaves a transaction open; add COMMIT")))
            }
            None => Ok(first.and_then(|row| first_column(&row))),
            // Its syntax, a column, or a function.
            Some((code, message)) if matches!(&*code, "42601" | "42703" | "42883") => {
                Err(misspelt(statement, &message))
            }
            Some((code, _)) if !has_committed && is_rolled_back(&code) => Err(Failed::Busy),
            Some(_) => Err(Failed::Unclear),
        }
    }
}
