//! What a machine tells the orchestrator, and what it is told.
//!
//! Events travel as facts, so that digests and traces have them. Their names begin with a capital letter, which no fact
//! of a scenario does.

use seedstorm_base::json;
use seedstorm_base::time::Span;
use seedstorm_model::orchestrator::AssertionKind;
use seedstorm_supervisor::Exit;

use crate::fact::Fact;

/// The names under which a run counts these facts. They say nothing that its results do not say better.
pub(crate) const COUNTED_AS: [&str; 9] = [
    "exited",
    "command_ended",
    "assertion",
    "uses_sdk",
    "setup_complete",
    "stop_faults",
    "measured",
    "malformed_report",
    "volume_changed",
];

/// A command that runs beside the program of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Task {
    Healthcheck,
    /// The test with this index.
    Test(usize),
}

/// An instruction for a machine. The orchestrator numbers the commands that it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    /// Starts the program, or starts it again.
    Start,
    Run(u32, Task),
    Kill(u32),
}

/// One report about an assertion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Evaluation {
    pub(crate) kind: AssertionKind,
    pub(crate) message: String,
    /// `None` in an entry of a catalog, which only says that the assertion exists.
    pub(crate) condition: Option<bool>,
    pub(crate) location: String,
    pub(crate) details: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    /// The program has exited, with its name and its last output.
    Exited(Exit, String, String),
    /// A command has ended, with its last output. It has no exit if it died with the program of its service.
    CommandEnded(u32, Option<Exit>, String),
    Assertion(Evaluation),
    /// A program uses an SDK of Antithesis, or its format.
    UsesSdk,
    SetupComplete,
    StopFaults(Span),
    /// A number for sweeps, in thousandths.
    Measured(String, u64),
    /// A report that cannot be read, and why.
    MalformedReport(String),
    /// A machine has changed a shared volume, and another one waits for that.
    VolumeChanged,
}

fn exit_text(exit: Exit) -> String {
    match exit {
        Exit::Code(code) => code.to_string(),
        Exit::Signal(number) => format!("signal {number}"),
    }
}

fn exit_in(text: &str) -> Option<Exit> {
    let signal = text.strip_prefix("signal ").and_then(|number| number.parse().ok());
    signal.map(Exit::Signal).or_else(|| text.parse().ok().map(Exit::Code))
}

impl From<Event> for Fact {
    fn from(event: Event) -> Self {
        let (name, values) = match event {
            Event::Exited(exit, program, output) => ("Exited", vec![exit_text(exit), program, output]),
            Event::CommandEnded(id, exit, output) => {
                ("CommandEnded", vec![id.to_string(), exit.map_or("interrupted".to_owned(), exit_text), output])
            }
            Event::Assertion(Evaluation { kind, message, condition, location, details }) => {
                let condition = condition.map_or("declared".to_owned(), |holds| holds.to_string());
                ("Assertion", vec![message, kind.name().replace(' ', "_"), condition, location, details])
            }
            Event::UsesSdk => ("UsesSdk", Vec::new()),
            Event::SetupComplete => ("SetupComplete", Vec::new()),
            Event::StopFaults(span) => ("StopFaults", vec![span.to_string()]),
            Event::Measured(name, value) => ("Measured", vec![name, value.to_string()]),
            Event::MalformedReport(why) => ("MalformedReport", vec![why]),
            Event::VolumeChanged => ("VolumeChanged", Vec::new()),
        };
        Self::new(name, values)
    }
}

impl Event {
    /// The event that a fact stands for, if any.
    pub(crate) fn of(fact: &Fact) -> Option<Self> {
        Some(match (fact.name.as_str(), fact.values.as_slice()) {
            ("Exited", [exit, program, output]) => Self::Exited(exit_in(exit)?, program.clone(), output.clone()),
            ("CommandEnded", [id, exit, output]) => Self::CommandEnded(id.parse().ok()?, exit_in(exit), output.clone()),
            ("Assertion", [message, kind, condition, location, details]) => Self::Assertion(Evaluation {
                kind: json::from_value(&kind.as_str().into()).ok()?,
                message: message.clone(),
                condition: condition.parse().ok(),
                location: location.clone(),
                details: details.clone(),
            }),
            ("UsesSdk", []) => Self::UsesSdk,
            ("SetupComplete", []) => Self::SetupComplete,
            ("StopFaults", [span]) => Self::StopFaults(span.parse().ok()?),
            ("Measured", [name, value]) => Self::Measured(name.clone(), value.parse().ok()?),
            ("MalformedReport", [why]) => Self::MalformedReport(why.clone()),
            ("VolumeChanged", []) => Self::VolumeChanged,
            _ => return None,
        })
    }
}
