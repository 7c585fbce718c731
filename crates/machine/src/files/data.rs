//! The bytes of a file.

use std::rc::Rc;

use super::inode::BLOCK;

/// The size of the disk in bytes. No file is longer.
pub const DISK: u64 = 64 << 30;
/// Where written data ends at the latest, since it is kept in memory.
pub const LARGEST: u64 = 4 << 30;

/// The data of a file. Programs that reserve room, such as for a log, do not take it in memory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Data {
    /// What was written. Zeros follow, up to the file's length.
    written: Rc<Vec<u8>>,
    length: u64,
    /// The ranges of bytes that have blocks on the disk. They are sorted, aligned, and do not touch.
    blocks: Vec<[u64; 2]>,
    /// The offsets of the pages that the disk cannot read.
    unreadable: Vec<u64>,
}

impl Data {
    /// The number of bytes.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.length
    }

    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.length == 0
    }

    /// The bytes up to the last one that was written.
    #[must_use]
    pub fn written(&self) -> &[u8] {
        &self.written
    }

    /// All bytes.
    #[must_use]
    pub fn to_vec(&self) -> Vec<u8> {
        let mut all = self.written.to_vec();
        all.resize(self.length as usize, 0);
        all
    }

    /// Reads as many bytes as there are from this place on. Returns how many.
    pub fn read(&self, from: u64, into: &mut [u8]) -> usize {
        let length = self.length.saturating_sub(from).min(into.len() as u64) as usize;
        let from = (from as usize).min(self.written.len());
        let held = length.min(self.written.len() - from);
        into[..held].copy_from_slice(&self.written[from..from + held]);
        into[held..length].fill(0);
        length
    }

    /// How many bytes can be written from this offset on without a new block.
    #[must_use]
    pub fn room_at(&self, at: u64) -> u64 {
        let around = self.blocks.get(self.blocks.partition_point(|&[_, end]| end <= at));
        around.filter(|&&[start, _]| start <= at).map_or(0, |&[_, end]| end - at)
    }

    /// Whether a range includes a page that the disk cannot read.
    #[must_use]
    pub fn is_unreadable(&self, [from, to]: [u64; 2]) -> bool {
        self.unreadable.iter().any(|&page| from.max(page) < to.min(page + BLOCK).min(self.length))
    }

    /// Makes a page unreadable until all of it is overwritten.
    pub(super) fn spoil(&mut self, page: u64) {
        self.unreadable.push(page);
    }

    pub(super) fn allocate(&mut self, [from, to]: [u64; 2]) {
        let (from, to) = (from / BLOCK * BLOCK, to.next_multiple_of(BLOCK));
        let touched =
            self.blocks.partition_point(|&[_, end]| end < from)..self.blocks.partition_point(|&[start, _]| start <= to);
        let joined = self.blocks[touched.clone()].iter().fold([from, to], |[a, b], &[c, d]| [a.min(c), b.max(d)]);
        self.blocks.splice(touched, [joined]);
    }

    pub(super) fn write(&mut self, at: u64, data: &[u8]) {
        let end = at + data.len() as u64;
        self.allocate([at, end]);
        self.unreadable.retain(|&page| page < at || end < (page + BLOCK).min(self.length));
        let (from, to) = (at as usize, at as usize + data.len());
        let written = Rc::make_mut(&mut self.written);
        if written.len() < to {
            written.resize(to, 0);
        }
        written[from..to].copy_from_slice(data);
        self.length = self.length.max(to as u64);
    }

    pub(super) fn set_length(&mut self, length: u64) {
        if length < self.written.len() as u64 {
            Rc::make_mut(&mut self.written).truncate(length as usize);
        }
        if length < self.length {
            let end = length.next_multiple_of(BLOCK);
            self.blocks.retain(|&[start, _]| start < end);
            self.blocks.last_mut().into_iter().for_each(|[_, last]| *last = end.min(*last));
            self.unreadable.retain(|&page| page < length);
        }
        self.length = length;
    }
}
