//! The file system of a node. Programs see every change at once, but a change of metadata waits in the `journal` and
//! data waits in the `page_cache` until a sync or write-back makes it durable. `power_failure` decides what is left
//! of both.

mod calls;
mod change;
mod damage;
mod data;
mod deleted;
mod export;
mod inode;
mod journal;
mod losses;
mod names;
mod page_cache;
mod pages;
mod path_text;
mod power_failure;
mod preview;
mod resolve;
mod restore;
mod sync;
#[cfg(test)]
mod tests;
mod tree;

use std::collections::BTreeSet;
use std::fmt::{self, Debug};

use seedstorm_model::process::capture::{ExportedFile, UnsyncedChange};
use seedstorm_model::process::os::{DiskClock, FileSystem};
use seedstorm_model::process::{Damage, Durable, RandomSource};

use crate::net::HeldPorts;
pub use change::{Change, WHOLE_FILE};
pub use data::{DISK, Data, LARGEST};
use deleted::Deleted;
pub use export::names_below;
pub use inode::{
    BLOCK, FileId, FileKind, FileTime, INSTALLED_AT, OWNER, Status, Times, UMASK, User, inode_of, inode_of_path,
    is_initial_time, mounted_time, timespec,
};
use journal::Journal;
use page_cache::PageCache;
pub use path_text::{decode_path, encode_path};
pub use preview::Observations;
pub use resolve::{Found, Last, Mounted};
pub use sync::LostPage;
pub use tree::{Tree, Usage, exchanged, folder_of, is_in, joined, renamed};

/// The files of a node.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Files {
    /// What is on the disk. It has each new inode at once, but without a name.
    durable: Tree,
    journal: Journal,
    cache: PageCache,
    deleted: Deleted,
    /// The pages that a failed sync has marked clean, by file and offset.
    lost: BTreeSet<(FileId, u64)>,
    /// Overwrites with `O_DIRECT`, which are in the cache of the disk itself.
    direct: Vec<(FileId, [u64; 2])>,
    /// The files that were truncated to zero, and not closed since.
    emptied: BTreeSet<FileId>,
    /// The number of the latest change.
    sequence: u64,
    clock: DiskClock,
    /// What programs see.
    pub seen: Tree,
    /// The ports that connections of killed processes still hold. A power failure frees them.
    pub held_ports: HeldPorts,
    /// How often the machine has lost its power. Its boot id changes then.
    pub power_failures: u32,
    /// How often its programs were killed while the machine stayed up.
    pub kills: u32,
    /// Whether the fault `damage` has changed a file.
    pub is_damaged: bool,
}

/// The folder whose files are only in memory, whatever is synced.
pub const IN_MEMORY: &str = "/dev/shm";

/// Number of bytes at the end of a text file that are shown.
const SHOWN_BYTES: usize = 400;
/// How many files are listed, and how many of them with their text.
const SHOWN_FILES: usize = 100;
const SHOWN_TEXTS: usize = 30;

impl Debug for Files {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut files = f.debug_map();
        for (place, (path, file)) in self.seen.names.iter().take(SHOWN_FILES).enumerate() {
            if let Some(FileKind::Symlink(target)) = self.seen.kind(*file) {
                files.entry(&format_args!("{path}"), &format_args!("a link to {target}"));
            }
            let Some(data) = self.seen.data.get(file) else { continue };
            let hidden = data.written_length().saturating_sub(SHOWN_BYTES as u64);
            let mut end = vec![0; (data.written_length() - hidden) as usize];
            data.read(hidden, &mut end);
            let end = String::from_utf8_lossy(&end);
            let dots = if hidden > 0 { "…" } else { "" };
            let is_text = !end.contains(|char: char| char.is_control() && !char.is_whitespace());
            let content = if is_text && place < SHOWN_TEXTS { format!(": {dots}{end:?}") } else { String::new() };
            files.entry(&format_args!("{path}"), &format_args!("{} bytes{content}", data.len()));
        }
        if let Some(more @ 1..) = self.seen.names.len().checked_sub(SHOWN_FILES) {
            files.entry(&format_args!("not shown"), &format_args!("{more} more; --files exports all"));
        }
        let metadata = self.journal.changes().map(|change| format!("{change:?}"));
        let data = self.cache.files().map(|(file, dirty)| format!("{} pages of file {file}", dirty.pages.len()));
        files.entry(&format_args!("not synced"), &metadata.chain(data).take(SHOWN_FILES).collect::<Vec<_>>()).finish()
    }
}

impl Files {
    fn is(&self, file_system: FileSystem) -> bool {
        self.clock.file_system == file_system
    }

