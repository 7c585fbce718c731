//! The operations that clients have sent in a run, and how closely each is related to its failure.
//!
//! This only decides what the search tries to remove first. A wrong guess costs a run, and nothing else.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::time::{Span, Time};
use seedstorm_history::operations::FIRST_PROBE;
use seedstorm_history::{Event, Kind, Value};
use seedstorm_kernel::sim::Failure;
use seedstorm_model::anomaly::Anomaly;
use seedstorm_model::episode::Episode;

/// An operation that takes this long delays the next one of its client noticeably.
const SLOW: Span = Span::ms(100);

/// An operation that a client has sent.
#[derive(Clone, Debug)]
pub(super) struct Sent {
    pub(super) id: OpId,
    pub(super) invoked: Time,
    /// When it returned or, if it never did, when it was invoked.
    pub(super) ended: Time,
    is_ok: bool,
    function: Arc<str>,
    /// Its keys. An operation without any may concern all.
    keys: Vec<Value>,
}

impl Sent {
    fn shares_key(&self, other: &Self) -> bool {
        self.keys.is_empty() || other.keys.is_empty() || self.keys.iter().any(|key| other.keys.contains(key))
    }
}

/// How an operation is related to a failure, the closest relation first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relevance {
    /// The evidence names it.
    Named,
    /// It comes right before or after a named operation or the beginning of a fault.
    Adjacent,
    /// It has the key of a named operation.
    SameKey,
    Unrelated,
}

/// The keys of an operation. Those of a transaction are in its steps, such as `[["send", KEY, 7]]`.
fn keys_of(event: &Event) -> Vec<Value> {
    let key_of = |step: &Value| if let Value::List(parts) = step { parts.get(1).cloned() } else { None };
    match (&event.key, &event.value) {
        (Some(key), _) => vec![key.clone()],
        (None, Value::List(steps)) => steps.iter().filter_map(key_of).collect(),
        _ => Vec::new(),
    }
}

/// The operations of a history, in the order of their invocations. Returns `None` unless all are those of clients.
pub(super) fn read(events: &[Event], clients: u32, omit: &[OpId]) -> Option<Vec<Sent>> {
    let omit: BTreeSet<OpId> = omit.iter().copied().collect();
    let (mut sent, mut latest) = (Vec::<Sent>::new(), BTreeMap::<ClientId, usize>::new());
    for event in events.iter().filter(|event| event.process.number() < Some(FIRST_PROBE.into())) {
        // After an unknown outcome, a client adds the number of clients to the number of its process.
        let client = ClientId(u32::try_from(event.process.number()?).ok()?.checked_rem(clients)?);
        let at = Time(event.time?.try_into().ok()?);
        if event.kind == Kind::Invoke {
            let first = latest.insert(client, sent.len()).map_or(0, |index| sent[index].id.n + 1);
            let id = (first..u64::MAX).map(|n| OpId { client, n }).find(|id| !omit.contains(id))?;
            let (function, keys) = (Arc::clone(&event.f), keys_of(event));
            sent.push(Sent { id, invoked: at, ended: at, is_ok: false, function, keys });
        } else {
            let operation = &mut sent[*latest.get(&client)?];
            (operation.ended, operation.is_ok) = (at, event.kind == Kind::Ok);
        }
    }
    Some(sent)
}

/// The indices of the operations whose ids occur in the evidence, as its subject or as a value that they wrote.
pub(super) fn named(sent: &[Sent], failure: &Failure) -> Vec<usize> {
    let is_separator = |char: char| !char.is_alphanumeric() && char != '#';
    let transactions = Anomaly::of(&failure.evidence).map(|anomaly| anomaly.operations).unwrap_or_default();
    let words = failure.evidence.details().flat_map(|(_, text)| text.split(is_separator));
    let of_episode = Episode::of(&failure.evidence).map(|episode| episode.operations).unwrap_or_default();
    let words = words.chain(of_episode.iter().map(String::as_str));
    let words: BTreeSet<&str> = words.chain(transactions.iter().map(|run| run.id.as_str())).collect();
    (0..sent.len()).filter(|&index| words.contains(sent[index].id.to_string().as_str())).collect()
}

/// For each function, the first successful operation among these that has the key of `subject`.
fn first_of_each(sent: &[Sent], subject: &Sent, indices: &mut dyn Iterator<Item = usize>) -> Vec<usize> {
    let mut seen = BTreeSet::<&str>::new();
    indices.filter(|&it| sent[it].is_ok && sent[it].shares_key(subject) && seen.insert(&sent[it].function)).collect()
}

/// By when the operations of a period have shown what became of `subject`: each function has been applied to its key.
pub(super) fn revealed_at(sent: &[Sent], subject: &Sent, period: &Range<Time>) -> Time {
    let mut later = (0..sent.len()).filter(|&index| period.contains(&sent[index].invoked));
    first_of_each(sent, subject, &mut later).into_iter().map(|index| sent[index].ended).fold(period.start, Time::max)
}

