//! How often updates are passed on (section 4.1).

use super::grid::Grid;
use crate::heartbeat::swim::{MemberState, Status};
use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property, Time, WorldEvent};

/// **Bounded piggyback**: a message carries no more updates than allowed, and a member passes each update on at most λ
/// · ⌈log₂ n⌉ times between two boots. With Lifeguard, a suspicion becomes news again each time that it is confirmed.
#[derive(Debug)]
pub struct BoundedPiggyback {
    /// The last update that each member sent about each other one, and how often.
    sent: Grid<(MemberState, u32)>,
    room: usize,
    times: u32,
    confirmations: u32,
}

impl Property<Heartbeat> for BoundedPiggyback {
    const NAME: &'static str = "bounded_piggyback";
    const ABOUT: &'static str = "SWIM: each member forwards each update at most λ log n times, and a message carries \
        a limited number of updates";
    const NEEDS_FACT: &'static str = "told";

    fn applies(config: &HeartbeatConfig) -> bool {
        config.swim().is_some()
    }

    fn new(config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        let (room, times) =
            config.swim().map_or((0, 0), |swim| (swim.piggyback as usize, swim.transmissions(layout.len())));
        let confirmations =
            config.swim().and_then(|swim| swim.lifeguard).map_or(0, |lifeguard| lifeguard.confirmations);
        Self { sent: Grid::new(layout.len()), room, times, confirmations }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let Fact::Told(header) = fact else { return Evaluation::Skip };
        if header.updates.len() > self.room {
            let evidence = Evidence::new("a message carries more updates than allowed").node(at.node);
            return evidence.value("updates", header.updates.len()).value("limit", self.room).into();
        }
        for &update in &header.updates {
            let (state, times) = self.sent.at(at.node, update.of);
            if *state != update.state {
                (*state, *times) = (update.state, 0);
            }
            *times += 1;
            let can_be_confirmed = update.state.status() == Status::Suspect;
            let limit = self.times * if can_be_confirmed { self.confirmations + 1 } else { 1 };
            if *times > limit {
                let evidence = Evidence::new("a member passed an update on too often").node(at.node).node(update.of);
                return evidence.value("news", update).value("times", *times).value("at most", limit).into();
            }
        }
        Evaluation::Held
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Boot { node, .. } = *event {
            self.sent.forget(node);
        }
        Evaluation::Skip
    }
}
