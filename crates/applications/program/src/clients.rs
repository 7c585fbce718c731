//! The clients, which send the operations of a workload to the servers. Each kind implements [`Client`].

pub(crate) mod adapters;
pub(crate) mod built_in;
pub(crate) mod cluster;
pub(crate) mod programs;
pub(crate) mod records;
pub(crate) mod script;

use seedstorm_application::event::Order;
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::rng::{RandomSource, Stream};
use seedstorm_kv::kv::{Op, Reply};

use crate::facts::fact::NodeFact;
use crate::launch::cluster::Cluster;
use crate::server::Server;
use records::Records;

/// One kind of client. A node has one value of it, which does the work of all clients on that node.
///
/// Operations and results may be any JSON values, such as the list of reads and appends in a transaction:
/// [`Call::of`](seedstorm_operations::Call::of) decodes an operation, and
/// [`Completion::reply_to`](seedstorm_operations::Completion::reply_to) encodes its result.
///
/// A client is never cloned, because a node of clients refuses to take a snapshot.
pub(crate) trait Client {
    /// Follows an order of the lifecycle. The clients of a store begin their warm-up at [`Order::Start`], and the load
    /// waits until they report [`WarmedUp`](seedstorm_application::event::Event::WarmedUp).
    fn on_order(&mut self, _order: Order, _random: Stream) {}

    /// Begins an attempt of an operation. An earlier attempt of the same client may have timed out without a reply.
    fn begin(&mut self, attempt: Attempt<'_>, machine: Option<&mut Server>, records: &mut Records);

    /// Goes on with all operations as far as possible. It is called once in each turn of the node.
    fn go_on(&mut self, now: u64, machine: Option<&mut Server>, records: &mut Records) -> Progress;

    /// If the client has a machine, this is called in each turn just before the programs on it run.
    fn before_programs(&mut self, _now: u64, _machine: Option<&mut Server>, _records: &mut Records) {}

    /// The same, just after they have run.
    fn after_programs(&mut self, _machine: &mut Server) {}

    /// Stops the process of a client until its next operation. Returns whether there is one.
    fn pause(&mut self, _client: ClientId) -> bool {
        false
    }

    /// The error that most likely explains why operations fail.
    fn last_error(&self, _machine: Option<&Server>, records: &Records) -> Option<String> {
        records.last_error()
    }
}

/// One attempt of an operation.
pub(crate) struct Attempt<'a> {
    pub(crate) id: OpId,
    pub(crate) op: Op,
    pub(crate) random: Stream,
    /// The servers that accept requests, and the one that a script names for this operation.
    pub(crate) servers: Vec<NodeId>,
    pub(crate) scripted: Option<NodeId>,
    pub(crate) cluster: &'a Cluster,
}

impl Attempt<'_> {
    /// Chooses a server at random, and records the request. A first attempt goes where its script says.
    fn choose_server(&mut self, records: &mut Records) -> NodeId {
        let drawn = self.servers[self.random.below(self.servers.len() as u64) as usize];
        let server = self.scripted.filter(|_| !records.is_retry(self.id)).unwrap_or(drawn);
        records.request(self.id, server, self.cluster.hosts.name_of(server));
        server
    }
}

/// What the clients have done in a turn.
#[derive(Default)]
pub(crate) struct Progress {
    pub(crate) replies: Vec<(OpId, Reply)>,
    pub(crate) facts: Vec<NodeFact>,
    pub(crate) probes: Vec<ProbeStep>,
    /// When they need another turn, even if no message arrives.
    pub(crate) wakes_at: Option<u64>,
}

/// An event of an operation that the clients make on their own, and that belongs in the history.
pub(crate) enum ProbeStep {
    Invoked(OpId, Op),
    Returned(OpId, Reply),
}
