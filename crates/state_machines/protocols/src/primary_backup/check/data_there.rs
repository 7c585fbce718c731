//! **Data is there**: some disk has all confirmed writes. Only lost disks can break this, so it is checked only if a
//! scenario names it. It also measures how many copies there are.

use crate::primary_backup::{CopyId, Fact, PrimaryBackup, PrimaryBackupConfig, View};
use crate::raft::Position;
use seedstorm_base::ids::NodeId;
use seedstorm_model::property::measure::{Measure, Reading, TimeWhile, Waits};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeView, Property, Time, WorldEvent,
};

/// See the module documentation.
#[derive(Debug)]
pub struct DataThere {
    wanted: usize,
    /// The last write that was confirmed.
    confirmed: Position,
    lost: Option<Time>,
    /// The newest view, the nodes that are down, and the copies whose disks were lost.
    view: View,
    down: Vec<bool>,
    gone: Vec<CopyId>,
    /// For how long there were too few copies.
    few: TimeWhile,
    copied: u64,
}

impl DataThere {
    /// Counts the copies after something has changed.
    fn count(&mut self, now: Time) {
        let is_there = |copy: &&CopyId| !self.down[copy.server.index()] && !self.gone.contains(copy);
        let count = self.view.copies.iter().filter(is_there).count();
        self.few.set(now, self.view.number > 0 && count < self.wanted);
    }

    fn set_down(&mut self, now: Time, node: NodeId, is_down: bool) {
        self.down[node.index()] = is_down;
        self.count(now);
    }
}

impl Property<PrimaryBackup> for DataThere {
    const NAME: &'static str = "data_there";
    const ABOUT: &'static str = "at least one disk has all acknowledged writes";
    const NEEDS_FACT: &'static str = "committed";
    const OPTIONAL: bool = true;

    fn new(config: &PrimaryBackupConfig, layout: &ClusterLayout) -> Self {
        Self {
            wanted: config.copies,
            confirmed: Position::default(),
            lost: None,
            view: View::default(),
            down: vec![false; layout.len() as usize],
            gone: Vec::new(),
            few: TimeWhile::default(),
            copied: 0,
        }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Committed { upto } => self.confirmed = self.confirmed.max(upto),
            Fact::Copied { bytes, .. } => self.copied += bytes,
            _ => {}
        }
        Evaluation::Skip
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, PrimaryBackup>) -> Evaluation {
        if let Some(server) = view.state.server().filter(|server| server.is_primary())
            && server.view().number > self.view.number
        {
            self.view = server.view().clone();
            self.count(at.now);
        }
        Evaluation::Skip
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        match *event {
            WorldEvent::Crash { node, lost_disk } => {
                if lost_disk {
                    self.gone.extend(self.view.copies.iter().filter(|copy| copy.server == node));
                }
                self.set_down(now, node, true);
            }
            WorldEvent::Boot { node, .. } => self.set_down(now, node, false),
            _ => {}
        }
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, now: Time, nodes: ClusterView<'_, PrimaryBackup>) -> Evaluation {
        let has_all = |node| nodes.disk(NodeId(node)).log.contains(self.confirmed);
        if self.confirmed == Position::default() || (0..nodes.count()).any(has_all) {
            return Evaluation::Held;
        }
        self.lost.get_or_insert(now);
        Evidence::new("no disk has all confirmed writes").value("last", self.confirmed).into()
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        vec![
            Measure::new(
                "time_to_data_loss",
                "the time until no disk has all acknowledged writes",
                Reading::Waits(Waits::until(self.lost, now)),
            ),
            Measure::new(
                "few_copies",
                "the share of the time with fewer complete replicas than configured",
                self.few.share(now),
            ),
            Measure::new(
                "copied_bytes",
                "bytes that were sent to replace lost replicas",
                Reading::Counts(vec![self.copied]),
            ),
        ]
    }
}
