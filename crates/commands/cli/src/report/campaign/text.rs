//! The report of a campaign as text.

use std::slice::from_ref;

use super::entry::Kind;
use super::findings::{add_findings, add_remarks};
use super::{calls, caveats, entries, explored, failed_tests, operations, suite};
use crate::report::ledger::longest_fault;
use crate::report::terminal::{Table, TextReport, TextStyle, clipped, count, plural, short_duration, unknown_note};
use crate::report::{TextFormat, assertions, ledger};
use seedstorm_application::large_suite::Extent;
use seedstorm_application::spec::PROTOCOL;
use seedstorm_base::digits::one_or_many;
use seedstorm_campaign::campaign::CoverageGap;
use seedstorm_campaign::campaign::stats::interval;
use seedstorm_campaign::campaign::{CampaignVerdict, Results, ScenarioResults};
use seedstorm_campaign::campaign::{CorpusCase, CorpusStatus};
use seedstorm_kernel::sim::FailureKind;

/// Formats the results of one scenario in full: faults, checks, determinism, coverage gaps and findings.
#[must_use]
pub fn scenario_details(scenario: &ScenarioResults, format: TextFormat) -> String {
    details(scenario, true, format)
}

/// What is said in place of the tables that a failure hides.
pub(super) const MORE: &str = "--verbose shows all details, and tables of faults and checks";

/// As [`scenario_details`]. After a failure, the tables need `is_verbose`.
pub(crate) fn details(scenario: &ScenarioResults, is_verbose: bool, format: TextFormat) -> String {
    if scenario.tally.suite.is_some() {
        return suite::details(scenario, is_verbose, format);
    }
    if let Some(model) = &scenario.explored {
        return explored::details(scenario, model, format);
    }
    let (mut out, entries) = (TextReport::new(format), entries::of_scenario(scenario));
    out.heading(&scenario_title(scenario));
    let begins_with_findings = has_answers(scenario);
    if begins_with_findings {
        add_findings(&mut out, &entries, has_answers(scenario), is_verbose);
        out.raw("");
    }
    add_runs(&mut out, scenario);
    let has_tables = is_verbose || scenario.tally.findings.is_empty();
    if has_tables {
        ledger::add_faults(&mut out, scenario.tally.ledger.used());
        ledger::add_points(&mut out, &scenario.tally.points);
        add_operations(&mut out, scenario);
        add_checks(&mut out, scenario);
    }
    add_determinism(&mut out, scenario);
    add_remarks(&mut out, &entries, &[Kind::Nondeterminism, Kind::Vacuous]);
    if has_tables || begins_with_findings {
        add_remarks(&mut out, &entries, &[Kind::TooFew]);
    }
    caveats::add_notes(&mut out, from_ref(scenario));
    if !has_tables {
        out.row_in(TextStyle::Aside, "more", MORE);
    }
    if !begins_with_findings {
        add_findings(&mut out, &entries, has_answers(scenario), is_verbose);
    }
    let (style, line) = scenario_verdict(scenario);
    out.raw("");
    out.line(style, &line);
    out.into_text()
}

/// Whether these are the findings of programs or services, each of which begins with its answer.
pub(super) fn has_answers(scenario: &ScenarioResults) -> bool {
    scenario.tally.findings.iter().any(|finding| scenario.protocol == PROTOCOL || finding.answer().is_some())
}

/// Formats only the problems of a scenario: nondeterminism, coverage gaps and findings.
#[must_use]
pub fn scenario_summary(scenario: &ScenarioResults, format: TextFormat) -> String {
    summary(scenario, !has_answers(scenario), format)
}

/// As [`scenario_summary`]. With `is_verbose`, the findings of programs or services have their whole stories.
pub(crate) fn summary(scenario: &ScenarioResults, is_verbose: bool, format: TextFormat) -> String {
    if let Some(model) = &scenario.explored {
        return explored::details(scenario, model, format);
    }
    let (mut out, entries) = (TextReport::new(format), entries::of_scenario(scenario));
    out.heading(&scenario_title(scenario));
    add_remarks(&mut out, &entries, &[Kind::Nondeterminism]);
    if scenario.missing.iter().any(|gap| matches!(gap, CoverageGap::Operation { .. })) {
        add_operations(&mut out, scenario);
    }
    add_remarks(&mut out, &entries, &[Kind::Vacuous]);
    add_findings(&mut out, &entries, has_answers(scenario), is_verbose);
    out.into_text()
}

