//! Nodes that are down are suspected.

use super::outages::Outages;
use super::pauses::Pauses;
use crate::heartbeat::topology::WatchGraph;
use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, FaultKind, NodeId, NodeSet, Property, Time,
    WorldEvent,
};

/// The faults that take nodes down.
const TAKE_DOWN: &[FaultKind] = &[FaultKind::Crash, FaultKind::Kill, FaultKind::Power, FaultKind::Retire];

/// **Strong completeness**: a node that is down for good is eventually suspected by every correct node that watches it.
///
/// An NFD-E watcher is exempt while a long pause makes it expect the next heartbeat later than the run may last.
#[derive(Debug)]
pub struct StrongCompleteness {
    graph: WatchGraph,
    outages: Outages,
    pauses: Pauses,
}

impl StrongCompleteness {
    /// The watchers of this node that are in the core and do not suspect it, although they should.
    fn unaware(&self, node: NodeId, core: &NodeSet, nodes: ClusterView<'_, Heartbeat>) -> impl Iterator<Item = NodeId> {
        let suspects = move |watcher: NodeId| {
            nodes.get(watcher).is_some_and(|view| view.state.suspects(&self.graph, watcher, node))
        };
        let may_wait = move |watcher: NodeId| {
            let watching = nodes.get(watcher).zip(self.graph.slot(watcher, node));
            watching.is_some_and(|(view, slot)| self.pauses.excuse_waiting(watcher, node, view.state, slot))
        };
        self.graph
            .watchers(node)
            .filter(move |&watcher| core.contains(watcher) && !suspects(watcher) && !may_wait(watcher))
    }
}

impl Property<Heartbeat> for StrongCompleteness {
    const NAME: &'static str = "strong_completeness";
    const ABOUT: &'static str = "a node that is permanently down is eventually suspected by every correct node that monitors it; \
        with estimated clocks, assumes that no long pause has moved the deadline beyond the run";
    const NEEDS_FAULTS: &'static [FaultKind] = TAKE_DOWN;

    fn new(config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self { graph: config.watch_graph, outages: Outages::new(layout), pauses: Pauses::new(config) }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        match fact {
            &Fact::Suspected(peer) if self.outages.down_since(peer).is_some() => Evaluation::Held,
            _ => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        self.outages.record_event(now, event);
        self.pauses.record_event(now, event);
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, Heartbeat>) -> Evaluation {
        self.pauses.record_checkpoint(nodes);
        Evaluation::Skip
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Heartbeat>) -> Convergence {
        let mut unaware = self
            .outages
            .down()
            .flat_map(|(node, _)| self.unaware(node, core, nodes).map(move |watcher| (watcher, node)));
        unaware.next().map_or(Convergence::Done, |(watcher, node)| {
            Convergence::Waiting(format!("{watcher} does not suspect {node}, which is down"))
        })
    }
}

/// **Weak completeness**: a node that is down for good is eventually suspected by some correct node, if any watches it.
#[derive(Debug)]
pub struct WeakCompleteness(StrongCompleteness);

impl Property<Heartbeat> for WeakCompleteness {
    const NAME: &'static str = "weak_completeness";
    const ABOUT: &'static str =
        "a node that is permanently down is eventually suspected by some correct node that monitors it";
    const NEEDS_FAULTS: &'static [FaultKind] = TAKE_DOWN;

    fn new(config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self(StrongCompleteness::new(config, layout))
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        self.0.on_fact(at, fact)
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        self.0.on_world_event(now, event)
    }

    fn on_checkpoint(&mut self, now: Time, nodes: ClusterView<'_, Heartbeat>) -> Evaluation {
        self.0.on_checkpoint(now, nodes)
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Heartbeat>) -> Convergence {
        let unnoticed = |node: NodeId| {
            let watching = self.0.graph.watchers(node).filter(|&watcher| core.contains(watcher)).count();
            watching > 0 && self.0.unaware(node, core, nodes).count() == watching
        };
        let node = self.0.outages.down().map(|(node, _)| node).find(|&node| unnoticed(node));
        node.map_or(Convergence::Done, |node| Convergence::Waiting(format!("no node suspects {node}, which is down")))
    }
}
