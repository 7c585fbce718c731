//! Collects the reasons why snapshots were not taken or restored, which `gate` prints.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

static SLOWDOWNS: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

pub(crate) fn note_slowdown(what: &str, why: &str) {
    let note = format!("{what}, which is slower: {why}");
    SLOWDOWNS.lock().unwrap_or_else(PoisonError::into_inner).insert(note);
}

pub(crate) fn take_slowdowns() -> Vec<String> {
    std::mem::take(&mut *SLOWDOWNS.lock().unwrap_or_else(PoisonError::into_inner)).into_iter().collect()
}
