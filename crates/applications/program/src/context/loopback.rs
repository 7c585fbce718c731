//! Collects when the processes of one machine send data to each other over TCP.

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};

/// Segments that are closer together than this are recorded as one.
const RESOLUTION: Span = Span::ms(1);

#[derive(Clone, Default)]
pub(crate) struct LoopbackTraffic {
    /// Whether any machine has had such traffic.
    pub(crate) exists: bool,
    /// The most ports on which one machine has listened at once.
    pub(crate) most_listeners: usize,
    /// The nodes on which the ordinary tests of a trial run are running now.
    pub(crate) recorded_nodes: Vec<NodeId>,
    /// The times of the traffic there.
    pub(crate) times: Vec<Time>,
}

impl LoopbackTraffic {
    pub(crate) fn add(&mut self, node: NodeId, now: Time) {
        self.exists = true;
        if self.recorded_nodes.contains(&node) && self.times.last().is_none_or(|&last| now.since(last) >= RESOLUTION) {
            self.times.push(now);
        }
    }
}
