//! Stores the bytes of a file in pages, and keeps equal pages in memory only once.
//!
//! The same data is in the tree of a running machine, in the two trees of its disk, and in snapshots. Each of them gets
//! a write at another time, so they find each other's pages by content. Sharing never changes what a read returns.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::hash::{Hash, Hasher};
use std::rc::{Rc, Weak};

use super::inode::BLOCK;

/// A shorter write leaves its page private for now, because more writes to that page are likely to follow.
const SHORT_WRITE: usize = 1024;

thread_local! {
    /// The shared pages, by their checksums.
    static SHARED: RefCell<BTreeMap<u64, Weak<Page>>> = const { RefCell::new(BTreeMap::new()) };
}

#[derive(Debug, Default)]
struct Page {
    /// The bytes up to the last one that was written.
    bytes: Vec<u8>,
    /// The key of the page in [`SHARED`], if it is there.
    key: Option<u64>,
}

/// A fast hash with four independent lanes. A collision only prevents sharing.
fn checksum(bytes: &[u8]) -> u64 {
    const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
    let mix = |sum: u64, word: u64| (sum ^ word).wrapping_mul(ODD).rotate_left(29);
    let (rows, _) = bytes.as_chunks::<8>().0.as_chunks::<4>();
    let mut lanes = [1, 2, 3, 4];
    for row in rows {
        lanes[0] = mix(lanes[0], u64::from_le_bytes(row[0]));
        lanes[1] = mix(lanes[1], u64::from_le_bytes(row[1]));
        lanes[2] = mix(lanes[2], u64::from_le_bytes(row[2]));
        lanes[3] = mix(lanes[3], u64::from_le_bytes(row[3]));
    }
    let rest = bytes[size_of_val(rows)..].iter().map(|&byte| u64::from(byte));
    lanes.into_iter().chain(rest).fold(bytes.len() as u64, mix)
}

impl Page {
    fn private(bytes: &[u8]) -> Rc<Self> {
        Rc::new(Self { bytes: bytes.to_vec(), key: None })
    }

    fn shared(bytes: &[u8]) -> Rc<Self> {
        let key = checksum(bytes);
        SHARED.with_borrow_mut(|shared| match shared.entry(key) {
            Entry::Occupied(known) => {
                known.get().upgrade().filter(|page| page.bytes == bytes).unwrap_or_else(|| Self::private(bytes))
            }
            Entry::Vacant(place) => {
                let page = Rc::new(Self { bytes: bytes.to_vec(), key: Some(key) });
                place.insert(Rc::downgrade(&page));
                page
            }
        })
    }

    /// The bytes of a page for a change. A page that others may use is copied first.
    fn edit(page: &mut Rc<Self>) -> &mut Vec<u8> {
        if Rc::get_mut(page).is_none() {
            *page = Self::private(&page.bytes);
        }
        &mut Rc::get_mut(page).expect("the page is private").bytes
    }
}

impl Drop for Page {
    fn drop(&mut self) {
        if let Some(key) = self.key {
            // When a thread ends, the map may be dropped before the snapshots are.
            let _ = SHARED.try_with(|shared| shared.borrow_mut().remove(&key));
        }
    }
}

/// The written pages of a file. All other bytes are zero.
#[derive(Clone, Debug, Default)]
pub(super) struct Pages {
    by_offset: Rc<BTreeMap<u64, Rc<Page>>>,
    /// The offset of the page that has had a short write, and is not shared yet.
    unshared: Option<u64>,
}

impl PartialEq for Pages {
    fn eq(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.by_offset, &other.by_offset) || self.iter().eq(other.iter())
    }
}

impl Eq for Pages {}

impl Hash for Pages {
    fn hash<H: Hasher>(&self, state: &mut H) {
        for page in self.iter() {
            page.hash(state);
        }
    }
}

impl Pages {
    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = (u64, &[u8])> {
        self.by_offset.iter().map(|(&start, page)| (start, &page.bytes[..]))
    }

    pub(super) fn get(&self, start: u64) -> &[u8] {
        self.by_offset.get(&start).map_or(&[], |page| &page.bytes)
    }

    pub(super) fn read(&self, from: u64, into: &mut [u8]) {
        let mut filled = 0;
        for (&start, page) in self.by_offset.range(from / BLOCK * BLOCK..from + into.len() as u64) {
            let bytes = page.bytes.get(from.saturating_sub(start) as usize..).unwrap_or_default();
            let at = start.saturating_sub(from) as usize;
            let length = bytes.len().min(into.len() - at);
            into[filled..at].fill(0);
            filled = at + length;
            into[at..filled].copy_from_slice(&bytes[..length]);
        }
        into[filled..].fill(0);
    }

    pub(super) fn write(&mut self, mut at: u64, mut data: &[u8]) {
        while !data.is_empty() {
            let (part, rest) = data.split_at(data.len().min((BLOCK - at % BLOCK) as usize));
            self.write_in_page(at / BLOCK * BLOCK, (at % BLOCK) as usize, part);
            at += part.len() as u64;
            data = rest;
        }
    }

    fn write_in_page(&mut self, start: u64, at: usize, part: &[u8]) {
        let replaces_page = part.len() == BLOCK as usize || at == 0 && part.len() >= self.get(start).len();
        let pages = Rc::make_mut(&mut self.by_offset);
        if let Some(previous) = self.unshared.take().filter(|&previous| previous != start)
            && let Some(page) = pages.get_mut(&previous)
        {
            *page = Page::shared(&page.bytes);
        }
        if replaces_page {
            pages.insert(start, Page::shared(part));
            return;
        }
        let page = pages.entry(start).or_default();
        let bytes = Page::edit(page);
        let end = at + part.len();
        if bytes.len() < end {
            bytes.resize(end, 0);
        }
        bytes[at..end].copy_from_slice(part);
        if part.len() < SHORT_WRITE {
            self.unshared = Some(start);
        } else {
            *page = Page::shared(&page.bytes);
        }
    }

    pub(super) fn truncate(&mut self, length: u64) {
        let pages = Rc::make_mut(&mut self.by_offset);
        pages.split_off(&length);
        if let Some(page) = pages.get_mut(&(length / BLOCK * BLOCK))
            && let Some(kept) = page.bytes.get(..(length % BLOCK) as usize)
        {
            *page = Page::shared(kept);
        }
    }
}

/// How many shared pages this thread has in memory.
#[cfg(test)]
pub(super) fn shared_pages() -> usize {
    SHARED.with_borrow(BTreeMap::len)
}
