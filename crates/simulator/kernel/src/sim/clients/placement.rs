//! Where clients run: beside a node, on a node, or apart; and where they go when the core is healed.

use super::{Clients, Stage};
use crate::sim::Sim;
use crate::sim::network::{ClientMessage, Envelope, Fate};
use seedstorm_base::ids::{ClientId, NodeId, NodeSet};
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::Span;
use seedstorm_model::process::Process;
use seedstorm_model::property::Properties;
use seedstorm_model::workload::{LIVENESS_OPS, Workload};

impl<P: Process, W: Workload<P>> Clients<P, W> {
    /// The node that a client is co-located with, if any. The client shares its links.
    pub(in crate::sim) fn colocated_node(&self, client: ClientId) -> Option<NodeId> {
        self.own_node(client).or_else(|| self.list.get(client.index()).and_then(|client| client.colocated_node))
    }

    /// The node that a client runs on, if clients run on nodes.
    pub(super) fn own_node(&self, client: ClientId) -> Option<NodeId> {
        if !self.are_nodes || self.askable_nodes.is_empty() {
            return None;
        }
        Some(self.askable_nodes[client.index() % self.askable_nodes.len()])
    }
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// The fate of a request or a reply. No network is between a client and the node that it runs on.
    pub(in crate::sim) fn client_fate(&mut self, envelope: &Envelope, about: &ClientMessage<'_>) -> Fate {
        if self.clients.are_nodes {
            return Fate::Deliver(Span::ZERO);
        }
        self.network.fate(envelope, about)
    }

    /// Handles the heal: closes all operations in progress, moves the clients to the core, and gives each client new
    /// operations that the core must answer. If the protocol has no leader, there are none in a quarter of the runs,
    /// and the core must finish by itself what was begun. (A new leader may need a request to learn what is committed,
    /// and only requests show whether [opaque](Process::IS_OPAQUE) nodes have recovered.)
    pub(in crate::sim) fn move_clients(&mut self, core: &NodeSet) {
        if self.clients.workload.has_finale() {
            return self.begin_finale();
        }
        let stats = self.clients.stats_until(self.now);
        for place in 0..self.clients.list.len() {
            let it = &mut self.clients.list[place];
            it.timer_id += 1;
            if let Stage::Waiting(attempt) | Stage::BackingOff(attempt) = std::mem::replace(&mut it.stage, Stage::Idle)
            {
                self.give_up(attempt, None);
            }
        }
        self.clients.stats = stats;
        self.clients.healed = true;
        self.clients.idle.end(self.now, self.counters.sent);
        // Spare nodes that have joined may know what the original members have forgotten.
        let joined = core.iter().filter(|&node| self.layout.is_spare(node));
        self.clients.askable_nodes.retain(|&node| core.contains(node));
        self.clients.askable_nodes.extend(joined);
        if self.clients.askable_nodes.is_empty() {
            // None of the nodes asked so far is in the core. Any node of the core must be able to help.
            self.clients.askable_nodes = core.iter().collect();
        }
        let may_be_quiet = self.hooks.leader.is_none() && !P::IS_OPAQUE;
        let is_quiet = may_be_quiet && self.plan.entry_rng("quiet").stream().below(4) == 0;
        let members: Vec<NodeId> = core.iter().take(self.clients.list.len()).collect();
        for place in 0..self.clients.list.len() {
            let it = &mut self.clients.list[place];
            it.colocated_node = Some(members[place % members.len()]);
            it.likely_leader = None;
            if is_quiet {
                it.stage = Stage::Done;
                continue;
            }
            it.required_answers = LIVENESS_OPS;
            it.stage = Stage::Idle;
            self.set_timer(ClientId(u32::try_from(place).unwrap_or(u32::MAX)), self.now);
        }
    }
}
