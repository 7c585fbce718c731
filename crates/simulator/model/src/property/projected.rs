//! Applies the invariants of an inner process to an outer process that embeds it (see
//! [`Io::run_inner`](crate::process::Io::run_inner)). The invariants see the inner part of every node.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;

use super::measure::Measure;
use super::series::Series;
use super::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, FaultKind, NodeId, NodeSet, NodeSource,
    NodeView, Process, Property, Time, WorldEvent,
};

/// How to find the inner process in the outer one.
pub trait Projection: 'static {
    /// The inner process.
    type Inner: Process;
    /// The outer process.
    type Outer: Process;

    /// The inner configuration.
    fn config(config: &<Self::Outer as Process>::Config) -> &<Self::Inner as Process>::Config;

    /// The state of the inner node.
    fn state(state: &Self::Outer) -> &Self::Inner;

    /// The disk of the inner node.
    fn disk(disk: &<Self::Outer as Process>::Disk) -> &<Self::Inner as Process>::Disk;

    /// The fact that the inner node reported; `None` if the outer one did.
    fn fact(fact: &<Self::Outer as Process>::Fact) -> Option<&<Self::Inner as Process>::Fact>;
}

/// A property of the inner process as a property of the outer one. It keeps its name, and sees what it would see if the
/// inner process ran alone. It does not see the history of the clients, which belongs to the outer process.
pub struct Projected<V, C> {
    property: C,
    projection: PhantomData<fn() -> V>,
}

impl<V, C: Clone> Clone for Projected<V, C> {
    fn clone(&self) -> Self {
        Self { property: self.property.clone(), projection: PhantomData }
    }
}

impl<V, C: Hash> Hash for Projected<V, C> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.property.hash(state);
    }
}

impl<V, C: fmt::Debug> fmt::Debug for Projected<V, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Projected").field(&self.property).finish()
    }
}

impl<V: Projection, C: Property<V::Inner>> Property<V::Outer> for Projected<V, C> {
    const NAME: &'static str = C::NAME;
    const ABOUT: &'static str = C::ABOUT;
    const NEEDS_FAULTS: &'static [FaultKind] = C::NEEDS_FAULTS;
    const NEEDS_FACT: &'static str = C::NEEDS_FACT;
    const OPTIONAL: bool = C::OPTIONAL;

    fn applies(config: &<V::Outer as Process>::Config) -> bool {
        C::applies(V::config(config))
    }

    fn turned_off_by(config: &<V::Outer as Process>::Config) -> Option<&'static str> {
        C::turned_off_by(V::config(config))
    }

    fn new(config: &<V::Outer as Process>::Config, layout: &ClusterLayout) -> Self {
        Self { property: C::new(V::config(config), layout), projection: PhantomData }
    }

    fn runs_if_disabled(&self) -> bool {
        self.property.runs_if_disabled()
    }

    fn on_counting(&mut self) {
        self.property.on_counting();
    }

    fn on_fact(&mut self, at: EventContext, fact: &<V::Outer as Process>::Fact) -> Evaluation {
        V::fact(fact).map_or(Evaluation::Skip, |fact| self.property.on_fact(at, fact))
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, V::Outer>) -> Evaluation {
        self.property.on_turn(at, inner_view::<V>(view))
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        self.property.on_world_event(now, event)
    }

    fn on_checkpoint(&mut self, now: Time, nodes: ClusterView<'_, V::Outer>) -> Evaluation {
        with_inner_nodes::<V, _>(nodes, |nodes| self.property.on_checkpoint(now, nodes))
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, V::Outer>) -> Convergence {
        with_inner_nodes::<V, _>(nodes, |nodes| self.property.converged(core, nodes))
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        self.property.measurements(now)
    }

    fn series(&self, until: Time) -> Vec<Series> {
        self.property.series(until)
    }
}

/// Calls `look` with a view of the inner part of every node.
pub fn with_inner_nodes<V: Projection, T>(
    nodes: ClusterView<'_, V::Outer>,
    look: impl FnOnce(ClusterView<'_, V::Inner>) -> T,
) -> T {
    look(ClusterView::new(&InnerNodes::<V>(nodes)))
}

/// All nodes, seen through the projection.
struct InnerNodes<'a, V: Projection>(ClusterView<'a, V::Outer>);

impl<V: Projection> NodeSource<V::Inner> for InnerNodes<'_, V> {
    fn count(&self) -> u32 {
        self.0.count()
    }

    fn node_view(&self, node: NodeId) -> Option<NodeView<'_, V::Inner>> {
        self.0.get(node).map(inner_view::<V>)
    }

    fn disk(&self, node: NodeId) -> &<V::Inner as Process>::Disk {
        V::disk(self.0.disk(node))
    }
}

fn inner_view<V: Projection>(view: NodeView<'_, V::Outer>) -> NodeView<'_, V::Inner> {
    NodeView { node: view.node, state: V::state(view.state), disk: V::disk(view.disk), mid_turn: view.mid_turn }
}
