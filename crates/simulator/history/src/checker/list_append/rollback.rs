//! Checks the order of lists at read uncommitted, where a rollback may take elements out of a list.
//!
//! Only the elements of committed transactions then have a version order. But every element is appended once, so all
//! elements of a list still have one order, that of their appends, and no read may contradict it.

use std::collections::{BTreeMap, BTreeSet};

use super::{ListAppendResult, LocalAnomaly, MicroOp, check_lists, micro, micros};
use crate::checker::anomaly::{Anomaly, name};
use crate::checker::{Level, Operation};
use crate::linearizability::Interner;
use crate::{ReadError, Value};

/// The key of a list, and an element.
type Element<'a> = (&'a Value, &'a Value);

/// Replaces the anomalies of order in `result` with those that no rollback explains.
pub(super) fn allow_rollbacks(
    operations: &[Operation],
    earlier: &[[usize; 2]],
    result: &mut ListAppendResult,
) -> Result<(), ReadError> {
    let is_about_order =
        |anomaly: &Anomaly| ["G0", "G0-realtime", LocalAnomaly::IncompatibleOrder.name()].contains(&anomaly.name);
    let dirty = dirty_elements(operations)?;
    let cleaned = without_elements(operations, &dirty);
    let committed = check_lists(&cleaned, earlier)?;
    result.anomalies.retain(|anomaly| !is_about_order(anomaly));
    result.anomalies.extend(committed.anomalies.into_iter().filter(is_about_order));
    result.is_whole = committed.is_whole;
    if !result.anomalies.iter().any(|anomaly| Level::ReadUncommitted.forbids(anomaly.name)) {
        result.anomalies.extend(AppendOrder::new(operations, &cleaned)?.contradiction());
    }
    Ok(())
}

/// The elements of transactions that failed or have an unknown outcome.
fn dirty_elements(operations: &[Operation]) -> Result<BTreeSet<Element<'_>>, ReadError> {
    let mut dirty = BTreeSet::new();
    for operation in operations.iter().filter(|operation| operation.returned.is_none()) {
        for micro in micros(operation)? {
            if let MicroOp::Append(key, element) = micro {
                dirty.insert((key, element));
            }
        }
    }
    Ok(dirty)
}

/// Takes these elements out of all reads.
fn without_elements(operations: &[Operation], elements: &BTreeSet<Element<'_>>) -> Vec<Operation> {
    let mut operations = operations.to_vec();
    for operation in &mut operations {
        let Value::List(steps) = &mut operation.output else { continue };
        for step in steps.iter_mut().filter(|step| matches!(micro(step, true), Some(MicroOp::Read(..)))) {
            let Value::List(parts) = step else { continue };
            if let [_, key, Value::List(list)] = parts.as_mut_slice() {
                list.retain(|element| !elements.contains(&(key, element)));
            }
        }
    }
    operations
}

/// How a transaction shows that one element was appended before another.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Evidence {
    /// It appended both in this order.
    Appended,
    /// The read in this step contains both in this order.
    Read(usize),
    /// A read contains the first but not the second, which is committed and so cannot have been rolled back.
    ReadWithout,
}

/// Two elements, by their numbers, of which `from` was appended before `to`.
#[derive(Clone, Copy)]
struct Edge {
    from: usize,
    to: usize,
    who: usize,
    evidence: Evidence,
}

/// What the history shows about the order of appends. It has at most one edge per element of a read, and per append.
struct AppendOrder<'a> {
    elements: Interner<Element<'a>>,
    /// The edges from each element.
    edges: Vec<Vec<Edge>>,
}

