//! Which nodes have the copies of a key.
//!
//! Keys and nodes have places on a ring. The copies of a key are on the next nodes after its place. Each node is there
//! at many points, so that its share is close to those of others, and so that many nodes take over from it (Karger and
//! others, "Consistent hashing and random trees", 1997).

use smallvec::SmallVec;

use super::bugs::Bug;
use super::config::{PlacementKind, RingConfig};
use crate::kv::Key;
use seedstorm_base::ids::NodeId;

/// A place on the ring.
pub type Place = u64;

/// The nodes with copies of a key. They are looked up for nearly every message.
pub(super) type Owners = SmallVec<[NodeId; 6]>;

/// The place of a key. Different keys have different places.
#[must_use]
pub fn place(key: Key) -> Place {
    scatter(key.0.into())
}

/// Scatters numbers evenly. The steps are those of SplitMix64, which map no two numbers to the same one.
fn scatter(number: u64) -> Place {
    let mut place = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    place = (place ^ place >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    place = (place ^ place >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    place ^ place >> 31
}

/// Some nodes, and their points on the ring.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Placement {
    /// The nodes, by number.
    pub nodes: Vec<NodeId>,
    points: Vec<(Place, NodeId)>,
}

impl Placement {
    /// Places these nodes.
    #[must_use]
    pub fn new(nodes: Vec<NodeId>, config: &RingConfig) -> Self {
        let points = 0..config.params.points;
        let of_node = |&node: &NodeId| {
            points.clone().map(move |point| {
                (scatter(config.params.salt ^ scatter(u64::from(node.0) << 32 | u64::from(point))), node)
            })
        };
        let mut points: Vec<(Place, NodeId)> = nodes.iter().flat_map(of_node).collect();
        points.sort_unstable();
        Self { nodes, points }
    }

    /// A place in each part of the ring that has the same copies in both placements.
    pub(super) fn parts(&self, other: &Self, config: &RingConfig) -> Vec<Place> {
        if config.params.placement == PlacementKind::Modulo {
            return (0..(self.nodes.len() * other.nodes.len()) as Place).collect();
        }
        self.points.iter().chain(&other.points).map(|&(point, _)| point).collect()
    }

    /// The part of the ring for which each node comes first.
    pub(super) fn shares(&self) -> Vec<u64> {
        let mut shares = vec![0_u64; self.nodes.len()];
        let last = self.points.last().map_or(0, |&(point, _)| point);
        for (before, (point, node)) in
            std::iter::once(last).chain(self.points.iter().map(|&(point, _)| point)).zip(&self.points)
        {
            let place = self.nodes.partition_point(|other| other < node);
            shares[place] += point.wrapping_sub(before);
        }
        shares
    }

    /// The first `count` nodes for a place: on distinct machines, and in distinct zones as far as there are enough.
    #[must_use]
    pub fn owners(&self, place: Place, count: usize, config: &RingConfig) -> Vec<NodeId> {
        self.find_owners(place, count, config).into_vec()
    }

    pub(super) fn find_owners(&self, place: Place, count: usize, config: &RingConfig) -> Owners {
        if config.params.placement == PlacementKind::Modulo {
            let size = self.nodes.len();
            let first = (place % size.max(1) as u64) as usize;
            return (0..count.min(size)).map(|n| self.nodes[(first + n) % size]).collect();
        }
        let start = self.points.partition_point(|&(point, _)| point < place);
        let walk = || self.points[start..].iter().chain(&self.points[..start]).map(|&(_, node)| node);
        if config.injected_bug.is(Bug::SameMachine) {
            return walk().take(count).collect();
        }
        // Otherwise it would walk around the whole ring in search of more.
        let count = count.min(self.nodes.len());
        let mut owners = Owners::new();
        for needs_zone in [true, false] {
            for node in walk() {
                if owners.len() == count {
                    return owners;
                }
                let zone = config.zone(node);
                let is_taken =
                    |owner: &NodeId| *owner == node || needs_zone && zone.is_some() && config.zone(*owner) == zone;
                if !owners.iter().any(is_taken) {
                    owners.push(node);
                }
            }
        }
        owners
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ring::config::RingParams;
    use seedstorm_model::process::ClusterLayout;
    use seedstorm_model::protocol::Setup;

    /// A join moves keys to the new node alone, and a departure only those that the departed node had (monotonicity;
    /// Karger and others, 1997, section 4).
    #[test]
    fn a_change_of_members_moves_no_other_keys() {
        let layout = ClusterLayout::new(&[("monitor", 1, 0), ("member", 9, 0)]);
        for salt in 0..20 {
            let params = RingParams { salt, points: 8, ..RingParams::default() };
            let config = RingConfig::new(&Setup { params: &params, bug: None, layout: &layout }).unwrap();
            let all = Placement::new((1..10).map(NodeId).collect(), &config);
            let without = Placement::new((1..9).map(NodeId).collect(), &config);
            for place in (0..1_000).map(|key| place(Key(key))) {
                let [all, without] = [&all, &without].map(|placement| placement.owners(place, 3, &config));
                let others: Vec<NodeId> = all.iter().copied().filter(|&node| node != NodeId(9)).collect();
                assert_eq!(without[..others.len()], others);
            }
        }
    }
}
