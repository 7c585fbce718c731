//! The events in the queue.

use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::rng::Seed;
use seedstorm_base::time::Span;
use seedstorm_model::process::{Process, WriteId};

/// One pending event.
#[derive(Clone, Debug)]
pub(crate) enum Event<P: Process> {
    /// A message reaches a node.
    Deliver { to: NodeId, from: NodeId, hash: u64, msg: P::Msg },
    /// A timer may fire; the node's timer table decides whether it does.
    Timer { node: NodeId },
    /// A request reaches a node.
    Request { to: NodeId, id: OpId, op: P::Op },
    /// An answer reaches a client; `echo` marks the second copy of a duplicated one.
    Reply { from: NodeId, id: OpId, reply: P::Reply, echo: bool },
    /// The service time of a turn is over: its effects may leave.
    TurnEnds { node: NodeId, life: u32 },
    /// The oldest unsynced write is synced. `epoch` shows whether the machine has crashed since the write was issued.
    Synced { node: NodeId, epoch: u32 },
    /// The operating system writes back what a node has left in its page cache.
    WrittenBack { node: NodeId },
    /// A node is notified of a write that took no time.
    InstantWriteSynced { node: NodeId, life: u32, write_id: WriteId },
    /// A client's timer fires: for its next operation, its next attempt, or the timeout of the current attempt.
    ClientTimer { client: ClientId, timer_id: u64 },
    /// A node restarts, unless it has booted since.
    Restart { node: NodeId, life: u32 },
    /// The operating system sends again what a killed process has left, and then waits for this long.
    SendAgain { node: NodeId, life: u32, wait: Span },
    /// A program that got SIGTERM has exited, or its grace period is over.
    GraceEnds { node: NodeId, life: u32 },
    /// An entry of the fault plan begins.
    FaultBegins { entry: u32 },
    /// An entry ends.
    FaultEnds { entry: u32 },
    /// A flapping fault is switched on or off.
    Flap { entry: u32 },
    /// Random draws use another seed from now on.
    Reseed { seed: Seed },
    /// The shared boot is over.
    Booted,
    /// The orchestrator may have something to do.
    Orchestrate,
    /// A kill or a crash stops waiting for its programs to write or send.
    KillIsOverdue { entry: u32 },
}

impl<P: Process> Event<P> {
    /// The node whose slot the event reads first, if it is a message or a timer: by far the most frequent cases.
    #[inline]
    pub(crate) fn receiver(&self) -> Option<NodeId> {
        match self {
            Self::Deliver { to: node, .. } | Self::Timer { node } => Some(*node),
            _ => None,
        }
    }
}
