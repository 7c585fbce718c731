//! What a sync, a commit of the journal and write-back make durable, and what a failed sync loses.

use std::rc::Rc;

use seedstorm_base::rng::content_hash;
use seedstorm_model::process::os::FileSystem;

use super::Files;
use super::change::{Change, WHOLE_FILE};
use super::inode::{BLOCK, FileId};
use super::journal::{Entry, Subject};
use super::tree::folder_of;

/// A page that a failed sync has marked clean. Programs can still read it, until it is evicted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostPage {
    /// Its file.
    pub file: FileId,
    /// Its offset.
    pub at: u64,
    /// What programs read now.
    pub cached: Rc<[u8]>,
    /// What they read after an eviction.
    pub durable: Rc<[u8]>,
}

impl Files {
    /// Makes entries of the journal durable.
    pub(super) fn commit(&mut self, entries: Vec<Entry>) {
        for Entry { sequence, change, data_first, .. } in entries {
            data_first.into_iter().for_each(|file| self.write_pages(file, WHOLE_FILE, sequence));
            match change {
                Change::Create { path, file, time, .. } => self.durable.apply(&Change::Link { path, file, time }),
                Change::SetLength { file, length, .. } => {
                    // XFS lets no length get ahead of the data.
                    if self.is(FileSystem::Xfs) {
                        self.write_pages(file, [self.durable.length(file), length], sequence);
                    }
                    self.cache.truncate(file, length, sequence);
                    self.durable.apply(&change);
                }
                Change::Deallocate { file, range } => {
                    self.write_pages(file, range, sequence);
                    self.durable.apply(&change);
                }
                change => self.durable.apply(&change),
            }
        }
    }

    pub(super) fn commit_all(&mut self) {
        let entries = self.journal.take_all(self.sequence);
        self.commit(entries);
        self.free_deleted();
    }

    fn commit_for(&mut self, subject: Subject) {
        let entries = self.journal.take_for(subject, self.clock.file_system);
        self.commit(entries);
    }

    /// An installed file is about to get this name on the disk, which no earlier change may undo.
    pub(super) fn commit_before_install(&mut self, name: &str) {
        if self.journal.vacates(name) {
            self.commit_for(Subject::Directory(folder_of(name).to_owned()));
        }
    }

    /// Makes the writes before the change `sequence` durable, in the pages that overlap a range.
    fn write_pages(&mut self, file: FileId, range: [u64; 2], sequence: u64) {
        let modified = self.cache.get(file).and_then(|dirty| dirty.modified);
        for piece in self.cache.take(file, range, sequence) {
            self.durable.write(file, piece.at, piece.bytes(), modified);
        }
    }

    /// Makes the data in a range durable, after the changes of length that it depends on.
    pub(super) fn write_back(&mut self, file: FileId, range: [u64; 2]) {
        self.commit_for(Subject::Inode(file));
        self.write_pages(file, range, u64::MAX);
    }

    /// Each sync flushes the cache of the disk itself.
    fn flush_disk(&mut self) {
        for (file, range) in std::mem::take(&mut self.direct) {
            if !self.journal.concerns(&Subject::Extent(file)) {
                self.write_pages(file, range, u64::MAX);
            }
        }
    }

    /// `fsync`, or `fdatasync` of a range.
    pub(super) fn sync(&mut self, file: FileId, data_only: Option<[u64; 2]>) {
        let directory = self.seen.is_folder(file).then(|| self.seen.names_of(file).next()).flatten();
        let directory = directory.map(|path| Subject::Directory(path.to_owned()));
        let last_page = self.cache.get(file).and_then(|dirty| dirty.pages.last_key_value());
        let grows = last_page.is_some_and(|(_, page)| page.iter().any(|piece| piece.end() > self.durable.length(file)));
        let concerns = |subject: Subject| self.journal.concerns(&subject);
        let is_in_journal = match data_only {
            _ if grows || concerns(Subject::Extent(file)) => true,
            Some(_) => self.is(FileSystem::Xfs) && concerns(Subject::Name(file)),
            // Each write changes the time in the inode.
            None => {
                let has_entries = directory.clone().is_some_and(|it| concerns(it) || concerns(Subject::AllPaths));
                last_page.is_some() || has_entries || concerns(Subject::Inode(file)) || concerns(Subject::Name(file))
            }
        };
        match directory {
            _ if is_in_journal && !self.is(FileSystem::Posix) => self.commit_all(),
            Some(directory) => self.commit_for(directory),
            None => {}
        }
        if is_in_journal {
            self.commit_for(Subject::Inode(file));
        }
        self.write_pages(file, data_only.unwrap_or(WHOLE_FILE), u64::MAX);
        self.flush_disk();
    }

    /// A sync of a directory that the disk does not have, because it is installed or one of each machine.
    pub(super) fn sync_names(&mut self, directory: Option<String>) {
        match directory.filter(|_| self.is(FileSystem::Posix)) {
            Some(path) => self.commit_for(Subject::Directory(path)),
            None => self.commit_all(),
        }
        self.flush_disk();
    }

    pub(super) fn sync_all(&mut self) {
        self.commit_all();
        while let Some(file) = self.cache.due(u64::MAX) {
            self.write_pages(file, WHOLE_FILE, u64::MAX);
        }
        self.direct.clear();
    }

    /// Every other failed sync writes some of its pages, but never all of them.
    fn write_some_pages(&mut self, file: FileId, [from, to]: [u64; 2]) {
        let Some(dirty) = self.cache.get(file).filter(|_| from < to) else { return };
        let pages: Vec<u64> = dirty.pages.range(from / BLOCK * BLOCK..to).map(|(&start, _)| start).collect();
        // The clock has a drawn time, so these are random bits.
        let clock = self.clock;
        let draw = |what: u64| content_hash(&(clock, file, what));
        let failed = pages.iter().min_by_key(|&&start| draw(start + 1));
        for start in pages.iter().filter(|&start| draw(2) % 2 == 0 && Some(start) != failed && draw(*start) % 2 == 0) {
            self.write_back(file, [*start, start + 1]);
        }
    }

    /// A sync has failed. Linux marks its pages clean, so no later sync writes them.
    pub(super) fn lose_pages(&mut self, file: FileId, range: [u64; 2]) {
        self.write_some_pages(file, range);
        let (pieces, length) = (self.cache.take(file, range, u64::MAX), self.seen.length(file));
        self.lost.extend(pieces.iter().filter(|piece| piece.at < length).map(|piece| (file, piece.at / BLOCK * BLOCK)));
        let has_grown = pieces.iter().any(|piece| piece.end() > self.durable.length(file));
        if has_grown && !self.is(FileSystem::Xfs) {
            let time = self.seen.status(file).map_or(0, |status| status.times.modified);
            self.sequence += 1;
            self.journal.add(self.sequence, &Change::SetLength { file, length, time }, None, &self.seen);
        }
    }

    /// The pages that failed syncs have lost, and that programs can still read.
    #[must_use]
    pub fn lost_pages(&self) -> Vec<LostPage> {
        let page = |&(file, at): &(FileId, u64)| {
            let (cached, mut durable) = (self.seen.page(file, at), self.durable.page(file, at).to_vec());
            durable.resize(cached.len(), 0);
            LostPage { file, at, cached, durable: durable.into() }
        };
        self.lost.iter().map(page).collect()
    }
}
