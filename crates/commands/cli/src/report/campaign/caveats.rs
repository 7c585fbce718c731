//! What a campaign has not looked at, although that does not fail it.

use std::collections::{BTreeMap, BTreeSet};

use super::text::branch_count;
use crate::report::restarts::after_verdict;
use crate::report::terminal::{TextReport, TextStyle, count, plural};
use seedstorm_campaign::campaign::{MissingPair, RunWarning, ScenarioResults};
use seedstorm_kernel::sim::NO_QUORUM;

/// Adds the fault points that no run of any scenario has hit, and what no run can show.
pub(super) fn add_notes(out: &mut TextReport, scenarios: &[ScenarioResults]) {
    let points = scenarios.iter().flat_map(|scenario| &scenario.tally.points);
    let hits = sums(points.map(|(name, counts)| (name, &counts.hit)));
    let idle: Vec<String> = hits.iter().filter(|(_, hits)| **hits == 0).map(|(name, _)| format!("{name:?}")).collect();
    if !idle.is_empty() {
        out.row_in(TextStyle::Warning, "note", &format!("fault points that were never hit: {}", idle.join(", ")));
    }
    super::restarts::add_warnings(out, scenarios);
    add_warnings(out, scenarios);
    add_missing_pairs(out, scenarios);
    for scenario in scenarios {
        let file = if scenarios.len() > 1 { format!("{}: ", scenario.file) } else { String::new() };
        let unseen: Vec<&str> = scenario
            .patterns
            .iter()
            .map(String::as_str)
            .filter(|fact| !scenario.tally.facts.contains_key(*fact))
            .collect();
        if !unseen.is_empty() && scenario.tally.runs > 0 {
            out.row_in(
                TextStyle::Warning,
                "note",
                &format!("{file}patterns that never matched: {}", unseen.join(", ")),
            );
        }
        if let Some((count, why)) = scenario.guided.as_ref().and_then(|guided| guided.abandoned.as_ref()) {
            let text = format!("{file}{} of the guided search had no verdict; the first: {why}", branch_count(*count));
            out.row_in(TextStyle::Warning, "note", &text);
        }
        for (label, text) in super::store::limits(scenario) {
            out.row(label, &format!("{file}{text}"));
        }
        scenario.gives_up.iter().for_each(|text| out.row_in(TextStyle::Aside, "note", &format!("{file}{text}")));
        scenario.slowdowns.iter().for_each(|why| out.row_in(TextStyle::Aside, "note", &format!("{file}{why}")));
    }
    let blind_spots: BTreeSet<&String> = scenarios.iter().flat_map(|scenario| &scenario.blind_spot).collect();
    blind_spots.into_iter().for_each(|text| out.row_in(TextStyle::Aside, "note", text));
}

/// Adds the warnings of runs. One that several scenarios have is given once.
fn add_warnings(out: &mut TextReport, scenarios: &[ScenarioResults]) {
    let mut by_kind: BTreeMap<String, Vec<(&ScenarioResults, &RunWarning)>> = BTreeMap::new();
    for scenario in scenarios {
        scenario.tally.warnings.iter().for_each(|it| by_kind.entry(it.kind()).or_default().push((scenario, it)));
    }
    for all in by_kind.into_values() {
        let (first, warning) = all[0];
        let place = match (scenarios.len(), all.len() - 1) {
            // The report of a single scenario counts these runs in rows of its own.
            (1, _) if warning.text == NO_QUORUM => continue,
            (1, _) => String::new(),
            (_, 0) => format!("{}: ", first.file),
            (_, others) => format!("{} (and {}): ", first.file, plural(others as u64, "other scenario")),
        };
        out.row_in(TextStyle::Warning, "note", &format!("{place}{}", warning_text(warning, first)));
    }
}

/// A warning, and the runs that had it.
pub(super) fn warning_text(RunWarning { text, seed, runs }: &RunWarning, scenario: &ScenarioResults) -> String {
    let others = if *runs > 1 {
        format!(" and {} more of {}", count(runs - 1), count(scenario.tally.runs))
    } else {
        String::new()
    };
    format!("seed {seed}{others}: {text}")
}

