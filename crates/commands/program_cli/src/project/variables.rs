//! The environment in which Compose files are read. A sweep adds variables to it, without changing the process.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

/// Values by the names of their variables.
pub(crate) type Variables = BTreeMap<String, String>;

thread_local! {
    static ADDED: RefCell<Variables> = const { RefCell::new(Variables::new()) };
    static USED: RefCell<BTreeSet<String>> = const { RefCell::new(BTreeSet::new()) };
}

pub(super) fn environment() -> Variables {
    let own = std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    own.chain(ADDED.with_borrow(Variables::clone)).collect()
}

pub(super) fn note_used(names: &BTreeSet<String>) {
    USED.set(names.clone());
}

/// Calls `load` with further variables in the environment. Also returns the names of all that its project uses.
pub(crate) fn with_added<T>(variables: &Variables, load: impl FnOnce() -> T) -> (T, BTreeSet<String>) {
    USED.take();
    let before = ADDED.replace(variables.clone());
    let loaded = load();
    ADDED.set(before);
    (loaded, USED.take())
}
