//! Reads histories with one event per line: logs, EDN maps, and JSON objects.

use std::io::{self, BufRead, Read};
use std::mem;

use super::edn::Reader;
use super::entry::Item;
use super::event_draft::{EventDraft, Field, Spelling};
use super::string_cache::StringCache;
use super::{MAX_EVENT_BYTES, json, too_long};
use crate::{Format, Kind, ReadError, Value};

/// The form of a line in a log, for messages.
const EXPECTED: &str = "expected `PROCESS :invoke :read nil`, optionally after `INFO  jepsen.util - `";

/// Part of every line of `jepsen.log`, and of no history.
const PROGRAM_LOG: &[u8] = b"{GMT}\tINFO\t[";

/// The form of the lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LineFormat {
    /// A line of Jepsen's log.
    Log,
    /// An EDN map.
    Map,
    /// A JSON object.
    Json,
}

/// The lines of a history.
#[derive(Debug)]
pub(super) struct Lines<R> {
    inner: R,
    format: LineFormat,
    /// Whether the lines of a log name the logger.
    has_logger: bool,
    /// Whether the last event had an error, which may go on in the next lines.
    is_in_error: bool,
    /// The first line that was skipped as a part of an error, and the number of such lines.
    pub(super) continued: Option<[u64; 2]>,
    names: StringCache,
    /// The number of the current line.
    line: u64,
    text: Vec<u8>,
}

impl<R: BufRead> Lines<R> {
    pub(super) fn new(reader: Reader<R>, format: LineFormat) -> Self {
        let (inner, next) = reader.into_rest();
        Self {
            inner,
            format,
            has_logger: false,
            is_in_error: false,
            continued: None,
            names: StringCache::default(),
            line: next - 1,
            text: Vec::new(),
        }
    }

    /// JSON objects. The first brace was skipped.
    pub(super) fn after_first_brace(reader: Reader<R>) -> Self {
        Self { text: vec![b'{'], ..Self::new(reader, LineFormat::Json) }
    }

    pub(super) fn format(&self) -> Format {
        match self.format {
            LineFormat::Log if self.has_logger => Format::Log,
            LineFormat::Log => Format::Text,
            LineFormat::Map => Format::Maps,
            LineFormat::Json => Format::Jsonl,
        }
    }

    pub(super) fn next_event(&mut self) -> Result<Option<Item>, ReadError> {
        while self.next_line()? {
            if self.text.trim_ascii().is_empty() {
                self.text.clear();
                continue;
            }
            let event = match self.format {
                LineFormat::Json => json::event(&self.text, self.line, &mut self.names).map(Some),
                LineFormat::Log if self.is_in_error && !has_operation(&self.text) => {
                    self.continued.get_or_insert([self.line, 0])[1] += 1;
                    Ok(None)
                }
                LineFormat::Log => {
                    self.has_logger |= prefix_length(&self.text) > 0;
                    let item = self.parse_with(parse_log_line);
                    if let Ok(Some(Item { entry, .. })) = &item {
                        let has_error = entry.event.error.is_some() || self.text.ends_with(b"\t");
                        self.is_in_error = has_error && matches!(entry.event.kind, Kind::Info | Kind::Fail);
                    }
                    item
                }
                LineFormat::Map => self.parse_with(parse_map),
            };
            self.text.clear();
            if !matches!(event, Ok(None)) {
                return event;
            }
        }
        Ok(None)
    }

    /// Applies `read` to the forms on the current line.
    fn parse_with<T>(&mut self, read: impl FnOnce(&mut Line) -> T) -> T {
        let (text, names) = (mem::take(&mut self.text), mem::take(&mut self.names));
        let mut line = Line::of_line(text, self.line, names);
        let read = read(&mut line);
        (self.text, self.names) = line.into_parts();
        read
    }

    /// Appends a line without its line break to `text`. Returns false at the end of the file.
    fn next_line(&mut self) -> Result<bool, ReadError> {
        self.line += 1;
        let fault = |message| Err(ReadError { line: self.line, column: None, message });
        let mut limited = self.inner.by_ref().take(MAX_EVENT_BYTES);
        match limited.read_until(b'\n', &mut self.text) {
            Err(error) => return fault(format!("reading failed: {error}")),
            Ok(_) if limited.limit() == 0 => return fault(too_long("the line")),
            Ok(_) if self.text.is_empty() => return Ok(false),
            Ok(_) => {}
        }
        if self.text.ends_with(b"\n") {
            self.text.pop();
        }
        if self.text.ends_with(b"\r") {
            self.text.pop();
        }
        Ok(true)
    }
}

