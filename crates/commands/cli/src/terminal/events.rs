//! The events that the stages of a campaign report while they run, and the lines that the terminal prints for them.

use std::path::Path;

use seedstorm_application::roles;
use seedstorm_base::digits::plural;
use seedstorm_campaign::calls::{self, Certainty, Dismissal, Progress};
use seedstorm_campaign::campaign::call_summary::FindingGroup;
use seedstorm_campaign::campaign::{Artifacts, Finding, ScenarioResults};
use seedstorm_campaign::shrink::ShrinkListener;
use seedstorm_kernel::activity::SlowRun;
use seedstorm_kernel::scenario::{Document, Scenario};
use seedstorm_model::label::Label;
use seedstorm_oracle::results::CallResults;

use super::heartbeat;
use super::shell::{command, quote};
use crate::report::campaign::builder::calls::{why_no_point, workload_text};
use crate::report::terminal::{clipped, without_colours};

/// What a campaign is doing. Places are counted from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Activity {
    TrialRun,
    Seeds,
    Recording,
    Rechecking { seeds: usize },
    RunningWithoutFaults,
    TryingTimings,
    Explaining { place: usize, count: usize },
    Shrinking { place: usize, count: usize },
}

#[derive(Clone, Copy)]
pub(crate) enum Event<'a> {
    Began(Activity),
    TrialRunEnded {
        stated: &'a Document,
        completed: &'a Scenario,
    },
    /// This preset of faults has no effect on a suite.
    NoServiceToStrike {
        level: &'a str,
    },
    RunFinished {
        has_failed: bool,
    },
    /// This many seeds are no longer needed.
    SeedsSkipped(u64),
    /// A run of this scenario is the first to fail in its way.
    RunFailed {
        file: &'a str,
        finding: &'a Finding,
        kept: Option<&'a Artifacts>,
    },
    /// The planner has something to tell.
    Search(&'a calls::Event),
    NoTestPassed,
    NoCallToBreak(&'a CallResults),
    CallsBroken(Progress),
    /// The results of earlier commands cannot be read or saved, for this reason.
    NoHistory(&'a str),
    /// The findings are saved, but not yet explained or shrunk.
    SearchEnded(&'a ScenarioResults),
    /// The reproducer of a warning cannot be written, for this reason.
    NotSaved(&'a str),
    ShrunkWithNote {
        path: &'a Path,
        note: &'a str,
    },
    /// This many cases were not shrunk. `first` is the reproducer of one.
    NoTimeToShrink {
        first: &'a str,
        count: usize,
    },
    /// The campaign has ended, and says what its time limit has cancelled.
    Ended {
        file: &'a str,
        cancelled_run: Option<&'a SlowRun>,
        has_cancelled_follow_up: bool,
    },
}

/// Receives the events of all threads. It has no access to the campaign, so no result can depend on it.
pub(crate) trait Listener: ShrinkListener + Sync {
    fn on(&self, event: Event<'_>);
}

impl Event<'_> {
    /// The notes that the terminal prints for it.
    pub(super) fn notes(self) -> Vec<String> {
        match self {
            Self::TrialRunEnded { stated, completed } => roles::notes(stated.value(), completed),
            Self::NoServiceToStrike { level } => {
                vec![format!(
                    "--faults {level} finds no service that it can inject faults into, so the level is timing"
                )]
            }
            Self::Search(calls::Event::Recorded(workload)) => vec![workload_text(*workload)],
            Self::NoHistory(why) => vec![why.to_owned()],
            Self::NotSaved(why) => vec![format!("no reproducer was written: {why}")],
            Self::NoTestPassed => vec!["no call is broken, because no test is known to pass".to_owned()],
            Self::NoCallToBreak(calls) => vec![format!("only timing is tested, because {}", why_no_point(calls))],
            _ => Vec::new(),
        }
    }

    /// The other lines that the terminal prints for it.
    pub(super) fn lines(self) -> Vec<String> {
        match self {
            Self::RunFailed { file, finding, kept } => vec![failed_run(file, finding, kept)],
            Self::Search(event) => Vec::from_iter(line_of_search(event)),
            Self::ShrunkWithNote { path, note } => vec![format!("{}: {note}", path.display())],
            Self::NoTimeToShrink { first, count } => {
                let remedy = format!("raise --shrink-time, or run {} {}", command("shrink"), quote(first));
                vec![format!("there was no time to shrink {count} of the findings; {remedy}")]
            }
            Self::Ended { file, cancelled_run, has_cancelled_follow_up } => {
                let of_search = cancelled_run
                    .map(|run| format!("ended the search and cancelled its last runs; {}", heartbeat::describe(run)));
                let of_rest = has_cancelled_follow_up
                    .then(|| "ended the work before all runs were repeated and all findings were explained".to_owned());
                of_search
                    .into_iter()
                    .chain(of_rest)
                    .map(|it| format!("{file}: the time limit, which --for sets, has {it}"))
                    .collect()
            }
            _ => Vec::new(),
        }
    }
}

fn line_of_search(event: &calls::Event) -> Option<String> {
    Some(match event {
        calls::Event::Found(finding, _) | calls::Event::Dismissed(finding, _) if finding.rule.is_noisy() => {
            return None;
        }
        calls::Event::Recorded(_) => return None,
        calls::Event::Found(finding, certainty) => {
            let word = match certainty {
                Certainty::Suspected => "found (unconfirmed)",
                Certainty::Established if finding.rule.is_warning() => "warning",
                Certainty::Established => "found",
            };
            let mut line = format!("{word}: {}", clipped(&FindingGroup(vec![finding]).headline(), 300));
            line.extend(finding.reproducer.iter().map(|path| format!("; the reproducer so far is {path}")));
            line
        }
        calls::Event::Dismissed(finding, why) => {
            let why = match why {
                Dismissal::Control => "a run without the fault fails too",
                Dismissal::Confirmation => "a further run with the same fault does not show it",
                Dismissal::LaterTests => "it does not show when the later tests are taken into account",
            };
            format!("dismissed: {}: {why}", FindingGroup(vec![finding]).title())
        }
        calls::Event::LastPassBegan(runs) => {
            let runs = plural(*runs, "more thorough run");
            format!("progress: the search is complete; while time remains, a last pass makes {runs}")
        }
    })
}

/// The line about a finding's first run. The report that follows has the details.
fn failed_run(file: &str, finding: &Finding, kept: Option<&Artifacts>) -> String {
    const MOST: usize = 120;
    let evidence = &finding.first.evidence;
    let whole = without_colours(&evidence.to_string());
    // An output usually ends with its error, which must not be cut off.
    let evidence = match (evidence.details().last().and_then(Label::of), whole.char_indices().nth_back(MOST * 2 / 3)) {
        (Some(Label::LastOutput), Some((end, _))) if end > MOST / 3 => {
            format!("{}: ...{}", evidence.kind, &whole[end..])
        }
        _ => clipped(&whole, MOST),
    };
    let name = if finding.title() == finding.name() { format!("{}: ", finding.name()) } else { String::new() };
    let mut line = format!("found: {file}: {}: {name}{evidence}", finding.first.name());
    if let Some(kept) = kept {
        line.extend(kept.tight_timeout.iter().map(|tight| format!("; {}", tight.summary())));
        line += &format!("; until a shorter run replaces it, the reproducer is {}", kept.reproducer);
    }
    line
}
