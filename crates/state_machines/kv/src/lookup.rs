//! A map for what each command looks up: sessions, keys, open calls.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{BuildHasher, Hash, Hasher};

use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use rustc_hash::FxBuildHasher;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A hash table that never shows its own order. It is printed, hashed and serialised exactly as a `BTreeMap` with the
/// same content, for which it sorts its keys each time.
#[derive(Clone)]
pub struct Lookup<K, V>(HashTable<(K, V)>);

/// Most keys are consecutive small numbers, for which one multiplication is enough.
#[inline(always)]
fn table_hash(key: &impl Hash) -> u64 {
    FxBuildHasher.hash_one(key)
}

impl<K, V> Default for Lookup<K, V> {
    fn default() -> Self {
        Self(HashTable::new())
    }
}

impl<K: Eq + Hash, V> Lookup<K, V> {
    #[inline]
    pub fn get(&self, key: &K) -> Option<&V> {
        self.0.find(table_hash(key), |(own, _)| own == key).map(|(_, value)| value)
    }

    /// The place of a key, whether or not it is there.
    #[inline(always)]
    pub fn entry(&mut self, key: &K) -> Entry<'_, (K, V)> {
        // Mostly it is there. A search that need not remember free places is much shorter.
        match self.0.find_entry(table_hash(key), |(own, _)| own == key) {
            Ok(known) => Entry::Occupied(known),
            Err(absent) => Self::vacancy(absent.into_table(), table_hash(key)),
        }
    }

    #[inline(never)]
    fn vacancy(table: &mut HashTable<(K, V)>, hash: u64) -> Entry<'_, (K, V)> {
        table.entry(hash, |_| false, |(own, _)| table_hash(own))
    }

    #[inline]
    pub fn insert(&mut self, key: K, value: V) -> &mut V {
        &mut self.entry(&key).insert((key, value)).into_mut().1
    }

    #[inline(always)]
    pub fn or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        &mut self.entry(&key).or_insert_with(|| (key, V::default())).into_mut().1
    }

    #[inline]
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.0.find_mut(table_hash(key), |(own, _)| own == key).map(|(_, value)| value)
    }

    /// Changes each value, in no particular order.
    pub fn change_all(&mut self, change: impl Fn(&mut V)) {
        self.0.iter_mut().for_each(|(_, value)| change(value));
    }

    #[inline]
    pub fn remove(&mut self, key: &K) -> Option<V> {
        let ((_, value), _) = self.0.find_entry(table_hash(key), |(own, _)| own == key).ok()?.remove();
        Some(value)
    }
}

impl<K: Eq + Hash> Lookup<K, u64> {
    /// Stores a number unless the key has one that is at least as high. Returns whether it was stored.
    #[inline]
    pub fn raise(&mut self, key: K, number: u64) -> bool {
        match self.get_mut(&key) {
            Some(known) if *known >= number => return false,
            Some(known) => *known = number,
            None => _ = self.insert(key, number),
        }
        true
    }
}

impl<K: Ord, V> Lookup<K, V> {
    fn in_order(&self) -> Vec<(&K, &V)> {
        let mut pairs: Vec<_> = self.0.iter().map(|(key, value)| (key, value)).collect();
        pairs.sort_unstable_by_key(|&(key, _)| key);
        pairs
    }
}

impl<K: Eq + Hash, V> FromIterator<(K, V)> for Lookup<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(pairs: I) -> Self {
        let pairs = pairs.into_iter();
        let mut map = Self(HashTable::with_capacity(pairs.size_hint().1.unwrap_or(0)));
        pairs.for_each(|(key, value)| _ = map.insert(key, value));
        map
    }
}

impl<K: Eq + Hash, V: PartialEq> PartialEq for Lookup<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.0.len() == other.0.len() && self.0.iter().all(|(key, value)| other.get(key) == Some(value))
    }
}

impl<K: Eq + Hash, V: Eq> Eq for Lookup<K, V> {}

impl<K: Ord + Hash, V: Hash> Hash for Lookup<K, V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.in_order().hash(state);
    }
}

impl<K: Ord + fmt::Debug, V: fmt::Debug> fmt::Debug for Lookup<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.in_order()).finish()
    }
}

impl<K: Ord + Serialize, V: Serialize> Serialize for Lookup<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.in_order())
    }
}

impl<'de, K: Ord + Hash + Deserialize<'de>, V: Deserialize<'de>> Deserialize<'de> for Lookup<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        BTreeMap::deserialize(deserializer).map(Self::from_iter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::rng::{RandomSource, RngKey, Seed, content_hash};

    #[test]
    fn it_cannot_be_told_from_an_ordered_map() {
        let mut rng = RngKey::new(Seed(1)).stream();
        let (mut ours, mut plain) = (Lookup::default(), BTreeMap::new());
        for _ in 0..1_000 {
            let (key, number) = (rng.below(40), rng.below(9));
            let before = (ours.clone(), plain.clone());
            match rng.below(4) {
                0 => assert_eq!(ours.remove(&key), plain.remove(&key)),
                1 => assert_eq!(ours.or_default(key), plain.entry(key).or_default()),
                2 => _ = (ours.insert(key, number), plain.insert(key, number)),
                _ => {
                    let is_higher = plain.get(&key) < Some(&number);
                    plain.extend(is_higher.then_some((key, number)));
                    assert_eq!(ours.raise(key, number), is_higher);
                }
            }
            assert_eq!(ours == before.0, plain == before.1);
            assert_eq!((content_hash(&ours), format!("{ours:?}")), (content_hash(&plain), format!("{plain:?}")));
            let text = serde_json::to_string(&ours).unwrap();
            assert_eq!(text, serde_json::to_string(&plain).unwrap());
            assert_eq!(ours, serde_json::from_str(&text).unwrap());
        }
    }
}
