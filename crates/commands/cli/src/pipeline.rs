//! The stages of a campaign, from its first run to the files of its findings. `stages` has their order.
//!
//! Nothing here reads options or prints. The stages get plain values, and report events to a listener.

mod broken_calls;
pub(crate) mod budget;
pub(crate) mod campaign;
pub(crate) mod case;
#[cfg(test)]
mod fake;
mod file_systems;
pub(crate) mod files;
mod follow_up;
mod history_file;
mod missing_variables;
mod races;
mod recheck;
pub(crate) mod recording;
mod reduction;
pub(crate) mod reproducer_file;
pub(crate) mod run_page;
pub(crate) mod run_request;
pub(crate) mod saved_report;
mod seeds;
pub(crate) mod stages;
mod trial;
