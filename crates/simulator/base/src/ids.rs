//! Identifiers of nodes, clients and operations, and sets of nodes.

mod names;
mod sets;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use names::NodeNames;
pub use sets::{NodeSet, Voters};

/// The number of a node. Nodes are numbered from 0, group by group.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct NodeId(pub u32);

impl NodeId {
    /// The node's index in a table of all nodes.
    #[must_use]
    pub const fn index(self) -> usize {
        self.0 as usize
    }

    /// The node's number counted from 1, as in crates where 0 stands for no node.
    #[must_use]
    pub const fn one_based(self) -> u64 {
        self.0 as u64 + 1
    }

    /// The node with this number counted from 1; `None` for 0.
    #[must_use]
    pub fn from_one_based(number: u64) -> Option<Self> {
        number.checked_sub(1).and_then(|number| u32::try_from(number).ok()).map(Self)
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.0)
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.0)
    }
}

/// The number of a client. Clients are numbered from 0, separately from nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct ClientId(pub u32);

impl ClientId {
    /// The client's index in a table of all clients.
    #[must_use]
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

impl fmt::Debug for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "c{}", self.0)
    }
}

impl fmt::Display for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "c{}", self.0)
    }
}

/// Identifies the `n`-th operation of a client. All attempts of an operation have the same id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct OpId {
    /// The client that sends the operation.
    pub client: ClientId,
    /// The position of the operation among those of its client, counted from 0.
    pub n: u64,
}

impl fmt::Debug for OpId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.client, self.n)
    }
}

impl fmt::Display for OpId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.client, self.n)
    }
}

/// One end of a link: a node or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Endpoint {
    /// A node of the cluster.
    Node(NodeId),
    /// A client outside it.
    Client(ClientId),
}

impl Endpoint {
    /// Maps both number spaces into 32 bits, so that a node and a client never have the same hash. There are fewer than
    /// 2^31 of either.
    #[must_use]
    pub const fn word(self) -> u64 {
        match self {
            Self::Node(node) => node.0 as u64,
            Self::Client(client) => (1 << 31) | client.0 as u64,
        }
    }

    /// The node at this end, if it is one.
    #[must_use]
    pub const fn node(self) -> Option<NodeId> {
        match self {
            Self::Node(node) => Some(node),
            Self::Client(_) => None,
        }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(node) => node.fmt(f),
            Self::Client(client) => client.fmt(f),
        }
    }
}
