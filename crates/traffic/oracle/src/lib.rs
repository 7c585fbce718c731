//! Judges ordinary tests when one call between services is broken. An error is allowed; a false success is not.

pub mod attempts;
pub mod comparison;
pub mod controls;
pub mod experiment;
mod harmless;
pub mod history;
mod lanes;
mod names;
mod pairs;
pub mod parts;
mod points;
pub mod record;
pub mod reference;
pub mod results;
mod rows;
pub mod rules;
pub mod script;
mod senders;
mod serial;
pub mod stepper;
pub mod stored;
pub mod success;
mod tables;
#[cfg(test)]
mod tests;
pub mod withheld;
mod write_routes;
