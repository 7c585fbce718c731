//! The data of a run for the script in its page: numbers in columns, and each distinct text once.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use serde::Serialize;

use super::excerpt::clean_detail;
use super::recorder::Recorder;
use super::states::Patch;
use seedstorm_base::ids::{ClientId, NodeId, NodeSet};
use seedstorm_base::json;
use seedstorm_kernel::sim::{Course, Outcome, Record, RecordKind};
use seedstorm_model::fault::{FaultEntry, Target};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::property::Violation;
use seedstorm_model::property::series::{Series, SeriesUnit};

/// Maximum length of a record's text, in characters.
const MAX_TEXT_CHARS: usize = 4_000;

/// What an HTML report shows of a run, besides its trace.
#[derive(Clone, Copy, Debug)]
pub struct RecordedRun<'a> {
    /// The nodes.
    pub layout: &'a ClusterLayout,
    /// The results.
    pub outcome: &'a Outcome,
    /// The name of the leader's role, if the protocol has one.
    pub leader: Option<&'static str>,
    /// The command that replays the run.
    pub replay: &'a str,
}

impl RecordedRun<'_> {
    /// Encodes the run for the report's script, and passes that text to `render`. If the result has `max_bytes` or
    /// more, the oldest records are dropped and it is rendered again.
    pub fn render(&self, recorder: &mut Recorder, max_bytes: usize, render: &dyn Fn(&str) -> String) -> String {
        loop {
            let page = render(&packed(&json::to_string(&Payload::new(recorder, self))));
            let records = recorder.records.len();
            if page.len() < max_bytes || records == 0 {
                return page;
            }
            recorder.drop_oldest((records / 4).max(1));
        }
    }
}

/// All data of a page.
#[derive(Debug, Serialize)]
struct Payload<'a> {
    lanes: Vec<Lane<'a>>,
    /// The kinds of records. `Events::what` holds indices into this list.
    whats: Vec<String>,
    texts: Vec<String>,
    events: Events,
    nodes: Vec<Node<'a>>,
    faults: Vec<Fault<'a>>,
    /// The name of the leader's role, if the protocol has one.
    leader: Option<&'static str>,
    /// When the run ended, in nanoseconds.
    end: u64,
    violation: Option<ViolationData<'a>>,
    /// The command that replays the run, without `--until`.
    replay: &'a str,
    answers: Answers,
    /// What the properties measured over time.
    series: Vec<Measured<'a>>,
    /// The number of records in the run.
    heard: u64,
    /// The number of records before the first one of the complete part.
    omitted: u64,
}

/// The operations that fell due before the heal, in nanoseconds.
#[derive(Debug, Serialize)]
struct Answers {
    /// When each answered operation was due.
    due: Vec<u64>,
    /// The time from then until its answer.
    latency: Vec<u64>,
    /// When the others were due.
    unanswered: Vec<u64>,
}

impl From<&Course> for Answers {
    fn from(course: &Course) -> Self {
        let (due, latency) = course.answers.iter().map(|(due, latency)| (due.0, latency.0)).unzip();
        Self { due, latency, unanswered: course.unanswered.iter().map(|due| due.0).collect() }
    }
}

/// A [`Series`], with the length of its slots in nanoseconds.
#[derive(Debug, Serialize)]
struct Measured<'a> {
    name: &'a str,
    about: &'a str,
    unit: SeriesUnit,
    slot: u64,
    values: &'a [Option<u64>],
}

impl<'a> From<&'a Series> for Measured<'a> {
    fn from(Series { name, about, unit, slot, values }: &'a Series) -> Self {
        Self { name, about, unit: *unit, slot: slot.0, values }
    }
}

#[derive(Debug, Serialize)]
struct Lane<'a> {
    name: String,
    /// The group of the node, or `client`.
    group: &'a str,
    is_client: bool,
}

/// The records, one column for each field. `place` and `at` (in nanoseconds) hold differences to the record before. In
/// `lane`, `peer`, `text` and `message`, -1 means none. An arrival has no text if it equals that of the sending.
#[derive(Debug, Default, Serialize)]
struct Events {
    place: Vec<u64>,
    at: Vec<u64>,
    what: Vec<u8>,
    lane: Vec<i32>,
    peer: Vec<i32>,
    text: Vec<i32>,
    message: Vec<i64>,
}

