//! Operations that have one line, with their start and their end.

use super::{EventDraft, Time};
use crate::read::entry::{Entry, Extra, kind_of_status};
use crate::{Kind, Value};

impl EventDraft {
    /// Takes the outcome from a field such as `"ok": false` or `"result": "timeout"`, if no other has told it.
    pub(super) fn find_status(&mut self) {
        self.error.take_if(|error| *error == Value::Bool(false) || *error == Value::from(""));
        let is_status = |(_, name, value): &(Extra, std::sync::Arc<str>, Value)| {
            name.eq_ignore_ascii_case("result") && kind_of_status(value).is_some_and(|kind| kind != Kind::Invoke)
        };
        let result =
            self.extras.iter().position(is_status).and_then(|place| kind_of_status(&self.extras.remove(place).2));
        let has_failed =
            self.take(Extra::Success).is_some_and(|(_, value)| matches!(value, Value::Bool(false) | Value::Int(0)));
        self.kind = self.kind.or(result).or(has_failed.then_some(Kind::Fail));
    }

    fn end(&mut self, start: Option<Time>) -> Result<Option<Time>, String> {
        let (end, duration) = (self.take_time(Extra::End)?, self.take_time(Extra::Duration)?);
        let sum = || start.zip(duration).and_then(|(start, more)| Some((start.0.plus(more.0)?, start.1 || more.1)));
        // Without an answer, some recorders write 0 or -1.
        let is_open = self.kind == Some(Kind::Info);
        Ok(end.or_else(sum).filter(|end| !is_open || start.is_some_and(|start| start.0 <= end.0)))
    }

    /// The invocation and the completion. Without an end, or with an error, the outcome is unknown, unless the line
    /// says what it is.
    pub(super) fn whole(&mut self, entry: &Entry, output: Option<Value>) -> Result<[Entry; 2], String> {
        let start = self.take_time(Extra::Start)?;
        let end = self.end(start)?;
        if start.zip(end).is_some_and(|(start, end)| end.0 < start.0) {
            return Err("the operation ends before it starts; leave the end out if there was no answer".to_owned());
        }
        let [mut first, mut last] = [(); 2].map(|()| Entry { shares_line: true, index: None, ..entry.clone() });
        first.set_time(start);
        last.set_time(end.or(start));
        (first.event.kind, first.event.error) = (Kind::Invoke, None);
        let is_read = ["read", "get", "dequeue", "drain", "generate"].contains(&&*entry.event.f);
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
