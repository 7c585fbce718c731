//! Compares the time for a history in which some writes time out with the time for one in which none does.
//!
//! Twelve clients read and write four registers. Each write has a value of its own. Of the writes that time out, 30 %
//! take effect.

use seedstorm::history::checker::{FailMeaning, ObjectModel, Operation, check_history, pair};
use seedstorm::history::linearizability::{Limits, Verdict};
use seedstorm::history::{Event, Kind, Value};
use seedstorm::rng::{RandomSource, RngKey, Seed};

use crate::{percentile, timed};

const OPERATIONS: i64 = 20_000;
const KEYS: u64 = 4;
const CLIENTS: u64 = 12;
const ROUNDS: usize = 51;

/// The percentages of writes that time out. The first is the baseline.
const PERCENTAGES: [u64; 3] = [0, 5, 30];

fn history(percent: u64) -> Vec<Operation> {
    let mut rng = RngKey::new(Seed(42)).stream();
    let mut held = vec![Value::Nil; KEYS as usize];
    // For each client, the key and the event of its operation. Once that has taken effect, the event is its completion.
    let mut running: Vec<Option<(usize, Event)>> = vec![None; CLIENTS as usize];
    let (mut events, mut begun) = (Vec::new(), 0);
    while begun < OPERATIONS || running.iter().any(Option::is_some) {
        let client = rng.below(CLIENTS) as usize;
        match &mut running[client] {
            None if begun == OPERATIONS => {}
            None => {
                begun += 1;
                let index = rng.below(KEYS) as usize;
                let (f, value) = if rng.below(2) == 0 { ("read", Value::Nil) } else { ("write", Value::Int(begun)) };
                let (process, key) = (Value::Int(begun), Some(Value::Int(index as i64)));
                let (line, kind) = (events.len() as u64 + 1, Kind::Invoke);
                let event = Event { line, process, kind, f: f.into(), key, value, error: None, time: None };
                events.push(event.clone());
                running[client] = Some((index, event));
            }
            Some((key, event)) if event.kind == Kind::Invoke => {
                let is_read = &*event.f == "read";
                event.kind = if !is_read && rng.below(100) < percent { Kind::Info } else { Kind::Ok };
                if is_read {
                    event.value = held[*key].clone();
                } else if event.kind == Kind::Ok || rng.below(100) < 30 {
                    held[*key] = event.value.clone();
                }
            }
            Some((_, event)) => {
                events.push(Event { line: events.len() as u64 + 1, ..event.clone() });
                running[client] = None;
            }
        }
    }
    pair(events.into_iter().map(Ok), FailMeaning::NotHappened).expect("the events are valid")
}

pub(crate) fn report() {
    let histories = PERCENTAGES.map(history);
    let mut times = PERCENTAGES.map(|_| Vec::new());
    // The histories take turns, so that other work on the machine slows them alike.
    for _ in 0..ROUNDS {
        for (operations, times) in histories.iter().zip(&mut times) {
            let (took, result) = timed(|| check_history(ObjectModel::Register, operations, Limits::default()));
            assert_eq!(result.expect("the operations are those of a register").verdict, Verdict::Linearizable);
            times.push(took.as_secs_f64() * 1e3);
        }
    }
    let medians = times.map(|mut times| percentile(&mut times, 500));
    println!("timed-out writes  operations        time   ratio");
    for (percent, median) in PERCENTAGES.into_iter().zip(medians) {
        println!("{percent:>14} %  {OPERATIONS:>10}  {median:>7.2} ms  {:>6.2}", median / medians[0]);
    }
}
