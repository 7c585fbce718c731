//! Puts the diagnosis of a failed run of programs or services into words.

mod anomaly;
mod conflict;
mod last_output;
mod losses;
mod scripts;

use seedstorm_account::difference::{Cause, Difference, FaultStory, Story, StoryLine};
use seedstorm_account::{Entry, Impact, Kind};
use seedstorm_base::ids::{NodeId, NodeNames};
use seedstorm_base::time::Span;
use seedstorm_campaign::campaign::answer::{Answer, AnswerLine, LineKind, Needs, SERVICE_ENDED};
use seedstorm_cli::report::run::abridged::{with_short_paths, without_padding, without_timestamp};
use seedstorm_cli::report::run::excerpt::format_instant;
use seedstorm_cli::report::run::first_screen::LOGS;
use seedstorm_cli::report::run::message;
use seedstorm_cli::report::terminal::{clipped, count, plural, short_duration};
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::anomaly::Anomaly;
use seedstorm_model::conflict::Conflict;
use seedstorm_model::episode::Episode;
use seedstorm_model::label::Label;
use seedstorm_oracle::results::Rule;

use crate::diagnosis::Diagnosis;

/// How much an answer has of a story.
#[derive(Clone, Copy)]
pub(crate) struct Extent {
    /// The number of characters of a request or a response.
    characters: usize,
    /// The number of unsynced changes of a node.
    changes: usize,
    /// Whether long paths, and the dates and the padding of log lines are left out.
    is_abridged: bool,
}

impl Extent {
    fn outcome(self, text: &str) -> String {
        let is_long = text.len() > SHORT.characters;
        clipped(&if is_long { without_padding(text) } else { text.to_owned() }, self.characters)
    }

    /// The text of an entry.
    fn text(self, entry: &Entry) -> String {
        match entry.kind {
            Kind::Log if !self.is_abridged => entry.text.trim().to_owned(),
            Kind::Log => without_padding(without_timestamp(entry.text.trim())),
            Kind::Call if self.is_abridged => with_short_paths(&without_padding(&entry.text)),
            _ => without_padding(entry.text_without_id()),
        }
    }
}

/// The extents for the terminal and for the HTML report.
pub(crate) const SHORT: Extent = Extent { characters: 90, changes: 6, is_abridged: true };
pub(crate) const LONG: Extent = Extent { characters: 240, changes: 200, is_abridged: false };

/// How many frames of a stack an answer has.
const MOST_FRAMES: usize = 24;
/// How many faults the cause describes.
const NAMED_FAULTS: usize = 2;

/// A request or a call that has taken longer says how long.
const SLOW: Span = Span::ms(100);

/// Where an entry happened, such as `api`, `api -> db` or `test/curl -> test/server.py`.
pub(super) fn who(entry: &Entry, names: &NodeNames) -> String {
    let nodes = entry.node.into_iter().chain(entry.peer()).filter(|_| entry.kind != Kind::Fault);
    let processes = entry.exchange.as_ref().and_then(|exchange| exchange.processes.as_ref());
    let name = |(side, node): (usize, NodeId)| match processes.map_or("", |names| &*names[side]) {
        "" => names.of(node),
        process => format!("{}/{process}", names.of(node)),
    };
    nodes.enumerate().map(name).collect::<Vec<_>>().join(" -> ")
}

/// What happened and what came of it.
pub(super) fn what(entry: &Entry, extent: Extent) -> String {
    let (most, own) = (extent.characters, extent.text(entry));
    let mut text = match &entry.impact {
        Some(impact) => return format!("FAULT {}: {}", impact.id, entry.text),
        None if entry.kind == Kind::Log => return format!("{LOGS}{}", clipped(&own, 2 * most)),
        None => clipped(&own, if entry.outcome.is_empty() && entry.kind != Kind::Data { 2 * most } else { most }),
    };
    if !entry.outcome.is_empty() {
        text += &format!(" => {}", extent.outcome(&entry.outcome));
    }
    let took = entry
        .until
        .map(|until| until.since(entry.at))
        .filter(|&took| took >= SLOW && !matches!(entry.kind, Kind::Connection | Kind::Lifecycle));
    text + &took.map(|took| format!(" (after {})", short_duration(took))).unwrap_or_default()
}

