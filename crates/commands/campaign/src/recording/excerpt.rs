//! The events that led to a violation: a short excerpt of the trace.
//!
//! The last records before a violation are nearly all heartbeats, and what decided it may be long past. Four short
//! lists are therefore kept apart, and merged in the order of the trace: what happened to the subject of the evidence,
//! such as an entry or a transaction (`subject`); faults, crashes and boots; facts, such as votes and elections; and
//! the last steps of the nodes concerned. A kind of fact that is reported all the time is routine, and appears at most
//! once.

mod subject;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::Serialize;

use seedstorm_base::digits::{count, plural};
use seedstorm_base::time::Time;
use seedstorm_kernel::sim::{Record, RecordKind};
use seedstorm_model::fault::{FaultEntry, FaultKind};
use seedstorm_model::property::Violation;
use subject::SubjectRecorder;

/// Maximum number of records that are kept: of faults, of each kind of fact, and of steps.
const MAX_FAULTS: usize = 8;
const MAX_FACTS_OF_A_KIND: usize = 4;
const MAX_STEPS: usize = 10;
/// Maximum number of dropped inputs that are kept, in case the excerpt shows their arrival.
const MAX_DROPS: usize = 1000;
/// Maximum number of faults and facts in an excerpt, and of faults that last until the violation.
const MAX_NOTABLE: usize = 14;
const MAX_LASTING: usize = 6;
/// Maximum number of steps in an excerpt, if nothing is known about the subject, and otherwise.
const MAX_LAST_STEPS: [usize; 2] = [10, 6];
/// A kind of fact is routine if it is reported more often than this, by the nodes concerned or by all others.
const ROUTINE_LIMITS: [u64; 2] = [20, 10];

/// The position of a record in the trace, the record, and the number of similar records in a row.
type KeptRecord = (u64, Record, u64);

/// Observes the trace of a run, and keeps the records that an excerpt may need.
#[derive(Debug)]
pub struct ExcerptRecorder {
    nodes: Vec<String>,
    notable: Vec<&'static str>,
    /// The ids of the plan's entries that crash a node, and so end with its restart.
    crashes: BTreeSet<String>,
    records_seen: u64,
    /// When the property was violated. Some are only checked later, and what happened since explains nothing.
    until: Time,
    subject: SubjectRecorder,
    fault_records: VecDeque<KeptRecord>,
    /// The faults that have begun and not ended, by their ids.
    lasting: BTreeMap<String, KeptRecord>,
    /// The last hit of each fault point.
    last_hits: BTreeMap<String, KeptRecord>,
    facts: BTreeMap<String, FactsOfKind>,
    step_records: VecDeque<KeptRecord>,
    drops: VecDeque<KeptRecord>,
}

/// The facts of one kind.
#[derive(Debug, Default)]
struct FactsOfKind {
    /// How often the nodes concerned reported it, and how often all others did.
    reported: [u64; 2],
    /// The last facts of the nodes concerned.
    near: VecDeque<KeptRecord>,
    /// The last facts of other nodes, if the kind is notable.
    far: VecDeque<KeptRecord>,
}

impl FactsOfKind {
    /// Returns the facts that belong in the excerpt. Of a routine kind this is at most one.
    fn selected(&self) -> impl Iterator<Item = &KeptRecord> {
        let [near, far] = [0, 1].map(|side| self.reported[side] > ROUTINE_LIMITS[side]);
        let skipped = if near { self.near.len().saturating_sub(1) } else { 0 };
        self.near.iter().skip(skipped).chain(self.far.iter().filter(move |_| !far))
    }
}

/// One record of an excerpt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ExcerptLine {
    /// The number of the record, counted from 1: its line in a trace file.
    pub line: u64,
    /// The instant.
    pub at: Time,
    /// The node or client concerned; empty if it is the whole cluster.
    pub on: String,
    /// What happened, in words.
    pub text: String,
    /// The kind of the record, if the line describes one.
    #[serde(skip)]
    pub what: Option<RecordKind>,
}

/// The records that led to a violation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Excerpt {
    /// The records, in the order of the trace.
    pub lines: Vec<ExcerptLine>,
    /// The number of records in the whole trace.
    pub records_seen: u64,
    /// How many more records mention the subject of the violation.
    pub left_out: u64,
}

impl Excerpt {
    /// Says what the excerpt contains, and what it leaves out.
    #[must_use]
    pub fn summary(&self) -> String {
        let (shown, all) = (count(self.lines.len() as u64), plural(self.records_seen, "trace record"));
        let left_out = match self.left_out {
            0 => String::new(),
            1 => "; 1 more related record is omitted".to_owned(),
            more => format!("; {} more related records are omitted", count(more)),
        };
        format!("{shown} of {all}: related events, faults and last steps{left_out}")
    }
}

