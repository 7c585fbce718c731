//! Readers of recorded histories, one for each format.

mod csv;
mod edn;
mod edn_events;
mod entry;
mod event_draft;
pub(super) mod json;
mod json_array;
mod lines;
mod moment;
mod plume;
mod string_cache;

use std::fmt;
use std::io::BufRead;
use std::iter::FusedIterator;
use std::mem;

use self::csv::{Csv, Header};
use super::{Event, Kind, Value};
use edn::Reader;
use edn_events::History;
pub(crate) use entry::Entry;
use json_array::JsonArray;
use lines::{LineFormat, Lines};
pub(crate) use moment::Moment;
use plume::Plume;
use string_cache::StringCache;

/// Maximum length of an event in its file. It takes up to 32 times as much memory.
const MAX_EVENT_BYTES: u64 = 64 << 20;

fn too_long(what: &str) -> String {
    format!("{what} has more than {} MiB, which is the limit for one event", MAX_EVENT_BYTES >> 20)
}

/// The message for a history that needs more than this many bytes of memory.
pub(crate) fn too_much(bytes: usize) -> String {
    format!("the history takes more than {} MiB of memory up to this line; --memory allows more", bytes >> 20)
}

/// The format of a recorded history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Jepsen's `history.edn`: a vector or a list of maps, or a sequence of maps without brackets, in any layout.
    Edn,
    /// The log of early versions of Jepsen: `INFO  jepsen.util - 3 :invoke :read nil`, with tabs between the fields.
    Log,
    /// Jepsen's `history.txt`: the same without the text before the process.
    Text,
    /// The text format of Plume and PolySI: `w(KEY,VALUE,SESSION,TRANSACTION)` and `r(…)` on each line.
    Plume,
    /// One EDN map per line. [`Format::Edn`] reads this as well, but continues an unclosed map on the next line.
    Maps,
    /// One JSON object per line, or all objects in one array:
    /// `{"process": 3, "type": "invoke", "f": "append", "key": "k1", "value": 7, "time": 12}`.
    ///
    /// The fields are those of [`Event`], with `type` for its kind. A string that begins with one colon is a keyword,
    /// as in EDN. An object whose only field is `""` is a map with keys that are not strings, written as a list of
    /// pairs.
    Jsonl,
    /// A table whose header names the same fields: `process,type,f,value`.
    Csv,
}

/// An error in the text of a history, with its position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadError {
    /// The line, from 1.
    pub line: u64,
    /// The byte in the line, from 1, if known.
    pub column: Option<u64>,
    /// What was expected, and what was found.
    pub message: String,
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { line, column, message } = self;
        match column {
            Some(column) => write!(f, "line {line}, column {column}: {message}"),
            None => write!(f, "line {line}: {message}"),
        }
    }
}

impl std::error::Error for ReadError {}

/// Reads a single value in EDN or JSON, such as `0` or `"a"`.
///
/// # Errors
/// The text is not one value.
pub fn value(text: &str) -> Result<Value, ReadError> {
    let mut line = Reader::of_line(text.as_bytes().to_vec(), 1, StringCache::default());
    let place = line.place();
    let mut edn = || match (line.form(0)?, line.form(0)?) {
        (Some(value), None) => Ok(value),
        _ => Err(place.error_at("expected one value, such as 0, nil or \"a\"")),
    };
    if text.starts_with("{\"") { json::value(text).map_or_else(edn, Ok) } else { edn() }
}

/// Reads the events of a history. Without a `format`, the first bytes decide.
///
/// The iterator ends after the first error.
pub fn events<R: BufRead>(reader: R, format: Option<Format>) -> Events<R> {
    Events { state: State::Closed(reader, format), completion: None, has_invocations: false, anonymous: 0 }
}

/// The events of a history, in the order of their lines: see [`events`]. [`Recording`](crate::recording::Recording)
/// puts them into the order in which they happened.
#[derive(Debug)]
pub struct Events<R> {
    state: State<R>,
    /// The second event of an operation that has one line.
    completion: Option<Entry>,
    has_invocations: bool,
    /// Number of whole operations without a process.
    anonymous: i64,
}

#[derive(Debug)]
enum State<R> {
    /// Nothing was read yet.
    Closed(R, Option<Format>),
    Forms(History<R>),
    Lines(Lines<R>),
    Array(JsonArray<R>),
    Plume(Plume<R>),
    Csv(Box<Csv<R>>),
    Over,
}

impl<R: BufRead> Events<R> {
    /// The format of the history: the given one or, after the first event was read, the detected one. Returns `None` if
    /// the format is not known yet, or after the last event.
    #[must_use]
    pub fn format(&self) -> Option<Format> {
        match &self.state {
            State::Closed(_, format) => *format,
            State::Forms(_) => Some(Format::Edn),
            State::Lines(lines) => Some(lines.format()),
            State::Array(_) => Some(Format::Jsonl),
            State::Plume(_) => Some(Format::Plume),
            State::Csv(_) => Some(Format::Csv),
            State::Over => None,
        }
    }

