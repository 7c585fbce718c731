//! What a violation is about, and the records that mention it.
//!
//! The evidence names an entry, a transaction, a key or an operation. The record that decided its fate may be long past
//! when the property is violated. So of each kind of record about the subject the first and the last on each node are
//! kept. If these are too many, those in the causal past of the nodes concerned come first. The others count too: two
//! leaders of one term, for example, may not know of each other. Of a key or an account, which is used all the time,
//! only the last records matter.

use std::collections::BTreeMap;

use super::KeptRecord;
use seedstorm_kernel::sim::{Record, RecordKind};
use seedstorm_model::property::Evidence;

/// Maximum number of records of the subject in an excerpt.
const MAX_RECORDS: usize = 24;
/// Maximum number of groups of similar records that are remembered.
const MAX_GROUPS: usize = 2_000;

/// Follows the subject of some evidence through a trace.
#[derive(Debug)]
pub(super) struct SubjectRecorder {
    names: Vec<Name>,
    nodes: Vec<String>,
    past: CausalPast,
    /// The first and the last record of each kind on each node, for each name.
    groups: BTreeMap<(usize, String, u8, String), Group>,
}

/// How records mention a subject.
#[derive(Debug, PartialEq, Eq)]
struct Name {
    text: String,
    /// Whether it stands for one thing that happens once, such as an operation.
    is_unique: bool,
}

#[derive(Debug)]
struct Group {
    first: Stamped,
    last: Option<Stamped>,
    count: u64,
}

/// A record, and when it happened in the time of its node.
type Stamped = (KeptRecord, u32);

impl SubjectRecorder {
    pub(super) fn new(evidence: Option<&Evidence>) -> Self {
        let values = evidence.into_iter().flat_map(Evidence::details);
        let mut names: Vec<Name> = Vec::new();
        for name in values.flat_map(|(name, value)| names_in(name, value)) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        // A record that mentions an operation and its key is about the operation.
        names.sort_by_key(|name| !name.is_unique);
        let nodes = evidence.map_or(&[][..], |evidence| &evidence.nodes);
        let nodes = nodes.iter().map(ToString::to_string).collect();
        Self { names, nodes, past: CausalPast::default(), groups: BTreeMap::new() }
    }

    pub(super) fn observe(&mut self, line: u64, record: &Record) {
        if self.names.is_empty() {
            return;
        }
        let stamp = self.past.observe(record);
        if matches!(record.what, RecordKind::Crash | RecordKind::Boot) {
            // A node that has heard of the subject may forget it now.
            if self.groups.keys().any(|(name, on, ..)| self.names[*name].is_unique && *on == record.on) {
                self.add(0, String::new(), (line, record.clone(), 1), stamp);
            }
            return;
        }
        if !tells_something(record.what) {
            return;
        }
        let Some(name) = self.names.iter().position(|name| mentions(&record.detail, &name.text)) else { return };
        self.add(name, record.kind(), (line, record.clone(), 1), stamp);
    }

    fn add(&mut self, name: usize, kind: String, record: KeptRecord, stamp: u32) {
        let key = (name, record.1.on.clone(), record.1.what as u8, kind);
        let stamped = (record, stamp);
        if let Some(group) = self.groups.get_mut(&key) {
            group.last = Some(stamped);
            group.count += 1;
        } else if self.groups.len() < MAX_GROUPS {
            self.groups.insert(key, Group { first: stamped, last: None, count: 1 });
        }
    }

    /// Returns the records of the subject, and how many more there are.
    pub(super) fn records(&self) -> (Vec<KeptRecord>, u64) {
        let past = self.past.of(&self.nodes);
        let all = self.groups.iter().flat_map(|((name, ..), group)| {
            let last = group.last.as_ref();
            let (first, last) = if self.names[*name].is_unique {
                // What a node received again is rarely news.
                (Some(&group.first), last.filter(|(record, _)| rank(record.1.what) < RECEIVED))
            } else {
                (None, last.or(Some(&group.first)))
            };
            first.map(|first| (0, *name, first)).into_iter().chain(last.map(|last| (1, *name, last)))
        });
        let mut kept: Vec<(usize, usize, &Stamped)> = all.collect();
        // The names are in the order of the evidence, which begins with the subject itself.
        kept.sort_by_key(|&(late, name, (record, stamp))| {
            (late, rank(record.1.what), !past.covers(&record.1.on, *stamp), name, record.0)
        });
        kept.truncate(MAX_RECORDS);
        let total: u64 = self.groups.values().map(|group| group.count).sum();
        let left_out = total - kept.len() as u64;
        (kept.into_iter().map(|(.., (record, _))| record.clone()).collect(), left_out)
    }
}

