//! Members are only declared dead after a suspicion (section 4.2).

use super::grid::Grid;
use crate::heartbeat::swim::{MemberState, Status};
use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property, Time, WorldEvent};

/// **Suspicion before death**: if suspicion is on, a member that declares another dead has suspected it before, in the
/// same incarnation. The duration depends on its own clock and is not checked.
#[derive(Debug)]
pub struct SuspicionBeforeDeath {
    /// The last suspicion of each member, and when it began.
    suspected: Grid<(MemberState, Time)>,
}

impl Property<Heartbeat> for SuspicionBeforeDeath {
    const NAME: &'static str = "suspicion_before_death";
    const ABOUT: &'static str = "SWIM: if suspicion is on, a member suspects another before it declares it dead";
    const NEEDS_FACT: &'static str = "declared";

    fn applies(config: &HeartbeatConfig) -> bool {
        config.swim().is_some()
    }

    fn turned_off_by(config: &HeartbeatConfig) -> Option<&'static str> {
        (!config.swim()?.suspicion).then_some("detector.swim.suspicion")
    }

    fn new(_config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self { suspected: Grid::new(layout.len()) }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Learned(update) if update.state.status() == Status::Suspect => {
                *self.suspected.at(at.node, update.of) = (update.state, at.now);
                Evaluation::Skip
            }
            Fact::Declared(update) => {
                let (suspected, since) = *self.suspected.at(at.node, update.of);
                let was_suspected = suspected == update.state.with(Status::Suspect) && since < at.now;
                if was_suspected {
                    return Evaluation::Held;
                }
                let evidence = Evidence::new("a member was declared dead without a prior suspicion");
                evidence.node(at.node).node(update.of).value("news", update).value("last suspicion", suspected).into()
            }
            _ => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Boot { node, .. } = *event {
            self.suspected.forget(node);
        }
        Evaluation::Skip
    }
}
