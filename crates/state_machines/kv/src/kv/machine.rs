//! The state machine: the values of all keys.

use serde::{Deserialize, Serialize};

use super::{Answer, Key, Op, Value};
use crate::lookup::Lookup;
use crate::replicated::StateMachine;

/// The values of all keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Store {
    keys: Lookup<Key, Option<Value>>,
}

impl Store {
    /// The value of a key.
    #[must_use]
    #[inline]
    pub fn get(&self, key: Key) -> Option<Value> {
        self.keys.get(&key).cloned().flatten()
    }
}

impl StateMachine for Store {
    type Op = Op;
    type Answer = Answer;

    #[inline(always)]
    fn apply(&mut self, op: &Op) -> Answer {
        op.step(self.keys.or_default(op.key()))
    }

    fn read(&self, op: &Op) -> Option<Answer> {
        op.is_read().then(|| Answer::Value(self.get(op.key())))
    }

    fn is_read(&self, op: &Op) -> bool {
        op.is_read()
    }

    fn apply_with_bug(&mut self, op: &Op, bug: &'static str) -> Answer {
        match (op, self.get(op.key())) {
            (Op::Cas { key, new, .. }, Some(held)) if bug == "blind-cas" => {
                self.apply(&Op::Cas { key: *key, old: held, new: new.clone() })
            }
            _ => self.apply(op),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compare_and_set_returns_the_differing_value() {
        let mut store = Store::default();
        let cas = Op::Cas { key: Key(0), old: "a".into(), new: "b".into() };
        assert_eq!(store.apply(&cas), Answer::Differs(None));
        assert_eq!(store.apply(&Op::Put(Key(0), "a".into())), Answer::Done);
        assert_eq!(store.apply(&cas), Answer::Swapped);
        assert_eq!(store.apply(&cas), Answer::Differs(Some("b".into())));
        assert_eq!(store.apply_with_bug(&cas, "blind-cas"), Answer::Swapped);
    }
}
