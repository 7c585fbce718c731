//! The entries of an account.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedstorm_base::digits::{count, plural};
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::anomaly::Statement;
use seedstorm_model::conflict::Access;
use seedstorm_model::process::capture::UnsyncedChange;
use seedstorm_wire::{Answer, CallKind, Operation, Verb};
use serde::Serialize;

/// All that is known about a run.
#[derive(Clone, Debug, Default)]
pub struct Account {
    /// The entries, by the time at which they began.
    pub entries: Vec<Entry>,
    /// How many early entries were dropped, because there were too many of their kind.
    pub omitted: u64,
    /// The tests and the test commands, by the time at which they began.
    pub tests: Vec<TestRun>,
    /// The statements of each transaction of the clients, by the id of its operation.
    pub statements: BTreeMap<String, Vec<Statement>>,
}

/// One run of a test or of a test command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestRun {
    /// The name of the test, or `None` for a whole command.
    pub name: Option<String>,
    /// Where it ran.
    pub node: NodeId,
    /// When it began.
    pub began: Time,
    /// When it ended, if it has.
    pub ended: Option<Time>,
    /// Whether its runner has announced it. Otherwise it ran at some time between `began` and `ended`.
    pub is_exact: bool,
    /// Whether it has failed or was cut off.
    pub has_failed: bool,
    /// Where it has failed, such as `test_orders.py:7`, or an empty string.
    pub place: String,
}

/// What an entry is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A request with its response.
    Request,
    /// A connection whose bytes were not decoded, or that has failed.
    Connection,
    /// A line of a log.
    Log,
    /// A system call on a file, or one that a fault has failed.
    Call,
    /// An operation of one of the scenario's clients.
    Operation,
    /// A fact that a node has reported.
    Fact,
    /// A fault.
    Fault,
    /// A node or its program starts or ends.
    Lifecycle,
    /// A segment of a connection that is neither decoded nor encrypted.
    Data,
}

impl Kind {
    /// All kinds, by their numbers.
    pub const ALL: [Self; 9] = [
        Self::Request,
        Self::Connection,
        Self::Log,
        Self::Call,
        Self::Operation,
        Self::Fact,
        Self::Fault,
        Self::Lifecycle,
        Self::Data,
    ];
}

/// Something that has happened.
#[derive(Clone, Debug)]
pub struct Entry {
    /// What it is.
    pub kind: Kind,
    /// When it began.
    pub at: Time,
    /// When it ended, if it took time and has ended.
    pub until: Option<Time>,
    /// Where it happened. Of a request, this is the sender.
    pub node: Option<NodeId>,
    /// What happened, in words.
    pub text: String,
    /// What came of it, in words.
    pub outcome: String,
    /// Whether it has failed, or reports an error.
    pub is_bad: bool,
    /// Whether it had begun and not finished when its node or the run ended.
    pub is_unfinished: bool,
    /// Further lines, such as a backtrace.
    pub details: Vec<String>,
    /// More about a request or a connection.
    pub exchange: Option<Box<Exchange>>,
    /// More about a fault.
    pub impact: Option<Box<Impact>>,
    pub(crate) topic: Topic,
}

/// What an entry of the kind [`Kind::Lifecycle`], [`Kind::Call`] or [`Kind::Operation`] is about.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Topic {
    #[default]
    Other,
    Down,
    Boot,
    Exit,
    ChildExit,
    FaultPoint,
    /// A node becomes the leader of a store.
    Leader,
    /// A file is renamed, removed or truncated.
    Replacement,
    /// The fault with this id delays a thread.
    Delay(Box<str>),
    /// An operation on a store, by a client on this node.
    Access(NodeId, Box<Access>),
}

/// How a fault can do harm.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Harm {
    /// It ends processes or connections.
    Breaks,
    /// It holds up packets or programs.
    Stalls,
    /// It makes system calls fail.
    FailsCalls,
    /// It delays single threads.
    DelaysThreads,
    /// It leaves no direct trace in the account, as a wrong clock does.
    #[default]
    Unseen,
    /// It is the first start of a node, which no run can do without.
    None,
}

/// What a fault has struck.
#[derive(Clone, Debug, Default)]
pub struct Impact {
    /// The id of its entry in the plan.
    pub id: String,
    /// The nodes.
    pub nodes: NodeSet,
    /// The links, each from some nodes to others.
    pub links: Vec<[NodeSet; 2]>,
    /// If it is a partition into two parts: a sentence such as `node2 was cut off from node0, node1`.
    pub isolation: Option<String>,
    /// Whether the nodes are down while it lasts.
    pub stops_nodes: bool,
    /// Whether it has struck a single call.
    pub is_at_request: bool,
    pub(crate) harm: Harm,
    /// For each power failure: the node, and what was not synced there.
    pub unsynced: Vec<(NodeId, Vec<UnsyncedChange>)>,
}

