//! Notices servers that never serve. A cluster can answer its clients although only one of its servers works.

use std::collections::BTreeMap;

use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_history::operations::History;
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeId, NodeView, Process, Property, Report, Time,
};

use crate::node::{Config, Node};
use crate::settings::servers;

/// How many requests must have gone to a server before it counts as one that never serves.
const ENOUGH_REQUESTS: u64 = 3;

/// What the clients on one node know about a server.
#[derive(Clone, Debug, Default)]
pub(crate) struct Record {
    pub(crate) host: String,
    requests: u64,
    has_served: bool,
    /// The last error with which it answered.
    pub(crate) error: Option<String>,
}

/// What the clients on one node know about all servers.
#[derive(Debug, Default)]
pub(crate) struct Records {
    pub(crate) by_server: BTreeMap<NodeId, Record>,
    /// The latest operation of each client, and the server that it went to.
    latest: BTreeMap<ClientId, (OpId, NodeId)>,
}

impl Records {
    pub(crate) fn request(&mut self, id: OpId, server: NodeId, host: &str) {
        let new = || Record { host: host.to_owned(), ..Record::default() };
        self.by_server.entry(server).or_insert_with(new).requests += 1;
        self.latest.insert(id.client, (id, server));
    }

    pub(crate) fn reply(&mut self, id: OpId, reply: &Reply) {
        let server = self.latest.get(&id.client).filter(|(latest, _)| *latest == id).map(|(_, server)| server);
        if let (Reply::Answer(_), Some(record)) = (reply, server.and_then(|server| self.by_server.get_mut(server))) {
            (record.has_served, record.error) = (true, None);
        }
    }

    pub(crate) fn error(&mut self, server: NodeId, error: String) {
        self.by_server.entry(server).and_modify(|record| record.error = Some(error));
    }
}

/// Each server answers some request successfully. Unless a scenario names this property, it only warns.
pub(crate) struct AllServersServe {
    servers: usize,
    /// By the node of the clients and its boot number.
    seen: BTreeMap<(NodeId, u32), BTreeMap<NodeId, Record>>,
    /// What idle servers have logged.
    logged: BTreeMap<NodeId, String>,
}

impl AllServersServe {
    /// The servers that have never served, although others have.
    fn idle(&self) -> BTreeMap<NodeId, Record> {
        let mut all: BTreeMap<NodeId, Record> = BTreeMap::new();
        for (&server, record) in self.seen.values().flatten() {
            let sum = all.entry(server).or_default();
            sum.host.clone_from(&record.host);
            sum.requests += record.requests;
            sum.has_served |= record.has_served;
            sum.error = record.error.clone().or(sum.error.take());
        }
        let has_any_served = all.values().any(|record| record.has_served);
        all.retain(|_, record| has_any_served && !record.has_served && record.requests >= ENOUGH_REQUESTS);
        all
    }

    fn describe(&self, idle: &BTreeMap<NodeId, Record>) -> String {
        let describe = |(server, Record { host, requests, error, .. }): (&NodeId, &Record)| {
            let error = error.iter().map(|error| format!(", last error: {error}"));
            let details: String = error.chain(self.logged.get(server).map(|line| format!(", {line}"))).collect();
            format!("{host} ({requests} requests{details})")
        };
        idle.iter().map(describe).collect::<Vec<_>>().join("; ")
    }
}

impl Property<Node> for AllServersServe {
    const NAME: &'static str = "all_servers_serve";
    const ABOUT: &'static str = "each server that clients send requests to answers at least one of them successfully";
    const OPTIONAL: bool = true;

    fn new(_: &Config, layout: &ClusterLayout) -> Self {
        Self { servers: servers(layout).len(), seen: BTreeMap::new(), logged: BTreeMap::new() }
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Node>) -> Evaluation {
        if !view.state.records.by_server.is_empty() {
            self.seen.entry((at.node, at.life)).or_default().clone_from(&view.state.records.by_server);
        }
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _: Time, nodes: ClusterView<'_, Node>) -> Evaluation {
        let logged = |server: NodeId| Some((server, nodes.get(server)?.state.last_error()?));
        self.logged.extend(self.idle().into_keys().filter_map(logged));
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, _: &History<Op, Reply>) -> (Time, Evaluation) {
        let idle = self.idle();
        if idle.is_empty() {
            let has_any_served = self.seen.values().flatten().any(|(_, record)| record.has_served);
            return (now, if has_any_served { Evaluation::Held } else { Evaluation::Skip });
        }
        let evidence = Evidence::new("a server never served a request").text("servers", self.describe(&idle));
        (now, idle.into_keys().fold(evidence, Evidence::node).into())
    }

    fn report(&self, report: &mut Report) {
        let idle = self.idle();
        if !idle.is_empty() {
            let (count, all) = (idle.len(), self.servers);
            report.notes.push(format!("{count} of {all} servers never served a request: {}", self.describe(&idle)));
        }
    }
}
