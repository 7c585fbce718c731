//! The direct serialization graph.

use std::collections::BTreeMap;
use std::fmt::Display;

use super::{Anomaly, AnomalyWitness, Dependency, Edge, Transaction, TxnStatus, VersionOrder};

/// No version: the initial one, or none at all.
const NONE: u32 = u32::MAX;

/// Maximum number of edges to versions in an unknown order; the others are left out. Each such edge is certain, so
/// without some of them anomalies may be missed, but none is reported wrongly. [`Graph::is_whole`] tells whether edges
/// were left out.
const MAX_UNORDERED_EDGES: usize = 4_000_000;

/// An edge, with transactions and versions as indices.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) from: u32,
    pub(super) to: u32,
    pub(super) kind: Dependency,
    /// The version that `from` wrote or read, and the version that `to` wrote.
    before: u32,
    after: u32,
}

/// A version that was written.
struct Written<'a, V> {
    object: u32,
    version: &'a V,
    by: u32,
    /// Whether it is the last version of the object by its writer.
    is_final: bool,
    /// The next version by another transaction.
    next: u32,
}

/// A read, with the transaction, the object and the version as indices.
struct Read {
    by: u32,
    object: u32,
    version: u32,
}

/// The graph. Its edges are sorted by the transaction where they begin.
pub(super) struct Graph<'a, K, V> {
    transactions: &'a [Transaction<K, V>],
    objects: Vec<&'a K>,
    /// Sorted by object and version.
    versions: Vec<Written<'a, V>>,
    reads: Vec<Read>,
    is_committed: Vec<bool>,
    links: Vec<Link>,
    /// For each transaction, the index of its first edge; at the end, the number of edges.
    starts: Vec<u32>,
    /// Number of edges that were left out because there were too many.
    left_out: usize,
}

fn number(place: usize) -> u32 {
    u32::try_from(place).unwrap_or(NONE)
}

impl<'a, K: Ord, V: Ord> Graph<'a, K, V> {
    pub(super) fn new(
        transactions: &'a [Transaction<K, V>],
        orders: &'a BTreeMap<K, VersionOrder<V>>,
        earlier: &[[usize; 2]],
    ) -> Self {
        let touched = transactions.iter().flat_map(|transaction| {
            let read = transaction.reads.iter().map(|(object, _)| object);
            read.chain(transaction.writes.iter().map(|(object, _)| object))
        });
        let mut objects: Vec<&K> = touched.chain(orders.keys()).collect();
        objects.sort_unstable();
        objects.dedup();
        let mut graph = Self {
            transactions,
            objects,
            versions: Vec::new(),
            reads: Vec::new(),
            is_committed: transactions.iter().map(|transaction| transaction.status == TxnStatus::Committed).collect(),
            links: Vec::new(),
            starts: Vec::new(),
            left_out: 0,
        };
        graph.number_versions();
        graph.number_reads();
        let orders: Vec<(u32, [Vec<u32>; 2])> =
            orders.iter().map(|(object, order)| graph.number_order(object, order)).collect();
        graph.commit_observed(&orders);
        graph.link(&orders, earlier);
        graph
    }

    fn object(&self, object: &K) -> u32 {
        self.objects.binary_search(&object).map_or(NONE, number)
    }

    fn version(&self, object: u32, version: &V) -> Option<u32> {
        let found = self.versions.binary_search_by(|known| (known.object, known.version).cmp(&(object, version)));
        found.ok().map(number)
    }

    fn number_versions(&mut self) {
        let mut versions = Vec::new();
        for (by, transaction) in self.transactions.iter().enumerate() {
            for (object, version) in &transaction.writes {
                versions.push(Written {
                    object: self.object(object),
                    version,
                    by: number(by),
                    is_final: false,
                    next: NONE,
                });
            }
        }
        // Finds the last version of each object that each transaction wrote.
        let mut last: Vec<(u32, u32, usize)> =
            versions.iter().enumerate().map(|(place, written)| (written.by, written.object, place)).collect();
        last.sort_unstable();
        for (n, &(by, object, place)) in last.iter().enumerate() {
            versions[place].is_final = last.get(n + 1).is_none_or(|next| (next.0, next.1) != (by, object));
        }
        versions.sort_by(|a, b| (a.object, a.version).cmp(&(b.object, b.version)));
        self.versions = versions;
    }

