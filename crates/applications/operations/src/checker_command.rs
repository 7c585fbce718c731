//! The command of a checker, its limits, and its output.

use std::time::Duration;

/// The command of a checker.
#[derive(Clone, Debug)]
pub struct CheckerCommand {
    /// The name or the path of its program.
    pub program: String,
    /// Its arguments.
    pub args: Vec<String>,
}

/// What a checker has done.
#[derive(Debug)]
pub struct CheckerOutput {
    /// How it ended, such as `exited with code 1`.
    pub exit: String,
    /// Its standard output.
    pub stdout: String,
    /// The end of its standard error.
    pub stderr: String,
}

/// Runs a checker in a simulated machine, with this standard input. The error says why it did not end by itself.
pub type Confinement = fn(&CheckerCommand, &str) -> Result<CheckerOutput, String>;

impl CheckerCommand {
    /// How long a checker may take.
    const TIMEOUT: Duration = Duration::from_secs(60);

    /// How many bytes it may print.
    pub(crate) const MOST_PRINTED: u64 = 16 << 20;

    /// Checks that a checker may go on after it has run for this long and has printed this many bytes.
    ///
    /// # Errors
    /// It has passed a limit, or its run is cancelled.
    pub fn check_limits(took: Duration, printed: u64) -> Result<(), String> {
        if seedstorm_kernel::activity::is_cancelled() {
            Err("it was interrupted".to_owned())
        } else if took > Self::TIMEOUT {
            Err(format!("it has not ended within {} seconds", Self::TIMEOUT.as_secs()))
        } else if printed > Self::MOST_PRINTED {
            Err(format!("it prints more than {} MiB", Self::MOST_PRINTED >> 20))
        } else {
            Ok(())
        }
    }
}
