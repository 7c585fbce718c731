//! A node's session with the service: it asks until it is answered.

use super::{Answer, Op, Reply};
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::process::{Io, Process};

/// A node that uses the service. Its first group are the servers.
pub trait UsesService: Process {
    /// The message with which it asks a server.
    fn ask(id: OpId, op: Op) -> Self::Msg;

    /// The timer after which the session with this number asks again.
    fn again(session: u8) -> Self::Timer;

    /// How long it waits for an answer. `None` stands for ever.
    fn patience(config: &Self::Config) -> Option<Span>;

    /// Records that it asks, if the history contains what nodes ask.
    fn asks(_id: OpId, _op: &Op, _io: &mut Io<'_, Self>) {}

    /// Records that it was answered.
    fn is_answered(_id: OpId, _answer: &Answer, _io: &mut Io<'_, Self>) {}
}

/// A session, with one operation in progress at a time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Session {
    /// Tells the sessions of a node apart.
    number: u8,
    id: OpId,
    asked: Option<Op>,
    /// The server that it asks.
    to: NodeId,
}

/// Clients with a lower number do not belong to nodes.
const FIRST: u32 = 1 << 31;

/// The client as which leaders put operations of their own into the log, one in each term.
pub(super) const LEADERS: ClientId = ClientId(FIRST - 1);

/// The numbers of the others consist of the node, its boot and the session. This many nodes can boot 2^17 times each.
pub const MAX_NODES: u32 = 1 << 12;

/// The number of a node's next boot, for [`Session::new`]. Session numbers must be new even if the disk was wiped, so
/// the first one is random.
pub fn next_boot<P: Process>(before: u32, io: &mut Io<'_, P>) -> u32 {
    if before == 0 { 1 + io.choose(1 << 17) as u32 } else { before + 1 }
}

impl Session {
    /// Begins a session. A node that restarts has forgotten its numbers, so it needs a new one for each boot.
    pub fn new<P: UsesService>(number: u8, boots: u32, io: &mut Io<'_, P>) -> Self {
        let client = ClientId(FIRST + (io.me().0 << 19) + (boots << 1) + u32::from(number));
        Self { number, id: OpId { client, n: 0 }, asked: None, to: random_server(io) }
    }

    /// A number that no other session has, nor this one for another `n`.
    #[must_use]
    pub fn unique(&self, n: u64) -> u64 {
        (u64::from(self.id.client.0) << 32) + n
    }

    /// Number of its operations.
    #[must_use]
    pub fn asked(&self) -> u64 {
        self.id.n
    }

    /// Does not wait for an answer any more.
    pub fn forget(&mut self) {
        self.asked = None;
    }

    /// Whether it waits for an answer.
    #[must_use]
    pub fn is_busy(&self) -> bool {
        self.asked.is_some()
    }

    /// Asks, and forgets an earlier operation that was not answered.
    pub fn ask<P: UsesService>(&mut self, op: Op, io: &mut Io<'_, P>) {
        self.id.n += 1;
        P::asks(self.id, &op, io);
        self.asked = Some(op);
        self.send(io);
    }

    /// Whether it waits for the answer to this operation.
    pub(crate) fn awaits(&self, id: OpId) -> bool {
        id == self.id && self.is_busy()
    }

    fn send<P: UsesService>(&self, io: &mut Io<'_, P>) {
        if let Some(op) = &self.asked {
            io.send(self.to, P::ask(self.id, op.clone()));
            if let Some(patience) = P::patience(io.config()) {
                io.arm(P::again(self.number), patience);
            }
        }
    }

    /// Asks a random server, because this one does not answer. The operation keeps its number, which tells the service
    /// whether it has taken effect already.
    pub fn ask_again<P: UsesService>(&mut self, io: &mut Io<'_, P>) {
        self.to = random_server(io);
        self.send(io);
    }

    /// Asks again under another number, as a client does that has no nonces. The operation can take effect twice.
    pub fn ask_anew<P: UsesService>(&mut self, io: &mut Io<'_, P>) {
        self.to = random_server(io);
        if let Some(op) = self.asked.take() {
            self.ask(op, io);
        }
    }

    /// Handles a reply. Returns the answer, if it is one to the present operation.
    pub fn on_reply<P: UsesService>(&mut self, id: OpId, reply: Reply, io: &mut Io<'_, P>) -> Option<Answer> {
        if !self.awaits(id) {
            return None;
        }
        match reply {
            Reply::Answer(answer) => {
                self.asked = None;
                io.disarm(P::again(self.number));
                P::is_answered(id, &answer, io);
                return Some(answer);
            }
            Reply::Redirect(to) if to != self.to => {
                self.to = to;
                self.send(io);
            }
            // It asks again when the time is over.
            Reply::Redirect(_) | Reply::Busy | Reply::Refused(_) | Reply::Unknown => {}
        }
        None
    }
}

pub(super) fn random_server<P: Process>(io: &mut Io<'_, P>) -> NodeId {
    let servers = &io.layout().groups()[0].members;
    NodeId(servers.start + io.choose(servers.len() as u64) as u32)
}
