//! Messages, timers, facts, and what the disks hold.

use super::view::CopyId;
use crate::coordination::{self, Revision};
use crate::raft::{Entry, Index, Log, Position};
use seedstorm_model::process::{Durable, Names};

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Message {
    /// One between monitors, or between them and a server.
    Monitor(coordination::Message),
    /// The primary sends entries, or none to show that it is there.
    Append {
        /// Its view.
        view: Revision,
        /// The position before them.
        prev: Position,
        /// The entries.
        entries: Vec<Entry>,
        /// The last entry that it has confirmed.
        commit: Index,
    },
    /// The answer to `Append`.
    Appended {
        /// The view of the primary.
        view: Revision,
        /// The copy of the backup.
        copy: CopyId,
        /// Whether it has the position before the entries.
        matches: bool,
        /// The last entry that it has stored of them, or the last one that the primary should try instead.
        upto: Index,
    },
    /// A server refuses to follow, because it knows a later view.
    Outdated {
        /// The first view that it would follow.
        view: Revision,
    },
    /// No primary may serve any more after this view: how far is the copy?
    HowFar {
        /// The view.
        after: Revision,
    },
    /// This far.
    SoFar {
        /// The view of the question.
        after: Revision,
        /// The copy.
        copy: CopyId,
        /// Its last entry.
        last: Position,
    },
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// One of the monitor.
    Monitor(coordination::Timer),
    /// The monitors have not answered: the session with this number asks again.
    Again(u8),
    /// The server looks at the view.
    Look,
    /// Those who answered are all that can be expected: one of them takes over.
    Decide,
    /// The primary renews its lease.
    KeepAlive,
    /// The primary sends something to all that follow it.
    Heartbeat,
    /// The primary's lease ends.
    LeaseEnds,
    /// A server that does not sync each write syncs its log.
    Sync,
}

/// What a server reports.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Fact {
    /// It has become primary.
    Promoted {
        /// Its view.
        view: Revision,
    },
    /// It is no longer primary.
    Demoted {
        /// Its last view.
        view: Revision,
    },
    /// It confirms all writes up to here next.
    Committed {
        /// The last of them.
        upto: Position,
    },
    /// A server has caught up, and counts as a copy from now on.
    Joined {
        /// Its copy.
        copy: CopyId,
    },
    /// A copy was silent for too long and does not count any more.
    Left {
        /// The copy.
        copy: CopyId,
    },
    /// A server that is no complete copy has received entries.
    Copied {
        /// Their number.
        entries: u64,
        /// Their size.
        bytes: u64,
    },
    /// A server drops entries that the primary does not have.
    Dropped {
        /// Their number.
        entries: u64,
    },
}

/// A node's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Disk {
    /// That of the monitor.
    pub monitor: coordination::Disk,
    /// The writes, in order.
    pub log: Log,
    /// The number of the disk, and of the last boot.
    pub boots: [u32; 2],
}

/// One record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Write {
    /// One of the monitor.
    Monitor(coordination::Write),
    /// Replaces the log from an entry on.
    Entries(Index, Vec<Entry>),
    /// Replaces the numbers of the disk and of the last boot.
    Boots([u32; 2]),
}

impl Durable for Disk {
    type Write = Write;

    fn apply(&mut self, write: Write) {
        match write {
            Write::Monitor(write) => self.monitor.apply(write),
            Write::Entries(from, entries) => {
                self.log.truncate(from);
                entries.into_iter().for_each(|entry| self.log.push(entry));
            }
            Write::Boots(boots) => self.boots = boots,
        }
    }

    fn file(write: &Write) -> u8 {
        match write {
            Write::Monitor(write) => coordination::Disk::file(write),
            Write::Entries(..) => 4,
            Write::Boots(_) => 5,
        }
    }
}
