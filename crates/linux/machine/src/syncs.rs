//! Syncs that wait for the disk, in the order of their writes.

use std::collections::VecDeque;

use libc::{EIO, ENOSPC, c_int};
use seedstorm_model::process::{DiskError, WriteId};

/// After which time a process is started again that has ended because of a bad disk, as service managers do it.
pub const RESTARTS_AFTER: u64 = 1_000_000_000;

/// For how long after an error of the disk a process may end because of it. A later sync that works does not
/// shorten this, since many programs sync their files once more as they shut down.
const EXCUSES_FOR: u64 = 5_000_000_000;

/// The syncs of a machine. Each has a `T` that learns the result.
#[derive(Clone, Debug)]
pub struct Syncs<T> {
    waiting: VecDeque<(WriteId, T)>,
    /// When the disk has failed last.
    failed_at: Option<u64>,
}

impl<T> Default for Syncs<T> {
    fn default() -> Self {
        Self { waiting: VecDeque::new(), failed_at: None }
    }
}

impl<T> Syncs<T> {
    /// Adds a sync, which is finished with this write.
    pub fn add(&mut self, write: WriteId, sync: T) {
        self.waiting.push_back((write, sync));
    }

    /// The disk has finished all writes up to this one. Returns the syncs among them.
    pub fn finish(&mut self, upto: WriteId) -> Vec<T> {
        let count = self.waiting.partition_point(|(write, _)| *write <= upto);
        self.waiting.drain(..count).map(|(_, sync)| sync).collect()
    }

    /// A fault has given a program an error, or has killed a process.
    pub fn refuse(&mut self, now: u64) {
        self.failed_at = Some(now);
    }

    /// Whether a process that ends now may do so because of a fault.
    #[must_use]
    pub fn excuses(&self, now: u64) -> bool {
        self.failed_at.is_some_and(|at| now <= at + EXCUSES_FOR)
    }

    /// A write has failed. Returns its sync, and the error as a number of `errno`.
    pub fn fail(&mut self, failed: WriteId, error: DiskError, now: u64) -> Option<(T, c_int)> {
        self.refuse(now);
        let at = self.waiting.iter().position(|(write, _)| *write == failed)?;
        let (_, sync) = self.waiting.remove(at)?;
        Some((sync, if error == DiskError::Full { ENOSPC } else { EIO }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_sync_does_not_end_the_excuse() {
        let mut syncs = Syncs::default();
        assert!(!syncs.excuses(0));
        syncs.add(WriteId(1), ());
        syncs.fail(WriteId(1), DiskError::Bad, 0);
        syncs.add(WriteId(2), ());
        assert_eq!(syncs.finish(WriteId(2)).len(), 1);
        assert!(syncs.excuses(EXCUSES_FOR) && !syncs.excuses(EXCUSES_FOR + 1));
        syncs.refuse(9);
        assert!(syncs.excuses(9 + EXCUSES_FOR));
    }
}
