//! The neighbours that nodes are offered in the workload `broadcast`.

use serde::{Deserialize, Serialize};

/// The topology that the `broadcast` workload suggests to the nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Topology {
    /// A roughly square grid.
    #[default]
    Grid,
    /// A line, in which each node is connected to the previous and the next node.
    Line,
    /// A full mesh, in which each node is connected to all other nodes.
    Total,
    /// A tree with two children per node.
    #[serde(alias = "tree")]
    Tree2,
    /// A tree with three children per node.
    Tree3,
    /// A tree with four children per node.
    Tree4,
}

impl Topology {
    pub(crate) fn neighbours(self, node: u32, nodes: u32) -> Vec<u32> {
        let tree = |width: u32| {
            let children = (1..=width).map(|child| node * width + child);
            node.checked_sub(1).map(|node| node / width).into_iter().chain(children).collect()
        };
        let mut near: Vec<u32> = match self {
            Self::Grid => {
                let side = (nodes - 1).isqrt() + 1;
                let right = Some(node + 1).filter(|next| next % side > 0);
                let left = (!node.is_multiple_of(side)).then(|| node - 1);
                [Some(node + side), node.checked_sub(side), right, left].into_iter().flatten().collect()
            }
            Self::Line => node.checked_sub(1).into_iter().chain([node + 1]).collect(),
            Self::Total => (0..nodes).filter(|&other| other != node).collect(),
            Self::Tree2 => tree(2),
            Self::Tree3 => tree(3),
            Self::Tree4 => tree(4),
        };
        near.retain(|&other| other < nodes);
        near
    }
}

#[cfg(test)]
mod tests {
    use super::Topology::{Grid, Line, Total, Tree2, Tree3, Tree4};

    #[test]
    fn neighbours_are_mutual_and_connect_all_nodes() {
        assert_eq!(
            [0, 1, 2, 3, 4].map(|node| Grid.neighbours(node, 5)),
            [&[3, 1][..], &[4, 2, 0], &[1], &[0, 4], &[1, 3]]
        );
        for (topology, nodes) in
            [Grid, Line, Total, Tree2, Tree3, Tree4].into_iter().flat_map(|it| (1..30).map(move |n| (it, n)))
        {
            for node in 0..nodes {
                let near = topology.neighbours(node, nodes);
                assert!(near.iter().all(|&other| other != node && topology.neighbours(other, nodes).contains(&node)));
                assert!(node == 0 || near.iter().any(|&other| other < node), "{topology:?}: {node} of {nodes}");
            }
        }
    }
}
