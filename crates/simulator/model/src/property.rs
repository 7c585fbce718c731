//! Invariants: their interface, what they can inspect, and how their evaluations are counted.
//!
//! Facts alone are not enough, because a buggy node may fail to report one. The states of the nodes alone are not
//! enough, because they contain no history. So a property receives both: every fact, the state of each node after its
//! turn, events such as crashes and partitions, the states of all nodes at a few checkpoints, and at the end the
//! history of the clients.

mod fork;
mod given_up;
mod info;
pub mod measure;
pub mod projected;
mod report;
mod results;
pub mod series;
mod tuple;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use crate::evidence::Evidence;
pub use crate::fault::FaultKind;
pub use crate::process::{ClusterLayout, NodeId, Process};
pub use fork::Fork;
pub use given_up::{GivenUp, TurnedOff};
use measure::Measure;
pub use report::Report;
pub use results::{Counted, PropertyResults};
pub use seedstorm_base::ids::{NodeSet, OpId};
pub use seedstorm_base::time::Time;
use seedstorm_history::operations::{Answer, History};
use series::Series;
pub use tuple::{Forkable, Properties};

/// An invariant: one struct, one file, one name. By default, all its methods but [`new`](Property::new) do nothing.
pub trait Property<P: Process>: Sized {
    /// Its name in scenario files and reports, such as `"election_safety"`.
    const NAME: &'static str;
    /// What it claims, in a sentence.
    const ABOUT: &'static str;
    /// The property is expected to be vacuous in a run without any of these faults.
    const NEEDS_FAULTS: &'static [FaultKind] = &[];

    /// The kind of fact that must occur before there is anything to check; empty if there always is.
    const NEEDS_FACT: &'static str = "";

    /// Whether it is checked only in scenarios that name it under `checks`. Such a property holds only under conditions
    /// that the authors of the scenario guarantee. Its measurements are always taken.
    const OPTIONAL: bool = false;

    /// Whether there is anything to check under these settings. If not, the property is not part of the run.
    fn applies(_config: &P::Config) -> bool {
        true
    }

    /// The setting under `params` that gives this property up, if one does. It is then checked only in scenarios that
    /// name it under `checks`, and a pass of any other says that it was not.
    fn turned_off_by(_config: &P::Config) -> Option<&'static str> {
        None
    }

    /// Creates the property before the first event.
    fn new(config: &P::Config, layout: &ClusterLayout) -> Self;

    /// Called before the first event of a run that goes on after violations (`"on_violation": "count"`). Only such a
    /// run can measure what follows from them.
    fn on_counting(&mut self) {}

    /// Whether it needs facts, turns, checkpoints and the history even while it is disabled. One that neither measures
    /// nor reports anything does not, and saves their time.
    fn runs_if_disabled(&self) -> bool {
        true
    }

    /// Called when a node reports a fact.
    fn on_fact(&mut self, _at: EventContext, _fact: &P::Fact) -> Evaluation {
        Evaluation::Skip
    }

    /// Called after a node's turn, when its last effect has left: [`NodeView::mid_turn`] is never set here. It is not
    /// called after a turn that a crash cut short, so an invariant over two nodes belongs in
    /// [`on_checkpoint`](Property::on_checkpoint).
    fn on_turn(&mut self, _at: EventContext, _view: NodeView<'_, P>) -> Evaluation {
        Evaluation::Skip
    }

    /// Called when something happens to nodes or links, when the phase changes, and when an operation of a client
    /// begins or ends.
    fn on_world_event(&mut self, _now: Time, _event: &WorldEvent) -> Evaluation {
        Evaluation::Skip
    }

    /// Called at checkpoints: after each fault, when the phase changes, and at the end.
    fn on_checkpoint(&mut self, _now: Time, _nodes: ClusterView<'_, P>) -> Evaluation {
        Evaluation::Skip
    }

    /// Called at the end of the run, with the history of its clients. Returns the verdict and the instant that it
    /// refers to. A run that counts violations also calls it before a loss of data [gives up](GivenUp) properties.
    fn on_history(&mut self, now: Time, _history: &History<P::Op, P::Reply>) -> (Time, Evaluation) {
        (now, Evaluation::Skip)
    }

    /// Polled in the liveness phase: whether the cluster has reached the state that it must reach in the end.
    fn converged(&self, _core: &NodeSet, nodes: ClusterView<'_, P>) -> Convergence {
        nodes.0.note_nothing_required();
        Convergence::Done
    }

    /// Its measurements so far.
    fn measurements(&self, _now: Time) -> Vec<Measure> {
        Vec::new()
    }

    /// What it measured over time, until the end of the phase with faults.
    fn series(&self, _until: Time) -> Vec<Series> {
        Vec::new()
    }

    /// Adds what it has to tell the reader of this run.
    fn report(&self, _report: &mut Report) {}
}

/// When and where something happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventContext {
    /// True time.
    pub now: Time,
    /// The node it happened on.
    pub node: NodeId,
    /// The boot number of the node, counted from 1.
    pub life: u32,
}

