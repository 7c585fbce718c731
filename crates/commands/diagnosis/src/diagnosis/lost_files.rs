//! Finds the file whose loss in a power failure has caused a failure, by runs that each spare one file.

use std::cmp::Reverse;

use seedstorm_account::Account;
use seedstorm_account::difference::FaultStory;
use seedstorm_kernel::capture::SparedFile;
use seedstorm_model::process::capture::Survival;

use super::confirmation::Verdict;

/// How many files are tried.
const MOST_TRIED: usize = 8;

/// A file or a directory that these faults have damaged, and with which intact the run passes.
pub(super) fn decisive(
    failing: &Account,
    faults: &[FaultStory],
    run_sparing: &dyn Fn(&SparedFile) -> Verdict,
) -> Option<SparedFile> {
    let impacts = faults.iter().filter_map(|fault| failing.entries[fault.index].impact.as_ref());
    let mut damaged = Vec::new();
    for (node, changes) in impacts.flat_map(|impact| &impact.unsynced) {
        let unsynced = changes.iter().filter(|it| !it.was_syncing && !it.sync.is_empty());
        damaged.extend(unsynced.filter(|it| it.survival != Survival::Kept).map(|it| (*node, it)));
    }
    // A torn write is the likeliest cause.
    damaged.sort_by_key(|(_, change)| Reverse(change.survival == Survival::Torn));
    let mut files = Vec::new();
    for (node, change) in damaged {
        let file = SparedFile { node, path: change.path.clone() };
        if files.len() < MOST_TRIED && !files.contains(&file) {
            files.push(file);
        }
    }
    files.into_iter().find(|file| run_sparing(file) == Verdict::Passes)
}

/// Marks the changes of a file as decisive.
pub(super) fn mark(failing: &mut Account, file: &SparedFile) {
    let impacts = failing.entries.iter_mut().filter_map(|entry| entry.impact.as_mut());
    for (node, changes) in impacts.flat_map(|impact| &mut impact.unsynced) {
        for change in changes {
            change.is_decisive = *node == file.node && change.path == file.path;
        }
    }
}
