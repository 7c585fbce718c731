//! What the invariants see of a node that runs Raft. They judge every implementation through it, ours included.

use std::fmt::Debug;

use super::disk::{Disk, HardState, Snapshot};
use super::log::{Entry, Index, Log, LogEntry, Position, Term};
use super::membership::Membership;
use super::membership_log::MembershipLog;
use super::message::{Fact, Message};
use super::{Raft, RaftConfig};
use crate::kv::Store;
use crate::replicated::{CommandKind, Extent, Replica, Replicated, Reply, ServiceRequest, StateMachine};
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_model::process::Process;

/// What a node reports.
pub trait AsRaftFact {
    /// What it means to the invariants: [`Voted`](Fact::Voted), [`Elected`](Fact::Elected),
    /// [`Committed`](Fact::Committed), [`ChangeBegun`](Fact::ChangeBegun) when a leader uses a new membership, or
    /// [`ReadServed`](Fact::ReadServed). Each must be reported before the node does anything that follows from it, such
    /// as to answer a client. Other facts may be `None`.
    fn as_raft(&self) -> Option<&Fact>;
}

/// A node that runs Raft. Its configuration contains the settings that the invariants need: the first members, and how
/// often there are snapshots.
pub trait RaftNode: Process<Config: AsRef<RaftConfig>, Fact: AsRaftFact> {
    /// What it replicates.
    type Machine: StateMachine;
    /// An entry of its log.
    type Entry: LogEntry<Op = <Self::Machine as StateMachine>::Op>;

    /// Whether a leader may go on leading its term after a restart. That is safe if it sends no entry that is not on
    /// its own disk yet.
    const LEADERS_SURVIVE_RESTARTS: bool = false;

    /// Its memory.
    fn raft(&self) -> RaftView<'_, Self::Entry>;

    /// The content of its disk.
    fn raft_disk(disk: &Self::Disk) -> RaftDisk<'_, Self::Entry, Self::Machine>;

    /// The membership that the entry at this index puts in force, if it changes it.
    fn change_at(&self, index: Index) -> Option<Membership> {
        self.raft().members.starting_at(index)
    }

    /// The term below which it must not fall if it restarts. By default, it is the one on its disk: a node may go on
    /// while it writes a term, if nothing leaves it that depends on the term.
    fn lasting_term(&self, disk: &Self::Disk) -> Term {
        Self::raft_disk(disk).hard.term
    }

    /// The term in which this message grants its receiver a vote, if it does. With it, stories name the votes that a
    /// leader has received. Without it, they name the votes that were cast.
    fn granted_vote(_message: &Self::Msg) -> Option<Term> {
        None
    }
}

/// What a node knows.
#[derive(Debug)]
pub struct RaftView<'a, E = Entry> {
    /// The highest term that it has seen.
    pub term: Term,
    /// Whether it leads that term.
    pub is_leader: bool,
    /// Its log, including entries that are not on its disk yet.
    pub log: &'a Log<E>,
    /// The last entry that it knows to be committed.
    pub commit: Index,
    /// The last entry that it has applied.
    pub applied: Index,
    /// The memberships that it knows, each from the entry on from which the node uses it.
    pub members: &'a MembershipLog,
}

/// What is on the disk of a node.
#[derive(Debug)]
pub struct RaftDisk<'a, E = Entry, M: StateMachine = Store> {
    /// Term and vote.
    pub hard: HardState,
    /// The log.
    pub log: &'a Log<E>,
    /// The snapshot.
    pub snapshot: Option<&'a Snapshot<M>>,
    /// Whether some record is known to be wrong, so that no node boots from the disk.
    pub is_damaged: bool,
}

