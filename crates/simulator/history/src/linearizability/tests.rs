//! Compares the search with an exhaustive one, on histories that are small enough for it.

mod timeouts;

use std::fmt::Debug;

use super::models::{
    Counter, CounterOp, Mutex, MutexOp, Queue, QueueOp, Register, RegisterOp, Set, SetOp, Text, TextOp,
};
use std::sync::atomic::AtomicBool;

use super::{Call, Limits, Model, Verdict, check};
use seedstorm_base::rng::{RandomSource, RngKey, Seed};

/// Tries all orders of all subsets of the open calls that respect real time.
fn exhaustive_check<M: Model>(model: &M, calls: &[Call<M::Op>]) -> bool {
    fn go<M: Model>(model: &M, calls: &[Call<M::Op>], state: &M::State, done: u32) -> bool {
        let left = || (0..calls.len()).filter(|n| done >> n & 1 == 0);
        if left().all(|n| calls[n].returned.is_none()) {
            return true;
        }
        let first_return = left().filter_map(|n| calls[n].returned).min().unwrap();
        left()
            .filter(|&n| calls[n].invoked < first_return)
            .any(|n| model.step(state, &calls[n].op).is_some_and(|after| go(model, calls, &after, done | 1 << n)))
    }
    go(model, calls, &model.initial(), 0)
}

/// A model with random operations, whose result is right in a given state or possibly wrong.
trait RandomModel: Model {
    fn draw(&self, state: &Self::State, rng: &mut dyn RandomSource) -> Self::Op;
    fn wrong(&self, op: &Self::Op, rng: &mut dyn RandomSource) -> Self::Op;
    /// The same operation without a reply. Returns `None` if it then carries no information.
    fn unanswered(&self, op: &Self::Op) -> Option<Self::Op>;
}

impl RandomModel for Register<u8> {
    fn draw(&self, state: &u8, rng: &mut dyn RandomSource) -> RegisterOp<u8> {
        let [from, to] = [(); 2].map(|()| rng.below(3) as u8);
        match rng.below(3) {
            0 => RegisterOp::Read(*state),
            1 => RegisterOp::Write(to),
            _ if from == *state => RegisterOp::Cas(from, to),
            _ => RegisterOp::CasFailed(from),
        }
    }

    fn wrong(&self, op: &RegisterOp<u8>, rng: &mut dyn RandomSource) -> RegisterOp<u8> {
        match *op {
            RegisterOp::Cas(from, to) if rng.below(2) == 0 => RegisterOp::Cas((from + 1) % 3, to),
            RegisterOp::Cas(from, _) => RegisterOp::CasFailed(from),
            RegisterOp::CasFailed(from) => RegisterOp::Cas(from, rng.below(3) as u8),
            _ => RegisterOp::Read(rng.below(3) as u8),
        }
    }

    fn unanswered(&self, op: &RegisterOp<u8>) -> Option<RegisterOp<u8>> {
        match *op {
            RegisterOp::Write(to) => Some(RegisterOp::Write(to)),
            RegisterOp::Cas(from, to) => Some(RegisterOp::CasUnknown(from, to)),
            RegisterOp::CasFailed(from) => Some(RegisterOp::CasUnknown(from, 2)),
            _ => None,
        }
    }
}

impl RandomModel for Text {
    fn draw(&self, state: &String, rng: &mut dyn RandomSource) -> TextOp {
        let letter = ["a", "b"][rng.below(2) as usize].into();
        match rng.below(7) {
            0 | 1 => TextOp::Get(state.as_str().into()),
            2 => TextOp::Put(letter),
            3 => TextOp::Cas(state.as_str().into(), letter),
            4 => TextOp::CasFailed([state, "a"].concat().as_str().into()),
            _ => TextOp::Append(letter),
        }
    }

