//! What a copy has of a key. Copies that have heard the same are equal, in whatever order they heard it.

use std::collections::BTreeMap;

use super::bugs::Bug;
use super::config::RingConfig;
use crate::kv::Value;
use crate::primary_backup::CopyId;
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_model::process::{Shared, WallTime};

/// The number of a write: the copy that took it, and how many it had taken of this key.
pub type Dot = (CopyId, u64);

/// A value that was written.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version {
    /// What the clock of the node showed that took the write. The client's operation decides between equal times.
    pub at: (WallTime, OpId),
    /// The number of the write, if versions are compared by vectors.
    pub dot: Dot,
    /// The value.
    pub value: Value,
}

/// What a copy has of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The values that no write has replaced, in order. By clock, there is at most one.
    pub versions: Vec<Version>,
    /// For each copy, the number of its writes that are known, even if others have replaced them. A copy that has
    /// removed keys has a new name from then on, so the number of names grows with the changes of members.
    pub seen: BTreeMap<CopyId, u64>,
    /// The last write that is known from each client.
    pub done: BTreeMap<ClientId, u64>,
    /// For each copy, the sums that it has added and subtracted.
    pub counts: BTreeMap<CopyId, [u64; 2]>,
}

/// Raises the numbers of a vector to those of another.
fn raise<K: Copy + Ord>(own: &mut BTreeMap<K, u64>, other: &BTreeMap<K, u64>) {
    if own.is_empty() {
        return own.clone_from(other);
    }
    for (&of, &number) in other {
        let own = own.entry(of).or_default();
        *own = number.max(*own);
    }
}

/// Whether `own` has each key of `other`, with a value that is `at_least` as high.
fn covers<K: Ord, V>(own: &BTreeMap<K, V>, other: &BTreeMap<K, V>, at_least: impl Fn(&V, &V) -> bool) -> bool {
    let mut own = own.iter();
    other.iter().all(|(key, theirs)| own.find(|(own, _)| *own == key).is_some_and(|(_, own)| at_least(own, theirs)))
}

impl Entry {
    /// The entry with this single value, written at this time.
    pub(super) fn stamped(at: (WallTime, OpId), value: Value) -> Self {
        Self { versions: vec![Version { at, dot: Dot::default(), value }], ..Self::default() }
    }

    /// The entry of a key that has a value from the start.
    pub(super) fn first(is_by_clock: bool) -> Self {
        let first = Self::stamped((WallTime(i64::MIN), OpId { client: ClientId(0), n: 0 }), "0".into());
        if is_by_clock {
            return first;
        }
        let dot = (CopyId::default(), 1);
        let versions = first.versions.into_iter().map(|version| Version { dot, ..version }).collect();
        Self { versions, seen: [dot].into(), ..Self::default() }
    }

    fn has_seen(&self, (writer, number): Dot) -> bool {
        self.seen.get(&writer).is_some_and(|&seen| number <= seen)
    }

    /// Whether this is the client's next write of the key. A client asks several nodes if it has to, and the network
    /// can repeat a request, so some writes arrive late: they could replace newer ones, or count twice.
    fn is_next(&mut self, by: OpId) -> bool {
        let is_next = self.done.get(&by.client).is_none_or(|&last| last < by.n);
        if is_next {
            self.done.insert(by.client, by.n);
        }
        is_next
    }

    /// Adds to a copy's sums.
    pub(super) fn add(&mut self, copy: CopyId, by: OpId, amount: i64) {
        if self.is_next(by) {
            let sum = &mut self.counts.entry(copy).or_default()[usize::from(amount < 0)];
            *sum = sum.saturating_add(amount.unsigned_abs());
        }
    }

    /// Replaces all values that were read. Those that the reader had not seen stay.
    /// The write gets a number above `floor`.
    pub(super) fn overwrite(&mut self, read: &Self, (copy, floor): Dot, at: (WallTime, OpId), value: Value) {
        if self.is_next(at.1) {
            self.versions.retain(|version| !read.has_seen(version.dot));
            let number = self.seen.entry(copy).or_default();
            *number = floor.max(*number) + 1;
            self.versions.push(Version { at, dot: (copy, *number), value });
            self.versions.sort_unstable();
        }
    }

    /// Takes over what another copy has. By clock, the last write wins. By vectors, a value stays unless the other copy
    /// has seen it and does not have it any more (Preguiça and others, "Dotted version vectors", 2010). Each copy alone
    /// changes its own count, so the larger one is the later one (Shapiro and others, "Conflict-free replicated data
    /// types", 2011).
    pub(super) fn merge(&mut self, other: &Self, config: &RingConfig) {
        if config.is_by_clock() {
            self.versions.extend(other.versions.iter().cloned());
            self.versions.sort_unstable();
            self.versions.drain(..self.versions.len().saturating_sub(1));
        } else {
            let is_new = |version: &&Version| !self.has_seen(version.dot);
            let new: Vec<Version> = other.versions.iter().filter(is_new).cloned().collect();
            self.versions.retain(|version| !other.has_seen(version.dot) || other.versions.contains(version));
            self.versions.extend(new);
            self.versions.sort_unstable();
        }
        raise(&mut self.seen, &other.seen);
        raise(&mut self.done, &other.done);
        for (&copy, sums) in &other.counts {
            let own = self.counts.entry(copy).or_default();
            for (own, &sum) in own.iter_mut().zip(sums) {
                let adds = config.injected_bug.is(Bug::AddingMerge) && *own != sum;
                *own = if adds { own.saturating_add(sum) } else { (*own).max(sum) };
            }
        }
    }

