//! Random histories of two registers, compared with the definitions.

use super::*;
use crate::checker::{FailMeaning, pair};
use crate::events;
use seedstorm_base::rng::{RandomSource, RngKey, Seed};

/// Two or three clients, with unique values. Reads return values that are written at some time.
fn random_history(rng: &mut dyn RandomSource) -> Vec<Operation> {
    let (mut lines, mut next) = (Vec::new(), 0);
    let mut written: [Vec<u64>; 2] = [vec![0], vec![0]];
    let clients = 2 + rng.below(2);
    for _ in 0..3 + rng.below(4) {
        let (client, key) = (rng.below(clients), rng.below(2) as usize);
        if rng.below(2) == 0 {
            next += 1;
            written[key].push(next);
            lines.push((client, "write", key, next));
        } else {
            lines.push((client, "read", key, written[key][rng.below(written[key].len() as u64) as usize]));
        }
    }
    let event = |(client, f, key, value): &(u64, &str, usize, u64)| {
        ["invoke", "ok"]
            .map(|kind| format!("{{:process {client}, :type :{kind}, :f :{f}, :key {key}, :value {value}}}\n"))
    };
    let text: String = lines.iter().flat_map(event).collect();
    pair(events(text.as_bytes(), None), FailMeaning::NotHappened).unwrap()
}

/// Whether the operations that are left have an order that explains the reads and agrees with that of each client.
fn has_order(held: &BTreeMap<&Value, &Value>, left: &[&Operation]) -> bool {
    let zero = Value::Int(0);
    left.is_empty()
        || left.iter().enumerate().any(|(n, operation)| {
            let is_first = !left[..n].iter().any(|earlier| earlier.process == operation.process);
            let key = operation.key.as_ref().unwrap();
            let fits = &*operation.f == "write" || held.get(key).copied().unwrap_or(&zero) == &operation.output;
            let mut after = held.clone();
            if &*operation.f == "write" {
                after.insert(key, &operation.input);
            }
            let rest: Vec<&Operation> = left.iter().enumerate().filter(|(m, _)| *m != n).map(|(_, it)| *it).collect();
            is_first && fits && has_order(&after, &rest)
        })
}

/// The definition by relations: what comes before what is closed step by step.
fn is_causal(all: &[Operation]) -> bool {
    let count = all.len();
    let is_write = |n: usize| &*all[n].f == "write";
    let reads_from = |write: usize, read: usize| {
        is_write(write) && !is_write(read) && all[write].key == all[read].key && all[write].input == all[read].output
    };
    let mut before = vec![vec![false; count]; count];
    for one in 0..count {
        for other in 0..count {
            before[one][other] = one < other && all[one].process == all[other].process || reads_from(one, other);
        }
    }
    for middle in 0..count {
        for one in 0..count {
            for other in 0..count {
                before[one][other] |= before[one][middle] && before[middle][other];
            }
        }
    }
    let is_overwritten = |read: usize| {
        let source = (0..count).find(|&write| reads_from(write, read));
        (0..count).any(|other| {
            let is_later = source.is_none_or(|source| source != other && before[source][other]);
            is_write(other) && all[other].key == all[read].key && is_later && before[other][read]
        })
    };
    (0..count).all(|n| !before[n][n] && (is_write(n) || !is_overwritten(n)))
}

#[test]
fn registers_are_sequential_or_causal_if_and_only_if_the_definitions_say_so() {
    let mut seen = [[0; 2]; 2];
    for seed in 0..10_000 {
        let operations = random_history(&mut RngKey::new(Seed(seed)).stream());
        let holds = |consistency| {
            check_consistency_from(&Initial::all(Value::Int(0)), consistency, &operations).unwrap().unwrap().is_empty()
        };
        let all: Vec<&Operation> = operations.iter().collect();
        let expected = [has_order(&BTreeMap::new(), &all), is_causal(&operations)];
        let found = [Consistency::Sequential, Consistency::Causal].map(holds);
        assert_eq!(found, expected, "{operations:?}");
        assert!(!found[0] || found[1], "what is sequential is causal");
        seen[usize::from(found[0])][usize::from(found[1])] += 1;
    }
    assert!(seen[0][0] > 500 && seen[0][1] > 20 && seen[1][1] > 500, "{seen:?}");
}
