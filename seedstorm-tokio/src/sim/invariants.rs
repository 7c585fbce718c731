//! The invariants of a run: that clients see a single store, and those that the service adds.

use std::cell::Cell;

use seedstorm::history::operations::History;
use seedstorm::operations::{Linearizable, ValidHistory};
use seedstorm::process::{ClusterLayout, NodeId, NodeSet, Process};
use seedstorm::property::measure::Measure;
use seedstorm::property::series::Series;
use seedstorm::property::{
    ClusterView, Convergence, Evaluation, EventContext, NodeSource, NodeView, Properties, Property, PropertyInfo,
    PropertyResults, Report, Time, WorldEvent,
};
use seedstorm::protocol::kv::{Op, Reply};

use crate::sim::node::{Config, Fact, Node};
use crate::sim::service::Service;

/// The nodes, while a property is asked whether they have converged.
struct Asked<'a> {
    nodes: ClusterView<'a, Node>,
    /// Whether the property requires a final state. Only then has it checked something.
    is_required: Cell<bool>,
}

impl NodeSource<Node> for Asked<'_> {
    fn count(&self) -> u32 {
        self.nodes.count()
    }

    fn node_view(&self, node: NodeId) -> Option<NodeView<'_, Node>> {
        self.nodes.get(node)
    }

    fn disk(&self, node: NodeId) -> &<Node as Process>::Disk {
        self.nodes.disk(node)
    }

    fn note_nothing_required(&self) {
        self.is_required.set(false);
    }
}

/// A [`Property`] whose type is known only when the program runs.
trait DynProperty {
    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation;
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Node>) -> Evaluation;
    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation;
    fn on_checkpoint(&mut self, now: Time, nodes: ClusterView<'_, Node>) -> Evaluation;
    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation);
    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Node>) -> Convergence;
    fn measurements(&self, now: Time) -> Vec<Measure>;
    fn series(&self, until: Time) -> Vec<Series>;
    fn report(&self, report: &mut Report);
}

impl<P: Property<Node>> DynProperty for P {
    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        Property::on_fact(self, at, fact)
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Node>) -> Evaluation {
        Property::on_turn(self, at, view)
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        Property::on_world_event(self, now, event)
    }

    fn on_checkpoint(&mut self, now: Time, nodes: ClusterView<'_, Node>) -> Evaluation {
        Property::on_checkpoint(self, now, nodes)
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        Property::on_history(self, now, history)
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Node>) -> Convergence {
        Property::converged(self, core, nodes)
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        Property::measurements(self, now)
    }

    fn series(&self, until: Time) -> Vec<Series> {
        Property::series(self, until)
    }

    fn report(&self, report: &mut Report) {
        Property::report(self, report);
    }
}

/// An invariant before a run.
#[derive(Clone, Copy)]
pub(crate) struct Invariant {
    info: PropertyInfo,
    applies: fn(&Config) -> bool,
    turned_off_by: fn(&Config) -> Option<&'static str>,
    new: fn(&Config, &ClusterLayout) -> Box<dyn DynProperty>,
}

impl Invariant {
    pub(crate) fn of<P: Property<Node> + 'static>() -> Self {
        let info = PropertyInfo {
            name: P::NAME,
            about: P::ABOUT,
            needs: P::NEEDS_FAULTS,
            after: P::NEEDS_FACT,
            optional: P::OPTIONAL,
        };
        Self {
            info,
            applies: P::applies,
            turned_off_by: P::turned_off_by,
            new: |config, layout| Box::new(P::new(config, layout)),
        }
    }

    /// All invariants of a service.
    fn all(service: &Service) -> impl Iterator<Item = Self> {
        [Self::of::<Linearizable>(), Self::of::<ValidHistory>()].into_iter().chain(service.invariants.iter().copied())
    }

    pub(crate) fn infos(service: &Service) -> Vec<PropertyInfo> {
        Self::all(service).map(|invariant| invariant.info).collect()
    }
}

/// The invariants of a run.
pub(crate) struct Invariants(Vec<Enabled>);

struct Enabled {
    name: &'static str,
    property: Box<dyn DynProperty>,
    /// Whether the cluster has reached the state that it requires in the end. That counts as an evaluation.
    is_reached: Cell<bool>,
}

impl Invariants {
    fn each(&mut self, results: &mut PropertyResults, mut evaluate: impl FnMut(&mut dyn DynProperty) -> Evaluation) {
        for (n, it) in self.0.iter_mut().enumerate() {
            results.record(n, it.name, evaluate(it.property.as_mut()));
        }
    }
}

impl Properties<Node> for Invariants {
    fn infos() -> Vec<PropertyInfo> {
        Invariant::infos(crate::sim::protocol::current())
    }

    fn enabled_by_default(config: &Config) -> Vec<bool> {
        Invariant::all(config.service)
            .map(|it| (it.applies)(config) && !it.info.optional && (it.turned_off_by)(config).is_none())
            .collect()
    }

    fn turned_off_by(config: &Config) -> Vec<Option<&'static str>> {
        Invariant::all(config.service)
            .map(|it| if (it.applies)(config) { (it.turned_off_by)(config) } else { None })
            .collect()
    }

    fn new(config: &Config, layout: &ClusterLayout) -> Self {
        let enabled = |it: Invariant| Enabled {
            name: it.info.name,
            property: (it.new)(config, layout),
            is_reached: Cell::default(),
        };
        Self(Invariant::all(config.service).map(enabled).collect())
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact, results: &mut PropertyResults) {
        self.each(results, |property| property.on_fact(at, fact));
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Node>, results: &mut PropertyResults) {
        self.each(results, |property| property.on_turn(at, view));
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent, results: &mut PropertyResults) {
        self.each(results, |property| property.on_world_event(now, event));
    }

    fn on_checkpoint(&mut self, now: Time, nodes: ClusterView<'_, Node>, results: &mut PropertyResults) {
        self.each(results, |property| property.on_checkpoint(now, nodes));
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>, results: &mut PropertyResults) {
        for (n, it) in self.0.iter_mut().enumerate() {
            let (at, evaluation) = it.property.on_history(now, history);
            results.set_now(at);
            let is_reached = it.is_reached.take() && matches!(evaluation, Evaluation::Skip);
            results.record(n, it.name, if is_reached { Evaluation::Held } else { evaluation });
        }
        results.set_now(now);
    }

    fn waiting(
        &self,
        core: &NodeSet,
        nodes: ClusterView<'_, Node>,
        results: &PropertyResults,
    ) -> Option<(&'static str, String)> {
        self.0.iter().enumerate().filter(|(n, _)| results.is_enabled(*n)).find_map(|(_, it)| {
            let asked = Asked { nodes, is_required: Cell::new(true) };
            match it.property.converged(core, ClusterView::new(&asked)) {
                Convergence::Waiting(why) => return Some((it.name, why)),
                Convergence::Done => it.is_reached.set(it.is_reached.get() || asked.is_required.get()),
            }
            None
        })
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        self.0.iter().flat_map(|it| it.property.measurements(now)).collect()
    }

    fn series(&self, until: Time) -> Vec<Series> {
        self.0.iter().flat_map(|it| it.property.series(until)).collect()
    }

    fn report(&self, report: &mut Report) {
        self.0.iter().for_each(|it| it.property.report(report));
    }
}
