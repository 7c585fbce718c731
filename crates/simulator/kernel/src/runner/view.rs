//! A run as the cluster view of a report sees it, without the types of its protocol.

use std::cell::Cell;
use std::rc::Rc;

use super::SimOf;
pub use crate::sim::{Condition, LinkCondition};
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::Time;
use seedstorm_model::process::{NodeStatus, Process};
use seedstorm_model::property::Violation;
use seedstorm_model::protocol::Protocol;
use seedstorm_model::view::{Row, ViewedNode};

/// A run that is advanced event by event.
pub trait ViewedRun {
    /// Processes the next event. Returns `false` if none is due by `until`.
    fn step(&mut self, until: Time) -> bool;

    /// Returns what may have changed since the last call. The steps before the first call are faster.
    fn changes(&mut self) -> Changes;

    /// The current time.
    fn now(&self) -> Time;

    /// Number of events so far.
    fn events(&self) -> u64;

    /// Whether a node is running, and its status unless it is down.
    fn node(&self, node: NodeId) -> (Condition, Option<NodeStatus>);

    /// What happens to messages from one node to another.
    fn link(&self, from: NodeId, to: NodeId) -> LinkCondition;

    /// Calls [`Protocol::view_rows`].
    fn add_rows(&self, node: NodeId, violation: Option<&Violation>, rows: &mut Vec<Row>);
}

/// What some events may have changed.
#[derive(Clone, Debug, Default)]
pub struct Changes {
    /// The nodes that they concerned.
    pub nodes: NodeSet,
    /// Whether a fault or a phase began or ended, or a node booted.
    pub has_faults: bool,
}

pub(super) struct Viewed<P: Protocol> {
    pub(super) sim: Box<SimOf<P>>,
    /// What the tracer has seen, once there is one.
    pub(super) has_faults: Option<Rc<Cell<bool>>>,
}

impl<P: Protocol> ViewedRun for Viewed<P> {
    fn step(&mut self, until: Time) -> bool {
        self.sim.step_until(until)
    }

    fn changes(&mut self) -> Changes {
        let has_faults = self.has_faults.get_or_insert_with(|| {
            let seen = Rc::new(Cell::new(true));
            self.sim.trace_details_from(u64::MAX);
            self.sim.trace_to(fault_tracer(Rc::clone(&seen)));
            seen
        });
        Changes { has_faults: has_faults.take(), nodes: self.sim.touched() }
    }

    fn now(&self) -> Time {
        self.sim.now()
    }

    fn events(&self) -> u64 {
        self.sim.events()
    }

    fn node(&self, node: NodeId) -> (Condition, Option<NodeStatus>) {
        (self.sim.condition_of(node), self.sim.node(node).map(Process::status))
    }

    fn link(&self, from: NodeId, to: NodeId) -> LinkCondition {
        self.sim.link(from, to)
    }

    fn add_rows(&self, node: NodeId, violation: Option<&Violation>, rows: &mut Vec<Row>) {
        let sim = &self.sim;
        let (state, disk, config, nodes) = (sim.node(node), sim.disk(node), sim.config_of(node), sim.nodes());
        let is_paused = &|node| sim.condition_of(node) == Condition::Paused;
        P::view_rows(&ViewedNode { node, state, disk, config, nodes, is_paused, violation }, rows);
    }
}

fn fault_tracer(seen: Rc<Cell<bool>>) -> crate::sim::Tracer {
    Box::new(move |record| seen.set(seen.get() || record.what.is_lasting()))
}
