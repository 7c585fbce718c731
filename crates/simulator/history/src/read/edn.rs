//! A strict reader of [EDN](https://github.com/edn-format/edn) that reads one form at a time from a stream.
//!
//! Tags are skipped: `#inst "2026-01-01"` is read as the string, and `#jepsen.history.Op{…}` as the map. Histories do
//! not distinguish their values by tags.

mod atom;
mod number;
#[cfg(test)]
mod tests;

use std::io::{self, BufRead, Error, ErrorKind};

use super::string_cache::StringCache;
use super::{MAX_EVENT_BYTES, too_long};
use crate::{ReadError, Value};

/// Maximum nesting depth of forms. Values in histories are three or four levels deep; the limit keeps a file of
/// brackets from exhausting the stack.
pub(super) const MAX_DEPTH: usize = 32;

/// Where a form begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) line: u64,
    /// The byte in the line, from 1.
    pub(super) column: u64,
}

impl Place {
    pub(super) fn error_at(self, message: impl Into<String>) -> ReadError {
        ReadError { line: self.line, column: Some(self.column), message: message.into() }
    }
}

/// Maximum number of bytes that are copied from the stream at a time.
const MAX_CHUNK: usize = 1 << 16;

/// Reads forms from a stream, and knows its position in the text.
#[derive(Debug)]
pub(super) struct Reader<R> {
    /// The stream. The bytes in `buffer` are consumed from it only after all of them were read.
    inner: R,
    /// A copy of the bytes that the stream has available. This makes looking at the next byte cheap.
    buffer: Vec<u8>,
    /// Number of bytes of `buffer` that were read.
    at: usize,
    pub(super) names: StringCache,
    /// The current atom.
    scratch: Vec<u8>,
    /// The items of the brackets that are open. A list is made when its length is known, so that it takes no more
    /// memory than it needs.
    items: Vec<Value>,
    line: u64,
    /// Number of bytes that were read before those in `buffer`.
    before: u64,
    /// Number of bytes before the current line.
    line_start: u64,
    /// Number of bytes before the current event.
    event_start: u64,
    /// What the bytes are: the file or the line. Used in messages.
    whole: &'static str,
    /// No bytes follow those in `buffer`.
    ended: bool,
    /// Why reading failed. It is treated as the end of the file until an error is reported.
    broken: Option<Error>,
}

impl<R: BufRead> Reader<R> {
    pub(super) fn new(inner: R) -> Self {
        let (buffer, scratch, items, names) = Default::default();
        Self {
            inner,
            buffer,
            at: 0,
            names,
            scratch,
            items,
            line: 1,
            before: 0,
            line_start: 0,
            event_start: 0,
            whole: "file",
            ended: false,
            broken: None,
        }
    }

    /// The stream after the bytes that were read, and the number of its first line.
    pub(super) fn into_rest(mut self) -> (R, u64) {
        self.inner.consume(self.at);
        (self.inner, self.line)
    }

    /// The available bytes; none at the end.
    #[inline(always)]
    fn chunk(&mut self) -> &[u8] {
        if self.at == self.buffer.len() {
            self.refill();
        }
        &self.buffer[self.at..]
    }

