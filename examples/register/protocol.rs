//! Servers agree on the first value that is written. Clients are nodes too: each writes its own number at one server,
//! and reads at the next once that is confirmed. Nothing is repeated, and nothing is on a disk.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm::history::linearizability::{self, Call, Limits, Model, Verdict};
use seedstorm::history::operations::{History, Moment};
use seedstorm::process::{ClientId, Io, Names, Never, NodeId, OpId, Process};
use seedstorm::property::{ClusterLayout, Evaluation, Evidence, Property, Time};
use seedstorm::protocol::{BugInfo, Explorable, ParamError, Protocol, Setup};
use seedstorm::workload::{NoClients, NoParams};

/// A value is the client that wrote it.
type Value = NodeId;
/// A round, and the server that began it.
type Ballot = (u32, NodeId);
type Vote = Option<(Ballot, Value)>;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub(crate) enum Msg {
    Write,
    Written,
    Read,
    Found(Option<Value>),
    Prepare(Ballot),
    Promise(Ballot, Vote),
    Accept(Ballot, Value),
    Accepted(Ballot),
    Decided(Ballot, Value),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Op {
    Write(Value),
    Read,
}

#[derive(Clone, Debug, Hash)]
pub(crate) enum Register {
    Server(Server),
    /// With the number of its operations that have ended.
    Client(u64),
}

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Server {
    ballot: Ballot,
    vote: Vote,
    is_decided: bool,
    proposal: Option<Value>,
    promises: BTreeMap<NodeId, Vote>,
    acceptors: BTreeSet<NodeId>,
}

pub(crate) struct Config {
    servers: u32,
    reads_early: bool,
}

impl Process for Register {
    type Config = Config;
    type Msg = Msg;
    type Timer = Never;
    type Disk = ();
    type Op = Op;
    type Reply = Option<Value>;
    type Fact = Never;

    fn boot((): &(), io: &mut Io<'_, Self>) -> Self {
        if io.me().0 < io.config().servers {
            return Self::Server(Server::default());
        }
        begin(0, Op::Write(io.me()), Msg::Write, io);
        Self::Client(0)
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, io: &mut Io<'_, Self>) {
        match (&mut *self, msg) {
            (Self::Server(server), msg) => server.on_message(from, msg, io),
            (Self::Client(0), Msg::Written) => {
                *self = Self::Client(1);
                io.returned(operation(0, io), None);
                begin(1, Op::Read, Msg::Read, io);
            }
            (Self::Client(1), Msg::Found(value)) => {
                *self = Self::Client(2);
                io.returned(operation(1, io), value);
            }
            _ => {}
        }
    }
}

fn operation(n: u64, io: &Io<'_, Register>) -> OpId {
    OpId { client: ClientId(io.me().0), n }
}

fn begin(n: u32, op: Op, request: Msg, io: &mut Io<'_, Register>) {
    io.invoke(operation(n.into(), io), op);
    io.send(NodeId((io.me().0 + n) % io.config().servers), request);
}

impl Server {
    fn on_message(&mut self, from: NodeId, msg: Msg, io: &mut Io<'_, Register>) {
        match msg {
            Msg::Read if self.is_decided || io.config().reads_early => {
                io.send(from, Msg::Found(self.vote.map(|(_, value)| value)));
            }
            _ if self.is_decided => {}
            Msg::Write if self.proposal.is_none() => {
                (self.ballot, self.proposal) = ((self.ballot.0 + 1, io.me()), Some(from));
                self.promises.insert(io.me(), self.vote);
                io.broadcast(Msg::Prepare(self.ballot));
            }
            Msg::Prepare(ballot) if ballot > self.ballot => {
                self.ballot = ballot;
                io.send(from, Msg::Promise(ballot, self.vote));
            }
            Msg::Promise(ballot, vote) if ballot == self.ballot => self.on_promise(from, vote, io),
            Msg::Accept(ballot, value) if ballot >= self.ballot => {
                (self.ballot, self.vote) = (ballot, Some((ballot, value)));
                io.send(from, Msg::Accepted(ballot));
            }
            Msg::Accepted(ballot) if ballot == self.ballot => {
                self.acceptors.insert(from);
                if let Some(value) = self.proposal.filter(|_| self.acceptors.len() == io.majority()) {
                    self.is_decided = true;
                    io.broadcast(Msg::Decided(ballot, value));
                    io.send(value, Msg::Written);
                }
            }
            Msg::Decided(ballot, value) => {
                (self.ballot, self.vote, self.is_decided) = (ballot, Some((ballot, value)), true);
            }
            _ => {}
        }
    }

    fn on_promise(&mut self, from: NodeId, vote: Vote, io: &mut Io<'_, Register>) {
        self.promises.insert(from, vote);
        let latest = self.promises.values().flatten().max().map(|&(_, value)| value);
        if let Some(value) = latest.or(self.proposal).filter(|_| self.promises.len() == io.majority()) {
            (self.proposal, self.vote) = (Some(value), Some((self.ballot, value)));
            self.acceptors.insert(io.me());
            io.broadcast(Msg::Accept(self.ballot, value));
        }
    }
}

/// The clients see one register.
#[derive(Clone, Hash)]
pub(crate) struct Linearizable;

impl Model for Linearizable {
    type Op = (Op, Option<Option<Value>>);
    type State = Option<Value>;

    fn initial(&self) -> Self::State {
        None
    }

    fn step(&self, &held: &Self::State, op: &Self::Op) -> Option<Self::State> {
        match *op {
            (Op::Write(value), _) => Some(Some(value)),
            (Op::Read, found) => found.is_none_or(|found| found == held).then_some(held),
        }
    }
}

impl Property<Register> for Linearizable {
    const NAME: &'static str = "linearizable";
    const ABOUT: &'static str = "the clients see one register";

    fn new(_config: &Config, _layout: &ClusterLayout) -> Self {
        Self
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Option<Value>>) -> (Time, Evaluation) {
        let at = |moment| history.moments.iter().position(|&other| other == moment).map(|place| place as u64);
        let calls = history.operations.iter().enumerate().map(|(n, operation)| Call {
            op: (operation.op.clone(), operation.reply),
            invoked: at(Moment::Invoked(n)).unwrap_or_default(),
            returned: at(Moment::Returned(n)),
        });
        let evaluation = match linearizability::check(self, &calls.collect::<Vec<_>>(), Limits::default()).0 {
            Verdict::Linearizable => Evaluation::Held,
            Verdict::Unknown => Evaluation::Unknown,
            Verdict::Illegal(_) => Evidence::new("a read fits no order of the operations").into(),
        };
        (now, evaluation)
    }
}

impl Protocol for Register {
    type Node = Self;
    type Checks = (Linearizable,);
    type Workload = NoClients;
    type Params = NoParams;

    const NAME: &'static str = "register";
    const ABOUT: &'static str = "a register that is written once, by Paxos";
    const GROUPS: &'static [&'static str] = &["server", "client"];
    const MESSAGES: &'static [&'static str] = Msg::NAMES;
    const BUGS: &'static [BugInfo] =
        &[BugInfo::new("early-read", "a server answers reads before it knows the decision", &["linearizable"])];
    const EXPLORABLE: Explorable<Self::Node, Self::Checks> = Explorable::YES;

    fn config(setup: &Setup<'_, NoParams>) -> Result<Config, ParamError> {
        match setup.layout.groups()[0].members.len() as u32 {
            servers @ 2.. => Ok(Config { servers, reads_early: setup.bug.is_some() }),
            _ => Err(ParamError::new("nodes.server", "there must be at least two servers")),
        }
    }
}