/// What is shown first if not everything fits: what clients did and what nodes reported, wrote and answered says more
/// than what they received.
fn rank(what: RecordKind) -> u8 {
    match what {
        RecordKind::Fact | RecordKind::Refuse | RecordKind::Crash | RecordKind::Invoke | RecordKind::Return => 0,
        RecordKind::Persist | RecordKind::Write | RecordKind::Reply => 1,
        _ => RECEIVED,
    }
}

const RECEIVED: u8 = 2;

fn tells_something(what: RecordKind) -> bool {
    super::is_step(what) || matches!(what, RecordKind::Fact | RecordKind::Refuse)
}

/// How records mention a value of the evidence. A number alone says nothing without the name of its field.
fn names_in(name: &str, value: &str) -> Vec<Name> {
    let unique = |text: String| Name { text, is_unique: true };
    if value.parse::<u64>().is_ok() {
        return vec![unique(format!("{name}: {value}"))];
    }
    // A struct, or what a member of SWIM says about another: `n1 dead@0`.
    if value.contains('{') && !value.contains('"') || value.contains('@') {
        return vec![unique(value.to_owned())];
    }
    let words = value.split(|c: char| !is_part_of_id(c));
    let is_id = |word: &&str| {
        let is_mixed =
            word.starts_with(|c: char| c.is_ascii_lowercase()) && word.contains(|c: char| c.is_ascii_digit());
        let is_node = word.starts_with(['n', 'c']) && word[1..].parse::<u64>().is_ok();
        // In a sentence or a list, a node is no subject: it is concerned by everything that it does.
        is_mixed && (!is_node || value == *word)
    };
    let is_unique = |word: &str| word.contains(['#', '.']);
    words.filter(is_id).map(|word| Name { text: word.to_owned(), is_unique: is_unique(word) }).collect()
}

fn is_part_of_id(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '#' | '_')
}

/// Whether a text contains this name, and not only as a part of a longer one.
fn mentions(text: &str, name: &str) -> bool {
    text.match_indices(name).any(|(start, _)| {
        let [before, after] = [text[..start].chars().next_back(), text[start + name.len()..].chars().next()];
        [before, after].into_iter().flatten().all(|c| !is_part_of_id(c))
    })
}

/// What each node and client can have known, as vector clocks (Fidge, 1988; Mattern, 1989).
#[derive(Debug, Default)]
struct CausalPast {
    numbers: BTreeMap<String, usize>,
    clocks: Vec<Clock>,
    /// The clocks of the senders of messages in transit.
    in_transit: BTreeMap<u64, Clock>,
}

/// How many records of each node or client lie in the past.
#[derive(Clone, Debug, Default)]
struct Clock(Vec<u32>);

/// What some nodes knew at the end.
struct Known<'a> {
    numbers: &'a BTreeMap<String, usize>,
    /// `None` if everything counts.
    clock: Option<Clock>,
}

impl Clock {
    fn merge(&mut self, other: &Self) {
        self.0.resize(self.0.len().max(other.0.len()), 0);
        self.0.iter_mut().zip(&other.0).for_each(|(known, more)| *known = (*known).max(*more));
    }
}

impl CausalPast {
    /// Maximum number of nodes and clients. With more, each clock is long, and everything counts as known.
    const MAX_ENDS: usize = 200;

    /// Observes the next record. Returns its number among those of its node.
    fn observe(&mut self, record: &Record) -> u32 {
        if self.clocks.len() > Self::MAX_ENDS || record.on.is_empty() {
            return 0;
        }
        let next = self.clocks.len();
        let number = *self.numbers.entry(record.on.clone()).or_insert(next);
        if number == next {
            self.clocks.push(Clock::default());
        }
        let sent = record.message.and_then(|message| self.in_transit.remove(&message));
        let arrived = sent.filter(|_| record.is_arrival());
        // A message that a clog held arrives under another number. Its sender may have sent it just now.
        let is_input = matches!(record.what, RecordKind::Deliver | RecordKind::Request);
        let held = || self.numbers.get(&record.peer).filter(|_| is_input).map(|&peer| self.clocks[peer].clone());
        let arrived = arrived.or_else(held);
        if let Some(sent) = &arrived {
            self.clocks[number].merge(sent);
        }
        let clock = &mut self.clocks[number];
        clock.0.resize(clock.0.len().max(number + 1), 0);
        clock.0[number] += 1;
        let stamp = clock.0[number];
        if let Some(message) = record.message.filter(|_| record.is_departure()) {
            self.in_transit.insert(message, clock.clone());
        }
        stamp
    }

