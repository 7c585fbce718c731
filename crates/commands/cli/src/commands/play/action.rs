//! What the page may ask for. Nothing here can name a file or carry a scenario.

use serde::Deserialize;

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Seed;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::LinkEnd;

/// A change of the run.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Action {
    /// Does something to the cluster at an instant.
    At(Time, Move),
    /// Removes the fault with this name from the timeline.
    RemoveFault(String),
    /// Removes the fixed fate of a message, by its place in the scenario.
    RemoveFate(usize),
    /// Injects this bug, or none.
    Bug(Option<String>),
    /// Keeps the faults, and draws everything else from this seed.
    Seed(Seed),
    Undo,
}

/// What the user does to the cluster.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Move {
    Crash(NodeId),
    Restart(NodeId),
    Pause(NodeId),
    Resume(NodeId),
    Isolate(NodeId),
    /// Heals all links of a node.
    Rejoin(NodeId),
    Cut(NodeId, NodeId),
    Heal(NodeId, NodeId),
    Drop(Message),
    Delay(Message, Span),
}

impl Move {
    pub(super) fn nodes(self) -> Vec<NodeId> {
        use Move::{Crash, Cut, Delay, Drop, Heal, Isolate, Pause, Rejoin, Restart, Resume};
        match self {
            Crash(node) | Restart(node) | Pause(node) | Resume(node) | Isolate(node) | Rejoin(node) => vec![node],
            Cut(a, b) | Heal(a, b) => vec![a, b],
            Drop(_) | Delay(..) => Vec::new(),
        }
    }
}

/// A message of the current run.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Message {
    pub from: LinkEnd,
    pub to: LinkEnd,
    pub sent_at: Time,
    /// How many messages were sent before it on the same link at the same instant.
    pub place: usize,
}
