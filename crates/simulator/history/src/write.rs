//! Writes events as text. [`super::events`] reads the same events back.

use seedstorm_base::json;
use std::fmt;
use std::io::{self, Write};

use super::read::json::Line;
use super::value::{is_name, quote};
use super::{Event, Value};

/// Writes an event as an EDN map on its own line, as Jepsen does.
///
/// # Errors
///
/// If `out` fails, or if the name of a keyword is not valid in EDN.
pub fn write_edn<W: Write>(out: &mut W, event: &Event) -> io::Result<()> {
    let Event { line: _, process, kind, f, key, value, error, time } = event;
    for value in [Some(process), key.as_ref(), Some(value), error.as_ref()].into_iter().flatten() {
        check_keyword_names(value)?;
    }
    write!(out, "{{:process {process}, :type :{kind}, :f {}", Function(f))?;
    if let Some(key) = key {
        write!(out, ", :key {key}")?;
    }
    write!(out, ", :value {value}")?;
    if let Some(error) = error {
        write!(out, ", :error {error}")?;
    }
    if let Some(time) = time {
        write!(out, ", :time {time}")?;
    }
    out.write_all(b"}\n")
}

/// Writes an event as a JSON object on its own line.
///
/// # Errors
///
/// If `out` fails, or if the name of a keyword is not valid in EDN.
pub fn write_jsonl<W: Write>(out: &mut W, event: &Event) -> io::Result<()> {
    for value in [Some(&event.process), event.key.as_ref(), Some(&event.value), event.error.as_ref()] {
        value.map_or(Ok(()), check_keyword_names)?;
    }
    json::write_line(out, &Line(event))
}

/// Checks the names of all keywords. EDN readers would parse an invalid one as several forms, or reject it.
fn check_keyword_names(value: &Value) -> io::Result<()> {
    match value {
        Value::Keyword(name) if !is_name(name) => {
            let message = format!("{name:?} is not a valid keyword name");
            Err(io::Error::new(io::ErrorKind::InvalidInput, message))
        }
        Value::List(items) => items.iter().try_for_each(check_keyword_names),
        Value::Map(entries) => entries
            .iter()
            .try_for_each(|(key, value)| check_keyword_names(key).and_then(|()| check_keyword_names(value))),
        _ => Ok(()),
    }
}

/// The name of a function: a keyword if possible, otherwise a string.
struct Function<'a>(&'a str);

impl fmt::Display for Function<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if is_name(self.0) { write!(f, ":{}", self.0) } else { quote(f, self.0) }
    }
}
