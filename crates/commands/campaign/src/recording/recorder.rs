//! Records a run for its page: the trace, the role of each node, and its state after each turn.
//!
//! Memory is bounded, however long the run is. The oldest records and states are dropped first, except for records
//! whose effect may last: faults, crashes, boots and phases. For a node with a large state, some turns are skipped.

use std::collections::{BTreeMap, VecDeque};

use super::states::StateHistory;
use crate::runner::NodeSnapshot;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::Time;
use seedstorm_kernel::sim::{Outcome, Record};
use seedstorm_model::process::NodeStatus;

/// Maximum number of records that are kept.
const MAX_RECORDS: usize = 400_000;

/// Maximum number of nodes that have a lane.
const MAX_LANES: u32 = 100;

/// Number of bytes of states that are formatted for a run, and of events at its end that are recorded in full. Both
/// bound the time that a page takes.
const STATE_BYTES: u64 = 7 << 20;
const DETAILED_EVENTS: u64 = 30_000;

/// The role of a node, from a record on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RoleChange {
    /// The number of records before it.
    pub(super) after: u64,
    pub(super) at: Time,
    /// The role and the epoch; `None` while the node is down.
    pub(super) is: Option<(&'static str, u64)>,
}

/// The trace records and node states kept for the page.
#[derive(Debug)]
pub struct Recorder {
    pub(super) lanes: NodeSet,
    /// The latest records without gaps, each with its position in the run.
    pub(super) records: VecDeque<(u64, Record)>,
    /// Older records whose effect may last.
    pub(super) lasting_records: Vec<(u64, Record)>,
    /// The number of records observed.
    pub(super) records_seen: u64,
    pub(super) role_changes: BTreeMap<NodeId, Vec<RoleChange>>,
    pub(super) states: BTreeMap<NodeId, StateHistory>,
    /// From this event on every state is recorded, however large it is.
    exact_from: u64,
    /// Up to this size a state is recorded every turn before that event.
    bytes_per_turn: usize,
    /// Whether the last record had no details.
    is_skipping: bool,
}

impl Recorder {
    /// Creates a recorder for a run with this number of nodes and events. If there are more nodes than lanes, those in
    /// `first` are preferred.
    #[must_use]
    pub fn new(first: &[NodeId], nodes: u32, events: u64) -> Self {
        /// Number of events at the end of the run for which every state is recorded.
        const EXACT: u64 = 500;
        let mut lanes: NodeSet = first.iter().copied().take(MAX_LANES as usize).collect();
        (0..nodes).map(NodeId).take(MAX_LANES as usize).for_each(|node| {
            if lanes.len() < MAX_LANES as usize {
                lanes.insert(node);
            }
        });
        Self {
            lanes,
            records: VecDeque::new(),
            lasting_records: Vec::new(),
            records_seen: 0,
            role_changes: BTreeMap::new(),
            states: BTreeMap::new(),
            exact_from: events.saturating_sub(EXACT),
            bytes_per_turn: usize::try_from(STATE_BYTES / events.clamp(1, DETAILED_EVENTS)).unwrap_or(usize::MAX),
            is_skipping: false,
        }
    }

    /// Records far fewer of the large states, which take most of the time of a page.
    pub fn hurry(&mut self) {
        const SHARE: usize = 32;
        (self.bytes_per_turn, self.exact_from) = ((self.bytes_per_turn / SHARE).max(1), u64::MAX);
    }

    /// The first event of a run whose records a page needs in full. A violation that is found at the end may lie much
    /// earlier; its event is estimated from its time.
    #[must_use]
    pub fn details_from(outcome: &Outcome) -> u64 {
        let (end, events) = (u128::from(outcome.ended_at.0), u128::from(outcome.events));
        let at = outcome.violation.as_ref().map_or(end, |violation| end.min(violation.at.0.into()));
        ((events * at).checked_div(end).unwrap_or(events) as u64).saturating_sub(DETAILED_EVENTS)
    }

    /// Records the next trace record, unless its node has no lane.
    pub fn observe(&mut self, record: &Record) {
        self.records_seen += 1;
        self.is_skipping = record.on.is_empty() && record.detail.is_empty();
        if self.is_skipping {
            if !self.records.is_empty() {
                self.drop_oldest(usize::MAX);
            }
            return;
        }
        if record.node().is_some_and(|node| !self.lanes.contains(node)) {
            return;
        }
        self.records.push_back((self.records_seen - 1, record.clone()));
        if self.records.len() > MAX_RECORDS {
            self.drop_oldest(MAX_RECORDS / 16);
        }
    }

    /// Records the role and the state of a node after an event.
    pub fn observe_node(&mut self, snapshot: &NodeSnapshot<'_>) {
        let NodeSnapshot { at, node, events, status, .. } = *snapshot;
        if !self.lanes.contains(node) {
            return;
        }
        let after = self.records_seen;
        let is = status.map(|NodeStatus { role, epoch, .. }| (role, epoch));
        let changes = self.role_changes.entry(node).or_default();
        if changes.last().is_none_or(|last| last.is != is) {
            changes.push(RoleChange { after, at, is });
        }
        if self.is_skipping {
            return;
        }
        let bytes_per_turn = (events < self.exact_from).then_some(self.bytes_per_turn);
        self.states.entry(node).or_default().record(after, snapshot, bytes_per_turn);
    }

    /// Drops the oldest records, and all states before the remaining ones.
    pub(super) fn drop_oldest(&mut self, oldest: usize) {
        let oldest = oldest.min(self.records.len());
        let lasting = self.records.drain(..oldest).filter(|(_, record)| record.what.is_lasting());
        self.lasting_records.extend(lasting);
        let first = self.records.front().map_or(self.records_seen, |(place, _)| *place);
        self.states.values_mut().for_each(|states| states.merge_before(first));
    }
}
