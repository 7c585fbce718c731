//! Reports of campaigns: findings and coverage; the kill matrix; shrunk scenarios.
//!
//! The module `builder` derives one `Report` from the results. The formats `text`, `page`, `junit` and `github` only
//! lay it out, and never see the results.

pub(crate) mod builder;
pub(crate) mod crashes;
pub(crate) mod disturbance;
mod entry;
pub(crate) mod github;
#[cfg(feature = "junit")]
pub(crate) mod junit;
pub mod kill_matrix;
mod kill_matrix_chart;
pub(crate) mod page;
mod report;
pub mod shrink;
#[cfg(all(test, feature = "junit"))]
mod tests;
pub(crate) mod text;

pub(crate) use report::{Report, ScenarioReport};
