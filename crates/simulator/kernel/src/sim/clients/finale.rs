//! The end of a workload that has [final operations](Workload::has_finale).

use super::Stage;
use crate::sim::Sim;
use seedstorm_base::ids::ClientId;
use seedstorm_base::time::Time;
use seedstorm_model::process::Process;
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Handles the heal. Clients stay where they are, and the run goes on until all of them are done.
    pub(super) fn begin_finale(&mut self) {
        self.clients.stats = self.clients.stats_until(self.now);
        self.clients.healed = true;
        self.clients.idle.end(self.now, self.counters.sent);
        for client in (0..self.clients.policy.clients).map(ClientId) {
            let it = &mut self.clients.list[client.index()];
            it.required_answers = 1;
            if it.next_fixed.is_some() {
                // It holds a lock.
                self.set_timer(client, self.now);
            } else if matches!(it.stage, Stage::Idle | Stage::Done) {
                self.schedule_final(client);
            }
        }
    }

    pub(super) fn schedule_final(&mut self, client: ClientId) {
        let since_heal = self.now.since(Time::ZERO + self.world.run_for);
        let it = &mut self.clients.list[client.index()];
        let Some((wait, op)) = self.clients.workload.final_op(client, it.finals, since_heal) else {
            (it.stage, it.required_answers) = (Stage::Done, 0);
            return;
        };
        (it.stage, it.finals, it.next_fixed) = (Stage::Idle, it.finals + 1, Some(op));
        self.set_timer(client, self.now + wait);
    }
}
