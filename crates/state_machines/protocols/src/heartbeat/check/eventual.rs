//! Eventually, nodes that are up are not suspected.

use crate::heartbeat::topology::WatchGraph;
use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, NodeId, NodeSet, Property,
};

/// **Eventual strong accuracy**: there is a time after which no correct node is suspected by another. It is checked for
/// the healed core.
#[derive(Debug)]
pub struct EventualStrongAccuracy {
    graph: WatchGraph,
}

impl EventualStrongAccuracy {
    /// A node in the core that suspects this node.
    fn suspected_by(&self, node: NodeId, core: &NodeSet, nodes: ClusterView<'_, Heartbeat>) -> Option<NodeId> {
        let suspects = |&watcher: &NodeId| {
            core.contains(watcher)
                && nodes.get(watcher).is_some_and(|view| view.state.suspects(&self.graph, watcher, node))
        };
        self.graph.watchers(node).find(suspects)
    }
}

impl Property<Heartbeat> for EventualStrongAccuracy {
    const NAME: &'static str = "eventual_strong_accuracy";
    const ABOUT: &'static str = "eventually no correct node is suspected by another";
    const NEEDS_FACT: &'static str = "trusted";
    const OPTIONAL: bool = true;

    fn new(config: &HeartbeatConfig, _layout: &ClusterLayout) -> Self {
        Self { graph: config.watch_graph }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        if matches!(fact, Fact::Trusted(_)) { Evaluation::Held } else { Evaluation::Skip }
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Heartbeat>) -> Convergence {
        let suspected = core.iter().find_map(|node| Some((self.suspected_by(node, core, nodes)?, node)));
        suspected.map_or(Convergence::Done, |(watcher, node)| {
            Convergence::Waiting(format!("{watcher} suspects {node}, which is up"))
        })
    }
}

/// **Eventual weak accuracy**: there is a time after which some correct node is suspected by no other.
#[derive(Debug)]
pub struct EventualWeakAccuracy(EventualStrongAccuracy);

impl Property<Heartbeat> for EventualWeakAccuracy {
    const NAME: &'static str = "eventual_weak_accuracy";
    const ABOUT: &'static str = "eventually some correct node is suspected by no other";
    const NEEDS_FACT: &'static str = "trusted";
    const OPTIONAL: bool = true;

    fn new(config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self(EventualStrongAccuracy::new(config, layout))
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        self.0.on_fact(at, fact)
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Heartbeat>) -> Convergence {
        let mut watched = core.iter().filter(|&node| self.0.graph.watching(node) > 0).peekable();
        if watched.peek().is_none() || watched.any(|node| self.0.suspected_by(node, core, nodes).is_none()) {
            return Convergence::Done;
        }
        Convergence::Waiting("every connected node is suspected by another one".to_owned())
    }
}
