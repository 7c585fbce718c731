//! An event that is being read: which fields it has, and which values they accept.

mod whole;

use std::sync::Arc;

use super::entry::{Entry, Extra, Item, kind_of_status};
use super::moment::Moment;
use crate::{Event, Kind, Value};
use seedstorm_base::suggest::closest_name;

/// A field of an event, by the name that it has in EDN and in JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Field {
    Process,
    Type,
    F,
    Key,
    Value,
    Error,
    Time,
}

impl Field {
    const ALL: [Self; 7] = [Self::Process, Self::Type, Self::F, Self::Key, Self::Value, Self::Error, Self::Time];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Process => "process",
            Self::Type => "type",
            Self::F => "f",
            Self::Key => "key",
            Self::Value => "value",
            Self::Error => "error",
            Self::Time => "time",
        }
    }

    /// Whether a name is that of a field but for one letter.
    pub(super) fn is_mistyped(name: &str) -> bool {
        Self::ALL.into_iter().any(|field| strsim::damerau_levenshtein(name, field.name()) == 1)
    }

    /// A description for messages.
    pub(super) const fn description(self) -> &'static str {
        match self {
            Self::Process => "process",
            Self::Type => "type of the event",
            Self::F => "function",
            Self::Key => "key",
            Self::Value => "value",
            Self::Error => "error",
            Self::Time => "time",
        }
    }

    pub(super) fn named(name: &[u8]) -> Option<Self> {
        Some(match name {
            b"process" => Self::Process,
            b"type" => Self::Type,
            b"f" => Self::F,
            b"key" => Self::Key,
            b"value" => Self::Value,
            b"error" => Self::Error,
            b"time" => Self::Time,
            _ => return None,
        })
    }
}

/// How a format spells the names of fields and of types.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Spelling {
    /// `:type`
    #[default]
    Edn,
    /// `"type"`
    Json,
}

impl Spelling {
    fn of(self, name: &str) -> String {
        match self {
            Self::Edn => format!(":{name}"),
            Self::Json => format!("{name:?}"),
        }
    }

    /// The message for an unknown field, with the closest known one.
    pub(super) fn unknown_field(self, name: &str) -> String {
        self.unknown(&format!("there is no field {}", self.of(name)), name, Field::ALL.map(Field::name))
    }

    fn unknown<const N: usize>(self, what: &str, word: &str, known: [&'static str; N]) -> String {
        let near = closest_name(word, known).map(|near| format!("; did you mean {}?", self.of(near)));
        let known = known.map(|name| self.of(name)).join(", ");
        format!("{what}{} (known: {known})", near.unwrap_or_default())
    }
}

/// The fields of an event that were read so far.
#[derive(Debug, Default)]
pub(super) struct EventDraft {
    spelling: Spelling,
    /// The fields that were read, one bit each.
    seen: u8,
    /// The names of unknown fields. One of them may be a misspelt field.
    others: Vec<Arc<str>>,
    process: Option<Value>,
    kind: Option<Kind>,
    f: Option<Arc<str>>,
    /// Why the function is not valid. Events of faults may have any.
    no_f: Option<String>,
    key: Option<Value>,
    value: Option<Value>,
    error: Option<Value>,
    time: Option<Time>,
    index: Option<i64>,
    extras: Vec<(Extra, Arc<str>, Value)>,
}

/// A time, and whether it is not a whole number.
type Time = (Moment, bool);

impl EventDraft {
    pub(super) fn new(spelling: Spelling) -> Self {
        Self { spelling, ..Self::default() }
    }

    /// Adds a field that is none of the usual ones.
    pub(super) fn add_other_field(&mut self, name: Arc<str>, value: Value) {
        match Extra::named(&name) {
            Some(Extra::Index) => self.index = value.number(),
            Some(extra) if value != Value::Nil || extra == Extra::Success => self.extras.push((extra, name, value)),
            Some(_) => {}
            None => self.others.push(name),
        }
    }

    fn take(&mut self, extra: Extra) -> Option<(Arc<str>, Value)> {
        let place = self.extras.iter().position(|(other, ..)| *other == extra)?;
        let (_, name, value) = self.extras.remove(place);
        Some((name, value))
    }

    fn time_of(&self, name: &str, value: &Value) -> Result<Time, String> {
        let wrong = || format!("{} must be {}, not {}", self.spelling.of(name), Moment::EXPECTED, value.description());
        Ok((Moment::of(value).ok_or_else(wrong)?, !Moment::is_whole(value)))
    }

    fn take_time(&mut self, extra: Extra) -> Result<Option<Time>, String> {
        self.take(extra).map(|(name, value)| self.time_of(&name, &value)).transpose()
    }

    const fn has(&self, field: Field) -> bool {
        self.seen & (1 << field as u8) != 0
    }

    /// Sets a field, or returns why this value is not valid.
    pub(super) fn set(&mut self, field: Field, value: Value) -> Result<(), String> {
        let bit = 1 << field as u8;
        if self.seen & bit != 0 {
            return Err(format!("the field {} occurs twice", self.spelling.of(field.name())));
        }
        self.seen |= bit;
        let filled = |value: Value| (value != Value::Nil).then_some(value);
        match (field, value) {
            (Field::Process, value @ (Value::Int(_) | Value::Keyword(_) | Value::Text(_))) => {
                self.process = Some(value);
            }
            (Field::Process, other) => return Err(self.invalid_value(field, "a number or a name", &other)),
            (Field::Type, Value::Keyword(word) | Value::Text(word)) => self.kind = Some(self.kind_of(&word)?),
            (Field::Type, other) => return Err(self.invalid_value(field, "one of invoke, ok, fail and info", &other)),
            (Field::F, Value::Keyword(name) | Value::Text(name)) => self.f = Some(name),
            (Field::F, other) => {
                let message = self.invalid_value(field, "the name of a function", &other);
                if self.process.as_ref().is_some_and(Value::is_client) {
                    return Err(message);
                }
                self.no_f = Some(message);
            }
            (Field::Key, value) => self.key = filled(value),
            (Field::Value, value) => self.value = Some(value),
            (Field::Error, value) => self.error = filled(value),
            (Field::Time, Value::Nil) => {}
            (Field::Time, value) => self.time = Some(self.time_of(field.name(), &value)?),
        }
        Ok(())
    }

