//! Records the pauses of each node, and says what they excuse in each detector.
//!
//! A pause is *mid-turn* if it stops a node while it handles an event. The node has then read its clock, but its
//! messages leave only after the pause.

use std::collections::{BTreeMap, BTreeSet};

use crate::heartbeat::config::DetectorConfig;
use crate::heartbeat::hybrid::Channels;
use crate::heartbeat::{Detector, Heartbeat, HeartbeatConfig};
use seedstorm_base::time::Span;
use seedstorm_model::property::{ClusterView, NodeId, Time, WorldEvent};

/// The pauses of a run.
#[derive(Debug)]
pub(super) struct Pauses {
    detector: DetectorConfig,
    /// How long a detection takes; without limit if `None`.
    detection: Option<Span>,
    /// The pauses of each node, oldest first. Pauses that overlap or touch count as one.
    by_node: BTreeMap<NodeId, Vec<Pause>>,
    /// The nodes that were paused since the last checkpoint.
    newly_paused: BTreeSet<NodeId>,
}

#[derive(Debug)]
struct Pause {
    began: Time,
    ended: Option<Time>,
    is_mid_turn: bool,
}

impl Pauses {
    pub(super) fn new(config: &HeartbeatConfig) -> Self {
        Self {
            detector: config.detector_config,
            detection: config.detection(),
            by_node: BTreeMap::new(),
            newly_paused: BTreeSet::new(),
        }
    }

    pub(super) fn record_event(&mut self, now: Time, event: &WorldEvent) {
        match *event {
            WorldEvent::Pause { node } => {
                self.newly_paused.insert(node);
                let pauses = self.by_node.entry(node).or_default();
                match pauses.last_mut() {
                    Some(last) if last.ended.is_none_or(|ended| ended == now) => last.ended = None,
                    _ => pauses.push(Pause { began: now, ended: None, is_mid_turn: false }),
                }
            }
            WorldEvent::Resume { node }
            | WorldEvent::Crash { node, .. }
            | WorldEvent::Refused { node }
            | WorldEvent::Retire { node } => {
                if let Some(last) = self.last_mut(node) {
                    last.ended.get_or_insert(now);
                }
            }
            _ => {}
        }
    }

    /// Notes which of the new pauses are mid-turn. A checkpoint follows each fault.
    pub(super) fn record_checkpoint(&mut self, nodes: ClusterView<'_, Heartbeat>) {
        while let Some(node) = self.newly_paused.pop_first() {
            if let Some(last) = self.last_mut(node) {
                last.is_mid_turn |= nodes.get(node).is_some_and(|view| view.mid_turn);
            }
        }
    }

    /// The earliest instant that can explain what `watcher` suspects now. Since then, the watcher has run for as long
    /// as a detection takes.
    pub(super) fn detection_began(&self, watcher: NodeId, now: Time) -> Time {
        let Some(detection) = self.detection else { return Time::ZERO };
        let mut began = Time(now.0.saturating_sub(detection.0));
        for pause in self.of(watcher).iter().rev() {
            let ended = pause.ended.unwrap_or(now);
            if ended < began {
                break;
            }
            began = Time(began.0.saturating_sub(ended.since(pause.began).0));
        }
        began
    }

    /// Whether a recent pause can make a correct `watcher` suspect a peer that ran all the time.
    pub(super) fn excuse_suspicion(&self, watcher: NodeId, now: Time) -> bool {
        let began = self.detection_began(watcher, now);
        let is_recent = |pause: &Pause| pause.ended.is_none_or(|ended| ended >= began);
        match self.detector {
            // The pause may have held pings back, and their timeout ends before the next round can reveal that.
            DetectorConfig::Active(pings) | DetectorConfig::Hybrid(Channels { pings, .. }) => {
                let mut recent = self.of(watcher).iter().rev().take_while(|pause| is_recent(pause));
                !pings.rounds_overlap() && recent.any(|pause| pause.is_mid_turn)
            }
            // A member's probes and suspicions expire while it is paused, and the others adopt its conclusions.
            DetectorConfig::Swim(_) => self.by_node.values().any(|pauses| pauses.last().is_some_and(is_recent)),
            DetectorConfig::Passive(_) | DetectorConfig::Estimated(_) | DetectorConfig::Phi(_) => false,
        }
    }

    /// How much longer `watcher` may need to suspect `peer` because of earlier pauses. NFD-E cannot tell a heartbeat
    /// that waited in a paused node from one that the network delayed, and expects later ones to be late as well.
    pub(super) fn learned_delay(&self, watcher: NodeId, peer: NodeId) -> Span {
        if !matches!(self.detector, DetectorConfig::Estimated(_)) {
            return Span::ZERO;
        }
        let length = |pause: &Pause| Some(pause.ended?.since(pause.began));
        let at_watcher = self.of(watcher).iter().filter_map(length).max();
        let at_sender = self.of(peer).iter().filter(|pause| pause.is_mid_turn).filter_map(length).max();
        at_watcher.unwrap_or_default() + at_sender.unwrap_or_default()
    }

    /// Whether pauses have taught `watcher` to wait for `peer` longer than the liveness phase allows. `state` is the
    /// watcher's, and has the peer in `slot`.
    pub(super) fn excuse_waiting(&self, watcher: NodeId, peer: NodeId, state: &Heartbeat, slot: usize) -> bool {
        let (DetectorConfig::Estimated(estimate), Detector::Estimated(state)) = (self.detector, &state.detector) else {
            return false;
        };
        // `HeartbeatConfig::settles_within` allows at least this much beyond one detection.
        let margin = estimate.detection(Span::ZERO) + estimate.schedule.every.times(2 * estimate.window as u64);
        state.expected_lateness(slot) > margin && self.learned_delay(watcher, peer) > margin
    }

    fn of(&self, node: NodeId) -> &[Pause] {
        self.by_node.get(&node).map_or(&[], Vec::as_slice)
    }

    fn last_mut(&mut self, node: NodeId) -> Option<&mut Pause> {
        self.by_node.get_mut(&node)?.last_mut()
    }
}
