//! Takes built-in protocols and Compose files through the real binary, from the input to the verdict.
//!
//! Plain `cargo test` runs these tests in a debug build, so their runs are few and short. They need only Rust and its
//! linker. They assert on exit codes, JSON and the output of their own programs, and not on seedstorm's wording.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod programs;
mod project;
mod protocols;

/// Shows on other platforms that the tests of Compose files did not run.
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
#[test]
fn programs() {
    #[expect(dead_code, reason = "no file is required")]
    #[path = "../require/mod.rs"]
    mod require;
    assert!(!require::require_that("x86-64 Linux", false));
}