    /// As [`merge`](Self::merge). Mostly the result is the other entry, and nothing needs to be copied.
    pub(super) fn merged(own: &Shared<Self>, other: &Shared<Self>, config: &RingConfig) -> Shared<Self> {
        if own == other || other.replaces(own, config) {
            return other.clone();
        }
        let mut merged = (**own).clone();
        merged.merge(other, config);
        merged.into()
    }

    /// Whether it is sure that an older entry becomes this one if it is merged with it.
    fn replaces(&self, older: &Self, config: &RingConfig) -> bool {
        let has_values = if config.is_by_clock() {
            self.versions.last() >= older.versions.last()
        } else {
            older.versions.iter().all(|version| self.has_seen(version.dot))
                && self.versions.iter().all(|version| older.has_seen(version.dot) == older.versions.contains(version))
        };
        has_values
            && !config.injected_bug.is(Bug::AddingMerge)
            && covers(&self.seen, &older.seen, u64::ge)
            && covers(&self.done, &older.done, u64::ge)
            && covers(&self.counts, &older.counts, |own, theirs| own[0] >= theirs[0] && own[1] >= theirs[1])
    }

    /// What was added, less what was subtracted.
    #[must_use]
    pub fn count(&self) -> i64 {
        let sum = |side: usize| self.counts.values().fold(0, |sum: u64, sums| sum.saturating_add(sums[side]));
        i64::try_from(sum(0)).unwrap_or(i64::MAX).saturating_sub_unsigned(sum(1))
    }

    /// The number that is written as its value; 0 if there is none.
    #[must_use]
    pub fn number(&self) -> i64 {
        self.versions.last().and_then(|version| version.value.text().parse().ok()).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ring::config::{RingParams, Versions};
    use seedstorm_base::ids::NodeId;
    use seedstorm_base::rng::{RandomSource, RngKey, Seed};
    use seedstorm_model::process::ClusterLayout;
    use seedstorm_model::protocol::Setup;

    /// Merges entries in this order.
    fn merged(entries: &[Entry], order: [usize; 3], config: &RingConfig) -> Entry {
        let mut all = Entry::default();
        order.into_iter().for_each(|n| all.merge(&entries[n], config));
        all
    }

    #[test]
    fn sharing_an_entry_gives_what_merging_does_by_clock_too() {
        let layout = ClusterLayout::new(&[("monitor", 1, 0), ("member", 3, 0)]);
        let params = RingParams { versions: Versions::Clock, ..RingParams::default() };
        let entry = |n: u64| Entry {
            counts: [(CopyId::default(), [n % 2, n % 3])].into(),
            ..Entry::stamped((WallTime(0), OpId { client: ClientId(0), n: n / 6 }), "v".into())
        };
        let entries: Vec<Shared<Entry>> = (0..18).map(entry).chain([Entry::default()]).map(Shared::from).collect();
        for bug in [None, Some("adding-merge")] {
            let config = RingConfig::new(&Setup { params: &params, bug, layout: &layout }).unwrap();
            assert_eq!(config.injected_bug.is(Bug::AddingMerge), bug.is_some());
            for (own, other) in entries.iter().flat_map(|own| entries.iter().map(move |other| (own, other))) {
                let mut plain = (**own).clone();
                plain.merge(other, &config);
                assert_eq!(*Entry::merged(own, other, &config), plain);
            }
        }
    }

    #[test]
    fn copies_that_hear_the_same_in_any_order_are_equal() {
        let layout = ClusterLayout::new(&[("monitor", 1, 0), ("member", 3, 0)]);
        let config = RingConfig::new(&Setup { params: &RingParams::default(), bug: None, layout: &layout }).unwrap();
        let mut rng = RngKey::new(Seed(7)).stream();
        let copy = |n: u64| CopyId { server: NodeId(n as u32), disk: 1 };
        for _ in 0..10_000 {
            let mut copies = vec![Entry::default(); 3];
            for step in 1..=rng.below(12) {
                let [one, other] = [(); 2].map(|()| rng.below(3));
                let heard = copies[other as usize].clone();
                let own = &mut copies[one as usize];
                match rng.below(3) {
                    0 => {
                        let shared = Entry::merged(&own.clone().into(), &heard.clone().into(), &config);
                        own.merge(&heard, &config);
                        assert_eq!(*shared, *own);
                    }
                    1 => own.counts.entry(copy(one)).or_default()[rng.below(2) as usize] += 1,
                    _ => {
                        let read = own.clone();
                        own.overwrite(
                            &read,
                            (copy(one), 0),
                            (WallTime(0), OpId { client: ClientId(one as u32), n: step }),
                            "v".into(),
                        );
                    }
                }
            }
            let all = merged(&copies, [0, 1, 2], &config);
            for order in [[1, 2, 0], [2, 1, 0], [0, 2, 1]] {
                assert_eq!(merged(&copies, order, &config), all, "{copies:?}");
            }
            let mut again = all.clone();
            again.merge(&all, &config);
            assert_eq!(again, all);
        }
    }
}
