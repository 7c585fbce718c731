//! Compares the rules of queues, locks and counters with plain references, on short random histories.

use std::collections::BTreeSet;

use seedstorm_base::rng::{RandomSource, RngKey, Seed, Stream};
use seedstorm_base::time::Span;

use super::*;

const HISTORIES: u64 = 3_000;

/// A history of three clients, in which each event takes one nanosecond. `draw` gives the function, the argument and
/// the result of the operation at a place.
fn history(seed: u64, draw: impl Fn(usize, &mut Stream) -> (&'static str, Value, Value)) -> Vec<Operation> {
    let mut random = RngKey::new(Seed(seed)).stream();
    let (mut operations, mut open, mut processes) = (Vec::<Operation>::new(), [None::<usize>; 3], [0, 1, 2]);
    for event in 0..8 + random.below(20) {
        let client = random.below(3) as usize;
        if let Some(place) = open[client].take() {
            let operation = &mut operations[place];
            match random.below(10) {
                0 => operation.has_failed = true,
                1 => processes[client] += 3,
                _ => (operation.returned, operation.times[1]) = (Some(event), Some(event as i64)),
            }
            continue;
        }
        let (f, input, output) = draw(operations.len(), &mut random);
        open[client] = Some(operations.len());
        operations.push(Operation {
            line: event,
            end: None,
            process: Value::Int(processes[client]),
            f: f.into(),
            key: None,
            input,
            output,
            is_refused: false,
            has_failed: false,
            invoked: event,
            times: [Some(event as i64), None],
            returned: None,
        });
    }
    for operation in operations.iter_mut().filter(|it| it.returned.is_none()) {
        operation.output = Value::Nil;
    }
    operations
}

/// Checks that the anomalies with these names are found exactly if the reference says so, and that both cases occur.
#[track_caller]
fn assert_agrees(
    (workload, promises, names): (Workload, Promises, &[&str]),
    of_seed: impl Fn(u64) -> Vec<Operation>,
    is_violated: impl Fn(&[Operation]) -> bool,
) {
    let mut violations = 0;
    for seed in 0..HISTORIES {
        let operations = of_seed(seed);
        let anomalies = workload.check_with(promises, &Initial::default(), &operations).unwrap();
        let is_found = anomalies.iter().any(|anomaly| names.contains(&anomaly.name));
        assert_eq!(is_found, is_violated(&operations), "seed {seed}: {operations:#?}");
        violations += u64::from(is_found);
    }
    assert!((10..HISTORIES - 10).contains(&violations), "{violations} violations");
}

fn number(below: u64, random: &mut Stream) -> Value {
    Value::Int(random.below(below) as i64)
}

fn done<'a>(operations: &'a [Operation], f: &'a str) -> impl Iterator<Item = &'a Operation> {
    answered(operations, f).map(|(_, operation)| operation)
}

fn is_before(one: &Operation, other: &Operation) -> bool {
    one.returned.is_some_and(|returned| returned < other.invoked)
}

fn queue(seed: u64) -> Vec<Operation> {
    history(seed, |place, random| match if place < 3 { 0 } else { random.below(8) } {
        0 | 1 => ("enqueue", Value::Int(place as i64), Value::Nil),
        2 => ("drain", Value::Nil, Value::List(Vec::new())),
        _ => ("dequeue", Value::Nil, number(5, random)),
    })
}

fn deliveries_of<'a>(operations: &'a [Operation], message: &'a Value) -> impl Iterator<Item = &'a Operation> {
    done(operations, "dequeue").filter(move |dequeue| dequeue.output == *message)
}

fn enqueues(operations: &[Operation]) -> impl Iterator<Item = &Operation> {
    operations.iter().filter(|it| &*it.f == "enqueue" && !it.has_failed)
}

const ONCE: Promises = Promises { exactly_once: true, ordered: false, lease: None };

#[test]
fn a_message_is_lost_if_unknown_dequeues_cannot_have_taken_all_that_a_drain_lacks() {
    assert_agrees((Workload::TotalQueue, ONCE, &["lost"]), queue, |all| {
        let unknown = |f: &str| all.iter().filter(|it| &*it.f == f && it.returned.is_none() && !it.has_failed).count();
        let missing = |drain: &Operation| {
            enqueues(all).filter(|it| is_before(it, drain) && deliveries_of(all, &it.input).count() == 0).count()
        };
        unknown("drain") == 0 && done(all, "drain").any(|drain| missing(drain) > unknown("dequeue"))
    });
}

#[test]
fn a_message_is_invented_if_no_enqueue_may_have_put_it_in() {
    assert_agrees((Workload::TotalQueue, ONCE, &[UNEXPECTED]), queue, |all| {
        done(all, "dequeue").any(|dequeue| enqueues(all).all(|enqueue| enqueue.input != dequeue.output))
    });
}

#[test]
fn a_message_is_a_duplicate_if_it_has_two_deliveries() {
    assert_agrees((Workload::TotalQueue, ONCE, &[DUPLICATE]), queue, |all| {
        enqueues(all).any(|enqueue| deliveries_of(all, &enqueue.input).count() > 1)
    });
}

#[test]
fn messages_are_out_of_order_if_more_were_overtaken_at_some_time_than_dequeues_had_no_result() {
    let ordered = Promises { ordered: true, ..Promises::default() };
    assert_agrees((Workload::TotalQueue, ordered, &[REORDERED]), queue, |all| {
        let is_overtaken_by = |slow: &Operation, now: u64| {
            let is_first = |fast: &Operation| deliveries_of(all, &slow.input).all(|own| is_before(fast, own));
            let later = enqueues(all).filter(|fast| is_before(slow, fast));
            let mut deliveries = later.flat_map(|fast| deliveries_of(all, &fast.input));
            deliveries_of(all, &slow.input).count() > 0 && deliveries.any(|it| it.returned <= Some(now) && is_first(it))
        };
        (0..30).any(|now| {
            let excuses = all.iter().filter(|it| &*it.f != "enqueue" && it.returned.is_none() && it.invoked < now);
            enqueues(all).filter(|slow| is_overtaken_by(slow, now)).count() > excuses.count()
        })
    });
}

#[test]
fn positions_are_wrong_if_two_results_share_only_the_position_or_only_the_message() {
    let log = |seed| {
        history(seed, |_, random| {
            let fields = vec![("message".into(), number(9, random)), ("position".into(), number(9, random))];
            ("dequeue", Value::Nil, Value::Map(fields))
        })
    };
    for promises in [Promises::default(), ONCE] {
        assert_agrees((Workload::TotalQueue, promises, &[WRONG_POSITION]), log, |all| {
            let pairs: BTreeSet<_> = done(all, "dequeue").map(|it| message_in(&it.output)).collect();
            let (messages, positions): (BTreeSet<_>, BTreeSet<_>) = pairs.iter().copied().unzip();
            positions.len() < pairs.len() || promises.exactly_once && messages.len() < pairs.len()
        });
    }
}

fn lock(seed: u64) -> Vec<Operation> {
    history(seed, |place, random| match random.below(8) {
        0..4 => ("acquire", Value::Nil, Value::Int(place as i64 + random.below(4) as i64)),
        4 => ("release", Value::Nil, REPLACED.into()),
        _ => ("release", Value::Nil, Value::Nil),
    })
}

#[test]
fn a_lock_is_not_exclusive_if_two_clients_rely_on_it_at_some_time() {
    for lease in [None, Some(Span(4)), Some(Span(9))] {
        assert_agrees((Workload::Lock, Promises { lease, ..Promises::default() }, &["two-holders"]), lock, |all| {
            let relies = |acquire: &Operation, now: u64| {
                let mut own = all.iter().filter(|it| it.process == acquire.process && it.invoked > acquire.invoked);
                let ending = own.find(|it| &*it.f == "release" || !it.has_failed);
                acquire.returned <= Some(now)
                    && ending.is_none_or(|it| now < it.invoked && it.output != REPLACED.into())
                    && lease.is_none_or(|lease| now < acquire.invoked + lease.0)
            };
            (0..30).any(|now| done(all, "acquire").filter(|it| relies(it, now)).count() > 1)
        });
    }
}

#[test]
fn tokens_do_not_fence_if_one_repeats_or_falls() {
    assert_agrees((Workload::FencedLock, Promises::default(), &["old-token", "repeated-token"]), lock, |all| {
        let is_wrong = |one: &Operation, other: &Operation| {
            one != other && (one.output == other.output || is_before(one, other) && one.output > other.output)
        };
        done(all, "acquire").any(|one| done(all, "acquire").any(|other| is_wrong(one, other)))
    });
}

#[test]
fn a_count_is_wrong_if_it_is_below_the_acknowledged_or_above_the_attempted_additions() {
    let counter = |seed| {
        let mut all = history(seed, |place, random| match random.below(3) {
            0 => ("read", Value::Nil, number(place as u64 + 1, random)),
            _ => ("add", Value::Int(1), Value::Nil),
        });
        all.retain(|operation| !operation.has_failed);
        all
    };
    assert_agrees((Workload::BoundedCounter, Promises::default(), &["out-of-bounds"]), counter, |all| {
        done(all, "read").any(|read| {
            let adds = || all.iter().filter(|it| &*it.f == "add");
            let least = adds().filter(|add| is_before(add, read)).count();
            let most = adds().filter(|add| !is_before(read, add)).count();
            !(least..=most).contains(&(read.output.number().unwrap() as usize))
        })
    });
}

#[test]
fn a_lease_needs_times() {
    let mut operations = lock(1);
    for operation in &mut operations {
        operation.times = [None; 2];
    }
    let promises = Promises { lease: Some(Span(5)), ..Promises::default() };
    let error = Workload::Lock.check_with(promises, &Initial::default(), &operations).unwrap_err();
    assert!(error.message.contains("the field time"), "{}", error.message);
}
