//! A map and a set that are stored as sorted vectors.
//!
//! Each instantiation of `BTreeMap` adds several kilobytes of machine code, and these add a fraction of that. Their
//! order, `Hash` and `Debug` are those of `BTreeMap` and `BTreeSet`, so replacing one changes no digest.
//!
//! Inserting or removing an entry moves all later ones. Use them only for collections that stay small, such as one
//! entry for each voter, or whose new keys come last, such as terms.

use std::fmt;
use std::hash::{Hash, Hasher};

/// A map that is stored as a vector sorted by key.
#[derive(Clone, PartialEq, Eq)]
pub struct VecMap<K, V>(Vec<(K, V)>);

impl<K, V> VecMap<K, V> {
    /// An empty map.
    #[must_use]
    pub const fn new() -> Self {
        Self(Vec::new())
    }

    /// The number of entries.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether it has no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// The entries, sorted by key.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> + Clone {
        self.0.iter().map(|(key, value)| (key, value))
    }

    /// The keys, sorted.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + Clone {
        self.0.iter().map(|(key, _)| key)
    }

    /// The values, sorted by key.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + Clone {
        self.0.iter().map(|(_, value)| value)
    }

    /// The values, sorted by key, to change them.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.0.iter_mut().map(|(_, value)| value)
    }

    /// Keeps only the entries for which `keep` returns `true`.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.0.retain_mut(|(key, value)| keep(key, value));
    }
}

impl<K: Ord, V> VecMap<K, V> {
    fn find(&self, key: &K) -> Result<usize, usize> {
        self.0.binary_search_by(|(own, _)| own.cmp(key))
    }

    /// The value of a key.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.find(key).ok().map(|place| &self.0[place].1)
    }

    /// The value of a key, to change it.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.find(key).ok().map(|place| &mut self.0[place].1)
    }

    /// Whether it has this key.
    pub fn contains_key(&self, key: &K) -> bool {
        self.find(key).is_ok()
    }

    /// The entries with smaller keys than this one, sorted.
    pub fn before(&self, key: &K) -> impl DoubleEndedIterator<Item = (&K, &V)> + use<'_, K, V> {
        self.0[..self.0.partition_point(|(own, _)| own < key)].iter().map(|(key, value)| (key, value))
    }

    /// The entries with this key or a larger one, sorted.
    pub fn starting_at(&self, key: &K) -> impl DoubleEndedIterator<Item = (&K, &V)> + use<'_, K, V> {
        self.0[self.0.partition_point(|(own, _)| own < key)..].iter().map(|(key, value)| (key, value))
    }

    /// Sets the value of a key, and returns its previous value.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok(place) => return Some(std::mem::replace(&mut self.0[place].1, value)),
            Err(place) => self.0.insert(place, (key, value)),
        }
        None
    }

    /// The value of a key, which is first set to `value` if the key is new.
    pub fn or_insert(&mut self, key: K, value: V) -> &mut V {
        let place = self.find(&key).unwrap_or_else(|place| {
            self.0.insert(place, (key, value));
            place
        });
        &mut self.0[place].1
    }

    /// The value of a key, which is first set to the default if the key is new.
    pub fn or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        self.or_insert(key, V::default())
    }

    /// Removes a key, and returns its value.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        self.find(key).ok().map(|place| self.0.remove(place).1)
    }
}

impl<K, V> Default for VecMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for VecMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        for (key, value) in entries {
            map.insert(key, value);
        }
        map
    }
}

impl<K, V> IntoIterator for VecMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<K: Hash, V: Hash> Hash for VecMap<K, V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.hash(state);
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for VecMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

/// A set that is stored as a sorted vector.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct VecSet<T>(VecMap<T, ()>);

impl<T> VecSet<T> {
    /// An empty set.
    #[must_use]
    pub const fn new() -> Self {
        Self(VecMap::new())
    }

    /// The number of elements.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether it has no elements.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Removes all elements.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// The elements, sorted.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + Clone {
        self.0.keys()
    }
}

impl<T: Ord> VecSet<T> {
    /// Whether it has this element.
    pub fn contains(&self, element: &T) -> bool {
        self.0.contains_key(element)
    }

    /// Adds an element. Returns whether it is new.
    pub fn insert(&mut self, element: T) -> bool {
        self.0.insert(element, ()).is_none()
    }

    /// Removes an element. Returns whether it was there.
    pub fn remove(&mut self, element: &T) -> bool {
        self.0.remove(element).is_some()
    }
}

impl<T> Default for VecSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: Ord> FromIterator<T> for VecSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(elements: I) -> Self {
        Self(elements.into_iter().map(|element| (element, ())).collect())
    }
}

impl<T: fmt::Debug> fmt::Debug for VecSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::rng::{RandomSource, RngKey, Seed, content_hash};

    fn shown(value: &(impl Hash + fmt::Debug)) -> (u64, String) {
        (content_hash(value), format!("{value:?} {value:#?}"))
    }

    #[test]
    fn it_behaves_hashes_and_prints_as_a_btree_does() {
        let mut rng = RngKey::new(Seed(1)).stream();
        let (mut map, mut tree_map, mut set, mut tree_set) =
            (VecMap::new(), BTreeMap::new(), VecSet::new(), BTreeSet::new());
        for step in 0..2_000_u64 {
            let key = rng.below(20) as u32;
            match rng.below(5) {
                0 => assert_eq!((map.remove(&key), set.remove(&key)), (tree_map.remove(&key), tree_set.remove(&key))),
                1 => assert_eq!(map.or_insert(key, step), tree_map.entry(key).or_insert(step)),
                2 => {
                    map.retain(|&own, _| own % 7 != key);
                    tree_map.retain(|&own, _| own % 7 != key);
                }
                _ => assert_eq!(
                    (map.insert(key, step), set.insert(key)),
                    (tree_map.insert(key, step), tree_set.insert(key))
                ),
            }
            assert_eq!((map.get(&key), set.contains(&key)), (tree_map.get(&key), tree_set.contains(&key)));
            assert!(map.before(&key).eq(tree_map.range(..key)) && map.starting_at(&key).eq(tree_map.range(key..)));
            assert_eq!([shown(&map), shown(&set)], [shown(&tree_map), shown(&tree_set)]);
        }
    }

    #[test]
    fn the_last_of_equal_keys_is_collected() {
        let entries = [(2, 'a'), (1, 'b'), (2, 'c')];
        assert_eq!(shown(&VecMap::from_iter(entries)), shown(&BTreeMap::from(entries)));
    }
}
