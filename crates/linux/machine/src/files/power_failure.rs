//! Draws what a power failure leaves of the journal and of the dirty pages.
//!
//! Each decision is `keep(n)`, a number from 0 to `n`. With 0 for each, nothing survives that is not durable; with `n`
//! for each, everything does.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_model::process::os::FileSystem;

use super::Files;
use super::change::Change;
use super::inode::{BLOCK, FileId, FileKind};
use super::journal::{Entry, Subject};
use super::page_cache::{DirtyFile, Piece};

type Keep<'a> = &'a mut dyn FnMut(u64) -> u64;

/// Number of bytes that a disk writes at once.
const SECTOR: u64 = 512;

/// Splits entries into those that survive and those that do not, if each directory and each inode has its own order.
fn split_by_subject(entries: Vec<Entry>, keep: Keep<'_>) -> (Vec<Entry>, Vec<Entry>) {
    let mut left: BTreeMap<Subject, u64> = BTreeMap::new();
    entries.iter().for_each(|entry| *left.entry(entry.subjects[0].clone()).or_default() += 1);
    left.values_mut().for_each(|count| *count = keep(*count));
    let mut cut = BTreeSet::new();
    entries.into_iter().partition(|entry| {
        let count = left.entry(entry.subjects[0].clone()).or_default();
        let survives = *count > 0 && !entry.meets(&cut);
        *count = count.saturating_sub(1);
        if !survives {
            cut.extend(entry.ordered_subjects());
        }
        survives
    })
}

/// The length of a file after the failure.
struct Length {
    bytes: u64,
    /// The writes up to this change are complete, as far as they have appended.
    follows: u64,
}

impl Files {
    /// Returns the numbers of the changes of metadata that are lost.
    pub(super) fn keep_some(&mut self, keep: Keep<'_>) -> BTreeSet<u64> {
        let committed = self.journal.committed;
        let mut entries = self.journal.take_all(self.sequence);
        let (kept, lost) = if self.is(FileSystem::Posix) {
            split_by_subject(entries, keep)
        } else {
            let lost = entries.split_off(keep(entries.len() as u64) as usize);
            (entries, lost)
        };
        self.commit(kept);
        let numbers = lost.iter().map(|entry| entry.sequence).collect();
        // Writes after a change of length that is lost have gone to other blocks.
        let mut limits: BTreeMap<FileId, (u64, u64)> = BTreeMap::new();
        for Entry { sequence, change, .. } in lost {
            match change {
                Change::SetLength { file, length, .. } => {
                    let (_, limit) = limits.entry(file).or_insert((sequence, self.durable.length(file)));
                    *limit = length.min(*limit);
                }
                Change::Create { path, kind: FileKind::Folder, .. } if self.durable.at(&path).is_none() => {
                    self.durable.names.take_below(&path);
                }
                _ => {}
            }
        }
        for (file, dirty) in std::mem::take(&mut self.cache).files() {
            let (since, limit) = limits.get(&file).copied().unwrap_or((u64::MAX, 0));
            let may_survive = |piece: &&Piece| piece.sequence < since || piece.end() <= limit;
            let pages: Vec<Vec<&Piece>> =
                dirty.pages.values().map(|it| it.iter().filter(may_survive).collect()).collect();
            let length = self.draw_length(file, &pages, committed, keep);
            self.keep_pages(file, dirty, (&pages, length), keep);
        }
        numbers
    }

    /// `committed` is the latest change before the last commit of the journal.
    fn draw_length(&self, file: FileId, pages: &[Vec<&Piece>], committed: u64, keep: Keep<'_>) -> Length {
        let before = self.durable.length(file);
        let mut pieces: Vec<(u64, u64)> = pages.iter().flatten().map(|piece| (piece.sequence, piece.end())).collect();
        pieces.sort_unstable();
        let mut lengths = vec![(0, before)];
        for (sequence, end) in pieces {
            lengths.extend((end > lengths[lengths.len() - 1].1).then_some((sequence, end)));
        }
        let (follows, bytes) = lengths[keep(lengths.len() as u64 - 1) as usize];
        let in_journal = lengths.iter().rfind(|&&(sequence, _)| sequence <= committed).map_or(before, |&(_, end)| end);
        match self.clock.file_system {
            FileSystem::Posix => Length { bytes, follows: 0 },
            // ext4 journals an append to the last block at once. It journals one to new blocks during their
            // write-back, so that is rare.
            FileSystem::Ext4 if in_journal > before => match keep(8) {
                1..=3 => Length { bytes: in_journal.min(before.next_multiple_of(BLOCK)), follows: 0 },
                4 => Length { bytes: in_journal, follows: 0 },
                _ => Length { bytes, follows },
            },
            FileSystem::Ext4 | FileSystem::Xfs => Length { bytes, follows },
        }
    }

    /// Keeps each page in any of its versions, or only the pages of the newest write. One page may be torn.
    fn keep_pages(
        &mut self,
        file: FileId,
        dirty: &DirtyFile,
        (pages, length): (&[Vec<&Piece>], Length),
        keep: Keep<'_>,
    ) {
        let before = self.durable.length(file);
        let torn = (keep(3) == 1).then(|| keep(pages.len() as u64 - 1) as usize);
        // The worst order is the reverse one, and independent draws for many pages would rarely give it.
        let newest = pages.iter().flatten().map(|piece| piece.sequence).max().filter(|_| keep(2) == 1);
        for (number, pieces) in pages.iter().enumerate() {
            let is_needed =
                |piece: &&Piece| piece.sequence <= length.follows && piece.end() > before && piece.at < length.bytes;
            let least = pieces.iter().rposition(is_needed).map_or(0, |last| last + 1);
            let (kept, later) = pieces.split_at(match newest {
                None => least + keep((pieces.len() - least) as u64) as usize,
                Some(newest) if pieces.last().is_some_and(|piece| piece.sequence == newest) => pieces.len(),
                Some(_) => least,
            });
            kept.iter()
                .for_each(|piece| self.durable.write(file, piece.at, piece.before(length.bytes), dirty.modified));
            let Some(next) = later.first().filter(|_| torn == Some(number)) else { continue };
            let (mut at, mut bytes) = (next.at, next.before(length.bytes));
            while !bytes.is_empty() {
                let sector;
                (sector, bytes) = bytes.split_at(bytes.len().min((SECTOR - at % SECTOR) as usize));
                if keep(1) == 1 {
                    self.durable.write(file, at, sector, dirty.modified);
                }
                at += sector.len() as u64;
            }
        }
        if length.bytes > self.durable.length(file) {
            self.durable.edit(file, |data| data.set_length(length.bytes));
        }
    }
}
