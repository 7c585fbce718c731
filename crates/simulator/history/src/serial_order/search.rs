//! Makes the choices of a polygraph, and learns from each cycle which of them do not go together (conflict-driven
//! clause learning: Marques-Silva and Sakallah, 1999).
//!
//! A *choice* is a pair of chains. A *literal* is one of its two orders: twice its number, plus one if the second chain
//! comes first. A *clause* has literals of which at least one must hold.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use super::graph::{CERTAIN, Cycle, Graph};
use super::{Conflict, Found, Polygraph};
use crate::linearizability::{Interner, Limits};

/// How a choice was made.
#[derive(Clone, Copy, Debug)]
struct Made {
    literal: u32,
    /// Number of guesses up to it.
    level: usize,
    /// The clause that left no other way; `None` for a guess.
    reason: Option<usize>,
}

#[derive(Debug, Default)]
struct Clause {
    /// The first two are watched.
    literals: Vec<u32>,
    /// What it follows from: other clauses, or the nodes of a cycle.
    parents: Vec<usize>,
    nodes: Vec<u32>,
}

pub(super) struct Search<'a> {
    polygraph: &'a Polygraph,
    graph: Graph,
    choices: Interner<[u32; 2]>,
    made: Vec<Option<Made>>,
    clauses: Vec<Clause>,
    /// For each literal, the clauses to look at when it becomes false.
    watchers: Vec<Vec<usize>>,
    /// The literals that hold, and how many of them have their edges.
    trail: Vec<u32>,
    applied: usize,
    /// For each guess, the lengths of the trail and of the graph's edges before it.
    guesses: Vec<[usize; 2]>,
    /// The chains of each key that has several, in their latest order.
    keys: Vec<Vec<u32>>,
    /// For each node, those keys whose order it is part of.
    keys_of: Vec<Vec<u32>>,
    /// The keys with nodes that have moved.
    unchecked: BTreeSet<u32>,
    /// Pairs of chains that overlapped, the earliest last.
    overlaps: Vec<[u32; 2]>,
    bytes: usize,
}

impl<'a> Search<'a> {
    pub(super) fn new(polygraph: &'a Polygraph, graph: Graph) -> Self {
        let all: Vec<u32> = (0..polygraph.chains.len() as u32).collect();
        let of_keys = all.chunk_by(|&a, &b| polygraph.chains[a as usize].key == polygraph.chains[b as usize].key);
        let keys: Vec<Vec<u32>> = of_keys.filter(|chains| chains.len() > 1).map(<[u32]>::to_vec).collect();
        let mut keys_of = vec![Vec::new(); polygraph.nodes as usize];
        for (key, chains) in (0..).zip(&keys) {
            for chain in chains.iter().map(|&chain| &polygraph.chains[chain as usize]) {
                for &node in polygraph.edges_between(chain, chain).as_flattened() {
                    let keys: &mut Vec<u32> = &mut keys_of[node as usize];
                    keys.extend(Some(key).filter(|key| keys.last() != Some(key)));
                }
            }
        }
        let (made, clauses, watchers, trail, guesses, overlaps) = Default::default();
        let (choices, unchecked) = (Interner::with_capacity(0), (0..keys.len() as u32).collect());
        let (applied, bytes) = (0, 0);
        Self {
            polygraph,
            graph,
            choices,
            made,
            clauses,
            watchers,
            trail,
            applied,
            guesses,
            keys,
            keys_of,
            unchecked,
            overlaps,
            bytes,
        }
    }

    pub(super) fn run(mut self, limits: Limits<'_>) -> (Found, u64) {
        let found = loop {
            let is_stopped = limits.stop.is_some_and(|stop| stop.load(Ordering::Relaxed));
            if is_stopped || self.graph.steps > limits.steps || self.bytes > limits.bytes {
                break Found::Unknown;
            }
            match self.apply_next() {
                Ok(true) => {}
                Ok(false) => match self.next_overlap() {
                    Some(pair) => self.guess(pair),
                    None => {
                        let mut order: Vec<usize> = (0..self.polygraph.transactions as usize).collect();
                        order.sort_unstable_by_key(|&place| self.graph.position(place as u32));
                        break Found::Order(order);
                    }
                },
                Err(broken) if self.guesses.is_empty() => break Found::Conflict(self.conflict(broken)),
                Err(broken) => self.learn(broken),
            }
        };
        (found, self.graph.steps)
    }

