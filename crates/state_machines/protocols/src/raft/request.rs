//! Requests to a cluster: operations from clients, and administrative requests from an operator.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::kv::Op;
use crate::replicated::{Replicated, ServiceRequest, StateMachine};
use seedstorm_model::process::{NodeId, OpId, Voters};

/// A request.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Request<O = Op> {
    /// An operation on the machine.
    Operation(O),
    /// A membership change.
    Change(Change),
    /// A transfer of leadership to this node (thesis 3.10).
    Transfer(NodeId),
}

/// A membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Change {
    /// Adds this node as a learner: it receives the log and does not vote.
    Learner(NodeId),
    /// Makes this learner a voter, if it has caught up.
    Voter(NodeId),
    /// Removes this node.
    Remove(NodeId),
    /// Makes exactly these nodes the voters, in one joint change. New voters must be learners that have caught up.
    Voters(Voters),
}

impl<O> Request<O> {
    /// Applies the request to the machine, as a command with this id. Requests of an operator change only the session.
    /// Returns `None` if it is too late to be answered.
    pub fn apply<M: StateMachine<Op = O>>(&self, id: OpId, state: &mut Replicated<M>) -> Option<M::Answer> {
        match self {
            Self::Operation(op) => state.apply(id, op),
            Self::Change(_) | Self::Transfer(_) => {
                state.record_command(id);
                Some(M::Answer::default())
            }
        }
    }
}

impl Change {
    /// The nodes that it names.
    #[must_use]
    pub fn nodes(self) -> Voters {
        match self {
            Self::Learner(node) | Self::Voter(node) | Self::Remove(node) => [node].into_iter().collect(),
            Self::Voters(voters) => voters,
        }
    }
}

impl<O> ServiceRequest<O> for Request<O> {
    fn operation(&self) -> Option<&O> {
        match self {
            Self::Operation(op) => Some(op),
            Self::Change(_) | Self::Transfer(_) => None,
        }
    }
}

impl Request {
    /// Whether the request only reads.
    #[must_use]
    pub fn is_read(&self) -> bool {
        matches!(self, Self::Operation(op) if op.is_read())
    }
}

impl<O> From<O> for Request<O> {
    fn from(op: O) -> Self {
        Self::Operation(op)
    }
}

/// Operations are shown as they are.
impl<O: fmt::Debug> fmt::Debug for Request<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Operation(op) => op.fmt(f),
            Self::Change(change) => f.debug_tuple("Change").field(change).finish(),
            Self::Transfer(node) => f.debug_tuple("Transfer").field(node).finish(),
        }
    }
}

impl<O: fmt::Display> fmt::Display for Request<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Operation(op) => op.fmt(f),
            Self::Change(Change::Learner(node)) => write!(f, "learner {node}"),
            Self::Change(Change::Voter(node)) => write!(f, "voter {node}"),
            Self::Change(Change::Remove(node)) => write!(f, "remove {node}"),
            Self::Change(Change::Voters(voters)) => {
                f.write_str("voters")?;
                voters.iter().try_for_each(|node| write!(f, " {node}"))
            }
            Self::Transfer(node) => write!(f, "transfer {node}"),
        }
    }
}
