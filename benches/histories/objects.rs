//! Compares the time for a correct history of a queue, a lock or a counter with the time for a tenth of it.

use seedstorm::history::checker::{FailMeaning, Initial, Operation, Promises, Workload, pair};
use seedstorm::history::{Event, Kind, Value};
use seedstorm::time::Span;

use crate::{percentile, timed};

const SIZES: [i64; 2] = [10_000, 100_000];
const ROUNDS: usize = 11;
const ALL: Promises = Promises { exactly_once: true, ordered: true, lease: Some(Span::secs(2)) };

/// The function, the argument and the result of the operation with this number.
fn operation(workload: Workload, number: i64) -> (&'static str, Value, Value) {
    let round = Value::Int(number / 2);
    let message = || Value::Map(vec![("message".into(), round.clone()), ("position".into(), round.clone())]);
    match (workload, number % 2) {
        (Workload::TotalQueue, 0) => ("enqueue", round.clone(), message()),
        (Workload::TotalQueue, _) => ("dequeue", Value::Nil, message()),
        (Workload::BoundedCounter, 0) => ("add", Value::Int(1), Value::Int(1)),
        (Workload::BoundedCounter, _) => ("read", Value::Nil, Value::Int(number / 2 + 1)),
        (_, 0) => ("acquire", Value::Nil, round),
        _ => ("release", Value::Nil, Value::Nil),
    }
}

fn history(workload: Workload, size: i64) -> Vec<Operation> {
    let mut events = Vec::new();
    for number in 0..size {
        let (f, input, output) = operation(workload, number);
        for (kind, value) in [(Kind::Invoke, input), (Kind::Ok, output)] {
            let (line, process) = (events.len() as u64 + 1, Value::Int(number / 2 % 4));
            events.push(Event { line, process, kind, f: f.into(), key: None, value, error: None, time: Some(number) });
        }
    }
    pair(events.into_iter().map(Ok), FailMeaning::Marked).expect("the events are valid")
}

pub(crate) fn report() {
    println!("model                10,000     100,000   ratio");
    for (name, workload) in Workload::ALL {
        if !["total-queue", "lock", "fenced-lock", "bounded-counter"].contains(&name) {
            continue;
        }
        let [small, large] = SIZES.map(|size| {
            let operations = history(workload, size);
            let round = |_| {
                let (took, anomalies) = timed(|| workload.check_with(ALL, &Initial::default(), &operations));
                assert!(anomalies.expect("the operations fit the model").is_empty());
                took.as_secs_f64() * 1e3
            };
            percentile(&mut Vec::from_iter((0..ROUNDS).map(round)), 500)
        });
        println!("{name:<16} {small:>7.2} ms  {large:>7.2} ms  {:>6.1}", large / small);
    }
}
