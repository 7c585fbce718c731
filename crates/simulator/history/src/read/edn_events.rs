//! Reads a history in EDN: a vector or a list of maps, or a sequence of maps without brackets.

use std::io::BufRead;

use super::edn::{Place, Reader};
use super::entry::Item;
use super::event_draft::{EventDraft, Field, Spelling};
use crate::ReadError;

/// The maps of a history.
#[derive(Debug)]
pub(super) struct History<R> {
    reader: Reader<R>,
    stage: Stage,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    /// Before the first form: a bracket may open here.
    Start,
    /// Between maps that are not in brackets.
    Bare,
    /// Just after the brace of the first map.
    Brace(Place),
    /// Just after the brace of the first map in the bracket that opened at the first place.
    BraceWithin(Place, Place),
    /// In the bracket that opened at this place and ends with this byte.
    Within(u8, Place),
    /// After the closing bracket.
    Behind,
}

impl<R: BufRead> History<R> {
    pub(super) fn new(reader: Reader<R>) -> Self {
        Self { reader, stage: Stage::Start }
    }

    /// A history without brackets. Its first brace, at `brace`, was skipped.
    pub(super) fn within_map(reader: Reader<R>, brace: Place) -> Self {
        Self { reader, stage: Stage::Brace(brace) }
    }

    /// A history in a vector. Its bracket, at `open`, was skipped, and the first brace, if that was seen.
    pub(super) fn within(reader: Reader<R>, open: Place, brace: Option<Place>) -> Self {
        let stage = brace.map_or(Stage::Within(b']', open), |brace| Stage::BraceWithin(open, brace));
        Self { reader, stage }
    }

    pub(super) fn next_event(&mut self) -> Result<Option<Item>, ReadError> {
        if let Stage::BraceWithin(open, brace) = self.stage {
            self.stage = Stage::Within(b']', open);
            return self.reader.event(brace).map(Some);
        }
        if let Stage::Brace(brace) = self.stage {
            self.stage = Stage::Bare;
            return self.reader.event(brace).map(Some);
        }
        if let Stage::Start = self.stage {
            self.stage = match self.reader.start(0)? {
                Some(open @ (b'[' | b'(')) => {
                    let place = self.reader.place();
                    self.reader.skip(1);
                    Stage::Within(if open == b'[' { b']' } else { b')' }, place)
                }
                Some(b'#') => {
                    // `start` skips the `#` of a dispatch, so the event must be read now.
                    self.stage = Stage::Bare;
                    return self.reader.event_from(b'#').map(Some);
                }
                _ => Stage::Bare,
            };
        }
        if let Stage::Within(close, open) = self.stage {
            if let Some(first) = self.reader.next_in_bracket(close, open, 0)? {
                return self.reader.event_from(first).map(Some);
            }
            self.stage = Stage::Behind;
        }
        match self.reader.start(0)? {
            None => self.reader.unreadable().map_or(Ok(None), Err),
            Some(_) if matches!(self.stage, Stage::Behind) => {
                Err(self.reader.place().error_at("unexpected text after the closing bracket of the history"))
            }
            Some(first) => self.reader.event_from(first).map(Some),
        }
    }
}

impl<R: BufRead> Reader<R> {
    /// The event that begins with `first`. Only a `#` was skipped already.
    pub(super) fn event_from(&mut self, first: u8) -> Result<Item, ReadError> {
        let mut place = self.place();
        let mut next = Some(first);
        if first == b'#' {
            // Jepsen writes its records as `#jepsen.history.Op{…}`.
            place.column -= 1;
            self.tag()?;
            next = self.start(0)?;
        }
        match next {
            Some(b'{') => {
                self.skip(1);
                self.event(place)
            }
            None => Err(self.unexpected_end("before the map of a tag")),
            Some(first) => {
                let value = self.value(first, 0)?;
                let example = "{:process 0, :type :invoke, :f :read, :value nil}";
                Err(place.error_at(format!("expected an event such as {example}, found {}", value.description())))
            }
        }
    }

    /// The event whose brace, at `open`, was skipped.
    fn event(&mut self, open: Place) -> Result<Item, ReadError> {
        let mut draft = EventDraft::new(Spelling::Edn);
        self.begin_event();
        while let Some(first) = self.next_in_bracket(b'}', open, 0)? {
            let place = self.place();
            if first != b':' {
                return Err(self.no_field(first, open));
            }
            let field = self.field()?;
            let name = || field.as_ref().map_or_else(|other| &**other, |&field| Field::name(field));
            let value = match self.start(1)? {
                Some(b'}') => return Err(self.place().error_at(format!("the field :{} has no value", name()))),
                None => return Err(self.unexpected_end(&format!("before the value of :{}", name()))),
                Some(first) => self.value(first, 1)?,
            };
            match field {
                Ok(field) => draft.set(field, value).map_err(|message| place.error_at(message))?,
                Err(other) => draft.add_other_field(other, value),
            }
        }
        draft.finish(open.line).map_err(|message| open.error_at(message))
    }

    /// The error for a form that stands where a field is expected.
    fn no_field(&mut self, first: u8, open: Place) -> ReadError {
        let place = self.place();
        let hint = match first {
            b'{' => format!("; is the map of line {} not closed?", open.line),
            b'"' => "; the file began as EDN, and this looks like JSON: a file has one format".to_owned(),
            _ => String::new(),
        };
        match self.value(first, 1) {
            Ok(found) => place.error_at(format!("expected a field such as :type, found {}{hint}", found.description())),
            Err(error) => error,
        }
    }
}
