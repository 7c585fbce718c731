//! Measures how fast histories are checked: recorded ones compared with Porcupine, one of a million operations, those
//! with timed-out writes, transactions, queues, locks and counters, and those of simulated runs compared with the
//! duration of the run.
//!
//! `cargo bench --bench histories` prints all of it. Porcupine's times are constants, measured once on a machine with
//! two cores, in one thread, without parsing. The ratio is meaningful only on such a machine. Our times are medians of
//! several rounds, from the parsed operations to the verdict.

mod memory;
mod million;
mod objects;
mod recorded;
mod runs;
mod timeouts;
mod transactions;

use std::time::{Duration, Instant};

/// Returns how long `work` takes, and its result.
fn timed<T>(work: impl FnOnce() -> T) -> (Duration, T) {
    let start = Instant::now();
    let made = work();
    (start.elapsed(), made)
}

/// The percentile `part`, in thousandths, of the values.
fn percentile<T: Copy + PartialOrd>(values: &mut [T], part: usize) -> T {
    values.sort_by(|a, b| a.partial_cmp(b).unwrap_or(std::cmp::Ordering::Equal));
    values[((values.len() * part).div_ceil(1000)).clamp(1, values.len()) - 1]
}

fn main() {
    let wanted: Vec<String> = std::env::args().skip(1).filter(|arg| !arg.starts_with('-')).collect();
    let on = |name: &str| wanted.is_empty() || wanted.iter().any(|word| name.contains(word.as_str()));
    if on("recorded") {
        recorded::report();
    }
    if on("million") {
        million::report();
    }
    if on("timeouts") {
        timeouts::report();
    }
    if on("transactions") {
        transactions::report();
    }
    if on("objects") {
        objects::report();
    }
    if on("runs") {
        runs::report();
    }
}