    fn wrong(&self, op: &TextOp, rng: &mut dyn RandomSource) -> TextOp {
        match op {
            TextOp::Get(seen) if rng.below(2) == 0 && !seen.is_empty() => TextOp::Get(seen[1..].into()),
            TextOp::Get(seen) => TextOp::Get(format!("{seen}a").into()),
            TextOp::Cas(from, _) => TextOp::CasFailed(from.clone()),
            TextOp::CasFailed(from) => TextOp::Cas(from.clone(), "b".into()),
            _ => TextOp::Get("ab".into()),
        }
    }

    fn unanswered(&self, op: &TextOp) -> Option<TextOp> {
        match op.clone() {
            TextOp::Get(_) => None,
            TextOp::Cas(from, to) => Some(TextOp::CasUnknown(from, to)),
            TextOp::CasFailed(from) => Some(TextOp::CasUnknown(from, "b".into())),
            write => Some(write),
        }
    }
}

impl RandomModel for Mutex {
    fn draw(&self, state: &bool, _rng: &mut dyn RandomSource) -> MutexOp {
        if *state { MutexOp::Release } else { MutexOp::Acquire }
    }

    fn wrong(&self, op: &MutexOp, _rng: &mut dyn RandomSource) -> MutexOp {
        if *op == MutexOp::Acquire { MutexOp::Release } else { MutexOp::Acquire }
    }

    fn unanswered(&self, op: &MutexOp) -> Option<MutexOp> {
        Some(*op)
    }
}

impl RandomModel for Set<u8> {
    fn draw(&self, state: &std::collections::BTreeSet<u8>, rng: &mut dyn RandomSource) -> SetOp<u8> {
        let element = rng.below(3) as u8;
        match rng.below(5) {
            0 | 1 => SetOp::Read(state.clone()),
            2 => SetOp::Remove(element),
            _ => SetOp::Add(element),
        }
    }

    fn wrong(&self, op: &SetOp<u8>, rng: &mut dyn RandomSource) -> SetOp<u8> {
        let mut seen = if let SetOp::Read(seen) = op { seen.clone() } else { [1].into() };
        let element = rng.below(3) as u8;
        if !seen.remove(&element) {
            seen.insert(element);
        }
        SetOp::Read(seen)
    }

    fn unanswered(&self, op: &SetOp<u8>) -> Option<SetOp<u8>> {
        (!self.is_read(op)).then(|| op.clone())
    }
}

impl RandomModel for Queue<u8> {
    fn draw(&self, state: &std::collections::VecDeque<u8>, rng: &mut dyn RandomSource) -> QueueOp<u8> {
        if rng.below(2) == 0 { QueueOp::Enqueue(rng.below(3) as u8) } else { QueueOp::Dequeue(state.front().copied()) }
    }

    fn wrong(&self, op: &QueueOp<u8>, rng: &mut dyn RandomSource) -> QueueOp<u8> {
        match op {
            QueueOp::Dequeue(Some(_)) if rng.below(2) == 0 => QueueOp::Dequeue(None),
            _ => QueueOp::Dequeue(Some(rng.below(3) as u8)),
        }
    }

    fn unanswered(&self, op: &QueueOp<u8>) -> Option<QueueOp<u8>> {
        Some(if matches!(op, QueueOp::Enqueue(_)) { op.clone() } else { QueueOp::DequeueUnknown })
    }
}

impl RandomModel for Counter {
    fn draw(&self, state: &i64, rng: &mut dyn RandomSource) -> CounterOp {
        match rng.below(5) {
            0 | 1 => CounterOp::Read(*state),
            2 => CounterOp::Add(-1),
            _ => CounterOp::Add(1 + rng.below(2) as i64),
        }
    }

    fn wrong(&self, op: &CounterOp, rng: &mut dyn RandomSource) -> CounterOp {
        let seen = if let CounterOp::Read(seen) = *op { seen } else { 1 };
        CounterOp::Read(seen + [-1, 1][rng.below(2) as usize])
    }

    fn unanswered(&self, op: &CounterOp) -> Option<CounterOp> {
        (!self.is_read(op)).then_some(*op)
    }
}

