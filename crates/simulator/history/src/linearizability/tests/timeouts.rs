//! Compares the pruned search with the unpruned one, on histories in which many calls have no return.

use std::collections::BTreeMap;
use std::fmt::Debug;

use super::RandomModel;
use crate::Value;
use crate::linearizability::models::{
    Counter, Micro, Mutex, Queue, QueueOp, Register, RegisterOp, Registers, Set, Text, TextOp,
};
use crate::linearizability::search::{Search, Strategy};
use crate::linearizability::{Call, Limits, Model, Verdict, check, check_unpruned, find_order};
use seedstorm_base::rng::{RandomSource, RngKey, Seed};

impl RandomModel for Registers<u8, Value> {
    fn draw(&self, state: &BTreeMap<u8, Value>, rng: &mut dyn RandomSource) -> Vec<Micro<u8, Value>> {
        let micro = |key: u8| match rng.below(9) {
            0..3 => Some(Micro::Read(key, state.get(&key).unwrap_or(&self.missing).clone())),
            3..6 => Some(Micro::Write(key, Value::Int(rng.below(9) as i64))),
            6 if key == 0 => Some(Micro::Add(key, 1)),
            _ => None,
        };
        (0..2).filter_map(micro).collect()
    }

    fn wrong(&self, _op: &Self::Op, rng: &mut dyn RandomSource) -> Self::Op {
        vec![Micro::Read(rng.below(2) as u8, Value::Int(rng.below(9) as i64))]
    }

    fn unanswered(&self, op: &Self::Op) -> Option<Self::Op> {
        Some(op.iter().filter(|micro| !matches!(micro, Micro::Read(..))).cloned().collect())
    }
}

/// Draws an operation whose result is right in a state.
type Draw<'a, M> = &'a dyn Fn(&<M as Model>::State, &mut dyn RandomSource) -> <M as Model>::Op;