impl ExcerptRecorder {
    /// Creates a recorder that keeps what a violation is about, what its nodes do, and facts of the notable kinds from
    /// every node. It needs the fault plan to tell crashes from other faults.
    #[must_use]
    pub fn new(violation: Option<&Violation>, notable: &[&'static str], plan: &[FaultEntry]) -> Self {
        const CRASHES: [FaultKind; 9] = [
            FaultKind::Crash,
            FaultKind::Kill,
            FaultKind::Power,
            FaultKind::Wipe,
            FaultKind::Damage,
            FaultKind::SyncFail,
            FaultKind::Upgrade,
            FaultKind::Terminate,
            FaultKind::NewAddress,
        ];
        let crashes = plan.iter().filter(|entry| CRASHES.contains(&entry.kind.kind()));
        let evidence = violation.map(|violation| &violation.evidence);
        let nodes = evidence.map_or(&[][..], |evidence| &evidence.nodes);
        Self {
            until: violation.map_or(Time::MAX, |violation| violation.at),
            subject: SubjectRecorder::new(evidence),
            crashes: crashes.map(|entry| entry.id.clone()).collect(),
            nodes: nodes.iter().map(ToString::to_string).collect(),
            notable: notable.to_vec(),
            records_seen: 0,
            fault_records: VecDeque::new(),
            lasting: BTreeMap::new(),
            last_hits: BTreeMap::new(),
            facts: BTreeMap::new(),
            step_records: VecDeque::new(),
            drops: VecDeque::new(),
        }
    }

    /// Observes the next record.
    pub fn observe(&mut self, record: &Record) {
        self.records_seen += 1;
        if record.at > self.until {
            return;
        }
        self.subject.observe(self.records_seen, record);
        let concerned = self.nodes.contains(&record.on);
        let strikes = match record.what {
            RecordKind::Fault | RecordKind::Crash | RecordKind::Refuse | RecordKind::Phase => true,
            // The first boot of every node is not worth a line.
            RecordKind::Boot => record.at > Time::ZERO,
            // The end of a crash is shown as a boot.
            RecordKind::End => !self.crashes.contains(&record.detail),
            _ => false,
        };
        let (id, _) = record.subject();
        if record.what == RecordKind::Fault {
            self.lasting.insert(id.to_owned(), (self.records_seen, record.clone(), 1));
        } else if record.what == RecordKind::End {
            self.lasting.remove(id);
        } else if record.what == RecordKind::Dropped {
            push_bounded(&mut self.drops, MAX_DROPS, self.records_seen, record);
        }
        if strikes {
            push_bounded(&mut self.fault_records, MAX_FAULTS, self.records_seen, record);
        } else if record.what == RecordKind::Point {
            self.last_hits.insert(record.detail.clone(), (self.records_seen, record.clone(), 1));
        } else if record.what == RecordKind::Fact {
            self.observe_fact(concerned, record);
        } else if concerned && is_step(record.what) {
            self.observe_step(record);
        }
    }

    /// Keeps a step. Of similar steps in a row only the last is kept.
    fn observe_step(&mut self, record: &Record) {
        match self.step_records.back_mut() {
            Some(last) if are_similar(&last.1, record) => *last = (self.records_seen, record.clone(), last.2 + 1),
            _ => push_bounded(&mut self.step_records, MAX_STEPS, self.records_seen, record),
        }
    }

    fn observe_fact(&mut self, concerned: bool, record: &Record) {
        let kind = record.kind();
        let notable = self.notable.contains(&kind.as_str());
        let facts = self.facts.entry(kind).or_default();
        facts.reported[usize::from(!concerned)] += 1;
        if concerned {
            push_bounded(&mut facts.near, MAX_FACTS_OF_A_KIND, self.records_seen, record);
        } else if notable {
            push_bounded(&mut facts.far, MAX_FACTS_OF_A_KIND, self.records_seen, record);
        }
    }

    /// Returns the excerpt of the run so far, in the order of the trace.
    #[must_use]
    pub fn excerpt(&self) -> Excerpt {
        let facts = self.facts.values().flat_map(FactsOfKind::selected);
        let mut notable: Vec<&KeptRecord> =
            self.fault_records.iter().chain(self.last_hits.values()).chain(facts).collect();
        notable.sort_by_key(|(line, ..)| *line);
        let mut lasting: Vec<&KeptRecord> = self.lasting.values().collect();
        lasting.sort_by_key(|(line, ..)| *line);
        let (subject, left_out) = self.subject.records();
        let steps: Vec<&KeptRecord> = self.step_records.iter().collect();
        let recent = last(&steps, MAX_LAST_STEPS[usize::from(!subject.is_empty())]);
        let recent = recent.chain(last(&notable, MAX_NOTABLE)).chain(last(&lasting, MAX_LASTING));
        // A record that stands for several in a row comes first, so that it is the one that stays.
        let mut all: Vec<&KeptRecord> = recent.chain(&subject).collect();
        // Without the record that follows it, the arrival of a dropped message would read as if it had been handled.
        let arrivals = all.iter().filter(|(_, record, _)| record.what == RecordKind::Deliver);
        let after_arrivals: BTreeSet<u64> = arrivals.map(|(line, ..)| line + 1).collect();
        all.extend(self.drops.iter().filter(|(line, ..)| after_arrivals.contains(line)));
        all.sort_by_key(|(line, ..)| *line);
        all.dedup_by_key(|(line, ..)| *line);
        let excerpt_line = |&(line, ref record, alike): &KeptRecord| {
            let similar = if alike > 1 { format!(" ({} similar in a row)", count(alike)) } else { String::new() };
            let text = describe_record(record, &similar);
            ExcerptLine { line, at: record.at, on: record.on.clone(), text, what: Some(record.what) }
        };
        let lines = all.into_iter().map(excerpt_line).collect();
        Excerpt { lines, records_seen: self.records_seen, left_out }
    }
}

/// The last `most` of these records.
fn last<'a>(records: &[&'a KeptRecord], most: usize) -> impl Iterator<Item = &'a KeptRecord> {
    records[records.len().saturating_sub(most)..].iter().copied()
}

