//! Clients that hold a lock between two operations, and the fault that pauses them there.

use super::Stage;
use crate::sim::Sim;
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::process::Process;
use seedstorm_model::process::os::Strike;
use seedstorm_model::process::turn::Input;
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Schedules the release, if this successful operation has got a lock. Returns whether it has.
    pub(super) fn begin_hold(&mut self, id: OpId, op: &P::Op) -> bool {
        let clients = &self.clients;
        let rng = &mut || clients.op_key(id.client, id.n).fold_in(5).stream();
        let Some((hold, release)) = clients.workload.release_after(op, rng) else { return false };
        let hold = if self.clients.healed { Span::ZERO } else { hold.max(self.pause_holder(id.client)) };
        let it = &mut self.clients.list[id.client.index()];
        (it.stage, it.due, it.next_fixed) = (Stage::Idle, self.now + hold, Some(release));
        self.set_timer(id.client, self.now + hold);
        true
    }

    /// Pauses a client that has just got the lock, if a fault waits for that. Returns for how long.
    fn pause_holder(&mut self, client: ClientId) -> Span {
        let Some(node) = self.clients.own_node(client) else { return Span::ZERO };
        let Some(entry) = self.clients.pauses.pop_front() else { return Span::ZERO };
        if !self.strike(node, &Strike::PauseClient(client)) {
            self.no_effect(entry, "the client has no process");
            return Span::ZERO;
        }
        self.begin_on_node(entry, node);
        self.took_effect(entry, Some(node));
        self.input_outlined(node, Input::Wake);
        self.checkpoint_if_due();
        self.entry(entry).lasts.unwrap_or(self.world.run_for)
    }
}
