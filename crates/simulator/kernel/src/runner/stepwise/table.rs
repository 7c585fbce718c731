//! Values that are stored once, and named by handles.

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::ops::Index;

use hashbrown::HashTable;
use seedstorm_base::rng::content_hash;

/// Names a value in a [`Table`]. Handles are compared and hashed by the hash of their value, so that they agree between
/// tables that were filled in different orders.
#[derive(Clone, Copy, Debug)]
#[repr(Rust, packed(4))]
pub struct Handle {
    hash: u64,
    place: u32,
}

impl Handle {
    /// The hash of the value.
    #[inline]
    #[must_use]
    pub fn content_hash(self) -> u64 {
        self.hash
    }
}

impl PartialEq for Handle {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.content_hash() == other.content_hash()
    }
}

impl Eq for Handle {}

impl PartialOrd for Handle {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Handle {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.content_hash().cmp(&other.content_hash())
    }
}

impl Hash for Handle {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.hash);
    }
}

/// Values of which no two have the same hash.
#[derive(Debug)]
pub struct Table<T> {
    values: Vec<T>,
    handles: Handles,
}

/// The part of a table that is compiled once for all types.
#[derive(Debug, Default)]
struct Handles(HashTable<Handle>);

impl Handles {
    fn of(&mut self, hash: u64) -> Handle {
        let place = u32::try_from(self.0.len()).expect("memory ends before four billion values");
        let entry = self.0.entry(hash, |known| known.content_hash() == hash, |known| known.content_hash());
        *entry.or_insert(Handle { hash, place }).get()
    }
}

impl<T> Default for Table<T> {
    fn default() -> Self {
        Self { values: Vec::new(), handles: Handles::default() }
    }
}

impl<T> Table<T> {
    /// Stores a value that has this hash, unless it is there.
    pub fn add_hashed(&mut self, hash: u64, value: T) -> Handle {
        let handle = self.handles.of(hash);
        if handle.place as usize == self.values.len() {
            self.values.push(value);
        }
        handle
    }

    /// Stores a value, unless it is there.
    pub fn add(&mut self, value: T) -> Handle
    where
        T: Hash,
    {
        self.add_hashed(content_hash(&value), value)
    }
}

impl<T> Index<Handle> for Table<T> {
    type Output = T;

    #[inline]
    fn index(&self, handle: Handle) -> &T {
        &self.values[handle.place as usize]
    }
}
