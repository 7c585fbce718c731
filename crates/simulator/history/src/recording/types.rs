//! One value that is written in two ways: `1`, `1.0` and `"1"`, or `:a` and `"a"`. Stores and languages turn one into
//! the other, so a file that has two of them means one. Keys and values are looked at apart.

use std::collections::BTreeMap;

use super::{Concerns, Notes};
use crate::Value;
use crate::checker::{HistoryModel, ObjectModel, Operation, Workload};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Key,
    Value,
}

/// What a value may stand for, if that is another one.
pub(super) fn plain(value: &Value) -> Option<Value> {
    match value {
        Value::Keyword(name) => Some(Value::Text(name.clone())),
        Value::Text(text) if text.starts_with(|first: char| first.is_ascii_digit() || first == '-') => {
            let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
            let number = whole.parse::<i64>().ok().filter(|number| number.to_string() == whole)?;
            (!fraction.is_empty() && fraction.bytes().all(|digit| digit == b'0')).then_some(Value::Int(number))
        }
        Value::Text(text) => text.parse().ok().map(Value::Bool),
        _ => None,
    }
}

/// Whether two values are one, however they are written.
pub(super) fn is_same(one: &Value, other: &Value) -> bool {
    plain(one).as_ref().unwrap_or(one) == plain(other).as_ref().unwrap_or(other)
}

fn visit(value: &mut Value, role: Role, wanted: Role, each: &mut impl FnMut(&mut Value)) {
    match value {
        Value::List(items) => items.iter_mut().for_each(|item| visit(item, role, wanted, each)),
        Value::Map(entries) => {
            for (key, value) in entries.iter_mut() {
                visit(key, Role::Key, wanted, each);
                visit(value, role, wanted, each);
            }
            entries.sort_by(|one, other| one.0.cmp(&other.0));
        }
        _ if role == wanted => each(value),
        _ => {}
    }
}

/// Calls `each` with all keys, or with all values, that are no collections.
fn visit_all(operations: &mut [Operation], wanted: Role, mut each: impl FnMut(&mut Value)) {
    for Operation { f, key, input, output, .. } in operations {
        key.iter_mut().for_each(|key| visit(key, Role::Key, wanted, &mut each));
        for value in [input, output] {
            match (value.is_transaction(), value) {
                (true, Value::List(steps)) => {
                    for step in steps {
                        let Value::List(parts) = step else { continue };
                        visit(&mut parts[1], Role::Key, wanted, &mut each);
                        if wanted == Role::Value {
                            visit(&mut parts[2], Role::Value, wanted, &mut each);
                        }
                    }
                }
                (_, keys) if &**f == "assign" || &**f == "subscribe" => visit(keys, Role::Key, wanted, &mut each),
                (_, Value::List(steps)) if &**f == "send" => {
                    for step in steps {
                        let Value::List(parts) = step else { continue };
                        parts.get_mut(1).into_iter().for_each(|key| visit(key, Role::Key, wanted, &mut each));
                    }
                }
                (_, value) => visit(value, Role::Value, wanted, &mut each),
            }
        }
    }
}

/// Finds two spellings of one value. In a sum, any number as a text and any other number will do.
fn two_spellings(operations: &mut [Operation], role: Role, has_sums: bool) -> Option<[Value; 2]> {
    let (mut spellings, mut found) = (BTreeMap::<Value, Value>::new(), None);
    visit_all(operations, role, |value| {
        let Some(meant) = plain(value).filter(|_| found.is_none()) else { return };
        let known = spellings.entry(meant).or_insert_with(|| value.clone());
        found = (known != value).then(|| [known.clone(), value.clone()]);
    });
    if found.is_none() && !spellings.is_empty() {
        visit_all(operations, role, |value| {
            found = found.take().or_else(|| Some([value.clone(), spellings.get(value)?.clone()]));
        });
    }
    let in_sum = spellings.into_iter().find(|(meant, _)| has_sums && meant.number().is_some());
    found.or(in_sum.map(<[Value; 2]>::from))
}

pub(super) fn unify(operations: &mut [Operation], notes: &mut Notes<'_>) {
    let has = |names: &[&str]| operations.iter().any(|operation| names.contains(&&*operation.f));
    // In the answers of a store with revisions, keys stand among numbers of another kind.
    if notes.options.has_exact_types || has(&["transact"]) {
        return;
    }
    let (has_logs, has_appends) = (has(&["send", "poll"]), has(&["append"]));
    let is_list = |operation: &Operation| matches!(operation.output, Value::List(_));
    let counters = [
        HistoryModel::Objects(ObjectModel::Counter),
        HistoryModel::Workload(Workload::FinalCounter),
        HistoryModel::Workload(Workload::BoundedCounter),
    ];
    let is_counter = notes.options.model.is_some_and(|model| counters.contains(&model));
    let has_sums = is_counter || has(&["add", "inc"]) && !has(&["write"]) && !operations.iter().any(is_list);
    let mut has_merged = false;
    for (role, name) in [(Role::Key, "key"), (Role::Value, "value")] {
        let Some([one, other]) = two_spellings(operations, role, has_sums && role == Role::Value) else { continue };
        // Offsets are no messages, and "1.0" is not "1" if something is appended to it.
        if role == Role::Value && (has_logs || has_appends && one.number().is_none()) {
            continue;
        }
        visit_all(operations, role, |value| plain(value).into_iter().for_each(|meant| *value = meant));
        let text = format!(
            "{one} and {other} count as one {name}, and so do others like them; --exact-types tells them apart"
        );
        notes.remark("types", Concerns::Any, text);
        has_merged = true;
    }
    if has_merged {
        notes.reading(&["--exact-types"], Concerns::Any, |options| options.has_exact_types = true);
    }
}
