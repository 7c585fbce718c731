//! How many random numbers each node has drawn at the present instant. Its next turn at that instant goes on from
//! there, so that two requests that arrive together do not get the same numbers.

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;

/// The counts. They are not in the slots of the nodes, since only turns that share an instant with a draw read them.
#[derive(Clone, Debug, Default)]
pub(super) struct InstantDraws {
    /// The instant of the last draw of any node.
    last: Time,
    /// For each node, up to the highest one that has drawn: the instant of its last draw, and its draws then.
    of_nodes: Vec<(Time, u64)>,
}

impl InstantDraws {
    /// The draws of a node at this instant so far.
    #[inline(always)]
    pub(super) fn count(&self, node: NodeId, now: Time) -> u64 {
        if self.last != now {
            return 0;
        }
        self.of_nodes.get(node.index()).filter(|&&(at, _)| at == now).map_or(0, |&(_, count)| count)
    }

    /// Replaces them.
    #[inline(always)]
    pub(super) fn set(&mut self, node: NodeId, now: Time, count: u64) {
        if self.of_nodes.len() <= node.index() {
            self.extend_to(node);
        }
        (self.last, self.of_nodes[node.index()]) = (now, (now, count));
    }

    #[cold]
    fn extend_to(&mut self, node: NodeId) {
        self.of_nodes.resize(node.index() + 1, (Time::ZERO, 0));
    }
}
