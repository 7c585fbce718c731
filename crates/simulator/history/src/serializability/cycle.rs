//! Finds the shortest cycle of each class.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Display;

use super::graph::{Graph, Link};
use super::tarjan::Components;
use super::{Anomaly, AnomalyWitness, Dependency, MAX_EDGES_SEARCHED};

/// A search for cycles. Each cycle of a class consists of a closing edge, whose kind defines the class, and a way back
/// over edges that the class allows.
pub(super) struct Search<'a, K, V> {
    graph: &'a Graph<'a, K, V>,
    /// For each node, the last search that reached it, and over which edge.
    reached: Vec<(u32, u32)>,
    searches: u32,
    queue: VecDeque<(u32, usize)>,
    steps: u64,
}

/// Where to search for the cycles of a class. `closing` holds the indices of the closing edges.
struct SearchScope<'a> {
    closing: &'a [u32],
    /// The way back stays within one of these components.
    within: &'a Components,
    /// The way back never leads from a lower to a higher one of these components: see [`Components`].
    down: &'a Components,
    /// Whether each closing edge certainly has a way back. If so, the search goes on until it finds one.
    is_certain: bool,
}

impl<'a, K: Ord + Display, V: Ord + Display> Search<'a, K, V> {
    pub(super) fn new(graph: &'a Graph<'a, K, V>) -> Self {
        let reached = vec![(0, 0); graph.nodes() as usize];
        Self { graph, reached, searches: 0, queue: VecDeque::new(), steps: 0 }
    }

    /// Returns the shortest cycle of each class that occurs.
    pub(super) fn cycles(mut self) -> Vec<AnomalyWitness> {
        let graph = self.graph;
        let flows = |link: &Link| link.kind != Dependency::Rw;
        let all = Components::new(graph, |_| true);
        let mut kinds: [BTreeMap<u32, Vec<u32>>; 4] = Default::default();
        for (place, link) in (0..).zip(graph.edges()).filter(|(_, link)| all.has_both_ends_in_one(link)) {
            kinds[link.kind as usize].entry(all.component_of(link.from)).or_default().push(place);
        }
        if kinds.iter().all(BTreeMap::is_empty) {
            return Vec::new();
        }
        let is_write = |link: &Link| matches!(link.kind, Dependency::Ww | Dependency::Rt);
        let writes = Components::new(graph, is_write);
        let flow = Components::new(graph, flows);
        let [ww, wr, rw, _] = &kinds;
        let joined = |places: &[u32], by: &Components| -> Vec<u32> {
            places.iter().copied().filter(|&place| by.has_both_ends_in_one(&graph.edges()[place as usize])).collect()
        };
        let mut best = BTreeMap::new();
        let mut record = |component: u32, anomaly: Anomaly, cycle: Option<Vec<Link>>| {
            let cycle = cycle?;
            let known: &mut Vec<Link> = best.entry(anomaly).or_default();
            if known.is_empty() || cycle.len() < known.len() {
                *known = cycle;
            }
            Some(component)
        };
        let mut reported = Vec::new();
        for (&component, places) in ww {
            let scope =
                SearchScope { closing: &joined(places, &writes), within: &writes, down: &flow, is_certain: true };
            let cycle = self.shortest(&scope, is_write);
            reported.extend(record(component, Anomaly::G0, cycle));
        }
        for (&component, places) in wr {
            let scope = SearchScope { closing: &joined(places, &flow), within: &flow, down: &flow, is_certain: true };
            reported.extend(record(component, Anomaly::G1c, self.shortest(&scope, flows)));
        }
        for (&component, places) in rw {
            let scope = SearchScope { closing: places, within: &all, down: &flow, is_certain: false };
            reported.extend(record(component, Anomaly::GSingle, self.shortest(&scope, flows)));
        }
        let left: Vec<u32> = rw.keys().copied().filter(|component| !reported.contains(component)).collect();
        for component in left {
            let cycle = rw[&component].iter().find_map(|&closing| self.nonadjacent_cycle(closing, &all));
            reported.extend(record(component, Anomaly::GNonadjacent, cycle));
        }
        for (&component, places) in rw.iter().filter(|(component, _)| !reported.contains(component)) {
            let scope = SearchScope { closing: places, within: &all, down: &all, is_certain: true };
            record(component, Anomaly::G2Item, self.shortest(&scope, |_| true));
        }
        let is_shortest = self.steps < MAX_EDGES_SEARCHED;
        let finding = |(anomaly, cycle): (Anomaly, Vec<Link>)| {
            let edges = cycle.into_iter().map(|link| graph.edge_text(link)).collect();
            AnomalyWitness { anomaly, edges, is_shortest }
        };
        best.into_iter().map(finding).collect()
    }

