//! The data that survives a crash: three files. A crash may preserve more of one file than of another.

use std::borrow::Cow;
use std::rc::Rc;

use super::bugs::Bug;
use super::log::{Entry, Index, Log, Position, Term};
use super::membership::Membership;
use super::view::RaftDisk;
use crate::kv::Store;
use crate::replicated::{Replicated, StateMachine};
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_model::process::{Damage, Durable, RandomSource, Shared};
use seedstorm_model::protocol::InjectedBug;

/// The state after all entries up to an index.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Snapshot<M: StateMachine = Store> {
    /// The last entry that the snapshot covers.
    pub last: Position,
    /// The machine and the clients' sessions.
    pub machine: Replicated<M>,
    /// The membership in force after that entry.
    pub members: Membership,
}

/// A node's disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Disk<M: StateMachine = Store> {
    /// Term and vote.
    pub hard: HardState,
    /// The log.
    pub log: Log<Entry<M::Op>>,
    /// The snapshot of the entries before the log.
    pub snapshot: Option<Shared<Snapshot<M>>>,
    /// The longest lease that it has renewed, if leases are waited out.
    pub lease: Span,
    /// What is wrong with it, if anything.
    pub damaged: Option<Damage>,
}

/// The term and vote that a node must not forget.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct HardState {
    /// The highest term that it has seen.
    pub term: Term,
    /// The candidate that it voted for in that term.
    pub vote: Option<NodeId>,
}

/// One record written to disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Write<M: StateMachine = Store> {
    /// Replaces term and vote.
    Hard(HardState),
    /// Adds entries at the end of the log. Without entries, persisting it only syncs earlier writes.
    Append(Rc<[Entry<M::Op>]>),
    /// Drops the entry at this index and all later ones.
    Truncate(Index),
    /// Drops the entries up to this index.
    Compact(Index),
    /// Drops all entries. The log continues after this position, which a snapshot covers.
    Restart(Position),
    /// Replaces the snapshot.
    Snapshot(Shared<Snapshot<M>>),
    /// Replaces the duration of the longest lease.
    Lease(Span),
}

impl<M: StateMachine> Default for Disk<M> {
    fn default() -> Self {
        let (hard, log) = (HardState::default(), Log::default());
        Self { hard, log, snapshot: None, lease: Span::ZERO, damaged: None }
    }
}

impl<M: StateMachine> Disk<M> {
    /// The disk, as the invariants see it.
    #[inline]
    #[must_use]
    pub fn view(&self) -> RaftDisk<'_, Entry<M::Op>, M> {
        RaftDisk {
            hard: self.hard,
            log: &self.log,
            snapshot: self.snapshot.as_deref(),
            is_damaged: self.damaged.is_some(),
        }
    }

    /// The disk after a node has checked its records: as it is, unless the injected bug overlooks damage.
    pub(super) fn as_checked(&self, injected_bug: InjectedBug<Bug>) -> Cow<'_, Self> {
        match self.damaged {
            Some(_) if injected_bug.is(Bug::BlankBoot) => Cow::Owned(Self::default()),
            Some(Damage::Misplaced) if injected_bug.is(Bug::ChecksumAlone) => {
                Cow::Owned(Self { damaged: None, ..self.clone() })
            }
            _ => Cow::Borrowed(self),
        }
    }

    /// The reason why no node may boot from this disk, or `None` if it is intact.
    #[must_use]
    pub fn boot_error(&self) -> Option<&'static str> {
        if let Some(damage) = self.damaged {
            Some(damage.finding())
        } else if self.log.start().index > self.view().snapshot_end().index {
            Some("its log begins behind the end of its snapshot: what was between is lost")
        } else {
            None
        }
    }
}

impl<M: StateMachine> Durable for Disk<M> {
    type Write = Write<M>;

    fn apply(&mut self, write: Write<M>) {
        match write {
            Write::Hard(hard) => self.hard = hard,
            Write::Append(entries) => self.log.extend(&entries),
            Write::Truncate(from) => self.log.truncate(from),
            Write::Compact(upto) => self.log.compact(upto),
            Write::Restart(start) => self.log = Log::starting_after(start),
            Write::Snapshot(snapshot) => self.snapshot = Some(snapshot),
            Write::Lease(lasts) => self.lease = lasts,
        }
    }

    fn file(write: &Write<M>) -> u8 {
        match write {
            Write::Hard(_) | Write::Lease(_) => 0,
            Write::Append(_) | Write::Truncate(_) | Write::Compact(_) | Write::Restart(_) => 1,
            Write::Snapshot(_) => 2,
        }
    }

    fn damage(&mut self, damage: Damage, rng: &mut dyn RandomSource) -> bool {
        self.damaged = Some(damage);
        self.log.damage(damage, rng);
        true
    }
}
