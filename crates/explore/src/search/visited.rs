//! The hashes of the states that a search has reached.

use std::sync::{Mutex, PoisonError};

use hashbrown::HashTable;

/// Many small tables, so that threads seldom meet, and so that growing one needs little memory besides.
pub(super) struct Visited(Vec<Shard>);

#[derive(Default)]
#[repr(align(64))]
struct Shard(Mutex<HashTable<u64>>);

impl Visited {
    pub(super) fn new(jobs: usize) -> Self {
        Self((0..(jobs * 128).next_power_of_two()).map(|_| Shard::default()).collect())
    }

    /// Returns whether the state is new.
    #[inline]
    pub(super) fn insert(&self, state: u64) -> bool {
        // A table takes the lowest and the highest bits.
        let shard = &self.0[(state >> 32) as usize & (self.0.len() - 1)];
        let mut table = shard.0.lock().unwrap_or_else(PoisonError::into_inner);
        let before = table.len();
        table.entry(state, |&known| known == state, |&known| known).or_insert(state);
        table.len() > before
    }
}