/// The answer for the run that had this outcome, if it has failed.
pub(crate) fn answer(diagnosis: &Diagnosis, outcome: &Outcome, names: &NodeNames, extent: Extent) -> Option<Answer> {
    let (story, violation) = (diagnosis.story.as_ref()?, outcome.violation.as_ref()?);
    let telling = Telling { diagnosis, story, names, extent };
    let mut answer = message::of_evidence(&violation.property, &violation.evidence, names);
    let (conflict, anomaly) = (Conflict::of(&violation.evidence), Anomaly::of(&violation.evidence));
    if let Some(conflict) = &conflict {
        telling.add_conflict(conflict, &violation.evidence, &mut answer);
    }
    if let Some(anomaly) = &anomaly {
        telling.add_anomaly(anomaly, &violation.evidence, &mut answer);
    }
    let episode = Episode::of(&violation.evidence);
    if let Some(episode) = &episode {
        telling.add_episode(episode, &mut answer);
    }
    let first_step = conflict.as_ref().map(Conflict::first_step).or(anomaly.as_ref().map(Anomaly::first_step));
    let first_step = first_step.or(episode.as_ref().map(|it| it.first_step));
    telling.add_leaders(first_step.map(|[_, ended]| ended), violation.at, &mut answer);
    last_output::complete(&mut answer, violation, &diagnosis.failing, story.test.as_ref());
    // The evidence of a tokio service does not have its name.
    if let (SERVICE_ENDED, [node, ..]) = (&*answer.title, &violation.evidence.nodes[..]) {
        answer.title = format!("{} has ended", names.of(*node));
    }
    (answer.cause, answer.needs) = (telling.cause(), telling.needs());
    if Rule::ALL.iter().any(|rule| rule.name() == violation.property) {
        message::take_fault_as_cause(&mut answer);
    }
    answer.has_passing_run = diagnosis.passing.is_some();
    answer.source.clone_from(&diagnosis.source);
    for obstacle in outcome.obstacles.iter().filter(|_| !outcome.has_faults()) {
        answer.effects.push(("likely cause".to_owned(), obstacle.clone()));
    }
    answer.effects.extend(telling.logged().map(|text| Label::Logged.row(text)));
    answer.faults.extend(story.faults().iter().map(|fault| telling.id(fault).to_owned()));
    answer.effects.extend(telling.losses(conflict.as_ref().and_then(Conflict::lost_value)));
    let best = story.best(usize::MAX);
    for line in story.lines.iter().filter(|_| anomaly.is_none() && episode.is_none()) {
        // The title already says how a program has ended, but it has no backtrace.
        let entry = diagnosis.entry(line);
        let is_in_title = answer.title != violation.property
            && (line.difference, line.at) == (Difference::Exit, violation.at)
            && entry.details.is_empty();
        let is_quoted = line.difference != Difference::Missing && story.logged.contains(&line.index);
        answer.differences.push(telling.line(line, is_in_title || is_quoted || !best.contains(line)));
    }
    Some(answer)
}

/// A story with all that its sentences need.
struct Telling<'a> {
    diagnosis: &'a Diagnosis,
    story: &'a Story,
    names: &'a NodeNames,
    extent: Extent,
}

