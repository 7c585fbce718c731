//! Checks what a test needs from the machine, such as an installed server. `require.sh` does the same for scripts.
//!
//! With `SEEDSTORM_TEST_STRICT=1`, which `.ci/run` sets, a missing requirement fails the test unless `optional.txt`
//! lists it. Other crates have a symbolic link to this directory, so that their packages contain a copy.

use std::io::Write;
use std::path::Path;

/// Returns whether a program is on the `PATH`, or, if the name has a slash, whether that file or directory exists.
#[must_use]
#[track_caller]
pub(crate) fn require(name: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_present = if name.contains('/') {
        Path::new(name).exists()
    } else {
        std::env::split_paths(&path).any(|directory| directory.join(name).is_file())
    };
    require_that(name, is_present)
}

/// Returns `is_met`, for a requirement that is not a file. Never derive it from seedstorm's output: a bug in seedstorm
/// would then turn the test off.
#[must_use]
#[track_caller]
pub(crate) fn require_that(name: &str, is_met: bool) -> bool {
    if !is_met {
        let is_strict = std::env::var_os("SEEDSTORM_TEST_STRICT").is_some_and(|value| value == "1");
        assert!(!is_strict || is_optional(name), "this test needs {name}, and SEEDSTORM_TEST_STRICT is 1");
        let line = format!("skipped: {} needs {name}\n", std::thread::current().name().unwrap_or("a test"));
        // The test harness hides what a passing test prints with `eprintln!`, but not what it writes to the stream.
        std::io::stderr().write_all(line.as_bytes()).unwrap();
    }
    is_met
}

fn is_optional(name: &str) -> bool {
    let mut entries = include_str!("optional.txt").lines().filter_map(|line| line.split_once(": "));
    entries.any(|(optional, _)| Path::new(name).ends_with(optional))
}
