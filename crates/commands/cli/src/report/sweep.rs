//! Reports of parameter sweeps: tables, charts, and an HTML page with both.

pub(crate) mod application;
pub mod charts;
pub mod figures;
mod flat_curves;
mod meaning;
pub mod page;
mod promises;
pub mod text;
mod words;
