//! The path of a client's command: from the leader through the log to the state machine, and the answer (section 8;
//! thesis 6.3).

use super::bugs::Bug;
use super::election::Role;
use super::log::{Command, Index, LogEntry};
use super::message::Fact;
use super::{Raft, RaftConfig};
use crate::replicated::{Replicated, Reply, RequestStatus, StateMachine};
use seedstorm_base::ids::OpId;
use seedstorm_model::process::Io;

impl<M: StateMachine> Raft<M> {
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

    /// Appends a command, unless it has already taken effect or is in the log.
    pub(super) fn propose(&mut self, id: OpId, op: M::Op, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        match leadership.commands.classify(id, &self.state) {
            RequestStatus::New => {
                let command = self.client_command(id, op, io);
                let batch = self.append_own(command, io);
                self.replicate(batch, io);
            }
            RequestStatus::Completed(answer) => {
                io.fact(Fact::Deduplicated { applied: self.applied });
                io.reply(id, Reply::Answer(answer));
            }
            RequestStatus::InFlight | RequestStatus::Superseded => {}
        }
    }

    /// Commits and applies the entries up to this index.
    pub(super) fn commit_upto(&mut self, index: Index, io: &mut Io<'_, Self>) {
        self.commit = self.commit.max(index);
        while self.applied < self.commit {
            self.apply_next(io);
            self.save_when_due(io);
        }
    }

    /// Applies the next entry, and answers its client if this leader appended the command.
    fn apply_next(&mut self, io: &mut Io<'_, Self>) {
        let leads = self.is_leader();
        self.applied += 1;
        let Some(entry) = self.log.entry(self.applied) else { return };
        if let Some(now) = entry.time() {
            self.state.machine_mut().pass_time(now);
        }
        let (id, answer) = match &*entry.command {
            Command::Client(id, op) | Command::Timed { by: Some((id, op)), .. } => {
                let config = io.config();
                let answer = if config.bug.is_some() || config.injected_bug.is(Bug::NoDedup) {
                    execute_with_bug(&mut self.state, *id, op, config)
                } else {
                    self.state.execute_once(*id, |machine| machine.apply(op))
                };
                (id, answer)
            }
            // A joint change is done when its end is committed.
            Command::Members { to, .. } if to.is_joint() && !io.config().injected_bug.is(Bug::JointIsDone) => return,
            Command::Members { by, to } => {
                by.iter().for_each(|id| self.state.record_command(*id));
                if leads && !to.is_joint() {
                    io.fact(Fact::ChangeDone { at: self.applied });
                }
                match by {
                    Some(id) if !to.is_joint() => (id, Some(&M::Answer::default())),
                    _ => return,
                }
            }
            Command::Noop => {
                io.config().bug.into_iter().for_each(|bug| self.state.machine_mut().lead_with_bug(bug));
                return;
            }
            Command::Timed { by: None, .. } => return,
        };
        if let Some(answer) = answer.filter(|_| leads && entry.term == self.term) {
            io.reply(*id, Reply::Answer(answer.clone()));
        }
    }
}

/// Executes a client's command with the injected bug of the machine, or without regard to the client's session.
#[cold]
fn execute_with_bug<'a, M: StateMachine>(
    state: &'a mut Replicated<M>,
    id: OpId,
    op: &M::Op,
    config: &RaftConfig,
) -> Option<&'a M::Answer> {
    let execute = |machine: &mut M| match config.bug {
        Some(bug) => machine.apply_with_bug(op, bug),
        None => machine.apply(op),
    };
    if config.injected_bug.is(Bug::NoDedup) {
        Some(state.execute(id, execute))
    } else {
        state.execute_once(id, execute)
    }
}
