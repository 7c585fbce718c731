//! Prints messages on one line, for people. The text is shortened and is not meant to be parsed.

use std::fmt::{self, Display, Formatter};

use crate::message::{Operation, Outcome, Request, Response, Status, Verb};
use crate::value::{MAX_VALUE_BYTES, Value, lossy, prefix};

/// Longer binary strings are reduced to the words in them.
const MAX_HEX_BYTES: usize = 16;

#[rustfmt::skip]
const GRPC_CODES: [&str; 17] = [
    "OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
    "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
    "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
];

fn is_binary(text: &str) -> bool {
    text.contains(|char: char| char == char::REPLACEMENT_CHARACTER || char.is_control() && !char.is_whitespace())
}

/// The start of some bytes on one line. Binary data is reduced to the ASCII words in it.
fn readable(bytes: impl AsRef<[u8]>) -> String {
    let text = lossy(&prefix(bytes.as_ref()));
    // The last character may be cut in two.
    if is_binary(text.trim_end_matches(char::REPLACEMENT_CHARACTER)) {
        let words = text.split(|char: char| !char.is_ascii() || char.is_control());
        return join(" ", words.filter(|word| word.trim().len() >= 3));
    }
    join(" ", text.split_whitespace())
}

/// Joins the parts that are not empty, until the text is long enough.
fn join(separator: &str, parts: impl IntoIterator<Item = impl Display>) -> String {
    let mut text = String::new();
    for part in parts {
        let part = part.to_string();
        if !text.is_empty() && !part.is_empty() {
            text.push_str(separator);
        }
        text.push_str(&part);
        if text.len() > MAX_VALUE_BYTES {
            break;
        }
    }
    text
}

/// Unlike [`join`], this keeps the place of an empty string.
fn sql_list(values: &[Value]) -> String {
    values.iter().map(Value::to_string).collect::<Vec<_>>().join(", ")
}

fn redis_words(values: &[Value]) -> String {
    join(" ", values.iter().map(|value| if *value == Value::Null { "(nil)".to_owned() } else { value.to_string() }))
}

fn write_or(f: &mut Formatter<'_>, text: &str, if_empty: &str) -> fmt::Result {
    f.write_str(if text.is_empty() { if_empty } else { text })
}

fn write_hex(f: &mut Formatter<'_>, bytes: &[u8]) -> fmt::Result {
    f.write_str("\\x")?;
    bytes.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
}

impl Display for Value {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("NULL"),
            Self::Bool(value) => f.write_str(if *value { "t" } else { "f" }),
            Self::Integer(number) => write!(f, "{number}"),
            Self::Text(text) if text.len() <= MAX_HEX_BYTES && is_binary(text) => write_hex(f, text.as_bytes()),
            Self::Decimal(text) | Self::Text(text) => f.write_str(&readable(text)),
            Self::Truncated(bytes) => f.write_str(&readable(bytes)),
            Self::Bytes(bytes) if bytes.len() > MAX_HEX_BYTES || !is_binary(&lossy(bytes)) => {
                f.write_str(&readable(bytes))
            }
            Self::Bytes(bytes) | Self::Unknown(bytes) => write_hex(f, bytes),
        }
    }
}

impl Display for Operation {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let target = readable(&*self.target);
        let text = match &self.verb {
            Verb::Http(method) => join(" ", [method, &target, &readable(&self.body)]),
            Verb::Grpc => join(" ", ["gRPC", &target, &readable(&self.body)]),
            Verb::Redis(_) => redis_words(&self.parameters),
            Verb::Connect => join(" to ", [join(" as ", ["connect", &sql_list(&self.parameters)]), target]),
            Verb::Prepare => format!("prepare {target}"),
            Verb::Execute if target.is_empty() && !self.parameters.is_empty() => {
                format!("a prepared statement with {}", sql_list(&self.parameters))
            }
            Verb::Execute => join(" with ", [target, sql_list(&self.parameters)]),
            Verb::Use => format!("USE {target}"),
            Verb::Ping => "ping".to_owned(),
            Verb::Command(code) => format!("command {code:#04x}"),
            Verb::Sync => "sync".to_owned(),
        };
        write_or(f, &text, "(empty)")
    }
}

impl Display for Outcome {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let message = readable(&self.message);
        let head = match &self.status {
            Status::SqlOk => {
                let summary = match self.affected_rows {
                    _ if !message.is_empty() => message,
                    Some(count) => format!("OK, {count} affected"),
                    None => format!("{} row{}", self.row_count, if self.row_count == 1 { "" } else { "s" }),
                };
                join(": ", [summary, join(" ", self.rows.iter().map(|row| format!("({})", sql_list(row))))])
            }
            Status::PostgresError { severity, sqlstate } => readable(format!("{severity} {sqlstate}: {message}")),
            Status::MysqlError(number) => format!("ERROR {number}: {message}"),
            Status::RedisOk => join(" ", self.rows.iter().map(|row| redis_words(row))),
            Status::RedisError(code) => join(" ", [readable(code), message]),
            Status::Http(code) => join(" ", [code.to_string(), message]),
            Status::Grpc(code) => match GRPC_CODES.get(*code as usize) {
                Some(name) => join(": ", [*name, &message]),
                None => join(": ", [code.to_string(), message]),
            },
            Status::StreamReset(code) => format!("RST_STREAM with code {code}"),
        };
        write_or(f, &join(" ", [head, readable(&self.body)]), "(empty)")
    }
}

impl Display for Request {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&join("; ", &self.operations))
    }
}

impl Display for Response {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write_or(f, &join("; ", &self.outcomes), "ready")
    }
}
