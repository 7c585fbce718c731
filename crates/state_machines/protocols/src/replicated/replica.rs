//! What the checks can see of a replica.

use std::fmt::Debug;

use super::{Replicated, Reply, ServiceRequest, StateMachine};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::process::Process;

/// The operations of a machine, by the type of a replica that has one.
pub type OpOf<P> = <<P as Replica>::Machine as StateMachine>::Op;

/// The answers of a machine, by the type of a replica that has one.
pub type AnswerOf<P> = <<P as Replica>::Machine as StateMachine>::Answer;

/// A node that applies a log of commands, in order, to a [`StateMachine`]. Log indices start at 1. Once an index is
/// applied, its command is the same on all replicas.
pub trait Replica: Process<Op: ServiceRequest<OpOf<Self>>, Reply = Reply<AnswerOf<Self>>> {
    /// What it replicates.
    type Machine: StateMachine;

    /// The last log index that it has applied.
    fn applied(&self) -> u64;

    /// The last log index whose command it no longer has, or never had. Its state can start after a compacted prefix,
    /// or be a snapshot from another replica.
    fn compacted_upto(&self) -> u64 {
        0
    }

    /// The command at an index, or `None` if it is not known.
    fn command(&self, index: u64) -> Option<CommandKind<'_, OpOf<Self>>>;

    /// The time in the log entry at an index, if the machine [asks for it](StateMachine::IS_TIMED).
    fn time(&self, _index: u64) -> Option<Span> {
        None
    }

    /// The state after the applied commands.
    fn state(&self) -> &Replicated<Self::Machine>;

    /// What must be equal on all replicas after the heal, when no client sends requests.
    fn convergence_target(_config: &Self::Config) -> Extent {
        Extent::Applied
    }

    /// Whether nodes use the machine themselves. They go on after the heal, so the replicas are never equal for long:
    /// each must only reach what any had applied at the heal.
    fn is_never_idle(_config: &Self::Config) -> bool {
        false
    }

    /// Whether `node` must reach that state too, as far as this node knows.
    fn must_converge(&self, _node: NodeId) -> bool {
        true
    }

    /// Its position. Replicas at equal positions must hold the same data. By default, it is the last index that it has
    /// applied.
    fn position(&self, _extent: Extent) -> impl Eq + Debug {
        self.applied()
    }
}

/// The content of a log entry.
#[derive(Debug, PartialEq, Eq)]
pub enum CommandKind<'a, O> {
    /// No client request.
    Nothing,
    /// An operation on the machine.
    Operation(OpId, &'a O),
    /// Another request, which is recorded in the client's session (see [`Replicated::record_command`]).
    Other(OpId),
}

impl<O> CommandKind<'_, O> {
    /// The client request that it stands for, if any.
    #[inline]
    #[must_use]
    pub fn id(&self) -> Option<OpId> {
        match *self {
            Self::Nothing => None,
            Self::Operation(id, _) | Self::Other(id) => Some(id),
        }
    }
}

/// The part of a replica that must be equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Extent {
    /// The applied commands.
    Applied,
    /// The whole log, because its last entries may never be known to be committed.
    Log,
}
