//! A simulation behind dynamic dispatch, so that the code that drives it is compiled once for all protocols.

use super::{NodeDump, NodeSnapshot};
use crate::sim::{Outcome, Sim, Tracer};
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::Digest;
use seedstorm_base::time::{Span, Time};
use seedstorm_history::Event;
use seedstorm_model::fault::MessageOverride;
use seedstorm_model::process::Process;
use seedstorm_model::property::{Evidence, Properties};
use seedstorm_model::workload::Workload;

/// The methods of [`Sim`] that do not mention a protocol's types.
pub(super) trait AnySim {
    /// Takes up to `steps` steps that are due by `until`. Returns whether it took all of them.
    fn advance(&mut self, steps: u32, until: Time) -> bool;
    fn run_until(&mut self, until: Time);
    fn panicked(&mut self, evidence: Evidence);
    /// Switches on what is given: the tracer, counting of messages, and recording of their fates.
    fn observe(&mut self, tracer: Option<Tracer>, traffic: bool, fates: bool);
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

    fn observe(&mut self, tracer: Option<Tracer>, traffic: bool, fates: bool) {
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
}
