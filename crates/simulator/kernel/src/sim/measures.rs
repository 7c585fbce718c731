//! Measurements that a run takes of itself. They do not affect the run.

pub(super) mod availability;
pub(super) mod course;
pub(super) mod leadership;
pub(super) mod majority;
pub(super) mod messages;
pub(super) mod period;
pub(super) mod service;

use super::Sim;
use period::PeriodTotals;
use seedstorm_base::ids::{NodeId, Voters};
use seedstorm_model::process::Process;
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// The totals since the run began, without the measurements of the properties.
    pub(super) fn totals_so_far(&self) -> PeriodTotals {
        PeriodTotals {
            messages: self.counters.sent,
            forced_writes: self.counters.forced,
            operations: self.answered_operations(),
            measures: Vec::new(),
        }
    }

    /// A node became leader.
    pub(super) fn note_election(&mut self, node: NodeId) {
        if self.leadership.first().is_none() && self.period.at_end.is_none() {
            self.period.at_start = self.totals_so_far();
        }
        self.leadership.elected(self.now, node, !self.hooks.committed_fact.is_empty());
        self.clients.stats.service.repair(self.now);
    }

    /// The faults stop, and the liveness phase begins.
    pub(super) fn note_end_of_faults(&mut self) {
        let measures = self.properties.measurements(self.now);
        self.period.at_end = Some(PeriodTotals { measures, ..self.totals_so_far() });
    }

    /// A node stopped.
    pub(super) fn note_node_failure(&mut self) {
        self.clients.stats.service.fault(self.now);
        self.note_failure();
    }

    /// A node stopped, or a link got worse.
    pub(super) fn note_failure(&mut self) {
        self.clients.stats.service.failure(self.now);
        self.leadership.failure(self.now);
        self.check_leader();
    }

    /// A node or a link returned.
    pub(super) fn note_repair(&mut self) {
        self.start_after_repair();
        self.clients.stats.service.repair(self.now);
        self.check_leader();
        self.leadership.repair(self.now);
    }

    fn check_leader(&mut self) {
        if let Some(voters) = self.known_voters() {
            self.majority.set_members(self.now, voters);
        }
        if let Some(leader) = self.leadership.leader() {
            let slot = &self.nodes.0[leader.index()];
            let leads = |state: &P| Some(state.status().role) == self.hooks.leader;
            if slot.is_up() && !slot.state.as_ref().is_some_and(leads) {
                self.leadership.deposed(self.now);
            } else {
                let can_commit = self.can_commit(leader);
                self.leadership.observe(self.now, can_commit);
            }
        }
    }

    /// The nodes of which a majority is needed, according to the leader or else to any node that is up.
    fn known_voters(&self) -> Option<Voters> {
        let state = |node: NodeId| self.nodes.0[node.index()].state.as_ref();
        let leader = self.leadership.leader().and_then(state);
        let any = || (0..self.layout.len()).find_map(|node| state(NodeId(node)));
        (self.hooks.voters)(leader.or_else(any)?)
    }

    /// Whether a leader runs, and reaches a majority of the members in both directions.
    fn can_commit(&self, leader: NodeId) -> bool {
        let runs = |node: NodeId| {
            let slot = &self.nodes.0[node.index()];
            slot.is_up() && !slot.is_paused()
        };
        if !runs(leader) {
            return false;
        }
        let members = self.majority.members();
        let passes = |from, to| {
            !self.network.is_cut(Some(from), Some(to)) && self.network.clogged_by(Some(from), Some(to)).is_none()
        };
        let reached = |&member: &NodeId| runs(member) && passes(leader, member) && passes(member, leader);
        members.iter().filter(reached).count() * 2 > members.len()
    }
}
