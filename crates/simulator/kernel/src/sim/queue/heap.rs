//! A 4-ary min-heap of keys: half as deep as a binary one, and the children of a node share a cache line.

use super::slab::Key;

const ARITY: usize = 4;

/// Keys outside the ring's buckets, the earliest at the root.
#[derive(Clone)]
pub(super) struct Heap {
    keys: Vec<Key>,
}

impl Heap {
    pub(super) fn new() -> Self {
        Self { keys: Vec::new() }
    }

    /// The earliest key, or [`Key::LAST`] if there is none.
    #[inline]
    pub(super) fn first(&self) -> Key {
        self.keys.first().copied().unwrap_or(Key::LAST)
    }

    pub(super) fn push(&mut self, key: Key) {
        let mut at = self.keys.len();
        self.keys.push(key);
        while at > 0 {
            let parent = (at - 1) / ARITY;
            if self.keys[parent] <= key {
                break;
            }
            self.keys[at] = self.keys[parent];
            at = parent;
        }
        self.keys[at] = key;
    }

    pub(super) fn pop(&mut self) -> Option<Key> {
        let last = self.keys.pop()?;
        let Some(&first) = self.keys.first() else {
            return Some(last);
        };
        self.sift_down(last);
        Some(first)
    }

    /// Takes all keys, in no particular order, and releases the heap's memory to the caller.
    pub(super) fn take(&mut self) -> Vec<Key> {
        std::mem::take(&mut self.keys)
    }

    /// Finds the place of `key`, starting from a hole at the root.
    fn sift_down(&mut self, key: Key) {
        let mut at = 0;
        while let Some(child) = self.soonest_child(at) {
            if key <= self.keys[child] {
                break;
            }
            self.keys[at] = self.keys[child];
            at = child;
        }
        self.keys[at] = key;
    }

    fn soonest_child(&self, parent: usize) -> Option<usize> {
        let start = parent * ARITY + 1;
        let end = (start + ARITY).min(self.keys.len());
        (start..end).min_by_key(|&child| self.keys[child])
    }
}
