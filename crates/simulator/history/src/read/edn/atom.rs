//! Reads atomic forms: strings, characters, numbers, keywords, symbols, and tags.

use std::io::BufRead;
use std::str;
use std::sync::Arc;

use super::number::{Number, number};
use super::{ReadError, Reader};
use crate::Value;
use crate::read::event_draft::Field;
use crate::read::string_cache::StringCache;
use crate::value::is_name;

/// Whether an atom ends before this byte.
const fn ends_atom(byte: u8) -> bool {
    matches!(byte, b' ' | b',' | b'\t' | b'\r' | b'\n' | 0x0b | 0x0c)
        || matches!(byte, b'(' | b')' | b'[' | b']' | b'{' | b'}' | b'"' | b';' | b'\\')
}

impl<R: BufRead> Reader<R> {
    /// Moves the bytes up to the first one that `ends` accepts into `scratch`. They may include line breaks.
    #[inline]
    fn take_until(&mut self, ends: impl Fn(u8) -> bool) {
        loop {
            let offset = self.offset();
            let mut scratch = std::mem::take(&mut self.scratch);
            let chunk = self.chunk();
            let read = chunk.iter().position(|&byte| ends(byte)).unwrap_or(chunk.len());
            let more = read > 0 && read == chunk.len();
            let (mut lines, mut last) = (0, None);
            for (n, _) in chunk[..read].iter().enumerate().filter(|&(_, &byte)| byte == b'\n') {
                (lines, last) = (lines + 1, Some(offset + n as u64 + 1));
            }
            scratch.extend_from_slice(&chunk[..read]);
            self.scratch = scratch;
            self.line += lines;
            self.line_start = last.unwrap_or(self.line_start);
            self.skip(read);
            if !more {
                return;
            }
        }
    }

    /// Applies `read` to the current atom. It is copied only if the available bytes end within it.
    #[inline(always)]
    fn token<T>(&mut self, read: impl FnOnce(&str, &mut StringCache) -> Result<T, String>) -> Result<T, ReadError> {
        let place = self.place();
        let within = self.chunk().iter().position(|&byte| ends_atom(byte));
        let result = if let Some(length) = within {
            let bytes = &self.buffer[self.at..self.at + length];
            let result = str::from_utf8(bytes).map(|token| read(token, &mut self.names));
            self.skip(length);
            result
        } else {
            self.scratch.clear();
            self.take_until(ends_atom);
            str::from_utf8(&self.scratch).map(|token| read(token, &mut self.names))
        };
        match result {
            Ok(result) => result.map_err(|message| place.error_at(message)),
            Err(_) => Err(place.error_at("this is not valid UTF-8")),
        }
    }

    /// A number, a keyword, a symbol, or one of `nil`, `true` and `false`.
    pub(super) fn atom(&mut self) -> Result<Value, ReadError> {
        self.token(|token, names| match token.as_bytes() {
            b"nil" => Ok(Value::Nil),
            b"true" => Ok(Value::Bool(true)),
            b"false" => Ok(Value::Bool(false)),
            [b':', ..] => match &token[1..] {
                name if is_name(name) => Ok(Value::Keyword(names.share(name))),
                _ => Err(format!("`{}` is not a keyword", shown(token))),
            },
            [b'0'..=b'9', ..] | [b'+' | b'-', b'0'..=b'9' | b'+' | b'-', ..] => match number(token) {
                Some(Number::Whole(value)) => Ok(Value::Int(value)),
                Some(Number::Written(digits)) => Ok(Value::Text(names.share(&digits))),
                None => Err(format!("`{}` is not a number", shown(token))),
            },
            _ if is_name(token) => Ok(Value::Text(names.share(token))),
            _ => Err(format!("`{}` is not a value", shown(token))),
        })
    }

    /// The field that the current keyword names, or the keyword's name if there is no such field.
    pub(crate) fn field(&mut self) -> Result<Result<Field, Arc<str>>, ReadError> {
        self.token(|token, names| match token.strip_prefix(':') {
            Some(name) => match Field::named(name.as_bytes()) {
                Some(field) => Ok(Ok(field)),
                None if is_name(name) => Ok(Err(names.share(name))),
                None => Err(format!("`{}` is not a keyword", shown(token))),
            },
            None => Err(format!("`{}` is not a keyword", shown(token))),
        })
    }

    /// An atom as it is.
    pub(super) fn word(&mut self) -> Result<Value, ReadError> {
        self.token(|token, names| Ok(Value::Text(names.share(token))))
    }

    /// Reads a tag whose `#` was skipped. Returns whether it is `object`.
    pub(crate) fn tag(&mut self) -> Result<bool, ReadError> {
        self.token(|tag, _| match tag.strip_prefix(':').unwrap_or(tag) {
            name if is_name(name) => Ok(name == "object"),
            _ => Err(format!("`#{}` is not a tag", shown(tag))),
        })
    }

    /// Reads `##Inf`, `##-Inf` or `##NaN`, whose first `#` was skipped.
    pub(super) fn symbolic(&mut self) -> Result<Value, ReadError> {
        self.token(|token, names| match token {
            "#Inf" | "#-Inf" | "#NaN" => Ok(Value::Text(names.share(&format!("#{token}")))),
            _ => Err(format!("`#{}` is not a number (known: ##Inf, ##-Inf, ##NaN)", shown(token))),
        })
    }