/// The record and the instant from which on a node has a role and an epoch; `None` while it is down.
type RoleSpan = (u64, u64, Option<(&'static str, u64)>);

/// The roles and the states of a node over time.
#[derive(Debug, Serialize)]
struct Node<'a> {
    lane: usize,
    briefs: Vec<RoleSpan>,
    pieces: &'a [String],
    base: &'a [u32],
    changes: Vec<(u64, &'a [Patch])>,
    /// The number of turns of which no state was recorded.
    passed: u64,
}

/// An entry of the fault plan that was carried out.
#[derive(Debug, Serialize)]
struct Fault<'a> {
    id: &'a str,
    kind: &'static str,
    /// The lanes of the affected nodes.
    lanes: Vec<usize>,
    /// The affected links, as pairs of sending and receiving lanes.
    links: Vec<[Vec<usize>; 2]>,
}

#[derive(Debug, Serialize)]
struct ViolationData<'a> {
    property: &'a str,
    at: u64,
    lanes: Vec<usize>,
}

/// The number of each lane, by name.
struct LaneNumbers(BTreeMap<String, usize>);

impl LaneNumbers {
    fn place(&self, name: &str) -> i32 {
        self.0.get(name).and_then(|&place| i32::try_from(place).ok()).unwrap_or(-1)
    }

    fn of(&self, nodes: &NodeSet) -> Vec<usize> {
        nodes.iter().filter_map(|node| self.0.get(&node.to_string()).copied()).collect()
    }
}

impl<'a> Payload<'a> {
    fn new(recorder: &'a Recorder, run: &RecordedRun<'a>) -> Self {
        let &RecordedRun { layout, outcome, leader, replay } = run;
        let lanes = lanes(recorder, layout);
        let names = LaneNumbers(lanes.iter().enumerate().map(|(place, lane)| (lane.name.clone(), place)).collect());
        let mut texts = TextTable::default();
        let mut whats = TextTable::default();
        let records = || recorder.lasting_records.iter().chain(&recorder.records);
        let events = Events::of(records(), &names, &mut texts, &mut whats);
        let nodes = recorder.lanes.iter().map(|node| {
            let briefs = recorder.role_changes.get(&node).into_iter().flatten();
            let states = recorder.states.get(&node);
            Node {
                lane: names.0[&node.to_string()],
                briefs: briefs.map(|brief| (brief.after, brief.at.0, brief.is)).collect(),
                pieces: states.map_or(&[], |states| &states.pieces),
                base: states.map_or(&[], |states| &states.base),
                changes: states.map_or_else(Vec::new, |states| {
                    states.changes.iter().map(|(after, patches)| (*after, patches.as_slice())).collect()
                }),
                passed: states.map_or(0, |states| states.skipped_turns),
            }
        });
        let violation = outcome.violation.as_ref();
        Self {
            nodes: nodes.collect(),
            lanes,
            whats: whats.list,
            texts: texts.list,
            events,
            faults: outcome.plan.timeline.iter().map(|entry| Fault::of(entry, &names)).collect(),
            leader,
            end: outcome.ended_at.0,
            violation: violation.map(|violation| ViolationData::of(violation, &names)),
            replay,
            answers: Answers::from(&outcome.course),
            series: outcome.course.series.iter().map(Measured::from).collect(),
            heard: recorder.records_seen,
            omitted: recorder.records.front().map_or(recorder.records_seen, |(place, _)| *place),
        }
    }
}

/// Encodes JSON for a page: deflated, and in base 64.
pub(super) fn packed(json: &str) -> String {
    let mut deflate = DeflateEncoder::new(Vec::new(), Compression::new(3));
    // In one call: each call has a fixed cost, which many small pieces would add up. Writing to memory does not fail.
    STANDARD.encode(deflate.write_all(json.as_bytes()).and_then(|()| deflate.finish()).unwrap_or_default())
}

