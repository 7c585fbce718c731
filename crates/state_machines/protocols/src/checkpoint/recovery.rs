//! How workers go on after a crash.

use super::bugs::Bug;
use super::disk::{Received, Write};
use super::message::{Fact, Item, RecoveryId, Timer};
use super::stencil::State;
use super::{FIRST, Io, NodeId, NodeSet, Worker};

impl Worker {
    /// A worker goes back alone if it has all that it had received. Otherwise, all go back.
    pub(super) fn restart(&mut self, io: &mut Io<'_, Self>) {
        if !io.config().is_coordinated() {
            self.go_back(self.disk.recovery_id(), io);
        } else if io.me() == FIRST {
            self.recover(io);
        } else {
            self.resend(io);
        }
    }

    /// The first worker lets all go back to the last complete checkpoint.
    fn recover(&mut self, io: &mut Io<'_, Self>) {
        let RecoveryId { number, checkpoint } = self.disk.recovery_id();
        self.go_back(RecoveryId { number: number + 1, checkpoint }, io);
        if self.is_lost {
            return;
        }
        for peer in io.peers() {
            self.send_items(peer, io);
        }
    }

    /// A worker has restarted. If it was not part of the last recovery yet, it can still join that.
    pub(super) fn on_lost(&mut self, from: NodeId, last: u64, io: &mut Io<'_, Self>) {
        if last == self.disk.recovery {
            self.recover(io);
        } else {
            self.send_items(from, io);
        }
    }

    /// Goes on from a checkpoint, and from what had arrived or was on its way then.
    pub(super) fn go_back(&mut self, recovery: RecoveryId, io: &mut Io<'_, Self>) {
        self.write(Write::Recovery(recovery), io);
        if io.config().injected_bug.is(Bug::PartialRollback) && !self.is_lost {
            return;
        }
        let saved = self.disk.checkpoints.get(&recovery.checkpoint).cloned().unwrap_or_default();
        self.state = match recovery.checkpoint {
            0 => State::initial(io.config(), io.me()),
            _ if saved.is_whole => saved.state,
            checkpoint => {
                self.is_lost = true;
                return io.refuse(format!("checkpoint {checkpoint} is not whole"));
            }
        };
        self.is_lost = false;
        for Received { from, number, item } in saved.received {
            if let (true, Item::Tokens(edge, tokens)) = (self.state.links[from.index()].accepts(number), item) {
                self.state.arrived[edge as usize].push_back(tokens);
            }
        }
        (self.checkpoint, self.awaited) = (recovery.checkpoint, NodeSet::default());
        io.fact(Fact::WentBack(recovery.checkpoint));
        std::mem::take(&mut self.state.lines).into_iter().for_each(|line| io.fact(Fact::Told(line)));
        self.is_computed = false;
        if self.has_finished(io) {
            io.disarm(Timer::Step);
        } else {
            io.arm(Timer::Step, io.config().params.step);
        }
        if io.me() == FIRST || !io.config().is_coordinated() {
            self.save_later(false, io);
        }
        self.resend(io);
    }
}
