//! Searches for an order of transactions when each read names its writer, but the order of the writes is not known.
//!
//! Reads give edges between transactions. For any two writers of a key there is a choice: the first, and all that read
//! from it, come before the second, or the other way round (the *polygraph* of Papadimitriou, 1979). A writer that has
//! read the key follows the one that it read from, so such writers form a chain that counts as one. For snapshot
//! isolation, each transaction has a start and a commit, and writers of one key must not overlap.
//!
//! Only those choices are made that the current order gets wrong, so transactions without conflicts cost no search.

mod graph;
mod search;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use crate::linearizability::Limits;
use graph::Graph;
use search::Search;

/// What a transaction did, with keys and transactions as numbers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Footprint {
    /// The keys that it read, each with the other transaction that wrote what it found, if one did.
    pub(crate) reads: Vec<(u32, Option<u32>)>,
    pub(crate) writes: Vec<u32>,
    /// Where its start and its commit probably are, compared with those of others.
    pub(crate) hint: [u64; 2],
}

/// Why there is no order.
#[derive(Debug, Default)]
pub(crate) struct Conflict {
    /// The transactions that show it.
    pub(crate) who: BTreeSet<usize>,
    /// Keys, each with two writers whose orders were both tried.
    pub(crate) choices: BTreeSet<(u32, [usize; 2])>,
}

/// The result of a search.
#[derive(Debug)]
pub(crate) enum Found {
    /// The transactions, in the order of their commits.
    Order(Vec<usize>),
    Conflict(Conflict),
    /// A limit was reached.
    Unknown,
}

/// Writers of one key of which each has read from the one before.
#[derive(Clone, Copy, Debug)]
struct Chain {
    key: u32,
    first: u32,
    last: u32,
    /// A node after the last writer and all of its readers.
    end: u32,
}

/// Nodes are the commits of transactions, then their starts if these are apart, then the ends of chains.
#[derive(Debug)]
struct Polygraph {
    transactions: u32,
    has_snapshots: bool,
    nodes: u32,
    edges: Vec<[u32; 2]>,
    /// In the order of their keys, without those that begin at the first value.
    chains: Vec<Chain>,
}

/// A read: the key, the writer, and the reader.
type Read = (u32, Option<u32>, u32);

impl Polygraph {
    const fn start(&self, transaction: u32) -> u32 {
        if self.has_snapshots { self.transactions + transaction } else { transaction }
    }

    /// The edges that put one chain before another. They may be the same.
    const fn edges_between(&self, before: &Chain, after: &Chain) -> [[u32; 2]; 2] {
        let of_readers = [before.end, after.first];
        [of_readers, if self.has_snapshots { [before.last, self.start(after.first)] } else { of_readers }]
    }

    fn new(transactions: &[Footprint], has_snapshots: bool) -> Result<Self, Conflict> {
        let count = transactions.len() as u32;
        let nodes = if has_snapshots { 2 * count } else { count };
        let mut graph = Self { transactions: count, has_snapshots, nodes, edges: Vec::new(), chains: Vec::new() };
        graph.edges.extend((count..nodes).map(|start| [start, start - count]));
        let (mut reads, mut writes) = (Vec::<Read>::new(), Vec::new());
        for (place, footprint) in (0..).zip(transactions) {
            reads.extend(footprint.reads.iter().map(|&(key, writer)| (key, writer, place)));
            writes.extend(footprint.writes.iter().map(|&key| (key, place)));
        }
        reads.sort_unstable();
        reads.dedup();
        writes.sort_unstable();
        writes.dedup();
        for writes in writes.chunk_by(|a, b| a.0 == b.0) {
            let key = writes[0].0;
            let of_key = reads.partition_point(|read| read.0 < key)..reads.partition_point(|read| read.0 <= key);
            graph.add_key(key, &writes.iter().map(|write| write.1).collect::<Vec<_>>(), &reads[of_key])?;
        }
        Ok(graph)
    }

    fn add_key(&mut self, key: u32, writers: &[u32], reads: &[Read]) -> Result<(), Conflict> {
        let mut is_blind = vec![true; writers.len()];
        for &(_, writer, reader) in reads {
            self.edges.extend(writer.map(|writer| [writer, self.start(reader)]));
            if let Ok(place) = writers.binary_search(&reader) {
                is_blind[place] = false;
            }
        }
        let (last, end) = self.follow(None, writers, reads)?;
        for (&first, _) in writers.iter().zip(is_blind).filter(|(_, is_blind)| *is_blind) {
            self.edges.extend(end.map(|end| [end, first]));
            self.edges.extend(last.map(|last| [last, self.start(first)]));
            let (last, end) = self.follow(Some(first), writers, reads)?;
            self.chains.push(Chain { key, first, last: last.unwrap_or(first), end: end.unwrap_or(first) });
        }
        Ok(())
    }

    /// Adds the edges within the chain that begins with this writer. Returns its last writer and its end.
    fn follow(
        &mut self,
        mut last: Option<u32>,
        writers: &[u32],
        reads: &[Read],
    ) -> Result<(Option<u32>, Option<u32>), Conflict> {
        // A chain that is longer runs in a circle, which its edges show.
        for _ in 0..=writers.len() {
            let of_last = reads.partition_point(|read| read.1 < last)..reads.partition_point(|read| read.1 <= last);
            let readers = reads[of_last].iter().map(|read| read.2);
            let mut next = readers.clone().filter(|reader| writers.binary_search(reader).is_ok());
            let target = match (next.next(), next.next()) {
                (Some(one), Some(other)) => {
                    return Err(Conflict { who: [one as usize, other as usize].into(), ..Conflict::default() });
                }
                (Some(next), None) => next,
                (None, _) if readers.len() == 0 => break,
                (None, _) => self.nodes,
            };
            for reader in readers.filter(|&reader| reader != target) {
                self.edges.push([self.start(reader), target]);
            }
            if target == self.nodes {
                self.nodes += 1;
                return Ok((last, Some(target)));
            }
            last = Some(target);
        }
        Ok((last, last))
    }

    /// The transaction whose start or commit a node is.
    fn transaction(&self, node: u32) -> Option<usize> {
        (node < self.start(self.transactions)).then(|| (node % self.transactions) as usize)
    }
}

/// Searches for an order in which the first of each pair in `earlier` commits before the second starts. Returns the
/// number of steps, too.
pub(crate) fn search(
    transactions: &[Footprint],
    has_snapshots: bool,
    earlier: &[[usize; 2]],
    limits: Limits<'_>,
) -> (Found, u64) {
    let mut polygraph = match Polygraph::new(transactions, has_snapshots) {
        Ok(polygraph) => polygraph,
        Err(conflict) => return (Found::Conflict(conflict), 0),
    };
    for &[before, after] in earlier {
        polygraph.edges.push([before as u32, polygraph.start(after as u32)]);
    }
    let hint = |node: u32| {
        let of_transaction = |place: usize| transactions[place].hint[usize::from(node < polygraph.transactions)];
        polygraph.transaction(node).map_or(0, of_transaction)
    };
    match Graph::new(polygraph.nodes, &polygraph.edges, hint) {
        Ok(graph) => Search::new(&polygraph, graph).run(limits),
        Err(cycle) => {
            let who = cycle.into_iter().filter_map(|node| polygraph.transaction(node)).collect();
            (Found::Conflict(Conflict { who, ..Conflict::default() }), polygraph.edges.len() as u64)
        }
    }
}
