//! Single values that a plan can fix: the fate of a message, a random draw of a node, and the length of a wait.

use serde::{Deserialize, Serialize};

use seedstorm_base::ids::{ClientId, Endpoint, NodeId};
use seedstorm_base::time::{Span, Time};

/// Fixes what happens to one message. If `sent_at` is set and the link carries a message at that time, the override
/// applies to that message. Otherwise, the message is identified by its link, `kind` and `nth`. seedstorm warns about
/// an override that matches no message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct MessageOverride {
    /// The node or client that sends the message.
    pub from: LinkEnd,
    /// The node or client that receives the message.
    pub to: LinkEnd,
    /// The kind of message: the first identifier of its `Debug` output, in snake case. Between a client and a node, the
    /// kind is `request` or `reply`.
    pub kind: String,
    /// Selects the n-th message of this kind on this link, counted from 1.
    #[serde(default = "super::first")]
    pub nth: u64,
    /// The time at which the message is sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sent_at: Option<Time>,
    /// What happens to the message: it is dropped, delivered after a fixed delay, or delivered twice.
    pub fate: FixedFate,
}

/// One end of a link: a node's number, or a client such as `{"client": 0}`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a node's number or {\"client\": number}")]
pub enum LinkEnd {
    /// The number of a node.
    Node(NodeId),
    /// A client.
    Client {
        /// The number of a client.
        client: ClientId,
    },
}

impl From<Endpoint> for LinkEnd {
    fn from(end: Endpoint) -> Self {
        match end {
            Endpoint::Node(node) => Self::Node(node),
            Endpoint::Client(client) => Self::Client { client },
        }
    }
}

impl From<LinkEnd> for Endpoint {
    fn from(end: LinkEnd) -> Self {
        match end {
            LinkEnd::Node(node) => Self::Node(node),
            LinkEnd::Client { client } => Self::Client(client),
        }
    }
}

/// What happens to one particular message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum FixedFate {
    /// The message is lost.
    Drop,
    /// The message arrives after this delay.
    Deliver(Span),
    /// The message arrives twice, once after each of these two delays.
    Twice(Span, Span),
}

/// Fixes the result of one random choice of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DrawOverride {
    /// The node that makes the random choice.
    pub node: NodeId,
    /// The boot of the node in which it makes the choice, counted from 1.
    pub life: u32,
    /// Selects the n-th random choice of the node in that boot, counted from 0.
    pub nth: u64,
    /// The result of the choice: a number, or a duration such as `"170ms"`.
    pub value: DrawValue,
}

/// The fixed result of a random choice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a number or a duration such as \"170ms\"")]
pub enum DrawValue {
    /// The result when the node chooses a number.
    Number(u64),
    /// The result when the node chooses a duration.
    Duration(Span),
}

impl DrawValue {
    /// The value as the kernel uses it.
    #[must_use]
    pub const fn bits(self) -> u64 {
        match self {
            Self::Number(number) => number,
            Self::Duration(span) => span.0,
        }
    }
}

/// Fixes how long one timer or one disk sync takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct WaitOverride {
    /// The node or client that waits for the timer or the sync.
    pub who: LinkEnd,
    /// The boot of the node in which the wait begins, counted from 1.
    #[serde(default = "first_life")]
    pub life: u32,
    /// Whether the override applies to a timer or to a sync.
    pub what: Wait,
    /// Selects the n-th timer or sync in that boot, counted from 0.
    pub nth: u64,
    /// How long the timer or the sync takes.
    pub lasts: Span,
    /// Only for a client: the node to which it sends its request after the wait.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub then_asks: Option<NodeId>,
}

const fn first_life() -> u32 {
    1
}

/// The kind of wait that an override applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Wait {
    /// A timer that a node starts or restarts. For a client, this is a request timeout or the backoff after "busy".
    Timer,
    /// The sync of a record to disk.
    Sync,
}