fn push_bounded(records: &mut VecDeque<KeptRecord>, most: usize, place: u64, record: &Record) {
    if records.len() == most {
        records.pop_front();
    }
    records.push_back((place, record.clone(), 1));
}

/// Whether two records differ only in their details.
fn are_similar(one: &Record, other: &Record) -> bool {
    one.what == other.what && one.on == other.on && one.peer == other.peer && one.kind() == other.kind()
}

/// Whether this is a step of a node or client that helps a reader: an input, a write or an answer.
fn is_step(what: RecordKind) -> bool {
    use RecordKind::{Deliver, Dropped, Invoke, Persist, Reply, Request, Return, Timer, Write};
    matches!(what, Deliver | Timer | Request | Persist | Write | Reply | Dropped | Invoke | Return)
}

/// Describes a record in words, without the node, which the caller puts before it. `similar` is a note on how many
/// similar records in a row it represents.
#[must_use]
pub fn describe_record(record: &Record, similar: &str) -> String {
    let Record { what, peer, .. } = record;
    let detail = &clean_detail(&record.detail);
    let with_detail = |text: &str| if detail.is_empty() { text.to_owned() } else { format!("{text}: {detail}") };
    match what {
        RecordKind::Deliver => format!("receives from {peer}{similar}: {detail}"),
        RecordKind::Timer => format!("timer {detail} fires{similar}"),
        RecordKind::Request => format!("receives a request from {peer}{similar}: {detail}"),
        RecordKind::Synced => with_detail("a sync completes"),
        RecordKind::Boot => format!("starts: {detail}"),
        RecordKind::Send => format!("sends to {peer}: {detail}"),
        RecordKind::Lost => format!("its message to {peer} is lost"),
        RecordKind::Cut if !detail.is_empty() => with_detail(&format!("its message to {peer} is dropped")),
        RecordKind::Cut => format!("its message to {peer} is dropped by a partition"),
        RecordKind::Held => format!("its message to {peer} is delayed by a clog"),
        RecordKind::Twice => format!("its message to {peer} is duplicated"),
        RecordKind::Dropped => with_detail("an input is dropped"),
        RecordKind::Arm => format!("starts a timer: {detail}"),
        RecordKind::Disarm => format!("stops a timer: {detail}"),
        RecordKind::Persist => format!("writes and waits for sync{similar}: {detail}"),
        RecordKind::Write => format!("writes{similar}: {detail}"),
        RecordKind::Reply if record.is_arrival() => format!("receives a reply from {peer}: {detail}"),
        RecordKind::Reply => format!("replies to {peer}{similar}: {detail}"),
        RecordKind::Fact => format!("reports {detail}"),
        RecordKind::Refuse => with_detail("stops with an error"),
        RecordKind::Invoke => format!("sends a request to {peer}: {detail}"),
        RecordKind::Return => format!("completes {detail}"),
        RecordKind::Fault => format!("fault {detail}"),
        RecordKind::Point => format!("hits the fault point {detail:?}"),
        RecordKind::Idle => format!("no effect: {detail}"),
        RecordKind::End => format!("fault ends: {detail}"),
        RecordKind::Crash => with_detail("crashes"),
        RecordKind::Flap => format!("flaps: {detail}"),
        RecordKind::Reconnect => format!("is connected to {peer} again"),
        RecordKind::Phase => format!("phase begins: {detail}"),
    }
}

