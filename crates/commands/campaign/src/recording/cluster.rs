//! Records what the cluster view of a report shows: the condition, the links and the rows of each node over time.
//!
//! A node is described by *parts*, each a short JSON text: first its header, then its rows. Each distinct part is
//! stored once, and a node has a frame with the numbers of its parts for each instant at which one has changed. A node
//! that crashes and restarts at one instant has two frames there.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use serde::Serialize;

use super::payload::packed;
use super::recorder::Recorder;
use seedstorm_base::ids::NodeId;
use seedstorm_base::json;
use seedstorm_base::time::Time;
use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::runner::view::{Changes, Condition, LinkCondition, ViewedRun};
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::process::NodeStatus;
use seedstorm_model::property::Violation;
use seedstorm_model::view::{Cell, Row};

/// If the parts and frames take more bytes than this, the recording starts over.
const MAX_BYTES: usize = 6 << 20;

/// The data of a cluster view.
#[derive(Debug, Default, Serialize)]
pub struct ClusterRecording {
    /// The instant from which on the run is recorded, in nanoseconds.
    from: u64,
    /// The lanes of the nodes that the violation is about.
    subject: Vec<usize>,
    parts: Vec<String>,
    /// The frames of the nodes, in the order of their lanes.
    nodes: Vec<Vec<Frame>>,
    /// What the protocol's method for the rows has panicked with, and when.
    panic: Option<(String, u64)>,
}

/// The nanoseconds since the node's previous frame, and the numbers of its parts.
#[derive(Debug, Serialize)]
struct Frame(u64, Vec<u32>);

/// The first part of a node. `cut` and `clogged` are the lanes that its messages do not reach.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct Header {
    condition: Condition,
    role: &'static str,
    epoch: u64,
    cut: Vec<usize>,
    clogged: Vec<usize>,
}

/// What was last recorded of a node.
struct Latest {
    at: Time,
    header: Header,
    rows: Vec<Row>,
    /// Whether the protocol has changed the default rows.
    has_own_rows: bool,
}

struct ClusterRecorder<'a> {
    lanes: Vec<NodeId>,
    violation: Option<&'a Violation>,
    recording: ClusterRecording,
    latest: Vec<Option<Latest>>,
    numbers: BTreeMap<String, u32>,
    bytes: usize,
}

impl ClusterRecording {
    /// Repeats the run that had this outcome, and records the nodes that `recorder` has lanes for. It covers the same
    /// events as the rest of the report. Returns `None` if `stop` is set meanwhile.
    #[must_use]
    pub fn of(run: &mut dyn ViewedRun, recorder: &Recorder, outcome: &Outcome, stop: &AtomicBool) -> Option<Self> {
        Self::marking(outcome.violation.as_ref(), run, recorder, outcome, stop)
    }

    /// Like [`of`](Self::of), but marks this violation, such as the one that the story tells.
    #[must_use]
    pub fn marking(
        violation: Option<&Violation>,
        run: &mut dyn ViewedRun,
        recorder: &Recorder,
        outcome: &Outcome,
        stop: &AtomicBool,
    ) -> Option<Self> {
        let mut cluster = ClusterRecorder::new(recorder.lanes.iter().collect(), violation);
        cluster.follow(run, (Recorder::details_from(outcome), outcome.ended_at), stop);
        (!stop.load(Ordering::Relaxed)).then_some(cluster.recording)
    }

    /// Encodes the data for the report's script.
    #[must_use]
    pub fn packed(&self) -> String {
        packed(&json::to_string(self))
    }
}

impl<'a> ClusterRecorder<'a> {
    fn new(lanes: Vec<NodeId>, violation: Option<&'a Violation>) -> Self {
        let (latest, recording) = (lanes.iter().map(|_| None).collect(), ClusterRecording::default());
        Self { lanes, violation, recording, latest, numbers: BTreeMap::new(), bytes: 0 }
    }

    /// Records a run from the event with this number up to this instant.
    fn follow(&mut self, run: &mut dyn ViewedRun, (first, end): (u64, Time), stop: &AtomicBool) {
        let goes_on = |run: &mut dyn ViewedRun| !stop.load(Ordering::Relaxed) && run.step(end);
        // A protocol that has panicked in the run does so again, which ends this run at the same place.
        let _ = catch_panic(|| {
            while run.events() < first && goes_on(run) {}
            run.changes();
            self.start_over(run);
            while goes_on(run) {
                let changes = run.changes();
                self.observe(run, &changes);
            }
        });
        let _ = catch_panic(|| self.record_all(run, true));
    }

    fn start_over(&mut self, run: &dyn ViewedRun) {
        let nodes = self.lanes.iter().map(|_| Vec::new()).collect();
        let panic = self.recording.panic.take();
        let named = self.violation.iter().flat_map(|violation| &violation.evidence.nodes);
        let subject = named.filter_map(|node| self.lanes.binary_search(node).ok()).collect();
        self.recording = ClusterRecording { from: run.now().0, subject, parts: Vec::new(), nodes, panic };
        self.latest.fill_with(|| None);
        self.numbers.clear();
        self.bytes = 0;
        self.record_all(run, true);
    }