    /// Caches a write, which programs see already. A page that was lost becomes dirty again as a whole.
    fn cache_write(&mut self, file: FileId, at: u64, data: &std::rc::Rc<[u8]>, time: FileTime) {
        let due = (self.clock.now + self.clock.write_back).0;
        let pages = (file, at / BLOCK * BLOCK)..(file, at + data.len() as u64);
        for (_, start) in self.lost.range(pages).copied().collect::<Vec<_>>() {
            self.lost.remove(&(file, start));
            self.cache.add(file, (self.sequence, due), start, &self.seen.page(file, start), time);
        }
        self.cache.add(file, (self.sequence, due), at, data, time);
        self.journal.begin(self.clock);
        while let Some(oldest) = self.cache.excess() {
            self.write_back(oldest, WHOLE_FILE);
        }
    }

    /// Journals a change of metadata, which programs do not see yet.
    fn journal_change(&mut self, change: &Change) {
        let mut data_first = None;
        match *change {
            Change::Create { ref path, file, ref kind, mode, time } => {
                self.durable.add_inode(path, file, kind, mode, time);
            }
            // Linux creates a file together with its owner.
            Change::SetOwner { file, .. } if self.journal.has_just_created(file) => return self.durable.apply(change),
            // These two are the heuristics of the mount option `auto_da_alloc`.
            Change::Rename { ref from, ref to, .. } => data_first = self.seen.at(to).and(self.seen.at(from)),
            Change::Close { file } if self.emptied.remove(&file) => data_first = Some(file),
            Change::Close { .. } => return,
            Change::SetLength { file, length, .. } => {
                self.emptied.extend((length == 0).then_some(file));
                self.lost.retain(|&(other, start)| other != file || start < length);
                self.cache.forget_time(file);
            }
            Change::SetTimes { file, modified: Some(_), .. } => self.cache.forget_time(file),
            _ => {}
        }
        let data_first = data_first.filter(|_| self.is(FileSystem::Ext4));
        self.journal.add(self.sequence, change, data_first, &self.seen);
        self.journal.begin(self.clock);
    }
}

impl Durable for Files {
    type Write = Change;

    const HAS_PAGE_CACHE: bool = true;

    fn advance(&mut self, clock: DiskClock) {
        self.clock = clock;
        if self.journal.is_due(clock.now) {
            self.commit_all();
        }
        while let Some(file) = self.cache.due(clock.now.0) {
            self.write_back(file, WHOLE_FILE);
        }
    }

    fn apply(&mut self, change: Change) {
        self.sequence += 1;
        match change {
            Change::Sync { file: Some(file) } => return self.sync(file, None),
            Change::SyncData { file, range } => return self.sync(file, Some(range)),
            Change::Sync { file: None } => return self.sync_names(None),
            Change::SyncDirectory { path } => return self.sync_names(Some(path)),
            Change::SyncAll => return self.sync_all(),
            Change::Free { file } => return self.free(file),
            Change::Direct { file, range } => return self.direct.push((file, range)),
            Change::Write { file, at, ref data, time } => {
                self.seen.apply(&change);
                return self.cache_write(file, at, data, time);
            }
            Change::Evict { file, at, .. } if !self.lost.remove(&(file, at)) => return,
            Change::Evict { .. } => {}
            Change::Install { ref path, .. } => {
                self.commit_before_install(path);
                self.durable.apply(&change);
            }
            _ => self.journal_change(&change),
        }
        self.seen.apply(&change);
    }

    fn flushes(change: &Change) -> bool {
        matches!(change, Change::Sync { .. } | Change::SyncData { .. } | Change::SyncDirectory { .. } | Change::SyncAll)
    }

    fn fail_flush(&mut self, change: &Change) {
        match *change {
            Change::Sync { file: Some(file) } => self.lose_pages(file, WHOLE_FILE),
            Change::SyncData { file, range } => self.lose_pages(file, range),
            _ => {}
        }
    }

    fn lose_cache(&mut self, _by_file: bool, keep: &mut dyn FnMut(u64) -> u64) {
        self.keep_some(keep);
        let mut durable = std::mem::take(&mut self.durable);
        durable.names.take_below(IN_MEMORY);
        durable.drop_nameless();
        *self = Self {
            seen: durable.clone(),
            durable,
            clock: self.clock,
            power_failures: self.power_failures + 1,
            kills: self.kills,
            is_damaged: self.is_damaged,
            ..Self::default()
        };
    }

    fn describe_loss(&self, pending: &[&Change], keep: &mut dyn FnMut(u64) -> u64) -> Vec<UnsyncedChange> {
        self.losses(pending, keep)
    }

    fn restore(&mut self, before: &Self, path: &str) {
        self.restore_path(before, path);
    }

    fn export(&self, directory: &str, each: &mut dyn FnMut(ExportedFile)) -> Result<(), String> {
        self.seen.export(directory, each)
    }

    fn damage(&mut self, damage: Damage, rng: &mut dyn RandomSource) -> bool {
        self.is_damaged |= damage::strike(&mut self.durable, damage, rng);
        self.seen = self.durable.clone();
        true
    }
}
