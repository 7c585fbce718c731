//! A counter of which only the final reads must be right, as in Maelstrom's `g-counter` and `pn-counter`.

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