/// Formats a campaign as a table of its scenarios and the overall verdict.
#[must_use]
pub fn campaign_table(results: &Results, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    if results.scenarios.len() > 1 {
        let folder = common_folder(&results.scenarios);
        out.heading(&if folder.is_empty() { "All scenarios".to_owned() } else { format!("All scenarios in {folder}") });
        let mut table = Table::new(&["<scenario", "seeds", "failed", "empty", "rate below", "<verdict"]);
        for scenario in &results.scenarios {
            let tally = &scenario.tally;
            let [_, high] = interval(tally.failures(), tally.runs);
            let (style, word) = verdict_word(scenario.verdict());
            let word = if scenario.tally.expected.is_some() && scenario.verdict() == CampaignVerdict::Holds {
                "expected"
            } else {
                word
            };
            let name = scenario_name(scenario)[folder.len()..].to_owned();
            let cells = match &scenario.explored {
                Some(model) => {
                    [name, plural(model.states, "state"), count(tally.failures()), String::new(), String::new()]
                }
                None => [name, count(tally.runs), failed_runs(scenario), count(tally.empty), per_cent(high)],
            };
            table.row(style, cells.into_iter().chain([word.to_owned()]).collect());
        }
        out.table("", &table);
        out.row_in(TextStyle::Aside, "rate below", "upper bound on the failure rate, at 95% confidence");
        add_too_few(&mut out, results);
        caveats::add_notes(&mut out, &results.scenarios);
    }
    add_remarks(&mut out, &entries::of_files(results), &[Kind::Unusable]);
    // The full report of a single scenario already ends with its verdict.
    let has_verdict = results.scenarios.len() == 1 && results.unusable.is_empty() && results.corpus.is_empty();
    if !has_verdict || results.interrupted || !results.skipped.is_empty() {
        out.raw("");
        let (style, line) = campaign_verdict(results);
        out.line(style, &line);
    }
    let findings = results.scenarios.iter().flat_map(|scenario| &scenario.tally.findings);
    let saved = findings.filter_map(|finding| finding.kept.as_ref()?.reproducer.rsplit_once('/'));
    // The story of a single state machine has just named its files.
    let is_named = has_verdict && !has_answers(&results.scenarios[0]) && results.scenarios[0].explored.is_none();
    if let Some((folder, _)) = saved.min().filter(|_| !is_named && !results.scenarios.iter().any(calls::has_attempts)) {
        out.row_to_copy("saved in", &format!("{folder}/"));
    }
    out.into_text()
}

/// Says in one line how many rare situations were not seen, and how many seeds would be enough for all of them.
fn add_too_few(out: &mut TextReport, results: &Results) {
    let unseen = || results.scenarios.iter().flat_map(|scenario| &scenario.too_few);
    let Some(most) = unseen().map(|few| few.needed).max() else { return };
    let line =
        format!("{} did not happen, which is normal for so few seeds", plural(unseen().count() as u64, "situation"));
    let needed = most.map_or_else(String::new, |seeds| {
        format!("; run at least {} of each scenario to be sure", plural(seeds, "seed"))
    });
    out.row_in(TextStyle::Aside, "too few seeds", &(line + &needed));
}

/// Formats the current status of each case in the regression corpus.
#[must_use]
pub fn corpus_table(cases: &[CorpusCase], format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    out.heading("Regression corpus");
    let mut table = Table::new(&["<file", "<status", "<"]);
    for case in cases {
        let (style, word) = match &case.now {
            CorpusStatus::NotReproduced { .. } => (TextStyle::Good, "not reproduced"),
            CorpusStatus::Broken { kind, .. } | CorpusStatus::Other { kind, .. } => {
                (TextStyle::Bad, status_text(*kind))
            }
            CorpusStatus::Stale { .. } => (TextStyle::Warning, "stale"),
            CorpusStatus::Unusable { .. } => (TextStyle::Bad, "unusable"),
        };
        table.row(style, vec![case.file.clone(), word.to_owned(), clipped(&case.to_string(), 800)]);
    }
    out.table("", &table);
    cases.iter().filter_map(CorpusCase::replay).for_each(|command| out.row_to_copy("replay", command));
    out.into_text()
}

