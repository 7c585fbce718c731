//! Facts about a program, and the patterns that find them in what it says.

use std::fmt;
use std::hash::{Hash, Hasher};

use regex_lite::{Captures, Regex};
use seedstorm_application::event::{CommandEnd, Evaluation, Event, ProgramEnd, StoreEvent};
use seedstorm_base::rng::content_hash;
use seedstorm_kernel::capture;
use seedstorm_model::process::capture::{LifecycleEvent, NodeEvent};
use seedstorm_model::process::{Io, Process};
use seedstorm_suite::TestProgress;
use seedstorm_supervisor::Exit;

/// The fact of a program that was started again on the same machine. If a script does that, a pattern can say so.
pub(crate) const RESTARTED: &str = "restarted";

/// The fact of a client's program that has ended.
pub(crate) const CLIENT_ENDED: &str = "client_ended";

/// How many characters of a value are kept.
const LONGEST: usize = 200;

/// The name of the fact that a question has got no answer.
pub(crate) fn unanswered(question: &str) -> String {
    format!("{question}_unanswered")
}

/// Something that a program has logged, or has answered.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fact {
    /// Its name in the scenario.
    pub name: String,
    /// What the groups of its pattern have matched. Of a long text, only the start and a hash are kept.
    pub values: Vec<String>,
}

impl Fact {
    pub(crate) fn new(name: &str, values: Vec<String>) -> Self {
        Self { name: name.to_owned(), values }
    }
}

impl fmt::Debug for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        let shown = |value: &String| if value.parse::<u64>().is_ok() { value.clone() } else { format!("{value:?}") };
        let values: Vec<String> = self.values.iter().map(shown).collect();
        if values.is_empty() { Ok(()) } else { write!(f, "({})", values.join(", ")) }
    }
}

/// What a node reports to the scheduler. Events go the same way as facts, so that a crash in the middle of a turn can
/// lose them, and so that digests and traces have them.
#[derive(Clone, PartialEq, Eq)]
pub enum NodeFact {
    /// A fact of the scenario, which invariants check and faults can wait for.
    Reported(Fact),
    /// An event for the lifecycle of the application.
    Event(Event),
}

const fn name_of(event: &StoreEvent) -> &'static str {
    match event {
        StoreEvent::Probed(_) => "Probed",
        StoreEvent::LetsClientsReach
        | StoreEvent::CutMayEnd
        | StoreEvent::IsAlone(_)
        | StoreEvent::WroteLarger(_)
        | StoreEvent::CutOffHangs
        | StoreEvent::Rehearsed { .. } => "Rehearsal",
        StoreEvent::Recovery(_) | StoreEvent::Avoided(_) | StoreEvent::StillDelivers => "Recovery",
        StoreEvent::Unrecognised { .. } => "UnrecognisedAnswer",
        StoreEvent::Lacks(_) => "LacksWrite",
        StoreEvent::Acknowledged(_) => "Acknowledged",
        StoreEvent::Answered(_) => "Answered",
        StoreEvent::Compared(_) => "Compared",
        StoreEvent::Rewrote => "Rewrote",
        StoreEvent::Restarts => "Restarts",
    }
}

impl NodeFact {
    /// The form in which digests and traces have it. The name of an event begins with a capital letter, which no fact
    /// of a scenario does. Nothing reads an event back from this form.
    pub(crate) fn to_fact(&self) -> Fact {
        let event = match self {
            Self::Reported(fact) => return fact.clone(),
            Self::Event(event) => event.clone(),
        };
        let exit_text = |exit: Exit| match exit {
            Exit::Code(code) => code.to_string(),
            Exit::Signal(number) => format!("signal {number}"),
        };
        let (name, values) = match event {
            Event::Exited(ProgramEnd { program, exit, last_output, .. }) => {
                ("Exited", vec![exit_text(exit), program, last_output])
            }
            Event::CommandEnded(CommandEnd { id, exit, last_output, .. }) => {
                ("CommandEnded", vec![id.to_string(), exit.map_or("interrupted".to_owned(), exit_text), last_output])
            }
            Event::Assertion(Evaluation { kind, message, condition, location, details }) => {
                let condition = condition.map_or("declared".to_owned(), |holds| holds.to_string());
                ("Assertion", vec![message, kind.name().replace(' ', "_"), condition, location, details])
            }
            Event::SuiteReady(id) => ("SuiteReady", vec![id.to_string()]),
            Event::TestProgress(events) => {
                let text = |event| match event {
                    TestProgress::Began(name) => format!("Began {name}"),
                    TestProgress::Ended(test) => format!("{:?} {}", test.status, test.name),
                };
                ("TestProgress", events.into_iter().map(text).collect())
            }
            Event::Opened(all) => ("Opened", all.iter().map(|it| it.processes[0].to_string()).collect()),
            Event::WroteSqlite => ("WroteSqlite", Vec::new()),
            Event::UsesSdk => ("UsesSdk", Vec::new()),
            Event::SetupComplete => ("SetupComplete", Vec::new()),
            // Digests cover this name.
            Event::WarmedUp(result) => ("StoreTried", vec![result.is_ok().to_string()]),
            Event::Store(event) => (name_of(&event), Vec::new()),
            Event::LeaderPhrase(phrase) => ("LeaderPhrase", vec![phrase.shortest]),
            Event::StopFaults(span) => ("StopFaults", vec![span.to_string()]),
            Event::PauseFaults(is_paused) => ("PauseFaults", vec![is_paused.to_string()]),
            Event::Listening(ports) => ("Listening", ports.iter().map(u16::to_string).collect()),
            Event::Measured { name, thousandths } => ("Measured", vec![name, thousandths.to_string()]),
            Event::MalformedReport(why) => ("MalformedReport", vec![why]),
            Event::EndlessLoop(found) => ("EndlessLoop", vec![found.program]),
            Event::VolumeChanged => ("VolumeChanged", Vec::new()),
        };
        Fact::new(name, values)
    }