/// Names the first few pairs that no run had. Runs that fail end early, and say little about that.
fn add_missing_pairs(out: &mut TextReport, scenarios: &[ScenarioResults]) {
    const SHOWN: usize = 4;
    let mut missing = MissingPair::all(scenarios);
    if missing.is_empty() || scenarios.iter().any(|scenario| !scenario.tally.findings.is_empty()) {
        return;
    }
    missing.sort_by_key(MissingPair::is_with_fact);
    let with_facts = missing.iter().filter(|pair| pair.is_with_fact()).count() as u64;
    let of_settings = plural(missing.len() as u64 - with_facts, "pair");
    let rest = if missing.len() > SHOWN { "; --json lists all" } else { "" };
    let line = format!("{of_settings} of settings, and {} of a setting and a fact{rest}", count(with_facts));
    out.row_in(TextStyle::Aside, "not covered", &line);
    for MissingPair { protocol, setting, with } in missing.iter().take(SHOWN) {
        out.row_in(TextStyle::Aside, "", &format!("{protocol}: {setting} with {with}"));
    }
}

/// What follows a verdict if checks had no result, if violations were only counted, if all runs have a warning, if a
/// timeout is too short for the network, or if services have exited and restarted.
pub(super) fn undecided(scenarios: &[ScenarioResults]) -> String {
    let unknown = sums(scenarios.iter().flat_map(|scenario| &scenario.tally.unknown));
    let sentence = |(name, times)| format!("; but {name} had no verdict {}", plural(times, "time"));
    let counted = sums(scenarios.iter().flat_map(|scenario| &scenario.tally.counted));
    let counted: Vec<String> =
        counted.into_iter().map(|(name, runs)| format!("{name} in {}", plural(runs, "run"))).collect();
    let counted = (!counted.is_empty()).then(|| format!("; violated, as the settings allow: {}", counted.join(", ")));
    let warnings = scenarios.iter().flat_map(|scenario| scenario.tally.warnings.iter().map(move |it| (it, scenario)));
    // A warning of a few runs is usual. One of all runs limits what the verdict shows.
    let is_everywhere = |(warning, scenario): &(&RunWarning, &ScenarioResults)| warning.runs == scenario.tally.runs;
    let everywhere = warnings.filter(is_everywhere).filter_map(|(warning, _)| warning.text.split(':').next());
    let everywhere: BTreeSet<String> = everywhere.map(|warning| format!("; in every run, {warning}")).collect();
    let findings = scenarios.iter().flat_map(|scenario| &scenario.tally.findings);
    let tight = findings.filter_map(|finding| finding.kept.as_ref()?.tight_timeout.as_ref());
    let tight: BTreeSet<String> = tight.map(|tight| format!("; {}", tight.summary())).collect();
    let restarts = scenarios.iter().flat_map(|scenario| &scenario.tally.restarts);
    unknown
        .into_iter()
        .map(sentence)
        .chain(tight)
        .chain(counted)
        .chain(everywhere.into_iter().filter(|_| scenarios.len() == 1))
        .chain([after_verdict(restarts.map(|it| (&it.service, it.exits)))])
        .collect()
}

/// Adds to a verdict how many operations have succeeded, and what [limits](undecided) it.
pub(super) fn with_undecided((style, line): (TextStyle, String), scenarios: &[ScenarioResults]) -> (TextStyle, String) {
    let (line, caveat) = (line + &super::operations::succeeded(scenarios), undecided(scenarios));
    (if style == TextStyle::Good && !caveat.is_empty() { TextStyle::Warning } else { style }, line + &caveat)
}

fn sums<'a>(counts: impl Iterator<Item = (&'a String, &'a u64)>) -> BTreeMap<&'a String, u64> {
    let mut sums = BTreeMap::new();
    counts.for_each(|(name, count)| *sums.entry(name).or_default() += count);
    sums
}
