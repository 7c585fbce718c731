//! Which operation of a client is due when, and which node it asks. The schedule does not depend on the answers, unless
//! the load is closed.

use super::{Clients, Stage};
use seedstorm_base::distribution::exponential;
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::rng::scale;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::process::Process;
use seedstorm_model::workload::{Load, Workload};

/// A client's operations that were due but never sent are counted up to this number, so that a schedule with which no
/// client can keep up does not take for ever.
const MAX_UNSENT: usize = 1_000_000;

impl<P: Process, W: Workload<P>> Clients<P, W> {
    /// Draws when a client's next operation is due. Returns `None` if it has no more.
    pub(super) fn draw_next_time(&mut self, client: ClientId) -> Option<Time> {
        loop {
            let it = &mut self.list[client.index()];
            let n = it.n;
            let omitted = self.omit.contains(&OpId { client, n });
            if let Some((scripted, _)) = it.script.front() {
                if !omitted {
                    it.due = scripted.at;
                    return Some(scripted.at);
                }
                it.script.pop_front();
                it.n += 1;
                continue;
            }
            if n >= it.quota {
                return None;
            }
            let due = it.due + self.gap(client, n);
            let it = &mut self.list[client.index()];
            it.due = due;
            if !omitted {
                return Some(due);
            }
            it.n += 1;
        }
    }

    /// The time between a client's operation and the one before it.
    pub(super) fn gap(&self, client: ClientId, n: u64) -> Span {
        exponential(self.every, &mut self.op_key(client, n).fold_in(1).stream())
    }

    /// Returns a client's next operation: its number, its content, and the node to ask first, if that is fixed.
    pub(super) fn next_op(&mut self, client: ClientId) -> Option<(u64, P::Op, Option<NodeId>)> {
        let it = &mut self.list[client.index()];
        if !self.healed
            && let Some((scripted, op)) = it.script.pop_front()
        {
            it.n += 1;
            return Some((it.n - 1, op, scripted.to));
        }
        while self.omit.contains(&OpId { client, n: it.n }) {
            it.n += 1;
        }
        let n = it.n;
        it.n += 1;
        if let Some(op) = it.next_fixed.take() {
            return Some((n, op, None));
        }
        let rank = it.due.0.saturating_mul(self.policy.clients.into()) / self.every.0.max(1);
        let mut rng = self.op_key(client, n).fold_in(2).stream();
        let op = if self.healed {
            self.workload.liveness_op(client, n, &mut rng)
        } else {
            self.workload.op_at(OpId { client, n }, rank, &mut rng)
        };
        op.map(|op| (n, op, None))
    }

    /// Returns the operations that should have been sent by `end` and were not, each as its client and its due time.
    pub(super) fn unsent(&self, end: Time) -> Vec<(ClientId, Time)> {
        let mut all = Vec::new();
        for (client, it) in (0..).map(ClientId).zip(&self.list) {
            let first = all.len();
            all.extend(it.script.iter().map(|(scripted, _)| (client, scripted.at)).filter(|&(_, at)| at < end));
            // An idle client knows when its next operation is due.
            let mut is_drawn = matches!(it.stage, Stage::Idle);
            let (mut due, mut n) = (it.due, it.n);
            while n < it.quota && all.len() - first < MAX_UNSENT && (is_drawn || self.policy.load == Load::Open) {
                if !std::mem::take(&mut is_drawn) {
                    due = due + self.gap(client, n);
                }
                if due >= end {
                    break;
                }
                all.extend((!self.omit.contains(&OpId { client, n })).then_some((client, due)));
                n += 1;
            }
        }
        all
    }

    /// Returns a random node to ask, other than the one that was asked last, if possible.
    pub(super) fn random_node(&self, id: OpId, requests: u32, last: Option<NodeId>) -> Option<NodeId> {
        let others = || self.askable_nodes.iter().copied().filter(|&node| Some(node) != last);
        let key = self.op_key(id.client, id.n).fold_in(3).fold_in(requests.into());
        let place = scale(key.bits(), others().count() as u64);
        others().nth(usize::try_from(place).unwrap_or(0)).or(last)
    }
}
