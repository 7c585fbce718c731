//! What callers can see of a run between two steps.

use serde::Serialize;

use super::Sim;
use super::node::Status;
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Digest;
use seedstorm_base::time::Time;
use seedstorm_history::operations::History;
use seedstorm_model::process::{MonotonicTime, NodeStatus, Process};
use seedstorm_model::property::{ClusterView, Phase, Properties, Violation};
use seedstorm_model::workload::Workload;

/// Whether a node is running.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Condition {
    /// It has not booted yet.
    NotStarted,
    /// It is running.
    Up,
    /// It keeps its memory, but takes no turns.
    Paused,
    /// It has crashed, and may restart.
    Down,
    /// It was retired or has refused to run, and never restarts.
    Stopped,
}

/// What happens to the messages in one direction of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkCondition {
    /// They can pass.
    Open,
    /// A partition drops them.
    Cut,
    /// They are held until the fault ends.
    Clogged,
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// The current true time.
    #[must_use]
    pub fn now(&self) -> Time {
        self.now
    }

    /// Which phase the run is in.
    #[must_use]
    pub fn phase(&self) -> Phase {
        self.phase_state.phase
    }

    /// A node's state in memory; `None` if it is down.
    #[must_use]
    pub fn node(&self, node: NodeId) -> Option<&P> {
        self.nodes.0[node.index()].state.as_ref()
    }

    /// A node's synced disk.
    #[must_use]
    pub fn disk(&self, node: NodeId) -> &P::Disk {
        &self.nodes.0[node.index()].disk
    }

    /// A node's monotonic clock, and its armed timers with their deadlines on that clock.
    #[must_use]
    pub fn timers(&self, node: NodeId) -> (MonotonicTime, Vec<(P::Timer, MonotonicTime)>) {
        let slot = &self.nodes.0[node.index()];
        (slot.local(self.now), slot.timers.armed().collect())
    }

    /// Describes whether a node is running and what it is busy with.
    #[must_use]
    pub fn condition(&self, node: NodeId) -> String {
        self.nodes.0[node.index()].condition()
    }

    pub(crate) fn condition_of(&self, node: NodeId) -> Condition {
        let slot = &self.nodes.0[node.index()];
        match slot.status {
            Status::NotStarted => Condition::NotStarted,
            Status::Up if slot.is_paused() => Condition::Paused,
            Status::Up => Condition::Up,
            Status::Down => Condition::Down,
            Status::Removed => Condition::Stopped,
        }
    }

    pub(crate) fn config_of(&self, node: NodeId) -> &P::Config {
        self.configs.numbered(self.nodes.0[node.index()].config)
    }

    pub(crate) fn link(&self, from: NodeId, to: NodeId) -> LinkCondition {
        if self.network.is_cut(Some(from), Some(to)) {
            LinkCondition::Cut
        } else if self.network.clogged_by(Some(from), Some(to)).is_some() {
            LinkCondition::Clogged
        } else {
            LinkCondition::Open
        }
    }

    /// How many times a node has booted.
    #[must_use]
    pub fn life(&self, node: NodeId) -> u32 {
        self.nodes.0[node.index()].life
    }

    /// All nodes, as properties see them.
    #[must_use]
    pub fn nodes(&self) -> ClusterView<'_, P> {
        ClusterView::new(&self.nodes)
    }

    /// The operations of all clients so far.
    #[must_use]
    pub fn history(&self) -> &History<P::Op, P::Reply> {
        &self.clients.history
    }

    /// The digest of all events so far.
    #[must_use]
    pub fn digest(&self) -> Digest {
        self.log.digest
    }

    /// Number of pending events.
    #[must_use]
    pub fn pending(&self) -> usize {
        self.queue.len()
    }

    /// Number of events so far.
    #[must_use]
    pub fn events(&self) -> u64 {
        self.log.events
    }

    /// The first violation, if there is one.
    #[must_use]
    pub fn violation(&self) -> Option<&Violation> {
        self.property_results.failure()
    }

    /// The node with the leader role. If several have it: the one with the highest epoch, then the lowest number.
    #[must_use]
    pub fn leader(&self) -> Option<(NodeId, NodeStatus)> {
        self.node_with_role(self.hooks.leader?, |_| true)
    }

    pub(super) fn node_with_role(&self, role: &str, among: impl Fn(NodeId) -> bool) -> Option<(NodeId, NodeStatus)> {
        let statuses = self.nodes().up_nodes().map(|view| (view.node, view.state.status()));
        statuses
            .filter(|(node, status)| status.role == role && among(*node))
            .max_by_key(|(node, status)| (status.epoch, std::cmp::Reverse(*node)))
    }
}
