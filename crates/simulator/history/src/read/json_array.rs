//! Reads a history that is one JSON array of objects, in any layout.

use std::io::{self, BufRead, Read};

use super::entry::Item;
use super::string_cache::StringCache;
use super::{MAX_EVENT_BYTES, json, too_long};
use crate::ReadError;

/// The objects of an array.
#[derive(Debug)]
pub(super) struct JsonArray<R> {
    inner: R,
    names: StringCache,
    line: u64,
    /// The beginning of the next object, if it was read already.
    text: Vec<u8>,
}

/// Where in an object the reader is.
#[derive(Default)]
struct Scan {
    depth: usize,
    in_string: bool,
    is_escaped: bool,
}

impl Scan {
    /// Reads on. Returns whether the object has ended.
    fn read(&mut self, text: &[u8]) -> bool {
        for &byte in text {
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' if self.in_string => self.is_escaped = true,
                b'"' => self.in_string = !self.in_string,
                b'{' if !self.in_string => self.depth += 1,
                b'}' if !self.in_string => self.depth -= 1,
                _ => {}
            }
        }
        self.depth == 0
    }
}

impl<R: BufRead> JsonArray<R> {
    /// The objects of an array whose bracket and first brace were read, up to this line.
    pub(super) fn after_first_brace(inner: R, line: u64) -> Self {
        Self { inner, names: StringCache::default(), line, text: vec![b'{'] }
    }

    fn error(&self, message: impl Into<String>) -> ReadError {
        ReadError { line: self.line, column: None, message: message.into() }
    }

    fn broken(&self, error: &io::Error) -> ReadError {
        self.error(format!("reading failed: {error}"))
    }

    /// The next byte that is neither blank nor a comma.
    fn next_byte(&mut self) -> Result<Option<u8>, ReadError> {
        let mut byte = [0];
        loop {
            match self.inner.read(&mut byte) {
                Ok(0) => return Ok(None),
                Ok(_) if byte[0] == b'\n' => self.line += 1,
                Ok(_) if byte[0].is_ascii_whitespace() || byte[0] == b',' => {}
                Ok(_) => return Ok(Some(byte[0])),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(self.broken(&error)),
            }
        }
    }

    pub(super) fn next_event(&mut self) -> Result<Option<Item>, ReadError> {
        if self.text.is_empty() {
            match self.next_byte()? {
                Some(b'{') => self.text.push(b'{'),
                Some(b']') => {
                    let Some(_) = self.next_byte()? else { return Ok(None) };
                    return Err(self.error("unexpected text after the closing bracket of the history"));
                }
                Some(other) => {
                    return Err(self.error(format!("expected an object in the array, found `{}`", other as char)));
                }
                None => return Err(self.error("the file ends before the `]`")),
            }
        }
        let (mut scan, mut done) = (Scan::default(), 0);
        while !scan.read(&self.text[done..]) {
            done = self.text.len();
            let read = self.inner.by_ref().take(MAX_EVENT_BYTES).read_until(b'}', &mut self.text);
            if read.map_err(|error| self.broken(&error))? == 0 {
                return Err(self.error("this object does not end"));
            }
            if self.text.len() as u64 > MAX_EVENT_BYTES {
                return Err(self.error(too_long("this object")));
            }
        }
        let event = json::event(&self.text, self.line, &mut self.names);
        self.line += self.text.iter().filter(|&&byte| byte == b'\n').count() as u64;
        self.text.clear();
        event.map(Some)
    }
}
