//! A server: what it has, whatever its role, and how it answers clients.

use super::bugs::Bug;
use super::failover::{Candidacy, Question};
use super::message::{Disk, Fact, Timer, Write};
use super::replication::Primary;
use super::view::{CopyId, View};
use super::{PrimaryBackup, Replication};
use crate::coordination::{LeaseId, Revision, Session, next_boot};
use crate::kv::{Op, Reply, Store};
use crate::raft::{Command, Index, Log, LogEntry};
use crate::replicated::{CommandKind, Replicated, RequestStatus, StateMachine};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::process::{Io, MonotonicTime};

/// A server's memory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Server {
    pub(super) copy: CopyId,
    /// Its sessions with the monitors: for the view, and for its lease.
    pub(super) sessions: [Session; 2],
    pub(super) question: Question,
    /// Its last lease, and when it asked for it or for a renewal.
    pub(super) lease: LeaseId,
    pub(super) asked_at: MonotonicTime,
    /// The time of the last question for it that was answered.
    pub(super) renewed_at: MonotonicTime,
    /// When the monitors last told it the view.
    pub(super) told_at: MonotonicTime,
    /// The latest view that it knows.
    pub(super) view: View,
    /// Who may serve, as far as it knows.
    pub(super) serving: Option<NodeId>,
    /// How far a primary last said that it had confirmed writes, if `max_lag` is set.
    pub(super) reported: Index,
    /// The first view whose primary it follows.
    pub(super) follows: Revision,
    pub(super) log: Log,
    /// The store after the confirmed writes.
    pub(super) state: Replicated<Store>,
    pub(super) commit: Index,
    pub(super) role: Role,
}

/// A server's role.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Role {
    /// It follows the primary, if that one wants it to.
    Backup,
    /// There is no primary, and it has asked the others for their last entries.
    Candidate(Candidacy),
    Primary(Box<Primary>),
}

impl Server {
    pub(super) fn boot(disk: &Disk, io: &mut Io<'_, PrimaryBackup>) -> Self {
        let [number, before] = disk.boots;
        let number = if number == 0 { 1 + io.choose(1 << 31) as u32 } else { number };
        let boots = next_boot(before, io);
        io.persist(Write::Boots([number, boots]));
        io.arm_within(Timer::Look, Span::ZERO, io.config().params.keep_alive);
        io.config().params.sync.arm(Timer::Sync, io);
        Self {
            copy: CopyId { server: io.me(), disk: number },
            sessions: [0, 1].map(|number| Session::new(number, boots, io)),
            question: Question::Look,
            lease: LeaseId(0),
            asked_at: io.now(),
            renewed_at: io.now(),
            told_at: io.now(),
            view: View::default(),
            serving: None,
            reported: 0,
            follows: disk.log.last().term,
            log: disk.log.clone(),
            state: Replicated::default(),
            commit: 0,
            role: Role::Backup,
        }
    }

    /// Its role, for reports and for faults that target it.
    pub(super) fn role(&self) -> &'static str {
        match self.role {
            Role::Backup if self.view.has(self.copy) => "backup",
            Role::Backup => "spare",
            Role::Candidate(_) => "candidate",
            Role::Primary(_) => "primary",
        }
    }

    /// Whether it is primary, as far as it knows.
    #[must_use]
    pub fn is_primary(&self) -> bool {
        matches!(self.role, Role::Primary(_))
    }

    /// The latest view that it knows.
    #[must_use]
    pub fn view(&self) -> &View {
        &self.view
    }

    /// The view of the last write that it took, or a later one.
    #[must_use]
    pub fn follows(&self) -> Revision {
        self.follows
    }

    /// Its writes, in order.
    #[must_use]
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// The last entry that it has executed.
    #[must_use]
    pub fn commit(&self) -> Index {
        self.commit
    }

    /// As primary: see [`Primary::furthest_spare`].
    pub(super) fn furthest_spare(&self) -> Option<Index> {
        let Role::Primary(primary) = &self.role else { return None };
        primary.furthest_spare(&self.view)
    }

    pub(super) fn on_timer(&mut self, timer: Timer, io: &mut Io<'_, PrimaryBackup>) {
        match timer {
            Timer::Again(session) => self.sessions[usize::from(session)].ask_again(io),
            Timer::Look => self.look(io),
            Timer::Decide => self.decide(io),
            Timer::KeepAlive => self.renew(io),
            Timer::Heartbeat => self.on_heartbeat(io),
            Timer::Sync => {
                io.write(Write::Entries(self.log.last().index + 1, Vec::new()));
                io.config().params.sync.arm(Timer::Sync, io);
            }
            Timer::LeaseEnds if is_fenced(io) => self.step_down(io),
            Timer::LeaseEnds | Timer::Monitor(_) => {}
        }
    }

    pub(super) fn on_request(&mut self, id: OpId, op: Op, io: &mut Io<'_, PrimaryBackup>) {
        self.check_lease(io);
        let Role::Primary(primary) = &mut self.role else {
            return io.reply(id, self.serving.filter(|&to| to != io.me()).map_or(Reply::Busy, Reply::Redirect));
        };
        // Until then, it does not know which entries of its predecessors were confirmed.
        if self.commit < primary.start {
            return io.reply(id, Reply::Busy);
        }
        if let Some(answer) = self.state.machine().read(&op) {
            return io.reply(id, Reply::Answer(answer));
        }
        match primary.commands.classify(id, &self.state) {
            RequestStatus::New => self.append(Command::Client(id, op), io),
            RequestStatus::Completed(answer) => io.reply(id, Reply::Answer(answer)),
            RequestStatus::InFlight | RequestStatus::Superseded => {}
        }
    }

    /// Executes the writes up to an entry. A primary answers its clients.
    pub(super) fn confirm(&mut self, upto: Index, io: &mut Io<'_, PrimaryBackup>) {
        let is_primary = self.is_primary();
        if let Some(upto) = self.log.position(upto).filter(|upto| is_primary && upto.index > self.commit) {
            io.fact(Fact::Committed { upto });
        }
        while self.commit < upto {
            let Some(entry) = self.log.entry(self.commit + 1) else { return };
            self.commit += 1;
            if let CommandKind::Operation(id, op) = entry.command()
                && let Some(answer) = self.state.apply(id, op)
                && is_primary
            {
                io.reply(id, Reply::Answer(answer));
            }
        }
    }
}

/// Whether primaries stop when their lease ends, and backups refuse older ones.
pub(super) fn is_fenced(io: &Io<'_, PrimaryBackup>) -> bool {
    io.config().params.fenced && !io.config().injected_bug.is(Bug::Unfenced)
}

/// How many of these backups must have a write before it is confirmed.
pub(super) fn needed(backups: usize, io: &Io<'_, PrimaryBackup>) -> usize {
    match io.config().params.replication {
        Replication::Asynchronous => 0,
        Replication::SemiSynchronous(some) => backups.min(some as usize),
        Replication::Synchronous => backups,
    }
}