    /// Reports it to the scheduler. If the run is captured, the account first learns what an event means.
    pub(crate) fn report<P: Process<Fact = Self>>(self, io: &mut Io<'_, P>) {
        let meaning = match &self {
            // The account shows a malformed report like any fact.
            Self::Reported(_) | Self::Event(Event::MalformedReport(_)) => None,
            Self::Event(Event::Exited(end)) => Some(match end.exit {
                Exit::Code(code) => LifecycleEvent::Exited(code),
                Exit::Signal(signal) => LifecycleEvent::Killed(signal),
            }),
            Self::Event(_) => Some(LifecycleEvent::Internal),
        };
        if let Some(event) = meaning {
            capture::report(|| NodeEvent::Lifecycle { fact: format!("{self:?}"), event });
        }
        io.fact(self);
    }
}

impl From<Fact> for NodeFact {
    fn from(fact: Fact) -> Self {
        Self::Reported(fact)
    }
}

impl From<Event> for NodeFact {
    fn from(event: Event) -> Self {
        Self::Event(event)
    }
}

// A derived hash would cover the stack of a loop, which depends on the debug symbols of the host.
impl Hash for NodeFact {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.to_fact().hash(state);
    }
}

impl fmt::Debug for NodeFact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_fact().fmt(f)
    }
}

pub(crate) fn shortened(text: &str) -> String {
    match text.char_indices().nth(LONGEST) {
        Some((end, _)) => format!("{}… {:016x}", &text[..end], content_hash(&text)),
        None => text.to_owned(),
    }
}

/// A regular expression, whose groups are the values of a fact.
#[derive(Clone, Debug)]
pub(crate) struct Pattern(Regex);

impl PartialEq for Pattern {
    fn eq(&self, other: &Self) -> bool {
        self.0.as_str() == other.0.as_str()
    }
}

impl Eq for Pattern {}

impl Pattern {
    pub(crate) fn new(text: &str) -> Result<Self, String> {
        let hint = "write a regular expression without look-around, such as \"at term (\\\\d+)\"";
        let regex = Regex::new(text).map_err(|why| format!("{text:?} is not a valid pattern: {why}; {hint}"))?;
        if regex.is_match("") {
            return Err(format!("{text:?} matches the empty string, so it would match every line; {hint}"));
        }
        Ok(Self(regex))
    }

    pub(crate) fn groups(&self) -> usize {
        self.0.captures_len() - 1
    }

    /// The values of each match.
    pub(crate) fn matches<'a>(&'a self, text: &'a str) -> impl Iterator<Item = Vec<String>> + 'a {
        let values =
            |found: Captures<'_>| found.iter().skip(1).map(|it| shortened(it.map_or("", |it| it.as_str()))).collect();
        self.0.captures_iter(text).map(values)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_values_that_differ_still_do() {
        let pattern = Pattern::new(r"(\d+)=(\S+)").unwrap();
        let text = format!("1={0}a 2={0}b 3=\u{1b}x", "ä".repeat(1000));
        let found: Vec<Vec<String>> = pattern.matches(&text).collect();
        assert!(found[0][1] != found[1][1] && found[0][1].chars().count() < 300);
        assert_eq!(format!("{:?}", Fact::new("entry", found[2].clone())), r#"entry(3, "\u{1b}x")"#);
    }
}