/// A linearizable history, in which this percentage of the calls has no return. Of these, a third never takes effect,
/// and a third was invoked long before it does.
fn history<M: RandomModel>(
    (model, draw): (&M, Draw<'_, M>),
    length: u64,
    percent: u64,
    rng: &mut dyn RandomSource,
) -> Vec<Call<M::Op>> {
    let (mut state, mut calls) = (model.initial(), Vec::new());
    for n in 0..length {
        let op = draw(&state, rng);
        let after = model.step(&state, &op).expect("its result fits the state");
        // Positions in a history are unique.
        let position = |time: u64, end: u64| (time * length + n) * 2 + end;
        let at = (length + n) * 100 + 300;
        let (invoked, returned) = (position(at - rng.below(300), 0), position(at + 1 + rng.below(300), 1));
        if rng.below(100) >= percent {
            calls.push(Call { op, invoked, returned: Some(returned) });
            state = after;
            continue;
        }
        let fate = rng.below(3);
        let invoked = if fate == 0 { position(at - rng.below(length * 100), 0) } else { invoked };
        // An explanation cuts a history short, so that calls with a known result have no return either.
        let op = if rng.below(8) == 0 { Some(op) } else { model.unanswered(&op) };
        calls.extend(op.map(|op| Call { op, invoked, returned: None }));
        if fate != 1 {
            state = after;
        }
    }
    calls.sort_by_key(|call| call.invoked);
    calls
}

/// Whether an order has each call that returned, none twice, and agrees with real time and with the model.
fn is_witness<M: Model>(model: &M, calls: &[Call<M::Op>], order: &[usize]) -> bool {
    let (mut is_taken, mut latest) = (vec![false; calls.len()], 0);
    let end = order.iter().try_fold(model.initial(), |state, &call| {
        let Call { op, invoked, returned } = &calls[call];
        latest = latest.max(*invoked);
        if std::mem::replace(&mut is_taken[call], true) || returned.is_some_and(|returned| returned < latest) {
            return None;
        }
        model.step(&state, op)
    });
    end.is_some() && calls.iter().zip(is_taken).all(|(call, is_taken)| is_taken || call.returned.is_none())
}

/// Compares each strategy with the unpruned search. Returns the verdict of that.
fn compare<M: Model<Op: Debug>>(model: &M, calls: &[Call<M::Op>]) -> Verdict {
    let limits = Limits { steps: 4_000, ..Limits::default() };
    let expected = check_unpruned(model, calls, limits).0;
    if expected == Verdict::Unknown {
        return expected;
    }
    let is_linearizable = expected == Verdict::Linearizable;
    let unobserved = model.unobserved(calls);
    for strategy in [Strategy::Direct, Strategy::LookAhead] {
        let mut search = Search::new(model, calls, unobserved.as_ref(), strategy);
        assert_eq!(search.run(Limits::default()) == Verdict::Linearizable, is_linearizable, "{calls:?}");
        assert!(!is_linearizable || is_witness(model, calls, &search.order()), "{calls:?}");
    }
    if is_linearizable {
        let mut relaxed = Search::new(model, calls, unobserved.as_ref(), Strategy::Relaxed);
        assert!(!matches!(relaxed.run(Limits { steps: 1, ..limits }), Verdict::Illegal(_)), "{calls:?}");
    }
    expected
}

fn compare_on_random_histories<M: RandomModel<Op: Debug>>(model: &M, histories: u32, draw: Draw<'_, M>) {
    let mut rng = RngKey::new(Seed(6)).stream();
    let (mut valid, mut invalid) = (0, 0);
    for _ in 0..histories {
        let (length, percent) = (3 + rng.below(12), 15 + rng.below(40));
        let mut calls = history((model, draw), length, percent, &mut rng);
        // Without one of its calls, a history is often only just linearizable, or only just not.
        for _ in 0..rng.below(4).min(calls.len() as u64) {
            let n = rng.below(calls.len() as u64) as usize;
            if calls[n].returned.is_some() && rng.below(2) == 0 {
                calls[n].op = model.wrong(&calls[n].op, &mut rng);
            } else {
                calls.remove(n);
            }
        }
        match compare(model, &calls) {
            Verdict::Linearizable => valid += 1,
            Verdict::Illegal(_) => invalid += 1,
            Verdict::Unknown => {}
        }
    }
    assert!(valid > histories / 3 && invalid > histories / 10, "{valid} valid, {invalid} invalid");
}

/// Reads, writes and `cas` with this many values. One `cas` in four fails, if `has_failures` is set.
fn register_op(held: u8, values: u64, has_failures: bool, rng: &mut dyn RandomSource) -> RegisterOp<u8> {
    let [other, to] = [(); 2].map(|()| rng.below(values) as u8);
    match rng.below(10) {
        0..3 => RegisterOp::Read(held),
        3..6 => RegisterOp::Write(to),
        6 if has_failures && other != held => RegisterOp::CasFailed(other),
        _ => RegisterOp::Cas(held, to),
    }
}

#[test]
fn pruning_keeps_the_verdicts_of_registers() {
    for (values, has_failures) in [(3, true), (5, false), (5, true), (12, true), (200, false)] {
        compare_on_random_histories(&Register { initial: 0 }, 800, &|&held, rng| {
            register_op(held, values, has_failures, rng)
        });
    }
}

#[test]
fn pruning_keeps_the_verdicts_of_other_models() {
    fn with_own_operations<M: RandomModel<Op: Debug>>(model: &M) {
        compare_on_random_histories(model, 300, &|state, rng| model.draw(state, rng));
    }
    with_own_operations(&Text);
    with_own_operations(&Mutex);
    with_own_operations(&Set::default());
    with_own_operations(&Queue::default());
    with_own_operations(&Counter);
    with_own_operations(&Registers { initial: BTreeMap::new(), missing: Value::Int(0) });
    // With more values, some are never observed.
    compare_on_random_histories(&Text, 300, &|held, rng| match Text.draw(held, rng) {
        TextOp::Put(_) => TextOp::Put(rng.below(12).to_string().into()),
        TextOp::Append(_) => TextOp::Append(rng.below(12).to_string().into()),
        other => other,
    });
    compare_on_random_histories(&Queue::default(), 300, &|held, rng| match Queue::default().draw(held, rng) {
        QueueOp::Enqueue(_) => QueueOp::Enqueue(rng.below(20) as u8),
        other => other,
    });
}

#[test]
fn a_cas_may_be_all_that_observes_a_write() {
    use RegisterOp::{Cas, CasFailed, CasUnknown, Read, Write};
    let is_linearizable = |unknown: &[RegisterOp<u8>], answered: &[RegisterOp<u8>]| {
        let call = |(n, op): (u64, &RegisterOp<u8>)| {
            let returned = (n >= unknown.len() as u64).then_some(2 * n + 1);
            Call { op: op.clone(), invoked: 2 * n, returned }
        };
        let calls: Vec<_> = (0..).zip(unknown.iter().chain(answered)).map(call).collect();
        check(&Register { initial: 0 }, &calls, Limits::default()).0 == Verdict::Linearizable
    };
    assert!(is_linearizable(&[Write(1)], &[Cas(1, 2)]));
    assert!(is_linearizable(&[CasUnknown(2, 3), CasUnknown(1, 2), Write(1)], &[Read(3)]));
    assert!(!is_linearizable(&[CasUnknown(2, 3), Write(1)], &[Read(3)]));
    assert!(is_linearizable(&[Write(1)], &[CasFailed(0)]));
    assert!(is_linearizable(&[CasUnknown(5, 1), CasUnknown(0, 2)], &[CasFailed(0)]));
    assert!(is_linearizable(&[Write(1), Write(2)], &[CasFailed(0), Write(0), CasFailed(0)]));
    assert!(!is_linearizable(&[Write(1)], &[CasFailed(0), Write(0), CasFailed(0)]));
}

#[test]
fn long_histories_with_few_values_get_a_verdict_in_a_linear_number_of_steps() {
    const LENGTH: u64 = 1_000;
    let limits = |steps_per_call| Limits { steps: steps_per_call * LENGTH, ..Limits::default() };
    let (model, mut rng) = (Register { initial: 0 }, RngKey::new(Seed(7)).stream());
    for (has_failures, percent) in [(false, 5), (true, 5), (false, 30), (true, 30)] {
        let draw: Draw<'_, Register<u8>> = &|&held, rng| register_op(held, 5, has_failures, rng);
        let mut calls = history((&model, draw), LENGTH, percent, &mut rng);
        let (verdict, order, _) = find_order(&model, &calls, limits(50));
        assert_eq!(verdict, Verdict::Linearizable, "{has_failures} {percent}");
        assert!(is_witness(&model, &calls, &order));

        calls.push(Call { op: RegisterOp::Read(5), invoked: u64::MAX - 2, returned: Some(u64::MAX - 1) });
        let verdict = check(&model, &calls, limits(1_000)).0;
        assert!(
            matches!(verdict, Verdict::Illegal(found) if found.call == calls.len() - 1),
            "{has_failures} {percent}"
        );
    }
}

/// Checks histories that the unpruned search decides quickly, within a constant multiple of its steps and its memory.
fn assert_as_cheap_as_unpruned<M: RandomModel>(model: &M) {
    let mut rng = RngKey::new(Seed(8)).stream();
    let mut hard = 0;
    for n in 0..60 {
        let percent = [10, 30][n % 2];
        let calls = history((model, &|state, rng| model.draw(state, rng)), 120, percent, &mut rng);
        let (expected, unpruned) = check_unpruned(model, &calls, Limits { steps: 20_000, ..Limits::default() });
        if expected == Verdict::Unknown {
            continue;
        }
        let steps = 20_000 + 8 * unpruned.steps;
        let (verdict, order, cost) = find_order(model, &calls, Limits { steps, ..Limits::default() });
        assert_eq!(verdict, Verdict::Linearizable, "{n}: {cost:?} against {unpruned:?}");
        assert!(is_witness(model, &calls, &order), "{n}");
        assert!(cost.bytes <= (1 << 20) + 4 * unpruned.bytes, "{n}: {cost:?} against {unpruned:?}");
        hard += u32::from(cost.steps > 8_192);
    }
    assert!(hard >= 3, "only {hard} histories needed more than the first search");
}

#[test]
fn timed_out_appends_cost_little_more_than_without_pruning() {
    assert_as_cheap_as_unpruned(&Text);
}

#[test]
fn timed_out_enqueues_cost_little_more_than_without_pruning() {
    assert_as_cheap_as_unpruned(&Queue::default());
}
