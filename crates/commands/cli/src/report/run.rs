//! Reports of a single run: its configuration, its results, its verdict, and the HTML page.

pub mod abridged;
pub mod anomaly;
pub mod answer_page;
pub(crate) mod brief;
pub mod chance_chart;
pub mod conflict;
pub mod excerpt;
pub(super) mod explanation;
pub mod first_screen;
pub mod json;
mod losses;
pub mod message;
pub mod nodes;
pub mod page;
pub(crate) mod race;
pub mod race_page;
pub mod replay_diff;
pub mod setup;
pub mod summary;
pub mod verdict;
