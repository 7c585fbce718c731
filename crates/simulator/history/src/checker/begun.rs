//! Models that begin with what their object held at first.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::interpret::text;
use super::{FromHistory, Initial, Operation};
use crate::linearizability::models::{Counter, Mutex, Queue, Register, Registers, Set, Text};
use crate::linearizability::{Call, Model, Unobserved};
use crate::{ReadError, Value};

/// Evaluates an expression with `$model` as the type of the model for a kind of object.
macro_rules! with_model {
    ($kind:expr, $model:ident => $body:expr) => {{
        use $crate::checker::ObjectModel as Kind;
        use $crate::linearizability::models as all;
        match $kind {
            Kind::Register => $crate::checker::with_model!(@ $model = all::Register<$crate::Value>, $body),
            Kind::Text => $crate::checker::with_model!(@ $model = all::Text, $body),
            Kind::Registers => {
                $crate::checker::with_model!(@ $model = all::Registers<$crate::Value, $crate::Value>, $body)
            }
            Kind::Mutex => $crate::checker::with_model!(@ $model = all::Mutex, $body),
            Kind::Set => $crate::checker::with_model!(@ $model = all::Set<$crate::Value>, $body),
            Kind::Queue => $crate::checker::with_model!(@ $model = all::Queue<$crate::Value>, $body),
            Kind::Counter => $crate::checker::with_model!(@ $model = all::Counter, $body),
        }
    }};
    (@ $model:ident = $type:ty, $body:expr) => {{
        type $model = $type;
        $body
    }};
}
pub(crate) use with_model;

/// A model with another initial state.
#[derive(Debug)]
pub(crate) struct Begun<M: Model>(pub(crate) M, M::State);

/// A model that can begin with any value.
pub(crate) trait Begin: FromHistory + Sized {
    /// The model of the object with this key.
    fn begin(initial: &Initial, key: Option<&Value>) -> Result<Begun<Self>, ReadError>;
}

impl Begin for Register<Value> {
    fn begin(initial: &Initial, key: Option<&Value>) -> Result<Begun<Self>, ReadError> {
        Ok(Begun(Self { initial: Value::Nil }, initial.of(key).clone()))
    }
}

impl Begin for Text {
    fn begin(initial: &Initial, key: Option<&Value>) -> Result<Begun<Self>, ReadError> {
        Ok(Begun(Self, text(initial.of(key)).ok_or_else(|| initial.refuse(key, "a string"))?.to_string()))
    }
}

/// The keys of first values are those of steps.
impl Begin for Registers<Value, Value> {
    fn begin(initial: &Initial, _key: Option<&Value>) -> Result<Begun<Self>, ReadError> {
        Ok(Begun(Self { initial: BTreeMap::new(), missing: initial.of(None).clone() }, initial.by_key().clone()))
    }
}

impl Begin for Mutex {
    fn begin(initial: &Initial, key: Option<&Value>) -> Result<Begun<Self>, ReadError> {
        let first = initial.of(key);
        Ok(Begun(Self, *first == Value::Bool(true) || text(first).is_some_and(|word| &*word == "held")))
    }
}

impl Begin for Set<Value> {
    fn begin(initial: &Initial, key: Option<&Value>) -> Result<Begun<Self>, ReadError> {
        Ok(Begun(Self::default(), initial.elements(key)?.iter().cloned().collect::<BTreeSet<_>>()))
    }
}

impl Begin for Queue<Value> {
    fn begin(initial: &Initial, key: Option<&Value>) -> Result<Begun<Self>, ReadError> {
        Ok(Begun(Self::default(), initial.elements(key)?.iter().cloned().collect::<VecDeque<_>>()))
    }
}

impl Begin for Counter {
    fn begin(initial: &Initial, key: Option<&Value>) -> Result<Begun<Self>, ReadError> {
        Ok(Begun(Self, initial.number(key)?))
    }
}

impl<M: Model> Model for Begun<M> {
    type Op = M::Op;
    type State = M::State;

    fn initial(&self) -> M::State {
        self.1.clone()
    }

    fn step(&self, state: &M::State, op: &M::Op) -> Option<M::State> {
        self.0.step(state, op)
    }

    fn is_read(&self, op: &M::Op) -> bool {
        self.0.is_read(op)
    }

    fn accepts_read(&self, state: &M::State, read: &M::Op) -> bool {
        self.0.accepts_read(state, read)
    }

    fn may_become(&self, state: &M::State, read: &M::Op) -> bool {
        self.0.may_become(state, read)
    }

    fn may_lose_state(&self, op: &M::Op) -> bool {
        self.0.may_lose_state(op)
    }

    fn may_lead_to(&self, lossy: &M::Op, read: &M::Op) -> bool {
        self.0.may_lead_to(lossy, read)
    }

    fn unobserved(&self, calls: &[Call<M::Op>]) -> Option<Unobserved> {
        self.0.unobserved(calls)
    }

    fn may_prepare(&self, state: &M::State, unknown: &M::Op, next: &M::Op) -> bool {
        self.0.may_prepare(state, unknown, next)
    }

    fn grows_state(&self, op: &M::Op) -> bool {
        self.0.grows_state(op)
    }

    fn heap_bytes(&self, state: &M::State) -> usize {
        self.0.heap_bytes(state)
    }
}

impl<M: FromHistory> FromHistory for Begun<M> {
    fn interpret(&self, operation: &Operation) -> Result<Option<M::Op>, ReadError> {
        self.0.interpret(operation)
    }
}
