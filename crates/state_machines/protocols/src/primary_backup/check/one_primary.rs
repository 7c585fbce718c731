//! **One primary**: a view has one primary, and no server takes a write of an older view after one of a newer view
//! (Budhiraja, Marzullo, Schneider and Toueg, 1993, Pb1 and Pb3).

use crate::coordination::Revision;
use crate::primary_backup::{Fact, PrimaryBackup, PrimaryBackupConfig};
use seedstorm_base::ids::NodeId;
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::property::measure::{Measure, TimeWhile};
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property, Time, WorldEvent,
};

/// See the module documentation.
#[derive(Debug)]
pub struct OnePrimary {
    /// Whether backups refuse older writes.
    is_fenced: bool,
    primaries: VecMap<Revision, NodeId>,
    /// The view of the last write that each server took since it booted.
    taken: Vec<Revision>,
    /// The nodes that serve at present, and for how long there were several.
    serving: Vec<bool>,
    several: TimeWhile,
}

impl OnePrimary {
    fn serves(&mut self, now: Time, node: NodeId, serves: bool) {
        if std::mem::replace(&mut self.serving[node.index()], serves) == serves {
            return;
        }
        self.several.set(now, self.serving.iter().filter(|&&serves| serves).count() > 1);
    }
}

impl Property<PrimaryBackup> for OnePrimary {
    const NAME: &'static str = "one_primary";
    const ABOUT: &'static str = "each view has one primary, and no server accepts older writes after newer ones";

    fn new(config: &PrimaryBackupConfig, layout: &ClusterLayout) -> Self {
        let nodes = layout.len() as usize;
        let (primaries, taken, serving) = (VecMap::new(), vec![0; nodes], vec![false; nodes]);
        Self { is_fenced: config.params.fenced, primaries, taken, serving, several: TimeWhile::default() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Promoted { view } => {
                let first = *self.primaries.or_insert(view, at.node);
                if first != at.node {
                    return Evidence::new("two primaries in one view")
                        .node(first)
                        .node(at.node)
                        .value("view", view)
                        .into();
                }
                Evaluation::Held
            }
            _ => Evaluation::Skip,
        }
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, PrimaryBackup>) -> Evaluation {
        let Some(server) = view.state.server() else { return Evaluation::Skip };
        self.serves(at.now, at.node, server.is_primary());
        let newest = server.follows();
        let before = std::mem::replace(&mut self.taken[at.node.index()], newest);
        if newest < before && self.is_fenced {
            let evidence = Evidence::new("a server took an older write after a newer one").node(at.node);
            return evidence.value("view before", before).value("view now", newest).into();
        }
        Evaluation::Skip
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        match *event {
            WorldEvent::Crash { node, .. } => {
                self.serves(now, node, false);
                self.taken[node.index()] = 0;
            }
            WorldEvent::Pause { node } | WorldEvent::Retire { node } => self.serves(now, node, false),
            _ => {}
        }
        Evaluation::Skip
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        let about = "the share of the time in which several servers accepted writes (split brain)";
        vec![Measure::new("two_primaries", about, self.several.share(now))]
    }
}
