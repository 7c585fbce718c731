//! What a campaign has not looked at, although that does not fail it, and the warnings of its runs.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_campaign::campaign::{MissingPair, RunWarning, ScenarioResults};

use super::added::REPORT_SECTIONS;
use super::statistics::branch_count;
use super::{explored, restarts};
use crate::report::campaign::entry::{Content, Severity};
use crate::report::campaign::report::Limit;
use crate::report::terminal::{count, plural};
use crate::report::unchecked;

/// Whether a scenario is the only one of its campaign.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Company {
    Alone,
    AmongOthers,
}

/// The limits of one scenario, whatever others have run. What its settings have turned off comes last, next to the
/// verdict.
pub(super) fn of_scenario(scenario: &ScenarioResults, company: Company) -> Vec<Limit> {
    let tally = &scenario.tally;
    let mut all = Vec::new();
    if scenario.recheck.twice == 0 && !scenario.recheck.digests.is_empty() {
        all.push(Limit::warning("determinism", "not checked, because time ran out or the command was interrupted"));
    }
    all.extend(scenario.doubts.iter().map(|doubt| Limit::warning("note", doubt)));
    all.extend(restarts::warnings(scenario));
    for warning in &tally.warnings {
        // Other seeds make up for what a few have left untested.
        if !warning.is_shortfall || warning.runs > tally.runs / 2 {
            all.push(Limit::warning("note", warning_text(warning, tally.runs)));
        }
    }
    let mut unmatched: Vec<&str> = scenario.patterns.iter().map(String::as_str).collect();
    unmatched.retain(|fact| !tally.facts.contains_key(*fact));
    if !unmatched.is_empty() && tally.runs > 0 {
        all.push(Limit::warning("note", format!("patterns that never matched: {}", unmatched.join(", "))));
    }
    if let Some((branches, why)) = scenario.guided.as_ref().and_then(|guided| guided.abandoned.as_ref()) {
        let text = format!("{} of the guided search had no verdict; the first: {why}", branch_count(*branches));
        all.push(Limit::warning("note", text));
    }
    all.extend(REPORT_SECTIONS.get().limits(scenario));
    all.extend(explored::limits(scenario));
    let notes = scenario.gives_up.iter().chain(&scenario.slowdowns).chain(&scenario.blind_spot);
    all.extend(notes.map(|text| Limit::note("note", text)));
    all.extend((!tally.unchecked.is_empty()).then(|| unchecked_properties(scenario, company)));
    all
}

/// Names what the settings have turned off, and what checks it. That is a warning unless other runs have checked it.
fn unchecked_properties(scenario: &ScenarioResults, company: Company) -> Limit {
    let tally = &scenario.tally;
    let mut advice = unchecked::options(&tally.unchecked, &scenario.checks);
    // The other scenarios may not have these properties.
    if company == Company::AmongOthers {
        let mut words = vec!["seedstorm", "gate", &scenario.file];
        words.extend(scenario.bug.iter().flat_map(|bug| ["--bug", bug]));
        let kept = scenario.set.iter().filter(|setting| !unchecked::replaces(&tally.unchecked, setting));
        words.extend(kept.flat_map(|setting| ["--set", setting]));
        advice = format!("{} {advice}", shlex::try_join(words).unwrap_or_default());
    }
    let is_never_checked = tally.unchecked.values().any(|unchecked| unchecked.runs == tally.runs);
    Limit {
        severity: if is_never_checked { Severity::Warning } else { Severity::Note },
        label: unchecked::LABEL,
        text: unchecked::text(&tally.unchecked, tally.runs),
        rows: vec![Content::Command.row(unchecked::TO_CHECK, advice)],
    }
}

/// A warning, and the runs that had it.
fn warning_text(warning: &RunWarning, all_runs: u64) -> String {
    let others = if warning.runs > 1 {
        format!(" and {} more of {}", count(warning.runs - 1), count(all_runs))
    } else {
        String::new()
    };
    format!("seed {}{others}: {}", warning.seed, warning.text)
}

/// The limits of several scenarios together.
pub(super) fn of_several(scenarios: &[ScenarioResults]) -> Vec<Limit> {
    too_few_seeds(scenarios).into_iter().chain(of_coverage(scenarios)).collect()
}

/// What no run of any of these scenarios has reached.
pub(super) fn of_coverage(scenarios: &[ScenarioResults]) -> Vec<Limit> {
    idle_points(scenarios).into_iter().chain(missing_pairs(scenarios)).collect()
}

/// Says how many rare situations were not seen, and how many seeds would be enough for all of them.
fn too_few_seeds(scenarios: &[ScenarioResults]) -> Option<Limit> {
    let unseen = || scenarios.iter().flat_map(|scenario| &scenario.too_few);
    let most = unseen().map(|few| few.needed).max()?;
    let mut text =
        format!("{} did not happen, which is normal for so few seeds", plural(unseen().count() as u64, "situation"));
    text.extend(most.map(|seeds| format!("; run at least {} of each scenario to be sure", plural(seeds, "seed"))));
    Some(Limit::note("too few seeds", text))
}

