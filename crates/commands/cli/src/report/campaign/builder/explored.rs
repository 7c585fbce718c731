//! What a report says about a small model whose runs were explored.

use crate::report::campaign::report;
use crate::report::terminal::{bytes, count, plural};
use seedstorm_campaign::campaign::{Explored, Finding, ScenarioResults};
use seedstorm_explore::{Limit, Search, Stage};
use seedstorm_kernel::sim::FailureKind;

/// What exploring has left out, if it has found no violation.
pub(super) fn limits(scenario: &ScenarioResults) -> Vec<report::Limit> {
    let (Some(explored), None) = (&scenario.explored, finding(scenario)) else { return Vec::new() };
    let mut all = Vec::from_iter(explored.unconfirmed.iter().map(|what| report::Limit::warning("in the model", what)));
    for gap in &explored.not_exhausted {
        all.push(report::Limit::warning("note", format!("not fully explored: {gap}")));
    }
    if !explored.never_evaluated.is_empty() {
        all.push(report::Limit::note("note", format!("never evaluated: {}", explored.never_evaluated.join(", "))));
    }
    all.push(report::Limit::note(
        "checked",
        if explored.liveness { "safety and liveness" } else { "safety, not liveness" },
    ));
    all
}

fn finding(scenario: &ScenarioResults) -> Option<&Finding> {
    scenario.tally.findings.first().or(scenario.tally.expected.as_ref())
}

/// What exploring proves, in one line.
pub(crate) fn verdict(scenario: &ScenarioResults, explored: &Explored) -> String {
    let states = plural(explored.states, "state");
    let steps = plural(explored.story.len() as u64, "step");
    if let Some(finding) = finding(scenario) {
        let property = &finding.shape.property;
        let what = match finding.shape.fault {
            _ if scenario.tally.findings.is_empty() => format!("VIOLATED AS EXPECTED: {property},"),
            FailureKind::Safety => format!("VIOLATED: {property},"),
            FailureKind::Liveness => format!("VIOLATED: {property}: the nodes do not recover"),
            FailureKind::Panic => "PANICKED".to_owned(),
            FailureKind::Endless => "UNKNOWN: a run does not end".to_owned(),
        };
        return format!(
            "{what} after {steps}{}",
            if explored.is_shortest { "; no shorter run has a violation" } else { "" }
        );
    }
    let why = match explored.limit {
        None if !explored.vacuous.is_empty() => return format!("VACUOUS: too little happens in all {states}"),
        None if explored.is_incomplete => return format!("NOT ALL CHECKED: no violation in {states}"),
        None if explored.not_exhausted.is_empty() => return format!("HOLDS in all {states}"),
        None => return format!("HOLDS in all {states}, apart from what was not fully explored"),
        Some(Limit::Violation) => {
            return format!("UNKNOWN: an ordinary run of these {steps} does not reproduce the model's violation");
        }
        Some(Limit::States) => "at the state limit",
        Some(Limit::Time) => "at the time limit",
        Some(Limit::Memory) => "at the memory limit",
        Some(Limit::Interrupt) => "by an interrupt",
    };
    let seen = [
        (explored.states > 0).then_some(states),
        explored.all_within.map(|steps| format!("any run of up to {}", plural(steps, "step"))),
        explored.has_walked.then(|| "random walks".to_owned()),
    ];
    format!(
        "NOT ALL SEEN: no violation in {}; stopped {why}",
        seen.into_iter().flatten().collect::<Vec<_>>().join(", nor in ")
    )
}

/// How far a search is: its states, depth, speed and memory.
pub(crate) fn stage(stage: &Stage) -> String {
    let (name, what) = match stage.search {
        Search::Breadth => ("breadth first", plural(stage.states, "state")),
        Search::Depth => ("depth first", plural(stage.states, "state")),
        Search::Walks => ("random walks", format!("{}, {}", plural(stage.walks, "walk"), plural(stage.states, "step"))),
    };
    let seconds = stage.took.as_secs_f64();
    let rate = count((stage.states as f64 / seconds.max(1e-6)) as u64);
    format!("{name}: {what}, depth {}, {seconds:.2} s, {rate}/s, {}", count(stage.depth), bytes(stage.memory))
}
