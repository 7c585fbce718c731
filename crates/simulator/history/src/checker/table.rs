//! A model of the user's own, for operations that no model has: a table says in plain words what each does to
//! registers.
//!
//! ```json
//! {
//!   "deposit": "add $amount to $account",
//!   "transfer": "take $amount from $from, add $amount to $to",
//!   "balance": "read $account"
//! }
//! ```
//!
//! `$account` is a field of the operation's value, `$0` the first element of a list, and `$` the whole value. Other
//! words are keys and numbers themselves. `read all` returns a map of all registers. The operations become steps of
//! [transactions on registers](super::ObjectModel::Registers), which take effect at once.

use std::collections::BTreeMap;

use super::Operation;
use crate::{ReadError, Value};
use seedstorm_base::json;
use seedstorm_base::suggest::unknown_name;

/// What each operation does, by name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table(BTreeMap<String, Vec<Effect>>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Effect {
    verb: Verb,
    /// What is written, added or taken.
    amount: Option<Argument>,
    /// The register. `None` for all of them.
    key: Option<Argument>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verb {
    Read,
    Write,
    Add,
    Take,
}

impl Verb {
    /// Each with its name, and the word before its register.
    const ALL: [(&'static str, Self, &'static str); 4] = [
        ("read", Self::Read, ""),
        ("write", Self::Write, "to"),
        ("add", Self::Add, "to"),
        ("take", Self::Take, "from"),
    ];

    fn name(self) -> Value {
        Value::Keyword(Self::ALL.iter().find(|(_, verb, _)| *verb == self).map_or("", |(name, ..)| name).into())
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Argument {
    /// The whole value of the operation.
    Whole,
    /// A part of it: a field of a map, or an element of a list.
    Part(String),
    /// The same for every operation.
    Always(Value),
}

impl Argument {
    fn parse(word: &str) -> Result<Self, String> {
        match word.strip_prefix('$') {
            Some("") => Ok(Self::Whole),
            Some(part) => Ok(Self::Part(part.to_owned())),
            None => crate::value(word).map(Self::Always).map_err(|error| format!("{word:?}: {}", error.message)),
        }
    }

    fn of(&self, value: &Value) -> Option<Value> {
        let part = match self {
            Self::Whole => return Some(value.clone()),
            Self::Always(always) => return Some(always.clone()),
            Self::Part(part) => part,
        };
        match value {
            Value::List(items) => items.get(part.parse::<usize>().ok()?).cloned(),
            _ => value.field(part).cloned(),
        }
    }
}

impl Effect {
    fn parse(text: &str) -> Result<Self, String> {
        let words: Vec<&str> = text.split_whitespace().collect();
        let Some((first, rest)) = words.split_first() else {
            return Err("expected read, write, add or take".to_owned());
        };
        let known = Verb::ALL.iter().find(|(name, ..)| name == first);
        let Some(&(name, verb, before_key)) = known else {
            return Err(unknown_name(&format!("no step {first:?}"), first, Verb::ALL.iter().map(|(name, ..)| *name)));
        };
        match (verb, rest) {
            (Verb::Read, ["all"]) => Ok(Self { verb, amount: None, key: None }),
            (Verb::Read, [key]) => Ok(Self { verb, amount: None, key: Some(Argument::parse(key)?) }),
            (Verb::Read, _) => Err("expected read KEY, or read all".to_owned()),
            (_, [amount, word, key]) if *word == before_key => {
                Ok(Self { verb, amount: Some(Argument::parse(amount)?), key: Some(Argument::parse(key)?) })
            }
            _ => Err(format!("expected {name} VALUE {before_key} KEY")),
        }
    }

    /// The steps of a transaction: what is asked of it, or, with its answer, what it did.
    fn steps(&self, operation: &Operation, answer: Option<&Value>) -> Result<Vec<Value>, ReadError> {
        let part = |argument: &Option<Argument>| match argument {
            None => Ok(Value::Nil),
            Some(argument) => argument.of(&operation.input).ok_or_else(|| {
                let Argument::Part(part) = argument else { return error(operation, "it has no value".to_owned()) };
                error(
                    operation,
                    format!("{} {} has no part ${part}, which the table names", operation.f, operation.input),
                )
            }),
        };
        let step = |key: Value, value: Value| Value::List(vec![self.verb.name(), key, value]);
        let (amount, key) = (part(&self.amount)?, part(&self.key)?);
        match (self.verb, answer) {
            (Verb::Read, None) => Ok(vec![step(key, Value::Nil)]),
            (Verb::Read, Some(answer)) if self.key.is_some() => Ok(vec![step(key, answer.clone())]),
            (Verb::Read, Some(Value::Map(all))) => {
                Ok(all.iter().map(|(key, value)| step(key.clone(), value.clone())).collect())
            }
            (Verb::Read, Some(answer)) => {
                Err(error(operation, format!("{} answered {answer}: expected a map of all registers", operation.f)))
            }
            (Verb::Add | Verb::Take, _) if !matches!(amount, Value::Int(_)) => {
                Err(error(operation, format!("{} {}: expected a number, found {amount}", operation.f, operation.input)))
            }
            _ => Ok(vec![step(key, amount)]),
        }
    }
}

fn error(operation: &Operation, message: String) -> ReadError {
    ReadError { line: operation.line, column: None, message }
}

impl Table {
    /// Reads a table.
    ///
    /// # Errors
    /// If the text is not JSON, or if a sentence is not understood.
    pub fn parse(text: &str) -> Result<Self, json::Error> {
        let sentences: BTreeMap<String, String> = json::from_str(text)?;
        let parse = |(name, sentence): (String, String)| {
            let effects = sentence.split(',').map(Effect::parse).collect::<Result<Vec<_>, _>>();
            match effects {
                Ok(effects) => Ok((name, effects)),
                Err(message) => Err(json::Error { path: name, message }),
            }
        };
        sentences.into_iter().map(parse).collect::<Result<_, _>>().map(Self)
    }

    /// Turns operations into transactions on registers. They keep their names.
    ///
    /// # Errors
    /// If the table does not have an operation, or if a part of its value is missing.
    pub fn translate(&self, operations: &mut [Operation]) -> Result<(), ReadError> {
        for operation in operations {
            let Some(effects) = self.0.get(&*operation.f) else {
                let message = unknown_name(
                    &format!("the table has no operation {:?}", &*operation.f),
                    &operation.f,
                    self.0.keys().map(String::as_str),
                );
                return Err(error(operation, message));
            };
            let answer = operation.returned.is_some().then_some(&operation.output);
            let steps = |answer| {
                let steps = effects.iter().map(|effect| effect.steps(operation, answer));
                Ok(Value::List(steps.collect::<Result<Vec<_>, ReadError>>()?.concat()))
            };
            (operation.input, operation.output) =
                (steps(None)?, answer.map_or(Ok(Value::Nil), |answer| steps(Some(answer)))?);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
