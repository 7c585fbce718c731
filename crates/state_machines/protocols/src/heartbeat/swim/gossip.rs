//! Updates that are still to be spread (section 4.1).

use std::collections::VecDeque;

use smallvec::SmallVec;

use seedstorm_model::process::NodeId;

/// Marks an update that need not be spread any more.
const FULLY_SPREAD: u8 = u8::MAX;

/// The members whose updates are still to be passed on. Each update is sent `limit` times, a bounded number of updates
/// fits into one message, and those that were sent least often go first. Only the latest update about each member is
/// kept.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Gossip {
    limit: u8,
    /// How often the update about each member was sent; [`FULLY_SPREAD`] when that is enough.
    sent: Vec<u8>,
    /// Members by how often their updates were sent. An entry that disagrees with `sent` is outdated.
    waiting: Vec<VecDeque<NodeId>>,
}

impl Gossip {
    /// Creates an empty queue for this many members, whose updates are each sent `limit` times.
    #[must_use]
    pub(super) fn new(members: usize, limit: u8) -> Self {
        Self { limit, sent: vec![FULLY_SPREAD; members], waiting: vec![VecDeque::new(); limit.into()] }
    }

    /// Queues an update about this member. It replaces the previous one.
    pub(super) fn add(&mut self, of: NodeId) {
        if self.sent[of.index()] != 0 {
            self.sent[of.index()] = 0;
            self.waiting[0].push_back(of);
        }
    }

    /// Takes the members whose updates go into a message with room for `room` updates.
    pub(super) fn take(&mut self, room: usize) -> Vec<NodeId> {
        let mut taken: SmallVec<[(NodeId, u8); 32]> = SmallVec::new();
        for (times, waiting) in (0..self.limit).zip(&mut self.waiting) {
            while taken.len() < room
                && let Some(of) = waiting.pop_front()
            {
                if self.sent[of.index()] == times {
                    // For now, so that it is not taken twice.
                    self.sent[of.index()] = FULLY_SPREAD;
                    taken.push((of, times + 1));
                }
            }
        }
        for &(of, times) in &taken {
            if let Some(waiting) = self.waiting.get_mut(usize::from(times)) {
                self.sent[of.index()] = times;
                waiting.push_back(of);
            }
        }
        taken.iter().map(|&(of, _)| of).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(taken: &[NodeId]) -> Vec<u32> {
        taken.iter().map(|of| of.0).collect()
    }

    #[test]
    fn update_is_sent_up_to_the_limit() {
        let mut gossip = Gossip::new(4, 3);
        gossip.add(NodeId(2));
        for _ in 0..3 {
            assert_eq!(numbers(&gossip.take(8)), [2]);
        }
        assert!(gossip.take(8).is_empty());
    }

    #[test]
    fn least_often_sent_update_goes_first() {
        let mut gossip = Gossip::new(4, 3);
        gossip.add(NodeId(0));
        gossip.add(NodeId(1));
        assert_eq!(numbers(&gossip.take(1)), [0]);
        assert_eq!(numbers(&gossip.take(1)), [1]);
        gossip.add(NodeId(3));
        assert_eq!(numbers(&gossip.take(2)), [3, 0]);
        assert_eq!(numbers(&gossip.take(2)), [1, 3]);
    }

    #[test]
    fn newer_update_replaces_the_old_one() {
        let mut gossip = Gossip::new(4, 2);
        gossip.add(NodeId(1));
        gossip.take(8);
        for _ in 0..3 {
            gossip.add(NodeId(1));
        }
        assert_eq!(numbers(&gossip.take(8)), [1]);
        assert_eq!(numbers(&gossip.take(8)), [1]);
        assert!(gossip.take(8).is_empty());
    }

    #[test]
    fn updates_in_a_message_are_limited() {
        let mut gossip = Gossip::new(40, 2);
        (0..40).for_each(|of| gossip.add(NodeId(of)));
        let taken: Vec<usize> = std::iter::from_fn(|| Some(gossip.take(7).len()).filter(|&n| n > 0)).collect();
        assert_eq!(taken.iter().sum::<usize>(), 80);
        assert!(taken[..11].iter().all(|&n| n == 7));
    }
}
