//! Trace records and the digest of a run.

use std::fmt::{self, Debug, Write};

use serde::{Deserialize, Serialize};

use super::Sim;
use super::event::Event;
use super::queue::Queue;
use seedstorm_base::ids::{ClientId, Endpoint, NodeId, NodeSet, OpId};
use seedstorm_base::json;
use seedstorm_base::rng::Digest;
use seedstorm_base::time::{Span, Time};
use seedstorm_history::operations::Answer;
use seedstorm_model::process::Process;
use seedstorm_model::property::{Phase, Properties};
use seedstorm_model::workload::Workload;

/// The leading identifier of a `Debug` text.
#[derive(Default)]
struct LeadingWord(String);

impl LeadingWord {
    fn of(value: &dyn Debug) -> String {
        let mut word = Self::default();
        // It ends with an error after the word, so that the rest is not even formatted.
        let _ = write!(word, "{value:?}");
        word.0
    }
}

impl Write for LeadingWord {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let word = text.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default();
        self.0.push_str(word);
        if word.len() == text.len() { Ok(()) } else { Err(fmt::Error) }
    }
}

/// The content of a message, as text that begins with its kind.
pub(crate) fn message_text<P: Process>(msg: &P::Msg) -> String {
    match P::message_kind(msg) {
        Some(kind) => format!("{} {msg:?}", LeadingWord::of(kind)),
        None => format!("{msg:?}"),
    }
}

/// The kind of a message.
pub(crate) fn message_kind<P: Process>(msg: &P::Msg) -> String {
    match P::message_kind(msg) {
        Some(kind) => kind_of(&kind),
        None => kind_of(msg),
    }
}

/// The kind of a message, timer or fact: the leading identifier of its `Debug`, in snake case.
#[must_use]
pub fn kind_of(value: &impl Debug) -> String {
    snake_case(&LeadingWord::of(value))
}

fn snake_case(word: &str) -> String {
    let mut name = String::with_capacity(word.len() + 4);
    for c in word.chars() {
        if c.is_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.extend(c.to_lowercase());
    }
    name
}

/// The kind of a record in a digest or a trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[repr(u8)]
pub enum RecordKind {
    /// A message reached a node.
    Deliver,
    /// A timer fired.
    Timer,
    /// A request reached a node.
    Request,
    /// A node was notified of a finished sync.
    Synced,
    /// A node booted.
    Boot,
    /// A node sent a message.
    Send,
    /// A message was lost.
    Lost,
    /// A message was dropped by a partition.
    Cut,
    /// A message is held by a clogged link.
    Held,
    /// A message was duplicated.
    Twice,
    /// An input was dropped, because the node was down or its inbox was full.
    Dropped,
    /// A timer was started.
    Arm,
    /// A timer was stopped.
    Disarm,
    /// A record was written, with a barrier.
    Persist,
    /// A record was written.
    Write,
    /// A request was answered.
    Reply,
    /// A fact was reported.
    Fact,
    /// A node refused to run.
    Refuse,
    /// A client started an operation, or retried it.
    Invoke,
    /// A client's operation ended.
    Return,
    /// An entry of the fault plan took effect.
    Fault,
    /// An entry of the fault plan had no effect, for the reason in the detail.
    Idle,
    /// An entry of the fault plan ended.
    End,
    /// A node crashed.
    Crash,
    /// The run entered another phase.
    Phase,
    /// A flapping fault was switched on or off.
    Flap,
    /// A node was told that the connection from another one is new.
    Reconnect,
    /// A fault point in a node's code was hit.
    Point,
}

impl RecordKind {
    /// Whether its effect may last: it is a fault, a crash, a boot or a change of phase.
    #[must_use]
    pub fn is_lasting(self) -> bool {
        matches!(self, Self::Fault | Self::End | Self::Flap | Self::Crash | Self::Boot | Self::Refuse | Self::Phase)
    }
}

/// A text whose `Debug` output is the text itself, for [`kind_of`].
pub struct Verbatim<'a>(pub &'a str);

impl Debug for Verbatim<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

