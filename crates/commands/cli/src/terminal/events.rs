//! The events that the stages of a campaign report while they run, and the lines that the terminal prints for them.

use std::path::Path;
use std::time::Duration;

use seedstorm_campaign::campaign::{Artifacts, Finding, ScenarioResults};
use seedstorm_campaign::shrink::ShrinkListener;
use seedstorm_kernel::activity::SlowRun;
use seedstorm_kernel::sim::FailureKind;
use seedstorm_model::conflict::Conflict;
use seedstorm_model::episode::Episode;
use seedstorm_model::label::Label;

use super::heartbeat;
use super::shell::{command, quote};
use crate::report::run::conflict;
use crate::report::terminal::{clipped, plural, without_colours};

/// How many of the needed runs are left, and about how long they take.
#[derive(Clone, Copy, Debug)]
pub struct Forecast {
    pub runs: u64,
    pub time: Duration,
}

/// What a campaign is doing. Places are counted from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Activity {
    Seeds,
    /// Other work, which this text shows in place of the runs.
    InsteadOfRuns(&'static str),
    /// Other work, which this text shows after the number of runs.
    AfterRuns(&'static str),
    Rechecking {
        seeds: usize,
    },

    Explaining {
        place: usize,
        count: usize,
    },
    Shrinking {
        place: usize,
        count: usize,
    },
}

#[derive(Clone, Copy)]
pub enum Event<'a> {
    Began(Activity),

    RunFinished {
        has_failed: bool,
    },
    /// One of the seeds that it takes to try each kind of fault has finished. The first forecast `is_news`, unless the
    /// user has set a limit.
    RoundAdvanced {
        forecast: Forecast,
        is_news: bool,
    },
    /// This many seeds are no longer needed.
    SeedsSkipped(u64),
    /// A run of this scenario is the first to fail in its way.
    RunFailed {
        file: &'a str,
        finding: &'a Finding,
        kept: Option<&'a Artifacts>,
    },

    /// The findings are saved, but not yet explained or shrunk.
    SearchEnded(&'a ScenarioResults),
    /// A finding has its report, and the work on it goes on.
    Reported(&'a Artifacts),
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
pub trait Listener: ShrinkListener + Sync {
    fn on(&self, event: Event<'_>);
}

impl Event<'_> {
    /// The note that the terminal prints for it.
    pub(super) fn note(self) -> Option<String> {
        match self {
            Self::NotSaved(why) => Some(format!("no reproducer was written: {why}")),
            Self::RoundAdvanced { forecast, is_news: true } if forecast.runs > 0 => Some(rest_of_round(forecast)),
            _ => None,
        }
    }

    /// The other lines that the terminal prints for it.
    pub(super) fn lines(self) -> Vec<String> {
        match self {
            Self::RunFailed { file, finding, kept } => vec![failed_run(file, finding, kept)],

            Self::Reported(Artifacts { report: Some(report), story, .. }) => {
                [format!("report: {report}")].into_iter().chain(story.iter().map(|line| format!("  {line}"))).collect()
            }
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

/// A time in whole seconds or minutes, as `--for` takes it.
pub fn rounded_up(time: Duration) -> String {
    match time.as_secs() + 1 {
        seconds @ ..=90 => format!("{}s", seconds.next_multiple_of(5)),
        seconds => format!("{}min", seconds.div_ceil(60)),
    }
}

pub(super) fn rest_of_round(Forecast { runs, time }: Forecast) -> String {
    format!("trying each mixture of faults takes {}, or about {}", plural(runs, "more seed"), rounded_up(time))
}

/// The line about a finding's first run. The report that follows has the details.
fn failed_run(file: &str, finding: &Finding, kept: Option<&Artifacts>) -> String {
    const MOST: usize = 120;
    let evidence = &finding.first.evidence;
    let whole = match (Conflict::of(evidence), &evidence.values[..]) {
        (Some(conflict), _) => conflict::sentence(&conflict),
        (None, _) if Episode::of(evidence).is_some() => evidence.kind.clone(),
        // The value is a sentence, whose meaning a label in front of it would change.
        (None, [(_, why)]) if finding.shape.fault == FailureKind::Liveness => {
            without_colours(&format!("{}: {why}", evidence.kind))
        }
        (None, _) => without_colours(&evidence.to_string()),
    };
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
