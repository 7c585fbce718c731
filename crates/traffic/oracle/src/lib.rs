//! Judges ordinary tests when one call between services is broken. An error is allowed; a false success is not.

pub mod attempts;
pub mod comparison;
pub mod controls;
pub mod experiment;
pub mod history;
pub mod label;
mod names;
pub mod parts;
mod points;
pub mod record;
pub mod reference;
pub mod results;
mod rows;
pub mod rules;
pub mod script;
pub mod stepper;
pub mod stored;
mod tables;
#[cfg(test)]
mod tests;
