//! How soon a crash is noticed.

use std::collections::{BTreeMap, BTreeSet};

use super::outages::Outages;
use super::pauses::Pauses;
use crate::heartbeat::topology::WatchGraph;
use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_base::time::Span;
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeId, Property, Time, WorldEvent,
};

/// **Detection bound**: every watcher of a node that is down suspects it within the detector's bound, and continues to
/// suspect it while it stays down. If the watcher itself restarts or was paused, its bound starts then. NFD-E learns
/// pauses that held heartbeats back as if they were network delays, so its bound grows by the longest such pause of the
/// watcher and that of the sender.
///
/// It measures T_D: the time from a crash to the suspicion that lasts. If a node is already suspected when it crashes,
/// its detection time is zero.
#[derive(Debug)]
pub struct DetectionBound {
    graph: WatchGraph,
    /// The detector's bound, if known.
    bound: Option<Span>,
    outages: Outages,
    pauses: Pauses,
    /// Suspicions, as pairs of a watcher and the peer that it suspects.
    suspicions: BTreeSet<(NodeId, NodeId)>,
    /// Deadlines for suspicions, as (deadline, watcher, peer). An entry is outdated if the pair has a different
    /// deadline by now.
    due: BTreeSet<(Time, NodeId, NodeId)>,
    /// For each node that is down and each watcher that was up when it crashed: how long the latest suspicion took.
    open: BTreeMap<(NodeId, NodeId), Option<Span>>,
    detected: Vec<Span>,
    /// Number of crashes that ended unnoticed, counted for each watcher.
    missed: u64,
}

impl DetectionBound {
    /// When `watcher` must suspect `peer`; `None` if it need not.
    fn deadline(&self, watcher: NodeId, peer: NodeId) -> Option<Time> {
        let (down, able) = (self.outages.down_since(peer)?, self.outages.working_since(watcher)?);
        Some(down.max(able) + self.bound? + self.pauses.learned_delay(watcher, peer))
    }

    fn expect(&mut self, watcher: NodeId, peer: NodeId) {
        if let Some(deadline) = self.deadline(watcher, peer) {
            self.due.insert((deadline, watcher, peer));
        }
    }

    /// Checks the deadlines that have passed.
    fn check_deadlines(&mut self, now: Time) -> Evaluation {
        let mut evaluation = Evaluation::Skip;
        while let Some(&(deadline, watcher, peer)) = self.due.first().filter(|due| due.0 < now) {
            self.due.pop_first();
            if self.deadline(watcher, peer) == Some(deadline) {
                if !self.suspicions.contains(&(watcher, peer)) {
                    return self.broken("a crash is not noticed in time", watcher, peer);
                }
                evaluation = Evaluation::Held;
            }
        }
        evaluation
    }

    fn broken(&self, kind: &str, watcher: NodeId, peer: NodeId) -> Evaluation {
        let evidence = Evidence::new(kind).node(watcher).node(peer).value("down", peer).value("bound", self.bound);
        evidence.value("since", self.outages.down_since(peer)).into()
    }

    fn node_went_down(&mut self, node: NodeId) {
        self.clear_memory(node);
        for watcher in self.graph.watchers(node) {
            if self.outages.down_since(watcher).is_none() {
                let at_once = self.suspicions.contains(&(watcher, node)).then_some(Span::ZERO);
                self.open.insert((node, watcher), at_once);
            }
            self.expect(watcher, node);
        }
    }

    /// Handles the loss of a node's memory. Its suspicions are gone, and the detection times that it reached are final.
    fn clear_memory(&mut self, watcher: NodeId) {
        let of = (watcher, NodeId(0))..=(watcher, NodeId(u32::MAX));
        let forgotten: Vec<(NodeId, NodeId)> = self.suspicions.range(of).copied().collect();
        for pair in forgotten {
            self.suspicions.remove(&pair);
        }
        for peer in self.graph.watched_by(watcher) {
            if let Some(took) = self.open.remove(&(peer, watcher)) {
                self.detected.extend(took);
            }
        }
    }