    fn invalid_value(&self, field: Field, expected: &str, found: &Value) -> String {
        format!("{} must be {expected}, not {}", self.spelling.of(field.name()), found.description())
    }

    fn kind_of(&self, word: &str) -> Result<Kind, String> {
        let unknown = || {
            let what = format!("{} is {}", self.spelling.of("type"), self.spelling.of(word));
            self.spelling.unknown(&what, word, Kind::ALL.map(Kind::name))
        };
        Kind::ALL.into_iter().find(|kind| kind.name() == word).ok_or_else(unknown)
    }

    /// Fills the fields that are missing from those with other names.
    fn use_other_names(&mut self) -> Result<(), String> {
        // Porcupine's operations have their function in their input.
        if !self.has(Field::F)
            && let Some((_, _, Value::Map(input))) = self.extras.iter().find(|(extra, ..)| *extra == Extra::Input)
        {
            for (name, value) in input.clone() {
                let (Value::Text(name) | Value::Keyword(name)) = name else { continue };
                match Field::named(name.to_ascii_lowercase().as_bytes()) {
                    Some(field) => self.set(field, value)?,
                    None => self.add_other_field(name, value),
                }
            }
            self.take(Extra::Input);
        }
        for (field, extra) in [(Field::Process, Extra::Process), (Field::F, Extra::F)] {
            if let Some((_, value)) = self.take(extra).filter(|_| !self.has(field)) {
                self.set(field, value)?;
            }
        }
        if let Some((name, status)) = self.take(Extra::Type).filter(|_| self.kind.is_none()) {
            let [name, found] = [self.spelling.of(&name), status.description()];
            let wrong = || format!("{name} must be one of ok, fail and unknown, not {found}");
            self.kind = Some(kind_of_status(&status).ok_or_else(wrong)?);
        }
        Ok(())
    }

    /// Returns what began on `line`, or which field is missing.
    pub(super) fn finish(mut self, line: u64) -> Result<Item, String> {
        self.use_other_names()?;
        // Under another name, it need not be a time.
        let other_time = self.take_time(Extra::Time);
        self.time = self.time.or(other_time.clone().ok().flatten());
        let is_whole = self.extras.iter().any(|(extra, ..)| *extra == Extra::Start) && self.kind != Some(Kind::Invoke);
        if is_whole {
            self.find_status()?;
        }
        let [input, output] = [Extra::Input, Extra::Output].map(|extra| self.take(extra).map(|(_, value)| value));
        if self.value.as_ref().is_none_or(|value| *value == Value::Nil) {
            let is_asked = is_whole || self.kind == Some(Kind::Invoke);
            self.value = if is_asked { input } else { output.clone().or(input) }.or(self.value.take());
        }
        let mut entry = Entry::new(self.event(line, is_whole)?);
        entry.set_time(self.time);
        entry.index = self.index;
        entry.is_anonymous = self.process.is_none();
        entry.is_final = self.take(Extra::Final).is_some_and(|(_, value)| value == Value::Bool(true));
        entry.has_odd_time = other_time.is_err() && self.time.is_none();
        let whole = is_whole.then(|| self.whole(&entry, output).map(Box::new));
        Ok(Item { entry, whole })
    }

    fn event(&mut self, line: u64, is_whole: bool) -> Result<Event, String> {
        // Elle's short form leaves the function out.
        let f =
            self.f.clone().or_else(|| self.value.as_ref().filter(|value| value.is_transaction()).map(|_| "txn".into()));
        let is_fault = self.process.as_ref().is_some_and(|process| !process.is_client());
        if let Some(message) = self.no_f.clone().filter(|_| !is_fault) {
            return Err(message);
        }
        let Some(kind) = self.kind.or(is_whole.then_some(Kind::Ok)) else { return Err(self.missing(Field::Type)) };
        let Some(f) = f.or_else(|| is_fault.then(|| "".into())) else { return Err(self.missing(Field::F)) };
        // An event may do without these. A misspelt field would then go unnoticed.
        for (field, is_missing) in [(Field::Process, self.process.is_none()), (Field::Value, self.value.is_none())] {
            if is_missing && self.others.iter().any(|name| strsim::damerau_levenshtein(name, field.name()) == 1) {
                return Err(self.missing(field));
            }
        }
        let process = self.process.clone().unwrap_or(Value::Int(0));
        let value = self.value.take().unwrap_or(Value::Nil);
        Ok(Event { line, process, kind, f, key: self.key.take(), value, error: self.error.take(), time: None })
    }

    fn missing(&self, field: Field) -> String {
        let name = self.spelling.of(field.name());
        let mistyped = closest_name(field.name(), self.others.iter().map(|name| &**name));
        let hint = mistyped.map(|near| format!("; is {} a typing error?", self.spelling.of(near)));
        format!("the event has no {name}{}", hint.unwrap_or_default())
    }
}