/// The forms on a line.
type Line = Reader<io::Empty>;

fn parse_map(line: &mut Line) -> Result<Option<Item>, ReadError> {
    let Some(first) = line.start(0)? else { return Ok(None) };
    let event = line.event_from(first)?;
    if line.start(0)?.is_some() {
        return Err(line.place().error_at("unexpected text after the event; expected one map per line"));
    }
    Ok(Some(event))
}

fn parse_log_line(line: &mut Line) -> Result<Option<Item>, ReadError> {
    let text = line.text_from(0);
    if text.windows(PROGRAM_LOG.len()).any(|part| part == PROGRAM_LOG) {
        let message =
            "this is the log of the program; the history is in history.edn or history.txt, in the same directory";
        return Err(line.place().error_at(message));
    }
    // All that follows would be taken as the error of the first operation.
    if text.split(|&byte| byte == b'\r').skip(1).any(has_operation) {
        return Err(line.place().error_at("the lines end with a carriage return alone; save the file with line feeds"));
    }
    line.skip(prefix_length(text));
    line.skip_blank();
    let begin = line.place();
    let mut draft = EventDraft::new(Spelling::Edn);
    for field in [Field::Process, Field::Type, Field::F, Field::Value] {
        line.skip_blank();
        let place = line.place();
        let form = match line.form(1)? {
            Some(form) => form,
            None if field == Field::Process => return Ok(None),
            None => return Err(line.unexpected_end(&format!("before the {} ({EXPECTED})", field.description()))),
        };
        let is_other_text = match field {
            Field::Process => !matches!(form, Value::Int(_) | Value::Keyword(_)),
            Field::Type | Field::F => !matches!(form, Value::Keyword(_)),
            _ => false,
        };
        if is_other_text {
            let shown: String = String::from_utf8_lossy(line.text_from(0)).chars().take(60).collect();
            let hint = "remove all other lines from the log";
            return Err(begin.error_at(format!("this is not an operation: {shown:?} ({EXPECTED}; {hint})")));
        }
        draft.set(field, form).map_err(|message| place.error_at(message))?;
    }
    if let Some(error) = parse_error(line)? {
        draft.set(Field::Error, error).map_err(|message| begin.error_at(message))?;
    }
    draft.finish(begin.line).map(Some).map_err(|message| begin.error_at(message))
}

/// The error of an operation. Jepsen prints it after the value as it is, whether it is valid EDN or not.
fn parse_error(line: &mut Line) -> Result<Option<Value>, ReadError> {
    let (mark, place) = (line.mark(), line.place());
    if line.text_from(mark).trim_ascii().is_empty() {
        return Ok(None);
    }
    let form = line.form(1);
    let whole = matches!(line.form(1), Ok(None));
    if let (Ok(Some(form)), true) = (form, whole) {
        return Ok(Some(form));
    }
    let Ok(text) = str::from_utf8(line.text_from(mark)) else {
        return Err(place.error_at("the error of the operation is not valid UTF-8"));
    };
    Ok(Some(Value::Text(text.trim_ascii().into())))
}

/// Whether a text begins with a process and a keyword.
fn begins_operation(text: &[u8]) -> bool {
    let mut words = text.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
    let (Some(process), Some([b':', kind @ ..])) = (words.next(), words.next()) else { return false };
    let is_kind = Kind::ALL.iter().any(|known| known.name().as_bytes() == kind);
    process.iter().all(u8::is_ascii_digit) || process.starts_with(b":") && is_kind
}

/// Whether a line is meant as an operation, even if it has a mistake.
fn has_operation(text: &[u8]) -> bool {
    let has_kind =
        |word: &[u8]| Kind::ALL.iter().any(|kind| word.strip_prefix(b":").unwrap_or(word) == kind.name().as_bytes());
    let rest = &text[prefix_length(text)..];
    begins_operation(rest)
        || rest.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()).nth(1).is_some_and(has_kind)
}

/// Number of bytes before the operation on a line of a log. Newer logs name the logger after the dash.
fn prefix_length(text: &[u8]) -> usize {
    if begins_operation(text) {
        return 0;
    }
    let dash = text.windows(3).position(|window| window == b" - ").map_or(0, |at| at + 3);
    let logger = b"jepsen.util ";
    dash + if text[dash..].starts_with(logger) { logger.len() } else { 0 }
}