    /// Collects the reads of versions by other transactions. Reads of versions that no transaction wrote are ignored.
    fn number_reads(&mut self) {
        for (by, transaction) in self.transactions.iter().enumerate() {
            for (object, version) in &transaction.reads {
                let object = self.object(object);
                let version = match version {
                    None => Some(NONE),
                    Some(version) => self.version(object, version),
                };
                let by = number(by);
                let is_own = |version: u32| self.written(version).is_some_and(|written| written.by == by);
                if let Some(version) = version.filter(|&version| !is_own(version)) {
                    self.reads.push(Read { by, object, version });
                }
            }
        }
    }

    fn written(&self, version: u32) -> Option<&Written<'a, V>> {
        self.versions.get(version as usize)
    }

    fn number_order(&self, object: &K, order: &VersionOrder<V>) -> (u32, [Vec<u32>; 2]) {
        let object = self.object(object);
        let all = |versions: &[V]| versions.iter().filter_map(|version| self.version(object, version)).collect();
        (object, [all(&order.known), all(&order.later)])
    }

    /// Marks transactions with an unknown outcome as committed if their writes were observed. Then those whose writes
    /// they read have committed, too.
    fn commit_observed(&mut self, orders: &[(u32, [Vec<u32>; 2])]) {
        let status = |by: u32| self.transactions[by as usize].status;
        let known = orders.iter().flat_map(|(_, [known, _])| known).map(|&version| self.versions[version as usize].by);
        let mut seen: Vec<u32> = known.filter(|&by| status(by) == TxnStatus::Unknown).collect();
        let mut read_by: Vec<(u32, u32)> = Vec::new();
        for read in &self.reads {
            let Some(&Written { by, .. }) = self.written(read.version) else { continue };
            match (status(read.by), status(by)) {
                (TxnStatus::Committed, TxnStatus::Unknown) => seen.push(by),
                (TxnStatus::Unknown, TxnStatus::Unknown) => read_by.push((read.by, by)),
                _ => {}
            }
        }
        read_by.sort_unstable();
        while let Some(by) = seen.pop() {
            if !std::mem::replace(&mut self.is_committed[by as usize], true) {
                let from = read_by.partition_point(|&(reader, _)| reader < by);
                seen.extend(read_by[from..].iter().take_while(|&&(reader, _)| reader == by).map(|&(_, by)| by));
            }
        }
    }

    fn is_committed(&self, version: u32) -> bool {
        self.is_committed[self.versions[version as usize].by as usize]
    }

    fn link(&mut self, orders: &[(u32, [Vec<u32>; 2])], earlier: &[[usize; 2]]) {
        let mut first = vec![NONE; self.objects.len()];
        let mut loose: Vec<&[u32]> = vec![&[]; self.objects.len()];
        let are_committed = |pair: &&[usize; 2]| pair.iter().all(|&place| self.is_committed[place]);
        let in_time = earlier.iter().filter(are_committed).map(|&[from, to]| Link {
            from: number(from),
            to: number(to),
            kind: Dependency::Rt,
            before: NONE,
            after: NONE,
        });
        let mut links: Vec<Link> = in_time.collect();
        for (object, [known, later]) in orders {
            let order: Vec<u32> = known.iter().copied().filter(|&version| self.is_committed(version)).collect();
            first[*object as usize] = order.first().copied().unwrap_or(NONE);
            loose[*object as usize] = later;
            for pair in order.windows(2).rev() {
                let [this, next] = [pair[0], pair[1]].map(|version| version as usize);
                let is_same = self.versions[this].by == self.versions[next].by;
                self.versions[this].next = if is_same { self.versions[next].next } else { pair[1] };
                if !is_same {
                    links.push(self.write_dependency(pair[0], pair[1]));
                }
            }
            for &late in order.last().into_iter().flat_map(|_| later) {
                let last = order[order.len() - 1];
                if self.is_committed(late) && self.versions[last as usize].by != self.versions[late as usize].by {
                    links.push(self.write_dependency(last, late));
                }
            }
        }
        self.left_out = self.link_reads(&first, &loose, &mut links);
        links.sort_by_key(|link: &Link| link.from);
        let counted = self.transactions.len();
        self.starts = Vec::with_capacity(counted + 1);
        let mut place = 0;
        for node in 0..=counted {
            while links.get(place).is_some_and(|link| (link.from as usize) < node) {
                place += 1;
            }
            self.starts.push(number(place));
        }
        self.links = links;
    }

    fn write_dependency(&self, before: u32, after: u32) -> Link {
        let [from, to] = [before, after].map(|version| self.versions[version as usize].by);
        Link { from, to, kind: Dependency::Ww, before, after }
    }

    /// Adds the edges of reads. Returns how many were left out because there were too many.
    fn link_reads(&self, first: &[u32], loose: &[&[u32]], links: &mut Vec<Link>) -> usize {
        let (mut left, mut left_out) = (MAX_UNORDERED_EDGES, 0);
        for &Read { by, object, version } in &self.reads {
            if !self.is_committed[by as usize] || version != NONE && !self.is_committed(version) {
                continue;
            }
            let next = match self.written(version) {
                Some(written) => {
                    links.push(Link { from: written.by, to: by, kind: Dependency::Wr, before: version, after: NONE });
                    written.next
                }
                None => first[object as usize],
            };
            let missed = |after: u32| {
                let to = self.versions[after as usize].by;
                (to != by).then_some(Link { from: by, to, kind: Dependency::Rw, before: version, after })
            };
            if next != NONE {
                links.extend(missed(next));
                continue;
            }
            let later = loose[object as usize].iter().filter(|&&late| late != version && self.is_committed(late));
            let before = links.len();
            let mut missing = later.filter_map(|&late| missed(late));
            links.extend(missing.by_ref().take(left));
            left -= links.len() - before;
            left_out += missing.count();
        }
        left_out
    }

    /// Whether no edge was left out.
    pub(super) fn is_whole(&self) -> bool {
        self.left_out == 0
    }

    pub(super) fn edges(&self) -> &[Link] {
        &self.links
    }

    pub(super) fn nodes(&self) -> u32 {
        number(self.transactions.len())
    }

    /// The indices of the edges that begin at this node.
    pub(super) fn from(&self, node: u32) -> std::ops::Range<usize> {
        self.starts[node as usize] as usize..self.starts[node as usize + 1] as usize
    }
}

