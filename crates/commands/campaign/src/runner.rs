//! The kernel's runners, with an error message that knows whether the built-in protocols were left out.

pub use seedstorm_kernel::runner::*;
use seedstorm_kernel::scenario::{Document, ScenarioError};

/// What the error of an unknown protocol adds if this program was built without the built-in ones.
pub const MISSING_PROTOCOLS: &str =
    if cfg!(feature = "protocols") { "" } else { "; the built-in protocols need seedstorm's feature \"protocols\"" };

/// Checks a whole scenario file, and returns its protocol.
///
/// # Errors
/// The file is invalid.
pub fn runner_for<'e>(runners: &[&'e dyn Runner], document: &Document) -> Result<&'e dyn Runner, ScenarioError> {
    seedstorm_kernel::runner::runner_for(runners, document).map_err(|mut error| {
        if error.path == "protocol" && absent_engine(runners, document).is_none() {
            error.message.push_str(MISSING_PROTOCOLS);
        }
        error
    })
}
