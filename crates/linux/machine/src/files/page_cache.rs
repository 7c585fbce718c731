//! The dirty pages of all files, each with the writes that have changed it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

use super::inode::{BLOCK, FileId, FileTime};

/// How many bytes of writes the cache holds. Beyond that, files are written back early, as under `vm.dirty_bytes`.
pub(super) const MOST_DIRTY: u64 = 64 << 20;
/// What each piece counts besides its bytes.
const OVERHEAD: u64 = 64;

/// The part of a write that lies in one page.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Piece {
    /// The number of the change.
    pub(super) sequence: u64,
    pub(super) at: u64,
    whole: Rc<[u8]>,
    part: Range<usize>,
}

impl Piece {
    pub(super) fn bytes(&self) -> &[u8] {
        &self.whole[self.part.clone()]
    }

    pub(super) fn end(&self) -> u64 {
        self.at + self.part.len() as u64
    }

    /// Those of its bytes that lie before this offset.
    pub(super) fn before(&self, end: u64) -> &[u8] {
        &self.bytes()[..end.clamp(self.at, self.end()).abs_diff(self.at) as usize]
    }

    fn size(&self) -> u64 {
        self.part.len() as u64 + OVERHEAD
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct DirtyFile {
    /// By their offsets. The pieces of a page are in the order of their writes.
    pub(super) pages: BTreeMap<u64, Vec<Piece>>,
    /// The time of the last write, unless something else has set the file's time since.
    pub(super) modified: Option<FileTime>,
    /// When it is written back.
    due: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct PageCache {
    /// Copies of a disk share each entry until they change it.
    files: BTreeMap<FileId, Rc<DirtyFile>>,
    by_due: BTreeSet<(u64, FileId)>,
    size: u64,
}

impl PageCache {
    pub(super) fn files(&self) -> impl Iterator<Item = (FileId, &DirtyFile)> {
        self.files.iter().map(|(&file, dirty)| (file, &**dirty))
    }

    pub(super) fn get(&self, file: FileId) -> Option<&DirtyFile> {
        self.files.get(&file).map(Rc::as_ref)
    }

    /// Adds a write with its number. If the file was clean, it is written back at `due`.
    pub(super) fn add(&mut self, file: FileId, (sequence, due): (u64, u64), at: u64, data: &Rc<[u8]>, time: FileTime) {
        if data.is_empty() {
            return;
        }
        let clean = || Rc::new(DirtyFile { pages: BTreeMap::new(), modified: None, due });
        let dirty = Rc::make_mut(self.files.entry(file).or_insert_with(clean));
        self.by_due.insert((dirty.due, file));
        dirty.modified = Some(time);
        let mut from = 0;
        while from < data.len() {
            let at = at + from as u64;
            let to = data.len().min(from + (BLOCK - at % BLOCK) as usize);
            let piece = Piece { sequence, at, whole: Rc::clone(data), part: from..to };
            self.size += piece.size();
            dirty.pages.entry(at / BLOCK * BLOCK).or_default().push(piece);
            from = to;
        }
    }

    pub(super) fn forget_time(&mut self, file: FileId) {
        self.files.entry(file).and_modify(|dirty| Rc::make_mut(dirty).modified = None);
    }

    /// A file whose write-back is due.
    pub(super) fn due(&self, now: u64) -> Option<FileId> {
        self.by_due.first().filter(|&&(due, _)| due <= now).map(|&(_, file)| file)
    }

    /// The file to write back because the cache is full, if it is.
    pub(super) fn excess(&self) -> Option<FileId> {
        self.due(u64::MAX).filter(|_| self.size > MOST_DIRTY)
    }

    /// Removes the pieces before the change `sequence` from the pages that overlap a range, and returns them.
    pub(super) fn take(&mut self, file: FileId, [from, to]: [u64; 2], sequence: u64) -> Vec<Piece> {
        let Some(dirty) = self.files.get_mut(&file).filter(|_| from < to).map(Rc::make_mut) else { return Vec::new() };
        let (mut taken, mut clean) = (Vec::new(), Vec::new());
        for (&start, pieces) in dirty.pages.range_mut(from / BLOCK * BLOCK..to) {
            taken.extend(pieces.drain(..pieces.partition_point(|piece| piece.sequence < sequence)));
            clean.extend(pieces.is_empty().then_some(start));
        }
        clean.iter().for_each(|start| _ = dirty.pages.remove(start));
        self.size -= taken.iter().map(Piece::size).sum::<u64>();
        if dirty.pages.is_empty() {
            self.by_due.remove(&(dirty.due, file));
            self.files.remove(&file);
        }
        taken
    }

    /// Cuts the writes before the change `sequence` off at a length.
    pub(super) fn truncate(&mut self, file: FileId, length: u64, sequence: u64) {
        self.take(file, [length.next_multiple_of(BLOCK), u64::MAX], sequence);
        let last =
            self.files.get_mut(&file).and_then(|dirty| Rc::make_mut(dirty).pages.get_mut(&(length / BLOCK * BLOCK)));
        for piece in last.into_iter().flatten().filter(|piece| piece.sequence < sequence) {
            let left = piece.before(length).len();
            self.size -= (piece.part.len() - left) as u64;
            (piece.at, piece.part.end) = (piece.at.min(length), piece.part.start + left);
        }
    }
}