impl<K: Ord + Display, V: Ord + Display> Graph<'_, K, V> {
    /// The edge as text.
    pub(super) fn edge_text(&self, link: Link) -> Edge {
        let named = |node: u32| self.transactions[node as usize].name.clone();
        let known = [link.before, link.after].map(|version| self.written(version));
        let object = known.iter().flatten().next().map_or(NONE, |written| written.object);
        let [before, after] = known.map(|version| version.map(|written| written.version.to_string()));
        Edge {
            from: named(link.from),
            to: named(link.to),
            places: [link.from as usize, link.to as usize],
            dependency: link.kind,
            object: self.objects.get(object as usize).map(ToString::to_string).unwrap_or_default(),
            before,
            after,
        }
    }

    fn find_invalid_read(
        &self,
        anomaly: Anomaly,
        is_wrong: impl Fn(&Written<'_, V>) -> bool,
    ) -> Option<AnomalyWitness> {
        let mut committed = self.reads.iter().filter(|read| self.is_committed[read.by as usize]);
        let (read, by) = committed.find_map(|read| {
            let written = self.written(read.version).filter(|written| is_wrong(written))?;
            Some((read, written.by))
        })?;
        let link = Link { from: by, to: read.by, kind: Dependency::Wr, before: read.version, after: NONE };
        Some(AnomalyWitness { anomaly, edges: vec![self.edge_text(link)], is_shortest: true })
    }

    /// Finds a committed transaction that read a version of an aborted one.
    pub(super) fn aborted_read(&self) -> Option<AnomalyWitness> {
        self.find_invalid_read(Anomaly::G1a, |written| {
            self.transactions[written.by as usize].status == TxnStatus::Aborted
        })
    }

    /// Finds a committed transaction that read a version which its writer later overwrote.
    pub(super) fn intermediate_read(&self) -> Option<AnomalyWitness> {
        self.find_invalid_read(Anomaly::G1b, |written| !written.is_final && self.is_committed[written.by as usize])
    }
}
