//! Comparison of a replay with what its reproducer recorded.

use seedstorm_campaign::campaign::answer::failure_title;
use serde::Serialize;

use crate::report::terminal::{TextFormat, TextReport, TextStyle, count, plural, without_colours};
use seedstorm_campaign::revision::revision;
use seedstorm_kernel::scenario::{Reproducer, Scenario};
use seedstorm_kernel::sim::{Failure, FailureKind, Outcome};
use seedstorm_model::conflict::Conflict;
use seedstorm_model::failure::FailureCause;

/// The differences between a replay and its reproducer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ReplayDiff {
    /// Whether the reproducer has a digest and nothing differs.
    pub exact: bool,
    /// The differences, one sentence each.
    pub differences: Vec<String>,
    /// What has changed on the machine or in seedstorm, for unmodified binaries. If the replay is exact, only the files
    /// that programs have read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<String>,
    /// Whether these changes have led to another run, which has the recorded verdict all the same.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub same_verdict: bool,
    /// How many nearby runs were made because the violation did not come back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nearby_runs: Option<u64>,
    /// Whether the run differs although none of the changes usually affects a run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unexplained: bool,
}

/// Whether a run shows the failure that a reproducer has recorded, or passes as that one did.
pub fn has_same_verdict(reproducer: &Reproducer, outcome: &Outcome) -> bool {
    match (&reproducer.verdict, outcome.failure()) {
        (Some(was), Some(is)) => was.recurs_as(&is),
        (was, is) => was.is_none() && is.is_none(),
    }
}

impl ReplayDiff {
    /// Compares the outcome of a run with the one that the reproducer recorded.
    #[must_use]
    pub fn of(reproducer: &Reproducer, outcome: &Outcome) -> Self {
        let mut differences = Vec::new();
        // A file without a digest was written by hand. That it has no verdict then does not mean that the run passes.
        let has_verdict = reproducer.verdict.is_some() || reproducer.digest.is_some();
        let (was, is) = (&reproducer.verdict, &outcome.failure());
        let is_same_run = reproducer.digest == Some(outcome.digest);
        let is_same = match (was, is) {
            (Some(was), Some(is)) if is_same_run => was.is_same(is),
            (Some(was), Some(is)) if !matches!(is.identity().cause, FailureCause::Other { .. }) => {
                was.is_same(is) && was.recurs_as(is)
            }
            // Versions up to 0.7 described the operations of a store in other words, and stored no conflict.
            (Some(was), Some(is)) if Conflict::of(&was.evidence).is_none() && Conflict::of(&is.evidence).is_some() => {
                was.is_same(is) && was.identity() == is.identity()
            }
            (Some(was), Some(is)) => was.in_current_words() == is.in_current_words(),
            _ => was == is,
        };
        if has_verdict && !is_same {
            // Only two failures need their details, to show how they differ.
            let has_details = was.is_some() && is.is_some();
            let [was, is] = [was, is].map(|failure| failure_text(failure.as_ref(), has_details));
            differences.push(format!("the file says: {was}; now: {is}"));
        }
        if let Some(digest) = reproducer.digest.filter(|&digest| digest != outcome.digest) {
            differences.push(format!("the file has digest {digest}; now it is {}", outcome.digest));
        }
        // Real time may decide after how many events an endless loop is stopped.
        let loops = is.as_ref().is_some_and(|is| matches!(is.identity().cause, FailureCause::EndlessLoop { .. }));
        if let Some(events) = reproducer.events.filter(|&events| events != outcome.events && !loops) {
            differences.push(format!(
                "the file counts {}; the replay has {}",
                plural(events, "event"),
                count(outcome.events)
            ));
        }
        let exact = reproducer.digest.is_some() && differences.is_empty();
        Self { exact, differences, changes: Vec::new(), same_verdict: false, nearby_runs: None, unexplained: false }
    }

    /// The same, on a machine with these changes.
    #[must_use]
    pub fn after(changes: &Changes, reproducer: &Reproducer, outcome: &Outcome) -> Self {
        let diff = Self::of(reproducer, outcome);
        let unexplained =
            changes.likely.is_empty() && !changes.unlikely.is_empty() && reproducer.digest != Some(outcome.digest);
        let changes = if reproducer.digest == Some(outcome.digest) { changes.likely.clone() } else { changes.all() };
        let same_verdict = !diff.exact && !changes.is_empty() && has_same_verdict(reproducer, outcome);
        Self { changes, same_verdict, unexplained, ..diff }
    }
}

fn failure_text(failure: Option<&Failure>, has_details: bool) -> String {
    let Some(Failure { kind, property, at, evidence }) = failure else { return "no failure".to_owned() };
    let text = without_colours(&evidence.to_string());
    match kind {
        FailureKind::Panic => format!("panic at {at} ({evidence})"),
        FailureKind::Endless => format!("event limit reached at {at}"),
        _ if failure_title(property, evidence) != property => format!("a violation at {at} ({text})"),
        _ => format!("{property} violated at {at} ({})", if has_details { &text } else { &evidence.kind }),
    }
}