/// Makes a detail readable: removes the repeated name of a variant that wraps a struct of the same name, removes double
/// spaces, and writes ratios of very large numbers in per cent.
pub(super) fn clean_detail(detail: &str) -> String {
    let detail = match detail.split_once('(') {
        Some((name, rest)) if rest.starts_with(&format!("{name} {{")) => rest.strip_suffix(')').unwrap_or(rest),
        _ => detail,
    };
    let words = detail.split(' ').filter(|word| !word.is_empty());
    words.map(|word| percentage(word).unwrap_or_else(|| word.to_owned())).collect::<Vec<String>>().join(" ")
}

fn percentage(word: &str) -> Option<String> {
    let (hits, of) = word.split_once('/')?;
    let (hits, of): (u64, u64) = (hits.parse().ok()?, of.parse().ok()?);
    if of == 0 {
        return None;
    }
    // A rare loss must not read as none.
    let percent = hits as f64 / of as f64 * 100.0;
    let decimals =
        (1..9).find(|&decimals| hits == 0 || percent * f64::from(10_u32.pow(decimals)) >= 1.0).unwrap_or(9) as usize;
    Some(format!("{percent:.decimals$}%"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::ids::NodeId;
    use seedstorm_model::property::Evidence;

    fn violation() -> Violation {
        let evidence = Evidence::new("broken").node(NodeId(1));
        Violation { property: "it".to_owned(), at: Time::MAX, evidence }
    }

    fn record(ms: u64, what: RecordKind, on: &str, detail: &str) -> Record {
        let peer = "n9".to_owned();
        Record { at: Time(ms * 1_000_000), what, on: on.to_owned(), peer, detail: detail.to_owned(), message: None }
    }

    #[test]
    fn heartbeats_do_not_crowd_out_faults_and_facts() {
        let violation = violation();
        let mut recorder = ExcerptRecorder::new(Some(&violation), &["elected"], &[]);
        recorder.observe(&record(1, RecordKind::Fault, "n2", "crash-0 for 1s"));
        recorder.observe(&record(2, RecordKind::Fact, "n2", "Elected { term: 1 }"));
        recorder.observe(&record(3, RecordKind::Fact, "n2", "Voted { term: 1 }"));
        recorder.observe(&record(4, RecordKind::Fact, "n1", "Voted { term: 1 }"));
        for n in 0..1_000 {
            recorder.observe(&record(5 + n, RecordKind::Deliver, "n1", "Heartbeat"));
            recorder.observe(&record(5 + n, RecordKind::Deliver, "n2", "Heartbeat"));
        }
        let excerpt = recorder.excerpt().lines;
        let texts: Vec<&str> = excerpt.iter().map(|line| line.text.as_str()).collect();
        assert_eq!(texts[..3], ["fault crash-0 for 1s", "reports Elected { term: 1 }", "reports Voted { term: 1 }"]);
        assert_eq!((texts[3], excerpt.len()), ("receives from n9 (1,000 similar in a row): Heartbeat", 4));
        assert_eq!(excerpt[2].line, 4);
    }

    #[test]
    fn a_routine_fact_appears_once() {
        let violation = violation();
        let mut recorder = ExcerptRecorder::new(Some(&violation), &["asked"], &[]);
        for n in 0..100 {
            recorder.observe(&record(n, RecordKind::Fact, "n1", "Asked"));
            recorder.observe(&record(n, RecordKind::Fact, "n2", "Asked"));
        }
        assert_eq!(recorder.excerpt().lines.len(), 1);
    }

    #[test]
    fn details_are_tidied() {
        assert_eq!(clean_detail("Append(Append { term: 1 })"), "Append { term: 1 }");
        assert_eq!(clean_detail("loss-3 307451598623/1099511627776 on {n0}  for 1ms"), "loss-3 28.0% on {n0} for 1ms");
        assert_eq!(clean_detail("Vote { term: 2 }"), "Vote { term: 2 }");
    }
}
