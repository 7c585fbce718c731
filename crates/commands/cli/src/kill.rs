//! The kill matrix: how quickly each injected bug is detected under each scenario, and by which property. The correct
//! code runs on the same seeds. The matrix shows that the properties detect bugs.

use std::path::Path;

use serde::{Deserialize, Serialize};

use seedstorm_base::json;
use seedstorm_base::rng::Seed;
use seedstorm_base::time::Span;
use seedstorm_campaign::campaign::stats::interval;
use seedstorm_campaign::campaign::{Finding, Tally};
use seedstorm_campaign::revision::revision;
use seedstorm_kernel::scenario::FORMAT;

/// The kill matrix.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Matrix {
    /// The version of the file format.
    pub seedstorm: u32,
    /// The version of the program.
    pub version: String,
    /// The revision of its source, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// The seeds of every cell: the first one, and the one after the last.
    pub seeds: [u64; 2],
    /// The scenarios, each with the correct code and all bugs of its protocol.
    pub profiles: Vec<Profile>,
}

/// One scenario under which bugs are injected.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// Path of the scenario.
    pub file: String,
    /// Its protocol.
    pub protocol: String,
    /// Number of failed runs of the correct code.
    pub correct: u64,
    /// Number of runs of the correct code.
    pub runs: u64,
    /// The results for each bug.
    pub cells: Vec<Cell>,
}

/// One bug under one scenario.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cell {
    /// The bug.
    pub bug: String,
    /// Number of seeds that detected it.
    pub found: u64,
    /// Number of seeds that were run.
    pub runs: u64,
    /// The first seed that detected it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first: Option<Seed>,
    /// Mean number of seeds until the bug is detected, with its 95 % confidence interval. There is no upper bound if it
    /// was not detected.
    pub seeds_until_found: SeedsToDetect,
    /// Mean virtual time until the bug is detected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub virtual_time: Option<Span>,
    /// The properties that detected it, most frequent first.
    pub by: Vec<DetectedBy>,
    /// Whether the bug's description lists all of these properties.
    pub named: bool,
}

/// Number of seeds until a bug is detected.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SeedsToDetect {
    /// Lower end of the confidence interval.
    pub low: f64,
    /// Mean.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mean: Option<f64>,
    /// Upper end of the confidence interval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub high: Option<f64>,
}

/// A property that detected a bug.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DetectedBy {
    /// The property, or the name of what happened instead, such as a panic.
    pub name: String,
    /// Number of seeds.
    pub count: u64,
    /// The first of these seeds.
    pub first: Seed,
}

impl Matrix {
    /// Creates a matrix of these scenarios.
    #[must_use]
    pub fn new(seeds: [u64; 2], profiles: Vec<Profile>) -> Self {
        Self { seedstorm: FORMAT, version: env!("CARGO_PKG_VERSION").to_owned(), revision: revision(), seeds, profiles }
    }

    /// Loads a matrix from a file.
    ///
    /// # Errors
    /// The file cannot be read or is not a kill matrix. The message names the file and the field.
    pub fn load(path: &Path) -> Result<Self, String> {
        let file = path.display();
        let text = std::fs::read_to_string(path).map_err(|error| format!("{file}: {error}"))?;
        let refuse = |why: String| format!("{file}: this is not a kill matrix: {why}");
        let matrix: Self = json::from_str(&text).map_err(|error| refuse(error.to_string()))?;
        if matrix.seedstorm != FORMAT {
            let theirs = matrix.seedstorm;
            return Err(format!("{file}: version {theirs} of the format; this seedstorm reads {FORMAT}"));
        }
        let [from, to] = matrix.seeds;
        if from > to {
            return Err(refuse(format!("seeds: {from} comes after {to}")));
        }
        for profile in &matrix.profiles {
            let named = |name: &str| format!("{}: {name}", profile.file);
            if profile.correct > profile.runs {
                return Err(refuse(named("the correct code has more failures than runs")));
            }
            if let Some(cell) = profile.cells.iter().find(|cell| cell.found > cell.runs) {
                return Err(refuse(named(&format!("{} has more detections than runs", cell.bug))));
            }
        }
        Ok(matrix)
    }

