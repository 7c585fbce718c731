//! A simulation behind dynamic dispatch, so that the code that drives it is compiled once for all protocols.

use super::inspection::{Export, FileView, StoppedRun};
use super::{NodeDump, NodeSnapshot};
use crate::sim::{Outcome, Sim, Tracer};
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::{Digest, Seed};
use seedstorm_base::time::{Span, Time};
use seedstorm_history::Event;
use seedstorm_model::fault::{MessageOverride, Unsynced};
use seedstorm_model::process::Process;
use seedstorm_model::process::computer::Computer;
use seedstorm_model::property::{Evidence, Properties};
use seedstorm_model::workload::Workload;

/// The methods of [`Sim`] that do not mention a protocol's types.
pub(super) trait AnySim {
    /// Takes up to `steps` steps that are due by `until`. Returns whether it took all of them.
    fn advance(&mut self, steps: u32, until: Time) -> bool;
    fn run_until(&mut self, until: Time);
    fn panicked(&mut self, evidence: Evidence);
    /// Switches on what is given: the tracer with the first event that it gets in full, counting of messages, and
    /// recording of their fates.
    fn observe(&mut self, tracer: (Option<Tracer>, u64), traffic: bool, fates: bool);
    fn touched(&mut self) -> NodeSet;
    fn now(&self) -> Time;
    fn events(&self) -> u64;
    fn digest(&self) -> Digest;
    fn node_count(&self) -> u32;
    fn snapshot(&self, node: NodeId) -> NodeSnapshot<'_>;
    fn dump(&self, node: NodeId) -> NodeDump;
    fn history_events(&self) -> Vec<Event>;
    fn fates(&self) -> &[MessageOverride];
    fn outcome(&mut self) -> Outcome;
    fn is_before_fault(&mut self, id: &str) -> bool;
    fn export(&mut self, export: &Export);
    fn stopped(&mut self) -> &mut dyn StoppedRun;
}

impl<P: Process, C: Properties<P>, W: Workload<P>> AnySim for Sim<P, C, W> {
    fn advance(&mut self, steps: u32, until: Time) -> bool {
        (0..steps).all(|_| self.step_until(until))
    }

    fn run_until(&mut self, until: Time) {
        self.run_until(until);
    }

    fn panicked(&mut self, evidence: Evidence) {
        self.panicked(evidence);
    }

    fn observe(&mut self, (tracer, details_from): (Option<Tracer>, u64), traffic: bool, fates: bool) {
        self.trace_details_from(details_from);
        if let Some(tracer) = tracer {
            self.trace_to(tracer);
        }
        if traffic {
            self.count_messages();
        }
        if fates {
            self.record_fates();
        }
    }

    fn touched(&mut self) -> NodeSet {
        self.touched()
    }

    fn now(&self) -> Time {
        self.now()
    }

    fn events(&self) -> u64 {
        self.events()
    }

    fn digest(&self) -> Digest {
        self.digest()
    }

    fn node_count(&self) -> u32 {
        self.nodes().count()
    }

    fn snapshot(&self, node: NodeId) -> NodeSnapshot<'_> {
        let memory = self.node(node);
        NodeSnapshot {
            at: self.now(),
            node,
            events: self.events(),
            status: memory.map(Process::status),
            memory: memory.map(|memory| memory as _),
            disk: self.disk(node),
        }
    }

    fn dump(&self, node: NodeId) -> NodeDump {
        let (clock, armed) = self.timers(node);
        let mut timers = Vec::new();
        for (timer, deadline) in armed {
            timers.push((format!("{timer:?}"), deadline.since(clock)));
        }
        let (condition, life) = (self.condition(node), self.life(node));
        let (memory, disk) = (self.node(node).map(|state| format!("{state:#?}")), format!("{:#?}", self.disk(node)));
        NodeDump { node, condition, life, clock: Span(clock.0), timers, memory, disk }
    }

    fn history_events(&self) -> Vec<Event> {
        self.history_events()
    }

    fn fates(&self) -> &[MessageOverride] {
        self.fates()
    }

    fn outcome(&mut self) -> Outcome {
        self.outcome()
    }

    fn is_before_fault(&mut self, id: &str) -> bool {
        self.is_before_fault(id)
    }

    fn export(&mut self, export: &Export) {
        let kept = match export.view {
            FileView::Current => None,
            FileView::Durable => Some((Unsynced::None, Seed(0))),
            FileView::Drawn(seed) => Some((Unsynced::Independent, seed)),
        };
        self.export_files(export.node, &export.directory, kept);
    }

    fn stopped(&mut self) -> &mut dyn StoppedRun {
        self
    }
}

impl<P: Process, C: Properties<P>, W: Workload<P>> StoppedRun for Sim<P, C, W> {
    fn now(&self) -> Time {
        self.now()
    }

    fn condition(&self, node: NodeId) -> String {
        self.condition(node)
    }

    fn computer(&mut self, node: NodeId) -> Option<&mut dyn Computer> {
        self.computer_of(node)
    }

    fn step(&mut self) -> bool {
        self.step()
    }

    fn branch_and_wake(&mut self, node: NodeId) {
        self.branch_and_wake(node);
    }

    fn step_on_branch(&mut self, until: Time) -> bool {
        self.step_on_branch(until)
    }
}
