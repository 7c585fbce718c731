//! Only members that have failed to reach a suspect themselves shorten its suspicion (Lifeguard, section IV-B).

use std::collections::BTreeSet;

use super::grid::Grid;
use crate::heartbeat::swim::Update;
use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeId, Property, Time, WorldEvent,
};

/// **Independent suspicions**: each member that confirms a suspicion has itself probed the suspect in vain, in the same
/// incarnation, and counts only once.
#[derive(Debug)]
pub struct IndependentSuspicions {
    /// The incarnations that each member knows.
    known: Grid<u32>,
    /// Whom each member probes, in which incarnation.
    probed: Vec<Option<(NodeId, u32)>>,
    /// Who has probed whom in vain.
    unreached: BTreeSet<(NodeId, NodeId, u32)>,
    /// At each member, whose suspicions have counted.
    counted: BTreeSet<(NodeId, NodeId, u32, NodeId)>,
}

impl Property<Heartbeat> for IndependentSuspicions {
    const NAME: &'static str = "independent_suspicions";
    const ABOUT: &'static str =
        "Lifeguard: a suspicion is shortened only by distinct members whose probes of the suspect failed";
    const NEEDS_FACT: &'static str = "confirmed";

    fn applies(config: &HeartbeatConfig) -> bool {
        config.swim().is_some_and(|swim| swim.lifeguard.is_some())
    }

    fn new(_config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        let (known, probed) = (Grid::new(layout.len()), vec![None; layout.len() as usize]);
        Self { known, probed, unreached: BTreeSet::new(), counted: BTreeSet::new() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Learned(Update { of, state }) => {
                *self.known.at(at.node, of) = state.incarnation();
                Evaluation::Skip
            }
            Fact::Probed(of) => {
                self.probed[at.node.index()] = Some((of, *self.known.at(at.node, of)));
                Evaluation::Skip
            }
            Fact::Unreached(update) => {
                let suspect = (update.of, update.state.incarnation());
                self.unreached.insert((at.node, suspect.0, suspect.1));
                if self.probed[at.node.index()] == Some(suspect) {
                    return Evaluation::Held;
                }
                let evidence = Evidence::new("a member was accused in an incarnation that was not probed");
                evidence.node(at.node).node(update.of).value("suspicion", update).into()
            }
            Fact::Confirmed(update, by) => {
                let Update { of, state } = update;
                let evidence = |kind| Evidence::new(kind).node(at.node).node(by).node(of).value("suspicion", update);
                if !self.unreached.contains(&(by, of, state.incarnation())) {
                    return evidence("a suspicion was confirmed by a member that has not probed the suspect").into();
                }
                if !self.counted.insert((at.node, of, state.incarnation(), by)) {
                    return evidence("a suspicion was confirmed twice by the same member").into();
                }
                Evaluation::Held
            }
            _ => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Boot { node, .. } = *event {
            self.counted.retain(|&(at, ..)| at != node);
            self.known.forget(node);
        }
        Evaluation::Skip
    }
}