    pub(super) fn string(&mut self) -> Result<Value, ReadError> {
        let open = self.place();
        self.skip(1);
        if let Some(text) = self.plain_string() {
            return Ok(text);
        }
        self.scratch.clear();
        loop {
            self.take_until(|byte| matches!(byte, b'"' | b'\\'));
            match self.peek() {
                Some(b'"') => break,
                Some(_) => self.escape()?,
                None => {
                    return Err(
                        self.unexpected_end(&format!("within the string that begins in column {}", open.column))
                    );
                }
            }
        }
        self.skip(1);
        match str::from_utf8(&self.scratch) {
            Ok(text) => Ok(Value::Text(self.names.share(text))),
            Err(_) => Err(open.error_at("this string is not valid UTF-8")),
        }
    }

    /// The rest of a string that needs no copy, because it has no escapes and its end is among the available bytes.
    fn plain_string(&mut self) -> Option<Value> {
        let special = |&byte: &u8| matches!(byte, b'"' | b'\\' | b'\n');
        let chunk = &self.buffer[self.at..];
        let length = chunk.iter().position(special).filter(|&length| chunk[length] == b'"')?;
        let text = self.names.share(str::from_utf8(&chunk[..length]).ok()?);
        self.skip(length + 1);
        Some(Value::Text(text))
    }

    /// Reads an escape sequence, and adds the character that it stands for to `scratch`.
    fn escape(&mut self) -> Result<(), ReadError> {
        let place = self.place();
        self.skip(1);
        let plain = match self.peek() {
            Some(byte @ (b'"' | b'\\')) => byte,
            Some(b'n') => b'\n',
            Some(b't') => b'\t',
            Some(b'r') => b'\r',
            Some(b'b') => 0x08,
            Some(b'f') => 0x0c,
            Some(b'u') => {
                let c = self.unicode()?;
                let Some(c) = c else { return Err(place.error_at("this is not a Unicode character")) };
                self.scratch.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
                return Ok(());
            }
            None => return Err(self.unexpected_end("within a string")),
            Some(_) => {
                let known = "`\\n`, `\\t`, `\\r`, `\\b`, `\\f`, `\\\"`, `\\\\`, `\\u` with four digits";
                return Err(place.error_at(format!("unknown escape in a string (known: {known})")));
            }
        };
        self.skip(1);
        self.scratch.push(plain);
        Ok(())
    }

    /// Reads the code of a `\u` escape: four hexadecimal digits, or a pair of surrogates.
    fn unicode(&mut self) -> Result<Option<char>, ReadError> {
        let high = self.unit()?;
        if !(0xd800..0xdc00).contains(&high) || self.peek() != Some(b'\\') {
            return Ok(char::from_u32(high));
        }
        self.skip(1);
        if self.peek() != Some(b'u') {
            return Ok(None);
        }
        let low = self.unit()?;
        Ok(char::decode_utf16([high as u16, low as u16]).next().and_then(Result::ok))
    }

    fn unit(&mut self) -> Result<u32, ReadError> {
        self.skip(1);
        let mut unit = 0;
        for _ in 0..4 {
            let place = self.place();
            let byte = self.peek();
            let digit = byte.and_then(|byte| (byte as char).to_digit(16));
            let Some(digit) = digit else {
                return Err(match byte {
                    Some(_) => place.error_at("`\\u` takes four hexadecimal digits"),
                    None => self.unexpected_end("within a string"),
                });
            };
            self.skip(1);
            unit = unit * 16 + digit;
        }
        Ok(unit)
    }

    /// A character such as `\a`, `\newline` or `\u0041`, as a string.
    pub(super) fn character(&mut self) -> Result<Value, ReadError> {
        let place = self.place();
        self.skip(1);
        self.scratch.clear();
        // The first byte belongs to the character whatever it is: `\[` is valid.
        match self.peek() {
            None => return Err(self.unexpected_end("within a character")),
            Some(byte) if byte.is_ascii_whitespace() => {
                return Err(place.error_at("`\\` is not followed by a character"));
            }
            Some(byte) => {
                self.scratch.push(byte);
                self.skip(1);
            }
        }
        self.take_until(ends_atom);
        let Ok(name) = str::from_utf8(&self.scratch) else { return Err(place.error_at("this is not valid UTF-8")) };
        let mut chars = name.chars();
        let named = match (name, chars.next(), chars.as_str()) {
            (_, Some(c), "") => Some(c),
            ("newline", ..) => Some('\n'),
            ("space", ..) => Some(' '),
            ("tab", ..) => Some('\t'),
            ("return", ..) => Some('\r'),
            ("backspace", ..) => Some('\u{8}'),
            ("formfeed", ..) => Some('\u{c}'),
            (_, Some('u'), digits) if digits.len() == 4 => {
                u32::from_str_radix(digits, 16).ok().and_then(char::from_u32)
            }
            _ => None,
        };
        let Some(c) = named else { return Err(place.error_at(format!("`\\{name}` is not a character"))) };
        Ok(Value::Text(self.names.share(c.encode_utf8(&mut [0; 4]))))
    }
}

/// The beginning of a token, short enough for a message.
fn shown(token: &str) -> String {
    token.chars().take(40).collect()
}