/// One record of a trace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// When.
    pub at: Time,
    /// What happened.
    pub what: RecordKind,
    /// The node or client where it happened.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub on: String,
    /// The other node or client, if there is one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub peer: String,
    /// Details, such as the content of a message.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub detail: String,
    /// The number of the message. A message keeps its number from sending until it arrives, is held, or is dropped by a
    /// partition. A message that is lost at once has none. The second copy of a duplicated message has its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<u64>,
}

/// The detail of a [`RecordKind::Return`]. [`Record::answer`] reads it.
pub(super) fn return_detail(id: OpId, answer: Answer, latency: Option<Span>) -> String {
    let latency = latency.map(|latency| format!(" after {latency}")).unwrap_or_default();
    format!("{id} {}{latency}", answer_name(answer))
}

/// The name of an answer in traces and reports.
#[must_use]
pub fn answer_name(answer: Answer) -> &'static str {
    match answer {
        Answer::Ok => "Ok",
        Answer::Fail => "Fail",
        Answer::Info => "Info",
    }
}

/// The first word in the detail of a [`RecordKind::Phase`]. [`Record::phase`] reads it.
pub(super) fn phase_name(phase: Phase) -> &'static str {
    match phase {
        Phase::Safety => "safety",
        Phase::Liveness => "liveness",
        Phase::Over => "over",
    }
}

/// What the texts say.
impl Record {
    /// The node where it happened, if it was one.
    #[must_use]
    pub fn node(&self) -> Option<NodeId> {
        self.on.strip_prefix('n')?.parse().ok().map(NodeId)
    }

    /// The client where it happened, if it was one.
    #[must_use]
    pub fn client(&self) -> Option<ClientId> {
        self.on.strip_prefix('c')?.parse().ok().map(ClientId)
    }

    /// The kind of the message, timer, write or fact in the detail.
    #[must_use]
    pub fn kind(&self) -> String {
        if self.what == RecordKind::Point { self.detail.clone() } else { kind_of(&Verbatim(&self.detail)) }
    }

    /// The entry of the fault plan or the client's operation with which the detail begins, and the rest of it.
    #[must_use]
    pub fn subject(&self) -> (&str, &str) {
        self.detail.split_once(' ').unwrap_or((&self.detail, ""))
    }

    /// How an operation has ended, if this is a [`RecordKind::Return`].
    #[must_use]
    pub fn answer(&self) -> Option<Answer> {
        let name = self.detail.split(' ').nth(1).filter(|_| self.what == RecordKind::Return)?;
        [Answer::Ok, Answer::Fail, Answer::Info].into_iter().find(|&answer| answer_name(answer) == name)
    }

    /// The phase that begins, if this is a [`RecordKind::Phase`].
    #[must_use]
    pub fn phase(&self) -> Option<Phase> {
        let name = self.detail.split(' ').next().filter(|_| self.what == RecordKind::Phase)?;
        [Phase::Safety, Phase::Liveness, Phase::Over].into_iter().find(|&phase| phase_name(phase) == name)
    }

    /// Whether a message leaves its sender.
    #[must_use]
    pub fn is_departure(&self) -> bool {
        use RecordKind::{Invoke, Reply, Send, Twice};
        matches!(self.what, Send | Invoke | Twice) || self.what == Reply && self.client().is_none()
    }

    /// Whether a message reaches its receiver. A client's [`RecordKind::Reply`] is one that it receives.
    #[must_use]
    pub fn is_arrival(&self) -> bool {
        use RecordKind::{Deliver, Reply, Request};
        matches!(self.what, Deliver | Request) || self.what == Reply && self.client().is_some()
    }
}

/// In short, without the instant.
impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { what, on, peer, detail, .. } = self;
        let what = json::to_value(what);
        let words = [what.as_str().unwrap_or_default(), on, peer, detail];
        for (n, word) in words.into_iter().filter(|word| !word.is_empty()).enumerate() {
            write!(f, "{}{word}", if n == 0 { "" } else { " " })?;
        }
        Ok(())
    }
}