fn idle_points(scenarios: &[ScenarioResults]) -> Option<Limit> {
    let points = scenarios.iter().flat_map(|scenario| &scenario.tally.points);
    let hits = sums(points.map(|(name, counts)| (name, &counts.hit)));
    let idle: Vec<String> = hits.iter().filter(|(_, hits)| **hits == 0).map(|(name, _)| format!("{name:?}")).collect();
    (!idle.is_empty()).then(|| Limit::warning("note", format!("fault points that were never hit: {}", idle.join(", "))))
}

/// Names the first few pairs that no run had. Runs that fail end early, and say little about that.
fn missing_pairs(scenarios: &[ScenarioResults]) -> Option<Limit> {
    const SHOWN: usize = 4;
    let mut missing = MissingPair::all(scenarios);
    if missing.is_empty() || scenarios.iter().any(|scenario| !scenario.tally.findings.is_empty()) {
        return None;
    }
    missing.sort_by_key(MissingPair::is_with_fact);
    let with_facts = missing.iter().filter(|pair| pair.is_with_fact()).count() as u64;
    let of_settings = plural(missing.len() as u64 - with_facts, "pair");
    let rest = if missing.len() > SHOWN { "; --json lists all" } else { "" };
    let text = format!("{of_settings} of settings, and {} of a setting and a fact{rest}", count(with_facts));
    let row =
        |pair: &MissingPair| Content::Text.row("", format!("{}: {} with {}", pair.protocol, pair.setting, pair.with));
    Some(Limit { rows: missing.iter().take(SHOWN).map(row).collect(), ..Limit::note("not covered", text) })
}

/// The limits that a verdict repeats, as clauses: checks without a result, a timeout that is too short for the network,
/// violations that were only counted, warnings of all runs, and services that have exited and restarted.
pub(super) fn caveats(scenarios: &[ScenarioResults]) -> String {
    let mut text = String::new();
    for (name, times) in sums(scenarios.iter().flat_map(|scenario| &scenario.tally.unknown)) {
        text += &format!("; but {name} had no verdict {}", plural(times, "time"));
    }
    let findings = scenarios.iter().flat_map(|scenario| &scenario.tally.findings);
    let tight = findings.filter_map(|finding| finding.kept.as_ref()?.tight_timeout.as_ref());
    text.extend(tight.map(|tight| format!("; {}", tight.summary())).collect::<BTreeSet<String>>());
    let counted = sums(scenarios.iter().flat_map(|scenario| &scenario.tally.counted));
    if !counted.is_empty() {
        let each: Vec<String> =
            counted.iter().map(|(name, runs)| format!("{name} in {}", plural(*runs, "run"))).collect();
        text += &format!("; violated, as the settings allow: {}", each.join(", "));
    }
    if let [scenario] = scenarios {
        let everywhere = scenario.tally.warnings.iter().filter(|warning| warning.runs == scenario.tally.runs);
        let everywhere = everywhere.map(|warning| RunWarning::headline(&warning.text));
        text.extend(everywhere.map(|warning| format!("; in every run, {warning}")).collect::<BTreeSet<String>>());
    }
    let restarts = scenarios.iter().flat_map(|scenario| &scenario.tally.restarts);
    text + &crate::report::restarts::after_verdict(restarts.map(|it| (&it.service, it.exits)))
}

/// The further clauses of a pass: an injected bug that it has missed, and the properties that no run of a scenario has
/// checked.
pub(super) fn caveats_of_pass(scenarios: &[ScenarioResults]) -> String {
    let mut text = String::new();
    let has_expected_violation = scenarios.iter().any(|scenario| scenario.tally.expected.is_some());
    if let (Some(bug), false) = (scenarios.iter().find_map(|it| it.bug.as_ref()), has_expected_violation) {
        text += &format!("; the injected bug {bug} was not found");
    }
    let (mut properties, mut affected) = (BTreeSet::new(), 0);
    for ScenarioResults { tally, .. } in scenarios {
        let mut never = tally.unchecked.iter().filter(|(_, it)| it.runs == tally.runs).peekable();
        affected += u64::from(never.peek().is_some());
        properties.extend(never.map(|(name, _)| name.as_str()));
    }
    if !properties.is_empty() {
        let place = if scenarios.len() > 1 { format!(" in {}", plural(affected, "scenario")) } else { String::new() };
        text += &format!("; {}{place}: {}", unchecked::LABEL, Vec::from_iter(properties).join(", "));
    }
    text
}

fn sums<'a>(counts: impl Iterator<Item = (&'a String, &'a u64)>) -> BTreeMap<&'a String, u64> {
    let mut sums = BTreeMap::new();
    counts.for_each(|(name, count)| *sums.entry(name).or_default() += count);
    sums
}
