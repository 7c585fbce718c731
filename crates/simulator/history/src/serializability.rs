//! Checks whether transactions are serializable, by looking for cycles in their dependencies.
//!
//! Adya ("Weak Consistency: A Generalized Theory and Optimistic Implementations for Distributed Transactions", 1999,
//! chapters 3 and 4; Adya, Liskov and O'Neil, "Generalized Isolation Level Definitions", 2000) describes what happened
//! independently of the implementation: which version of which object each transaction read and wrote, which
//! transactions committed, and for each object the *version order* of its committed versions. The *direct serialization
//! graph* of the committed transactions has an edge from `T1` to `T2`, which means that `T1` must come before `T2`, if
//!
//! - `T2` wrote the version that follows one of `T1`: a write dependency (**ww**);
//! - `T2` read a version of `T1`: a read dependency (**wr**);
//! - `T1` read a version, and `T2` wrote the one that follows it: an anti-dependency (**rw**).
//!
//! In addition, reads must be valid. Reading a version of an aborted transaction is an *aborted read* (G1a). Reading a
//! version that its own writer overwrote is an *intermediate read* (G1b). If there is neither, the transactions are
//! serializable in this version order if and only if the graph has no cycle. The kind of cycle shows which isolation
//! level is violated: see [`Anomaly`].
//!
//! Strongly connected components (Tarjan, "Depth-first search and linear graph algorithms", 1972) show in linear time
//! whether there is a cycle. Then a breadth-first search within a component looks for the shortest cycle of each class,
//! over the edges that the class allows. This could take long in large components, so it ends after
//! [`MAX_EDGES_SEARCHED`] steps. The cycle that is reported then is real, but may not be the shortest, or may belong to
//! a weaker class.
//!
//! Predicates (Adya's G2 on them) are not checked. The order of real time is, if the caller gives it.

mod anomaly;
mod cycle;
mod graph;
mod tarjan;

use std::collections::BTreeMap;
use std::fmt::Display;

pub use anomaly::{Anomaly, AnomalyWitness, Dependency, Edge};
use cycle::Search;
use graph::Graph;

/// The outcome of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TxnStatus {
    /// It took effect.
    Committed,
    /// It did not take effect.
    Aborted,
    /// The outcome is unknown. The transaction has committed if a committed transaction read one of its versions, or if
    /// one of them has a place in a version order. Otherwise nothing is concluded from it.
    Unknown,
}

/// A transaction, with the versions `V` of objects `K` that it read and wrote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction<K, V> {
    /// Its name in messages.
    pub name: String,
    /// Its outcome.
    pub status: TxnStatus,
    /// What it read; `None` is the initial version. Reads of its own writes are ignored.
    pub reads: Vec<(K, Option<V>)>,
    /// What it wrote, in order. Of several versions of one object, the last is the final one. No two transactions write
    /// the same version of an object.
    pub writes: Vec<(K, V)>,
}

/// The version order of an object.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct VersionOrder<V> {
    /// Versions in their order; those of one transaction are in the order in which it wrote them. Versions of aborted
    /// transactions are ignored.
    pub known: Vec<V>,
    /// Versions that follow them, in an unknown order.
    pub later: Vec<V>,
}

impl<V> Default for VersionOrder<V> {
    fn default() -> Self {
        Self { known: Vec::new(), later: Vec::new() }
    }
}

/// Maximum number of edges that the search for the shortest cycles visits before it returns the best cycles found.
pub const MAX_EDGES_SEARCHED: u64 = 10_000_000;

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Analysis {
    /// The anomalies, the most specific first; for each class of cycles, the shortest.
    pub findings: Vec<AnomalyWitness>,
    /// Whether all dependencies were checked. Only then do no findings mean that the transactions are serializable;
    /// otherwise it is unknown.
    pub is_whole: bool,
}

/// Checks transactions, given the version orders of the objects that they wrote.
#[must_use]
pub fn check<K, V>(transactions: &[Transaction<K, V>], orders: &BTreeMap<K, VersionOrder<V>>) -> Analysis
where
    K: Ord + Display,
    V: Ord + Display,
{
    check_in_time(transactions, orders, &[])
}

/// As [`check`], but no transaction may come before one of `earlier` that had ended when it began: pairs of both, by
/// their indices.
#[must_use]
pub fn check_in_time<K, V>(
    transactions: &[Transaction<K, V>],
    orders: &BTreeMap<K, VersionOrder<V>>,
    earlier: &[[usize; 2]],
) -> Analysis
where
    K: Ord + Display,
    V: Ord + Display,
{
    let graph = Graph::new(transactions, orders, earlier);
    let mut findings: Vec<AnomalyWitness> = [graph.aborted_read(), graph.intermediate_read()]
        .into_iter()
        .flatten()
        .chain(Search::new(&graph).cycles())
        .collect();
    findings.sort_by_key(|finding| finding.anomaly);
    Analysis { findings, is_whole: graph.is_whole() }
}

#[cfg(test)]
mod tests;