/// Receives the records of a trace, one by one.
pub type Tracer = Box<dyn FnMut(&Record)>;

/// The digest, and the number of events.
///
/// The digest covers all events. Of a turn's effects it covers facts, writes, timers, replies to unknown clients, and
/// messages that are lost, duplicated or dropped by a partition. Any other message is added when it arrives, with the
/// hash of its content from when it was sent. If it is still in transit or held by a clogged link when the run ends,
/// the digest does not cover its content. This hides no difference: the digest covers the turn that sent it, and it has
/// not reached any node.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventLog {
    pub(crate) digest: Digest,
    pub(crate) events: u64,
}

impl EventLog {
    /// Adds something that happened on a node or client.
    #[inline(always)]
    pub(crate) fn record(&mut self, now: Time, what: RecordKind, on: u64, a: u64, b: u64) {
        self.digest.record([now.0, (what as u64) << 56 | on, a, b]);
    }

    /// Adds an event and counts it.
    #[inline(always)]
    pub(crate) fn record_event(&mut self, now: Time, what: RecordKind, on: u64, a: u64, b: u64) {
        self.events += 1;
        self.record(now, what, on, a, b);
    }
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    #[inline(always)]
    pub(super) fn trace(
        &mut self,
        what: RecordKind,
        on: Endpoint,
        peer: Option<Endpoint>,
        detail: impl Fn() -> String,
    ) {
        if self.tracer.is_some() {
            self.trace_record(what, Some(on), peer, &detail, None);
        }
    }

    /// Traces a message. `number` returns its number in the queue.
    #[inline(always)]
    pub(super) fn trace_message(
        &mut self,
        what: RecordKind,
        [on, peer]: [Endpoint; 2],
        number: impl FnOnce(&Queue<Event<P>>) -> Option<u64>,
        detail: impl Fn() -> String,
    ) {
        if self.tracer.is_some() {
            let number = number(&self.queue);
            self.trace_record(what, Some(on), Some(peer), &detail, number);
        }
    }

    #[cold]
    pub(super) fn trace_record(
        &mut self,
        what: RecordKind,
        on: Option<Endpoint>,
        peer: Option<Endpoint>,
        detail: &dyn Fn() -> String,
        message: Option<u64>,
    ) {
        let record =
            Record { at: self.now, what, on: String::new(), peer: String::new(), detail: String::new(), message };
        let detail = Some(detail).filter(|_| self.log.events >= self.details_from || what.is_lasting());
        emit((record, detail), [on, peer], &mut self.tracer, &mut self.touched);
    }
}

/// Gives a record to the tracer. Without a detail, its two ends are not named either.
fn emit(
    (record, detail): (Record, Option<&dyn Fn() -> String>),
    [on, peer]: [Option<Endpoint>; 2],
    tracer: &mut Option<Tracer>,
    touched: &mut Option<NodeSet>,
) {
    let name = |end: Option<Endpoint>| end.map_or_else(String::new, |end| end.to_string());
    if let (Some(touched), Some(Endpoint::Node(node))) = (touched, on) {
        touched.insert(node);
    }
    match (tracer, detail) {
        (Some(tracer), Some(detail)) => tracer(&Record { on: name(on), peer: name(peer), detail: detail(), ..record }),
        (Some(tracer), None) => tracer(&record),
        (None, _) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::kinds::Kinds;

    #[test]
    fn kinds_are_named_after_their_debug() {
        #[derive(Debug)]
        enum Fact {
            ElectedLeader { _term: u64 },
            Done,
        }
        assert_eq!(kind_of(&Fact::ElectedLeader { _term: 3 }), "elected_leader");
        assert_eq!(kind_of(&Fact::Done), "done");
        let mut kinds = Kinds::default();
        for node in [1, 2] {
            kinds.count(&Fact::Done, 0, NodeId(node), || kind_of(&Fact::Done));
        }
        let kinds = kinds.counts;
        assert_eq!(
            (kinds.count_of("done"), kinds.last("done"), kinds.count_of("elected_leader")),
            (2, Some(NodeId(2)), 0)
        );
    }
}