fn status_text(kind: FailureKind) -> &'static str {
    match kind {
        FailureKind::Panic => "panics",
        FailureKind::Safety | FailureKind::Liveness => "fails",
        FailureKind::Endless => "unknown",
    }
}

pub(super) fn scenario_title(scenario: &ScenarioResults) -> String {
    let bug = scenario.bug.as_ref().map_or_else(String::new, |bug| format!(", with injected bug {bug}"));
    let set = if scenario.set.is_empty() { String::new() } else { format!(", with {}", scenario.set.join(" ")) };
    format!("{} ({}{bug}{set})", scenario.file, scenario.protocol)
}

/// The directory that contains all of them, with a slash at its end; empty if there is none.
fn common_folder(scenarios: &[ScenarioResults]) -> &str {
    let Some((first, others)) = scenarios.split_first() else { return "" };
    let folders = first.file.match_indices('/').map(|(at, _)| &first.file[..=at]).rev();
    let mut folders = folders.filter(|folder| others.iter().all(|other| other.file.starts_with(*folder)));
    folders.next().unwrap_or_default()
}

pub(super) fn scenario_name(scenario: &ScenarioResults) -> String {
    match &scenario.bug {
        Some(bug) => format!("{} + {bug}", scenario.file),
        None => scenario.file.clone(),
    }
}

pub(super) fn add_runs(out: &mut TextReport, scenario: &ScenarioResults) {
    let tally = &scenario.tally;
    let ranges: Vec<String> = scenario.seeds.iter().map(|&[from, to]| seed_range(from, to)).collect();
    let seeds = match tally.runs {
        _ if ranges.is_empty() => String::new(),
        1 => format!(" (seed {})", ranges.join(", ")),
        _ => format!(" ({})", ranges.join(", ")),
    };
    out.row("seeds", &format!("{}{seeds}", count(tally.runs)));
    match &scenario.extent {
        Some(Extent::Aimed) => out.row("", "most seeds end with the test that they delay; seed 0 runs all tests"),
        Some(Extent::Begun(_)) if tally.runs == 1 => out.row("", "seed 0 may end after the first tests"),
        _ => {}
    }
    let length = format!("{} of virtual time, {}", short_duration(tally.lasted), plural(tally.events, "event"));
    out.row("simulated", &length);
    if let Some(guided) = scenario.guided.as_ref().filter(|guided| guided.moments > 0) {
        out.row("guided", &format!("{} from {}", branch_count(guided.branches), plural(guided.moments, "moment")));
    }
    let vacuous = [
        (tally.empty, "empty: no progress before the faults stopped"),
        (tally.excused, "without a liveness check: too few healthy nodes left for a quorum"),
    ];
    for (runs, why) in vacuous.into_iter().filter(|(runs, _)| *runs > 0) {
        out.row("", &format!("{} {why}", plural(runs, "run")));
    }
    if let Some(slowest) = tally.slowest {
        let after = short_duration(slowest.after);
        out.row("recovery", &format!("at most {after} after the faults stopped (seed {})", slowest.seed));
    }
}

/// How many seeds have failed, with the branches and the violations of broken calls if there are any.
pub(super) fn failed_runs(scenario: &ScenarioResults) -> String {
    let (seeds, branches) = (scenario.tally.failures(), scenario.tally.failed_branches());
    let violations = calls::violations(scenario).len() as u64;
    let parts = [
        (seeds > 0 || violations == 0).then(|| count(seeds)),
        (branches > 0).then(|| branch_count(branches)),
        (violations > 0).then(|| plural(violations, "violation")),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" + ")
}

pub(super) fn branch_count(branches: u64) -> String {
    format!("{} {}", count(branches), one_or_many(branches, "branch", "branches"))
}

/// In how many branches of the guided search something was found, as an addition to the number of seeds.
fn and_branches(found: u64, scenario: &ScenarioResults) -> String {
    let guided = scenario.guided.as_ref().filter(|_| found > 0);
    guided.map_or_else(String::new, |guided| format!(" and {} of {}", count(found), branch_count(guided.branches)))
}