    #[cold]
    fn refill(&mut self) {
        if self.ended {
            return;
        }
        self.inner.consume(self.at);
        self.before += self.at as u64;
        self.buffer.clear();
        self.at = 0;
        if self.before.saturating_sub(self.event_start) > MAX_EVENT_BYTES {
            (self.ended, self.broken) = (true, Some(Error::other(too_long("an event"))));
            return;
        }
        loop {
            match self.inner.fill_buf() {
                Ok(chunk) => {
                    self.ended = chunk.is_empty();
                    self.buffer.extend_from_slice(&chunk[..chunk.len().min(MAX_CHUNK)]);
                    return;
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => {
                    (self.ended, self.broken) = (true, Some(error));
                    return;
                }
            }
        }
    }

    #[inline(always)]
    pub(super) fn peek(&mut self) -> Option<u8> {
        self.chunk().first().copied()
    }

    /// Skips bytes that were inspected and contain no line break.
    #[inline(always)]
    pub(super) fn skip(&mut self, bytes: usize) {
        self.at += bytes;
    }

    /// Number of bytes that were read.
    fn offset(&self) -> u64 {
        self.before + self.at as u64
    }

    pub(super) fn begin_event(&mut self) {
        self.event_start = self.offset();
    }

    /// The available bytes, none of which is skipped.
    pub(super) fn upcoming(&mut self) -> &[u8] {
        self.chunk()
    }

    pub(super) fn place(&self) -> Place {
        Place { line: self.line, column: self.offset() - self.line_start + 1 }
    }

    /// Skips the byte order mark that some editors put before a text.
    pub(super) fn skip_mark(&mut self) {
        if self.chunk().starts_with("\u{feff}".as_bytes()) {
            self.skip(3);
        }
    }

    /// Skips whitespace, commas and comments.
    pub(super) fn skip_blank(&mut self) {
        let mut comment = false;
        loop {
            let (mut line, mut line_start, offset) = (self.line, self.line_start, self.offset());
            let chunk = self.chunk();
            let mut read = 0;
            for &byte in chunk {
                match byte {
                    b'\n' => {
                        (line, line_start) = (line + 1, offset + read as u64 + 1);
                        comment = false;
                    }
                    b';' => comment = true,
                    b' ' | b',' | b'\t' | b'\r' | 0x0b | 0x0c => {}
                    _ if comment => {}
                    _ => break,
                }
                read += 1;
            }
            let more = read > 0 && read == chunk.len();
            (self.line, self.line_start) = (line, line_start);
            self.skip(read);
            if !more {
                return;
            }
        }
    }

    /// The error for a text that ends too early or cannot be read to its end.
    pub(super) fn unexpected_end(&mut self, message: &str) -> ReadError {
        self.unexpected_end_in(message, None)
    }

    /// The same error within the bracket that opened at `open`.
    fn unexpected_end_in(&mut self, message: &str, open: Option<Place>) -> ReadError {
        if let Some(error) = self.unreadable() {
            return error;
        }
        let Place { line, column } = self.place();
        // After the last line break there is no line that could be shown.
        let (line, column) = if column == 1 && line > 1 { (line - 1, None) } else { (line, Some(column)) };
        let opened = open.map(|open| opened_note(open, line)).unwrap_or_default();
        ReadError { line, column, message: format!("the {} ends {message}{opened}", self.whole) }
    }

    /// The error that ended the stream, if there was one.
    pub(super) fn unreadable(&mut self) -> Option<ReadError> {
        let error = self.broken.take()?;
        Some(self.place().error_at(format!("reading failed: {error}")))
    }

    /// Skips whitespace and discarded forms (`#_`) up to the first byte of a form. That byte is not skipped, except for
    /// the `#` of a dispatch.
    pub(super) fn start(&mut self, depth: usize) -> Result<Option<u8>, ReadError> {
        loop {
            self.skip_blank();
            let next = self.peek();
            if next != Some(b'#') {
                return Ok(next);
            }
            let place = self.place();
            self.skip(1);
            if self.peek() != Some(b'_') {
                return Ok(Some(b'#'));
            }
            self.skip(1);
            check_depth(depth, place)?;
            if self.form(depth + 1)?.is_none() {
                return Err(self.unexpected_end("before the form that `#_` discards"));
            }
        }
    }

    /// The next form, if there is one.
    pub(super) fn form(&mut self, depth: usize) -> Result<Option<Value>, ReadError> {
        match self.start(depth)? {
            None => Ok(None),
            Some(first) => self.value(first, depth).map(Some),
        }
    }

    /// The form that begins with `first`. Only a `#` was skipped already.
    pub(super) fn value(&mut self, first: u8, depth: usize) -> Result<Value, ReadError> {
        let place = self.place();
        match first {
            b'"' => self.string(),
            b'\\' => self.character(),
            b'[' | b'(' | b'{' | b'#' => {
                check_depth(depth, place)?;
                self.compound(first, depth)
            }
            b']' | b')' | b'}' => Err(place.error_at(format!("expected a value, found `{}`", first as char))),
            _ => self.atom(),
        }
    }

    fn compound(&mut self, first: u8, depth: usize) -> Result<Value, ReadError> {
        let place = self.place();
        match first {
            b'[' => self.items(b']', depth).map(Value::List),
            b'(' => self.items(b')', depth).map(Value::List),
            b'{' => self.map(depth),
            _ => match self.peek() {
                Some(b'{') => {
                    let mut items = self.items(b'}', depth)?;
                    items.sort();
                    if let Some(twice) = items.windows(2).find(|pair| pair[0] == pair[1]) {
                        return Err(place.error_at(format!("{} occurs twice in a set", twice[0].description())));
                    }
                    Ok(Value::List(items))
                }
                Some(b'#') => self.symbolic(),
                // A regular expression.
                Some(b'"') => self.string(),
                _ => {
                    let is_object = self.tag()?;
                    match self.start(depth)? {
                        Some(b'[') if is_object => self.object(depth),
                        None => Err(self.unexpected_end("before the value of a tag")),
                        Some(first) => self.value(first, depth + 1),
                    }
                }
            },
        }
    }

    /// What Clojure prints of other objects: `#object[clojure.core$read 0x7b3c "…"]`. The address is not EDN.
    fn object(&mut self, depth: usize) -> Result<Value, ReadError> {
        let open = self.place();
        self.skip(1);
        let mut items = Vec::new();
        while let Some(first) = self.next_in_bracket(b']', open, depth)? {
            let is_word = first.is_ascii_alphanumeric();
            items.push(if is_word { self.word()? } else { self.value(first, depth + 1)? });
        }
        Ok(Value::List(items))
    }

    /// The forms between the current bracket and the matching `close`.
    fn items(&mut self, close: u8, depth: usize) -> Result<Vec<Value>, ReadError> {
        let open = self.place();
        self.skip(1);
        let start = self.items.len();
        self.integers();
        while let Some(first) = self.next_in_bracket(close, open, depth)? {
            let item = self.value(first, depth + 1)?;
            self.items.push(item);
            self.integers();
        }
        Ok(self.items.split_off(start))
    }

    /// Reads integers with one space between them, as most values in a history are. Everything else is left to
    /// [`Reader::value`].
    fn integers(&mut self) {
        /// Maximum number of digits that always fit into 64 bits.
        const MAX_DIGITS: usize = 18;
        let mut at = self.at + usize::from(self.buffer.get(self.at) == Some(&b' '));
        loop {
            let mut value = 0;
            let digits = self.buffer[at..].iter().take_while(|byte| byte.is_ascii_digit());
            let length = digits.take(MAX_DIGITS).map(|&digit| value = value * 10 + i64::from(digit - b'0')).count();
            let is_plain = length == 1 || length > 1 && self.buffer[at] != b'0';
            match self.buffer.get(at + length) {
                Some(b' ') if is_plain => at += length + 1,
                Some(b']') if is_plain => at += length,
                _ => return,
            }
            self.items.push(Value::Int(value));
            self.at = at;
        }
    }

    /// The first byte of the next form in the bracket that opened at `open`. Returns `None` at its `close`, which is
    /// skipped.
    pub(super) fn next_in_bracket(&mut self, close: u8, open: Place, depth: usize) -> Result<Option<u8>, ReadError> {
        let closing = close as char;
        match self.start(depth)? {
            None => Err(self.unexpected_end_in(&format!("before the `{closing}`"), Some(open))),
            Some(byte) if byte == close => {
                self.skip(1);
                Ok(None)
            }
            Some(byte @ (b']' | b')' | b'}')) => {
                let (place, found) = (self.place(), byte as char);
                Err(place.error_at(format!("expected `{closing}`, found `{found}`{}", opened_note(open, place.line))))
            }
            first => Ok(first),
        }
    }

    fn map(&mut self, depth: usize) -> Result<Value, ReadError> {
        let open = self.place();
        self.skip(1);
        let mut entries = Vec::new();
        while let Some(first) = self.next_in_bracket(b'}', open, depth)? {
            let key = self.value(first, depth + 1)?;
            let value = match self.start(depth)? {
                Some(b'}') => return Err(self.place().error_at(format!("the key {} has no value", key.description()))),
                None => return Err(self.unexpected_end(&format!("before the value of the key {}", key.description()))),
                Some(first) => self.value(first, depth + 1)?,
            };
            entries.push((key, value));
        }
        Value::map(entries).map_err(|key| open.error_at(format!("the key {} occurs twice in a map", key.description())))
    }
}

/// A note on where a bracket opened, unless that is the `line` that is shown.
fn opened_note(open: Place, line: u64) -> String {
    if open.line == line { String::new() } else { format!(" (it was opened on line {})", open.line) }
}

impl Reader<io::Empty> {
    /// A reader of one line.
    pub(super) fn of_line(text: Vec<u8>, line: u64, names: StringCache) -> Self {
        Self { buffer: text, line, names, whole: "line", ended: true, ..Self::new(io::empty()) }
    }

    /// The current position in the line.
    pub(super) fn mark(&self) -> usize {
        self.at
    }

    /// The text of the line from this position on.
    pub(super) fn text_from(&self, mark: usize) -> &[u8] {
        &self.buffer[mark..]
    }

    /// The text and the strings that it was made of.
    pub(super) fn into_parts(self) -> (Vec<u8>, StringCache) {
        (self.buffer, self.names)
    }
}

fn check_depth(depth: usize, place: Place) -> Result<(), ReadError> {
    if depth < MAX_DEPTH { Ok(()) } else { Err(place.error_at(format!("forms are nested more than {MAX_DEPTH} deep"))) }
}
