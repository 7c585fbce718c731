//! The availability budget: how many nodes are unavailable at an instant.

use super::links::{Cut, covers};
use seedstorm_base::ids::{NodeId, NodeSet};

/// Above this number of nodes, the nodes that are cut off are counted by the sizes of the two sides of each cut, and
/// not by which nodes still reach each other.
const EXACT: usize = 64;

/// Returns how many of `nodes` are unavailable: those in `idle`, and those that are cut off from the largest set of
/// nodes that reach each other in both directions.
#[must_use]
pub fn unavailable(nodes: &NodeSet, idle: &NodeSet, cuts: &[Cut]) -> u32 {
    let working: Vec<NodeId> = nodes.iter().filter(|&node| !idle.contains(node)).collect();
    let cut_off = if working.len() <= EXACT { exact(&working, cuts) } else { by_sides(&working, cuts) };
    u32::try_from(nodes.len() - working.len() + cut_off).unwrap_or(u32::MAX)
}

/// Counts the nodes outside the largest set that one node reaches directly in both directions. This is an
/// approximation: the largest group in which every node exchanges messages with a majority is hard to find in general.
fn exact(working: &[NodeId], cuts: &[Cut]) -> usize {
    let both = |a: NodeId, b: NodeId| a == b || (!covers(cuts, a, b) && !covers(cuts, b, a));
    let reachable = |&node: &NodeId| working.iter().filter(|&&other| both(node, other)).count();
    working.len() - working.iter().map(reachable).max().unwrap_or(0)
}

fn by_sides(working: &[NodeId], cuts: &[Cut]) -> usize {
    let side = |set: &NodeSet| working.iter().filter(|&&node| set.contains(node)).count();
    cuts.iter().map(|cut| side(&cut.from).min(side(&cut.to))).max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::links::Shape;
    use seedstorm_base::rng::{RngKey, Seed};

    #[test]
    fn nodes_that_are_both_idle_and_cut_off_count_once() {
        let nodes = NodeSet::range(0..5);
        let cuts = Shape::Isolate.cuts(NodeId(0), &nodes, &mut RngKey::new(Seed(0)).stream());
        let idle = |ids: &[u32]| ids.iter().copied().map(NodeId).collect();
        assert_eq!(unavailable(&nodes, &idle(&[]), &[]), 0);
        assert_eq!(unavailable(&nodes, &idle(&[]), &cuts), 1);
        assert_eq!(unavailable(&nodes, &idle(&[0]), &cuts), 1);
        assert_eq!(unavailable(&nodes, &idle(&[3]), &cuts), 2);
    }

    #[test]
    fn large_clusters_are_counted_by_the_sides_of_a_cut() {
        let nodes = NodeSet::range(0..1_000);
        let cut = Cut { from: NodeSet::range(0..10), to: NodeSet::range(10..1_000) };
        assert_eq!(unavailable(&nodes, &NodeSet::range(0..3), &[cut]), 10);
    }
}
