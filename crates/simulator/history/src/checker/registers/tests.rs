//! Random transactions, compared with every serial order.

use super::*;
use crate::checker::{FailMeaning, HistoryModel, pair};
use crate::events;
use seedstorm_base::rng::{RandomSource, RngKey, Seed};

/// Random transactions on two registers, with unique values. Reads return values that some transaction wrote.
fn random_history(rng: &mut dyn RandomSource) -> String {
    let (mut text, mut next) = (String::new(), 0);
    let mut written: [Vec<u64>; 2] = [vec![0], vec![0]];
    for process in 0..2 + rng.below(3) {
        let mut steps = String::new();
        for _ in 0..=rng.below(3) {
            let key = rng.below(2) as usize;
            if rng.below(2) == 0 {
                next += 1;
                written[key].push(next);
                steps += &format!("[:w {key} {next}] ");
            } else {
                let seen = written[key][rng.below(written[key].len() as u64) as usize];
                steps += &format!("[:r {key} {seen}] ");
            }
        }
        text += &format!("{{:process {process}, :type :invoke, :f :txn, :value [{steps}]}}\n");
        text += &format!("{{:process {process}, :type :ok, :f :txn, :value [{steps}]}}\n");
    }
    text
}

/// Whether some order of the transactions that are left explains all reads.
fn can_be_serial(held: &BTreeMap<Value, Value>, left: &[Vec<Micro<Value, Value>>]) -> bool {
    left.is_empty()
        || (0..left.len()).any(|place| {
            let mut after = held.clone();
            let explains = left[place].iter().all(|step| match step {
                Micro::Write(key, value) => {
                    after.insert(key.clone(), value.clone());
                    true
                }
                Micro::Read(key, value) => after.get(key).unwrap_or(&Value::Int(0)) == value,
                Micro::Add(..) | Micro::Take(..) => unreachable!("there are none"),
            });
            let rest: Vec<_> = left.iter().enumerate().filter(|(n, _)| *n != place).map(|(_, it)| it.clone()).collect();
            explains && can_be_serial(&after, &rest)
        })
}

#[test]
fn transactions_on_registers_are_serializable_if_and_only_if_some_order_explains_the_reads() {
    let [mut serializable, mut not] = [0, 0];
    for seed in 0..10_000 {
        let text = random_history(&mut RngKey::new(Seed(seed)).stream());
        let operations = pair(events(text.as_bytes(), None), FailMeaning::Marked).unwrap();
        let steps: Vec<_> = operations.iter().map(|operation| parse_steps(operation).unwrap()).collect();
        let expected = can_be_serial(&BTreeMap::new(), &steps);
        let (model, limits) = (HistoryModel::Registers, Limits::default());
        let initial = &Initial::shown(model, &operations, false);
        let mut all = Transactions { model, initial, operations: &operations, limits, wants_order: false };
        let found = all.check(Level::Serializable).unwrap().result;
        assert!(found.is_whole || !found.anomalies.is_empty(), "{text}");
        assert_eq!(found.anomalies.is_empty(), expected, "{text}{:?}", found.anomalies);
        // What every order of the transactions explains, all weaker levels allow.
        if expected {
            assert_eq!(all.check(Level::SnapshotIsolation).unwrap().result.anomalies, [], "{text}");
        }
        *if expected { &mut serializable } else { &mut not } += 1;
    }
    assert!(serializable > 1_000 && not > 1_000, "{serializable} {not}");
}
