//! Reports of campaigns: findings and coverage; the kill matrix; shrunk scenarios.
//!
//! The module `builder` derives one `Report` from the results. The formats `text`, `page`, `junit` and `github` only
//! lay it out, and never see the results.

pub mod builder;
pub mod entry;
pub mod github;
#[cfg(feature = "junit")]
pub mod junit;
pub mod kill_matrix;
mod kill_matrix_chart;
pub mod page;
pub mod report;
pub mod shrink;
pub mod text;

pub use report::{Report, ScenarioReport};
