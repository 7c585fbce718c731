//! Comparison of a replay with what its reproducer recorded.

use serde::Serialize;

use crate::report::terminal::{TextFormat, TextReport, TextStyle, count};
use seedstorm_campaign::revision::revision;
use seedstorm_kernel::scenario::{Reproducer, Scenario};
use seedstorm_kernel::sim::{Failure, FailureKind, Outcome};

/// The differences between a replay and its reproducer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ReplayDiff {
    /// Whether the reproducer has a digest and nothing differs.
    pub exact: bool,
    /// The differences, one sentence each.
    pub differences: Vec<String>,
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
            _ => was == is,
        };
        if has_verdict && !is_same {
            differences.push(format!(
                "the file says: {}; now: {}",
                failure_text(was.as_ref()),
                failure_text(is.as_ref())
            ));
        }
        if let Some(digest) = reproducer.digest.filter(|&digest| digest != outcome.digest) {
            differences.push(format!("the file has digest {digest}; now it is {}", outcome.digest));
        }
        if let Some(events) = reproducer.events.filter(|&events| events != outcome.events) {
            differences.push(format!(
                "the file counts {} events; now there are {}",
                count(events),
                count(outcome.events)
            ));
        }
        Self { exact: reproducer.digest.is_some() && differences.is_empty(), differences }
    }
}

fn failure_text(failure: Option<&Failure>) -> String {
    match failure {
        None => "no failure".to_owned(),
        Some(Failure { kind: FailureKind::Panic, at, evidence, .. }) => format!("panic at {at} ({evidence})"),
        Some(Failure { kind: FailureKind::Endless, at, .. }) => format!("event limit reached at {at}"),
        Some(Failure { property, at, evidence, .. }) => format!("{property} violated at {at} ({evidence})"),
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
        let events = count(outcome.events);
        out.line(TextStyle::Good, &format!("Replayed exactly: digest {}, {events} events.", outcome.digest));
    } else if comparison.differences.is_empty() {
        out.line(TextStyle::Warning, "The file has no digest, so the replay cannot be verified.");
    } else {
        out.line(TextStyle::Bad, &format!("NOT THE SAME RUN: {}.", likely_reason(reproducer, outcome)));
        for difference in &comparison.differences {
            out.row_in(TextStyle::Bad, "differs", difference);
        }
    }
    out.into_text()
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
    } else if reproducer.version == ours {
        "the file was edited, or seedstorm or the protocol has changed since it was written".to_owned()
    } else {
        format!("the file was written by seedstorm {:?}, this is {ours}", reproducer.version)
    }
}
