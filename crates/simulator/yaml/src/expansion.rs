//! Limits how much data a small input can expand to.

use std::cell::Cell;

/// The most bytes that aliases, variables, `extends`, `include` and `env_file` together may expand to.
const EXPANDED_BYTES_MAX: usize = 64 << 20;
/// The message for input that exceeds that limit.
pub const TOO_LARGE: &str =
    "the input takes more than 64 MiB once aliases, variables and other files are expanded; repeat less of it";

/// The number of bytes that have been produced.
#[derive(Default)]
pub struct Expansion(Cell<usize>);

impl Expansion {
    /// Counts `bytes` against the limit. Call it before allocating them.
    pub fn charge(&self, bytes: usize) -> Result<(), String> {
        self.0.set(self.0.get().saturating_add(bytes));
        if self.is_exhausted() { Err(TOO_LARGE.to_owned()) } else { Ok(()) }
    }

    /// Whether the limit has been exceeded.
    pub fn is_exhausted(&self) -> bool {
        self.0.get() > EXPANDED_BYTES_MAX
    }
}
