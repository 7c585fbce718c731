//! Tells the user what takes long.

use std::sync::OnceLock;

static LISTENER: OnceLock<fn(&str)> = OnceLock::new();

/// Sets the function that gets a line for each step of a pull or a build. The first call counts.
pub fn on_progress(listener: fn(&str)) {
    let _ = LISTENER.set(listener);
}

pub(crate) fn report(line: &str) {
    LISTENER.get().into_iter().for_each(|listener| listener(line));
}

/// A number of bytes, such as "38 MB".
pub(crate) fn megabytes(bytes: u64) -> String {
    format!("{} MB", bytes.div_ceil(1_000_000))
}
