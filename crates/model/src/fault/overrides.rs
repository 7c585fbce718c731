//! Single values that a plan can fix: the fate of a message, a random draw of a node, and the length of a wait.

use serde::{Deserialize, Serialize};

use seedstorm_base::ids::{ClientId, Endpoint, NodeId};
use seedstorm_base::time::{Span, Time};

/// One message whose fate is fixed. It is matched by its link and send time, if the time is given and such a message is
/// sent; otherwise by its link, kind and ordinal. An override that matches no message is reported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct MessageOverride {
    /// The sender.
    pub from: LinkEnd,
    /// The receiver.
    pub to: LinkEnd,
    /// The kind: the leading identifier of the message's `Debug`, in snake case. On the links of clients it is
    /// `request` or `reply`.
    pub kind: String,
    /// Which message of that kind on that link, counted from 1.
    #[serde(default = "super::first")]
    pub nth: u64,
    /// When it is sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sent_at: Option<Time>,
    /// What happens to it.
    pub fate: FixedFate,
}

/// One end of a link, as written in files: a node's number, or `{"client": 0}`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a node's number or {\"client\": number}")]
pub enum LinkEnd {
    /// A node.
    Node(NodeId),
    /// A client.
    Client {
        /// Its number.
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

/// The fixed fate of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum FixedFate {
    /// It is lost.
    Drop,
    /// It arrives after this time.
    Deliver(Span),
    /// It arrives twice, after these times.
    Twice(Span, Span),
}

/// A random draw of a node whose result is fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DrawOverride {
    /// The node.
    pub node: NodeId,
    /// The boot number of the node, counted from 1.
    pub life: u32,
    /// Which of its draws since that boot, counted from 0.
    pub nth: u64,
    /// The result: a number, or a duration such as `"170ms"`.
    pub value: DrawValue,
}

/// The result of a draw.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a number or a duration such as \"170ms\"")]
pub enum DrawValue {
    /// The result of a choice.
    Number(u64),
    /// The result of a random duration.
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

/// A timer or a sync whose duration is fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct WaitOverride {
    /// The node or the client that waits.
    pub who: LinkEnd,
    /// The boot number of a node, counted from 1.
    #[serde(default = "first_life")]
    pub life: u32,
    /// What it waits for.
    pub what: Wait,
    /// Which of these since that boot, counted from 0.
    pub nth: u64,
    /// How long it lasts.
    pub lasts: Span,
    /// For a client: the node that it asks afterwards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub then_asks: Option<NodeId>,
}

const fn first_life() -> u32 {
    1
}

/// What is waited for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Wait {
    /// A timer that a node starts or restarts. For a client: the timeout of a request, or its wait after "busy".
    Timer,
    /// The sync of a record.
    Sync,
}
