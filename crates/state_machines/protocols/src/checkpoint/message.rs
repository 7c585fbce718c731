//! Messages, timers and facts.

use super::stencil::{Edge, Line};
use seedstorm_model::process::Names;

/// Something that a link carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Item {
    /// Tokens for the cells at this edge of the receiver.
    Tokens(Edge, u64),
    /// All before it belongs to this checkpoint, and nothing after it.
    Marker(u64),
    /// The sender has saved its part of this checkpoint.
    Saved {
        /// The checkpoint.
        checkpoint: u64,
        /// Whether it has computed all steps.
        has_finished: bool,
    },
    /// All workers have saved this checkpoint.
    Complete(u64),
}

/// A recovery: all workers went back to the same checkpoint. Messages name the last complete one. It can only be newer
/// if all workers have gone back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RecoveryId {
    /// Its number.
    pub number: u64,
    /// The checkpoint.
    pub checkpoint: u64,
}

/// A message between workers.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Message {
    /// Items in the order in which they were sent. Without any, it only makes the recovery known.
    Items {
        /// The last recovery of the sender.
        recovery: RecoveryId,
        /// The number of the first item.
        first: u64,
        /// The items.
        items: Vec<Item>,
    },
    /// All items before this number have arrived.
    Acked {
        /// The last recovery of the sender.
        recovery: RecoveryId,
        /// The number.
        upto: u64,
    },
    /// The sender has restarted: from where does it go on?
    Lost {
        /// The last recovery that it took part in.
        last: u64,
    },
}

/// A worker's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// The next step is computed.
    Step,
    /// It is time for a checkpoint.
    Save,
    /// The markers of the checkpoint are due.
    Mark,
    /// What was not confirmed is sent again.
    Resend,
}

/// What a worker reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Names)]
pub enum Fact {
    /// It tells the outside what it has computed.
    Told(Line),
    /// It begins this checkpoint.
    Began(u64),
    /// It has saved its part of this checkpoint.
    Saved(u64),
    /// No worker needs an older checkpoint than this one.
    Complete(u64),
    /// It goes on from this checkpoint.
    WentBack(u64),
}