    /// What these nodes know by now. Without nodes, everything counts.
    fn of(&self, nodes: &[String]) -> Known<'_> {
        let clocks = nodes.iter().filter_map(|node| self.numbers.get(node)).map(|&number| &self.clocks[number]);
        let clock = clocks.cloned().reduce(|mut known, other| {
            known.merge(&other);
            known
        });
        Known { numbers: &self.numbers, clock: clock.filter(|_| self.clocks.len() <= Self::MAX_ENDS) }
    }
}

impl Known<'_> {
    fn covers(&self, on: &str, stamp: u32) -> bool {
        let Some(clock) = &self.clock else { return true };
        let number = self.numbers.get(on).copied().unwrap_or(usize::MAX);
        clock.0.get(number).is_some_and(|&known| known >= stamp)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::ids::NodeId;
    use seedstorm_base::time::Time;

    fn record(what: RecordKind, on: &str, detail: &str, message: Option<u64>) -> Record {
        let [on, peer, detail] = [on, "n9", detail].map(str::to_owned);
        Record { at: Time::ZERO, what, on, peer, detail, message }
    }

    fn followed(records: &[Record]) -> Vec<u64> {
        let evidence = Evidence::new("broken").node(NodeId(1)).text("transaction", "n0.1.2".to_owned());
        let mut recorder = SubjectRecorder::new(Some(&evidence));
        (1..).zip(records).for_each(|(line, record)| recorder.observe(line, record));
        let mut lines: Vec<u64> = recorder.records().0.iter().map(|(line, ..)| *line).collect();
        lines.sort_unstable();
        lines
    }

    #[test]
    fn records_of_the_subject_are_kept_and_those_in_the_causal_past_come_first() {
        use RecordKind::{Deliver, Fact, Send};
        let mut records = vec![
            record(Fact, "n0", "Decided { txn: n0.1.2 }", None),
            record(Fact, "n0", "Decided { txn: n0.1.21 }", None),
            record(Send, "n0", "Decision(n0.1.2)", Some(7)),
            record(Fact, "n2", "Decided { txn: n0.1.2 }", None),
            record(Deliver, "n1", "Decision(n0.1.2)", Some(7)),
            record(Fact, "n1", "Voted(n0.1.2)", None),
        ];
        assert_eq!(followed(&records), [1, 4, 5, 6]);
        // n1 never hears of these.
        let others = (0..MAX_RECORDS).map(|n| record(Fact, &format!("n{}", n + 2), "Ended(n0.1.2)", None));
        records.splice(0..0, others);
        let kept = followed(&records);
        let first = MAX_RECORDS as u64 + 1;
        assert!(kept.contains(&first) && kept.contains(&(first + 5)) && kept.len() == MAX_RECORDS, "{kept:?}");
    }

    #[test]
    fn a_crash_after_the_subject_was_known_is_kept() {
        use RecordKind::{Boot, Crash, Fact};
        let records = [
            record(Crash, "n1", "", None),
            record(Fact, "n1", "Voted { txn: n0.1.2 }", None),
            record(Crash, "n1", "", None),
            record(Boot, "n1", "boot number 2", None),
        ];
        assert_eq!(followed(&records), [2, 3, 4]);
    }

    #[test]
    fn values_are_found_as_records_mention_them() {
        let names = |name, value| names_in(name, value).into_iter().map(|name| name.text).collect::<Vec<_>>();
        assert_eq!(names("term", "13"), ["term: 13"]);
        assert_eq!(names("entry", "Position { term: 5, index: 1 }"), ["Position { term: 5, index: 1 }"]);
        assert_eq!(names("asked", "Cas { key: k1, old: \"c0#9\" }"), ["k1", "c0#9"]);
        assert_eq!(names("news", "n1 dead@0"), ["n1 dead@0"]);
        assert_eq!(names("down", "n3"), ["n3"]);
        assert_eq!(names("missing", "n0 is at 14"), Vec::<String>::new());
    }
}