/// One node, as properties see it.
#[derive(Debug)]
pub struct NodeView<'a, P: Process> {
    /// The node.
    pub node: NodeId,
    /// Its memory.
    pub state: &'a P,
    /// What its disk would contain after a power failure now.
    pub disk: &'a P::Disk,
    /// Whether the node is in the middle of a turn. Its memory is then ahead of the effects that have left, so
    /// invariants on memory skip it.
    pub mid_turn: bool,
}

impl<P: Process> Clone for NodeView<'_, P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Process> Copy for NodeView<'_, P> {}

/// All nodes, as properties see them.
pub struct ClusterView<'a, P: Process>(&'a dyn NodeSource<P>);

impl<P: Process> Clone for ClusterView<'_, P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Process> Copy for ClusterView<'_, P> {}

impl<P: Process> fmt::Debug for ClusterView<'_, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClusterView({})", self.0.count())
    }
}

/// The source of the nodes behind [`ClusterView`].
pub trait NodeSource<P: Process> {
    /// Number of nodes, whatever their state.
    fn count(&self) -> u32;
    /// The node, if it is up.
    fn node_view(&self, node: NodeId) -> Option<NodeView<'_, P>>;
    /// The synced disk of a node, whether it is up or not.
    fn disk(&self, node: NodeId) -> &P::Disk;
    /// Called by the default of [`Property::converged`], whose answer checks nothing.
    #[doc(hidden)]
    fn note_nothing_required(&self) {}
}

impl<'a, P: Process> ClusterView<'a, P> {
    /// A view of the nodes that `source` provides.
    pub fn new(source: &'a dyn NodeSource<P>) -> Self {
        Self(source)
    }

    /// Number of nodes, whatever their state.
    #[must_use]
    pub fn count(self) -> u32 {
        self.0.count()
    }

    /// The node, if it is up.
    #[must_use]
    pub fn get(self, node: NodeId) -> Option<NodeView<'a, P>> {
        self.0.node_view(node)
    }

    /// The synced disk of a node, whether it is up or not.
    #[must_use]
    pub fn disk(self, node: NodeId) -> &'a P::Disk {
        self.0.disk(node)
    }

    /// All nodes that are up, in order of their numbers.
    pub fn up_nodes(self) -> impl Iterator<Item = NodeView<'a, P>> {
        (0..self.count()).filter_map(move |node| self.get(NodeId(node)))
    }
}

/// Something that happened to nodes, links or clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum WorldEvent {
    /// A node crashed. It lost its memory, and perhaps unsynced writes.
    Crash {
        /// The node.
        node: NodeId,
        /// Whether it also lost synced data (wipe, damage).
        lost_disk: bool,
    },
    /// A node booted.
    Boot {
        /// The node.
        node: NodeId,
        /// Its boot number, counted from 1.
        life: u32,
    },
    /// A node refused to boot or to continue.
    Refused {
        /// The node.
        node: NodeId,
    },
    /// A node is paused.
    Pause {
        /// The node.
        node: NodeId,
    },
    /// A paused node continues.
    Resume {
        /// The node.
        node: NodeId,
    },
    /// A node stopped for good.
    Retire {
        /// The node.
        node: NodeId,
    },
    /// Some links were cut.
    Cut,
    /// Some cut links were restored.
    Mend,
    /// The run entered another phase.
    Phase(Phase),
    /// A client began an operation.
    Invoke {
        /// Its identifier.
        id: OpId,
    },
    /// A client's operation ended.
    Return {
        /// Its identifier.
        id: OpId,
        /// Its outcome.
        answer: Answer,
    },
}

/// The phases of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// Faults are active; only safety is required.
    Safety,
    /// The core is healed and must make progress.
    Liveness,
    /// The run is over.
    Over,
}

/// The result of one evaluation of a property.
#[derive(Debug)]
pub enum Evaluation {
    /// There was nothing to check.
    Skip,
    /// It was evaluated non-vacuously, and holds.
    Held,
    /// There is no verdict, for example because the evaluation would have taken too long.
    Unknown,
    /// It is violated.
    Broken(Box<Evidence>),
}

impl From<Evidence> for Evaluation {
    fn from(evidence: Evidence) -> Self {
        Self::Broken(Box::new(evidence))
    }
}

/// Whether the cluster has reached the state that a property requires in the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Convergence {
    /// It has.
    Done,
    /// Not yet, for this reason.
    Waiting(String),
}

/// A violated property.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    /// The property's name.
    pub property: String,
    /// When it was violated.
    pub at: Time,
    /// The evidence.
    pub evidence: Evidence,
}

/// The description of a property, which is the same in all runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct PropertyInfo {
    /// Its name.
    pub name: &'static str,
    /// What it claims.
    pub about: &'static str,
    /// The property is expected to be vacuous in a run without any of these faults.
    pub needs: &'static [FaultKind],
    /// The kind of fact that must occur before there is anything to check; empty if there always is.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub after: &'static str,
    /// Whether it is checked only in scenarios that name it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub optional: bool,
}
