//! Whether this process runs the tests of a crate that calls `seedstorm::check`, instead of a command.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

/// The environment variable with a command for a test to run.
pub(crate) const VARIABLE: &str = "SEEDSTORM";

/// Whether this process runs tests.
static IS_TEST: AtomicBool = AtomicBool::new(false);

/// Notes that this process runs tests.
pub(crate) fn mark() {
    IS_TEST.store(true, Ordering::Relaxed);
}

pub fn is_test() -> bool {
    IS_TEST.load(Ordering::Relaxed)
}

/// The name of the test that runs on this thread, if this process runs tests.
pub(crate) fn running_test() -> Option<String> {
    thread::current().name().filter(|&name| is_test() && name != "main").map(str::to_owned)
}
