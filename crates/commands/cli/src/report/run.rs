//! Reports of a single run: its configuration, its results, its verdict, and the HTML page.

mod abridged;
pub(crate) mod account_page;
pub(crate) mod answer_page;
pub(crate) mod brief;
pub(crate) mod chance_chart;
pub mod changes;
pub mod excerpt;
pub(super) mod explanation;
pub(crate) mod first_screen;
pub mod json;
mod losses;
pub(crate) mod message;
pub mod nodes;
pub mod page;
pub(crate) mod race;
pub(crate) mod race_page;
pub mod replay_diff;
pub(crate) mod services;
pub mod setup;
pub(crate) mod story;
pub mod summary;
pub mod verdict;
