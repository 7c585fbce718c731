//! Texts that live as long as the program, one copy of each. Names that are constants in one process are read by
//! another one as such texts. There are only as many as the program has names.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// Returns the copy of this text that lives as long as the program.
pub fn intern(text: &str) -> &'static str {
    static KNOWN: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(found) = known.get(text) {
        return found;
    }
    let text: &'static str = text.to_owned().leak();
    known.insert(text);
    text
}
