//! The state of a whole run, and what may happen next. The parts of a state are stored once, so it is a few handles.

use std::hash::{Hash, Hasher};

use seedstorm_base::ids::{ClientId, Endpoint, NodeId, OpId};
use seedstorm_base::time::Time;
use seedstorm_kernel::runner::stepwise::{Handle, Input, Machine};
use seedstorm_model::process::WriteId;

/// Maximum number of kinds of timers with a budget of their own.
pub(crate) const TIMER_KINDS: usize = 8;

/// Everything that can matter later. It has no sequence numbers and no random state.
#[derive(Debug, Hash)]
pub(crate) struct World {
    /// The [`Seat`] of each node.
    pub(crate) seats: Vec<Handle>,
    /// The [`Envelope`]s in transit: sorted, or by link and age if links keep their order.
    pub(crate) transit: Vec<Handle>,
    /// What the properties remember.
    pub(crate) checks: Handle,
    /// The clients, with their history.
    pub(crate) clients: Handle,
    pub(crate) left: Left,
    pub(crate) now: Time,
}

impl Clone for World {
    fn clone(&self) -> Self {
        Self { seats: self.seats.clone(), transit: self.transit.clone(), ..*self }
    }

    /// Keeps the memory of the lists. Most successors are known already, and are never stored.
    fn clone_from(&mut self, other: &Self) {
        self.seats.clone_from(&other.seats);
        self.transit.clone_from(&other.transit);
        (self.checks, self.clients, self.left, self.now) = (other.checks, other.clients, other.left, other.now);
    }
}

/// What is left of the budget.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Left {
    pub(crate) timers: [u8; TIMER_KINDS],
    pub(crate) crashes: u8,
    pub(crate) losses: u8,
    pub(crate) duplicates: u8,
    pub(crate) retries: u8,
    /// Nothing fails any more, and timers and retries are free.
    pub(crate) is_healed: bool,
}

impl Hash for Left {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Self { timers, crashes, losses, duplicates, retries, is_healed } = *self;
        state.write_u64(u64::from_le_bytes(timers));
        state.write_u64(u64::from_le_bytes([crashes, losses, duplicates, retries, is_healed.into(), 0, 0, 0]));
    }
}

/// A node with all that belongs to its machine.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Seat {
    pub(crate) machine: Machine,
    /// Its boot number; 0 before it first boots.
    pub(crate) life: u32,
    pub(crate) last_write: WriteId,
    /// Sorted.
    pub(crate) timers: Vec<Armed>,
    /// Records on their way to the disk, each with the id of which the node is then told.
    pub(crate) unsynced: Vec<(Handle, Option<WriteId>)>,
    /// Records in the page cache.
    pub(crate) cached: Vec<Handle>,
}

/// A timer that may fire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Armed {
    pub(crate) timer: Handle,
    /// Zero where clocks stand still.
    pub(crate) due: Time,
    /// Its place in [`Left::timers`].
    pub(crate) budget: Option<u8>,
}

/// A message, a request or a reply in transit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Envelope {
    pub(crate) to: NodeId,
    pub(crate) content: Content,
    /// Whether it has arrived once already.
    pub(crate) is_copy: bool,
}

/// What is in an envelope. A reply goes from the envelope's node to its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Content {
    Message(NodeId, Handle),
    Request(OpId, Handle),
    Reply(OpId, Handle),
}

impl Envelope {
    pub(crate) fn new(to: NodeId, content: Content) -> Self {
        Self { to, content, is_copy: false }
    }

    /// Its sender and its receiver.
    pub(crate) fn link(&self) -> [Endpoint; 2] {
        let node = Endpoint::Node(self.to);
        match self.content {
            Content::Message(from, _) => [Endpoint::Node(from), node],
            Content::Request(id, _) => [Endpoint::Client(id.client), node],
            Content::Reply(id, _) => [node, Endpoint::Client(id.client)],
        }
    }

    /// The input for its node, unless it is a reply.
    pub(crate) fn input(&self) -> Option<Input> {
        match self.content {
            Content::Message(from, message) => Some(Input::Message(from, message)),
            Content::Request(id, op) => Some(Input::Request(id, op)),
            Content::Reply(..) => None,
        }
    }
}

/// Something that may happen next. It is named by its content, so it can be found again in another state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Move {
    Deliver(Handle),
    /// It arrives, and a copy stays in transit.
    Duplicate(Handle),
    Lose(Handle),
    Fire(NodeId, Handle),
    /// The oldest record of which the node waits to be told is synced.
    Sync(NodeId),
    /// The node crashes between two turns.
    Crash(NodeId),
    Boot(NodeId),
    /// A client begins its next operation with a request to this node.
    Ask(ClientId, NodeId),
    /// A client stops waiting. It asks this node, or gives up.
    Retry(ClientId, NodeId),
    /// Nothing fails from now on.
    Heal,
}

impl Move {
    /// Whether it cannot happen after a heal.
    pub(crate) fn is_fault(self) -> bool {
        matches!(self, Self::Crash(_) | Self::Lose(_) | Self::Duplicate(_))
    }
}

/// A move, and one of the ways in which it can go: the results of draws, and where a crash cuts the turn short.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) what: Move,
    pub(crate) branch: u32,
}
