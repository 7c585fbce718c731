//! Collects the delays of threads in a run, and in a trial run the points at which they could be delayed.

use seedstorm_base::ids::NodeId;
use seedstorm_model::process::jitter::{Delay, DelayPoint, PointCounts, PointsByNode};

#[derive(Clone, Default)]
pub(crate) struct Delays {
    pub(crate) injected: Vec<Delay>,
    /// Whether the tests of a trial run are running.
    pub(crate) counts_points: bool,
    pub(crate) points: PointsByNode,
}

impl Delays {
    /// Adds the points and the delays of one turn.
    pub(crate) fn add(&mut self, node: NodeId, passed: PointCounts, delays: Vec<Delay>) {
        self.injected.extend(delays);
        if self.counts_points {
            self.points.resize_with(self.points.len().max(node.index() + 1), Default::default);
            for (point, count) in DelayPoint::ALL.into_iter().zip(passed).filter(|(_, it)| it.main + it.background > 0)
            {
                let total = self.points[node.index()].entry(point).or_default();
                total.main += count.main;
                total.background += count.background;
            }
        }
    }
}
