//! The environment in which Compose files are read. A sweep adds variables to it, without changing the process.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

/// Values by the names of their variables.
pub(crate) type Variables = BTreeMap<String, String>;

/// The variables that stand for secrets of the command line.
static GIVEN: Mutex<Variables> = Mutex::new(Variables::new());

thread_local! {
    static ADDED: RefCell<Variables> = const { RefCell::new(Variables::new()) };
    static USED: RefCell<BTreeSet<String>> = const { RefCell::new(BTreeSet::new()) };
}

pub(crate) fn environment() -> Variables {
    let own = std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let given = GIVEN.lock().unwrap_or_else(PoisonError::into_inner).clone();
    own.chain(given).chain(ADDED.with_borrow(Variables::clone)).collect()
}

/// Adds variables for all scenarios that this process loads from now on. Other processes do not inherit them.
pub(crate) fn give(variables: Variables) {
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).extend(variables);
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
