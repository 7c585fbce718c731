//! The bytes of a file.

use std::ops::Range;

use super::inode::BLOCK;
use super::pages::Pages;

/// The greatest length of a file, in bytes.
pub const DISK: u64 = 64 << 30;
/// Where written data ends at the latest, unless the disk is larger than this.
pub const LARGEST: u64 = 4 << 30;

/// The data of a file. Programs that reserve room, such as for a log, do not take it in memory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Data {
    pages: Pages,
    length: u64,
    /// The ranges of bytes that have blocks on the disk. They are sorted, aligned, and do not touch.
    blocks: Vec<[u64; 2]>,
    /// The number of bytes in those ranges.
    allocated: u64,
    /// Whether the file is shared memory, which takes no space on the disk.
    pub(super) is_in_memory: bool,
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

    /// The pages that were written, with their offsets. Each ends with its last written byte.
    pub fn pages(&self) -> impl DoubleEndedIterator<Item = (u64, &[u8])> {
        self.pages.iter()
    }

    /// The page that begins at this offset, up to its last written byte.
    #[must_use]
    pub fn page(&self, start: u64) -> &[u8] {
        self.pages.get(start)
    }

    /// The offset after the last byte that was written.
    #[must_use]
    pub fn written_length(&self) -> u64 {
        self.pages().next_back().map_or(0, |(start, bytes)| start + bytes.len() as u64)
    }

    /// A copy of the bytes up to the last one that was written.
    #[must_use]
    pub fn written(&self) -> Vec<u8> {
        self.padded_to(self.written_length())
    }

    /// A copy of all bytes.
    #[must_use]
    pub fn to_vec(&self) -> Vec<u8> {
        self.padded_to(self.length)
    }

    /// Holes are not touched, so that large ones take no memory.
    fn padded_to(&self, length: u64) -> Vec<u8> {
        let mut all = vec![0; length as usize];
        for (start, bytes) in self.pages() {
            all[start as usize..][..bytes.len()].copy_from_slice(bytes);
        }
        all
    }

    /// Reads as many bytes as there are from this place on. Returns how many.
    pub fn read(&self, from: u64, into: &mut [u8]) -> usize {
        let length = self.length.saturating_sub(from).min(into.len() as u64) as usize;
        self.pages.read(from, &mut into[..length]);
        length
    }

    /// How many bytes its blocks have.
    #[must_use]
    pub fn allocated(&self) -> u64 {
        self.allocated
    }

    /// Whether the file is shared memory, which takes no space on the disk.
    #[must_use]
    pub fn is_in_memory(&self) -> bool {
        self.is_in_memory
    }

    /// The parts of a range that have blocks.
    pub fn allocated_in(&self, [from, to]: [u64; 2]) -> impl Iterator<Item = [u64; 2]> {
        let later = &self.blocks[self.blocks.partition_point(|&[_, end]| end <= from)..];
        later.iter().map(move |&[start, end]| [start.max(from), end.min(to)]).take_while(|[start, end]| start < end)
    }

    /// How many bytes at the start of a range can be written if the disk has `free` bytes left.
    #[must_use]
    pub fn fitting(&self, [from, to]: [u64; 2], free: u64) -> u64 {
        let first = from / BLOCK * BLOCK;
        let mut reach = first + free / BLOCK * BLOCK;
        for [start, end] in self.allocated_in([first, to]) {
            if start > reach {
                break;
            }
            reach += end - start;
        }
        reach.clamp(from, to) - from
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
        self.replace_blocks(touched, &[joined]);
    }

    /// Frees the blocks that lie completely in a range.
    pub(super) fn deallocate(&mut self, [from, to]: [u64; 2]) {
        let (from, to) = (from.next_multiple_of(BLOCK), to / BLOCK * BLOCK);
        let touched =
            self.blocks.partition_point(|&[_, end]| end <= from)..self.blocks.partition_point(|&[start, _]| start < to);
        if from < to && !touched.is_empty() {
            let mut kept = vec![[self.blocks[touched.start][0], from], [to, self.blocks[touched.end - 1][1]]];
            kept.retain(|[start, end]| start < end);
            self.replace_blocks(touched, &kept);
        }
    }

    fn replace_blocks(&mut self, old: Range<usize>, new: &[[u64; 2]]) {
        let size = |ranges: &[[u64; 2]]| ranges.iter().map(|[start, end]| end - start).sum::<u64>();
        self.allocated = self.allocated + size(new) - size(&self.blocks[old.clone()]);
        self.blocks.splice(old, new.iter().copied());
    }

    /// Writes bytes, which may extend the data.
    pub fn write(&mut self, at: u64, data: &[u8]) {
        let end = at + data.len() as u64;
        self.allocate([at, end]);
        self.unreadable.retain(|&page| page < at || end < (page + BLOCK).min(self.length));
        self.pages.write(at, data);
        self.length = self.length.max(end);
    }

    pub(super) fn set_length(&mut self, length: u64) {
        if length < self.length {
            self.pages.truncate(length);
            self.unreadable.retain(|&page| page < length);
        }
        if length < self.length || length == 0 {
            self.deallocate([length, u64::MAX]);
        }
        self.length = length;
    }
}
