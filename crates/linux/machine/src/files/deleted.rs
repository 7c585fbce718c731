//! Frees deleted files as soon as no power failure can bring them back.

use super::Files;
use super::change::WHOLE_FILE;
use super::inode::{BLOCK, FileId};
use super::journal::Subject;

/// If more bytes of deleted files wait for the journal, it commits early, as it does on a disk that is short of space.
const MOST_WAITING: u64 = 64 << 20;

/// The files that programs have deleted, but whose removal is not durable yet.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Deleted {
    files: Vec<FileId>,
    bytes: u64,
}

impl Files {
    /// Programs can no longer reach this file.
    pub(super) fn free(&mut self, file: FileId) {
        let bytes = self.seen.data.get(&file).map_or(0, |data| data.pages().count() as u64 * BLOCK);
        self.seen.free(file);
        self.emptied.remove(&file);
        self.lost.retain(|&(other, _)| other != file);
        if !self.try_to_discard(file) {
            self.deleted.files.push(file);
            self.deleted.bytes += bytes;
            self.journal.begin(self.clock);
        }
        if self.deleted.bytes > MOST_WAITING {
            self.commit_all();
        }
    }

    /// The whole journal has been committed.
    pub(super) fn free_deleted(&mut self) {
        for file in std::mem::take(&mut self.deleted).files {
            self.try_to_discard(file);
        }
    }

    /// Drops the data of a file, unless the file could have a name after a power failure. Returns whether it did.
    fn try_to_discard(&mut self, file: FileId) -> bool {
        if self.durable.names_of(file).next().is_some() || self.journal.concerns(&Subject::Name(file)) {
            return false;
        }
        self.cache.take(file, WHOLE_FILE, u64::MAX);
        self.durable.free(file);
        true
    }
}
