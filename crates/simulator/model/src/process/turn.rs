//! The only place where handlers are called.

use super::{DiskError, Io, NodeId, OpId, Process, WriteId};

/// The input of a turn.
#[derive(Clone, Debug)]
pub enum Input<P: Process> {
    /// A message arrived.
    Message {
        /// The sender.
        from: NodeId,
        /// The message.
        msg: P::Msg,
    },
    /// A timer fired.
    Timer(P::Timer),
    /// A client sent a request.
    Request {
        /// The operation's id.
        id: OpId,
        /// The operation.
        op: P::Op,
    },
    /// All writes up to and including this one are synced.
    Synced(WriteId),
    /// This write has failed, and has no effect.
    SyncFailed(WriteId, DiskError),
    /// The connection to this node is a new one.
    Reconnected(NodeId),
    /// A pause has ended, or a fault has struck the machine.
    Wake,
}

/// Boots a node from its disk. The effects that it requests are in the outbox of `io` afterwards.
#[inline]
pub fn boot<P: Process>(disk: &P::Disk, mut io: Io<'_, P>) -> P {
    P::boot(disk, &mut io)
}

/// Gives a running node one input. The effects that it requests are in the outbox of `io` afterwards.
#[inline(always)]
pub fn turn<P: Process>(state: &mut P, input: Input<P>, mut io: Io<'_, P>) {
    match input {
        Input::Message { from, msg } => state.on_message(from, msg, &mut io),
        Input::Timer(timer) => state.on_timer(timer, &mut io),
        Input::Request { id, op } => state.on_request(id, op, &mut io),
        Input::Synced(upto) => state.on_synced(upto, &mut io),
        Input::SyncFailed(write, error) => state.on_sync_failed(write, error, &mut io),
        Input::Reconnected(peer) => state.on_reconnect(peer, &mut io),
        Input::Wake => state.on_wake(&mut io),
    }
}
