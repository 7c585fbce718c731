//! What operations on a key must do, according to their documentation.

use crate::kv::{Answer, Key, Op, Store, Value};
use crate::replicated::check::{Blur, Model};

/// A model of the store.
#[derive(Clone, Debug, Hash)]
pub struct StoreModel;

impl Model for StoreModel {
    type Machine = Store;
    type Part = Key;
    type State = Option<Value>;

    #[inline]
    fn part(op: &Op) -> Key {
        op.key()
    }

    #[inline]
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

    /// Some stores do not say which value a key has instead, or how long it is after an append.
    fn fits(seen: &Answer, correct: &Answer) -> bool {
        seen == correct
            || matches!((seen, correct), (Answer::Mismatch, Answer::Differs(_)) | (Answer::Done, Answer::Length(_)))
    }

    fn is_read(op: &Op, answer: Option<&Answer>) -> bool {
        op.is_read() || matches!(answer, Some(Answer::Differs(_) | Answer::Mismatch))
    }

    fn may_become(held: &Option<Value>, answer: &Answer) -> bool {
        let (Answer::Value(found) | Answer::Differs(found), Some(held)) = (answer, held) else { return true };
        found.as_ref().is_some_and(|found| found.text().starts_with(held.text()))
    }

    fn may_lose_state(op: &Op, answer: Option<&Answer>) -> bool {
        match op {
            Op::Put(..) => true,
            Op::Cas { .. } => !matches!(answer, Some(Answer::Differs(_) | Answer::Mismatch)),
            Op::Get(_) | Op::Append(..) => false,
        }
    }

    /// What was written stays a part of the value until that is replaced.
    fn may_show(op: &Op, other: &Op, answer: Option<&Answer>) -> bool {
        let (Op::Put(_, written) | Op::Append(_, written) | Op::Cas { new: written, .. }) = op else { return false };
        let has_it = |value: &Value| value.text().contains(written.text());
        match (other, answer) {
            (_, Some(Answer::Value(found) | Answer::Differs(found))) => found.as_ref().is_some_and(has_it),
            // Any write may be the reason why the expected value was gone.
            (_, Some(Answer::Mismatch)) => true,
            (Op::Cas { old, .. }, _) => has_it(old),
            (_, answer) => matches!(answer, Some(Answer::Length(_))),
        }
    }

    fn blur(calls: &[(&Op, Option<&Answer>)]) -> Option<Box<dyn Blur<Self>>> {
        let mut shown = Vec::new();
        for (op, answer) in calls {
            if let Op::Cas { old, .. } = op {
                shown.push(old.clone());
            }
            if let Some(Answer::Value(found) | Answer::Differs(found)) = answer {
                shown.extend(found.clone());
            }
        }
        shown.sort();
        shown.dedup();
        shown.iter().all(|value| !value.text().contains(FILLER)).then(|| Box::new(Shown(shown)) as _)
    }

    fn heap_bytes(held: &Option<Value>) -> usize {
        held.as_ref().map_or(0, |value| value.text().len())
    }
}

/// What stands for each byte of a text of which only the length matters.
const FILLER: &str = "\u{1a}";

/// The values that were found or expected, in order. Of all others, answers show only the length.
struct Shown(Vec<Value>);

fn filled(value: &Value) -> Value {
    FILLER.repeat(value.text().len()).into()
}

impl Blur<StoreModel> for Shown {
    fn state(&self, held: Option<Value>) -> Option<Value> {
        let held = held?;
        let next = self.0.get(self.0.partition_point(|shown| *shown < held));
        Some(if next.is_some_and(|shown| shown.text().starts_with(held.text())) { held } else { filled(&held) })
    }

    fn op(&self, op: &Op) -> Op {
        let mut op = op.clone();
        if let Op::Put(_, written) | Op::Append(_, written) | Op::Cas { new: written, .. } = &mut op
            && !self.0.iter().any(|shown| shown.text().contains(written.text()))
        {
            *written = filled(written);
        }
        op
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::rng::{RandomSource, RngKey, Seed};

    #[test]
    fn blurring_changes_no_answer_that_was_seen_in_any_order() {
        let mut changed = 0;
        for seed in 0..1_000 {
            let mut rng = RngKey::new(Seed(seed)).stream();
            let mut held = None;
            let mut call = || {
                let [old, new] = [(); 2].map(|()| ["", "a", "b", "c", "ab", "dd"][rng.below(6) as usize].into());
                let op = match rng.below(5) {
                    0 => Op::Get(Key(0)),
                    1 => Op::Put(Key(0), new),
                    2 => Op::Cas { key: Key(0), old, new },
                    _ => Op::Append(Key(0), new),
                };
                let answer = StoreModel::execute(&mut held, &op);
                (op, answer)
            };
            let calls = [(); 6].map(|()| call());
            let blur = StoreModel::blur(&calls.each_ref().map(|(op, answer)| (op, Some(answer)))).unwrap();
            let (mut exact, mut blurred) = (None, None);
            for _ in 0..20 {
                let (op, seen) = &calls[rng.below(6) as usize];
                let fits = StoreModel::execute(&mut exact, op) == *seen;
                assert_eq!(StoreModel::execute(&mut blurred, &blur.op(op)) == *seen, fits, "{calls:?}");
                blurred = blur.state(blurred);
                changed += usize::from(blurred != exact);
            }
        }
        assert!(changed > 5_000, "{changed}");
    }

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
