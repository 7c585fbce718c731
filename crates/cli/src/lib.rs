//! The command line of seedstorm, and its reports.
//!
//! Release builds do not optimise this crate, which keeps them short. Work that is done for each seed, event or trace
//! record belongs in `seedstorm-campaign`, behind a function without type parameters.

pub mod check;
pub mod cli;
pub mod kill;
pub mod report;
pub mod sweep;
