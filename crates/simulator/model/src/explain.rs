//! Explanations of violations: a few sentences and a small table, which reports show before the events.
//!
//! After a property is violated, seedstorm repeats the run, records it up to the violation, and passes the
//! [`RunRecord`] to [`Protocol::explain`](crate::protocol::Protocol::explain). Runs that pass record nothing.

use std::fmt::Debug;

use serde::{Deserialize, Serialize};

use crate::evidence::without_some;
use crate::process::Process;
use crate::property::{ClusterView, EventContext, Evidence, Violation, WorldEvent};
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_history::operations::History;

/// A run up to its violation. Each list is in the order of the run; a very long list loses its oldest items.
pub struct RunRecord<'a, P: Process> {
    /// The violation.
    pub violation: &'a Violation,
    /// The configuration that the nodes share.
    pub config: &'a P::Config,
    /// The nodes at the violation.
    pub nodes: ClusterView<'a, P>,
    /// The facts that nodes reported. If a fact violated the property, it is the last one.
    pub facts: &'a [(EventContext, P::Fact)],
    /// Crashes, boots, pauses, partitions and changes of phase.
    pub events: &'a [(Time, WorldEvent)],
    /// The messages from and to the nodes that the evidence names, or all messages if it names no node.
    pub messages: &'a [Transmission<P::Msg>],
    /// The messages that nodes have handled. A cluster of more than 64 nodes has only those that the nodes of the
    /// evidence have handled.
    pub receipts: &'a [Receipt<P::Msg>],
    /// The operations of the clients.
    pub history: &'a History<P::Op, P::Reply>,
}

impl<'a, P: Process> RunRecord<'a, P> {
    /// The `n`-th node that the evidence names, counted from 0.
    #[must_use]
    pub fn evidence_node(&self, n: usize) -> Option<NodeId> {
        self.violation.evidence.nodes.get(n).copied()
    }

    /// The value that the evidence has under this name.
    #[must_use]
    pub fn evidence(&self, name: &str) -> Option<&'a str> {
        let values = &self.violation.evidence.values;
        values.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Whether the property [added](crate::property::Evidence::value) this value to the evidence under this name. Use
    /// it to find the facts that the violation is about.
    #[must_use]
    pub fn evidence_is(&self, name: &str, value: &dyn Debug) -> bool {
        self.evidence(name).is_some_and(|known| without_some(known) == without_some(&format!("{value:?}")))
    }

    /// The messages that a node had handled since its last boot when it reported the fact at this place in
    /// [`facts`](Self::facts).
    #[must_use]
    pub fn handled_before(&self, place: usize) -> impl DoubleEndedIterator<Item = &'a Receipt<P::Msg>> + use<'a, P> {
        let EventContext { node, life, .. } = self.facts[place].0;
        let earlier = &self.receipts[..self.receipts.partition_point(|it| it.facts_before <= place)];
        earlier.iter().filter(move |it| (it.at.node, it.at.life) == (node, life))
    }
}

/// A message that a node has handled. If the node was paused or busy, that was later than its arrival.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt<M> {
    /// The receiver, and when its handler was called.
    pub at: EventContext,
    /// The sender.
    pub from: NodeId,
    /// The message.
    pub message: M,
    /// How many of the recorded facts had been reported by then.
    pub facts_before: usize,
}

/// A message between two nodes that arrived or was dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transmission<M> {
    /// When it arrived or was dropped.
    pub at: Time,
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// What became of it.
    pub delivery: Delivery<M>,
}

/// What became of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Delivery<M> {
    /// It reached a node that was up. A paused or busy node handles it later.
    Arrived(M),
    /// The network lost it.
    Lost,
    /// A partition dropped it.
    Partitioned,
}

/// Why a property was violated in one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Explanation {
    sentences: Vec<Sentence>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    table: Option<StateTable>,
    #[serde(skip)]
    subject: Option<Box<Evidence>>,
}

/// A sentence of an explanation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sentence {
    /// The instant that it describes, if it describes one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Time>,
    /// The whole sentence.
    pub text: String,
    /// The node whose crash it describes.
    #[serde(skip)]
    pub crashed: Option<NodeId>,
}

