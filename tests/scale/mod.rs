//! The size of tests: how many seeds, inputs or scenarios they run.
//!
//! `SEEDSTORM_TEST_SCALE` is a percentage of the full size. A test makes the same assertions at every scale.

const VARIABLE: &str = "SEEDSTORM_TEST_SCALE";

/// The scale if the variable is not set, and the smallest that tests are written for.
const SMALLEST: u64 = 25;

fn percent() -> u64 {
    let Ok(text) = std::env::var(VARIABLE) else { return SMALLEST };
    let percent = text.parse().ok().filter(|&percent| percent >= SMALLEST);
    percent
        .unwrap_or_else(|| panic!("{VARIABLE} is {text:?}; expected a percentage of at least {SMALLEST}, such as 100"))
}

/// The share of `full` that a test runs, rounded up.
pub(crate) fn scaled(full: u64) -> u64 {
    (full * percent()).div_ceil(100)
}

/// The share of these items that a test runs, spread evenly. It has the first item.
pub(crate) fn sample<T>(items: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    (0..).zip(items).filter(|&(n, _)| scaled(n + 1) > scaled(n)).map(|(_, item)| item)
}
