//! Reports of campaigns: findings and coverage for a terminal, GitHub and JUnit; the kill matrix; shrunk scenarios.

pub(crate) mod calls;
mod calls_page;
mod caveats;
pub(crate) mod crashes;
pub(crate) mod disturbance;
mod entries;
mod entry;
pub mod explored;
mod failed_tests;
mod findings;
pub mod github;
#[cfg(feature = "junit")]
pub mod junit;
pub mod kill_matrix;
mod kill_matrix_chart;
mod operations;
pub(crate) mod page;
mod restarts;
pub mod shrink;
mod store;
mod suite;
#[cfg(all(test, feature = "junit"))]
mod tests;
pub mod text;
