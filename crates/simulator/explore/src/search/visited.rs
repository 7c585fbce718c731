//! The hashes of the states that a search has reached.

use std::num::NonZeroU64;
use std::sync::{Mutex, PoisonError};

use seedstorm_base::rng::scale;

/// Many small tables, so that threads seldom meet, and so that growing one needs little memory besides.
pub(super) struct Visited(Vec<Shard>);

#[derive(Default)]
#[repr(align(64))]
struct Shard(Mutex<Hashes>);

/// A table with open addressing. Unlike a general one it grows in small steps, and waits for memory only once.
#[derive(Default)]
struct Hashes {
    /// Zero marks a free slot.
    slots: Vec<u64>,
    len: usize,
}

impl Hashes {
    #[inline]
    fn insert(&mut self, hash: u64) -> bool {
        if self.len * 20 >= self.slots.len() * 17 {
            self.grow();
        }
        let mut place = scale(hash, self.slots.len() as u64) as usize;
        while self.slots[place] != 0 {
            if self.slots[place] == hash {
                return false;
            }
            place = if place + 1 == self.slots.len() { 0 } else { place + 1 };
        }
        self.slots[place] = hash;
        self.len += 1;
        true
    }

    #[cold]
    fn grow(&mut self) {
        let larger = Self { slots: vec![0; self.slots.len() / 5 * 6 + 64], len: 0 };
        for hash in std::mem::replace(self, larger).slots.into_iter().filter(|&hash| hash != 0) {
            self.insert(hash);
        }
    }
}

impl Visited {
    pub(super) fn new(jobs: usize) -> Self {
        Self((0..(jobs * 128).next_power_of_two()).map(|_| Shard::default()).collect())
    }

    /// Returns whether the state is new.
    #[inline]
    pub(super) fn insert(&self, state: u64) -> bool {
        // A table goes by the highest bits.
        let shard = &self.0[state as usize & (self.0.len() - 1)];
        shard.0.lock().unwrap_or_else(PoisonError::into_inner).insert(state.max(1))
    }
}

/// The states that one thread has met lately. Most successors are among them, and these fit in the processor's cache.
pub(super) struct Recent(Vec<Option<NonZeroU64>>);

impl Recent {
    const SIZE: usize = 1 << 14;

    pub(super) fn new() -> Self {
        Self(vec![None; Self::SIZE])
    }

    /// Returns whether the state may be new.
    #[inline]
    pub(super) fn insert(&mut self, state: u64) -> bool {
        let known = std::mem::replace(&mut self.0[state as usize % Self::SIZE], NonZeroU64::new(state));
        known.is_none_or(|known| known.get() != state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::rng::content_hash;

    #[test]
    fn each_state_is_new_once_while_the_tables_grow() {
        let (visited, mut recent) = (Visited::new(1), Recent::new());
        let states = || (0..100_000u64).map(|n| content_hash(&n)).chain([0, u64::MAX, u64::MAX - 128]);
        assert!(states().all(|state| recent.insert(state) && visited.insert(state)));
        assert!(states().all(|state| !visited.insert(state)));
        assert!(!recent.insert(u64::MAX));
    }
}
