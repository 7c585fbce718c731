//! How operations depend on each other, and how operations and states are written as text.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::Value;
use crate::checker::{Begun, FromHistory, Operation};
use crate::linearizability::models::{
    Counter, CounterOp, Micro, Mutex, MutexOp, Queue, QueueOp, Register, RegisterOp, Registers, Set, SetOp, Text,
    TextOp,
};

/// A model whose violations can be explained.
///
/// Some operations of a history can be removed to show that the others are not linearizable. The methods of this trait
/// decide which must be kept for that: see `minimal`.
pub trait Describe: FromHistory {
    /// The values that other operations can observe after this one took effect.
    fn values_written(&self, op: &Self::Op) -> Vec<Value>;

    /// Whether the operation observed, or may have observed, this value that another one writes, so that its result
    /// depends on it.
    fn values_read(&self, op: &Self::Op, written: &Value) -> bool;

    /// Operations with the same value here are removed together or not at all, because one of them undoes what another
    /// did.
    fn inseparable_from(&self, _operation: &Operation, _op: &Self::Op) -> Option<Value> {
        None
    }

    /// The state of the object as text.
    fn state_text(&self, state: &Self::State) -> String;

    /// The part of the state that an operation is about, as text.
    fn state_beside(&self, _op: &Self::Op, state: &Self::State) -> String {
        self.state_text(state)
    }
}

impl<M: Describe> Describe for Begun<M> {
    fn values_written(&self, op: &M::Op) -> Vec<Value> {
        self.0.values_written(op)
    }

    fn values_read(&self, op: &M::Op, written: &Value) -> bool {
        self.0.values_read(op, written)
    }

    fn inseparable_from(&self, operation: &Operation, op: &M::Op) -> Option<Value> {
        self.0.inseparable_from(operation, op)
    }

    fn state_text(&self, state: &M::State) -> String {
        self.0.state_text(state)
    }

    fn state_beside(&self, op: &M::Op, state: &M::State) -> String {
        self.0.state_beside(op, state)
    }
}

/// The operation with its argument or result: `write 1`, `read → 2`, `cas [1 2] (refused)`.
#[must_use]
pub fn label(operation: &Operation) -> String {
    let Operation { f, input, output, .. } = operation;
    let argument = if *input == Value::Nil { String::new() } else { format!(" {input}") };
    match (&**f, operation.returned) {
        (_, None) => format!("{f}{argument} (unknown)"),
        _ if operation.is_refused => format!("{f}{argument} (refused)"),
        ("read" | "get" | "dequeue", _) => format!("{f} → {output}"),
        _ if output.is_transaction() => format!("{f} {output}"),
        _ => format!("{f}{argument}"),
    }
}

