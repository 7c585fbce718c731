//! The errors that faults give the programs of a machine, and the eviction of pages that a failed sync has lost.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use libc::{EIO, EMFILE, ENOSPC, EROFS, c_int};
use seedstorm_base::time::Span;
use seedstorm_model::process::os::{Condition, Conditions, LookupFault};

use crate::files::{BLOCK, Change, FileId, IN_MEMORY, LostPage, Tree, is_in, is_initial_time};

/// For how long a lost page stays in the cache at most, in nanoseconds.
const EVICTED_WITHIN: u64 = 10_000_000_000;

/// What faults do to a machine.
#[derive(Clone, Debug, Default)]
pub struct ActiveFaults {
    /// Those of this turn.
    pub conditions: Conditions,
    noticed: RefCell<Vec<Condition>>,
    /// The files that were written since their last sync. The page cache has their data.
    dirty: BTreeSet<FileId>,
    /// What the disk has in place of the lost pages, by file and offset, and when they are evicted.
    lost: BTreeMap<(FileId, u64), Rc<[u8]>>,
    evicts_at: u64,
}

impl ActiveFaults {
    /// Returns the error if the condition holds, and remembers that a program has noticed it.
    fn refuse(&self, holds: bool, condition: Condition, errno: c_int) -> Result<(), c_int> {
        if holds {
            self.notice(condition);
        }
        if holds { Err(errno) } else { Ok(()) }
    }

    /// A program has noticed this condition.
    pub fn notice(&self, condition: Condition) {
        let mut noticed = self.noticed.borrow_mut();
        if !noticed.contains(&condition) {
            noticed.push(condition);
        }
    }

    /// Whether a condition gives errors. Lookups that are stale, or quicker than any resolver's timeout, do not.
    #[must_use]
    pub fn gives_errors(&self, condition: Condition) -> bool {
        match self.conditions.lookups {
            // A program has to make its call again.
            _ if condition == Condition::Interrupts => false,
            Some((LookupFault::Stale, _)) => condition != Condition::Lookups,
            Some((LookupFault::Slow(by), _)) => condition != Condition::Lookups || by >= Span::secs(1),
            _ => true,
        }
    }

    /// The conditions that programs have noticed since the last call.
    pub fn take_noticed(&self) -> Vec<Condition> {
        self.noticed.take()
    }

    /// Checks that the file at this path may be changed.
    ///
    /// # Errors
    /// `EROFS`.
    pub fn check_writable(&self, path: &str) -> Result<(), c_int> {
        self.refuse(self.conditions.is_read_only && !is_in(path, IN_MEMORY), Condition::ReadOnly, EROFS)
    }

    /// Checks that a program may get a new descriptor.
    ///
    /// # Errors
    /// `EMFILE`.
    pub fn check_descriptor(&self) -> Result<(), c_int> {
        self.refuse(self.conditions.lacks_descriptors, Condition::LacksDescriptors, EMFILE)
    }

    /// A write of a program has been cut short.
    pub fn notice_short_write(&self) {
        self.notice(Condition::ShortWrites);
    }

    /// A call of a program has been interrupted.
    pub fn notice_interrupt(&self) {
        self.notice(Condition::Interrupts);
    }

    /// Checks that the disk has a free block.
    ///
    /// # Errors
    /// `ENOSPC`.
    pub fn check_room(&self) -> Result<(), c_int> {
        self.refuse(self.conditions.is_full, Condition::Full, ENOSPC)
    }

    /// How many of these bytes can be written. On a full disk, only the blocks that the file has are usable.
    #[must_use]
    pub fn room(&self, tree: &Tree, file: FileId, at: u64, length: usize) -> usize {
        let room = tree.data.get(&file).filter(|_| self.conditions.is_full).map(|data| data.room_at(at));
        let fits = room.map_or(length, |room| length.min(room as usize));
        if fits < length {
            self.notice(Condition::Full);
        }
        fits
    }

    /// Checks that the disk can read a range of a file. Files that count as installed are always readable.
    ///
    /// # Errors
    /// `EIO`.
    pub fn check_readable(&self, tree: &Tree, file: FileId, range: [u64; 2]) -> Result<(), c_int> {
        if tree.data.get(&file).is_some_and(|data| data.is_unreadable(range)) {
            return Err(EIO);
        }
        let needs_disk = || {
            range[0] < tree.length(file).min(range[1])
                && !self.dirty.contains(&file)
                && tree.names_of(file).any(|path| !is_in(path, IN_MEMORY))
                && tree.status(file).is_ok_and(|status| !is_initial_time(status.times.modified))
        };
        self.refuse(self.conditions.reads_fail && needs_disk(), Condition::ReadsFail, EIO)
    }

    /// A program has made this change.
    pub fn note(&mut self, change: &Change) {
        match *change {
            Change::Write { file, at, ref data, .. } => {
                self.dirty.insert(file);
                self.take_pages(file, [at / BLOCK * BLOCK, at + data.len() as u64]);
            }
            Change::SetLength { file, length, .. } => _ = self.take_pages(file, [length / BLOCK * BLOCK, u64::MAX]),
            Change::Sync { file: Some(file) } | Change::SyncData { file, .. } => _ = self.dirty.remove(&file),
            Change::SyncAll => self.dirty.clear(),
            _ => {}
        }
    }

    /// Learns which pages are lost. `drawn` decides when they are evicted. Returns the files with newly lost ones.
    pub fn lose(&mut self, pages: &[LostPage], tree: &Tree, now: u64, drawn: u64) -> BTreeSet<FileId> {
        self.evicts_at = now + drawn % EVICTED_WITHIN;
        let is_unchanged = |page: &&LostPage| tree.page(page.file, page.at) == page.cached;
        let is_new = |page: &&LostPage| self.lost.insert((page.file, page.at), Rc::clone(&page.durable)).is_none();
        pages.iter().filter(is_unchanged).filter(is_new).map(|page| page.file).collect()
    }

    /// The changes that evict the lost pages that begin in a range of a file.
    pub fn take_pages(&mut self, file: FileId, [from, to]: [u64; 2]) -> Vec<Change> {
        let pages: Vec<(FileId, u64)> = self.lost.range((file, from)..(file, to.max(from))).map(|it| *it.0).collect();
        pages
            .into_iter()
            .filter_map(|key| Some(Change::Evict { file, at: key.1, data: self.lost.remove(&key)? }))
            .collect()
    }

    /// The changes that evict all lost pages, once it is time for that.
    pub fn take_due_pages(&mut self, now: u64) -> Vec<Change> {
        let due = if now >= self.evicts_at { std::mem::take(&mut self.lost) } else { BTreeMap::new() };
        due.into_iter().map(|((file, at), data)| Change::Evict { file, at, data }).collect()
    }
}
