//! **Writes are kept**: each confirmed write is in the log of every later primary.
//!
//! Where the settings give this promise up, it is checked only if a scenario names it. How many writes are lost is
//! always measured.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::coordination::Revision;
use crate::losses::Losses;
use crate::primary_backup::{Fact, PrimaryBackup, PrimaryBackupConfig, Server};
use crate::raft::{Index, LogEntry};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_kv::lookup::Lookup;
use seedstorm_model::property::measure::Measure;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeView, Property, Time, WorldEvent,
};

/// See the module documentation. `PROMISED` tells the two cases apart.
#[derive(Debug)]
pub struct WritesKept<const PROMISED: bool> {
    applies: bool,
    /// The newest view that has had a primary, and whether that one has not been judged yet.
    newest: Revision,
    is_new: bool,
    /// The confirmed writes that were not lost, and when they were confirmed.
    confirmed: BTreeMap<OpId, Time>,
    /// A server that is known to have them all. A long run would otherwise read its whole log after each fault.
    has_all: Option<NodeId>,
    losses: Losses,
    /// The last entry that each server had executed.
    executed: Vec<Index>,
}

impl<const PROMISED: bool> WritesKept<PROMISED> {
    /// Compares the writes of the newest primary with the confirmed ones.
    fn judge(&mut self, now: Time, node: NodeId, server: &Server) -> Evaluation {
        if self.has_all.replace(node) == Some(node) {
            return Evaluation::Held;
        }
        let log = server.log();
        let there: Lookup<OpId, ()> =
            (1..=log.last().index).filter_map(|index| Some((log.entry(index)?.command().id()?, ()))).collect();
        let Some((&first, _)) = self.confirmed.iter().find(|(id, _)| there.get(id).is_none()) else {
            return Evaluation::Held;
        };
        let lost: Vec<Time> =
            self.confirmed.iter().filter(|(id, _)| there.get(id).is_none()).map(|(_, &at)| at).collect();
        self.confirmed.retain(|id, _| there.get(id).is_some());
        self.losses.add(now, &lost);
        Evidence::new("a primary does not have all confirmed writes")
            .value("missing", first)
            .value("in all", lost.len())
            .into()
    }
}

impl<const PROMISED: bool> Property<PrimaryBackup> for WritesKept<PROMISED> {
    const NAME: &'static str = if PROMISED { "writes_kept" } else { "no_lost_writes" };
    const ABOUT: &'static str = if PROMISED {
        "acknowledged writes are in the log of every later primary"
    } else {
        "no failover loses acknowledged writes (replaces writes_kept if the settings weaken that guarantee)"
    };
    const NEEDS_FACT: &'static str = "committed";
    const OPTIONAL: bool = !PROMISED;

    fn applies(config: &PrimaryBackupConfig) -> bool {
        config.keeps_writes() == PROMISED
    }

    fn turned_off_by(config: &PrimaryBackupConfig) -> Option<&'static str> {
        config.lossy_setting()
    }

    fn new(config: &PrimaryBackupConfig, layout: &ClusterLayout) -> Self {
        let executed = vec![0; layout.len() as usize];
        Self {
            applies: Self::applies(config),
            newest: 0,
            is_new: false,
            confirmed: BTreeMap::new(),
            has_all: None,
            losses: Losses::default(),
            executed,
        }
    }

    fn runs_if_disabled(&self) -> bool {
        self.applies
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Promoted { view } => (self.newest, self.is_new) = (self.newest.max(view), true),
            Fact::Dropped { .. } => self.has_all = None,
            _ => {}
        }
        Evaluation::Skip
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, PrimaryBackup>) -> Evaluation {
        let Some(server) = view.state.server() else { return Evaluation::Skip };
        let before = std::mem::replace(&mut self.executed[at.node.index()], server.commit());
        if server.is_primary() {
            let ids = (before + 1..=server.commit()).filter_map(|index| server.log().entry(index)?.command().id());
            for id in ids {
                if let Entry::Vacant(new) = self.confirmed.entry(id) {
                    new.insert(at.now);
                    self.has_all.take_if(|node| *node != at.node);
                }
            }
        }
        if self.is_new && server.is_primary() && server.view().number == self.newest {
            self.is_new = false;
            let is_failover = !self.confirmed.is_empty();
            let result = self.judge(at.now, at.node, server);
            if is_failover && matches!(result, Evaluation::Held) {
                self.losses.add(at.now, &[]);
            }
            self.losses.on_leader(at.node);
            return result;
        }
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, now: Time, nodes: ClusterView<'_, PrimaryBackup>) -> Evaluation {
        let servers = nodes.up_nodes().filter(|view| !view.mid_turn);
        let servers = servers.filter_map(|view| Some((view.node, view.state.server()?)));
        match servers.filter(|(_, server)| server.is_primary() && server.view().number >= self.newest).last() {
            Some((node, server)) => self.judge(now, node, server),
            None => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { node, .. } | WorldEvent::Boot { node, .. } = *event {
            self.has_all.take_if(|known| *known == node);
        }
        self.losses.on_world_event(now, event);
        Evaluation::Skip
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        if self.applies { self.losses.measurements(now, self.confirmed.len()) } else { Vec::new() }
    }
}
