//! The warnings of many runs. Those that differ only in numbers and details count as one.

use serde::{Deserialize, Serialize};

use seedstorm_base::rng::Seed;

/// Maximum number of kinds of warning in a campaign. Protocols have far fewer.
const MOST_KINDS: usize = 100;

/// A kind of warning, and the runs that had it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunWarning {
    /// Its text in the run with the lowest seed.
    pub text: String,
    /// That seed.
    pub seed: Seed,
    /// Number of runs.
    pub runs: u64,
    /// Whether it only says what a run has left untested by chance, which other seeds usually make up for.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_shortfall: bool,
}

impl RunWarning {
    /// The words before the first colon, which say what has happened. The rest gives details and advice.
    #[must_use]
    pub fn headline(text: &str) -> &str {
        text.split_once(':').map_or(text, |(headline, _)| headline)
    }

    /// The headline without numbers.
    #[must_use]
    pub fn kind(&self) -> String {
        Self::headline(&self.text).replace(|char: char| char.is_ascii_digit(), "")
    }
}

/// The warnings of one run.
pub(super) fn of_run(seed: Seed, notes: &[String], shortfalls: &[String]) -> Vec<RunWarning> {
    let mut all = Vec::new();
    for (texts, is_shortfall) in [(notes, false), (shortfalls, true)] {
        all.extend(texts.iter().map(|text| RunWarning { text: text.clone(), seed, runs: 1, is_shortfall }));
    }
    all.sort_by_cached_key(RunWarning::kind);
    all.dedup_by_key(|warning| warning.kind());
    all
}

/// Merges warnings into others, which are sorted by kind. The result does not depend on the order of merging.
pub(super) fn merge(into: &mut Vec<RunWarning>, more: Vec<RunWarning>) {
    for warning in more {
        match into.binary_search_by_key(&warning.kind(), RunWarning::kind) {
            Ok(place) => {
                let known = &mut into[place];
                known.runs += warning.runs;
                if warning.seed < known.seed {
                    (known.text, known.seed) = (warning.text, warning.seed);
                }
            }
            Err(place) => into.insert(place, warning),
        }
    }
    into.truncate(MOST_KINDS);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_that_differ_in_details_are_one_in_any_order() {
        let runs = [(7, "2 of 3 are idle: a"), (4, "1 of 3 are idle: b"), (9, "no kill took effect")];
        let merged = |order: [usize; 3]| {
            let mut all = Vec::new();
            for (seed, text) in order.map(|place| runs[place]) {
                merge(&mut all, of_run(Seed(seed), &[text.to_owned(), text.to_owned()], &[]));
            }
            all
        };
        assert_eq!(merged([0, 1, 2]), merged([2, 1, 0]));
        assert_eq!(
            merged([0, 1, 2])[0],
            RunWarning { text: runs[1].1.to_owned(), seed: Seed(4), runs: 2, is_shortfall: false }
        );
    }
}
