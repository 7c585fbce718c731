//! Deadlines for participants.

use std::collections::{BTreeMap, BTreeSet};

use crate::commit::Txn;
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;

/// Deadlines for pairs of a transaction and a participant, sorted by time.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Deadlines {
    order: BTreeSet<(Time, Txn, NodeId)>,
    of: BTreeMap<(Txn, NodeId), Time>,
}

impl Deadlines {
    pub(super) fn set(&mut self, txn: Txn, node: NodeId, by: Time) {
        self.unset(txn, node);
        self.of.insert((txn, node), by);
        self.order.insert((by, txn, node));
    }

    pub(super) fn unset(&mut self, txn: Txn, node: NodeId) -> bool {
        let Some(by) = self.of.remove(&(txn, node)) else { return false };
        self.order.remove(&(by, txn, node))
    }

    pub(super) fn is_set(&self, txn: Txn, node: NodeId) -> bool {
        self.of.contains_key(&(txn, node))
    }

    /// Removes all deadlines of a transaction.
    pub(super) fn forget(&mut self, txn: Txn) {
        let all = (txn, NodeId(0))..=(txn, NodeId(u32::MAX));
        let nodes: Vec<NodeId> = self.of.range(all).map(|(&(_, node), _)| node).collect();
        nodes.into_iter().for_each(|node| {
            self.unset(txn, node);
        });
    }

    /// The earliest deadline, if it has passed.
    pub(super) fn overdue(&self, now: Time) -> Option<(Time, Txn, NodeId)> {
        self.order.first().copied().filter(|&(by, ..)| by < now)
    }
}