/// A request or a connection.
#[derive(Clone, Debug, Default)]
pub struct Exchange {
    /// The receiver.
    pub peer: NodeId,
    /// Within one machine: the names of the sending process and of the receiving one. An unknown name is empty.
    pub processes: Option<[Arc<str>; 2]>,
    /// The server's port.
    pub port: u16,
    /// Such as `HTTP` or `TLS`.
    pub protocol: &'static str,
    /// When all of the request had reached the receiver's machine.
    pub arrived: Option<Time>,
    /// The response, as far as it was sent.
    pub response: Option<Response>,
    /// Of a request: what its first operation is for.
    pub(crate) purpose: Purpose,
    /// Of a connection: the bytes from the client, and those from the server.
    pub(crate) bytes: [u64; 2],
    /// How the connection ended for the client, if it did so before a response.
    pub(crate) ending: Option<(Time, Ending)>,
    /// Whether no response is expected.
    pub(crate) is_one_way: bool,
    /// Of a request or of data: the id of its connection, and whether the server has sent it.
    pub(crate) connection: u64,
    pub(crate) is_from_server: bool,
    pub(crate) meaning: Meaning,
    /// Of a connection that is not decoded, and of its data.
    pub(crate) traffic: Traffic,
}

/// A request and its response without their values. Names are hashed, because they may contain secrets.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Meaning {
    /// The hash of the route, the statement or the command.
    pub(crate) shape: u64,
    /// The hash of the table, the key or the collection.
    pub(crate) resource: Option<u64>,
    pub(crate) kind: Option<CallKind>,
    pub(crate) answer: Answer,
    /// Whether a database has found or changed nothing.
    pub(crate) is_empty: bool,
}

/// What can be said about bytes without decoding them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Traffic {
    /// Whether the latest bytes were text.
    pub(crate) is_text: bool,
    /// Of data: the hash of what follows a header of the usual length, if there is enough of that.
    pub(crate) payload: Option<u64>,
    /// Since when the client has sent bytes that none from the server have followed.
    pub(crate) waits_since: Option<Time>,
    /// The longest such wait that has ended, and when it began.
    pub(crate) longest_wait: Option<(Span, Time)>,
}

/// What a request is for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Purpose {
    #[default]
    Work,
    /// It only sets up a session or a transaction.
    Setup,
    /// It may fail without harm. Clients of Redis try commands that older servers do not have, and say
    /// `QUIT` on broken connections.
    Optional,
}

impl Purpose {
    /// A request is work if any of its operations is, such as the `INSERT` that is sent together with a `BEGIN`.
    pub(crate) fn of(operations: &[Operation]) -> Self {
        match operations.first() {
            Some(first) if operations.iter().all(|it| Self::of_operation(it) != Self::Work) => {
                Self::of_operation(first)
            }
            _ => Self::Work,
        }
    }

    fn of_operation(operation: &Operation) -> Self {
        const SQL_SETUP: [&str; 3] = ["BEGIN", "SET NAMES", "SET AUTOCOMMIT"];
        match &operation.verb {
            Verb::Connect | Verb::Ping => Self::Setup,
            Verb::Execute if SQL_SETUP.iter().any(|start| operation.target.starts_with(start)) => Self::Setup,
            Verb::Redis(command) if ["HELLO", "AUTH", "PING", "INFO"].contains(&command.as_str()) => Self::Setup,
            Verb::Redis(command) if command == "CLIENT" || command == "QUIT" => Self::Optional,
            _ => Self::Work,
        }
    }
}

/// The response to a request.
#[derive(Clone, Debug)]
pub struct Response {
    /// When the last of it was sent.
    pub sent: Time,
    /// When all of that had reached the client's machine.
    pub arrived: Option<Time>,
    pub(crate) text: String,
    pub(crate) is_complete: bool,
    pub(crate) is_error: bool,
}

/// How a connection has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Refused,
    Unreachable,
    Reset,
    ClosedByServer,
    ClosedByClient,
}

impl Ending {
    fn text(self) -> &'static str {
        match self {
            Self::Refused => "connection refused",
            Self::Unreachable => "no route to host",
            Self::Reset => "the connection was reset",
            Self::ClosedByServer => "the server closed the connection",
            Self::ClosedByClient => "the client closed the connection",
        }
    }
}

/// A duration with at most three digits.
pub(crate) fn rounded(span: Span) -> Span {
    let unit = 10_u64.pow(span.0.max(1).ilog10().saturating_sub(2));
    Span((span.0 + unit / 2) / unit * unit)
}

