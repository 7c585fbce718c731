//! Tells the user what takes long, and what may be unexpected.

use std::sync::OnceLock;

static LISTENER: OnceLock<fn(&str)> = OnceLock::new();
static WARNING_LISTENER: OnceLock<fn(&str)> = OnceLock::new();

/// Sets the function that gets a line for each step of a pull or a build. The first call counts.
pub fn on_progress(listener: fn(&str)) {
    let _ = LISTENER.set(listener);
}

/// Sets the function that gets each warning. The first call counts.
pub fn on_warning(listener: fn(&str)) {
    let _ = WARNING_LISTENER.set(listener);
}

pub(crate) fn report(line: &str) {
    LISTENER.get().into_iter().for_each(|listener| listener(line));
}

/// Reports something that may give another image than the user expects.
pub(crate) fn warn(text: &str) {
    if let Some(listener) = WARNING_LISTENER.get() {
        listener(text);
    }
}

/// A number of bytes, such as "38 MB".
pub(crate) fn megabytes(bytes: u64) -> String {
    format!("{} MB", bytes.div_ceil(1_000_000))
}