/// Returns the lanes: nodes by number, then clients by number.
fn lanes<'a>(recorder: &Recorder, layout: &'a ClusterLayout) -> Vec<Lane<'a>> {
    let node = |node: NodeId| {
        let group = layout.groups().iter().find(|group| (group.members.start..group.spares.end).contains(&node.0));
        Lane { name: node.to_string(), group: group.map_or("", |group| &group.name), is_client: false }
    };
    let records = recorder.lasting_records.iter().chain(&recorder.records);
    let clients: BTreeSet<ClientId> = records.filter_map(|(_, record)| record.client()).collect();
    let client = |client: ClientId| Lane { name: client.to_string(), group: "client", is_client: true };
    recorder.lanes.iter().map(node).chain(clients.into_iter().map(client)).collect()
}

/// Assigns a number to each distinct text.
#[derive(Debug, Default)]
struct TextTable {
    list: Vec<String>,
    numbers: BTreeMap<String, i32>,
}

impl TextTable {
    fn number(&mut self, text: &str) -> i32 {
        if text.is_empty() {
            return -1;
        }
        let end = (text.len() > MAX_TEXT_CHARS).then(|| text.char_indices().nth(MAX_TEXT_CHARS)).flatten();
        let short = end.map(|(end, _)| format!("{}… (cut)", &text[..end]));
        let text = short.as_deref().unwrap_or(text);
        if let Some(&number) = self.numbers.get(text) {
            return number;
        }
        let number = i32::try_from(self.list.len()).unwrap_or(-1);
        self.list.push(text.to_owned());
        self.numbers.insert(text.to_owned(), number);
        number
    }
}

impl Events {
    fn of<'a>(
        records: impl Iterator<Item = &'a (u64, Record)>,
        names: &LaneNumbers,
        texts: &mut TextTable,
        whats: &mut TextTable,
    ) -> Self {
        let mut events = Self::default();
        let (mut now, mut place) = (0, 0);
        // The texts of messages under way: the text of an arrival is left out if it equals that of the sending.
        let mut sent: BTreeMap<u64, i32> = BTreeMap::new();
        let (mut last_text, mut kinds) = (-1, BTreeMap::new());
        for (number, record) in records {
            let text = match record.what {
                RecordKind::Fault => texts.number(&clean_detail(&record.detail)),
                _ => texts.number(&record.detail),
            };
            let known = record.message.and_then(|message| match record.what {
                _ if record.is_arrival() => sent.remove(&message),
                RecordKind::Twice => sent.insert(message, last_text).and(None),
                _ if record.is_departure() => sent.insert(message, text).and(None),
                _ => None,
            });
            last_text = text;
            events.place.push(*number - place);
            events.at.push(record.at.0 - now);
            let kind = kinds.entry(record.what as u8).or_insert_with(|| whats.number(&what(record.what)));
            events.what.push(u8::try_from(*kind).unwrap_or(0));
            events.lane.push(names.place(&record.on));
            events.peer.push(names.place(&record.peer));
            events.text.push(if known == Some(text) { -1 } else { text });
            events.message.push(record.message.and_then(|number| i64::try_from(number).ok()).unwrap_or(-1));
            (now, place) = (record.at.0, *number);
        }
        events
    }
}

fn what(what: RecordKind) -> String {
    json::to_value(&what).as_str().unwrap_or_default().to_owned()
}

impl<'a> Fault<'a> {
    fn of(entry: &'a FaultEntry, names: &LaneNumbers) -> Self {
        let about = if let Target::Nodes(nodes) = &entry.who { names.of(nodes) } else { Vec::new() };
        let links = entry.kind.links().into_iter().flat_map(|links| &links.cut);
        Self {
            id: &entry.id,
            kind: entry.kind.kind().name(),
            lanes: about,
            links: links.map(|cut| [&cut.from, &cut.to].map(|nodes| names.of(nodes))).collect(),
        }
    }
}

impl<'a> ViolationData<'a> {
    fn of(violation: &'a Violation, names: &LaneNumbers) -> Self {
        let nodes = violation.evidence.nodes.iter().copied().collect();
        Self { property: &violation.property, at: violation.at.0, lanes: names.of(&nodes) }
    }
}
