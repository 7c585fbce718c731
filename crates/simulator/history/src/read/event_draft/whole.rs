//! Operations that have one line, with their start and their end.

use std::sync::Arc;

use super::{EventDraft, Field, Time};
use crate::read::entry::{Entry, Extra, kind_of_status};
use crate::{Kind, Value};

impl EventDraft {
    fn is_read(&self) -> bool {
        self.f.as_ref().is_some_and(|f| ["read", "get", "dequeue", "drain", "generate"].contains(&&**f))
    }

    /// Takes the outcome from a field such as `"ok": false` or `"result": "timeout"`, if no other has told it.
    pub(super) fn find_status(&mut self) -> Result<(), String> {
        self.error.take_if(|error| *error == Value::Bool(false) || *error == Value::from(""));
        // The result of a read is what it found, unless another field has that.
        let may_be_status = !self.is_read() || self.has(Field::Value);
        let status = |(_, name, value): &(Extra, Arc<str>, Value)| {
            kind_of_status(value).filter(|&kind| kind != Kind::Invoke && name.eq_ignore_ascii_case("result"))
        };
        let place = self.extras.iter().position(|extra| may_be_status && status(extra).is_some());
        self.kind = self.kind.or(place.and_then(|place| status(&self.extras.remove(place))));
        if let Some((name, success)) = self.take(Extra::Success).filter(|_| self.kind.is_none()) {
            self.kind = Some(match success {
                Value::Bool(true) | Value::Int(1) => Kind::Ok,
                Value::Bool(false) | Value::Int(0) => Kind::Fail,
                Value::Nil => Kind::Info,
                other => {
                    return Err(format!(
                        "{} must be true or false, not {}",
                        self.spelling.of(&name),
                        other.description()
                    ));
                }
            });
        }
        Ok(())
    }

    /// The start and the end. A duration has the unit of the start, so that must be no date.
    fn times(&mut self) -> Result<[Option<Time>; 2], String> {
        let is_date = |(extra, _, value): &(Extra, _, Value)| *extra == Extra::Start && value.to_string().contains(':');
        let has_date = self.extras.iter().any(is_date);
        let (start, end) = (self.take_time(Extra::Start)?, self.take_time(Extra::End)?);
        let duration = if end.is_none() { self.take_time(Extra::Duration)? } else { None };
        if has_date && duration.is_some() {
            return Err(format!(
                "after a date, the unit of a duration is not known; write its {}",
                self.spelling.of("end")
            ));
        }
        let sum = || start.zip(duration).and_then(|(start, more)| Some((start.0.plus(more.0)?, start.1 || more.1)));
        // Without an answer, some recorders write 0 or -1.
        let is_open = self.kind == Some(Kind::Info);
        let end = end.or_else(sum).or(self.time.filter(|_| self.kind.is_some()));
        Ok([start, end.filter(|end| !is_open || start.is_some_and(|start| start.0 <= end.0))])
    }

    /// The invocation and the completion. Without an end, or with an error, the outcome is unknown, unless the line
    /// says what it is.
    pub(super) fn whole(&mut self, entry: &Entry, output: Option<Value>) -> Result<[Entry; 2], String> {
        let [start, end] = self.times()?;
        if start.zip(end).is_some_and(|(start, end)| end.0 < start.0) {
            return Err("the operation ends before it starts; leave the end out if there was no answer".to_owned());
        }
        let [mut first, mut last] = [(); 2].map(|()| Entry { shares_line: true, index: None, ..entry.clone() });
        first.set_time(start);
        last.set_time(end.or(start));
        (first.event.kind, first.event.error) = (Kind::Invoke, None);
        let is_read = self.is_read();
        if is_read && output.is_none() {
            first.event.value = Value::Nil;
        }
        let is_refused = !is_read && output == Some(Value::Bool(false));
        let has_result = is_read && (output.is_some() || entry.event.value != Value::Nil);
        last.event.kind = match self.kind {
            _ if end.is_none() && self.kind.map_or(has_result, |kind| kind == Kind::Ok) => {
                return Err(format!("the operation has an answer, but no {}", self.spelling.of("end")));
            }
            None if end.is_none() || entry.event.error.is_some() => Kind::Info,
            Some(Kind::Ok) | None if is_refused => Kind::Fail,
            kind => kind.unwrap_or(Kind::Ok),
        };
        if let Some(output) = output.filter(|_| !is_refused) {
            last.event.value = output;
        }
        Ok([first, last])
    }
}
