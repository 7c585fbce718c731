//! Copies a run between two events. This is compiled only for the protocols that use it.

use std::any::Any;

use super::Sim;
use seedstorm_model::orchestrator::Orchestrator;
use seedstorm_model::process::Process;
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

impl<P: Process + Clone, C: Properties<P> + Clone, W: Workload<P> + Clone> Sim<P, C, W>
where
    P::Config: Clone,
{
    /// A copy that has this copy of the orchestrator, and no tracer.
    pub(crate) fn copy_with(&self, orchestrator: Box<dyn Orchestrator<P>>) -> Self {
        Self {
            queue: self.queue.clone(),
            nodes: self.nodes.clone(),
            outbox: self.outbox.clone(),
            ordinals: self.ordinals.clone(),
            instant_draws: self.instant_draws.clone(),
            waits: self.waits.clone(),
            exchange: self.exchange.clone(),
            log: self.log.clone(),
            network: self.network.clone(),
            layout: self.layout.clone(),
            configs: self.configs.clone(),
            world: self.world.clone(),
            hooks: self.hooks.clone(),
            properties: self.properties.clone(),
            property_results: self.property_results.clone(),
            facts: self.facts.clone(),
            forbidden_facts: self.forbidden_facts.clone(),
            clients: self.clients.clone(),
            plan: self.plan.clone(),
            faults: self.faults.clone(),
            held_messages: self.held_messages.clone(),
            broken_connections: self.broken_connections.clone(),
            conditions: self.conditions.clone(),
            phase_state: self.phase_state.clone(),
            leadership: self.leadership.clone(),
            period: self.period.clone(),
            majority: self.majority.clone(),
            touched: self.touched.clone(),
            message_counter: self.message_counter.clone(),
            orchestration: self.orchestration.as_ref().map(|it| it.copy_with(orchestrator)),
            tracer: None,
            recorder: None,
            ..*self
        }
    }
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// The states of the nodes that are up.
    pub(crate) fn states_mut(&mut self) -> impl Iterator<Item = &mut P> {
        self.nodes.0.iter_mut().filter_map(|slot| slot.state.as_mut())
    }

    pub(crate) fn orchestrator_as_any(&mut self) -> Option<&mut dyn Any> {
        self.orchestration.as_mut()?.as_any()
    }
}
