//! What is lost in a run that goes on although committed entries were not durable.
//!
//! A write counts as confirmed when a leader commits it, and as lost when a later leader commits without it. Each write
//! is looked up once; after that, only the newest one that is left, since a log that has it has those before it.

use std::collections::BTreeMap;

use super::is_quorum;
use crate::losses::Losses;
use crate::raft::{Fact, Index, Log, LogEntry, Membership, RaftNode};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::property::measure::{Measure, Reading, Waits};
use seedstorm_model::property::{EventContext, NodeId, NodeView, OpId, Time, WorldEvent};

/// A confirmed write.
type Write = ((Index, OpId), Time);

/// The last term in which a node led.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Leader {
    elected: Time,
    /// How far it has committed, and how far its log was read.
    committed: Index,
    read: Index,
}

/// See the module documentation.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct LostEntries {
    leaders: VecMap<NodeId, Leader>,
    /// When the latest leader was elected that has committed something, and how far that was.
    latest: Option<(Time, Index)>,
    /// The writes that a later leader had, and those that were confirmed since.
    checked: BTreeMap<(Index, OpId), Time>,
    recent: Vec<Write>,
    losses: Losses,
    /// The nodes that have lost their disks and have not caught up, with what was committed then.
    empty: VecMap<NodeId, Index>,
    /// When that first was a majority.
    majority_lost: Option<Time>,
}

impl LostEntries {
    pub(super) fn on_fact(&mut self, at: EventContext, fact: &Fact) {
        match fact {
            Fact::Elected { .. } => {
                self.leaders.insert(at.node, Leader { elected: at.now, ..Leader::default() });
            }
            Fact::Committed { upto, .. } => self.leaders.or_default(at.node).committed = upto.index,
            _ => {}
        }
    }

    pub(super) fn on_turn<P: RaftNode>(&mut self, at: EventContext, view: NodeView<'_, P>) {
        if self.empty.get(&at.node).is_some_and(|&needed| P::raft_disk(view.disk).end().index >= needed) {
            self.empty.remove(&at.node);
        }
        let Some(&Leader { elected, committed, mut read }) = self.leaders.get(&at.node) else { return };
        if committed <= read {
            return;
        }
        let log = view.state.raft().log;
        // A deposed leader can still commit. Its writes are looked up at the next failover.
        if self.latest.is_none_or(|(latest, _)| latest <= elected) {
            if read == 0 {
                self.compare(at.now, log);
                self.losses.on_leader(at.node);
            }
            self.latest = Some((elected, committed));
        }
        if read == 0 {
            read = self.checked.last_key_value().map_or(0, |(&(index, _), _)| index);
        }
        self.recent.extend((read + 1..=committed).filter_map(|index| Some(((index, id_at(log, index)?), at.now))));
        self.leaders.insert(at.node, Leader { elected, committed, read: committed });
    }

    /// Drops the writes that a new leader does not have.
    fn compare(&mut self, now: Time, log: &Log<impl LogEntry>) {
        let has = |&(index, id): &(Index, OpId)| index <= log.start().index || id_at(log, index) == Some(id);
        let is_failover = !self.checked.is_empty() || !self.recent.is_empty();
        let mut lost = Vec::new();
        while let Some(newest) = self.checked.last_entry().filter(|newest| !has(newest.key())) {
            lost.push(newest.remove());
        }
        for (write, confirmed) in self.recent.drain(..) {
            if has(&write) {
                self.checked.insert(write, confirmed);
            } else {
                lost.push(confirmed);
            }
        }
        if is_failover {
            self.losses.add(now, &lost);
        }
    }

    /// `members` are those of the last commit.
    pub(super) fn on_world_event(&mut self, now: Time, event: &WorldEvent, members: Membership) {
        self.losses.on_world_event(now, event);
        if let (&WorldEvent::Crash { node, lost_disk: true }, Some((_, committed))) = (event, self.latest) {
            self.empty.insert(node, committed);
            if is_quorum(members, |node| self.empty.contains_key(&node)) {
                self.majority_lost.get_or_insert(now);
            }
        }
    }

    pub(super) fn measurements(&self, now: Time) -> Vec<Measure> {
        let mut measures = self.losses.measurements(now, self.checked.len() + self.recent.len());
        measures.push(Measure::new(
            "time_to_majority_loss",
            "the time until a majority of the voters have lost their disks, and have not caught up again",
            Reading::Waits(Waits::until(self.majority_lost, now)),
        ));
        measures
    }
}

fn id_at(log: &Log<impl LogEntry>, index: Index) -> Option<OpId> {
    log.entry(index)?.command().id()
}
