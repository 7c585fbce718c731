//! Messages between nodes, by kind. They are counted only on request, so that campaigns do not pay for it.

use std::fmt::Debug;

use serde::{Deserialize, Serialize};

use crate::sim::kinds::{KindCounts, Kinds};
use crate::sim::trace::kind_of;
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::property::Evidence;
use seedstorm_model::property::measure::{Measure, Reading, Summary, summary};

/// Messages between nodes, without those of clients and those of a node to itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageStats {
    /// Each kind of message, sorted by name.
    pub kinds: Vec<MessageKindStats>,
    /// Number of answered client operations; without clients, the highest progress of a node that is up at the end.
    pub operations: u64,
    /// Records whose sync nodes waited for, per hundred operations, rounded down; `None` without operations.
    pub forced_per_hundred_operations: Option<u64>,
    /// Messages per second that each node sent, as decimal fractions: the distribution over nodes.
    pub per_node_second: Option<Summary<String>>,
}

/// One kind of message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageKindStats {
    /// The name of the kind.
    pub kind: String,
    /// How many were sent.
    pub sent: u64,
    /// How many were sent per hundred operations, rounded down; `None` without operations.
    pub per_hundred_operations: Option<u64>,
}

/// Counts messages.
#[derive(Clone, Debug)]
pub(in crate::sim) struct MessageCounter<M> {
    kinds: Kinds<M>,
    /// Messages sent by each node.
    sent: Vec<u64>,
}

impl<M: Debug> MessageCounter<M> {
    pub(in crate::sim) fn new(nodes: u32) -> Self {
        Self { kinds: Kinds::default(), sent: vec![0; nodes as usize] }
    }

    #[cold]
    #[inline(never)]
    pub(in crate::sim) fn count(&mut self, from: NodeId, msg: &M, kind: Option<&dyn Debug>) {
        match kind.map(|kind| kind_of(&kind)) {
            Some(name) => self.kinds.count(msg, content_hash(&name) as u32, from, || name),
            None => self.kinds.count(msg, 0, from, || kind_of(msg)),
        };
        self.sent[from.index()] += 1;
    }

    pub(in crate::sim) fn counts(&self) -> MessageCounts<'_> {
        MessageCounts { kinds: &self.kinds.counts, sent: &self.sent }
    }
}

/// What a [`MessageCounter`] has counted.
pub(in crate::sim) struct MessageCounts<'a> {
    kinds: &'a KindCounts,
    sent: &'a [u64],
}

impl MessageCounts<'_> {
    /// Adds to the evidence of an endless run which messages were sent most, and by whom.
    pub(in crate::sim) fn describe(&self, evidence: Evidence) -> Evidence {
        let largest = |mut all: Vec<(String, u64)>| {
            all.retain(|&(_, sent)| sent > 0);
            all.sort_by(|one, other| other.1.cmp(&one.1).then_with(|| one.0.cmp(&other.0)));
            let parts: Vec<String> = all.iter().take(3).map(|(name, sent)| format!("{name} {sent}")).collect();
            if parts.is_empty() { "none".to_owned() } else { parts.join(", ") }
        };
        let kinds = self.kinds.sorted();
        let nodes = (0..).map(|node| NodeId(node).to_string()).zip(self.sent.iter().copied()).collect();
        let [kinds, nodes] = [largest(kinds), largest(nodes)];
        evidence.text("most messages", kinds).text("sent by", nodes)
    }

    /// Returns the statistics, given the number of answered operations, the number of forced records and the length of
    /// the run.
    pub(in crate::sim) fn stats(&self, operations: u64, forced: u64, lasted: Span) -> MessageStats {
        let of = |(kind, sent): (String, u64)| MessageKindStats {
            kind,
            sent,
            per_hundred_operations: sent.saturating_mul(100).checked_div(operations),
        };
        MessageStats {
            kinds: self.kinds.sorted().into_iter().map(of).collect(),
            operations,
            forced_per_hundred_operations: forced.saturating_mul(100).checked_div(operations),
            per_node_second: summary(self.sent).map(|sent| sent.map(|sent| per_second(sent, lasted))),
        }
    }
}

/// Messages that were sent while no client waited for an answer, such as heartbeats.
#[derive(Clone, Copy, Debug)]
pub(in crate::sim) struct IdleTraffic {
    /// If no client is waiting: since when, and the number of messages sent until then.
    idle: Option<(Time, u64)>,
    sent: u64,
    time: Span,
}

impl Default for IdleTraffic {
    fn default() -> Self {
        Self { idle: Some((Time::ZERO, 0)), sent: 0, time: Span::ZERO }
    }
}

impl IdleTraffic {
    /// No client waits any more. `sent` is the number of messages so far.
    pub(in crate::sim) fn begin(&mut self, now: Time, sent: u64) {
        self.idle = Some((now, sent));
    }

    /// A client waits, or the measurement ends.
    pub(in crate::sim) fn end(&mut self, now: Time, sent: u64) {
        if let Some((since, before)) = self.idle.take() {
            self.sent += sent - before;
            self.time += now.since(since);
        }
    }

    pub(in crate::sim) fn measured(mut self, now: Time, sent: u64, nodes: u32) -> Measure {
        self.end(now, sent);
        let reading = Reading::Rate { count: self.sent, over: u128::from(self.time.0) * u128::from(nodes) };
        Measure::new("idle_traffic", "messages per node and second while no client waited", reading)
    }
}

/// Messages per second with two decimal places, rounded down.
fn per_second(sent: u64, lasted: Span) -> String {
    let hundredths = u128::from(sent) * 100 * u128::from(Span::secs(1).0) / u128::from(lasted.0.max(1));
    format!("{}.{:02}", hundredths / 100, hundredths % 100)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_per_second_are_summarised_over_nodes() {
        let mut counter = MessageCounter::new(3);
        for (from, sent) in [(0, 400), (1, 399), (2, 1)] {
            for _ in 0..sent {
                counter.count(NodeId(from), &"beat", None);
            }
        }
        let stats = counter.counts().stats(0, 0, Span::secs(200));
        let Some(Summary { count, mean, min, p50, max, .. }) = stats.per_node_second else {
            panic!("three nodes sent")
        };
        assert_eq!((count, mean, min, p50, max), (3, "1.33".into(), "0.00".into(), "1.99".into(), "2.00".into()));
    }
}
