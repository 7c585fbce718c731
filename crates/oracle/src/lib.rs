//! Judges ordinary tests when one call between services is broken. An error is allowed; a false success is not.

pub mod results;
