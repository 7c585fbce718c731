//! Which nodes are down or paused, and when they were last.

use std::collections::BTreeMap;

use seedstorm_model::property::{ClusterLayout, NodeId, Time, WorldEvent};

/// The outages of each node. Nodes that never had one have no entry.
#[derive(Debug)]
pub(super) struct Outages(BTreeMap<NodeId, Outage>);

#[derive(Clone, Copy, Debug, Default)]
struct Outage {
    /// When it went down, if it is down.
    down: Option<Time>,
    /// When it was paused, if it is paused.
    paused: Option<Time>,
    /// When the last outage ended.
    ended: Time,
}

impl Outages {
    /// Spare nodes are down until they are started.
    pub(super) fn new(layout: &ClusterLayout) -> Self {
        let not_started = Outage { down: Some(Time::ZERO), ..Outage::default() };
        Self(layout.nodes().filter(|&node| layout.is_spare(node)).map(|node| (node, not_started)).collect())
    }

    pub(super) fn record_event(&mut self, now: Time, event: &WorldEvent) {
        match *event {
            WorldEvent::Crash { node, .. } | WorldEvent::Refused { node } | WorldEvent::Retire { node } => {
                let outage = self.0.entry(node).or_default();
                *outage = Outage { down: outage.down.or(Some(now)), paused: None, ..*outage };
            }
            WorldEvent::Pause { node } => {
                self.0.entry(node).or_default().paused.get_or_insert(now);
            }
            // A node without an entry boots for the first time.
            WorldEvent::Boot { node, .. } => {
                if let Some(outage) = self.0.get_mut(&node) {
                    *outage = Outage { ended: now, ..Outage::default() };
                }
            }
            WorldEvent::Resume { node } => {
                if let Some(outage) = self.0.get_mut(&node) {
                    *outage = Outage { paused: None, ended: now, ..*outage };
                }
            }
            _ => {}
        }
    }

    /// When a node went down, if it is down.
    pub(super) fn down_since(&self, node: NodeId) -> Option<Time> {
        self.0.get(&node)?.down
    }

    /// The nodes that are down, and when they went down.
    pub(super) fn down(&self) -> impl Iterator<Item = (NodeId, Time)> {
        self.0.iter().filter_map(|(&node, outage)| Some((node, outage.down?)))
    }

    /// When a node was last able to work again. `None` if it is down or paused.
    pub(super) fn working_since(&self, node: NodeId) -> Option<Time> {
        match self.0.get(&node) {
            None => Some(Time::ZERO),
            Some(outage) => (outage.down.is_none() && outage.paused.is_none()).then_some(outage.ended),
        }
    }

    /// Whether a node was down or paused at any time from `since` on.
    pub(super) fn was_unavailable(&self, node: NodeId, since: Time) -> bool {
        self.0
            .get(&node)
            .is_some_and(|outage| outage.down.is_some() || outage.paused.is_some() || outage.ended >= since)
    }

    /// Whether a node was ever down or paused.
    pub(super) fn had_outage(&self, node: NodeId) -> bool {
        self.0.contains_key(&node)
    }
}
