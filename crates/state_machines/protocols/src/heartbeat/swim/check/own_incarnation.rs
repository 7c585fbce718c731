//! Only a member itself raises its incarnation (section 4.2).

use crate::heartbeat::swim::Status;
use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property};

/// **Own incarnation**: no member has a view of another with an incarnation that the other has not reached itself,
/// since this boot or before.
#[derive(Debug)]
pub struct OwnIncarnation {
    /// The highest incarnation that each member has ever reached.
    highest: Vec<u32>,
}

impl Property<Heartbeat> for OwnIncarnation {
    const NAME: &'static str = "own_incarnation";
    const ABOUT: &'static str = "SWIM: only a member itself increments its incarnation number";
    const NEEDS_FACT: &'static str = "learned";

    fn applies(config: &HeartbeatConfig) -> bool {
        config.swim().is_some()
    }

    fn new(_config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self { highest: vec![0; layout.len() as usize] }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let Fact::Learned(update) = *fact else { return Evaluation::Skip };
        let highest = &mut self.highest[update.of.index()];
        let incarnation = update.state.incarnation();
        if update.of == at.node {
            *highest = incarnation.max(*highest);
            if update.state.status() == Status::Alive {
                return Evaluation::Held;
            }
            return Evidence::new("a member considers itself suspect or dead").node(at.node).into();
        }
        if incarnation <= *highest {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("another member raised a member's incarnation").node(update.of).node(at.node);
        evidence.value("news", update).value("its own", *highest).into()
    }
}
