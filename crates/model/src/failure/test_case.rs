//! Finds out from the output of a failed test which assertion or error has ended it.

use serde::{Deserialize, Serialize};

/// The assertion or error that has made a test fail.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TestCase {
    message: String,
}

impl TestCase {
    /// Finds the failure in the end of a test command's output. Returns `None` if the output has no text.
    #[must_use]
    pub fn in_output(output: &str) -> Option<Self> {
        let line = output.lines().rfind(|line| !line.trim().is_empty())?;
        Some(Self { message: line.replace(|char: char| char.is_ascii_digit(), "") })
    }
}
