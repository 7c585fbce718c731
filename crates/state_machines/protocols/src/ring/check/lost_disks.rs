//! Which confirmed writes a read must still find, although disks were lost.
//!
//! A member that has lost its disk answers no reads until it has fetched its keys from the others. So any number of
//! disks may be lost one after another, with two exceptions: as many at once as a write needs may have been all that
//! had it, and a write that was under way may have counted a disk that no longer had it.

use crate::ring::{Ring, RingConfig};
use seedstorm_base::ids::NodeId;
use seedstorm_base::vec_map::VecSet;
use seedstorm_model::property::{EventContext, NodeView, Time, WorldEvent};

/// The losses of a run.
#[derive(Debug)]
pub(super) struct LostDisks {
    /// The copies that a read and a write have in common, and those that a write needs.
    overlap: usize,
    write: usize,
    /// When each disk was lost.
    losses: Vec<Time>,
    /// The nodes that have not got their keys back yet.
    empty: VecSet<NodeId>,
    /// The periods in which these were too many.
    too_many: Vec<[Time; 2]>,
}

impl LostDisks {
    pub(super) fn new(config: &RingConfig) -> Self {
        Self::with_quorums(config.overlap() as usize, config.params.write as usize)
    }

    pub(super) fn with_quorums(overlap: usize, write: usize) -> Self {
        Self { overlap, write, losses: Vec::new(), empty: VecSet::new(), too_many: Vec::new() }
    }

    pub(super) fn on_world_event(&mut self, now: Time, event: &WorldEvent) {
        if let WorldEvent::Crash { node, lost_disk: true } = *event {
            self.losses.push(now);
            if self.empty.insert(node) && self.empty.len() == self.write {
                self.too_many.push([now, Time::MAX]);
            }
        }
    }

    /// Notices that a member has its keys again. A monitor never has what it lost.
    #[inline]
    pub(super) fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Ring>) {
        if !self.empty.is_empty()
            && view.disk.is_complete
            && self.empty.remove(&at.node)
            && self.empty.len() + 1 == self.write
            && let Some([_, end]) = self.too_many.last_mut()
        {
            *end = at.now;
        }
    }

    /// How many disks were lost by this time. Reads that end after as many losses have the same excuses.
    pub(super) fn until(&self, time: Time) -> usize {
        self.losses.partition_point(|&lost| lost <= time)
    }

    /// Whether a read that ended at `read` may miss a write that began and was confirmed at these times.
    pub(super) fn excuses(&self, [began, confirmed]: [Time; 2], read: Time) -> bool {
        if self.losses.is_empty() {
            return false;
        }
        let was_under_way = self.until(confirmed) > self.losses.partition_point(|&lost| lost < began);
        let was_wiped_out = self.too_many.iter().any(|&[from, to]| from <= read && began <= to);
        self.until(read) >= self.overlap.max(1) && (was_under_way || was_wiped_out)
    }
}
