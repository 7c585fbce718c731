//! Reads tables whose header names the fields of events. Commas, semicolons or tabs stand between the cells.

use std::io::{self, BufRead};
use std::sync::Arc;

use csv::{ByteRecord, ReaderBuilder, Trim};

use super::entry::{Extra, Item};
use super::event_draft::{EventDraft, Field, Spelling};
use super::{MAX_EVENT_BYTES, too_long};
use crate::{ReadError, Value};

/// Maximum number of lines above the header, such as titles.
const MAX_LINES_ABOVE: usize = 10;

/// Where the header is.
#[derive(Clone, Copy, Debug)]
pub(super) struct Header {
    /// The lines and the bytes above it.
    pub(super) lines: u64,
    pub(super) bytes: usize,
    delimiter: u8,
}

fn column_name(cell: &[u8]) -> String {
    String::from_utf8_lossy(cell).trim().trim_matches(['"', ':', '#', ' ']).to_ascii_lowercase()
}

impl Header {
    /// Finds a line that names the function and another field.
    pub(super) fn find(text: &[u8]) -> Option<Self> {
        let mut bytes = 0;
        for line in text.split_inclusive(|byte| b"\r\n".contains(byte)).take(2 * MAX_LINES_ABOVE) {
            if line.trim_ascii_start().starts_with(b"{") || line.trim_ascii_start().starts_with(b"[") {
                return None;
            }
            // In EDN, a semicolon begins a comment.
            let is_comment = line.starts_with(b";;") || line.starts_with(b"; ");
            for delimiter in
                b",;\t|".iter().copied().filter(|&byte| !is_comment && (byte == b';' || !line.starts_with(b";")))
            {
                let names: Vec<String> = line.split(|&byte| byte == delimiter).map(column_name).collect();
                let known: Vec<Extra> = names.iter().filter_map(|name| Extra::named(name)).collect();
                if known.len() > 1 && known.contains(&Extra::F) {
                    let lines = text[..bytes].iter().filter(|&&byte| byte == b'\n').count() as u64;
                    return Some(Self { lines, bytes, delimiter });
                }
            }
            bytes += line.len();
        }
        None
    }
}

/// The rows of a table.
#[derive(Debug)]
pub(super) struct Csv<R> {
    rows: csv::Reader<io::Take<R>>,
    lines_above: u64,
    columns: Vec<Arc<str>>,
    header: ByteRecord,
    row: ByteRecord,
}

impl<R: BufRead> Csv<R> {
    /// The table whose header comes next.
    pub(super) fn new(inner: R, header: Header) -> Self {
        let mut builder = ReaderBuilder::new();
        builder.has_headers(false).flexible(true).trim(Trim::All).delimiter(header.delimiter);
        let rows = builder.from_reader(inner.take(MAX_EVENT_BYTES));
        Self { rows, lines_above: header.lines, columns: Vec::new(), header: ByteRecord::new(), row: ByteRecord::new() }
    }

    pub(super) fn next_event(&mut self) -> Result<Option<Item>, ReadError> {
        loop {
            self.rows.get_mut().set_limit(MAX_EVENT_BYTES);
            let read = self.rows.read_byte_record(&mut self.row);
            let line = self.lines_above + self.row.position().map_or(1, csv::Position::line);
            let error = |message: String| ReadError { line, column: None, message };
            if self.rows.get_ref().limit() == 0 {
                return Err(error(too_long("the row")));
            }
            if !read.map_err(|fault| error(format!("reading failed: {fault}")))? {
                return Ok(None);
            }
            if self.columns.is_empty() {
                self.columns = self.row.iter().map(|cell| column_name(cell).into()).collect();
                self.header = self.row.clone();
            } else if self.row != self.header && self.row.iter().any(|cell| !cell.is_empty()) {
                // The header comes again where files were joined.
                return self.draft().and_then(|draft| draft.finish(line)).map(Some).map_err(error);
            }
        }
    }

    fn draft(&self) -> Result<EventDraft, String> {
        if self.row.iter().skip(self.columns.len()).any(|cell| !cell.is_empty()) {
            let [cells, columns] = [self.row.len(), self.columns.len()];
            return Err(format!("the row has {cells} cells, and the header {columns}; put quotes around a list"));
        }
        let mut draft = EventDraft::new(Spelling::Json);
        for (name, cell) in self.columns.iter().zip(&self.row) {
            // What is not UTF-8 is read as Latin-1, so that different cells stay different.
            let text =
                str::from_utf8(cell).map_or_else(|_| cell.iter().map(|&byte| byte as char).collect(), String::from);
            match Field::named(name.as_bytes()) {
                Some(Field::Value) if text.is_empty() => draft.set(Field::Value, Value::Nil)?,
                _ if text.is_empty() => {}
                Some(field @ (Field::Type | Field::F)) => draft.set(field, value(&text.to_ascii_lowercase()))?,
                Some(field) => draft.set(field, value(&text))?,
                None if Extra::named(name) == Some(Extra::F) => {
                    draft.add_other_field(name.clone(), value(&text.to_ascii_lowercase()));
                }
                None => draft.add_other_field(name.clone(), value(&text)),
            }
        }
        Ok(draft)
    }
}

/// A cell has a value as in EDN or JSON, or else a text.
fn value(cell: &str) -> Value {
    match cell {
        "null" | "NULL" | "None" | "NaN" | "\\N" => Value::Nil,
        "True" | "TRUE" => Value::Bool(true),
        "False" | "FALSE" => Value::Bool(false),
        _ if cell.starts_with(['[', '{', '(']) => {
            // As Python prints lists.
            let python = || {
                super::json::value(
                    &cell.replace('\'', "\"").replace("None", "null").replace('(', "[").replace(')', "]"),
                )
            };
            super::json::value(cell).or_else(python).or_else(|| super::value(cell).ok()).unwrap_or_else(|| cell.into())
        }
        _ => match (cell.parse::<i64>(), cell.strip_prefix(':')) {
            (Ok(number), _) if number.to_string() == cell => Value::Int(number),
            _ if cell == "nil" || cell == "true" || cell == "false" => super::value(cell).unwrap_or(Value::Nil),
            (_, Some(name)) if crate::value::is_name(name) => Value::Keyword(name.into()),
            _ => cell.into(),
        },
    }
}