/// Formats the heading of a replay: the file, the protocol, the seed, and what the scenario is about.
#[must_use]
pub fn heading(source: &str, reproducer: &Reproducer, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    let seed = reproducer.seed.map_or_else(String::new, |seed| format!(", seed {seed}"));
    out.line(TextStyle::Heading, &format!("{source}: {}{seed}", reproducer.scenario.protocol));
    out.line(TextStyle::Plain, &reproducer.scenario.about);
    out.into_text()
}

/// Formats the comparison as text.
#[must_use]
pub fn text(comparison: &ReplayDiff, reproducer: &Reproducer, outcome: &Outcome, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    out.raw("");
    if comparison.exact {
        let events = plural(outcome.events, "event");
        out.line(TextStyle::Good, &format!("Replayed exactly: digest {}, {events}.", outcome.digest));
    } else if comparison.differences.is_empty() {
        out.line(TextStyle::Warning, "The file has no digest, so the replay cannot be verified.");
    } else if let Some(first) = comparison.changes.first().filter(|_| comparison.same_verdict) {
        out.line(TextStyle::Warning, &format!("{}; {first}.", same_verdict_text(comparison, reproducer, outcome)));
    } else {
        let heading = match (comparison.nearby_runs, comparison.changes.first()) {
            (Some(runs), Some(first)) => {
                format!("NOT REPRODUCED, not even by {} with the same faults; {first}.", plural(runs, "nearby run"))
            }
            (None, Some(first)) if reproducer.digest != Some(outcome.digest) => format!("NOT THE SAME RUN: {first}."),
            _ => format!("NOT THE SAME RUN: {}.", likely_reason(reproducer, outcome)),
        };
        out.line(TextStyle::Bad, &heading);
        for difference in &comparison.differences {
            out.row_in(TextStyle::Bad, "differs", difference);
        }
    }
    let is_in_heading = !comparison.exact && (comparison.same_verdict || reproducer.digest != Some(outcome.digest));
    for change in comparison.changes.iter().skip(is_in_heading.into()) {
        out.row(if comparison.exact { "no effect" } else { "also" }, change);
    }
    if comparison.unexplained {
        out.row("note", "no file that the run has read differs, so the reproducer may also have been edited");
    }
    out.into_text()
}

fn same_verdict_text(comparison: &ReplayDiff, reproducer: &Reproducer, outcome: &Outcome) -> String {
    match (reproducer.verdict.as_ref().zip(outcome.failure()), comparison.nearby_runs) {
        (None, _) => "A different run, which also passes".to_owned(),
        (_, Some(runs)) => format!("The violation came back in nearby run {runs}, which has the same faults"),
        (Some((was, is)), _) if *was == is => "The same violation at the same instant".to_owned(),
        (Some((was, is)), _) if was.at == is.at => "The same property is violated at the same instant".to_owned(),
        (Some((was, is)), _) => format!("The same property is violated, at {} instead of {}", is.at, was.at),
    }
}

/// Why a run with the recorded digest can have another verdict.
pub(crate) const CHECKER_DIFFERS: &str = "the events are the same, but the checker's verdict is not; either the checker has \
    changed, or it needs something that its simulated machine lacks, such as your environment variables or a file that \
    its command does not name";

/// Whether the checker of this scenario runs in a simulated machine.
pub(crate) fn has_confined_checker(scenario: &Scenario) -> bool {
    scenario.workload.get("confine_checker").is_some_and(|is_on| is_on == true)
}

/// Returns the most likely reason for a difference.
fn likely_reason(reproducer: &Reproducer, outcome: &Outcome) -> String {
    if reproducer.digest == Some(outcome.digest) && has_confined_checker(&reproducer.scenario) {
        return CHECKER_DIFFERS.to_owned();
    }
    let ours = env!("CARGO_PKG_VERSION");
    let theirs = reproducer.revision.as_deref();
    if reproducer.version == ours
        && let (Some(theirs), Some(ours)) = (theirs, revision())
        && theirs != ours
    {
        format!("the file was written by revision {theirs}, this is {ours}")
    } else if reproducer.version == ours && reproducer.environment.is_some() {
        "the file was edited, or the programs have seen a difference that it does not record, such as a file that \
         they only look for, or that only one user may see"
            .to_owned()
    } else if reproducer.version == ours {
        "the file was edited, or seedstorm or the protocol has changed since it was written".to_owned()
    } else {
        format!("the file was written by seedstorm {:?}, this is {ours}", reproducer.version)
    }
}

/// What has changed since a reproducer was written, each as a short sentence. The likeliest causes come first.
#[derive(Clone, Debug, Default)]
pub struct Changes {
    /// Those of the engine, and of files that programs have read.
    pub likely: Vec<String>,
    /// Those that a run usually does not notice.
    pub unlikely: Vec<String>,
}

impl Changes {
    /// All of them.
    #[must_use]
    pub fn all(&self) -> Vec<String> {
        [&self.likely[..], &self.unlikely].concat()
    }
}
