//! Decodes MySQL's values from the text protocol and from the binary protocol of prepared statements.

use std::sync::Arc;

use crate::frame::Undecoded::Malformed;
use crate::frame::{Result, little_endian, signed, sized_value, take};
use crate::value::{MAX_VALUES, Value, lossy, prefix};

// The codes of types.
const DECIMAL: u8 = 0;
const TINY: u8 = 1;
const SHORT: u8 = 2;
const LONG: u8 = 3;
const FLOAT: u8 = 4;
const DOUBLE: u8 = 5;
const NULL: u8 = 6;
const TIMESTAMP: u8 = 7;
const LONGLONG: u8 = 8;
const INT24: u8 = 9;
const DATE: u8 = 10;
const TIME: u8 = 11;
const DATETIME: u8 = 12;
const YEAR: u8 = 13;
const VARCHAR: u8 = 15;
const JSON: u8 = 245;
const NEWDECIMAL: u8 = 246;
const STRING: u8 = 254;

const BINARY_CHARSET: u8 = 63;
const NULL_IN_TEXT: u8 = 0xfb;

/// The type of a column or a parameter.
#[derive(Clone, Copy, Default)]
pub(super) struct Type {
    /// `None` for a parameter whose type has not been seen.
    code: Option<u8>,
    is_unsigned: bool,
    is_binary_string: bool,
    /// Whether the client has sent this parameter ahead, with `COM_STMT_SEND_LONG_DATA`.
    pub(super) is_sent_ahead: bool,
}

/// A column's definition begins with its catalog, its schema, two names of its table, its alias and its own name.
pub(super) fn column_name(mut definition: &[u8]) -> Option<Arc<str>> {
    const LONGEST_NAME: usize = 64;
    let mut names = [&[][..]; 6];
    for name in &mut names {
        let length = integer(&mut definition).ok()?;
        *name = take(&mut definition, length as usize).ok()?;
    }
    let name = if names[5].is_empty() { names[4] } else { names[5] };
    Some(lossy(&name[..name.len().min(LONGEST_NAME)]).into())
}

impl Type {
    /// A column's definition ends with its character set, length, type, flags, decimals and two unused bytes.
    pub(super) fn of_column(definition: &[u8]) -> Option<Self> {
        let &[charset, charset_high, _, _, _, _, code, flags, _, _, _, _] = definition.last_chunk()?;
        let is_binary_string = charset == BINARY_CHARSET && charset_high == 0;
        Some(Self { code: Some(code), is_unsigned: flags & 0x20 != 0, is_binary_string, is_sent_ahead: false })
    }

    pub(super) fn read_from_parameter(&mut self, input: &mut &[u8]) -> Result<()> {
        let bytes = take(input, 2)?;
        (self.code, self.is_unsigned) = (Some(bytes[0]), bytes[1] & 0x80 != 0);
        Ok(())
    }

    /// Takes a value of the text protocol. Strings and decimals have the same form in the binary protocol.
    fn text(self, input: &mut &[u8]) -> Result<Value> {
        let code = self.code.ok_or(Malformed)?;
        string_or_null(input, |bytes| match code {
            TINY | SHORT | LONG | LONGLONG | INT24 | YEAR => Value::integer(bytes),
            FLOAT | DOUBLE | DECIMAL | NEWDECIMAL => Value::decimal(bytes),
            TIMESTAMP | DATE | TIME | DATETIME | JSON => Value::string(bytes),
            VARCHAR | JSON..=STRING if self.is_binary_string => Value::bytes(bytes),
            VARCHAR | JSON..=STRING => Value::string(bytes),
            _ => Value::Unknown(prefix(bytes)),
        })
    }

    fn binary(self, input: &mut &[u8]) -> Result<Value> {
        let Some(code) = self.code else { return Ok(Value::Unknown(prefix(std::mem::take(input)))) };
        let size = match code {
            _ if self.is_sent_ahead => return Ok(Value::Truncated(Vec::new())),
            TINY => 1,
            SHORT | YEAR => 2,
            LONG | INT24 | FLOAT => 4,
            LONGLONG | DOUBLE => 8,
            NULL => return Ok(Value::Null),
            TIMESTAMP | DATE | TIME | DATETIME => return temporal(code, input).map(Value::Text),
            _ => return self.text(input),
        };
        let bits = little_endian(input, size)?;
        Ok(match code {
            FLOAT => Value::Decimal(f32::from_bits(bits as u32).to_string()),
            DOUBLE => Value::Decimal(f64::from_bits(bits).to_string()),
            _ if self.is_unsigned => Value::Integer(bits.into()),
            _ => Value::Integer(signed(bits, size).into()),
        })
    }
}

/// Takes a length-encoded integer.
pub(super) fn integer(input: &mut &[u8]) -> Result<u64> {
    match little_endian(input, 1)? {
        0xfc => little_endian(input, 2),
        0xfd => little_endian(input, 3),
        0xfe => little_endian(input, 8),
        small => Ok(small),
    }
}

/// Takes a length-encoded string, or the byte that stands for `NULL`.
fn string_or_null(input: &mut &[u8], decode: impl FnOnce(&[u8]) -> Value) -> Result<Value> {
    if let Some(rest) = input.strip_prefix(&[NULL_IN_TEXT]) {
        *input = rest;
        return Ok(Value::Null);
    }
    integer(input).map(|length| sized_value(input, length, decode))
}

/// Takes a binary date or time. The sender leaves out the fields at the end that are zero.
fn temporal(code: u8, input: &mut &[u8]) -> Result<String> {
    let length = integer(input)? as usize;
    let mut fields = take(input, length)?;
    let mut next = |size| little_endian(&mut fields, size).unwrap_or(0);
    let start = match code {
        TIME => format!("{}{:02}", if next(1) == 0 { "" } else { "-" }, 24 * next(4) + next(1)),
        DATE => return Ok(format!("{:04}-{:02}-{:02}", next(2), next(1), next(1))),
        _ => format!("{:04}-{:02}-{:02} {:02}", next(2), next(1), next(1), next(1)),
    };
    let time = format!("{start}:{:02}:{:02}", next(1), next(1));
    let microseconds = next(4);
    Ok(if microseconds == 0 { time } else { format!("{time}.{microseconds:06}") })
}

/// As [`text_row`], but texts are not shortened.
pub(super) fn whole_row(mut row: &[u8], types: &[Type]) -> Vec<Value> {
    types.iter().take(MAX_VALUES).map_while(|_| string_or_null(&mut row, Value::whole).ok()).collect()
}

pub(super) fn text_row(mut row: &[u8], types: &[Type]) -> Vec<Value> {
    types.iter().take(MAX_VALUES).map_while(|column| column.text(&mut row).ok()).collect()
}

/// Takes binary values, as far as they are there. The bitmap `nulls` begins with this many unused bits.
pub(super) fn binary_list(input: &mut &[u8], types: &[Type], nulls: &[u8], unused_bits: usize) -> Vec<Value> {
    let value = |(bit, kind): (usize, &Type)| {
        if nulls.get(bit / 8)? >> (bit % 8) & 1 == 1 { Some(Value::Null) } else { kind.binary(input).ok() }
    };
    (unused_bits..).zip(types).take(MAX_VALUES).map_while(value).collect()
}

/// A binary row has a header byte, and its bitmap of nulls has two unused bits.
pub(super) fn binary_row(mut row: &[u8], types: &[Type]) -> Vec<Value> {
    let Ok(start) = take(&mut row, 1 + (types.len() + 2).div_ceil(8)) else { return Vec::new() };
    binary_list(&mut row, types, &start[1..], 2)
}
