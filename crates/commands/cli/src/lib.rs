//! The general commands of seedstorm, and their reports. The hidden modules are for the crates above this one.
//!
//! Release builds do not optimise this crate, which keeps them short. Code whose speed matters belongs in
//! `seedstorm-campaign`, behind a function without type parameters.

pub mod check;
pub mod cli;
#[doc(hidden)]
pub mod commands;
#[doc(hidden)]
pub mod extension;
pub mod kill;
#[doc(hidden)]
pub mod options;
#[doc(hidden)]
pub mod pipeline;
#[doc(hidden)]
pub mod report;
#[doc(hidden)]
pub mod settings;
#[doc(hidden)]
pub mod sweep;
#[doc(hidden)]
pub mod terminal;