fn seed_range(from: u64, to: u64) -> String {
    if to == from + 1 { from.to_string() } else { format!("{from} to {}", to - 1) }
}

fn add_operations(out: &mut TextReport, scenario: &ScenarioResults) {
    let mut table = Table::new(&["<", "ok", "fail", "unknown"]);
    for (name, counts) in &scenario.tally.by_operation {
        let style = if counts.ok == 0 { TextStyle::Warning } else { TextStyle::Plain };
        table.row(style, vec![name.clone(), count(counts.ok), count(counts.fail), count(counts.info)]);
    }
    if !table.is_empty() {
        out.table("operations", &table);
    }
}

fn add_checks(out: &mut TextReport, scenario: &ScenarioResults) {
    let mut table = Table::new(&["<", "evaluated", "<"]);
    for (name, &evaluated) in &scenario.tally.evaluated {
        let unknown = scenario.tally.unknown.get(name).copied().unwrap_or(0);
        let style = if evaluated == 0 || unknown > 0 { TextStyle::Warning } else { TextStyle::Plain };
        table.row(style, vec![name.clone(), count(evaluated), unknown_note(unknown)]);
    }
    if !table.is_empty() {
        out.table("invariants", &table);
    }
    assertions::add_counts(out, &scenario.tally.assertions);
    let facts: Vec<String> = scenario.tally.facts.iter().map(|(fact, n)| format!("{fact} {}", count(*n))).collect();
    out.row("facts", &facts.join(", "));
}

pub(super) fn add_determinism(out: &mut TextReport, scenario: &ScenarioResults) {
    let recheck = &scenario.recheck;
    let repeated = match (recheck.twice, recheck.elsewhere) {
        (0, 0) => None,
        (0, elsewhere) => Some(format!("{} re-run in another process", plural(elsewhere, "seed"))),
        (here, 0) => Some(format!("{} re-run", plural(here, "seed"))),
        (here, elsewhere) => {
            Some(format!("{} re-run, and {} in another process", plural(here, "seed"), count(elsewhere)))
        }
    };
    if let Some(repeated) = repeated.filter(|_| recheck.differed.is_empty()) {
        out.row("determinism", &format!("{repeated}: identical"));
    }
    if recheck.twice == 0 && !recheck.digests.is_empty() {
        out.row_in(
            TextStyle::Warning,
            "determinism",
            "not checked, because time ran out or the command was interrupted",
        );
    }
}

pub(super) fn verdict_word(verdict: CampaignVerdict) -> (TextStyle, &'static str) {
    match verdict {
        CampaignVerdict::Panicked => (TextStyle::Bad, "PANICS"),
        CampaignVerdict::UnusableFile => (TextStyle::Bad, "UNUSABLE"),
        CampaignVerdict::Differed => (TextStyle::Bad, "NOT DETERMINISTIC"),
        CampaignVerdict::Safety => (TextStyle::Bad, "FAILS (safety)"),
        CampaignVerdict::Liveness => (TextStyle::Bad, "FAILS (liveness)"),
        CampaignVerdict::Vacuous => (TextStyle::Warning, "VACUOUS"),
        CampaignVerdict::Endless => (TextStyle::Warning, "UNKNOWN"),
        CampaignVerdict::Incomplete => (TextStyle::Warning, "INCOMPLETE"),
        CampaignVerdict::Holds => (TextStyle::Plain, "holds"),
    }
}

