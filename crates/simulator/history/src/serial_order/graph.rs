//! A graph without cycles that keeps its nodes in order while edges are added (Pearce and Kelly, "A dynamic topological
//! sort algorithm for directed acyclic graphs", 2007). When an edge is taken back, the order stays.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

/// The label of an edge that depends on no choice.
pub(super) const CERTAIN: u32 = u32::MAX;

/// The nodes of a cycle, each with the label of the edge that leaves it.
pub(super) type Cycle = Vec<(u32, u32)>;

#[derive(Debug)]
pub(super) struct Graph {
    /// For each node, where its edges lead, and their labels.
    successors: Vec<Vec<(u32, u32)>>,
    predecessors: Vec<Vec<u32>>,
    positions: Vec<u32>,
    /// The edges that can be taken back, oldest first.
    added: Vec<[u32; 2]>,
    /// For each node, the number of the last walk that reached it, and by which edge.
    reached: Vec<(u64, (u32, u32))>,
    walks: u64,
    /// The nodes that were moved since this was last emptied.
    pub(super) moved: Vec<u32>,
    /// Number of edges that were followed.
    pub(super) steps: u64,
}

impl Graph {
    /// Orders the nodes by their hints, as far as the edges allow.
    ///
    /// # Errors
    /// The nodes of a cycle.
    pub(super) fn new(nodes: u32, edges: &[[u32; 2]], hint: impl Fn(u32) -> u64) -> Result<Self, Vec<u32>> {
        let count = nodes as usize;
        let (mut successors, mut predecessors) = (vec![Vec::new(); count], vec![Vec::new(); count]);
        for &[from, to] in edges {
            successors[from as usize].push((to, CERTAIN));
            predecessors[to as usize].push(from);
        }
        let mut missing: Vec<usize> = predecessors.iter().map(Vec::len).collect();
        let mut ready: BinaryHeap<_> =
            (0..nodes).filter(|&node| missing[node as usize] == 0).map(|node| Reverse((hint(node), node))).collect();
        let (mut positions, mut placed) = (vec![0; count], 0);
        while let Some(Reverse((_, node))) = ready.pop() {
            positions[node as usize] = placed;
            placed += 1;
            for &(to, _) in &successors[node as usize] {
                missing[to as usize] -= 1;
                if missing[to as usize] == 0 {
                    ready.push(Reverse((hint(to), to)));
                }
            }
        }
        if placed < nodes {
            return Err(cycle_among(&missing, &predecessors));
        }
        let reached = vec![(0, (0, CERTAIN)); count];
        let (added, moved, steps) = (Vec::new(), Vec::new(), edges.len() as u64);
        Ok(Self { successors, predecessors, positions, added, reached, walks: 0, moved, steps })
    }

    pub(super) fn position(&self, node: u32) -> u32 {
        self.positions[node as usize]
    }

    /// Number of edges that can be taken back.
    pub(super) const fn mark(&self) -> usize {
        self.added.len()
    }

    pub(super) fn take_back(&mut self, mark: usize) {
        for [from, to] in self.added.drain(mark..) {
            self.successors[from as usize].pop();
            self.predecessors[to as usize].pop();
        }
    }

    /// Adds an edge, unless it closes a cycle.
    pub(super) fn add(&mut self, [from, to]: [u32; 2], label: u32) -> Result<(), Cycle> {
        if self.position(from) >= self.position(to) {
            let mut later = self.walk_forward(to, from, label)?;
            let mut nodes = self.walk_back(from, self.position(to));
            for part in [&mut nodes, &mut later] {
                part.sort_unstable_by_key(|&node| self.position(node));
            }
            nodes.append(&mut later);
            let mut free: Vec<u32> = nodes.iter().map(|&node| self.position(node)).collect();
            free.sort_unstable();
            nodes.iter().zip(free).for_each(|(&node, position)| self.positions[node as usize] = position);
            self.moved.append(&mut nodes);
        }
        self.successors[from as usize].push((to, label));
        self.predecessors[to as usize].push(from);
        self.added.push([from, to]);
        Ok(())
    }

    /// The nodes that `first` leads to and that stand before `last`, or the cycle with the fewest choices if it leads
    /// to `last`.
    fn walk_forward(&mut self, first: u32, last: u32, label: u32) -> Result<Vec<u32>, Cycle> {
        self.walks += 1;
        let (mut all, mut left) = (Vec::new(), VecDeque::from([(first, (last, label))]));
        while let Some((node, edge)) = left.pop_front() {
            if self.reached[node as usize].0 == self.walks {
                continue;
            }
            self.reached[node as usize] = (self.walks, edge);
            if node == last {
                let before = |&(node, _): &(u32, u32)| (node != last).then(|| self.reached[node as usize].1);
                return Err(std::iter::successors(Some(edge), before).collect());
            }
            all.push(node);
            self.steps += 1 + self.successors[node as usize].len() as u64;
            for &(to, label) in &self.successors[node as usize] {
                match label {
                    _ if self.position(to) > self.position(last) || self.reached[to as usize].0 == self.walks => {}
                    CERTAIN => left.push_front((to, (node, label))),
                    _ => left.push_back((to, (node, label))),
                }
            }
        }
        Ok(all)
    }

    /// The nodes that lead to `last` and stand after this position.
    fn walk_back(&mut self, last: u32, after: u32) -> Vec<u32> {
        self.walks += 1;
        let (mut all, mut done) = (vec![last], 0);
        while let Some(&node) = all.get(done) {
            done += 1;
            self.steps += 1 + self.predecessors[node as usize].len() as u64;
            for &from in &self.predecessors[node as usize] {
                if self.positions[from as usize] > after && self.reached[from as usize].0 != self.walks {
                    self.reached[from as usize].0 = self.walks;
                    all.push(from);
                }
            }
        }
        all
    }
}

/// A cycle among the nodes that still miss a predecessor.
fn cycle_among(missing: &[usize], predecessors: &[Vec<u32>]) -> Vec<u32> {
    let is_left = |node: &u32| missing[*node as usize] > 0;
    let (mut path, mut places) = (Vec::new(), vec![None; missing.len()]);
    let mut next = (0..missing.len() as u32).find(is_left);
    while let Some(node) = next {
        if let Some(place) = places[node as usize].replace(path.len()) {
            return path.split_off(place);
        }
        path.push(node);
        next = predecessors[node as usize].iter().copied().find(is_left);
    }
    path
}
