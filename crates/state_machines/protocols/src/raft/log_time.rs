//! Time in the log, for machines that [ask for it](StateMachine::IS_TIMED), such as those that end leases.
//!
//! The leader writes the time into each entry with an operation. It goes on from the last time in its log, at the pace
//! of its own monotonic clock. So all replicas apply an operation at the same time, the time never goes back, and it
//! does not pass while there is no leader: what lasts for a while may last longer under a new leader, but never
//! shorter.
//!
//! If something is due and no entry is on its way, the leader appends one with the time alone (a *tick*).

use super::Raft;
use super::election::Role;
use super::log::Command;
use crate::replicated::StateMachine;
use seedstorm_base::ids::OpId;
use seedstorm_base::time::Span;
use seedstorm_model::process::{Io, MonotonicTime};

/// The name of a bug that machines with leases have: the leader appends no ticks.
const NO_TICKS: &str = "no-ticks";

/// A leader's clock for its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct LogClock {
    /// The time when its term began.
    from: Span,
    since: MonotonicTime,
}

impl<M: StateMachine> Raft<M> {
    /// The clock of a new leader.
    pub(super) fn new_log_clock(&self, io: &Io<'_, Self>) -> LogClock {
        let from = self.log.last_time().unwrap_or_default().max(self.machine().now());
        LogClock { from, since: io.now() }
    }

    /// The entry for a client's operation.
    pub(super) fn client_command(&self, id: OpId, op: M::Op, io: &Io<'_, Self>) -> Command<M::Op> {
        match self.log_time(io) {
            Some(at) => Command::Timed { at, by: Some((id, op)) },
            None => Command::Client(id, op),
        }
    }

    /// Tells the machine the time if something is due.
    pub(super) fn tick_when_due(&mut self, io: &mut Io<'_, Self>) {
        let Some(at) = self.log_time(io).filter(|_| io.config().bug != Some(NO_TICKS)) else { return };
        // Entries of earlier terms are not committed before one of this term is.
        let is_on_its_way = self.applied < self.log.last().index && self.log.last().term == self.term;
        if self.machine().wakes_at().is_some_and(|due| due <= at) && !is_on_its_way {
            let batch = self.append_own(Command::Timed { at, by: None }, io);
            self.replicate(batch, io);
        }
    }

    /// The time now, if this node leads and the machine asks for it.
    fn log_time(&self, io: &Io<'_, Self>) -> Option<Span> {
        let Role::Leader(leadership) = &self.role else { return None };
        let LogClock { from, since } = leadership.clock;
        M::IS_TIMED.then(|| from + io.now().since(since))
    }
}
