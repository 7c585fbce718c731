//! What a campaign has not looked at, although that does not fail it.

use std::collections::{BTreeMap, BTreeSet};

use crate::campaign::ScenarioResults;
use crate::report::terminal::{TextReport, TextStyle, plural};

/// Adds the fault points that no run of any scenario has hit, and what no run can show.
pub(super) fn add_notes(out: &mut TextReport, scenarios: &[ScenarioResults]) {
    let points = scenarios.iter().flat_map(|scenario| &scenario.tally.points);
    let hits = sums(points.map(|(name, counts)| (name, &counts.hit)));
    let idle: Vec<String> = hits.iter().filter(|(_, hits)| **hits == 0).map(|(name, _)| format!("{name:?}")).collect();
    if !idle.is_empty() {
        out.row_in(TextStyle::Warning, "note", &format!("fault points that were never hit: {}", idle.join(", ")));
    }
    let blind_spots: BTreeSet<&String> = scenarios.iter().flat_map(|scenario| &scenario.blind_spot).collect();
    blind_spots.into_iter().for_each(|text| out.row_in(TextStyle::Aside, "note", text));
}

/// Adds to a verdict how often a check has given up.
pub(super) fn with_undecided(
    (mut style, mut line): (TextStyle, String),
    scenarios: &[ScenarioResults],
) -> (TextStyle, String) {
    for (property, times) in sums(scenarios.iter().flat_map(|scenario| &scenario.tally.unknown)) {
        line += &format!("; but {property} gave up {}, and says nothing about those runs", plural(times, "time"));
        if style == TextStyle::Good {
            style = TextStyle::Warning;
        }
    }
    (style, line)
}

fn sums<'a>(counts: impl Iterator<Item = (&'a String, &'a u64)>) -> BTreeMap<&'a String, u64> {
    let mut sums = BTreeMap::new();
    counts.for_each(|(name, count)| *sums.entry(name).or_default() += count);
    sums
}