    fn edges(&self, pair: [u32; 2]) -> [[u32; 2]; 2] {
        let [before, after] = pair.map(|chain| &self.polygraph.chains[chain as usize]);
        self.polygraph.edges_between(before, after)
    }

    fn position(&self, chain: u32) -> u32 {
        self.graph.position(self.polygraph.chains[chain as usize].first)
    }

    fn overlap(&self, pair: [u32; 2]) -> bool {
        self.edges(pair).iter().any(|&[from, to]| self.graph.position(from) > self.graph.position(to))
    }

    /// Two chains of which the second begins before the first is over. Without any, the order explains all reads.
    fn next_overlap(&mut self) -> Option<[u32; 2]> {
        loop {
            while let Some(&(mut pair)) = self.overlaps.last() {
                pair.sort_unstable_by_key(|&chain| self.position(chain));
                if self.overlap(pair) {
                    return Some(pair);
                }
                self.overlaps.pop();
            }
            if self.unchecked.is_empty() {
                return None;
            }
            let mut overlaps = Vec::new();
            for key in std::mem::take(&mut self.unchecked) {
                let mut chains = std::mem::take(&mut self.keys[key as usize]);
                chains.sort_by_key(|&chain| self.position(chain));
                overlaps.extend(chains.windows(2).map(|pair| [pair[0], pair[1]]).filter(|&pair| self.overlap(pair)));
                self.graph.steps += chains.len() as u64;
                self.keys[key as usize] = chains;
            }
            overlaps.sort_unstable_by_key(|pair| std::cmp::Reverse((self.position(pair[1]), *pair)));
            self.overlaps = overlaps;
        }
    }

    fn guess(&mut self, [before, after]: [u32; 2]) {
        let choice = self.choices.intern([before.min(after), before.max(after)]);
        if choice as usize == self.made.len() {
            self.made.push(None);
            self.watchers.extend([Vec::new(), Vec::new()]);
            self.bytes += size_of::<[Made; 4]>();
        }
        self.guesses.push([self.trail.len(), self.graph.mark()]);
        self.make(2 * choice + u32::from(before > after), None);
    }

    fn make(&mut self, literal: u32, reason: Option<usize>) {
        self.made[literal as usize / 2] = Some(Made { literal, level: self.guesses.len(), reason });
        self.trail.push(literal);
    }

    fn made(&self, literal: u32) -> Option<Made> {
        self.made[literal as usize / 2]
    }

    fn holds(&self, literal: u32) -> Option<bool> {
        self.made(literal).map(|made| made.literal == literal)
    }

    /// The chains of a literal, in its order.
    fn pair(&self, literal: u32) -> [u32; 2] {
        let &[one, other] = self.choices.get(literal / 2);
        if literal.is_multiple_of(2) { [one, other] } else { [other, one] }
    }

    /// Adds the edges of the next literal, and makes the choices that follow from it. Returns whether there was one.
    ///
    /// # Errors
    /// A clause of which no literal holds.
    fn apply_next(&mut self) -> Result<bool, usize> {
        let Some(&literal) = self.trail.get(self.applied) else { return Ok(false) };
        self.applied += 1;
        self.propagate(literal ^ 1)?;
        let edges = self.edges(self.pair(literal));
        let added =
            edges[..=usize::from(edges[0] != edges[1])].iter().try_for_each(|&edge| self.graph.add(edge, literal));
        for node in self.graph.moved.drain(..) {
            self.unchecked.extend(&self.keys_of[node as usize]);
        }
        added.map(|()| true).map_err(|cycle| self.forbid(&cycle))
    }

    fn forbid(&mut self, cycle: &Cycle) -> usize {
        let literals = cycle.iter().filter(|(_, label)| *label != CERTAIN).map(|(_, label)| label ^ 1).collect();
        self.store(Clause { literals, parents: Vec::new(), nodes: cycle.iter().map(|(node, _)| *node).collect() })
    }