    fn observe(&mut self, run: &dyn ViewedRun, changes: &Changes) {
        let mut concerns_all = changes.has_faults;
        for node in changes.nodes.iter() {
            if let Ok(lane) = self.lanes.binary_search(&node) {
                concerns_all |= self.record(run, lane, false);
            }
        }
        if concerns_all {
            self.record_all(run, changes.has_faults);
        }
        if self.bytes > MAX_BYTES {
            self.start_over(run);
        }
    }

    fn record_all(&mut self, run: &dyn ViewedRun, with_links: bool) {
        for lane in 0..self.recording.nodes.len() {
            self.record(run, lane, with_links);
        }
    }

    /// Records a node if it has changed. Returns whether its condition or the protocol's own rows have changed.
    fn record(&mut self, run: &dyn ViewedRun, lane: usize, with_links: bool) -> bool {
        let (node, at) = (self.lanes[lane], run.now());
        let (condition, status) = run.node(node);
        let (mut rows, has_own_rows) = self.rows(run, node, status);
        let NodeStatus { role, epoch, .. } = status.unwrap_or_default();
        let previous = self.latest[lane].take();
        // A crash may be what makes a property check a node. The node then keeps the rows that show the violation.
        let is_down_at_violation = status.is_none() && self.violation.is_some_and(|violation| violation.at == at);
        if let Some(before) =
            previous.as_ref().filter(|it| is_down_at_violation && has_marks(&it.rows) && !has_marks(&rows))
        {
            rows.clone_from(&before.rows);
        }
        let (cut, clogged) = match &previous {
            Some(Latest { header, .. }) if !with_links => (header.cut.clone(), header.clogged.clone()),
            _ => (self.links(run, node, LinkCondition::Cut), self.links(run, node, LinkCondition::Clogged)),
        };
        let header = Header { condition, role, epoch, cut, clogged };
        if previous.as_ref().is_some_and(|it| it.header == header && it.rows == rows) {
            self.latest[lane] = previous;
            return false;
        }
        let texts = [json::to_string(&header)].into_iter().chain(rows.iter().take(Row::MAX_ROWS).map(row_text));
        let parts: Vec<u32> = texts.map(|text| self.number(text)).collect();
        self.bytes += size_of::<Frame>() + size_of_val(&*parts);
        let frames = &mut self.recording.nodes[lane];
        let since = previous.as_ref().map_or(Time::ZERO, |it| it.at);
        let old_condition = previous.as_ref().map(|it| it.header.condition);
        let restarts = old_condition == Some(Condition::Down) && condition != Condition::Down;
        match frames.last_mut() {
            Some(last) if since == at && !restarts => last.1 = parts,
            _ => frames.push(Frame(at.0 - since.0, parts)),
        }
        let has_new_rows = previous.is_some_and(|it| (has_own_rows || it.has_own_rows) && it.rows != rows);
        self.latest[lane] = Some(Latest { at, header, rows, has_own_rows });
        has_new_rows || old_condition != Some(condition)
    }

    /// Returns the rows of a node, and whether they differ from the default.
    fn rows(&mut self, run: &dyn ViewedRun, node: NodeId, status: Option<NodeStatus>) -> (Vec<Row>, bool) {
        let of_status = |it: NodeStatus| vec![Row::value("epoch", it.epoch), Row::value("progress", it.progress)];
        let default = status.map(of_status).unwrap_or_default();
        if self.recording.panic.is_none() {
            let mut rows = default.clone();
            match catch_panic(|| run.add_rows(node, self.violation, &mut rows)) {
                Ok(()) if rows != default => return (rows, true),
                Ok(()) => {}
                Err(panic) => {
                    self.recording.panic = Some((format!("{}: {}", panic.place, panic.message), run.now().0));
                }
            }
        }
        (default, false)
    }

    /// The lanes to which the links from a node are in this condition.
    fn links(&self, run: &dyn ViewedRun, from: NodeId, wanted: LinkCondition) -> Vec<usize> {
        (0..self.lanes.len()).filter(|&lane| run.link(from, self.lanes[lane]) == wanted).collect()
    }

    fn number(&mut self, part: String) -> u32 {
        if let Some(&number) = self.numbers.get(&part) {
            return number;
        }
        let number = u32::try_from(self.recording.parts.len()).unwrap_or(u32::MAX);
        self.bytes += part.len();
        self.recording.parts.push(part.clone());
        self.numbers.insert(part, number);
        number
    }
}

fn has_marks(rows: &[Row]) -> bool {
    rows.iter().flat_map(|row| &row.cells).any(|cell| cell.is_marked)
}

/// A row as JSON: its label, and for each cell its text, its caption, its epoch and its flags as bits.
fn row_text(row: &Row) -> String {
    let cell = |cell: &Cell| {
        let flags = [cell.is_final, cell.is_unsynced, cell.is_wrong, cell.is_marked];
        let bits = flags.into_iter().rev().fold(0, |bits, flag| bits << 1 | u8::from(flag));
        (shortened(&cell.text), shortened(&cell.caption), cell.epoch, bits)
    };
    json::to_string(&(shortened(&row.label), row.cells.iter().take(Row::MAX_CELLS).map(cell).collect::<Vec<_>>()))
}

fn shortened(text: &str) -> String {
    text.char_indices().nth(Row::MAX_CHARS).map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

#[cfg(test)]
mod tests;
