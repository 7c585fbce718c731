//! Nodes that are up are not suspected; otherwise, how often and for how long they are.

use std::collections::{BTreeMap, BTreeSet};

use super::outages::Outages;
use super::pauses::Pauses;
use crate::heartbeat::topology::WatchGraph;
use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_base::time::Span;
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeId, Phase, Property, Time, WorldEvent,
};

/// **Strong accuracy**: no node is suspected before it crashes. While a node is paused, it may be suspected as well,
/// and after it restarts or resumes, for as long as a detection takes. Time in which the watcher is paused does not
/// count towards that limit.
///
/// A watcher must not blame its own pause on a peer. There are two exceptions, each for as long as a detection takes:
/// with a ping timeout of at most one period, after the watcher was paused while it handled an event; and with SWIM,
/// after any member was paused.
#[derive(Debug)]
pub struct StrongAccuracy {
    outages: Outages,
    pauses: Pauses,
    mistakes: Mistakes,
}

impl Property<Heartbeat> for StrongAccuracy {
    const NAME: &'static str = "strong_accuracy";
    const ABOUT: &'static str = "no node is suspected before it crashes or is paused; assumes timely messages, \
        with SWIM no recent pause of any member, and with a ping timeout of at most one period no recent pause of the \
        monitoring node while it handled an event";
    const NEEDS_FACT: &'static str = "suspected";
    const OPTIONAL: bool = true;

    fn new(config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self { outages: Outages::new(layout), pauses: Pauses::new(config), mistakes: Mistakes::new(config) }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        self.mistakes.record_fact(at, fact);
        let &Fact::Suspected(peer) = fact else { return Evaluation::Skip };
        let since = self.pauses.detection_began(at.node, at.now);
        if self.outages.was_unavailable(peer, since) || self.pauses.excuse_suspicion(at.node, at.now) {
            return Evaluation::Held;
        }
        Evidence::new("a node that is up is suspected").node(at.node).node(peer).value("suspected", peer).into()
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, Heartbeat>) -> Evaluation {
        self.pauses.record_checkpoint(nodes);
        Evaluation::Skip
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        self.outages.record_event(now, event);
        self.pauses.record_event(now, event);
        self.mistakes.record_event(now, event);
        Evaluation::Skip
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        self.mistakes.measured(now)
    }
}

/// Wrong suspicions before the first crash and the heal. Until then, every suspicion is wrong.
#[derive(Debug)]
struct Mistakes {
    graph: WatchGraph,
    /// The time at the start of a run in which the detector cannot make a mistake.
    start_up: Span,
    /// When counting ended, if it has.
    ended: Option<Time>,
    /// When the latest mistake of each pair began, and whether it lasts.
    last: BTreeMap<(NodeId, NodeId), (Time, bool)>,
    /// Number of mistakes.
    count: u64,
    recurrences: Vec<Span>,
    durations: Vec<Span>,
    /// Total duration of the mistakes that have ended.
    total_duration: u128,
}

impl Mistakes {
    fn new(config: &HeartbeatConfig) -> Self {
        Self {
            graph: config.watch_graph,
            start_up: config.start_up(),
            ended: None,
            last: BTreeMap::new(),
            count: 0,
            recurrences: Vec::new(),
            durations: Vec::new(),
            total_duration: 0,
        }
    }

    fn record_fact(&mut self, EventContext { now, node, .. }: EventContext, fact: &Fact) {
        if self.ended.is_some() {
            return;
        }
        match *fact {
            Fact::Suspected(peer) => {
                self.count += 1;
                if let Some((before, _)) = self.last.insert((node, peer), (now, true)) {
                    self.recurrences.push(now.since(before));
                }
            }
            Fact::Trusted(peer) => {
                if let Some((began, is_on @ true)) = self.last.get_mut(&(node, peer)) {
                    *is_on = false;
                    let lasted = now.since(*began);
                    self.durations.push(lasted);
                    self.total_duration += u128::from(lasted.0);
                }
            }
            _ => {}
        }
    }

    fn record_event(&mut self, now: Time, event: &WorldEvent) {
        let ends = matches!(
            event,
            WorldEvent::Crash { .. }
                | WorldEvent::Refused { .. }
                | WorldEvent::Retire { .. }
                | WorldEvent::Phase(Phase::Liveness)
        );
        if ends {
            self.ended.get_or_insert(now);
        }
    }

    fn measured(&self, now: Time) -> Vec<Measure> {
        let until = self.ended.unwrap_or(now);
        let open = self.last.values().filter(|(_, is_on)| *is_on);
        let open: u128 = open.map(|&(began, _)| u128::from(until.since(began).0)).sum();
        let whole = u128::from(until.0.saturating_sub(self.start_up.0)) * u128::from(self.graph.pairs());
        let part = whole.saturating_sub(self.total_duration + open);
        vec![
            Measure::new(
                "mistake_recurrence",
                "time from one wrong suspicion to the next of the same pair, if both are within the run (T_MR)",
                Reading::Times(self.recurrences.clone()),
            )
            .larger_is_better(),
            Measure::new(
                "mistakes",
                "wrong suspicions per pair and second before the first crash; the inverse is E(T_MR), not truncated by the end of the run",
                Reading::Rate { count: self.count, over: whole },
            ),
            Measure::new(
                "mistake_duration",
                "duration of wrong suspicions that end within the run (T_M)",
                Reading::Times(self.durations.clone()),
            ),
            Measure::new(
                "query_accuracy",
                "probability that the detector's output is correct at a random time before the first crash (P_A)",
                Reading::TimeShare { part, whole },
            )
            .larger_is_better(),
        ]
    }
}

/// **Weak accuracy**: at least one node that never crashes is never suspected. The two exceptions of
/// [`StrongAccuracy`] apply here too.
#[derive(Debug)]
pub struct WeakAccuracy {
    graph: WatchGraph,
    outages: Outages,
    pauses: Pauses,
    suspected: BTreeSet<NodeId>,
}

impl Property<Heartbeat> for WeakAccuracy {
    const NAME: &'static str = "weak_accuracy";
    const ABOUT: &'static str =
        "some node that never crashes or is paused is never suspected, under the assumptions of strong accuracy";
    const OPTIONAL: bool = true;

    fn new(config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self {
            graph: config.watch_graph,
            outages: Outages::new(layout),
            pauses: Pauses::new(config),
            suspected: BTreeSet::new(),
        }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        if let &Fact::Suspected(peer) = fact
            && !self.suspected.contains(&peer)
            && !self.pauses.excuse_suspicion(at.node, at.now)
        {
            self.suspected.insert(peer);
        }
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, Heartbeat>) -> Evaluation {
        self.pauses.record_checkpoint(nodes);
        Evaluation::Skip
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        self.outages.record_event(now, event);
        self.pauses.record_event(now, event);
        if !matches!(event, WorldEvent::Phase(_)) {
            return Evaluation::Skip;
        }
        let watched = (0..self.graph.nodes()).map(NodeId).filter(|&node| self.graph.watching(node) > 0);
        let mut correct = watched.filter(|&node| !self.outages.had_outage(node)).peekable();
        if correct.peek().is_none() {
            return Evaluation::Skip;
        }
        if correct.any(|node| !self.suspected.contains(&node)) {
            return Evaluation::Held;
        }
        Evidence::new("every node that never crashed was suspected").into()
    }
}