    /// The first line so far that was skipped because it continues the text of an error, and the number of such lines.
    pub(crate) const fn continued(&self) -> Option<[u64; 2]> {
        if let State::Lines(lines) = &self.state { lines.continued } else { None }
    }

    /// The next event. A format that must be read at once may take this many bytes.
    pub(crate) fn next_entry(&mut self, bytes: usize) -> Result<Option<Entry>, ReadError> {
        if let Some(completion) = self.completion.take() {
            return Ok(Some(completion));
        }
        if matches!(self.state, State::Closed(..)) {
            self.state = match mem::replace(&mut self.state, State::Over) {
                State::Closed(reader, format) => open(reader, format)?,
                other => other,
            };
        }
        let next = match &mut self.state {
            State::Closed(..) | State::Over => Ok(None),
            State::Forms(history) => history.next_event(),
            State::Lines(lines) => lines.next_event(),
            State::Array(array) => array.next_event(),
            State::Plume(plume) => plume.next_event(bytes),
            State::Csv(table) => table.next_event(),
        };
        if !matches!(next, Ok(Some(_))) {
            self.state = State::Over;
        }
        let Some(item) = next? else { return Ok(None) };
        // Where invocations have lines of their own, a completion may still tell when its operation began.
        self.has_invocations |= item.entry.event.kind == Kind::Invoke;
        let Some(whole) = item.whole.filter(|_| !self.has_invocations) else { return Ok(Some(item.entry)) };
        let mut both = whole.map_err(|message| {
            self.state = State::Over;
            ReadError { line: item.entry.event.line, column: None, message }
        })?;
        // Whole operations without a process may overlap, unlike single events.
        if item.entry.is_anonymous {
            both.iter_mut().for_each(|entry| entry.event.process = Value::Int(self.anonymous));
            self.anonymous += 1;
        }
        let [invocation, completion] = *both;
        self.completion = Some(completion);
        Ok(Some(invocation))
    }
}

impl<R: BufRead> Iterator for Events<R> {
    type Item = Result<Event, ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_entry(usize::MAX).map(|entry| entry.map(|entry| entry.event)).transpose()
    }
}

impl<R: BufRead> FusedIterator for Events<R> {}

fn open<R: BufRead>(reader: R, format: Option<Format>) -> Result<State<R>, ReadError> {
    let mut reader = Reader::new(reader);
    reader.skip_mark();
    let begin = reader.upcoming();
    let is_table = format.is_none_or(|format| format == Format::Csv);
    if let Some(header) = is_table.then(|| Header::find(begin)).flatten() {
        reader.skip(header.bytes);
        return Ok(State::Csv(Box::new(Csv::new(reader.into_rest().0, header))));
    }
    Ok(match format {
        Some(Format::Csv) => return Err(reader.place().error_at("expected a header such as process,type,f,value")),
        Some(Format::Edn) => State::Forms(History::new(reader)),
        Some(Format::Log | Format::Text) => State::Lines(Lines::new(reader, LineFormat::Log)),
        Some(Format::Plume) => plume(reader),
        Some(Format::Maps) => State::Lines(Lines::new(reader, LineFormat::Map)),
        Some(Format::Jsonl) => {
            reader.skip_blank();
            if reader.peek() == Some(b'[') {
                detect_format(reader)
            } else {
                State::Lines(Lines::new(reader, LineFormat::Json))
            }
        }
        None => detect_format(reader),
    })
}

/// Transactions in the text format of Plume. No other format begins with these letters.
fn plume<R: BufRead>(mut reader: Reader<R>) -> State<R> {
    reader.skip_blank();
    let first = reader.peek().unwrap_or(b' ');
    reader.skip(1);
    State::Plume(Plume::new(reader.into_rest().0, first))
}

/// Detects the format. EDN and JSON may both begin with a brace, but only in JSON a quoted name follows it.
fn detect_format<R: BufRead>(mut reader: Reader<R>) -> State<R> {
    reader.skip_blank();
    match reader.peek() {
        Some(b'[') => {
            let open = reader.place();
            reader.skip(1);
            reader.skip_blank();
            if reader.peek() != Some(b'{') {
                return State::Forms(History::within(reader, open, None));
            }
            let brace = reader.place();
            reader.skip(1);
            reader.skip_blank();
            if reader.peek() == Some(b'"') {
                let (rest, line) = reader.into_rest();
                State::Array(JsonArray::after_first_brace(rest, line))
            } else {
                State::Forms(History::within(reader, open, Some(brace)))
            }
        }
        None | Some(b'(' | b'#') => State::Forms(History::new(reader)),
        Some(b'{') => {
            let brace = reader.place();
            reader.skip(1);
            reader.skip_blank();
            if reader.peek() == Some(b'"') {
                State::Lines(Lines::after_first_brace(reader))
            } else {
                State::Forms(History::within_map(reader, brace))
            }
        }
        Some(b'r' | b'w') => plume(reader),
        Some(_) => State::Lines(Lines::new(reader, LineFormat::Log)),
    }
}
