//! Which links no fault touches. Most messages take such a link, and need no search through the faults.

use super::ActiveLinkFault;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::Span;

/// Bit `to` of row `from` is set if a fault touches that link. Only the first 64 nodes are listed.
#[derive(Clone)]
pub(super) struct TouchedLinks([u64; 64]);

impl TouchedLinks {
    pub(super) fn by(faults: &[ActiveLinkFault]) -> Self {
        let mut rows = [0; 64];
        let is_listed = |node: &NodeId| node.0 < u64::BITS;
        for cut in faults.iter().flat_map(|fault| &fault.cuts) {
            let receivers = cut.to.iter().take_while(is_listed).fold(0, |bits, to| bits | 1 << to.0);
            cut.from.iter().take_while(is_listed).for_each(|from| rows[from.index()] |= receivers);
        }
        Self(rows)
    }

    /// `None` if an end is not among the first nodes.
    #[inline(always)]
    pub(super) fn is_clear(&self, from: NodeId, to: NodeId) -> Option<bool> {
        Some(self.0.get(from.index())?.checked_shr(to.0)? & 1 == 0)
    }
}

/// The healed core. No message between its nodes is lost.
#[derive(Clone)]
pub(super) struct Core {
    /// A bit for each node. A large core has many gaps, among which a set of ranges would have to search.
    nodes: Vec<u64>,
    /// The longest delay between them.
    pub(super) delay: Span,
    /// Whether a fault has touched a link between them.
    is_touched: bool,
}

impl Core {
    pub(super) fn new(members: &NodeSet, delay: Span, faults: &[ActiveLinkFault]) -> Self {
        let mut nodes = vec![0; members.last().map_or(0, |last| last.index() / 64 + 1)];
        members.iter().for_each(|node| nodes[node.index() / 64] |= 1 << (node.0 % 64));
        let mut core = Self { nodes, delay, is_touched: false };
        faults.iter().for_each(|fault| core.note(fault));
        core
    }

    /// A fault is active.
    pub(super) fn note(&mut self, fault: &ActiveLinkFault) {
        let meets = |nodes: &NodeSet| nodes.iter().any(|node| self.contains(node));
        self.is_touched |= fault.cuts.iter().any(|cut| meets(&cut.from) && meets(&cut.to));
    }

    #[inline(always)]
    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.nodes.get(node.index() / 64).is_some_and(|bits| bits >> (node.0 % 64) & 1 == 1)
    }

    #[inline]
    pub(super) fn is_clear(&self, from: NodeId, to: NodeId) -> bool {
        !self.is_touched && self.contains(from) && self.contains(to)
    }
}