/// Returns the verdict on one scenario with its confidence, and its style.
pub(super) fn scenario_verdict(scenario: &ScenarioResults) -> (TextStyle, String) {
    let tally = &scenario.tally;
    let (style, word) = verdict_word(scenario.verdict());
    let style = if style == TextStyle::Plain { TextStyle::Good } else { style };
    let new = if calls::accepted(scenario).is_empty() { "" } else { "new " };
    // Such seeds say nothing about the failure rate of the whole suite.
    let is_aimed = scenario.extent == Some(Extent::Aimed);
    let so_far = match tally.runs {
        0 => format!("no {new}violation so far"),
        runs => format!("no {new}failure in {}", plural(runs, "seed")),
    };
    let line = match (scenario.verdict(), &tally.expected) {
        (CampaignVerdict::Holds | CampaignVerdict::Vacuous, _) if tally.runs == 0 && tally.suite.is_none() => {
            return (TextStyle::Warning, format!("NO RESULT: {}", confidence_text(0, 0)));
        }
        (CampaignVerdict::Incomplete, _) => {
            let rest = calls::incomplete_text(scenario).unwrap_or_else(|| "not all calls were tried".to_owned());
            return (style, format!("{word}: {so_far}, but {rest}{}", calls::other_findings(scenario)));
        }
        (CampaignVerdict::Holds, _) if tally.suite.as_ref().is_some_and(|suite| !suite.injected.is_empty()) => {
            let seeds = plural(tally.runs, "seed");
            format!("HOLDS: no wrong result in {seeds}, but injected errors have reached the tests")
        }
        (CampaignVerdict::Holds, Some(expected)) => {
            let often = format!("{} of {}", count(expected.count), plural(tally.runs, "seed"));
            return (
                TextStyle::Good,
                format!("VIOLATED AS EXPECTED: {} in {often}, and no other failure", expected.shape.property),
            );
        }
        (CampaignVerdict::Vacuous, _) => {
            let first = scenario.missing.first().map(|gap| gap.words().what).into_iter();
            let more = (scenario.missing.len() > 1).then(|| format!("and {} more", scenario.missing.len() - 1));
            let gaps: Vec<String> = first.chain(more).collect();
            let line = format!("{word}: {so_far}, but {}", gaps.join(", "));
            return (style, line + &operations::succeeded(from_ref(scenario)));
        }
        (CampaignVerdict::Safety, _) if tally.suite.is_some() => format!("FAILS: {}", suite_failures(scenario)),
        (CampaignVerdict::Holds, None) if calls::has_attempts(scenario) || !new.is_empty() || is_aimed => {
            let of_calls = if calls::has_attempts(scenario) {
                format!(", and no {new}violation with a broken call")
            } else {
                String::new()
            };
            format!("HOLDS: no {new}failure in {}{of_calls}", plural(tally.runs, "seed"))
        }
        (CampaignVerdict::Holds, None) => format!("HOLDS: {}", confidence_text(tally.failures(), tally.runs)),
        _ => format!("{word}: {}", proven(scenario)),
    };
    let has_passed = scenario.verdict() == CampaignVerdict::Holds;
    let skips = if has_passed { failed_tests::skip_summary(scenario) } else { String::new() };
    let longest = longest_fault(tally.longest_fault.filter(|_| has_passed && tally.suite.is_none()));
    caveats::with_undecided((style, line + &longest + &calls::other_findings(scenario) + &skips), from_ref(scenario))
}

/// What the findings of a suite are, in the words of its verdict.
fn suite_failures(scenario: &ScenarioResults) -> String {
    let violations = calls::violations(scenario).len() as u64;
    let of_calls = format!("{} with a broken call", plural(violations, "violation"));
    match violations {
        0 => failed_tests::summary(&scenario.tally),
        _ if scenario.tally.findings.is_empty() => of_calls,
        _ => format!("{of_calls}; {}", failed_tests::summary(&scenario.tally)),
    }
}

/// What the results of a scenario prove, in one sentence.
pub(super) fn proven(scenario: &ScenarioResults) -> String {
    match &scenario.explored {
        Some(model) => explored::verdict(scenario, model),
        None if !calls::violations(scenario).is_empty() => suite_failures(scenario),
        None => {
            let of_seeds = confidence_text(scenario.tally.failures(), scenario.tally.runs);
            match scenario.tally.failed_branches() {
                0 => of_seeds,
                failed => format!("{} in the guided search; {of_seeds}", plural(failed, "failure")),
            }
        }
    }
}

/// In how many runs something was found, such as "3 of 100 seeds".
pub(super) fn how_often([found, branches]: [u64; 2], scenario: &ScenarioResults) -> String {
    match &scenario.explored {
        Some(model) => format!("a run of {}", plural(model.story.len() as u64, "step")),
        None => {
            format!("{} of {}{}", count(found), plural(scenario.tally.runs, "seed"), and_branches(branches, scenario))
        }
    }
}

