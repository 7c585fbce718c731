//! Registers and counters of a store whose copies may lag: a read may be old, but shows nothing that did not happen.

use std::collections::{BTreeMap, BTreeSet};

use super::{anomaly, answered};
use crate::Value;
use crate::checker::{Anomaly, Operation};

/// Whether some keys are counters and others are registers, or whether members leave.
pub(super) fn is_mixed(operations: &[Operation]) -> bool {
    let keys = |f: &str| {
        let of_function = operations.iter().filter(|operation| &*operation.f == f);
        of_function.map(|operation| &operation.key).collect::<BTreeSet<_>>()
    };
    keys("add").is_disjoint(&keys("write")) && operations.iter().all(|operation| operation.key.is_some())
}

/// A read of a register returns a value that was written before it ended, or a list of those. That of a counter is
/// within what the additions so far allow.
pub(super) fn eventual(first: &Value, operations: &[Operation]) -> Vec<Anomaly> {
    let mut written: BTreeMap<&Value, u64> = BTreeMap::new();
    let start = first.number().unwrap_or(0);
    // When each addition began, with the least and the greatest sum from then on.
    let mut sums = vec![(0, start, start)];
    for operation in operations {
        match (&*operation.f, &operation.input, sums[sums.len() - 1]) {
            ("write", value, _) => _ = written.entry(value).or_insert(operation.invoked),
            ("add", &Value::Int(amount), (_, least, most)) => {
                sums.push((operation.invoked, least.saturating_add(amount.min(0)), most.saturating_add(amount.max(0))));
            }
            _ => {}
        }
    }
    let is_possible = |read: &Operation| {
        let at = read.returned.unwrap_or(u64::MAX);
        let is_written = |value: &Value| value == first || written.get(value).is_some_and(|&since| since < at);
        let (_, least, most) = sums[sums.partition_point(|sum| sum.0 < at).saturating_sub(1)];
        match &read.output {
            value if is_written(value) => true,
            Value::List(values) => values.iter().all(is_written),
            Value::Int(sum) => written.is_empty() && (least..=most).contains(sum),
            _ => false,
        }
    };
    let unexpected = |(place, read): (usize, &Operation)| {
        let sentence = format!("a read returned {}, which nothing before it explains", read.output);
        anomaly("unexpected", "a value came from nowhere", sentence, vec![place])
    };
    answered(operations, "read").find(|(_, read)| !is_possible(read)).map(unexpected).into_iter().collect()
}
