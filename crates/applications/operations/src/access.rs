//! Puts the operations of the key-value store and their results into words.

use seedstorm_kv::kv::{Answer, Op, Reply, Value};
use seedstorm_model::conflict::Access;

/// The value that an operation writes.
pub(crate) fn written(op: &Op) -> Option<&Value> {
    match op {
        Op::Get(_) => None,
        Op::Put(_, value) | Op::Append(_, value) | Op::Cas { new: value, .. } => Some(value),
    }
}

/// A value in quotes. A client that does not recognise a value has already quoted it, as in `"???" (3 bytes)`.
fn quoted(value: &Value) -> String {
    let text = value.text();
    if text.starts_with('"') { text.to_owned() } else { format!("{text:?}") }
}

fn held(value: Option<&Value>) -> String {
    value.map_or_else(|| "no value".to_owned(), quoted)
}

/// The values that a key may hold, such as `"a" or no value`.
pub(crate) fn alternatives(values: &[Option<Value>]) -> String {
    values.iter().map(|value| held(value.as_ref())).collect::<Vec<_>>().join(" or ")
}

/// An operation in words. Without an answer, its outcome is unknown.
pub(crate) fn of(op: &Op, reply: Option<&Reply>) -> Access {
    let (name, key) = (op.name(), op.key());
    let asked = match op {
        Op::Get(_) => format!("{name} {key}"),
        Op::Put(_, value) | Op::Append(_, value) => format!("{name} {key} {}", quoted(value)),
        Op::Cas { old, new, .. } => format!("{name} {key} from {} to {}", quoted(old), quoted(new)),
    };
    let answered = match reply {
        Some(Reply::Answer(Answer::Value(value))) => held(value.as_ref()),
        Some(Reply::Answer(Answer::Done | Answer::Swapped)) => "acknowledged".to_owned(),
        Some(Reply::Answer(Answer::Length(length))) => format!("acknowledged with the new length {length}"),
        Some(Reply::Answer(Answer::Differs(value))) => format!("not applied: the key has {}", held(value.as_ref())),
        Some(Reply::Answer(Answer::Mismatch)) => "not applied: the key has another value".to_owned(),
        _ => Access::UNKNOWN.to_owned(),
    };
    Access { key: key.to_string(), written: written(op).map(|value| value.text().to_owned()), asked, answered }
}
