//! Commands that answer what a sweep leaves open: built-in sweeps about the same settings, and the search for a bug.

use std::path::Path;

use seedstorm_campaign::runner::PROGRAM;
use serde::Serialize;

use super::flat_curves::Curve;
use crate::sweep::prepared::{PreparedSweep, related_to};
use crate::sweep::results::Results;
use seedstorm_campaign::shipped;

/// How many built-in sweeps are named.
const SWEEPS_MAX: usize = 3;

/// A command that the reader may want to run next.
#[derive(Debug, Serialize)]
pub(super) struct Suggestion {
    /// What it answers.
    pub(super) about: String,
    /// Its arguments, without the name of the program.
    pub(super) arguments: String,
}

/// Returns the suggestions for results whose tables and charts show these figures.
pub(super) fn suggestions(results: &Results, shown: &[String]) -> Vec<Suggestion> {
    let mut all = Vec::from_iter(search_for_the_bug(results));
    all.extend(
        prepared_sweeps(results, shown)
            .into_iter()
            .map(|sweep| Suggestion { about: sweep.design.about, arguments: format!("sweep {}", sweep.name) }),
    );
    all
}

/// The built-in sweeps about the same settings. If there are none, and some axis moves no figure, others about the
/// same protocol take their place.
fn prepared_sweeps(results: &Results, shown: &[String]) -> Vec<PreparedSweep> {
    let design = &results.header.design;
    let moves = |axis: usize| shown.iter().any(|figure| Curve::of(results, figure, axis) == Curve::Moving);
    let all_move = (0..design.vary.len()).filter(|&axis| design.vary[axis].points.len() > 1).all(moves);
    let mut sweeps = related_to(design);
    if all_move || sweeps.iter().any(|sweep| sweep.common_settings > 0) {
        sweeps.retain(|sweep| sweep.common_settings > 0);
    }
    sweeps.truncate(SWEEPS_MAX);
    sweeps
}

/// The gate that finds an injected bug, if no run of the sweep has.
fn search_for_the_bug(results: &Results) -> Option<Suggestion> {
    let design = &results.header.design;
    let (bug, protocol) = (design.scenario["bug"].as_str()?, design.scenario["protocol"].as_str()?);
    let is_found = results.cells.iter().any(|cell| !cell.broke.is_empty());
    // The built-in scenarios do not have the bugs that a file defines for its programs.
    let is_own = protocol == PROGRAM || !design.scenario["params"]["bugs"].is_null();
    if is_found || is_own || shipped::protocol(Path::new(protocol)).is_none() {
        return None;
    }
    let about = format!("no run shows the bug {bug}, which needs rarer faults or another load; a gate searches for it");
    Some(Suggestion { about, arguments: format!("gate {protocol} --bug {bug}") })
}
