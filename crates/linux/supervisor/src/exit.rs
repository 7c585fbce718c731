//! How a process has ended.

pub use seedstorm_model::failure::{Exit, signal_number};