    /// Returns whether the correct code failed under any scenario.
    #[must_use]
    pub fn has_false_positives(&self) -> bool {
        self.profiles.iter().any(|profile| profile.correct > 0)
    }

    /// Returns each bug of each protocol with the scenario that detects it fastest, or with the first scenario if none
    /// does.
    #[must_use]
    pub fn fastest_detections(&self) -> Vec<(&Profile, &Cell)> {
        let mut fastest: Vec<(&Profile, &Cell)> = Vec::new();
        for (profile, cell) in
            self.profiles.iter().flat_map(|profile| profile.cells.iter().map(move |cell| (profile, cell)))
        {
            let is_same =
                |(known, of): &&mut (&Profile, &Cell)| known.protocol == profile.protocol && of.bug == cell.bug;
            match fastest.iter_mut().find(is_same) {
                Some(known) if known.1.rate() < cell.rate() => *known = (profile, cell),
                Some(_) => {}
                None => fastest.push((profile, cell)),
            }
        }
        fastest
    }

    /// Returns the bugs that were not detected under any scenario.
    #[must_use]
    pub fn survivors(&self) -> Vec<&str> {
        let all = self.fastest_detections();
        all.iter().filter(|(_, cell)| cell.found == 0).map(|(_, cell)| cell.bug.as_str()).collect()
    }
}

impl Cell {
    pub(crate) fn rate(&self) -> f64 {
        self.found as f64 / self.runs.max(1) as f64
    }

    /// Creates the cell of a bug from the results of its campaign. `names` are the properties that the bug should
    /// violate.
    #[must_use]
    pub fn of(bug: &str, names: &[&str], tally: &Tally) -> Self {
        let found = tally.failures() + tally.expected.as_ref().map_or(0, |expected| expected.count);
        let findings: Vec<&Finding> = tally.findings.iter().chain(&tally.expected).collect();
        let mut by: Vec<DetectedBy> = Vec::new();
        for finding in &findings {
            match by.iter_mut().find(|by| by.name == finding.name()) {
                Some(by) => {
                    by.count += finding.count;
                    by.first = by.first.min(finding.first.seed);
                }
                None => {
                    by.push(DetectedBy {
                        name: finding.name().to_owned(),
                        count: finding.count,
                        first: finding.first.seed,
                    });
                }
            }
        }
        by.sort_by(|a, b| b.count.cmp(&a.count).then_with(|| a.name.cmp(&b.name)));
        let [low, high] = interval(found, tally.runs);
        let until = |rate: f64| (rate > 0.0).then(|| 1.0 / rate);
        Self {
            bug: bug.to_owned(),
            found,
            runs: tally.runs,
            first: findings.iter().map(|finding| finding.first.seed).min(),
            seeds_until_found: SeedsToDetect {
                low: 1.0 / high,
                mean: until(found as f64 / tally.runs.max(1) as f64),
                high: until(low),
            },
            virtual_time: tally.lasted.0.checked_div(found).map(Span),
            named: by.iter().all(|by| names.contains(&by.name.as_str())),
            by,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equally_named_bugs_of_two_protocols_are_kept_apart() {
        let cell = |found: u64| {
            let tally = Tally { runs: 10, ..Tally::default() };
            Cell { found, ..Cell::of("ballot-reuse", &[], &tally) }
        };
        let profile = |protocol: &str, file: &str, found: u64| Profile {
            file: file.to_owned(),
            protocol: protocol.to_owned(),
            correct: 0,
            runs: 10,
            cells: vec![cell(found)],
        };
        let profiles = vec![profile("a", "1", 3), profile("a", "2", 7), profile("b", "3", 0)];
        let matrix = Matrix::new([0, 10], profiles);
        let files: Vec<&str> = matrix.fastest_detections().iter().map(|(profile, _)| profile.file.as_str()).collect();
        assert_eq!((files, matrix.survivors()), (vec!["2", "3"], vec!["ballot-reuse"]));
    }
}