impl Entry {
    pub(crate) fn new(kind: Kind, (at, node): (Time, Option<NodeId>), text: String) -> Self {
        let (until, outcome, is_bad, is_unfinished, details, exchange, impact, topic) = Default::default();
        Self { kind, at, until, node, text, outcome, is_bad, is_unfinished, details, exchange, impact, topic }
    }

    /// The receiver, if it is a request or a connection.
    #[must_use]
    pub fn peer(&self) -> Option<NodeId> {
        self.exchange.as_ref().map(|exchange| exchange.peer)
    }

    pub(crate) fn meaning(&self) -> Meaning {
        self.exchange.as_ref().map(|exchange| exchange.meaning).unwrap_or_default()
    }

    /// When a request had reached its receiver, if it did.
    pub(crate) fn arrived(&self) -> Option<Time> {
        self.exchange.as_ref()?.arrived
    }

    pub(crate) fn ending(&self) -> Option<Ending> {
        Some(self.exchange.as_ref()?.ending?.1)
    }

    /// Whether it is a request that may change the state of its receiver.
    pub(crate) fn is_write(&self) -> bool {
        matches!(self.meaning().kind, Some(CallKind::Write | CallKind::Commit | CallKind::Push | CallKind::Publish))
    }

    /// Whether it is a request that only concerns its connection, or a health check.
    pub(crate) fn is_setup(&self) -> bool {
        self.meaning().kind == Some(CallKind::Setup)
    }

    /// Its longest wait for an answer by this time, and when that wait began.
    pub(crate) fn wait(&self, now: Time) -> (Span, Time) {
        let since = |at: Time| (self.until.unwrap_or(now).max(at).since(at), at);
        match self.exchange.as_deref() {
            Some(Exchange { traffic, arrived: Some(_), .. }) if self.kind == Kind::Connection => {
                traffic.longest_wait.max(traffic.waits_since.map(since)).unwrap_or((Span::ZERO, self.at))
            }
            _ => since(self.at),
        }
    }

    /// Says what came of a request or a connection, once the run is over.
    pub(crate) fn conclude(&mut self) {
        let Some(exchange) = &mut self.exchange else { return };
        (self.outcome, self.is_bad) =
            if self.kind == Kind::Connection { exchange.of_connection() } else { exchange.of_request() };
        let answered = exchange.response.as_ref().filter(|it| it.is_complete).and_then(|it| it.arrived);
        self.until =
            answered.or(exchange.ending.map(|(at, _)| at)).or(exchange.arrived.filter(|_| exchange.is_one_way));
        self.is_unfinished = self.until.is_none();
        // A response may be long, and is in the outcome now.
        exchange.response.iter_mut().for_each(|response| response.text = String::new());
    }
}

impl Exchange {
    fn of_request(&self) -> (String, bool) {
        let why = self.ending.map(|(_, ending)| format!(": {}", ending.text())).unwrap_or_default();
        match &self.response {
            None if self.arrived.is_none() => (format!("never arrived{why}"), self.ending.is_some()),
            None if self.is_one_way => (String::new(), false),
            None => (format!("no answer{why}"), self.ending.is_some()),
            Some(Response { text, is_complete: false, .. }) => {
                (format!("incomplete answer {text}{why}"), self.ending.is_some())
            }
            Some(Response { text, arrived: None, .. }) => {
                (format!("answer never arrived ({text}){why}"), self.ending.is_some())
            }
            Some(Response { text, .. }) if self.ending.is_some() => {
                (format!("answer came too late ({text}){why}"), true)
            }
            Some(Response { text, is_error, .. }) => (text.clone(), *is_error),
        }
    }

    fn of_connection(&self) -> (String, bool) {
        let [sent, received] = [plural(self.bytes[0], "byte"), count(self.bytes[1])];
        let counts = format!("{sent} sent, {received} received");
        match self.ending.map(|(_, ending)| ending) {
            _ if self.is_one_way => (format!("{sent} sent"), false),
            Some(ending @ (Ending::Refused | Ending::Unreachable)) => (ending.text().to_owned(), true),
            ending if self.arrived.is_none() => ("no answer".to_owned(), ending.is_some()),
            Some(Ending::Reset) => (format!("{counts}, then reset"), true),
            Some(ending) if self.traffic.waits_since.is_some() || ending == Ending::ClosedByServer => {
                (format!("{counts}, then {}", ending.text()), false)
            }
            None if self.traffic.waits_since.is_some() && self.bytes[1] > 0 => {
                (format!("{counts}, and nothing since it last sent"), false)
            }
            _ => (counts, false),
        }
    }
}
