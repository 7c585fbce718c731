//! Instants of a run as users name them, and the run that stops at one.

use std::cell::RefCell;
use std::fmt;
use std::rc::Rc;
use std::str::FromStr;

use seedstorm_base::ids::NodeId;
use seedstorm_base::suggest::unknown_name;
use seedstorm_base::time::Time;
use seedstorm_campaign::runner::inspection::{Inspection, StopPoint, StoppedRun};
use seedstorm_campaign::runner::{RunOptions, RunResult, give_up};
use seedstorm_cli::options::added::ViolationTime;
use seedstorm_cli::pipeline::run_request::RunRequest;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::interrupt;
use seedstorm_cli::terminal::spinner::Spinner;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_model::process::computer::Computer;

/// A place in a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Instant {
    Time(Time),
    Point(StopPoint),
    Violation,
}

impl FromStr for Instant {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Ok(match text.split_once(':') {
            Some(("line", "")) => return Err("name a part of the line, as in line:ready".to_owned()),
            Some(("line", part)) => Self::Point(StopPoint::Line(part.to_owned())),
            Some(("fault", id)) => Self::Point(StopPoint::Fault(id.to_owned())),
            _ if text == "violation" => Self::Violation,
            _ if text.starts_with(|first: char| first.is_alphabetic()) => {
                Self::Point(StopPoint::Fault(text.to_owned()))
            }
            _ => Self::Time(text.parse().map_err(|error| format!("{error}"))?),
        })
    }
}

impl fmt::Display for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Time(time) => time.fmt(f),
            Self::Point(StopPoint::Fault(id)) => write!(f, "the fault {id} begins"),
            Self::Point(StopPoint::Line(text)) => write!(f, "any program logs {text:?}"),
            Self::Violation => f.write_str("its recorded violation"),
        }
    }
}

/// The way to the instants of a run, and the node that is visited there.
pub(super) struct Route<'a> {
    pub(super) request: RunRequest<'a>,
    pub(super) violation: ViolationTime<'a>,
    pub(super) node: NodeId,
    pub name: String,
}

/// Ends a run whose result is of no interest, without the checks at its end.
pub(super) fn abandon() -> ! {
    give_up(ScenarioError::new("", "the run was left"))
}

/// The machine of a node, or why it has none.
pub(super) fn computer_of<'a>(
    run: &'a mut dyn StoppedRun,
    (node, name): (NodeId, &str),
) -> Result<&'a mut dyn Computer, CliError> {
    let (now, condition) = (run.now(), run.condition(node));
    run.computer(node).ok_or_else(|| {
        let why = match condition.as_str() {
            "down" | "stopped for good" => format!("is {condition}"),
            _ => "runs no program".to_owned(),
        };
        CliError::input(format!(
            "at {now}, {name} {why}; choose another instant with --at, or export its disk with --files"
        ))
    })
}

impl Route<'_> {
    /// The options of a run that stops at an instant.
    pub(super) fn options(&self, instant: &Instant) -> Result<RunOptions<'static>, CliError> {
        let ids = || self.request.plan.timeline.iter().map(|entry| entry.id.as_str());
        let (until, stop_at) = match instant {
            Instant::Time(time) => (Some(*time), None),
            Instant::Point(StopPoint::Fault(id)) if ids().all(|known| known != id) => {
                let message =
                    format!("--at: {id:?} is neither a time, nor line:TEXT, nor violation, nor a fault of this run");
                return Err(CliError::input(unknown_name(&message, id, ids())));
            }
            Instant::Point(point) => (None, Some(point.clone())),
            Instant::Violation => match (self.violation)()? {
                Some(at) => (Some(Time(at.0.saturating_sub(1))), None),
                None => return Err(CliError::input("this run has no violation; name an instant, such as --at 2.5s")),
            },
        };
        let mut inspection = Inspection::default();
        inspection.settings.stop_at = stop_at;
        Ok(RunOptions { until, inspection, stop: Some(interrupt::stop_flag()), ..RunOptions::default() })
    }

    /// The error of a run that has ended before an instant.
    pub(super) fn missed(instant: &Instant, result: &RunResult) -> CliError {
        match result.outcome.ended_at {
            at if result.interrupted => {
                CliError::new(Exit::Interrupted, format!("interrupted at {at} of virtual time"))
            }
            at => CliError::input(format!("--at: the run ends at {at}, before {instant}")),
        }
    }

    /// Runs up to an instant, and calls `visit` there. That returns its result, and whether the run is to be completed.
    pub(super) fn visit<T: 'static>(
        &self,
        instant: &Instant,
        visit: impl FnOnce(&mut dyn StoppedRun) -> (T, bool) + 'static,
    ) -> Result<(T, Option<RunResult>), CliError> {
        let (mut options, visited) = (self.options(instant)?, Rc::new(RefCell::new(None)));
        let (until, slot, spinner) = (options.until, Rc::clone(&visited), Spinner::start("running up to the instant"));
        options.inspection.visitor = Some(Box::new(move |run| {
            drop(spinner);
            if until.is_none_or(|until| run.now() >= until) {
                let (value, completes) = visit(run);
                slot.replace(Some((value, completes)));
                if !completes {
                    abandon();
                }
            }
        }));
        let RunRequest { runner, scenario, plan } = self.request;
        let result = runner.run(scenario, plan.clone(), options);
        match visited.take() {
            Some((value, false)) => Ok((value, None)),
            Some((value, true)) => Ok((value, Some(result?))),
            None => Err(Self::missed(instant, &result?)),
        }
    }
}
