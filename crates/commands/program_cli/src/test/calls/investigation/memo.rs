//! What one check of an attempt leaves for the next.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use seedstorm_model::fault::FaultEntry;
use seedstorm_oracle::results::AttemptEnd;

use crate::test::calls::runs::{Finished, locked};
use crate::test::calls::tuning::MOST_KEPT;
use crate::test::calls::work::Check;

#[derive(Default)]
pub(super) struct Memo {
    /// The worst result that the rules have given.
    pub(super) end: Option<AttemptEnd>,
    /// Whether the check of recovery is made at once.
    pub(super) is_urgent: bool,
    /// The branches that have been made, with their faults.
    pub(super) runs: Vec<(FaultEntry, Arc<Finished>)>,
}

/// The memos of the postponed attempts, by their ids.
#[derive(Default)]
pub(crate) struct Memos(Mutex<BTreeMap<u64, Memo>>);

impl Memos {
    pub(crate) fn clear(&self) {
        locked(&self.0).clear();
    }

    pub(super) fn take(&self, id: u64) -> Memo {
        locked(&self.0).remove(&id).unwrap_or_default()
    }

    /// Keeps a memo if the next check needs it. The last pass begins anew.
    pub(super) fn keep(&self, id: u64, mut memo: Memo, next: Option<Check>) {
        let mut memos = locked(&self.0);
        if memos.len() >= MOST_KEPT && next != Some(Check::Confirm) {
            memo.runs.clear();
        }
        if matches!(next, Some(Check::Confirm | Check::Repeat | Check::Recover)) {
            memos.insert(id, memo);
        }
    }
}
