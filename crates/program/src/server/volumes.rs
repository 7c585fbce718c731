//! Brings the shared volumes of a machine up to date before a turn, and collects its changes afterwards.

use seedstorm_base::time::Span;

use super::Server;
use crate::volumes::{Published, Update, Updates};

impl Server {
    /// `ahead` says how far in the future of this turn the last of the changes was made.
    pub(crate) fn update_volumes(&mut self, updates: Updates, ahead: Span) {
        let world = &self.machine.world;
        self.machine.continue_from(world.sockets.now + ahead.0 - world.lag);
        for (name, Update { changes, locks }) in updates {
            let Some(volume) = self.machine.world.volumes.volume_named(&name) else { continue };
            for change in changes {
                self.machine.world.import(volume, change).into_iter().for_each(|it| self.machine.apply_foreign(it));
            }
            if let Some(locks) = locks {
                self.machine.world.volumes.set_foreign_locks(volume, locks);
                self.machine.retry_locks();
            }
        }
    }

    pub(crate) fn publish_volumes(&mut self) -> Published {
        if self.machine.world.volumes.is_empty() {
            return Published::default();
        }
        let (locks, waits_for) = (self.machine.shared_locks(), self.machine.waits_for_volumes());
        Published { updates: self.machine.world.volumes.take_updates(locks), waits_for }
    }
}
