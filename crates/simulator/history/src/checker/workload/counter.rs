//! Counters that need not be linearizable: Maelstrom's `g-counter` and `pn-counter`, and Jepsen's counter with bounds.

use super::{anomaly, answered, refuse};
use crate::ReadError;
use crate::checker::{Anomaly, Operation};

/// The name that a read gets which comes after all faults and additions.
pub(crate) const FINAL_READ: &str = "final-read";

/// Maximum number of separate ranges of possible sums. Additions of small numbers give only a few.
const MAX_RANGES: usize = 1 << 16;

/// A final read has all confirmed additions, and any of those without an answer.
pub(super) fn final_counter(first: i64, operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    let (mut confirmed, mut ranges) = (i128::from(first), vec![[0_i128; 2]]);
    for add in operations.iter().filter(|operation| &*operation.f == "add") {
        let amount = i128::from(add.input.number().ok_or_else(|| refuse(add, "a number"))?);
        if add.returned.is_some() {
            confirmed += amount;
            continue;
        }
        ranges.extend(ranges.clone().iter().map(|range| range.map(|end| end + amount)));
        ranges.sort();
        ranges.dedup_by(|next, kept| {
            let touches = next[0] <= kept[1] + 1;
            kept[1] = if touches { kept[1].max(next[1]) } else { kept[1] };
            touches
        });
        if ranges.len() > MAX_RANGES {
            let message =
                format!("the additions without an answer have more than {MAX_RANGES} sums; add small numbers");
            return Err(ReadError { line: add.line, column: None, message });
        }
    }
    for (place, read) in answered(operations, FINAL_READ) {
        let seen = read.output.number().ok_or_else(|| refuse(read, "a number"))?;
        let rest = i128::from(seen) - confirmed;
        if ranges.get(ranges.partition_point(|range| range[1] < rest)).is_none_or(|range| rest < range[0]) {
            let others = if ranges == [[0, 0]] { "" } else { ", and no additions without an answer make up the rest" };
            let sentence = format!("a final read returned {seen}; the confirmed sum is {confirmed}{others}");
            return Ok(vec![anomaly("wrong-sum", "an addition was lost, or counted twice", sentence, vec![place])]);
        }
    }
    Ok(Vec::new())
}

/// The sums of amounts up to each event of a history.
struct RunningSum(Vec<(u64, i128)>);

impl RunningSum {
    fn of(mut amounts: Vec<(u64, i128)>) -> Self {
        amounts.sort_unstable();
        let mut sum = 0;
        for (_, amount) in &mut amounts {
            sum += *amount;
            *amount = sum;
        }
        Self(amounts)
    }

    fn before(&self, event: u64) -> i128 {
        self.0[..self.0.partition_point(|&(at, _)| at < event)].last().map_or(0, |&(_, sum)| sum)
    }
}

/// A read includes each addition that was acknowledged before it began, and none that began after it ended.
pub(super) fn bounded_counter(first: i64, operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    // Increments and decrements.
    let (mut attempted, mut acknowledged) = ([Vec::new(), Vec::new()], [Vec::new(), Vec::new()]);
    for add in operations.iter().filter(|operation| &*operation.f == "add") {
        let amount = i128::from(add.input.number().ok_or_else(|| refuse(add, "a number"))?);
        attempted[usize::from(amount < 0)].push((add.invoked, amount));
        acknowledged[usize::from(amount < 0)].extend(add.returned.map(|returned| (returned, amount)));
    }
    let (attempted, acknowledged) = (attempted.map(RunningSum::of), acknowledged.map(RunningSum::of));
    for (place, read) in answered(operations, "read") {
        let seen = i128::from(read.output.number().ok_or_else(|| refuse(read, "a number"))?);
        let bound = |certain: &RunningSum, possible: &RunningSum| {
            i128::from(first) + certain.before(read.invoked) + possible.before(read.returned.unwrap_or(u64::MAX))
        };
        let (least, most) = (bound(&acknowledged[0], &attempted[1]), bound(&acknowledged[1], &attempted[0]));
        if !(least..=most).contains(&seen) {
            let sentence = format!("a read returned {seen}; the additions so far allow {least} to {most}");
            return Ok(vec![anomaly("out-of-bounds", "an addition was lost, or counted twice", sentence, vec![place])]);
        }
    }
    Ok(Vec::new())
}