impl<'a> AppendOrder<'a> {
    /// `cleaned` has the same operations with only committed elements in their reads, which must agree on one order.
    fn new(operations: &'a [Operation], cleaned: &'a [Operation]) -> Result<Self, ReadError> {
        let cleaned: Vec<Vec<MicroOp<'a>>> = cleaned.iter().map(micros).collect::<Result<_, _>>()?;
        let mut committed: BTreeMap<&Value, &[Value]> = BTreeMap::new();
        for micro in cleaned.iter().flatten() {
            if let MicroOp::Read(key, Some(list)) = *micro {
                let longest = committed.entry(key).or_default();
                *longest = std::cmp::max_by_key(*longest, list, |list| list.len());
            }
        }
        let mut order = Self { elements: Interner::with_capacity(0), edges: Vec::new() };
        for (who, operation) in operations.iter().enumerate() {
            let mut last_appended = BTreeMap::new();
            for (step, pair) in micros(operation)?.iter().zip(&cleaned[who]).enumerate() {
                match pair {
                    (&MicroOp::Append(key, element), _) => {
                        if let Some(before) = last_appended.insert(key, element) {
                            order.add(key, [before, element], who, Evidence::Appended);
                        }
                    }
                    (&MicroOp::Read(key, Some(list)), MicroOp::Read(_, Some(prefix))) => {
                        for pair in list.windows(2) {
                            order.add(key, [&pair[0], &pair[1]], who, Evidence::Read(step));
                        }
                        if let (Some(last), Some(missing)) = (list.last(), committed[key].get(prefix.len())) {
                            order.add(key, [last, missing], who, Evidence::ReadWithout);
                        }
                    }
                    (MicroOp::Read(..), _) => {}
                }
            }
        }
        Ok(order)
    }

    fn add(&mut self, key: &'a Value, pair: [&'a Value; 2], who: usize, evidence: Evidence) {
        let [from, to] = pair.map(|element| self.elements.intern((key, element)) as usize);
        self.edges.resize_with(self.edges.len().max(from.max(to) + 1), Vec::new);
        let edge = Edge { from, to, who, evidence };
        // Most reads repeat earlier ones. A later read is usually longer, and so explains more of a cycle at once.
        match self.edges[from].last_mut() {
            Some(known) if known.to == to && evidence == Evidence::ReadWithout => {}
            Some(known) if known.to == to => *known = edge,
            _ => self.edges[from].push(edge),
        }
    }

    /// Finds a cycle by a depth-first search that follows each edge once.
    fn cycle(&self) -> Option<Vec<Edge>> {
        let mut unfollowed: Vec<_> = self.edges.iter().map(|edges| edges.iter()).collect();
        let mut is_on_path = vec![false; self.edges.len()];
        let mut path: Vec<Edge> = Vec::new();
        for root in 0..self.edges.len() {
            loop {
                let at = path.last().map_or(root, |edge| edge.to);
                let next = unfollowed[at].next();
                is_on_path[at] = next.is_some();
                if let Some(&edge) = next {
                    path.push(edge);
                    if is_on_path[edge.to] {
                        return Some(path.into_iter().skip_while(|earlier| earlier.from != edge.to).collect());
                    }
                } else if path.pop().is_none() {
                    break;
                }
            }
        }
        None
    }

    /// The anomaly, if no order of the appends agrees with all edges.
    fn contradiction(&self) -> Option<Anomaly> {
        let cycle = self.cycle()?;
        let (mut sentences, mut who) = (Vec::new(), BTreeSet::new());
        for run in cycle.chunk_by(|one, next| (one.who, one.evidence) == (next.who, next.evidence)) {
            let [(key, first), (_, second)] =
                [run[0].from, run[run.len() - 1].to].map(|n| *self.elements.get(n as u32));
            let transaction = name(run[0].who);
            who.insert(run[0].who);
            sentences.push(match run[0].evidence {
                Evidence::Appended => format!("{transaction} appended {first} to {key} before {second}"),
                Evidence::Read(_) => format!("{transaction} read {first} before {second} in {key}"),
                Evidence::ReadWithout => format!("{transaction} read {first} in {key} without the committed {second}"),
            });
        }
        let kind = LocalAnomaly::IncompatibleOrder;
        let who = who.into_iter().collect();
        Some(Anomaly { name: kind.name(), about: kind.about(), sentences, edges: Vec::new(), who })
    }
}
