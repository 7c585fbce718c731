//! What operations on a key must do, according to their documentation.

use crate::kv::{Answer, Key, Op, Store, Value};
use crate::replicated::check::Model;

/// A model of the store.
#[derive(Debug)]
pub struct StoreModel;

impl Model for StoreModel {
    type Machine = Store;
    type Part = Key;
    type State = Option<Value>;

    fn part(op: &Op) -> Key {
        op.key()
    }

    fn held(store: &Store, &key: &Key) -> Option<Option<Value>> {
        Some(store.get(key))
    }

    fn execute(held: &mut Option<Value>, op: &Op) -> Answer {
        match op {
            Op::Get(_) => Answer::Value(held.clone()),
            Op::Put(_, value) => {
                *held = Some(value.clone());
                Answer::Done
            }
            Op::Append(_, more) => {
                let whole = format!("{}{}", held.as_ref().map_or("", Value::text), more.text());
                let length = whole.len() as u64;
                *held = Some(whole.into());
                Answer::Length(length)
            }
            Op::Cas { old, new, .. } if held.as_ref().map(Value::text) == Some(old.text()) => {
                *held = Some(new.clone());
                Answer::Swapped
            }
            Op::Cas { .. } => Answer::Differs(held.clone()),
        }
    }

    fn is_read(op: &Op, answer: Option<&Answer>) -> bool {
        op.is_read() || matches!(answer, Some(Answer::Differs(_)))
    }

    fn may_become(held: &Option<Value>, answer: &Answer) -> bool {
        let (Answer::Value(found) | Answer::Differs(found), Some(held)) = (answer, held) else { return true };
        found.as_ref().is_some_and(|found| found.text().starts_with(held.text()))
    }

    fn may_lose_state(op: &Op, answer: Option<&Answer>) -> bool {
        match op {
            Op::Put(..) => true,
            Op::Cas { .. } => !matches!(answer, Some(Answer::Differs(_))),
            Op::Get(_) | Op::Append(..) => false,
        }
    }

    /// What was written stays a part of the value until that is replaced.
    fn may_show(op: &Op, other: &Op, answer: Option<&Answer>) -> bool {
        let (Op::Put(_, written) | Op::Append(_, written) | Op::Cas { new: written, .. }) = op else { return false };
        let has_it = |value: &Value| value.text().contains(written.text());
        match (other, answer) {
            (_, Some(Answer::Value(found) | Answer::Differs(found))) => found.as_ref().is_some_and(has_it),
            (Op::Cas { old, .. }, _) => has_it(old),
            (_, answer) => matches!(answer, Some(Answer::Length(_))),
        }
    }

    fn heap_bytes(held: &Option<Value>) -> usize {
        held.as_ref().map_or(0, |value| value.text().len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_do_what_their_documentation_says() {
        let cas = Op::Cas { key: Key(0), old: "a".into(), new: "b".into() };
        let [a, ab, b]: [Value; 3] = ["a", "ab", "b"].map(Value::from);
        let cases = [
            (None, Op::Get(Key(0)), None, Answer::Value(None)),
            (Some(&a), Op::Get(Key(0)), Some(&a), Answer::Value(Some(a.clone()))),
            (Some(&a), Op::Put(Key(0), b.clone()), Some(&b), Answer::Done),
            (None, Op::Append(Key(0), a.clone()), Some(&a), Answer::Length(1)),
            (Some(&a), Op::Append(Key(0), b.clone()), Some(&ab), Answer::Length(2)),
            (None, cas.clone(), None, Answer::Differs(None)),
            (Some(&ab), cas.clone(), Some(&ab), Answer::Differs(Some(ab.clone()))),
            (Some(&a), cas, Some(&b), Answer::Swapped),
        ];
        for (before, op, after, answer) in cases {
            let mut held = before.cloned();
            assert_eq!((StoreModel::execute(&mut held, &op), held.as_ref()), (answer, after), "{op} on {before:?}");
        }
    }
}