impl<E: LogEntry, M: StateMachine> RaftDisk<'_, E, M> {
    /// The last position that the snapshot covers; all zero without a snapshot.
    #[must_use]
    #[inline]
    pub fn snapshot_end(&self) -> Position {
        self.snapshot.map_or(Position::default(), |snapshot| snapshot.last)
    }

    /// Whether a node that boots from this disk keeps the log. It does not if it had received a snapshot that its log
    /// does not lead up to, and crashed before it dropped that log.
    #[must_use]
    #[inline]
    pub fn keeps_log(&self) -> bool {
        self.log.agrees(self.snapshot_end())
    }

    /// The last position of the log that a node has after booting from this disk.
    #[must_use]
    #[inline]
    pub fn end(&self) -> Position {
        if self.keeps_log() { self.log.last() } else { self.snapshot_end() }
    }

    /// Whether a node that boots from this disk lacks this committed entry. No node boots from a damaged disk.
    #[must_use]
    pub fn lacks(&self, entry: Position) -> bool {
        let is_there = entry.index <= self.snapshot_end().index || (self.keeps_log() && self.log.agrees(entry));
        !is_there && !self.is_damaged
    }
}

/// A node that runs Raft and shows the state that it replicates.
pub trait RaftReplica:
    RaftNode<
        Op: ServiceRequest<<<Self as RaftNode>::Machine as StateMachine>::Op>,
        Reply = Reply<<<Self as RaftNode>::Machine as StateMachine>::Answer>,
    >
{
    /// The state after the applied entries.
    fn state(&self) -> &Replicated<Self::Machine>;

    /// [`Replica::is_never_idle`].
    fn is_never_idle(_config: &Self::Config) -> bool {
        false
    }
}

impl<P: RaftReplica> Replica for P {
    type Machine = <P as RaftNode>::Machine;

    fn applied(&self) -> Index {
        self.raft().applied
    }

    fn compacted_upto(&self) -> Index {
        self.raft().log.start().index
    }

    #[inline]
    fn command(&self, index: Index) -> Option<CommandKind<'_, <P::Entry as LogEntry>::Op>> {
        self.raft().log.entry(index).map(LogEntry::command)
    }

    fn time(&self, index: Index) -> Option<Span> {
        self.raft().log.entry(index).and_then(LogEntry::time)
    }

    fn state(&self) -> &Replicated<<P as RaftNode>::Machine> {
        RaftReplica::state(self)
    }

    /// If new leaders append no empty entry, a leader elected after the last command cannot know that it is committed.
    fn convergence_target(config: &P::Config) -> Extent {
        if config.as_ref().params.no_op { Extent::Applied } else { Extent::Log }
    }

    fn is_never_idle(config: &P::Config) -> bool {
        <P as RaftReplica>::is_never_idle(config)
    }

    fn must_converge(&self, node: NodeId) -> bool {
        self.raft().members.current().members().contains(node)
    }

    fn position(&self, extent: Extent) -> impl Eq + Debug {
        let RaftView { log, applied, .. } = self.raft();
        let index = match extent {
            Extent::Applied => applied,
            Extent::Log => log.last().index,
        };
        log.position(index).unwrap_or_default()
    }
}

impl AsRaftFact for Fact {
    #[inline(always)]
    fn as_raft(&self) -> Option<&Fact> {
        Some(self)
    }
}

impl AsRef<RaftConfig> for RaftConfig {
    fn as_ref(&self) -> &RaftConfig {
        self
    }
}

impl<M: StateMachine> RaftNode for Raft<M> {
    type Machine = M;
    type Entry = Entry<M::Op>;

    fn granted_vote(message: &Message<M>) -> Option<Term> {
        match message {
            Message::Vote { term, granted: true } => Some(*term),
            Message::WithLease { message, .. } => Self::granted_vote(message),
            _ => None,
        }
    }

    #[inline(always)]
    fn raft(&self) -> RaftView<'_, Entry<M::Op>> {
        RaftView {
            term: self.term,
            is_leader: self.is_leader(),
            log: &self.log,
            commit: self.commit,
            applied: self.applied,
            members: &self.members,
        }
    }

    #[inline(always)]
    fn raft_disk(disk: &Disk<M>) -> RaftDisk<'_, Entry<M::Op>, M> {
        disk.view()
    }

    fn change_at(&self, index: Index) -> Option<Membership> {
        self.log.entry(index).and_then(|entry| entry.command.membership())
    }

    /// A turn ends only when its term is on the disk.
    #[inline]
    fn lasting_term(&self, _disk: &Disk<M>) -> Term {
        self.term
    }
}

impl<M: StateMachine> RaftReplica for Raft<M> {
    #[inline]
    fn state(&self) -> &Replicated<M> {
        &self.state
    }
}
