//! What happens in a step, in the detail that a story and a plan need.

use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_history::operations::Answer;
use seedstorm_kernel::runner::stepwise::Handle;
use seedstorm_model::process::Draw;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    Boots(NodeId),
    Sends(Handle),
    Arrives(Handle),
    /// It arrives, and will again.
    ArrivesFirst(Handle),
    Lost(Handle),
    Arms(NodeId, Handle, Span),
    Disarms(NodeId, Handle),
    /// A timer fires, and the clocks have moved on by this much.
    Fires(NodeId, Handle, Span),
    Draws(NodeId, Draw),
    Reports(NodeId, Handle),
    /// A record sets out for a disk that takes time.
    Issues(NodeId),
    /// The node waits until its records are synced.
    Barrier,
    /// The oldest record on its way is synced.
    Synced(NodeId),
    /// A node crashes: where, a bit for each unsynced record that survives, and the number of unsynced records.
    Crashes(NodeId, Strike, u64, u32),
    /// A client begins an operation with a request to this node.
    Invokes(OpId, NodeId),
    /// A client begins to wait: for an answer, or with `false` after "busy".
    Waits(ClientId, bool),
    /// It stops waiting. If it goes on, it asks this node.
    Wakes(ClientId, NodeId),
    /// An operation of a client ends, with the reply if there is one.
    Returns(OpId, Answer, Option<Handle>),
}

/// Where a crash finds a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strike {
    BetweenTurns,
    /// It waits for its disk.
    AtBarrier,
    /// Inside a turn, after this number of its effects.
    After(u32),
}
