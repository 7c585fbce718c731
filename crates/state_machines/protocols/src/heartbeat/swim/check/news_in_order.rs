//! Which updates override which (section 4.2).

use super::grid::Grid;
use crate::heartbeat::swim::{MemberState, Status};
use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property, Time, WorldEvent};

/// **News in order**: between two boots, a member replaces its view of another only with an update that overrides it.
#[derive(Debug)]
pub struct NewsInOrder(Grid<MemberState>);

/// The table of the paper; the `Dead` rows are as in memberlist, so that members can return.
fn overrides(new: MemberState, current: MemberState) -> bool {
    let (i, j) = (new.incarnation(), current.incarnation());
    match (new.status(), current.status()) {
        (Status::Alive, _) | (Status::Suspect, Status::Suspect) => i > j,
        (Status::Suspect, Status::Alive) => i >= j,
        (Status::Suspect | Status::Dead, Status::Dead) => i > j,
        (Status::Dead, _) => i >= j,
    }
}

impl Property<Heartbeat> for NewsInOrder {
    const NAME: &'static str = "news_in_order";
    const ABOUT: &'static str = "SWIM: a member replaces its view of another only with an update that overrides it";
    const NEEDS_FACT: &'static str = "learned";

    fn applies(config: &HeartbeatConfig) -> bool {
        config.swim().is_some()
    }

    fn new(_config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self(Grid::new(layout.len()))
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let Fact::Learned(update) = *fact else { return Evaluation::Skip };
        let current = std::mem::replace(self.0.at(at.node, update.of), update.state);
        if overrides(update.state, current) {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("an update replaced a state that it does not override").node(at.node);
        evidence.node(update.of).value("held", current).value("then", update.state).into()
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Boot { node, .. } = *event {
            self.0.forget(node);
        }
        Evaluation::Skip
    }
}
