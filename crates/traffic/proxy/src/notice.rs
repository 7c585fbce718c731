//! What the proxy reports about the traffic.

use seedstorm_base::ids::NodeId;
use seedstorm_wire::{Call, Protocol, Reply, Undecoded};

/// Identifies a call within a run. Later calls have greater numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CallId(pub u64);

/// Who has sent a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Origin {
    /// A program.
    #[default]
    Program,
    /// The proxy, as a copy of this request or beside it.
    CopyOf(CallId),
}

/// A request between two machines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeenCall {
    /// Its number.
    pub id: CallId,
    /// The machine that has opened the connection.
    pub caller: NodeId,
    /// The machine that has accepted it.
    pub callee: NodeId,
    /// What it asks for.
    pub call: Call,
    /// Who has sent it.
    pub origin: Origin,
    /// The number of its connection.
    pub connection: u64,
    /// Whether a server on the machine of the tests has made it for one of their requests.
    pub serves_request: bool,
}

impl SeenCall {
    /// Whether it stays on one machine.
    #[must_use]
    pub fn is_local(&self) -> bool {
        self.caller == self.callee
    }
}

/// Something that has happened on the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// An HTTP/1 request of a test is held until it is admitted.
    Waiting(SeenCall),
    /// A request has reached the proxy, or has been admitted. A fault may still break it.
    Asked(SeenCall),
    /// A request has ended. Each one ends at most once, and all that are open end when their connection does.
    Answered {
        /// The request.
        seen: SeenCall,
        /// What the callee has replied.
        reply: Reply,
        /// Whether a fault keeps the reply from the caller.
        is_lost: bool,
    },
    /// The fault of this entry of the plan has struck a call. The end of that call is reported afterwards.
    Struck {
        /// The index of the entry.
        entry: u32,
        /// The call.
        seen: SeenCall,
        /// How many idle connections it has reset.
        idle_resets: u32,
    },
    /// A connection that a test has tried to open was refused.
    Refused,
    /// A service has connected or sent data to a server on the machine of a test.
    Callback,
    /// A replica has asked its primary for the stream of changes.
    Replicates {
        /// The machine of the replica.
        replica: NodeId,
        /// That of the primary.
        primary: NodeId,
    },
    /// The proxy has taken a connection with this protocol, and can now [send queries](crate::Proxy::query).
    Borrowed(Protocol),
    /// Such a query has returned these rows, or has failed. `None` in a row is `NULL`.
    Rows(Option<Vec<Vec<Option<String>>>>),
    /// A connection has turned out not to be decodable. Each link is reported once.
    Undecoded {
        /// The machine that has opened it.
        caller: NodeId,
        /// The machine that has accepted it.
        callee: NodeId,
        /// The port of the callee.
        port: u16,
        /// The reason.
        why: Undecoded,
        /// The protocol that it has begun with, if that is known.
        protocol: Option<Protocol>,
    },
}
