//! Measures transactions on lists, serial ones and ones that all form one cycle, and transactions on registers.

use std::fmt::Write;

use seedstorm::history::checker::{
    FailMeaning, HistoryModel, Initial, Level, Operation, Transactions, list_append, pair,
};
use seedstorm::history::events;
use seedstorm::history::linearizability::Limits;
use seedstorm::rng::{RandomSource, RngKey, Seed};

use crate::timed;

/// Each transaction reads a list of up to 100 elements, and appends to the next one. In a cycle, each misses what the
/// one before appended.
fn transactions(count: usize, is_cycle: bool) -> Vec<Operation> {
    let mut text = String::new();
    for n in 0..count {
        let (list, place) = (n / 100, n % 100);
        let seen: Vec<String> = (0..place).map(|element| element.to_string()).collect();
        let steps = if is_cycle {
            format!("[:r {n} []] [:append {} {n}]", (n + 1) % count)
        } else {
            format!("[:r {list} [{}]] [:append {list} {place}]", seen.join(" "))
        };
        let process = n % 10;
        let _ = writeln!(text, "{{:process {process}, :type :invoke, :f :txn, :value [{steps}]}}");
        let _ = writeln!(text, "{{:process {process}, :type :ok, :f :txn, :value [{steps}]}}");
    }
    pair(events(text.as_bytes(), None), FailMeaning::Marked).expect("the transactions can be read")
}

/// Ten transactions at a time read or blindly write four of 1,000 registers. They return in another order than they
/// took effect in.
fn on_registers(count: usize) -> Vec<Operation> {
    let (mut text, mut held, mut rng) = (String::new(), [0; 1_000], RngKey::new(Seed(1)).stream());
    for round in 0..count / 10 {
        let mut transactions = Vec::new();
        for n in 10 * round + 1..=10 * round + 10 {
            let first = rng.below(1_000) as usize;
            let mut step = |key: usize| {
                let is_write = rng.below(2) == 0;
                held[key] = if is_write { n } else { held[key] };
                format!("[:{} {key} {}]", if is_write { "w" } else { "r" }, held[key])
            };
            let steps = [0, 7, 90, 411].map(|distance| step((first + distance) % 1_000)).concat();
            transactions.push((rng.next(), steps));
        }
        transactions.sort();
        for kind in ["invoke", "ok"] {
            for (process, (_, steps)) in transactions.iter().enumerate() {
                let _ = writeln!(text, "{{:process {process}, :type :{kind}, :f :txn, :value [{steps}]}}");
            }
        }
    }
    pair(events(text.as_bytes(), None), FailMeaning::Marked).expect("the transactions can be read")
}

pub(crate) fn report() {
    let operations = on_registers(100_000);
    for level in [Level::Serializable, Level::SnapshotIsolation] {
        let (took, result) = timed(|| {
            let (model, limits) = (HistoryModel::Registers, Limits::default());
            let initial = &Initial::shown(model, &operations, false);
            let mut all = Transactions { model, initial, operations: &operations, limits, wants_order: false };
            all.check(level).expect("these are registers").result
        });
        assert!(result.is_whole && result.anomalies.is_empty());
        println!("100000 transactions on registers, {level}: {:.3} s", took.as_secs_f64());
    }
    for (name, is_cycle) in [("serial", false), ("in one cycle", true)] {
        for count in [25_000, 50_000, 100_000] {
            let operations = transactions(count, is_cycle);
            let (took, result) = timed(|| list_append(&operations).expect("these are transactions on lists"));
            let anomalies = result.anomalies.len();
            println!("{count} transactions, {name}: {:.3} s, {anomalies} anomalies", took.as_secs_f64());
        }
    }
}