/// A linearizable history of up to seven calls. Each takes effect at an instant of its own, begins some time before it
/// and ends some time after it. Some never end.
fn history<M: RandomModel>(model: &M, rng: &mut dyn RandomSource) -> Vec<Call<M::Op>> {
    let mut state = model.initial();
    let mut calls = Vec::new();
    for n in 0..1 + rng.below(7) {
        let op = model.draw(&state, rng);
        state = model.step(&state, &op).expect("its result fits the state");
        let at = 1_000 + n * 100;
        let [before, after] = [(); 2].map(|()| rng.below(400));
        // Positions in a history are unique.
        let [invoked, returned] = [(at - before) * 16 + 2 * n, (at + 1 + after) * 16 + 2 * n + 1];
        let call = Call { op, invoked, returned: Some(returned) };
        calls.extend(match rng.below(8) {
            0 => model.unanswered(&call.op).map(|op| Call { op, returned: None, ..call }),
            _ => Some(call),
        });
    }
    calls.sort_by_key(|call| call.invoked);
    calls
}

/// Compares both searches on this number of histories, each as it is and with a few wrong results. Returns how many of
/// the changed ones are not linearizable, and how many are.
fn compare_searches<M: RandomModel<Op: Debug>>(model: &M, histories: u64) -> [u64; 2] {
    let mut rng = RngKey::new(Seed(histories)).stream();
    let mut verdicts = [0; 2];
    for _ in 0..histories {
        let right = history(model, &mut rng);
        assert_eq!(check(model, &right, Limits::default()).0, Verdict::Linearizable, "{right:?}");
        for _ in 0..3 {
            let mut calls = right.clone();
            for _ in 0..=rng.below(2) {
                if let Some(n) = (!calls.is_empty()).then(|| rng.below(calls.len() as u64) as usize)
                    && calls[n].returned.is_some()
                {
                    calls[n].op = model.wrong(&calls[n].op, &mut rng);
                }
            }
            let expected = exhaustive_check(model, &calls);
            verdicts[usize::from(expected)] += 1;
            let found = check(model, &calls, Limits::default()).0;
            assert_eq!(found == Verdict::Linearizable, expected, "{calls:?}");
            assert_ne!(found, Verdict::Unknown);
            if let Verdict::Illegal(counterexample) = found {
                assert!(
                    calls[counterexample.call].returned.is_some() && !counterexample.orders.is_empty(),
                    "{calls:?}"
                );
            }
        }
    }
    verdicts
}

#[test]
fn it_agrees_with_an_exhaustive_search_on_a_hundred_thousand_histories() {
    let found = [
        compare_searches(&Register { initial: 0 }, 7_000),
        compare_searches(&Text, 7_000),
        compare_searches(&Mutex, 4_000),
        compare_searches(&Set::default(), 6_000),
        compare_searches(&Queue::default(), 6_000),
        compare_searches(&Counter, 6_000),
    ];
    let all: u64 = found.iter().flatten().sum();
    assert!(all >= 100_000, "{all}");
    assert!(found.iter().flatten().all(|&verdicts| verdicts > 1_000), "both verdicts occur for each model: {found:?}");
}

#[test]
fn the_verdict_is_unknown_if_a_limit_is_reached() {
    // Twelve concurrent appends and a put, and then a read of a value that was never written.
    let mut calls: Vec<Call<TextOp>> = (0..12)
        .map(|n| Call { op: TextOp::Append(n.to_string().into()), invoked: n, returned: Some(100 + n) })
        .collect();
    calls.push(Call { op: TextOp::Put("x".into()), invoked: 12, returned: Some(150) });
    calls.push(Call { op: TextOp::Get("xy".into()), invoked: 20, returned: Some(200) });
    for limits in [Limits { steps: 1_000, ..Limits::default() }, Limits { bytes: 100_000, ..Limits::default() }] {
        assert_eq!(check(&Text, &calls, limits).0, Verdict::Unknown);
    }
    let stop = AtomicBool::new(true);
    assert_eq!(check(&Text, &calls, Limits { stop: Some(&stop), ..Limits::default() }).0, Verdict::Unknown);
}
