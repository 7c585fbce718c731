//! Counts facts and messages by kind.

use std::mem::{Discriminant, discriminant};

use seedstorm_base::ids::NodeId;

/// Counts values of one type by kind.
#[derive(Clone, Debug)]
pub(crate) struct Kinds<T> {
    /// What identifies each kind in `counts`.
    tags: Vec<(Discriminant<T>, u32)>,
    pub(crate) counts: KindCounts,
}

/// The count of each kind, in the order in which the kinds first occurred.
#[derive(Clone, Debug, Default)]
pub(crate) struct KindCounts(Vec<Kind>);

#[derive(Clone, Debug)]
struct Kind {
    name: String,
    count: u64,
    last: NodeId,
}

impl<T> Default for Kinds<T> {
    fn default() -> Self {
        Self { tags: Vec::new(), counts: KindCounts::default() }
    }
}

impl<T> Kinds<T> {
    /// Counts a value that came from `node`. Returns the index of its kind. `kind` distinguishes values of one variant.
    /// `name` is called for the first value of each kind.
    #[inline]
    pub(crate) fn count(&mut self, value: &T, kind: u32, node: NodeId, name: impl FnOnce() -> String) -> usize {
        let tag = (discriminant(value), kind);
        let place = match self.tags.iter().position(|&known| known == tag) {
            Some(place) => place,
            None => self.add(name(), tag, node),
        };
        let kind = &mut self.counts.0[place];
        (kind.count, kind.last) = (kind.count + 1, node);
        place
    }

    #[cold]
    fn add(&mut self, name: String, tag: (Discriminant<T>, u32), last: NodeId) -> usize {
        self.tags.push(tag);
        self.counts.0.push(Kind { name, count: 0, last });
        self.tags.len() - 1
    }
}

impl KindCounts {
    #[inline]
    pub(crate) fn name(&self, place: usize) -> (&str, u64) {
        (&self.0[place].name, self.0[place].count)
    }

    /// How many values of this kind were counted.
    pub(crate) fn count_of(&self, name: &str) -> u64 {
        self.find(name).map_or(0, |kind| kind.count)
    }

    /// The node that the last value of this kind came from.
    pub(crate) fn last(&self, name: &str) -> Option<NodeId> {
        self.find(name).map(|kind| kind.last)
    }

    fn find(&self, name: &str) -> Option<&Kind> {
        self.0.iter().find(|kind| kind.name == name)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (&str, u64)> {
        self.0.iter().map(|kind| (kind.name.as_str(), kind.count))
    }

    /// Each kind with its count, sorted by name.
    pub(crate) fn sorted(&self) -> Vec<(String, u64)> {
        let mut all: Vec<(String, u64)> = self.all().map(|(name, count)| (name.to_owned(), count)).collect();
        all.sort();
        all
    }
}
