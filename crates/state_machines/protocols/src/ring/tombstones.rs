//! Deletions. A deletion is a write of a *tombstone*, which replaces values like any other write. Reads show it
//! only beside a value that it has not replaced.
//!
//! A copy that removes a tombstone knows nothing of the key any more, so it takes the old value from a copy that
//! has missed the deletion (Demers and others, "Epidemic algorithms for replicated database maintenance", 1987, section
//! 2: death certificates).

use super::entry::{Entry, Version};
use super::member::Member;
use super::message::{Entries, Fact, Timer, Write};

use super::{Ring, Tombstones};
use crate::kv::Value;

use seedstorm_model::process::Io;

/// The value of a tombstone. No client can write it.
pub(super) fn tombstone() -> Value {
    "".into()
}

pub(super) fn is_tombstone(value: &Value) -> bool {
    value.text().is_empty()
}

impl Version {
    /// Whether it stands for a deletion.
    #[must_use]
    pub fn is_tombstone(&self) -> bool {
        is_tombstone(&self.value)
    }
}

/// Whether an entry has nothing but tombstones that are old enough to go.
pub(super) fn has_expired(entry: &Entry, io: &Io<'_, Ring>) -> bool {
    let is_old = |version: &Version| match io.config().params.tombstones {
        Tombstones::Forever => false,
        Tombstones::For(lasts) => i128::from(io.wall().0) - i128::from(version.at.0.0) >= i128::from(lasts.0),
        Tombstones::None => true,
    };
    let is_empty = entry.counts.is_empty() && !entry.versions.is_empty();
    is_empty && entry.versions.iter().all(|version| version.is_tombstone() && is_old(version))
}

impl Member {
    /// Removes the tombstones that have expired. It looks again after a twentieth of their lifetime.
    pub(super) fn collect_tombstones(&mut self, io: &mut Io<'_, Ring>) {
        let Tombstones::For(lasts) = io.config().params.tombstones else { return };
        io.arm(Timer::Collect, seedstorm_base::time::Span(lasts.0 / 20).max(io.config().params.timeout));
        let expired = self
            .entries
            .iter()
            .filter(|(_, entry)| has_expired(entry, io))
            .map(|(&place, entry)| (place, entry.clone()));
        self.purge(expired.collect(), io);
    }

    /// Forgets keys whose tombstones have expired. Other copies may remember how many writes of them it has numbered,
    /// so it numbers all later writes from there on.
    pub(super) fn purge(&mut self, expired: Entries, io: &mut Io<'_, Ring>) {
        if expired.is_empty() {
            return;
        }
        let places = expired.iter().map(|&(place, _)| place).collect();
        for (place, entry) in expired {
            self.entries.remove(&place);
            self.numbered = self.numbered.max(entry.seen.get(&self.name).copied().unwrap_or(0));
            io.fact(Fact::Purged { place, entry });
        }
        io.persist(Write::Purge(places, self.numbered));
    }
}