    /// The shortest cycle through one of the closing edges.
    fn shortest(&mut self, scope: &SearchScope<'_>, is_allowed: impl Fn(&Link) -> bool) -> Option<Vec<Link>> {
        let mut best: Option<Vec<Link>> = None;
        for &closing in scope.closing {
            let link = self.graph.edges()[closing as usize];
            let is_over_limit = self.steps >= MAX_EDGES_SEARCHED && !(scope.is_certain && best.is_none());
            if is_over_limit || best.as_ref().is_some_and(|best| best.len() == 2) {
                break;
            }
            let longest = best.as_ref().map_or(usize::MAX, |best| best.len() - 2);
            if let Some(back) = self.shortest_way_back(link, longest, scope, &is_allowed) {
                best = Some(std::iter::once(link).chain(back).collect());
            }
        }
        best
    }

    /// The shortest way back from the end of `link` to its start, with at most `longest` edges.
    fn shortest_way_back(
        &mut self,
        link: Link,
        longest: usize,
        scope: &SearchScope<'_>,
        is_allowed: impl Fn(&Link) -> bool,
    ) -> Option<Vec<Link>> {
        let SearchScope { within, down, .. } = scope;
        let lowest = down.component_of(link.from);
        self.searches += 1;
        self.queue.clear();
        self.queue.push_back((link.to, 0));
        self.reached[link.to as usize].0 = self.searches;
        while let Some((node, far)) = self.queue.pop_front() {
            if node == link.from {
                return Some(self.found_way(link));
            }
            if far == longest || down.component_of(node) < lowest {
                continue;
            }
            for step in self.graph.from(node) {
                self.steps += 1;
                let next = &self.graph.edges()[step];
                let reached = &mut self.reached[next.to as usize];
                if reached.0 != self.searches && within.has_both_ends_in_one(next) && is_allowed(next) {
                    *reached = (self.searches, u32::try_from(step).unwrap_or(u32::MAX));
                    self.queue.push_back((next.to, far + 1));
                }
            }
        }
        None
    }

    /// The shortest cycle through an anti-dependency in which none follows another. It may pass a transaction twice.
    fn nonadjacent_cycle(&mut self, closing: u32, within: &Components) -> Option<Vec<Link>> {
        let graph = self.graph;
        let link = graph.edges()[closing as usize];
        // Each node counts twice: reached over an anti-dependency, or over another edge.
        type Place = (u32, bool);
        let start = (link.to, true);
        let mut reached: BTreeMap<Place, Option<(Link, Place)>> = [(start, None)].into();
        let mut queue = VecDeque::from([start]);
        while let Some(at @ (node, is_rw)) = queue.pop_front() {
            if self.steps >= MAX_EDGES_SEARCHED {
                return None;
            }
            for next in graph.from(node).map(|step| graph.edges()[step]) {
                self.steps += 1;
                let next_at = (next.to, next.kind == Dependency::Rw);
                if is_rw && next_at.1 || !within.has_both_ends_in_one(&next) || reached.contains_key(&next_at) {
                    continue;
                }
                reached.insert(next_at, Some((next, at)));
                if next_at == (link.from, false) {
                    let steps = std::iter::successors(reached[&next_at], |&(_, before)| reached[&before]);
                    let mut way: Vec<Link> = steps.map(|(step, _)| step).chain([link]).collect();
                    way.reverse();
                    return Some(way);
                }
                queue.push_back(next_at);
            }
        }
        None
    }

    /// The edges of the way that was found, in order.
    fn found_way(&self, link: Link) -> Vec<Link> {
        let mut way = Vec::new();
        let mut node = link.from;
        while node != link.to {
            let step = self.graph.edges()[self.reached[node as usize].1 as usize];
            way.push(step);
            node = step.from;
        }
        way.reverse();
        way
    }
}