impl Telling<'_> {
    fn entry(&self, index: usize) -> &Entry {
        &self.diagnosis.failing.entries[index]
    }

    fn id(&self, fault: &FaultStory) -> &str {
        self.id_at(fault.index)
    }

    /// The id of the fault with this entry.
    fn id_at(&self, index: usize) -> &str {
        self.entry(index).impact.as_ref().map_or("", |impact| &impact.id)
    }

    /// A request in a few words.
    fn mention(&self, index: usize) -> String {
        let entry = self.entry(index);
        format!("{}: {}", who(entry, self.names), clipped(&self.extent.text(entry), self.extent.characters * 2 / 3))
    }

    /// The quoted log, in one line for each error and frame. A service is named before the first of its lines.
    fn logged(&self) -> Option<String> {
        let mut service = None;
        let line = |(place, &index): (usize, &usize)| {
            let (entry, text) = (self.entry(index), self.extent.text(self.entry(index)));
            // A frame ends with its file and its line. Only the first error gets more than one line of a terminal.
            let text = match text.char_indices().nth_back(self.extent.characters * 2 / 3) {
                _ if place == 0 => clipped(&text, 2 * self.extent.characters),
                Some((end, _)) if entry.text.starts_with([' ', '\t']) => format!("...{}", &text[end..]),
                _ => clipped(&text, self.extent.characters * 2 / 3),
            };
            let is_named = service.replace(entry.node) == Some(entry.node);
            if is_named { text } else { format!("{}: {text}", who(entry, self.names)) }
        };
        let lines: Vec<String> = self.story.logged.iter().enumerate().map(line).collect();
        (!lines.is_empty()).then(|| lines.join("\n"))
    }

    fn cause(&self) -> String {
        match &self.story.cause {
            Cause::Faults { faults, is_confirmed } => {
                let mut clauses: Vec<String> = faults.iter().take(NAMED_FAULTS).map(|it| self.clause(it)).collect();
                let more = faults.len() - clauses.len();
                clauses.extend((more > 0).then(|| plural(more as u64, "more fault")));
                let text = clauses.join(", and ");
                if *is_confirmed { text } else { format!("probably {text}") }
            }
            Cause::FaultPoints => "the program's own fault points; the run passes if none of them is hit".to_owned(),
            Cause::Race => {
                "timing or random numbers: it needs no fault, and the same run passes with other timing".to_owned()
            }
            Cause::AlwaysFails { runs: 0 | 1 } => "it fails without any fault".to_owned(),
            Cause::AlwaysFails { runs } => format!("it fails without any fault, in {runs} of {runs} runs"),
            Cause::NotExamined => String::new(),
            Cause::Unknown if self.story.all_faults == 0 => "not known; no fault had taken effect".to_owned(),
            Cause::Unknown => {
                let faults = plural(self.story.all_faults as u64, "fault");
                format!("not known; {faults} had taken effect, and `shrink` finds those that are needed")
            }
        }
    }

    fn needs(&self) -> Option<Needs> {
        let blamed = || self.story.faults().iter().filter_map(|fault| self.entry(fault.index).impact.as_deref());
        match self.story.cause {
            Cause::AlwaysFails { .. } | Cause::Race => Some(Needs::NoFault),
            Cause::Faults { is_confirmed, .. } if !is_confirmed || !blamed().all(|impact| impact.stops_nodes) => None,
            Cause::Faults { .. } if blamed().any(Impact::has_lost_data) => Some(Needs::PowerFailures),
            Cause::Faults { .. } => Some(Needs::Restarts),
            Cause::NotExamined => (self.story.all_faults == 0).then_some(Needs::NoFault),
            Cause::FaultPoints | Cause::Unknown => None,
        }
    }

    fn clause(&self, fault: &FaultStory) -> String {
        let text = format!("{} (fault `{}`)", self.entry(fault.delay.unwrap_or(fault.index)).text, self.id(fault));
        match fault.interrupted[..] {
            [] => text,
            [only] => format!("{text}, which interrupted {}", self.mention(only)),
            [first, ref more @ ..] => {
                format!("{text}, which interrupted {} and {} more", self.mention(first), more.len())
            }
        }
    }

    /// The name of a difference, and how it compares with the passing run.
    fn contrast(&self, line: &StoryLine) -> (&'static str, String) {
        let other = if self.diagnosis.passing.is_some() { "passing run" } else { "at other times" };
        match line.difference {
            Difference::Concurrent if self.is_needless(line.index) => {
                (LineKind::Fault.name(), "the failure does not need it".to_owned())
            }
            Difference::Fault | Difference::Delay | Difference::Concurrent => (LineKind::Fault.name(), String::new()),
            Difference::Harmed { fault } => ("failed", format!("because of the fault `{}`", self.id_at(fault))),
            Difference::Answer { usual } => {
                let usual = &self.diagnosis.usual().entries[usual].outcome;
                let usual = if usual.is_empty() { "succeeds" } else { usual };
                ("answer", format!("{other}: {}", self.extent.outcome(usual)))
            }
            Difference::Failed => ("failed", String::new()),
            Difference::Slow { took, usually } if took < SLOW || self.entry(line.index).kind == Kind::Connection => {
                ("slow", format!("took {}; {other}: {}", short_duration(took), short_duration(usually)))
            }
            Difference::Slow { usually, .. } => ("slow", format!("{other}: after {}", short_duration(usually))),
            Difference::Missing => ("missing", "only in the passing run".to_owned()),
            Difference::Repeated { .. } => {
                (LineKind::Repeated.name(), "sent again, although the first had arrived".to_owned())
            }
            Difference::New => ("new", String::new()),
            Difference::Overlap { with } => ("overlap", format!("only here, it overlaps {}", self.mention(with))),
            Difference::Overtook { other } => ("overtook", format!("only here, it precedes {}", self.mention(other))),
            Difference::Acknowledged => ("acknowledged", "acknowledged, but missing later".to_owned()),
            Difference::Refused => ("refused", "refused, but read later".to_owned()),
            Difference::Wrong { reason, write, usual } => ("wrong", self.why_wrong(reason, write, usual)),
            Difference::Reconnected => ("reconnected", "on a new connection".to_owned()),
            Difference::Resembles { first } => (
                LineKind::Repeated.name(),
                format!("probably sent again; the copy sent at {} had arrived", format_instant(self.entry(first).at)),
            ),
            Difference::Exit => ("exit", String::new()),
            Difference::Context => (LineKind::Context.name(), String::new()),
        }
    }

    fn line(&self, line: &StoryLine, is_background: bool) -> AnswerLine {
        let (entry, (kind, contrast)) = (self.diagnosis.entry(line), self.contrast(line));
        let in_cause = self.story.faults().iter().take(NAMED_FAULTS).find(|fault| fault.index == line.index);
        let mut text = match (line.difference, in_cause) {
            (Difference::Fault, Some(fault)) => format!("FAULT {} (described above)", self.id(fault)),
            (Difference::Missing, _) => format!("MISSING {}", clipped(&entry.text, self.extent.characters)),
            _ => what(entry, self.extent),
        };
        if line.repeats > 0 {
            text += &format!(" (and {} more like it)", count(line.repeats as u64));
        }
        let details = entry.details.iter().take(MOST_FRAMES).map(|frame| clipped(frame, 200)).collect();
        let StoryLine { at, depth, rank, .. } = *line;
        let is_parent = |it: &StoryLine| Some(it.index) == line.parent && it.difference != Difference::Missing;
        AnswerLine {
            at,
            kind: kind.to_owned(),
            who: who(entry, self.names),
            text,
            contrast,
            details,
            depth,
            parent: self.story.lines.iter().position(is_parent),
            rank,
            is_background,
        }
    }
}