fn listed<'a>(values: impl IntoIterator<Item = &'a Value>) -> String {
    values.into_iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

impl Describe for Register<Value> {
    fn values_written(&self, op: &RegisterOp<Value>) -> Vec<Value> {
        match op {
            RegisterOp::Write(value) | RegisterOp::Cas(_, value) | RegisterOp::CasUnknown(_, value) => {
                vec![value.clone()]
            }
            RegisterOp::Read(_) | RegisterOp::CasFailed(_) => Vec::new(),
        }
    }

    fn values_read(&self, op: &RegisterOp<Value>, written: &Value) -> bool {
        match op {
            RegisterOp::Read(value) | RegisterOp::Cas(value, _) | RegisterOp::CasUnknown(value, _) => value == written,
            RegisterOp::CasFailed(value) => value != written,
            RegisterOp::Write(_) => false,
        }
    }

    fn state_text(&self, state: &Value) -> String {
        state.to_string()
    }
}

impl Describe for Text {
    fn values_written(&self, op: &TextOp) -> Vec<Value> {
        match op {
            TextOp::Put(text) | TextOp::Append(text) | TextOp::Cas(_, text) | TextOp::CasUnknown(_, text) => {
                vec![Value::Text(text.clone())]
            }
            TextOp::Get(_) | TextOp::CasFailed(_) => Vec::new(),
        }
    }

    /// Every part of a text that was read counts as observed. A refused `cas` may have observed anything.
    fn values_read(&self, op: &TextOp, written: &Value) -> bool {
        let Value::Text(part) = written else { return false };
        match op {
            TextOp::Get(seen) | TextOp::Cas(seen, _) | TextOp::CasUnknown(seen, _) => seen.contains(&**part),
            TextOp::CasFailed(_) => true,
            TextOp::Put(_) | TextOp::Append(_) => false,
        }
    }

    fn state_text(&self, state: &String) -> String {
        Value::Text(state.as_str().into()).to_string()
    }
}

impl Describe for Registers<Value, Value> {
    fn values_written(&self, op: &Vec<Micro<Value, Value>>) -> Vec<Value> {
        let written = |micro: &Micro<Value, Value>| match micro {
            Micro::Write(key, value) => Some(Value::List(vec![key.clone(), value.clone()])),
            Micro::Add(key, _) | Micro::Take(key, _) => Some(Value::List(vec![key.clone()])),
            Micro::Read(..) => None,
        };
        op.iter().filter_map(written).collect()
    }

    fn values_read(&self, op: &Vec<Micro<Value, Value>>, written: &Value) -> bool {
        let Value::List(written) = written else { return false };
        op.iter().any(|micro| match (micro, written.as_slice()) {
            (Micro::Read(key, value), [of, what]) => (key, value) == (of, what),
            // A sum depends on every addition.
            (Micro::Read(key, _) | Micro::Take(key, _), [of]) => key == of,
            _ => false,
        })
    }

    fn state_text(&self, state: &BTreeMap<Value, Value>) -> String {
        state.iter().map(|(key, value)| format!("{key} = {value}")).collect::<Vec<_>>().join(", ")
    }

    fn state_beside(&self, op: &Vec<Micro<Value, Value>>, state: &BTreeMap<Value, Value>) -> String {
        let held = |micro: &Micro<Value, Value>| {
            let (Micro::Read(key, _) | Micro::Write(key, _) | Micro::Add(key, _) | Micro::Take(key, _)) = micro;
            (key.clone(), state.get(key).unwrap_or(&self.missing).clone())
        };
        self.state_text(&op.iter().map(held).collect())
    }
}

impl Describe for Mutex {
    fn values_written(&self, _op: &MutexOp) -> Vec<Value> {
        Vec::new()
    }

    fn values_read(&self, _op: &MutexOp, _brought: &Value) -> bool {
        false
    }

    /// A process releases what it has acquired.
    fn inseparable_from(&self, operation: &Operation, _op: &MutexOp) -> Option<Value> {
        Some(operation.process.clone())
    }

    fn state_text(&self, state: &bool) -> String {
        if *state { "held".to_owned() } else { "free".to_owned() }
    }
}

impl Describe for Set<Value> {
    fn values_written(&self, op: &SetOp<Value>) -> Vec<Value> {
        if let SetOp::Add(element) = op { vec![element.clone()] } else { Vec::new() }
    }

    fn values_read(&self, op: &SetOp<Value>, written: &Value) -> bool {
        matches!(op, SetOp::Read(elements) if elements.contains(written))
    }

    fn inseparable_from(&self, _operation: &Operation, op: &SetOp<Value>) -> Option<Value> {
        match op {
            SetOp::Add(element) | SetOp::Remove(element) => Some(element.clone()),
            SetOp::Read(_) => None,
        }
    }

    fn state_text(&self, state: &BTreeSet<Value>) -> String {
        format!("{{{}}}", listed(state))
    }
}

impl Describe for Queue<Value> {
    fn values_written(&self, op: &QueueOp<Value>) -> Vec<Value> {
        if let QueueOp::Enqueue(value) = op { vec![value.clone()] } else { Vec::new() }
    }

    fn values_read(&self, op: &QueueOp<Value>, written: &Value) -> bool {
        matches!(op, QueueOp::Dequeue(Some(value)) if value == written)
    }

    /// If only the dequeue of a value is removed, the value blocks those behind it.
    fn inseparable_from(&self, _operation: &Operation, op: &QueueOp<Value>) -> Option<Value> {
        match op {
            QueueOp::Enqueue(value) | QueueOp::Dequeue(Some(value)) => Some(value.clone()),
            QueueOp::Dequeue(None) | QueueOp::DequeueUnknown => None,
        }
    }

    fn state_text(&self, state: &VecDeque<Value>) -> String {
        if state.is_empty() { "empty".to_owned() } else { format!("[{}]", listed(state)) }
    }
}

impl Describe for Counter {
    /// All additions write the same value, because each is a part of the sum.
    fn values_written(&self, op: &CounterOp) -> Vec<Value> {
        if matches!(op, CounterOp::Add(_)) { vec![Value::Nil] } else { Vec::new() }
    }

    /// A sum depends on every addition.
    fn values_read(&self, op: &CounterOp, _brought: &Value) -> bool {
        matches!(op, CounterOp::Read(_))
    }

    fn state_text(&self, state: &i64) -> String {
        state.to_string()
    }
}