/// States the confidence interval of the failure rate in one sentence.
#[must_use]
pub fn confidence_text(failures: u64, runs: u64) -> String {
    let [low, high] = interval(failures, runs);
    match (failures, runs) {
        (_, 0) => "no seed was run".to_owned(),
        (0, 1) => "no failure in 1 seed".to_owned(),
        (0, _) => format!(
            "no failure in {}, which means a failure rate below {} at 95% confidence",
            plural(runs, "seed"),
            per_cent(high)
        ),
        _ => format!(
            "{} in {}, which means a failure rate from {} to {} at 95% confidence",
            plural(failures, "failure"),
            plural(runs, "seed"),
            per_cent(low),
            per_cent(high)
        ),
    }
}

/// Formats a rate in per cent with two significant digits.
fn per_cent(rate: f64) -> String {
    let rate = rate * 100.0;
    let places = match rate {
        10.0.. => 0,
        1.0.. => 1,
        0.1.. => 2,
        0.01.. => 3,
        0.001.. => 4,
        _ => 5,
    };
    format!("{rate:.places$}%")
}

pub(super) fn campaign_verdict(results: &Results) -> (TextStyle, String) {
    let (style, word) = verdict_word(results.verdict());
    let (style, word) = match results.verdict() {
        CampaignVerdict::Incomplete | CampaignVerdict::Holds if results.interrupted => {
            (TextStyle::Warning, "INTERRUPTED")
        }
        CampaignVerdict::Holds => (TextStyle::Good, "HOLDS"),
        _ => (style, word),
    };
    let sum = |of: fn(&ScenarioResults) -> u64| results.scenarios.iter().map(of).sum::<u64>();
    let failures = sum(|scenario| scenario.tally.failures() + scenario.tally.failed_branches());
    let failing = results.corpus.iter().filter(|case| case.is_bad()).count() as u64;
    let mut parts =
        vec![plural(results.scenarios.len() as u64, "scenario"), plural(sum(|scenario| scenario.tally.runs), "run")];
    if results.scenarios.is_empty() && !results.corpus.is_empty() {
        parts.clear();
    }
    let states = sum(|scenario| scenario.explored.as_ref().map_or(0, |model| model.states));
    let branches = sum(|scenario| scenario.guided.as_ref().map_or(0, |guided| guided.branches));
    parts.extend((branches > 0).then(|| branch_count(branches)));
    parts.extend((states > 0).then(|| plural(states, "state")));
    if failures > 0 {
        parts.push(plural(failures, "failure"));
        parts.push(plural(sum(|scenario| scenario.tally.findings.len() as u64), "finding"));
    }
    let points = sum(|scenario| scenario.calls.as_ref().map_or(0, |calls| calls.points.len() as u64));
    if points > 0 {
        let violations = plural(sum(|scenario| calls::violations(scenario).len() as u64), "violation");
        parts.push(format!("{}, {violations}", plural(points, "point")));
    }
    if !results.corpus.is_empty() {
        parts.push(format!("{} of {} failed", count(failing), plural(results.corpus.len() as u64, "corpus case")));
        let stale = results.corpus.iter().filter(|case| case.is_stale()).count() as u64;
        parts.extend((stale > 0).then(|| format!("{} stale", count(stale))));
    }
    let mut line = format!("{word}: {}", parts.join(", "));
    if results.all_skipped {
        line += "; every file was skipped or left out";
    } else if results.verdict() == CampaignVerdict::Vacuous && failures == 0 {
        line += "; no failures, but a required fault, event or check never happened";
    }
    if !results.skipped.is_empty() && !results.all_skipped {
        line += &format!("; {} skipped", plural(results.skipped.len() as u64, "other scenario"));
    }
    if !results.unusable.is_empty() {
        line += &format!("; {} could not be run", plural(results.unusable.len() as u64, "file"));
    }
    if results.interrupted {
        line += "; interrupted";
    }
    caveats::with_undecided((style, line), &results.scenarios)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_confidence_interval_is_stated_in_a_sentence() {
        assert_eq!(
            confidence_text(0, 10_000),
            "no failure in 10,000 seeds, which means a failure rate below 0.030% at 95% confidence"
        );
        assert_eq!(confidence_text(0, 1), "no failure in 1 seed");
        assert_eq!(
            confidence_text(10, 100),
            "10 failures in 100 seeds, which means a failure rate from 4.9% to 18% at 95% confidence"
        );
    }
}
