//! Which nodes watch which. This is computed from the nodes' numbers instead of stored, so that runs with a million
//! nodes need no lists of neighbours.

use serde::{Deserialize, Serialize};

use seedstorm_model::process::NodeId;

/// Which nodes monitor which other nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Topology {
    /// Every node monitors every other node.
    #[default]
    All,
    /// The first node monitors all others. No node monitors it, and no crash is detected while it is down.
    Star,
    /// The nodes form a ring, in which each node is monitored by this many successors.
    Ring(u32),
}

/// A topology for a given number of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WatchGraph {
    topology: Topology,
    nodes: u32,
}

impl WatchGraph {
    pub(super) fn new(topology: Topology, nodes: u32) -> Self {
        Self { topology, nodes }
    }

    /// Number of nodes.
    #[must_use]
    pub fn nodes(&self) -> u32 {
        self.nodes
    }

    /// How many nodes this one watches.
    #[must_use]
    pub fn watched(&self, by: NodeId) -> u32 {
        match self.topology {
            Topology::All => self.nodes - 1,
            Topology::Star if by.0 == 0 => self.nodes - 1,
            Topology::Star => 0,
            Topology::Ring(k) => k,
        }
    }

    /// The nodes that this one watches, in order of their slots.
    pub fn watched_by(&self, by: NodeId) -> impl Iterator<Item = NodeId> + use<> {
        let graph = *self;
        (0..self.watched(by)).map(move |slot| graph.peer(by, slot as usize))
    }

    /// The peer that a node watches in this slot.
    #[must_use]
    pub fn peer(&self, by: NodeId, slot: usize) -> NodeId {
        let slot = slot as u32;
        NodeId(match self.topology {
            Topology::All => slot + u32::from(slot >= by.0),
            Topology::Star => slot + 1,
            Topology::Ring(_) => wrapped(by.0 + self.nodes - 1 - slot, self.nodes),
        })
    }

    /// The slot in which a node watches `peer`, if it does.
    #[inline]
    #[must_use]
    pub fn slot(&self, by: NodeId, peer: NodeId) -> Option<usize> {
        let slot = match self.topology {
            Topology::All if peer == by => return None,
            Topology::All => peer.0 - u32::from(peer.0 > by.0),
            Topology::Star if by.0 != 0 || peer.0 == 0 => return None,
            Topology::Star => peer.0 - 1,
            // The distance to the node itself, 0, wraps and is out of range.
            Topology::Ring(_) => wrapped(by.0 + self.nodes - peer.0, self.nodes).wrapping_sub(1),
        };
        (slot < self.watched(by)).then_some(slot as usize)
    }

    /// How many nodes watch this one.
    #[must_use]
    pub fn watching(&self, node: NodeId) -> u32 {
        match self.topology {
            Topology::All => self.nodes - 1,
            Topology::Star => u32::from(node.0 != 0),
            Topology::Ring(k) => k,
        }
    }

    /// The nodes that watch this one.
    pub fn watchers(&self, node: NodeId) -> impl Iterator<Item = NodeId> + use<> {
        let Self { topology, nodes } = *self;
        (0..self.watching(node)).map(move |n| {
            NodeId(match topology {
                Topology::All => n + u32::from(n >= node.0),
                Topology::Star => 0,
                Topology::Ring(_) => wrapped(node.0 + 1 + n, nodes),
            })
        })
    }

    /// Number of pairs of a node and one of its watchers.
    #[must_use]
    pub fn pairs(&self) -> u64 {
        let nodes = u64::from(self.nodes);
        match self.topology {
            Topology::All => nodes * (nodes - 1),
            Topology::Star => nodes - 1,
            Topology::Ring(k) => nodes * u64::from(k),
        }
    }
}

/// Wraps a number below twice the number of nodes round the ring.
const fn wrapped(node: u32, nodes: u32) -> u32 {
    if node >= nodes { node - nodes } else { node }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(graph: WatchGraph) {
        let mut pairs = 0;
        for by in (0..graph.nodes).map(NodeId) {
            assert_eq!(graph.slot(by, by), None);
            for (slot, peer) in graph.watched_by(by).enumerate() {
                assert_eq!(graph.slot(by, peer), Some(slot), "{graph:?}: {by} of {peer}");
                assert_eq!(graph.watchers(peer).filter(|&watcher| watcher == by).count(), 1);
                pairs += 1;
            }
            let watched = (0..graph.nodes).filter(|&peer| graph.slot(by, NodeId(peer)).is_some()).count();
            assert_eq!(watched, graph.watched(by) as usize);
        }
        assert_eq!(graph.pairs(), pairs);
    }

    #[test]
    fn slots_peers_and_watchers_are_consistent() {
        for nodes in [2, 3, 5, 8] {
            check(WatchGraph::new(Topology::All, nodes));
            check(WatchGraph::new(Topology::Star, nodes));
            (1..nodes).for_each(|k| check(WatchGraph::new(Topology::Ring(k), nodes)));
        }
    }

    #[test]
    fn ring_wraps_round() {
        let graph = WatchGraph::new(Topology::Ring(2), 5);
        assert_eq!(graph.watched_by(NodeId(1)).collect::<Vec<_>>(), [NodeId(0), NodeId(4)]);
        assert_eq!(graph.watchers(NodeId(4)).collect::<Vec<_>>(), [NodeId(0), NodeId(1)]);
    }
}
