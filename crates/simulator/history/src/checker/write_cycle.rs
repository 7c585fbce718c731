//! Finds write cycles (Adya's G0) among transactions on registers, whose version order is not recorded.
//!
//! The order of a transaction's own steps shows a part of that order. If it reads another transaction's value and then
//! writes the register, its version is the later one. If it reads such a value after its own last write, its version is
//! the earlier one. Only the last write of each transaction to a register counts as its version.

use std::collections::BTreeMap;

use super::Operation;
use super::anomaly::{Anomaly, anomaly_from_finding, name};
use crate::Value;
use crate::linearizability::models::Micro;
use crate::serializability::{self, AnomalyWitness, Dependency, Edge};

type Steps = Vec<Micro<Value, Value>>;

/// Given a reader, a register and the value that it read: the transaction that certainly wrote this value.
type Writer<'a> = &'a dyn Fn(usize, &Value, &Value) -> Option<usize>;

/// One transaction overwrote the value of another.
struct Overwrite<'a> {
    /// The earlier writer and the later one.
    writers: [usize; 2],
    key: &'a Value,
    values: [&'a Value; 2],
}

/// Returns a write cycle of committed transactions, if there is one.
pub(super) fn find(operations: &[Operation], steps: &[Steps], writer: Writer<'_>) -> Option<Anomaly> {
    let overwrites = overwrites(operations, steps, writer);
    let edge = |&Overwrite { writers: [from, to], key, values: [before, after] }: &Overwrite<'_>| Edge {
        from: name(from),
        to: name(to),
        places: [from, to],
        dependency: Dependency::Ww,
        object: key.to_string(),
        before: Some(before.to_string()),
        after: Some(after.to_string()),
    };
    let edges = cycle(operations.len(), &overwrites)?.into_iter().map(edge).collect();
    Some(anomaly_from_finding(AnomalyWitness { anomaly: serializability::Anomaly::G0, edges, is_shortest: false }))
}

fn overwrites<'a>(operations: &[Operation], steps: &'a [Steps], writer: Writer<'_>) -> Vec<Overwrite<'a>> {
    let committed = || {
        let transactions = steps.iter().enumerate().filter(|(place, _)| operations[*place].returned.is_some());
        transactions.flat_map(|(place, steps)| steps.iter().enumerate().map(move |(n, step)| (place, n, step)))
    };
    let mut last_writes: BTreeMap<(usize, &Value), (usize, &Value)> = BTreeMap::new();
    for (place, n, step) in committed() {
        if let Micro::Write(key, value) = step {
            last_writes.insert((place, key), (n, value));
        }
    }
    let of_read = |(reader, n, step): (usize, usize, &'a Micro<Value, Value>)| {
        let Micro::Read(key, read) = step else { return None };
        let &(written_at, own) = last_writes.get(&(reader, key))?;
        let other = writer(reader, key, read).filter(|&other| other != reader)?;
        let &(_, theirs) = last_writes.get(&(other, key))?;
        if written_at < n {
            return Some(Overwrite { writers: [reader, other], key, values: [own, read] });
        }
        (theirs == read).then_some(Overwrite { writers: [other, reader], key, values: [read, own] })
    };
    committed().filter_map(of_read).collect()
}

/// Removes transactions without predecessors for as long as there are any. Each one that remains has a predecessor that
/// remains too, so a walk backwards ends in a cycle.
fn cycle<'o, 'a>(transactions: usize, overwrites: &'o [Overwrite<'a>]) -> Option<Vec<&'o Overwrite<'a>>> {
    let (mut predecessors, mut successors) = (vec![0_usize; transactions], vec![Vec::new(); transactions]);
    for &Overwrite { writers: [from, to], .. } in overwrites {
        predecessors[to] += 1;
        successors[from].push(to);
    }
    let mut free: Vec<usize> = (0..transactions).filter(|&place| predecessors[place] == 0).collect();
    while let Some(place) = free.pop() {
        for &next in &successors[place] {
            predecessors[next] -= 1;
            free.extend((predecessors[next] == 0).then_some(next));
        }
    }
    let remaining = overwrites.iter().filter(|overwrite| predecessors[overwrite.writers[0]] > 0);
    let mut into: BTreeMap<usize, &Overwrite<'a>> = remaining.map(|it| (it.writers[1], it)).collect();
    let (mut at, mut walk) = (*into.keys().next()?, Vec::new());
    while let Some(overwrite) = into.remove(&at) {
        walk.push(overwrite);
        at = overwrite.writers[0];
    }
    let start = walk.iter().position(|overwrite| overwrite.writers[1] == at)?;
    Some(walk.drain(start..).rev().collect())
}