    fn node_came_up(&mut self, node: NodeId) {
        for watcher in self.graph.watchers(node) {
            match self.open.remove(&(node, watcher)) {
                Some(Some(took)) => self.detected.push(took),
                Some(None) => self.missed += 1,
                None => {}
            }
        }
        for peer in self.graph.watched_by(node) {
            self.expect(node, peer);
        }
    }
}

impl Property<Heartbeat> for DetectionBound {
    const NAME: &'static str = "detection_bound";
    const ABOUT: &'static str = "a node that is down is suspected within the detector's time bound, and stays suspected while it is down; \
        with estimated clocks, pauses that held heartbeats back extend the bound";
    const OPTIONAL: bool = true;

    fn new(config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self {
            graph: config.watch_graph,
            bound: config.detection(),
            outages: Outages::new(layout),
            pauses: Pauses::new(config),
            suspicions: BTreeSet::new(),
            due: BTreeSet::new(),
            open: BTreeMap::new(),
            detected: Vec::new(),
            missed: 0,
        }
    }

    fn on_fact(&mut self, EventContext { now, node, .. }: EventContext, fact: &Fact) -> Evaluation {
        let (Fact::Suspected(peer) | Fact::Trusted(peer)) = *fact else { return Evaluation::Skip };
        let suspects = matches!(fact, Fact::Suspected(_));
        if suspects {
            self.suspicions.insert((node, peer));
        } else {
            self.suspicions.remove(&(node, peer));
        }
        let Some(down) = self.outages.down_since(peer) else { return Evaluation::Skip };
        if let Some(took) = self.open.get_mut(&(peer, node)) {
            *took = suspects.then(|| now.since(down));
        }
        match self.deadline(node, peer) {
            // There is no bound, or it does not apply yet.
            None => Evaluation::Skip,
            Some(deadline) if now <= deadline => Evaluation::Held,
            Some(_) if suspects => self.broken("a crash is noticed late", node, peer),
            Some(_) => self.broken("a node that is down is trusted again", node, peer),
        }
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        let evaluation = self.check_deadlines(now);
        let was_down = |node| self.outages.down_since(node).is_some();
        // A node that is down can go down again, with its machine or for good. The first time counts.
        let crashed = match *event {
            WorldEvent::Crash { node, .. } | WorldEvent::Refused { node } | WorldEvent::Retire { node } => {
                (!was_down(node)).then_some(node)
            }
            _ => None,
        };
        self.outages.record_event(now, event);
        self.pauses.record_event(now, event);
        crashed.into_iter().for_each(|node| self.node_went_down(node));
        match *event {
            WorldEvent::Boot { node, life } if life > 1 => self.node_came_up(node),
            WorldEvent::Boot { node, .. } if self.outages.had_outage(node) => self.node_came_up(node),
            WorldEvent::Resume { node } => self.node_came_up(node),
            _ => {}
        }
        evaluation
    }

    fn on_checkpoint(&mut self, now: Time, nodes: ClusterView<'_, Heartbeat>) -> Evaluation {
        self.pauses.record_checkpoint(nodes);
        self.check_deadlines(now)
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        let times: Vec<Span> = self.detected.iter().copied().chain(self.open.values().copied().flatten()).collect();
        // A node that has been down for less than the bound may still be noticed.
        let overdue = |&(&(node, _), took): &(&(NodeId, NodeId), &Option<Span>)| {
            let since = self.outages.down_since(node).unwrap_or(now);
            took.is_none() && self.bound.is_some_and(|bound| now > since + bound)
        };
        let unnoticed = self.missed + self.open.iter().filter(overdue).count() as u64;
        let noticed = times.len() as u128;
        let whole = noticed + u128::from(unnoticed);
        vec![
            Measure::new(
                "detection_time",
                "detection time (T_D): from a crash to the suspicion that lasts until the node is back, for detected \
                 crashes",
                Reading::Times(times),
            ),
            Measure::new(
                "noticed",
                "share of crashes that were detected, counted for each monitoring node",
                Reading::Share { part: noticed, whole },
            )
            .larger_is_better(),
        ]
    }
}
