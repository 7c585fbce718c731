//! **Acceptances are kept** (A3): a slot that an acceptor reported as accepted stays on its synced disk from the end of
//! that turn on, even across restarts: in the same ballot, in a higher one, or as decided.
//!
//! Each slot is checked when it is reported, and all slots are checked again after each boot.

use crate::multi_paxos::{Disk, Fact, MultiPaxos, MultiPaxosConfig, Slot};
use crate::paxos::Ballot;
use crate::replicated::StateMachine;
use seedstorm_model::process::Payload;
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeId, NodeView, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct AcceptancesKept(Vec<Acceptor>);

/// The acceptances that one node reported.
#[derive(Clone, Debug, Default, Hash)]
struct Acceptor {
    /// The boot number at the last check.
    life: u32,
    /// The reported slots that were found on its disk.
    found_on_disk: Vec<Range>,
    /// The slots reported in the current turn.
    reported: Vec<Range>,
}

/// Slots accepted in one ballot: the ballot, the first slot and the last slot.
type Range = (Ballot, Slot, Slot);

impl Acceptor {
    /// Moves the reported slots to those that were found on disk.
    fn mark_found(&mut self) {
        for (ballot, first, last) in self.reported.drain(..) {
            match self.found_on_disk.last_mut() {
                Some(range) if range.0 == ballot && range.2 + 1 == first => range.2 = last,
                _ => self.found_on_disk.push((ballot, first, last)),
            }
        }
    }
}

/// The first of these slots that is missing on the disk.
fn missing<O: Payload>(disk: &Disk<O>, ranges: &[Range]) -> Option<(Ballot, Slot)> {
    let holds = |ballot: Ballot, slot: Slot| {
        let kept = disk.log.get(slot).is_some_and(|held| held.ballot >= ballot || held.ballot == Ballot::default());
        kept || slot <= disk.decided
    };
    ranges
        .iter()
        .find_map(|&(ballot, first, last)| (first..=last).find(|&slot| !holds(ballot, slot)).map(|slot| (ballot, slot)))
}

impl<M: StateMachine> Property<MultiPaxos<M>> for AcceptancesKept {
    const NAME: &'static str = "acceptances_kept";
    const ABOUT: &'static str = "slots that an acceptor reported as accepted stay on its disk, even across restarts";

    fn new(_config: &MultiPaxosConfig, layout: &ClusterLayout) -> Self {
        Self(vec![Acceptor::default(); layout.len() as usize])
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact<M::Op>) -> Evaluation {
        if let Fact::Accepted { ballot, first, last } | Fact::Recovered { ballot, first, last } = *fact {
            self.0[at.node.index()].reported.push((ballot, first, last));
        }
        Evaluation::Skip
    }

    #[inline]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, MultiPaxos<M>>) -> Evaluation {
        let acceptor = &mut self.0[at.node.index()];
        let booted = std::mem::replace(&mut acceptor.life, at.life) != at.life && !acceptor.found_on_disk.is_empty();
        if acceptor.reported.is_empty() && !booted {
            return Evaluation::Skip;
        }
        let lost = if booted { missing(view.disk, &acceptor.found_on_disk) } else { None };
        if let Some((ballot, slot)) = lost.or_else(|| missing(view.disk, &acceptor.reported)) {
            return missing_slot(at.node, ballot, slot, view.disk);
        }
        acceptor.mark_found();
        Evaluation::Held
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { node, lost_disk } = *event {
            let acceptor = &mut self.0[node.index()];
            acceptor.mark_found();
            if lost_disk {
                acceptor.found_on_disk.clear();
            }
        }
        Evaluation::Skip
    }
}

fn missing_slot<O: Payload>(node: NodeId, ballot: Ballot, slot: Slot, disk: &Disk<O>) -> Evaluation {
    let evidence = Evidence::new("a slot reported as accepted is missing on the acceptor's disk").node(node);
    evidence.value("slot", slot).value("ballot", ballot).value("held", disk.log.get(slot)).into()
}
