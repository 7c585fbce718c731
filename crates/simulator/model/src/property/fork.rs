//! One property by itself, in a form that can be copied and compared whatever its type.

use std::hash::Hash;

use super::{
    ClusterView, Convergence, Evaluation, EventContext, NodeSet, NodeView, Process, Property, Time, WorldEvent,
};
use seedstorm_base::rng::content_hash;
use seedstorm_history::operations::History;

/// A [`Property`] that is `Clone + Hash`. What it remembers is a part of the state of a run.
pub trait Fork<P: Process> {
    /// A copy.
    fn fork(&self) -> Box<dyn Fork<P>>;
    /// The hash of what it remembers.
    fn content_hash(&self) -> u64;
    /// [`Property::on_fact`].
    fn fact(&mut self, at: EventContext, fact: &P::Fact) -> Evaluation;
    /// [`Property::on_turn`].
    fn turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation;
    /// [`Property::on_world_event`].
    fn world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation;
    /// [`Property::on_checkpoint`].
    fn checkpoint(&mut self, now: Time, nodes: ClusterView<'_, P>) -> Evaluation;
    /// [`Property::on_history`].
    fn history(&mut self, now: Time, history: &History<P::Op, P::Reply>) -> Evaluation;
    /// [`Property::converged`].
    fn convergence(&self, core: &NodeSet, nodes: ClusterView<'_, P>) -> Convergence;
}

/// Keeps these methods away from the types of properties, which may have others of the same names.
pub(super) struct Forked<C>(pub(super) C);

impl<P: Process, C: Property<P> + Clone + Hash + 'static> Fork<P> for Forked<C> {
    fn fork(&self) -> Box<dyn Fork<P>> {
        Box::new(Self(self.0.clone()))
    }

    fn content_hash(&self) -> u64 {
        content_hash(&self.0)
    }

    fn fact(&mut self, at: EventContext, fact: &P::Fact) -> Evaluation {
        self.0.on_fact(at, fact)
    }

    fn turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        self.0.on_turn(at, view)
    }

    fn world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        self.0.on_world_event(now, event)
    }

    fn checkpoint(&mut self, now: Time, nodes: ClusterView<'_, P>) -> Evaluation {
        self.0.on_checkpoint(now, nodes)
    }

    fn history(&mut self, now: Time, history: &History<P::Op, P::Reply>) -> Evaluation {
        self.0.on_history(now, history).1
    }

    fn convergence(&self, core: &NodeSet, nodes: ClusterView<'_, P>) -> Convergence {
        self.0.converged(core, nodes)
    }
}
