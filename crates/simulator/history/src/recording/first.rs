//! What was there at first, by the options or by the reads, and what else may explain a read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;

use super::subject::Subject;
use super::types::plain;
use super::{Concerns, Notes, Question};
use crate::checker::{FailMeaning, HistoryModel, Initial, Level, Operation, Workload, failed_source};
use crate::{Format, ReadError, Value};
use seedstorm_base::digits::one_or_many;

/// Maximum number of keys whose first values are named one by one.
const MAX_NAMED: usize = 4;

pub(super) fn determine(
    subject: Subject,
    format: Format,
    operations: &[Operation],
    stop: Option<&AtomicBool>,
    notes: &mut Notes<'_>,
) -> Result<Initial, ReadError> {
    let (model, options) = (subject.model, notes.options);
    if matches!(model, HistoryModel::Workload(workload) if !workload.has_first_value()) {
        if !options.initial.is_empty() {
            notes.remark("initial", Concerns::Any, format!("--initial makes no difference to {model}"));
        }
        return Ok(Initial::default());
    }
    let (mut initial, mut is_complete) = given(model, operations, notes)?;
    if format == Format::Plume && !is_complete {
        initial.set(None, Value::Int(0));
        is_complete = true;
    } else if !options.initial.is_empty() {
        notes.remark("initial", Concerns::Any, format!("{} at first, as --initial says", described(&initial)));
    }
    if !is_complete {
        let before = initial.clone();
        let has_real_time =
            model != HistoryModel::Registers || options.question == Some(Question::Has(Level::StrictSerializable));
        let is_weak = matches!(options.question, Some(Question::Keeps(_)));
        initial = match (subject.has_accounts, is_weak) {
            (true, _) => initial.or_common_balance(operations, stop),
            (_, true) => initial.or_unexplained(operations),
            _ => initial.or_shown(model, operations, has_real_time, stop),
        };
        tell_shown(&initial, &before, notes);
        suggest(model, &initial, operations, notes);
    }
    if let Some(found) = failed_source(model, &initial, operations) {
        let (value, read, write) = (found.value.description(), found.read, found.write);
        let text = format!(
            "line {} read {value}, which only the failed {} of line {} wrote. The usual cause is a timeout that was \
             recorded as a failure; its type should be info",
            read.end.unwrap_or(read.line),
            write.f,
            write.line
        );
        notes.remark("failed", Concerns::Violation, text);
        notes.reading(&["--failed", "unknown"], Concerns::Violation, |options| {
            options.failed = Some(FailMeaning::Unknown);
        });
    }
    Ok(initial)
}

/// The keys and the plain values of a history, with the elements of its lists.
fn vocabulary(model: HistoryModel, operations: &[Operation]) -> [BTreeSet<&Value>; 2] {
    fn add<'a>(value: &'a Value, keys: &mut BTreeSet<&'a Value>, values: &mut BTreeSet<&'a Value>) {
        match value {
            Value::List(steps) if value.is_transaction() => {
                for step in steps {
                    let Value::List(parts) = step else { continue };
                    keys.insert(&parts[1]);
                    add(&parts[2], keys, values);
                }
            }
            Value::List(items) => items.iter().for_each(|item| add(item, keys, values)),
            _ => _ = values.insert(value),
        }
    }
    let (mut keys, mut values) = (BTreeSet::new(), BTreeSet::new());
    for Operation { key, input, output, .. } in operations {
        keys.extend(key);
        [input, output].into_iter().for_each(|value| add(value, &mut keys, &mut values));
        if let (HistoryModel::Workload(Workload::Bank), Value::Map(balances)) = (model, output) {
            keys.extend(balances.iter().map(|(account, _)| account));
        }
    }
    [keys, values]
}

/// The values of a history, by what they stand for.
struct Spellings<'a>(&'a BTreeSet<&'a Value>, BTreeMap<Value, &'a Value>);

impl<'a> Spellings<'a> {
    fn new(known: &'a BTreeSet<&'a Value>) -> Self {
        Self(known, known.iter().filter_map(|&value| Some((plain(value)?, value))).collect())
    }

    /// A value as the history writes it, if that has it.
    fn find(&self, value: &Value) -> Option<Value> {
        let meant = plain(value).unwrap_or_else(|| value.clone());
        self.0.get(value).or(self.0.get(&meant)).or(self.1.get(&meant)).map(|&found| found.clone())
    }

    fn respell(&self, value: &Value) -> Value {
        match value {
            Value::List(items) => Value::List(items.iter().map(|item| self.respell(item)).collect()),
            _ => self.find(value).unwrap_or_else(|| value.clone()),
        }
    }
}

