//! Notices servers that never serve, or never again after a restart. A cluster can answer its clients although only one
//! of its servers works.

use std::collections::BTreeMap;

use seedstorm_base::digits::{one_or_many, plural};
use seedstorm_base::time::Span;
use seedstorm_history::operations::History;
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeId, NodeView, Process, Property, Report, Time,
    WorldEvent,
};

use crate::clients::records::Record;
use crate::node::{Config, Node};

/// How many requests must have gone to a server before it counts as one that does not serve.
const ENOUGH_REQUESTS: u64 = 3;

/// How long a server may take to serve again after a fault, in addition to twice the time until its first answer.
const RECOVERY: Span = Span::secs(1);

/// What all clients together know about a server.
#[derive(Clone, Default)]
struct Server {
    record: Record,
    first_served: Option<Time>,
    last_served: Option<Time>,
    /// When it restarted, if it has not served since, and the requests that it got after it had time to recover.
    restart: Option<(Time, u64)>,
    /// The last error in its log.
    logged: Option<String>,
}

/// How a server fails to serve.
#[derive(Clone, Copy, PartialEq)]
enum Idle {
    Always,
    SinceRestart,
}

/// Each server answers some request successfully. Unless a scenario names this property, it only warns.
#[derive(Clone, Default)]
pub(crate) struct AllServersServe {
    count: usize,
    servers: BTreeMap<NodeId, Server>,
    /// The requests and answers that are counted already, by the node of the clients, its boot number, and the server.
    counted: BTreeMap<(NodeId, u32, NodeId), [u64; 2]>,
    /// For each kind of operation: that one has succeeded, or else the last error.
    operations: BTreeMap<&'static str, Result<(), String>>,
    /// The number of partitions in effect. The liveness phase counts as one, because it may cut servers off.
    partitions: u32,
    /// The nodes that are down or paused.
    unavailable: Vec<NodeId>,
    last_disturbed: Time,
}

impl AllServersServe {
    /// The servers that do not serve, although others do.
    fn idle(&self, how: Idle) -> impl Iterator<Item = (NodeId, &Server)> {
        let last_answer = self.servers.values().filter_map(|server| server.last_served).max();
        let is_idle = move |server: &Server| match (how, server.first_served, server.restart) {
            _ if server.record.excused > 0 && server.first_served.is_none() => false,
            (Idle::Always, None, _) => last_answer.is_some() && server.record.requests >= ENOUGH_REQUESTS,
            (Idle::SinceRestart, Some(_), Some((at, requests))) => {
                last_answer > Some(at) && requests >= ENOUGH_REQUESTS
            }
            _ => false,
        };
        self.servers.iter().map(|(&node, server)| (node, server)).filter(move |(_, server)| is_idle(server))
    }

    /// Describes the idle servers, if there are any.
    fn describe(&self, how: Idle) -> Option<String> {
        let describe = |(_, Server { record, restart, logged, .. }): (NodeId, &Server)| {
            let requests = match restart.filter(|_| how == Idle::SinceRestart) {
                Some((at, requests)) => format!("restarted at {at}, {}", requests_text(requests)),
                None => requests_text(record.requests),
            };
            let error = record.error.iter().map(|error| format!(", last error: {error}"));
            let details: String = error.chain(logged.iter().map(|line| format!(", {line}"))).collect();
            format!("{} ({requests}{details})", record.host)
        };
        Some(self.idle(how).map(describe).collect::<Vec<_>>().join("; ")).filter(|text| !text.is_empty())
    }
}

fn requests_text(n: u64) -> String {
    format!("{n} {}", one_or_many(n, "request", "requests"))
}

const WAYS: [(Idle, &str); 2] =
    [(Idle::Always, "never served a request"), (Idle::SinceRestart, "never served again after a restart")];

impl Property<Node> for AllServersServe {
    const NAME: &'static str = "all_servers_serve";
    const ABOUT: &'static str =
        "each server that clients send requests to answers at least one of them successfully, also after a restart";
    const OPTIONAL: bool = true;

    fn new(config: &Config, layout: &ClusterLayout) -> Self {
        Self { count: config.settings.server_nodes(layout).len(), ..Self::default() }
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Node>) -> Evaluation {
        let is_calm = self.partitions == 0 && self.unavailable.is_empty();
        for (&name, result) in &view.state.records.by_operation {
            if self.operations.get(name).is_none_or(|known| known.is_err() && known != result) {
                self.operations.insert(name, result.clone());
            }
        }
        for (&node, record) in &view.state.records.by_server {
            let totals = [record.requests, record.served];
            let before = self.counted.insert((at.node, at.life, node), totals).unwrap_or_default();
            let (server, requests) = (self.servers.entry(node).or_default(), record.requests - before[0]);
            server.record.host.clone_from(&record.host);
            server.record.requests += requests;
            server.record.excused = server.record.excused.max(record.excused);
            if record.error.is_some() {
                server.record.error.clone_from(&record.error);
            }
            if record.served > before[1] {
                server.first_served.get_or_insert(at.now);
                (server.last_served, server.restart, server.record.error) = (Some(at.now), None, None);
            } else if let (Some((_, since)), Some(first)) = (&mut server.restart, server.first_served)
                && is_calm
                && at.now >= self.last_disturbed + first.since(Time::ZERO).times(2) + RECOVERY
            {
                *since += requests;
            }
        }
        Evaluation::Skip
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        match *event {
            WorldEvent::Cut => self.partitions += 1,
            WorldEvent::Phase(_) if now > Time::ZERO => self.partitions += 1,
            WorldEvent::Mend => self.partitions = self.partitions.saturating_sub(1),
            WorldEvent::Crash { node, .. } | WorldEvent::Pause { node } | WorldEvent::Retire { node } => {
                self.unavailable.push(node);
            }
            WorldEvent::Resume { node } => self.unavailable.retain(|&other| other != node),
            WorldEvent::Boot { node, .. } => {
                self.unavailable.retain(|&other| other != node);
                self.servers.entry(node).and_modify(|server| server.restart = Some((now, 0)));
            }
            _ => return Evaluation::Skip,
        }
        self.last_disturbed = now;
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _: Time, nodes: ClusterView<'_, Node>) -> Evaluation {
        let idle: Vec<NodeId> = WAYS.iter().flat_map(|&(how, _)| self.idle(how)).map(|(node, _)| node).collect();
        for (node, error) in idle.into_iter().filter_map(|node| Some((node, nodes.get(node)?.state.last_error()?))) {
            self.servers.entry(node).and_modify(|server| server.logged = Some(error));
        }
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, _: &History<Op, Reply>) -> (Time, Evaluation) {
        for (how, what) in WAYS {
            if let Some(servers) = self.describe(how) {
                let evidence = Evidence::new(&format!("a server {what}")).text("servers", servers);
                return (now, self.idle(how).map(|(node, _)| node).fold(evidence, Evidence::node).into());
            }
        }
        let has_any_served = self.servers.values().any(|server| server.first_served.is_some());
        (now, if has_any_served { Evaluation::Held } else { Evaluation::Skip })
    }

    fn report(&self, report: &mut Report) {
        for (how, what) in WAYS {
            let (idle, all) = (self.idle(how).count(), plural(self.count as u64, "server"));
            report.notes.extend(self.describe(how).map(|servers| format!("{idle} of {all} {what}: {servers}")));
        }
        let errors: Vec<&str> = self.operations.values().filter_map(|it| Some(it.as_ref().err()?.as_str())).collect();
        if !errors.is_empty() {
            report.notes.push(format!("a kind of operation got only errors: {}", errors.join("; ")));
        }
    }
}
