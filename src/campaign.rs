//! Runs many seeds of many scenarios on all cores, as `gate` does. [`check`] does so in a test.

#[doc(inline)]
pub use seedstorm_campaign::campaign::*;
#[doc(inline)]
pub use seedstorm_cli::check::{Check, check};
#[doc(inline)]
pub use seedstorm_cli::kill;
