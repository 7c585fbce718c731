//! Parameter sweeps: many seeds for each cell of a grid of settings give curves with confidence intervals.
//!
//! All cells share their seeds, so that two cells differ because of their settings and not by chance: the clients
//! request the same operations, and when the loss rate grows, the same messages are lost first. The results depend only
//! on the design and the program. They do not depend on the number of cores, on how the cells are divided among
//! machines, or on how often the sweep was killed and resumed.
//!
//! A [`Design`] describes a sweep. The [`engine`] runs it and saves the progress in a [`journal`]. [`Results`] are the
//! outcome, and [`baseline`] compares them with earlier ones. [`report::sweep`](crate::report::sweep) draws the charts
//! and writes the page.

pub mod application;
pub mod axis;
pub mod baseline;
pub(crate) mod calm;
pub mod chart_spec;
pub mod design;
pub mod engine;
mod faults;
mod file;
mod grid;
pub mod journal;
pub mod metrics;
pub mod precision;
pub(crate) mod prepared;
pub mod results;
#[cfg(test)]
mod tests;
pub mod theory;

pub use design::{Design, SweepOverrides, is_sweep};
#[cfg(feature = "schema")]
pub use file::schema_of_sweeps;
pub use results::{Header, Results};
#[doc(inline)]
pub use seedstorm_campaign::metrics::{cell, course, sample, wire};

use sample::{Metric, Unit};

/// Returns the unit of a figure: that of its metric, or a share if it is a probability of violations.
pub fn unit_of(metrics: &[Metric], figure: &str) -> Unit {
    if design::is_violation(figure) {
        return Unit::Share;
    }
    let name = figure.split('.').next().unwrap_or(figure);
    metrics.iter().find(|metric| metric.name == name).map_or(Unit::Number, |metric| metric.unit)
}
