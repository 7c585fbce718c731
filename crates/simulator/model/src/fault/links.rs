//! The links that a fault affects: a shape, resolved into directed sets of links.

use serde::{Deserialize, Serialize};

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::{RandomSource, scale};
use seedstorm_base::time::Span;

/// The network links that one fault affects. `cut` lists them explicitly. If `cut` is empty, seedstorm chooses links of
/// the given `shape` around the fault's target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Links {
    /// The pattern in which the links are chosen around the target. If `cut` is set, the shape is only a label.
    pub shape: Shape,
    /// The affected links, as pairs of sending and receiving sets of nodes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub cut: Vec<Cut>,
    /// Makes the fault flap: it is on for this long, then off for this long, and so on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flaps: Option<Span>,
    /// The nodes whose links the shape leaves alone, such as those of clients.
    #[serde(skip_serializing_if = "NodeSet::is_empty")]
    pub spares: NodeSet,
    /// A kind of fact that ends the fault before `lasts` has passed, such as that of an election.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
}

impl Default for Links {
    fn default() -> Self {
        Self { shape: Shape::All, cut: Vec::new(), flaps: None, spares: NodeSet::new(), until: None }
    }
}

/// The directed links from every node of one set to every node of another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Cut {
    /// The nodes at the sending end of the links.
    pub from: NodeSet,
    /// The nodes at the receiving end of the links.
    pub to: NodeSet,
}

/// The pattern in which a network fault chooses links around its target node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Shape {
    /// The links between the target and all other nodes, in both directions.
    Isolate,
    /// The links between one half of the nodes, which includes the target, and the other half.
    Halves,
    /// The links between a minority, which includes the target, and the majority.
    Minority,
    /// The links between two halves of the nodes. Only the target still reaches both halves.
    Bridge,
    /// All links except those between neighbours in a random ring, so that each node reaches only two others.
    Ring,
    /// The link between the target and one other node, in both directions.
    Link,
    /// The links between the target and all other nodes, in one direction that is chosen at random.
    OneWay,
    /// The same links as `isolate`, but the fault is repeatedly switched on and off.
    Flapping,
    /// Every link.
    All,
    /// The TCP connections between different processes on the target's own machine, which no other shape affects. It
    /// applies only to `delay` and `reset`, and only to unmodified binaries.
    Loopback,
}

impl Shape {
    /// All shapes that cut some links and leave others.
    pub const PARTITIONS: &'static [Self] = &[
        Self::Isolate,
        Self::Halves,
        Self::Minority,
        Self::Bridge,
        Self::Ring,
        Self::Link,
        Self::OneWay,
        Self::Flapping,
    ];

    /// Returns the directed links of this shape around `target`, with the other nodes in random order.
    #[must_use]
    pub fn cuts(self, target: NodeId, nodes: &NodeSet, rng: &mut dyn RandomSource) -> Vec<Cut> {
        let mut others: Vec<NodeId> = nodes.iter().filter(|&node| node != target).collect();
        shuffle(&mut others, rng);
        let alone = NodeSet::from_iter([target]);
        let both = |a: NodeSet, b: NodeSet| vec![Cut { from: a.clone(), to: b.clone() }, Cut { from: b, to: a }];
        let with_target = |extra: usize| {
            let (near, far) = others.split_at(extra.min(others.len()));
            let near = near.iter().copied().chain([target]).collect();
            both(near, far.iter().copied().collect())
        };
        match self {
            Self::Isolate | Self::Flapping => both(alone, others.into_iter().collect()),
            Self::Halves => with_target(others.len() / 2),
            Self::Minority => {
                let most = others.len() / 2;
                let size = usize::try_from(rng.below(most.max(1) as u64)).unwrap_or(0);
                with_target(size)
            }
            Self::Bridge => {
                let (left, right) = others.split_at(others.len() / 2);
                both(left.iter().copied().collect(), right.iter().copied().collect())
            }
            Self::Ring => ring(target, &others),
            Self::Link => match others.first() {
                Some(&other) => both(alone, NodeSet::from_iter([other])),
                None => Vec::new(),
            },
            Self::OneWay => {
                let others: NodeSet = others.into_iter().collect();
                let (from, to) = if rng.below(2) == 0 { (alone, others) } else { (others, alone) };
                vec![Cut { from, to }]
            }
            Self::All => vec![Cut { from: nodes.clone(), to: nodes.clone() }],
            Self::Loopback => Vec::new(),
        }
    }
}