impl Explanation {
    /// The maximum number of sentences. If more are added, the earliest are dropped.
    pub const MAX_SENTENCES: usize = 6;

    /// Adds what happened at an instant: "n1 voted for n0" becomes "At 1.250s, n1 voted for n0." Events are kept in
    /// the order of their instants.
    pub fn event(&mut self, at: Time, what: &str) {
        self.insert_event(at, what, None);
    }

    /// Adds an [event](Self::event) in which a node crashed. The cluster view then shows the node as down, even if it
    /// restarts at the same instant.
    pub fn crash(&mut self, at: Time, node: NodeId, what: &str) {
        self.insert_event(at, what, Some(node));
    }

    fn insert_event(&mut self, at: Time, what: &str, crashed: Option<NodeId>) {
        let place = self.sentences.partition_point(|other| other.at.is_some_and(|other| other <= at));
        self.insert(place, Sentence { at: Some(at), text: format!("At {}, {what}.", short_time(at)), crashed });
    }

    /// Adds a whole sentence that follows all events.
    pub fn conclusion(&mut self, sentence: &str) {
        self.insert(self.sentences.len(), Sentence { at: None, text: sentence.to_owned(), crashed: None });
    }

    fn insert(&mut self, place: usize, sentence: Sentence) {
        self.sentences.insert(place, sentence);
        if self.sentences.len() > Self::MAX_SENTENCES {
            self.sentences.remove(0);
        }
    }

    /// Sets the table that follows the sentences.
    pub fn set_table(&mut self, table: StateTable) {
        self.table = Some(table);
    }

    /// Says which nodes and values the story is about, if the evidence names others or none. The cluster view then
    /// gets these in place of the evidence, so that it marks what the story tells.
    pub fn set_subject(&mut self, subject: Evidence) {
        self.subject = Some(Box::new(subject));
    }

    /// The violation with the [subject](Self::set_subject) of the story as its evidence, if there is one.
    #[must_use]
    pub fn as_told(&self, violation: &Violation) -> Violation {
        Violation { evidence: self.subject.as_deref().unwrap_or(&violation.evidence).clone(), ..violation.clone() }
    }

    /// The sentences, in the order in which reports show them.
    #[must_use]
    pub fn sentences(&self) -> &[Sentence] {
        &self.sentences
    }

    /// The table, if there is one.
    #[must_use]
    pub fn table(&self) -> Option<&StateTable> {
        self.table.as_ref()
    }
}

/// The state that matters for a violation, usually with one row for each node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateTable {
    /// What the table shows.
    pub title: String,
    /// The names of the columns.
    pub columns: Vec<String>,
    /// The rows, each with one cell for each column.
    pub rows: Vec<Vec<String>>,
}

impl StateTable {
    /// A table without rows.
    #[must_use]
    pub fn new(title: &str, columns: &[&str]) -> Self {
        let columns = columns.iter().map(|&name| name.to_owned()).collect();
        Self { title: title.to_owned(), columns, rows: Vec::new() }
    }
}

/// Formats an instant in seconds, truncated to milliseconds, or to microseconds at the very start of a run.
#[must_use]
pub fn short_time(at: Time) -> String {
    let (seconds, micros) = (at.0 / Span::secs(1).0, at.0 % Span::secs(1).0 / Span::us(1).0);
    if at.0 < Span::ms(10).0 { format!("{seconds}.{micros:06}s") } else { format!("{seconds}.{:03}s", micros / 1000) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_events_are_kept_in_order_before_the_conclusion() {
        let mut explanation = Explanation::default();
        explanation.conclusion("So it failed.");
        for (second, what) in [(5, "d"), (1, "dropped"), (3, "b"), (3, "c"), (6, "e"), (2, "a")] {
            explanation.event(Time(Span::secs(second).0), what);
        }
        let texts: Vec<&str> = explanation.sentences().iter().map(|sentence| sentence.text.as_str()).collect();
        assert_eq!(
            texts.join(" "),
            "At 2.000s, a. At 3.000s, b. At 3.000s, c. At 5.000s, d. At 6.000s, e. So it failed."
        );
    }

    #[test]
    fn times_are_truncated() {
        assert_eq!([Time(1_999_999_999), Time(25_999)].map(short_time), ["1.999s", "0.000025s"]);
    }
}
