//! Runs a simulation and shows the state of nodes after each event that concerned them.

use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};

use super::any_sim::AnySim;
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;
use seedstorm_model::process::NodeStatus;

/// Receives the state of a node after each event that concerned it, and the state of all nodes at the end.
pub type StateObserver = Box<dyn FnMut(&NodeSnapshot<'_>)>;

/// The state of a node after an event.
#[derive(Clone, Copy)]
pub struct NodeSnapshot<'a> {
    /// The instant.
    pub at: Time,
    /// The node.
    pub node: NodeId,
    /// Number of events so far.
    pub events: u64,
    /// Its status in brief, or `None` while it is down.
    pub status: Option<NodeStatus>,
    /// Its memory, or `None` while it is down.
    pub memory: Option<&'a dyn Debug>,
    /// Its synced disk.
    pub disk: &'a dyn Debug,
}

/// Runs to the end or to `until`, and calls `watcher` after each event. Returns whether `stop` ended the run earlier.
pub(super) fn run_observed(
    sim: &mut dyn AnySim,
    until: Option<Time>,
    stop: Option<&AtomicBool>,
    mut watcher: StateObserver,
) -> bool {
    let limit = until.unwrap_or(Time::MAX);
    sim.touched();
    while sim.advance(1, limit) {
        let touched = sim.touched();
        touched.iter().for_each(|node| watcher(&sim.snapshot(node)));
        if stop.is_some_and(|stop| stop.load(Ordering::Relaxed)) {
            return true;
        }
    }
    sim.run_until(until.unwrap_or(sim.now()));
    (0..sim.node_count()).for_each(|node| watcher(&sim.snapshot(NodeId(node))));
    false
}