/// The operations that prepare or reveal what a named one does, and those that a fault may have interrupted.
fn adjacent(sent: &[Sent], named: &[usize], onsets: &[Time]) -> Vec<usize> {
    let mut found = Vec::new();
    for &index in named {
        let subject = &sent[index];
        found.extend(first_of_each(sent, subject, &mut (0..index).rev()));
        found.extend(first_of_each(sent, subject, &mut (index + 1..sent.len())));
        // This one has opened the connection.
        found.extend(sent[..index].iter().rposition(|it| it.id.client == subject.id.client && it.shares_key(subject)));
    }
    let clients: BTreeSet<ClientId> = sent.iter().map(|it| it.id.client).collect();
    for (&onset, &client) in onsets.iter().flat_map(|onset| clients.iter().map(move |client| (onset, client))) {
        let first = sent.iter().position(|it| it.id.client == client && it.ended >= onset);
        let is_disturbed = |it: &Sent| it.id.client == client && it.ended >= onset && it.ended >= it.invoked + SLOW;
        for index in first.into_iter().chain(sent.iter().position(is_disturbed)) {
            let prepares = |it: &Sent| it.id.client == client && it.ended < onset && it.shares_key(&sent[index]);
            found.extend(sent.iter().rposition(prepares).into_iter().chain([index]));
        }
    }
    found
}

/// All operations, the most relevant first. Among equals, those near the failure or the onset of a fault come first.
pub(super) fn ranked(sent: &[Sent], failure: &Failure, onsets: &[Time]) -> Vec<(OpId, Relevance)> {
    let named = named(sent, failure);
    let has_key = |it: &Sent| named.iter().any(|&index| sent[index].shares_key(it));
    let mut ranks: Vec<Relevance> =
        sent.iter().map(|it| if has_key(it) { Relevance::SameKey } else { Relevance::Unrelated }).collect();
    for (indices, rank) in [(&adjacent(sent, &named, onsets), Relevance::Adjacent), (&named, Relevance::Named)] {
        for &index in indices {
            ranks[index] = rank;
        }
    }
    // Without a slow operation, those that have queued up behind it would be sent at another time.
    let mut waiting = BTreeMap::<ClientId, (Time, Relevance)>::new();
    for (operation, rank) in sent.iter().zip(&mut ranks).rev() {
        let behind = waiting.get(&operation.id.client).filter(|(invoked, _)| *invoked == operation.ended);
        let inherited = behind.map_or(*rank, |&(_, next)| next.min(*rank));
        if operation.ended >= operation.invoked + SLOW {
            *rank = inherited;
        }
        waiting.insert(operation.id.client, (operation.invoked, inherited));
    }
    let instants = || onsets.iter().copied().chain(named.iter().map(|&it| sent[it].invoked)).chain([failure.at]);
    let distance = |it: &Sent| instants().map(|at| at.0.abs_diff(it.invoked.0)).min();
    let order: BTreeSet<_> = sent.iter().zip(ranks).map(|(it, rank)| (rank, distance(it), it.id)).collect();
    order.into_iter().map(|(rank, _, id)| (id, rank)).collect()
}

#[cfg(test)]
mod tests {
    use seedstorm_kernel::sim::FailureKind;
    use seedstorm_model::property::Evidence;

    use super::*;

    /// Sends of two clients, each with its process, its topic, and its times in milliseconds.
    fn sends(all: &[(i64, &str, [i64; 2])], omit: &[OpId]) -> Vec<Sent> {
        let events = all.iter().flat_map(|&(process, topic, times)| {
            [Kind::Invoke, Kind::Ok].into_iter().zip(times).map(move |(kind, at)| Event {
                line: 0,
                process: Value::Int(process),
                kind,
                f: "send".into(),
                key: None,
                value: Value::List(vec![Value::List(vec!["send".into(), topic.into()])]),
                error: None,
                time: Some(at * 1_000_000),
            })
        });
        read(&events.collect::<Vec<_>>(), 2, omit).unwrap()
    }

    fn ranks(sent: &[Sent], text: &str) -> String {
        let evidence = Evidence::new("lost").text("operations", text.to_owned());
        let failure = Failure { property: String::new(), kind: FailureKind::Safety, at: Time::MAX, evidence };
        ranked(sent, &failure, &[]).iter().map(|(id, rank)| format!("{id} {rank:?}")).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn ids_skip_omitted_operations_and_survive_a_new_process() {
        let sent = sends(&[(1, "a", [0, 1]), (3, "a", [2, 3])], &[OpId { client: ClientId(1), n: 1 }]);
        assert_eq!(format!("{} {}", sent[0].id, sent[1].id), "c1#0 c1#2");
    }

    #[test]
    fn a_lost_send_needs_the_next_one_to_its_topic() {
        let sent = sends(&[(0, "a", [0, 1]), (1, "b", [2, 3]), (1, "a", [4, 5]), (1, "a", [6, 7])], &[]);
        assert_eq!(ranks(&sent, "c0#0, c1#21"), "c0#0 Named, c1#1 Adjacent, c1#2 SameKey, c1#0 Unrelated");
        assert_eq!(revealed_at(&sent, &sent[0], &(sent[0].ended..Time::MAX)), sent[2].ended);
    }

    #[test]
    fn a_delayed_operation_needs_the_slow_one_before_it() {
        let sent = sends(&[(0, "b", [0, 900]), (0, "b", [900, 901]), (0, "a", [901, 902])], &[]);
        assert_eq!(ranks(&sent, "c0#2"), "c0#2 Named, c0#0 Named, c0#1 Unrelated");
    }
}
