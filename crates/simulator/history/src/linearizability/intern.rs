//! Interns values as numbers, and stores the transitions and configurations of a search.

use std::hash::{BuildHasher, Hash};

use hashbrown::HashTable;
use rustc_hash::FxBuildHasher;

/// Interned values. Equal values have the same number.
pub(crate) struct Interner<T> {
    things: Vec<T>,
    table: HashTable<u32>,
}

impl<T: Eq + Hash> Interner<T> {
    pub(crate) fn with_capacity(things: usize) -> Self {
        Self { things: Vec::with_capacity(things), table: HashTable::with_capacity(things) }
    }

    pub(crate) fn intern(&mut self, thing: T) -> u32 {
        let things = &self.things;
        let hash = |thing: &T| FxBuildHasher.hash_one(thing);
        let mine = hash(&thing);
        if let Some(&number) = self.table.find(mine, |&number| things[number as usize] == thing) {
            return number;
        }
        let number = u32::try_from(self.things.len()).unwrap_or(u32::MAX);
        self.table.insert_unique(mine, number, |&number| hash(&things[number as usize]));
        self.things.push(thing);
        number
    }

    pub(super) fn contains(&self, thing: &T) -> bool {
        self.table.find(FxBuildHasher.hash_one(thing), |&number| self.things[number as usize] == *thing).is_some()
    }

    pub(crate) fn get(&self, number: u32) -> &T {
        &self.things[number as usize]
    }

    pub(super) fn len(&self) -> usize {
        self.things.len()
    }

    pub(super) fn bytes(&self) -> usize {
        self.things.capacity() * size_of::<T>() + self.table.allocation_size()
    }
}

impl<T: Eq + Hash> FromIterator<T> for Interner<T> {
    fn from_iter<I: IntoIterator<Item = T>>(things: I) -> Self {
        let things = things.into_iter();
        let mut all = Self::with_capacity(things.size_hint().1.unwrap_or(0));
        things.for_each(|thing| _ = all.intern(thing));
        all
    }
}

/// A cache of the model's transitions, by state and operation.
pub(super) struct TransitionCache(HashTable<(u64, u32)>);

/// No state: the operation would have had another result.
pub(super) const REJECTED: u32 = u32::MAX;

impl TransitionCache {
    pub(super) fn with_capacity(steps: usize) -> Self {
        Self(HashTable::with_capacity(steps))
    }

    pub(super) fn get(&self, state: u32, op: u32) -> Option<u32> {
        let key = key(state, op);
        self.0.find(hash_key(key), |(other, _)| *other == key).map(|&(_, to)| to)
    }

    pub(super) fn set(&mut self, state: u32, op: u32, to: u32) {
        let key = key(state, op);
        self.0.insert_unique(hash_key(key), (key, to), |(key, _)| hash_key(*key));
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.allocation_size()
    }
}

fn key(state: u32, op: u32) -> u64 {
    u64::from(state) << 32 | u64::from(op)
}

fn hash_key(key: u64) -> u64 {
    FxBuildHasher.hash_one(key)
}

/// The configurations that were tried. Each consists of a key and the set of calls without a return that had taken
/// effect.
pub(super) struct VisitedSet {
    /// The keys, one after the other. Each is preceded by its length and by the position of its last set.
    words: Vec<u64>,
    table: HashTable<usize>,
    /// The sets, one after the other. Each is preceded by the position of another set of the same key.
    sets: Vec<u64>,
    /// Number of words per set.
    width: usize,
    count: u64,
    /// Number of stored sets that the last insertion looked at.
    pub(super) compared: u64,
}

/// The end of a chain of sets.
const END: u64 = u64::MAX;

impl VisitedSet {
    pub(super) fn new(width: usize) -> Self {
        Self { words: Vec::new(), table: HashTable::new(), sets: Vec::new(), width, count: 0, compared: 0 }
    }

    /// Adds a configuration. Returns false if this set or a subset of it is already stored under this key.
    pub(super) fn insert(&mut self, key: &[u64], set: &[u64]) -> bool {
        let hash = |words: &[u64]| FxBuildHasher.hash_one(words);
        let at = |words: &[u64], place: usize| place + 2..place + 2 + words[place] as usize;
        self.compared = 0;
        let words = &self.words;
        let mine = hash(key);
        let place = if let Some(&place) = self.table.find(mine, |&place| words[at(words, place)] == *key) {
            if self.contains_subset_of(set, self.words[place + 1]) {
                return false;
            }
            place
        } else {
            let place = self.words.len();
            self.words.extend([key.len() as u64, END]);
            self.words.extend_from_slice(key);
            let words = &self.words;
            self.table.insert_unique(mine, place, |&place| hash(&words[at(words, place)]));
            place
        };
        self.count += 1;
        if self.width > 0 {
            let last = std::mem::replace(&mut self.words[place + 1], self.sets.len() as u64);
            self.sets.push(last);
            self.sets.extend_from_slice(set);
        }
        true
    }

    /// Whether a chain of sets contains a subset of this set.
    fn contains_subset_of(&mut self, set: &[u64], mut place: u64) -> bool {
        while place != END && self.width > 0 {
            self.compared += 1;
            let at = place as usize;
            let other = &self.sets[at + 1..=at + self.width];
            if other.iter().zip(set).all(|(other, mine)| other & !mine == 0) {
                return true;
            }
            place = self.sets[at];
        }
        self.width == 0
    }

    pub(super) fn len(&self) -> u64 {
        self.count
    }

    pub(super) fn bytes(&self) -> usize {
        (self.words.capacity() + self.sets.capacity()) * size_of::<u64>() + self.table.allocation_size()
    }
}