fn ring(target: NodeId, others: &[NodeId]) -> Vec<Cut> {
    let order: Vec<NodeId> = std::iter::once(target).chain(others.iter().copied()).collect();
    let n = order.len();
    let far_from = |place: usize| -> NodeSet {
        let near = [place, (place + 1) % n, (place + n - 1) % n];
        (0..n).filter(|other| !near.contains(other)).map(|other| order[other]).collect()
    };
    (0..n)
        .map(|place| Cut { from: NodeSet::from_iter([order[place]]), to: far_from(place) })
        .filter(|cut| !cut.to.is_empty())
        .collect()
}

/// Puts items in random order (Fisher and Yates).
pub fn shuffle<T>(items: &mut [T], rng: &mut dyn RandomSource) {
    for place in (1..items.len()).rev() {
        let other = scale(rng.next(), place as u64 + 1);
        items.swap(place, usize::try_from(other).unwrap_or(place));
    }
}

/// Whether a message between these nodes uses one of these links.
#[inline]
#[must_use]
pub fn covers(cuts: &[Cut], from: NodeId, to: NodeId) -> bool {
    cuts.iter().any(|cut| cut.from.contains(from) && cut.to.contains(to))
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::rng::{RngKey, Seed};

    fn reachable(shape: Shape, n: u32) -> Vec<Vec<bool>> {
        let cuts = shape.cuts(NodeId(0), &NodeSet::range(0..n), &mut RngKey::new(Seed(1)).stream());
        (0..n).map(|from| (0..n).map(|to| !covers(&cuts, NodeId(from), NodeId(to))).collect()).collect()
    }

    fn links_of(row: &[bool]) -> usize {
        row.iter().filter(|&&open| open).count()
    }

    #[test]
    fn an_isolated_node_reaches_only_itself() {
        let open = reachable(Shape::Isolate, 5);
        assert_eq!(open.iter().map(|row| links_of(row)).collect::<Vec<_>>(), [1, 4, 4, 4, 4]);
    }

    #[test]
    fn halves_and_minorities_have_the_right_size() {
        for n in [3, 4, 5, 7] {
            let with_target = links_of(&reachable(Shape::Halves, n)[0]);
            assert!(with_target == n as usize / 2 || with_target == (n as usize).div_ceil(2), "{n}: {with_target}");
            let with_target = links_of(&reachable(Shape::Minority, n)[0]);
            assert!(with_target <= n as usize / 2, "{n}: {with_target}");
        }
    }

    #[test]
    fn a_bridge_joins_the_halves_through_the_target() {
        let open = reachable(Shape::Bridge, 5);
        assert_eq!(links_of(&open[0]), 5);
        assert!((1..5).all(|node| open[node][0] && links_of(&open[node]) == 3));
    }

    #[test]
    fn in_a_ring_every_node_has_two_neighbours() {
        assert!(reachable(Shape::Ring, 6).iter().all(|row| links_of(row) == 3));
    }

    #[test]
    fn one_way_cuts_one_direction() {
        let open = reachable(Shape::OneWay, 4);
        let out = links_of(&open[0]);
        let back = (1..4).filter(|&node| open[node][0]).count();
        // The node either reaches only itself and is reached by all, or the other way round.
        assert!((out, back) == (1, 3) || (out, back) == (4, 0), "{out} {back}");
    }
}
