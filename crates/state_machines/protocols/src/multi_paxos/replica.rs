//! The replica: applying decided slots in order, and answering clients (PMMC, section 2.1).

use super::MultiPaxos;
use super::log::{Command, Slot};
use super::message::Fact;
use crate::replicated::{Reply, StateMachine};
use seedstorm_base::ids::OpId;
use seedstorm_model::process::Io;

impl<M: StateMachine> MultiPaxos<M> {
    /// Redirects a client to the leader, or answers `Busy` if the leader is unknown.
    pub(super) fn redirect_client(&self, id: OpId, io: &mut Io<'_, Self>) {
        match self.leader {
            Some(to) => {
                io.fact(Fact::Redirected { to });
                io.reply(id, Reply::Redirect(to));
            }
            None => io.reply(id, Reply::Busy),
        }
    }

    /// Marks the slots up to this one as decided, and applies them. A leader answers the clients whose commands it
    /// proposed in its ballot.
    pub(super) fn decide_upto(&mut self, upto: Slot, io: &mut Io<'_, Self>) {
        let leads = self.is_leader();
        while self.decided < upto {
            self.decided += 1;
            let Some(accepted) = self.log.get(self.decided) else { continue };
            let Command::Client(id, op) = &*accepted.command else { continue };
            let answer = self.state.apply(*id, op);
            if let Some(answer) = answer.filter(|_| leads && accepted.ballot == self.promised) {
                io.reply(*id, Reply::Answer(answer));
            }
        }
    }
}