    fn store(&mut self, clause: Clause) -> usize {
        self.bytes += 2 * size_of::<Clause>() + 8 * (clause.literals.len() + clause.parents.len() + clause.nodes.len());
        self.clauses.push(clause);
        self.clauses.len() - 1
    }

    /// Looks at the clauses that watch a literal which has become false.
    fn propagate(&mut self, lost: u32) -> Result<(), usize> {
        let mut place = 0;
        while let Some(&clause) = self.watchers[lost as usize].get(place) {
            self.graph.steps += 4;
            if self.clauses[clause].literals[0] == lost {
                self.clauses[clause].literals.swap(0, 1);
            }
            let literals = &self.clauses[clause].literals;
            let other = literals[0];
            let is_true = self.holds(other);
            let is_open = |&at: &usize| self.holds(literals[at]) != Some(false);
            match (is_true, if is_true == Some(true) { None } else { (2..literals.len()).find(is_open) }) {
                (_, Some(open)) => {
                    self.watchers[literals[open] as usize].push(clause);
                    self.watchers[lost as usize].swap_remove(place);
                    self.clauses[clause].literals.swap(1, open);
                    continue;
                }
                (Some(true), _) => {}
                (Some(false), _) => return Err(clause),
                (None, _) => self.make(other, Some(clause)),
            }
            place += 1;
        }
        Ok(())
    }

    /// Derives a clause with only one literal since the last guess, and goes back to where it decides that one.
    fn learn(&mut self, broken: usize) {
        let (mut learnt, mut seen) = (Clause::default(), BTreeSet::new());
        let (mut clause, mut recent, mut at) = (Some(broken), 0, self.trail.len());
        while let Some(parent) = clause {
            learnt.parents.push(parent);
            self.graph.steps += 4 * self.clauses[parent].literals.len() as u64;
            for &literal in self.clauses[parent].literals.iter().filter(|&&literal| seen.insert(literal / 2)) {
                match self.made(literal).map_or(0, |made| made.level) {
                    0 => {}
                    level if level == self.guesses.len() => recent += 1,
                    _ => learnt.literals.push(literal),
                }
            }
            at = self.trail[..at].iter().rposition(|literal| seen.contains(&(literal / 2))).unwrap_or(0);
            recent -= 1;
            clause = self.made(self.trail[at]).and_then(|made| made.reason).filter(|_| recent > 0);
        }
        let level = |literal: u32| self.made(literal).map_or(0, |made| made.level);
        let forced = self.trail[at] ^ 1;
        learnt.literals.sort_unstable_by_key(|&literal| std::cmp::Reverse((level(literal), literal)));
        let back = learnt.literals.first().map_or(0, |&literal| level(literal));
        let [trail, edges] = self.guesses[back];
        self.guesses.truncate(back);
        self.graph.take_back(edges);
        self.trail.drain(trail..).for_each(|literal| self.made[literal as usize / 2] = None);
        self.applied = trail;
        learnt.literals.insert(0, forced);
        if let [first, second, ..] = learnt.literals[..] {
            [first, second].into_iter().for_each(|literal| self.watchers[literal as usize].push(self.clauses.len()));
        }
        let reason = self.store(learnt);
        self.make(forced, Some(reason));
    }

    /// The cycles that a clause follows from which is broken without any guess.
    fn conflict(&self, broken: usize) -> Conflict {
        let (mut conflict, mut seen, mut left) = (Conflict::default(), BTreeSet::new(), vec![broken]);
        while let Some(clause) = left.pop() {
            if !seen.insert(clause) {
                continue;
            }
            let Clause { literals, parents, nodes } = &self.clauses[clause];
            left.extend(parents);
            left.extend(literals.iter().filter_map(|&literal| self.made(literal)?.reason));
            conflict.who.extend(nodes.iter().filter_map(|&node| self.polygraph.transaction(node)));
            for &literal in literals {
                let [one, other] = self.pair(literal & !1).map(|chain| self.polygraph.chains[chain as usize]);
                conflict.choices.insert((one.key, [one.first as usize, other.first as usize]));
                conflict.who.extend([one.first as usize, other.first as usize]);
            }
        }
        conflict
    }
}