/// What the options say, and whether that is about all keys.
fn given(model: HistoryModel, operations: &[Operation], notes: &Notes<'_>) -> Result<(Initial, bool), ReadError> {
    let (mut initial, mut is_complete) = (Initial::default(), false);
    if notes.options.initial.is_empty() {
        return Ok((initial, is_complete));
    }
    let [keys, mut values] = vocabulary(model, operations);
    values.retain(|_| !notes.options.has_exact_types);
    let (keys, values) = (Spellings::new(&keys), Spellings::new(&values));
    for (key, value) in &notes.options.initial {
        match (key, value) {
            (None, Value::Map(all)) if all.iter().any(|(key, _)| keys.find(key).is_some()) => {
                for (key, value) in all {
                    initial.set(Some(keys.respell(key)), values.respell(value));
                }
            }
            (None, value) => {
                initial.set(None, values.respell(value));
                is_complete = true;
            }
            (Some(key), value) => {
                let known = || keys.0.iter().take(MAX_NAMED).map(ToString::to_string).collect::<Vec<_>>().join(", ");
                let message = || match keys.0.is_empty() {
                    true => "--initial: the history has no keys; put quotes around a value with \"=\" in it".to_owned(),
                    false => format!("--initial: the history has no key {key}; its keys include {}", known()),
                };
                let key = keys.find(key).ok_or_else(|| ReadError { line: 1, column: None, message: message() })?;
                initial.set(Some(key), values.respell(value));
            }
        }
    }
    Ok((initial, is_complete))
}

fn short(value: &Value) -> String {
    Some(value.to_string()).filter(|text| text.len() <= 60).unwrap_or_else(|| value.description())
}

/// Says what the keys held.
fn described(initial: &Initial) -> String {
    let own = initial.by_key();
    let mut parts: Vec<String> = match own.values().next() {
        Some(first) if own.len() > 1 && own.values().all(|value| value == first) => {
            vec![format!("{} keys held {}", own.len(), short(first))]
        }
        _ => own.iter().take(MAX_NAMED).map(|(key, value)| format!("{} held {}", short(key), short(value))).collect(),
    };
    if parts.len() == MAX_NAMED && own.len() > MAX_NAMED {
        let more = (own.len() - MAX_NAMED) as u64;
        parts.push(format!("{more} more {}", one_or_many(more, "key had a value", "keys had values")));
    }
    match initial.of(None) {
        all if parts.is_empty() => parts.push(format!("the value was {}", short(all))),
        Value::Nil => {}
        all => parts.push(format!("all others held {}", short(all))),
    }
    parts.join(", ")
}

fn tell_shown(initial: &Initial, given: &Initial, notes: &mut Notes<'_>) {
    let mut shown = Initial::all(initial.of(None).clone());
    for (key, value) in initial.by_key().iter().filter(|(key, _)| !given.by_key().contains_key(key)) {
        shown.set(Some(key.clone()), value.clone());
    }
    if shown.is_empty() {
        return;
    }
    let text = described(&shown);
    notes.remark("initial", Concerns::Any, format!("{text} at first, as reads show"));
    let warning = format!(
        "no write explains what was read, so this is taken as given: {text} at first. If there was no initial value, \
         the history is wrong; --initial sets the initial values"
    );
    notes.remark("initial", Concerns::Holds, warning);
    notes.reading(&["--initial", "nil"], Concerns::Holds, |options| options.initial.push((None, Value::Nil)));
}

/// Adds the readings in which the first reads found what was there before.
fn suggest(model: HistoryModel, initial: &Initial, operations: &[Operation], notes: &mut Notes<'_>) {
    if matches!(model, HistoryModel::Workload(workload) if ![Workload::FinalCounter, Workload::BoundedCounter].contains(&workload))
        || operations.len() > super::MAX_REREAD_OPERATIONS
    {
        return;
    }
    let suspects = initial.suspects(model, operations);
    let mut votes: BTreeMap<&Value, usize> = BTreeMap::new();
    suspects.iter().for_each(|(_, value)| *votes.entry(value).or_default() += 1);
    let Some((common, _)) = votes.into_iter().max_by_key(|&(_, votes)| votes) else { return };
    notes.reading(&["--initial", &common.to_string()], Concerns::Violation, |options| {
        options.initial.push((None, common.clone()));
    });
    if suspects.len() <= MAX_NAMED && suspects[0].0.is_some() {
        let texts: Vec<String> =
            suspects.iter().filter_map(|(key, value)| Some(format!("{}={value}", (*key)?))).collect();
        let words: Vec<&str> = texts.iter().flat_map(|text| ["--initial", text]).collect();
        let each = suspects.iter().map(|(key, value)| (key.cloned(), value.clone()));
        notes.reading(&words, Concerns::Violation, |options| options.initial.extend(each));
    }
}
