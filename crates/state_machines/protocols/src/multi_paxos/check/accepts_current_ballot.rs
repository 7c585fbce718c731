//! **Accepts in the current ballot** (A2): an acceptor accepts in no ballot below one that it promised, even across
//! restarts.
//!
//! Promises and acceptances are reported once they are on disk. A restarted node reports its earlier acceptances again
//! (`Recovered`); these are not checked. A node that lost its disk is excused.

use crate::multi_paxos::{Fact, MultiPaxos, MultiPaxosConfig};
use crate::paxos::Ballot;
use crate::replicated::StateMachine;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property, Time, WorldEvent};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct AcceptsCurrentBallot {
    /// For each node, the highest promised ballot.
    promised: Vec<Ballot>,
}

impl<M: StateMachine> Property<MultiPaxos<M>> for AcceptsCurrentBallot {
    const NAME: &'static str = "accepts_current_ballot";
    const ABOUT: &'static str = "an acceptor never accepts a proposal whose ballot is below one that it promised";

    fn new(_config: &MultiPaxosConfig, layout: &ClusterLayout) -> Self {
        Self { promised: vec![Ballot::default(); layout.len() as usize] }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact<M::Op>) -> Evaluation {
        let promised = &mut self.promised[at.node.index()];
        match *fact {
            Fact::Promised { ballot } => *promised = ballot.max(*promised),
            Fact::Accepted { ballot, first, .. } if ballot < *promised => {
                let evidence = Evidence::new("an acceptor accepted below its promise").node(at.node);
                return evidence.value("promised", *promised).value("accepted", ballot).value("slot", first).into();
            }
            Fact::Accepted { .. } => return Evaluation::Held,
            _ => {}
        }
        Evaluation::Skip
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { node, lost_disk: true } = *event {
            self.promised[node.index()] = Ballot::default();
        }
        Evaluation::Skip
    }
}
