//! Results that are remembered by the hash of their arguments.

use hashbrown::HashTable;

/// A memo forgets everything when it has this many results.
const CAPACITY: usize = 1_800_000;

pub(crate) struct Memo<V>(HashTable<(u64, V)>);

impl<V> Default for Memo<V> {
    fn default() -> Self {
        Self(HashTable::new())
    }
}

impl<V> Memo<V> {
    #[inline]
    pub(crate) fn get(&self, key: u64) -> Option<&V> {
        self.0.find(key, |(known, _)| *known == key).map(|(_, value)| value)
    }

    pub(crate) fn set(&mut self, key: u64, value: V) {
        if self.0.len() == CAPACITY {
            self.0.clear();
        }
        self.0.entry(key, |(known, _)| *known == key, |(known, _)| *known).insert((key, value));
    }
}
